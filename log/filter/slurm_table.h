/* log/filter/slurm_table.h: what job_submit.lua and cli_filter.lua both find in the table slurm. */
#ifndef LOG_FILTER_SLURM_TABLE_H
#define LOG_FILTER_SLURM_TABLE_H

#include <lauxlib.h>

#include "log/os/diag.h"

typedef void (*slurm_table_log)(enum diag_level level, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* These three add to the table on top of the stack. */
void slurm_table_fill(lua_State *L, const char *cluster, slurm_table_log log);
void slurm_table_add_functions(lua_State *L, const luaL_Reg *functions);
/* FUNCTION may call slurm_table_format, and has LEVEL as its second upvalue. */
void slurm_table_add_formatting(lua_State *L, const char *name, lua_CFunction function,
				enum diag_level level);
const char *slurm_table_format(lua_State *L);

/* The table's __index. An unknown error code must not read as nil, because returning nil accepts the job. */
int slurm_table_get_unknown(lua_State *L);

void slurm_table_push_number(lua_State *L, double number);
/* Pushes an empty table with these metamethods. GET takes the UPVALUES values on top of the stack. SET may be NULL. */
void slurm_table_push_proxy(lua_State *L, lua_CFunction get, int upvalues, lua_CFunction set);

#endif
