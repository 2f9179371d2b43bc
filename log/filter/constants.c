/* log/filter/constants.c: see constants.h. */
#include "log/filter/constants.h"

#include "log/filter/value.h"

enum { ERRNO_MAX = 133 };

const struct constant filter_constants[] = {
    {"SUCCESS", 0, NULL},
    {"ERROR", SLURM_ERROR, "Unspecified error"},
    {"FAILURE", SLURM_ERROR, NULL},
#define MU_ERROR(name, number, status, slurm, lua, text) {lua, slurm, text},
#define MU_FILTER_ERROR(lua, slurm, text) {#lua, slurm, text},
#include "proto/base/errors.def"
#undef MU_ERROR
    {"NO_VAL", NO_VAL, NULL},
    {"NO_VAL16", NO_VAL16, NULL},
    {"NO_VAL64", NO_VAL64, NULL},
    {"INFINITE", INFINITE, NULL},
    {"MEM_PER_CPU", MEM_PER_CPU, NULL},
    {"NICE_OFFSET", NICE_OFFSET, NULL},
    {"JOB_SHARED_NONE", JOB_SHARED_NONE, NULL},
    {"JOB_SHARED_OK", JOB_SHARED_OK, NULL},
    {"JOB_SHARED_USER", JOB_SHARED_USER, NULL},
    {"JOB_SHARED_MCS", JOB_SHARED_MCS, NULL},
    {"SHARED_FORCE", SHARED_FORCE, NULL},
    {"KILL_INV_DEP", FLAG_KILL_INV_DEP, NULL},
    {"NO_KILL_INV_DEP", FLAG_NO_KILL_INV_DEP, NULL},
    {"GRES_ENFORCE_BIND", FLAG_GRES_ENFORCE_BIND, NULL},
    {"GRES_DISABLE_BIND", FLAG_GRES_DISABLE_BIND, NULL},
    {"SPREAD_JOB", FLAG_SPREAD_JOB, NULL},
    {"USE_MIN_NODES", FLAG_USE_MIN_NODES, NULL},
    {"NO_VAL8", 254, NULL},
    {"INFINITE64", NO_VAL64, NULL},
    {"ALLOC_SID_ADMIN_HOLD", 1, NULL},
    {"ALLOC_SID_USER_HOLD", 2, NULL},
    {"MAIL_JOB_BEGIN", 1, NULL},
    {"MAIL_JOB_END", 2, NULL},
    {"MAIL_JOB_FAIL", 4, NULL},
    {"MAIL_JOB_REQUEUE", 8, NULL},
    {"MAIL_JOB_TIME100", 16, NULL},
    {"MAIL_JOB_TIME90", 32, NULL},
    {"MAIL_JOB_TIME890", 32, NULL},
    {"MAIL_JOB_TIME80", 64, NULL},
    {"MAIL_JOB_TIME50", 128, NULL},
    {"MAIL_JOB_STAGE_OUT", 256, NULL},
    {"MAIL_INVALID_DEPEND", 1024, NULL},
};
const size_t filter_constant_count = sizeof filter_constants / sizeof *filter_constants;

const char *filter_error_text(int code, struct mu_arena *arena)
{
	for (const struct constant *c = filter_constants; c < filter_constants + filter_constant_count; c++)
		if (c->name && c->text && (int)c->value == code)
			return c->text;
	if (code < 0)
		return "Unknown negative error number";
	return code <= ERRNO_MAX ? strerror(code) : mu_arena_printf(arena, "Unknown error %d", code);
}
