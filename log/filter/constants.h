/* log/filter/constants.h: the numbers in the table `slurm`, and what users read for a script's return code. The
 * values and texts are those that scripts get from Slurm. */
#ifndef LOG_FILTER_CONSTANTS_H
#define LOG_FILTER_CONSTANTS_H

#include <stddef.h>

#include "proto/base/arena.h"

enum {
	SLURM_ERROR = -1,
	ESLURM_INVALID_TIME_LIMIT = 2051,
#define MU_ERROR(...)
#define MU_FILTER_ERROR(lua, slurm, text) lua = (slurm),
#include "proto/base/errors.def"
#undef MU_FILTER_ERROR
#undef MU_ERROR
};

/* job_desc.bitflags */
enum {
	FLAG_KILL_INV_DEP = 1,
	FLAG_NO_KILL_INV_DEP = 2,
	FLAG_GRES_ENFORCE_BIND = 1 << 4,
	FLAG_SPREAD_JOB = 1 << 8,
	FLAG_USE_MIN_NODES = 1 << 9,
	FLAG_NTASKS_SET = 1 << 14,
	FLAG_CPUS_SET = 1 << 15,
	FLAG_GRES_DISABLE_BIND = 1 << 19,
	FLAG_DEFAULT_ACCOUNT = 1 << 25,
	FLAG_DEFAULT_PARTITION = 1 << 26,
	FLAG_DEFAULT_QOS = 1 << 27,
	FLAG_DEFAULT_WCKEY = 1 << 28,
};

enum { JOB_SHARED_NONE, JOB_SHARED_OK, JOB_SHARED_USER, JOB_SHARED_MCS, SHARED_FORCE = 1 << 15 };

struct constant {
	const char *name;
	double value;
	const char *text; /* of an error code */
};

/* Scripts do not see the rows without a name. */
extern const struct constant filter_constants[];
extern const size_t filter_constant_count;

/* The result is static or in ARENA. */
const char *filter_error_text(int code, struct mu_arena *arena);

#endif
