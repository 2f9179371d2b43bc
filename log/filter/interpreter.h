/* log/filter/interpreter.h: loads a site's Lua script into an interpreter of its own. All interpreters of a process
 * share one limit of memory. */
#ifndef LOG_FILTER_INTERPRETER_H
#define LOG_FILTER_INTERPRETER_H

#include <lua.h>

#include "proto/base/buf.h"
#include "proto/base/err.h"

struct script_kind {
	void (*open)(lua_State *L, const char *cluster); /* sets the global slurm */
	const char *const *functions;			 /* that the script must define, terminated by NULL */
};

int interpreter_read_file(const char *path, struct mu_buf *out, struct mu_err *err);
/* Runs the top level of TEXT, which is that of the file PATH. The caller closes the interpreter. */
int interpreter_load(const struct script_kind *kind, const char *path, const char *cluster,
		     struct mu_view text, lua_State **ret, struct mu_err *err);
/* Calls FUNCTION with ARG as light user data. MU_EFILTER after a Lua error, or MU_ENOMEM. */
int interpreter_run(lua_State *L, lua_CFunction function, void *arg, struct mu_err *err);

#endif
