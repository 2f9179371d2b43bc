/* log/filter/script.c: see script.h. */
#include "log/filter/script.h"

#include <string.h>
#include <sys/stat.h>

#include "log/filter/channel.h"
#include "log/filter/constants.h"
#include "log/filter/interpreter.h"
#include "log/filter/objects.h"

/* What tells two versions of the file apart. Zero if it is missing. */
struct version {
	uint64_t config_pos, inode, size, changed_sec, changed_nsec;
};

static const char *const function_names[] = {"slurm_job_submit", "slurm_job_modify", NULL};
static lua_State *interpreter;
static struct version tried;

static int load_text(const char *path, const char *cluster, struct mu_view text, struct mu_err *err)
{
	static const struct script_kind kind = {objects_open, function_names};
	lua_State *loaded = NULL;

	if (interpreter_load(&kind, path, cluster, text, &loaded, err))
		return err->code;
	if (interpreter)
		lua_close(interpreter);
	interpreter = loaded;
	return 0;
}

int script_load(const char *path, const char *cluster, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	Mu__FilterOutput output = MU__FILTER_OUTPUT__INIT;

	if (interpreter_read_file(path, &text, err) ||
	    load_text(path, cluster, (struct mu_view){text.data, text.len}, err))
		return err->code;
	output.has_loaded_script = true;
	output.loaded_script = (ProtobufCBinaryData){text.len, text.data};
	channel_send(&output);
	return 0;
}

int script_refresh(const char *path, const Mu__FilterCall *call, struct mu_err *err)
{
	struct version now = {.config_pos = call->config_pos};
	struct mu_err ignored = {0};
	struct stat st;

	if (stat(path, &st) == 0)
		now = (struct version){call->config_pos, st.st_ino, (uint64_t)st.st_size,
				       (uint64_t)st.st_ctim.tv_sec, (uint64_t)st.st_ctim.tv_nsec};
	if (interpreter && memcmp(&now, &tried, sizeof now) == 0)
		return 0;
	tried = now;
	if (script_load(path, call->cluster, err) == 0)
		return 0;
	if (!interpreter && call->last_script.len)
		(void)load_text(path, call->cluster,
				(struct mu_view){call->last_script.data, call->last_script.len}, &ignored);
	if (!interpreter)
		return err->code;
	channel_log(DIAG_ERROR, "job_submit.lua cannot be loaded, so its previous version stays in use: %s",
		    err->text);
	return 0;
}

/* ---- calling ---- */

struct invocation {
	const char *function;
	int code;
};

static int call_function(lua_State *L)
{
	struct invocation *i = lua_touserdata(L, 1);

	lua_getglobal(L, i->function);
	lua_call(L, objects_push_arguments(L), 1);
	if (!lua_isnumber(L, -1)) {
		channel_log(DIAG_INFO, "job_submit.lua: %s returned no number, which counts as slurm.SUCCESS",
			    i->function);
		return 0;
	}
	lua_Number code = lua_tonumber(L, -1);
	i->code = code > INT32_MIN && code < INT32_MAX ? (int)code : SLURM_ERROR;
	return 0;
}

int script_call(struct desc *desc, struct mu_buf *messages, int *ret_code, struct mu_err *err)
{
	struct invocation invocation = {.function = function_names[desc->update != NULL]};

	objects_set_request(desc, messages);
	int code = interpreter_run(interpreter, call_function, &invocation, err);
	objects_set_request(NULL, NULL);
	if (!code)
		*ret_code = invocation.code;
	return code;
}
