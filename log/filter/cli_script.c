/* log/filter/cli_script.c: see cli_script.h. */
#include "log/filter/cli_script.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "log/filter/interpreter.h"
#include "log/filter/slurm_table.h"

enum { LOG_LINE_BYTES = 16384 };

/* By enum cli_script_hook. */
static const char *const function_names[] = {"slurm_cli_setup_defaults", "slurm_cli_pre_submit",
					     "slurm_cli_post_submit", NULL};
static const struct cli_script_host *host;
static lua_State *interpreter;

__attribute__((format(printf, 2, 3))) static void write_log(enum diag_level level, const char *format, ...)
{
	char line[LOG_LINE_BYTES];
	va_list args;

	va_start(args, format);
	(void)vsnprintf(line, sizeof line, format, args);
	va_end(args);
	(void)fflush(stdout);
	host->log(level, line);
}

/* ---- options ---- */

static void push_argv(lua_State *L)
{
	const char *const *argv = host->argv();

	lua_newtable(L);
	for (int i = 0; argv[i]; i++) {
		lua_pushstring(L, argv[i]);
		lua_rawseti(L, -2, i + 1);
	}
}

/* A table for each plugin, with the options that were given. */
static void push_plugin_options(lua_State *L)
{
	lua_newtable(L);
	for (const struct cli_script_plugin_option *o = host->plugin_options(); o->name; o++) {
		lua_getfield(L, -1, o->plugin);
		if (lua_isnil(L, -1)) {
			lua_pop(L, 1);
			lua_newtable(L);
		}
		lua_pushstring(L, o->value);
		lua_setfield(L, -2, o->name);
		lua_setfield(L, -2, o->plugin);
	}
}

static int get_option(lua_State *L)
{
	const char *name = luaL_checkstring(L, 2);

	if (strcmp(name, "argv") == 0)
		push_argv(L);
	else if (strcmp(name, "spank") == 0)
		push_plugin_options(L);
	else if (strcmp(name, "spank_job_env") == 0)
		lua_newtable(L);
	else
		lua_pushstring(L, host->get(name));
	return 1;
}

static int set_option(lua_State *L)
{
	const char *name = luaL_checkstring(L, 2);

	if (!lua_isstring(L, 3))
		return luaL_error(L, "options[\"%s\"] takes a string or a number, not %s", name,
				  luaL_typename(L, 3));
	lua_Number number = lua_tonumber(L, 3);

	if (lua_type(L, 3) == LUA_TNUMBER)
		slurm_table_push_number(L, number);
	else
		lua_pushvalue(L, 3);
	host->set(name, lua_tostring(L, -1));
	return 0;
}

/* ---- the table slurm ---- */

static int options_as_json(lua_State *L)
{
	lua_pushstring(L, host->options_json());
	return 1;
}

static int environment_as_json(lua_State *L)
{
	lua_pushstring(L, host->environment_json());
	return 1;
}

static int store(lua_State *L)
{
	int key = (int)luaL_checkinteger(L, 1);

	(void)luaL_checkstring(L, 2);
	lua_getfield(L, LUA_REGISTRYINDEX, "stored");
	lua_pushvalue(L, 2);
	lua_rawseti(L, -2, key);
	return 0;
}

static int retrieve(lua_State *L)
{
	int key = (int)luaL_checkinteger(L, 1);

	lua_getfield(L, LUA_REGISTRYINDEX, "stored");
	lua_rawgeti(L, -1, key);
	return 1;
}

static void open_table(lua_State *L, const char *cluster)
{
	static const luaL_Reg functions[] = {{"json_cli_options", options_as_json},
					     {"json_env", environment_as_json},
					     {"cli_store", store},
					     {"cli_retrieve", retrieve},
					     {NULL, NULL}};

	lua_newtable(L);
	lua_setfield(L, LUA_REGISTRYINDEX, "stored");
	slurm_table_push_proxy(L, slurm_table_get_unknown, 0, NULL);
	slurm_table_fill(L, cluster, write_log);
	slurm_table_add_functions(L, functions);
	lua_setglobal(L, "slurm");
}

/* ---- the module ---- */

static int load(const struct cli_script_host *command, const char *path, const char *cluster,
		struct mu_view text, struct mu_err *err)
{
	static const struct script_kind kind = {open_table, function_names};
	MU_CLEANUP(mu_buf_free) struct mu_buf file = {0};

	host = command;
	if (!text.data && interpreter_read_file(path, &file, err))
		return err->code;
	if (!text.data)
		text = (struct mu_view){file.data, file.len};
	return interpreter_load(&kind, path, cluster, text, &interpreter, err);
}

struct invocation {
	const struct cli_script_call *call;
	bool has_refused;
};

static int push_arguments(lua_State *L, const struct cli_script_call *call)
{
	if (call->hook == CLI_POST_SUBMIT) {
		slurm_table_push_number(L, call->component);
		slurm_table_push_number(L, call->job);
		slurm_table_push_number(L, call->step);
		return 3;
	}
	slurm_table_push_proxy(L, get_option, 0, set_option);
	if (call->hook == CLI_SETUP_DEFAULTS)
		return 1;
	slurm_table_push_number(L, call->component);
	return 2;
}

static int call_function(lua_State *L)
{
	struct invocation *invocation = lua_touserdata(L, 1);
	const char *name = function_names[invocation->call->hook];

	lua_getglobal(L, name);
	lua_call(L, push_arguments(L, invocation->call), 1);
	if (lua_isnumber(L, -1))
		invocation->has_refused = lua_tonumber(L, -1) != 0;
	else
		write_log(DIAG_INFO, "cli_filter/lua: %s: non-numeric return code", name);
	return 0;
}

static bool call_hook(const struct cli_script_call *call)
{
	struct invocation invocation = {.call = call};
	struct mu_err err = {0};

	if (interpreter_run(interpreter, call_function, &invocation, &err))
		write_log(DIAG_ERROR, "cli_filter/lua: %s: %s", function_names[call->hook], err.text);
	(void)fflush(NULL);
	return !invocation.has_refused;
}

const struct cli_script muster_cli_script = {load, call_hook};
