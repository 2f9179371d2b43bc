/* log/filter/slurm_table.c: see slurm_table.h. */
#include "log/filter/slurm_table.h"

#include <lauxlib.h>
#include <string.h>

#include "log/filter/constants.h"
#include "proto/value/units.h"

static slurm_table_log write_log;

/* Lua 5.4 would write a whole floating-point number as 7.0. */
void slurm_table_push_number(lua_State *L, double number)
{
	if (number > -0x1p53 && number < 0x1p53 && number == (double)(lua_Integer)number)
		lua_pushinteger(L, (lua_Integer)number);
	else
		lua_pushnumber(L, number);
}

/* From Lua 5.2 on, %s takes any value. Scripts rely on that for fields that are not set. */
static void convert_to_text(lua_State *L, int index)
{
	if (lua_isstring(L, index))
		return;
	if (lua_isboolean(L, index))
		lua_pushstring(L, lua_toboolean(L, index) ? "true" : "false");
	else
		lua_pushstring(L, luaL_typename(L, index));
	lua_replace(L, index);
}

/* Replaces the arguments by what string.format, the first upvalue, makes of them. A faulty format must not refuse
 * the job, so it is logged, and the arguments are joined as they are. */
const char *slurm_table_format(lua_State *L)
{
	int count = lua_gettop(L);

	luaL_checkstack(L, count + 2, "too many arguments");
	lua_pushvalue(L, lua_upvalueindex(1));
	for (int i = 1; i <= count; i++) {
		convert_to_text(L, i);
		lua_pushvalue(L, i);
	}
	if (lua_pcall(L, count, 1, 0)) {
		luaL_where(L, 1);
		write_log(DIAG_ERROR, "%sthe message does not match its format: %s", lua_tostring(L, -1),
			  lua_isstring(L, -2) ? lua_tostring(L, -2) : "no reason given");
		lua_settop(L, count);
		lua_pushliteral(L, "");
		for (int i = 1; i <= count; i++) {
			lua_pushstring(L, i > 1 ? " " : "");
			lua_pushvalue(L, i);
			lua_concat(L, 3);
		}
	}
	lua_insert(L, 1);
	lua_settop(L, 1);
	return lua_tostring(L, 1);
}

static int log_formatted(lua_State *L)
{
	write_log((enum diag_level)lua_tointeger(L, lua_upvalueindex(2)), "lua: %s", slurm_table_format(L));
	return 0;
}

/* slurm.log(level, text), where 0 is info. */
static int log_at_level(lua_State *L)
{
	lua_Integer level = luaL_checkinteger(L, 1);

	if (level >= 0 && level <= DIAG_DEBUG5 - DIAG_INFO)
		write_log((enum diag_level)(DIAG_INFO + level), "lua: %s", luaL_checkstring(L, 2));
	return 0;
}

static int log_error(lua_State *L)
{
	write_log(DIAG_ERROR, "lua: %s", luaL_checkstring(L, 1));
	return 0;
}

static int time_to_minutes(lua_State *L)
{
	int64_t sec;

	if (mu_span_parse(luaL_checkstring(L, 1), &sec, NULL))
		lua_pushinteger(L, -2);
	else if (sec < 0)
		lua_pushinteger(L, -1);
	else
		lua_pushinteger(L, (lua_Integer)((sec + 59) / 60));
	return 1;
}

int slurm_table_get_unknown(lua_State *L)
{
	if (strncmp(luaL_checkstring(L, 2), "ESLURM_", strlen("ESLURM_")) != 0)
		return 0;
	lua_pushinteger(L, SLURM_ERROR);
	return 1;
}

void slurm_table_add_formatting(lua_State *L, const char *name, lua_CFunction function, enum diag_level level)
{
	lua_getglobal(L, "string");
	lua_getfield(L, -1, "format");
	lua_remove(L, -2);
	lua_pushinteger(L, level);
	lua_pushcclosure(L, function, 2);
	lua_setfield(L, -2, name);
}

void slurm_table_add_functions(lua_State *L, const luaL_Reg *functions)
{
	for (const luaL_Reg *f = functions; f->name; f++) {
		lua_pushcfunction(L, f->func);
		lua_setfield(L, -2, f->name);
	}
}

void slurm_table_fill(lua_State *L, const char *cluster, slurm_table_log log)
{
	static const luaL_Reg functions[] = {
	    {"log", log_at_level}, {"error", log_error}, {"time_str2mins", time_to_minutes}, {NULL, NULL}};
	static const char *const log_names[] = {"log_error",  "log_info",   "log_verbose", "log_debug",
						"log_debug2", "log_debug3", "log_debug4"};

	write_log = log;
	slurm_table_add_functions(L, functions);
	for (unsigned i = 0; i < sizeof log_names / sizeof *log_names; i++)
		slurm_table_add_formatting(L, log_names[i], log_formatted, (enum diag_level)(DIAG_ERROR + i));
	for (const struct constant *c = filter_constants; c < filter_constants + filter_constant_count; c++) {
		if (!c->name)
			continue;
		slurm_table_push_number(L, c->value);
		lua_setfield(L, -2, c->name);
	}
	lua_pushstring(L, cluster);
	lua_setfield(L, -2, "CLUSTER_NAME");
}

void slurm_table_push_proxy(lua_State *L, lua_CFunction get, int upvalues, lua_CFunction set)
{
	lua_pushcclosure(L, get, upvalues);
	lua_newtable(L);
	lua_createtable(L, 0, 2);
	lua_pushvalue(L, -3);
	lua_setfield(L, -2, "__index");
	if (set) {
		lua_pushcfunction(L, set);
		lua_setfield(L, -2, "__newindex");
	}
	lua_setmetatable(L, -2);
	lua_remove(L, -2);
}
