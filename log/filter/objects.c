/* log/filter/objects.c: see objects.h.
 *
 * As under Slurm, a job, partition or reservation is an empty table whose metatable supplies the fields. A record
 * owns its encoded row as a Lua string, so a script may keep it after the call. A Lua error unwinds with longjmp, so
 * no function here owns memory: scratch space is static, and is reset before each use. */
#include "log/filter/objects.h"

#include <lauxlib.h>

#include "log/filter/channel.h"
#include "log/filter/records.h"
#include "log/filter/slurm_table.h"
#include "proto/schema/pb.h"
#include "proto/value/spank_env.h"

enum { MESSAGE_BYTES_MAX = 8192 };
enum record_kind { PARTITION, RESERVATION, JOB };

static const ProtobufCMessageDescriptor *const record_types[] = {
    &mu__partition_row__descriptor, &mu__reservation_row__descriptor, &mu__job_row__descriptor};

static struct desc *request;
static struct mu_buf *user_messages;
static struct mu_arena row_scratch, page_scratch;
static struct mu_buf packed;

void objects_set_request(struct desc *desc, struct mu_buf *messages)
{
	request = desc;
	user_messages = messages;
}

static int push_value(lua_State *L, struct value v)
{
	if (v.type == VALUE_TEXT)
		lua_pushlstring(L, v.text, v.len);
	else if (v.type == VALUE_NUMBER)
		slurm_table_push_number(L, v.number);
	else if (v.type == VALUE_BOOLEAN)
		lua_pushboolean(L, v.number > 0);
	else
		lua_pushnil(L);
	return 1;
}

/* The script's path at 0, and its arguments from 1. Nil if there are none. */
static int push_argv(lua_State *L, const Mu__JobSpec *spec)
{
	int index = 0;

	if (!spec->command.len && !spec->n_argv)
		return 0;
	lua_newtable(L);
	if (spec->command.len) {
		lua_pushlstring(L, (char *)spec->command.data, spec->command.len);
		lua_rawseti(L, -2, index++);
	}
	for (size_t i = 0; i < spec->n_argv; i++) {
		lua_pushlstring(L, spec->argv[i].len ? (char *)spec->argv[i].data : "", spec->argv[i].len);
		lua_rawseti(L, -2, index++);
	}
	return 1;
}

/* NAME=VALUE from index 0, without the prefix that prologs see. Nil if there are none. */
static int push_spank_env(lua_State *L, const Mu__JobSpec *spec)
{
	if (!spec->n_spank_env)
		return 0;
	lua_newtable(L);
	for (size_t i = 0; i < spec->n_spank_env; i++) {
		lua_pushstring(L, spec->spank_env[i] + strnlen(spec->spank_env[i], strlen(MU_SPANK_PREFIX)));
		lua_rawseti(L, -2, (int)i);
	}
	return 1;
}

/* ---- partitions, reservations and jobs ---- */

static const void *unpack_row(lua_State *L, enum record_kind kind, const void *data, size_t len)
{
	mu_arena_reset(&row_scratch);
	const void *row = mu_pb_unpack(record_types[kind], data, len, &row_scratch);

	if (!row)
		luaL_error(L, "the controller sent a malformed record");
	return row;
}

static int get_record_field(lua_State *L)
{
	enum record_kind kind = (enum record_kind)lua_tointeger(L, lua_upvalueindex(1));
	const char *name = luaL_checkstring(L, 2);
	size_t len;
	const char *data = lua_tolstring(L, lua_upvalueindex(2), &len);
	const void *row = unpack_row(L, kind, data, len);

	if (kind == PARTITION)
		return push_value(L, record_partition_field(row, name, &row_scratch));
	if (kind == RESERVATION)
		return push_value(L, record_reservation_field(row, name, &row_scratch));
	if (strcmp(name, "argv") != 0)
		return push_value(L, record_job_field(row, name, &row_scratch));
	if (!push_argv(L, ((const Mu__JobRow *)row)->spec))
		lua_newtable(L);
	return 1;
}

static void push_record(lua_State *L, enum record_kind kind, const void *data, size_t len)
{
	lua_pushinteger(L, kind);
	lua_pushlstring(L, data, len);
	slurm_table_push_proxy(L, get_record_field, 2, NULL);
}

static void push_message_record(lua_State *L, enum record_kind kind, const ProtobufCMessage *row)
{
	mu_buf_reset(&packed);
	mu_pb_pack(row, &packed);
	push_record(L, kind, packed.data, packed.len);
}

/* Pushes slurm.jobs or slurm.reservations. The keys are strings: job IDs, or names. */
static void push_all_records(lua_State *L, enum record_kind kind)
{
	Mu__FilterQuestion question = MU__FILTER_QUESTION__INIT;

	question.has_reservations = question.reservations = kind == RESERVATION;
	question.has_jobs_from = kind == JOB;
	lua_newtable(L);
	do {
		mu_arena_reset(&page_scratch);
		const Mu__FilterAnswer *page = channel_ask(&question, &page_scratch);

		for (size_t i = 0; i < page->n_row; i++) {
			const void *row = unpack_row(L, kind, page->row[i].data, page->row[i].len);

			lua_pushstring(L, kind == JOB ? mu_arena_printf(&row_scratch, "%u",
									((const Mu__JobRow *)row)->id)
						      : ((const Mu__ReservationRow *)row)->name);
			push_record(L, kind, page->row[i].data, page->row[i].len);
			lua_rawset(L, -3);
		}
		question.jobs_from = page->next_job;
	} while (question.jobs_from);
}

/* ---- job_desc ---- */

static struct desc *current_request(lua_State *L)
{
	if (!request)
		luaL_error(L, "job_desc was used after its request had ended");
	return request;
}

static int get_variable(lua_State *L)
{
	return push_value(L, value_text(desc_get_variable(current_request(L), luaL_checkstring(L, 2))));
}

static int set_variable(lua_State *L)
{
	const char *name = luaL_checkstring(L, 2);
	struct mu_err err = {0};

	if (desc_set_variable(current_request(L), name, luaL_optstring(L, 3, NULL), &err))
		return luaL_error(L, "job_desc.environment[\"%s\"]: %s", name, err.text);
	return 0;
}

static int get_desc_field(lua_State *L)
{
	const char *name = luaL_checkstring(L, 2);

	if (strcmp(name, "argv") == 0)
		return push_argv(L, current_request(L)->spec);
	if (strcmp(name, "spank_job_env") == 0)
		return push_spank_env(L, current_request(L)->spec);
	if (strcmp(name, "environment") != 0)
		return push_value(L, desc_get(current_request(L), name));
	slurm_table_push_proxy(L, get_variable, 0, set_variable);
	return 1;
}

#if LUA_VERSION_NUM >= 503
/* MEM_PER_CPU, NO_VAL64 and memory per CPU exceed Lua's integers. They stay floats, so that comparisons hold, and
 * these metamethods give them the bitwise operators. */
static lua_Integer operand_bits(lua_State *L, int index)
{
	lua_Number number = luaL_checknumber(L, index);

	if (number == NO_VAL64)
		return -2;
	return !lua_isinteger(L, index) && number >= MEM_PER_CPU && number < NO_VAL64
		   ? (lua_Integer)(uint64_t)number
		   : luaL_checkinteger(L, index);
}

static int apply_bitwise(lua_State *L)
{
	int operation = (int)lua_tointeger(L, lua_upvalueindex(1));
	lua_Integer left = operand_bits(L, 1), right = operand_bits(L, 2);
	bool clears_flag = (operation == LUA_OPBAND && right == LUA_MAXINTEGER) ||
			   (operation == LUA_OPBXOR && right == LUA_MININTEGER);

	/* The float has rounded the amount to 2 GiB. */
	if (clears_flag && request && request->spec->has_mem_cpu_mib &&
	    lua_tonumber(L, 1) == MEM_PER_CPU + (double)request->spec->mem_cpu_mib)
		left = LUA_MININTEGER + (lua_Integer)request->spec->mem_cpu_mib;
	lua_pushinteger(L, left);
	lua_pushinteger(L, right);
	lua_arith(L, operation);
	if (lua_tointeger(L, -1) == LUA_MININTEGER)
		lua_pushnumber(L, MEM_PER_CPU);
	return 1;
}

static void add_bitwise_operators(lua_State *L)
{
	static const struct {
		const char *name;
		int operation;
	} methods[] = {{"__band", LUA_OPBAND},
		       {"__bor", LUA_OPBOR},
		       {"__bxor", LUA_OPBXOR},
		       {"__bnot", LUA_OPBNOT},
		       {"__shr", LUA_OPSHR}};

	lua_pushinteger(L, 0);
	lua_newtable(L);
	for (size_t i = 0; i < sizeof methods / sizeof *methods; i++) {
		lua_pushinteger(L, methods[i].operation);
		lua_pushcclosure(L, apply_bitwise, 1);
		lua_setfield(L, -2, methods[i].name);
	}
	lua_setmetatable(L, -2);
	lua_pop(L, 1);
}
#endif

static int set_desc_field(lua_State *L)
{
	const char *name = luaL_checkstring(L, 2);
	struct value v = {0};
	struct mu_err err = {0};

	if (lua_type(L, 3) == LUA_TNUMBER) {
		v = value_number(lua_tonumber(L, 3));
	} else if (lua_type(L, 3) == LUA_TSTRING) {
		v.type = VALUE_TEXT;
		v.text = lua_tolstring(L, 3, &v.len);
	} else if (!lua_isnil(L, 3)) {
		v = value_boolean(true); /* No field takes one, nor a table. */
	}
#if LUA_VERSION_NUM >= 503
	/* AMOUNT | MEM_PER_CPU is a negative integer. */
	if (strcmp(name, "pn_min_memory") == 0 && lua_tointeger(L, 3) < LUA_MININTEGER / 2) {
		name = "min_mem_per_cpu";
		v = value_number((double)(lua_tointeger(L, 3) - LUA_MININTEGER));
	}
#endif
	int code = desc_set(current_request(L), name, v, &err);
	if (code == MU_ENOENT)
		channel_log(DIAG_ERROR,
			    "job_submit.lua: job_desc.%s cannot be set; the assignment is ignored", name);
	else if (code)
		return luaL_error(L, "job_desc.%s: %s", name, err.text);
	return 0;
}

int objects_push_arguments(lua_State *L)
{
	const Mu__FilterCall *call = request->call;

	/* Fetched again for each request that uses them. */
	lua_getfield(L, LUA_REGISTRYINDEX, "slurm");
	lua_pushnil(L);
	lua_setfield(L, -2, "jobs");
	lua_pushnil(L);
	lua_setfield(L, -2, "reservations");
	lua_pop(L, 1);

	slurm_table_push_proxy(L, get_desc_field, 0, set_desc_field);
	if (request->job)
		push_message_record(L, JOB, &request->job->base);
	lua_createtable(L, 0, (int)call->n_partition);
	for (size_t i = 0; i < call->n_partition; i++) {
		push_message_record(L, PARTITION, &call->partition[i]->base);
		lua_setfield(L, -2, call->partition[i]->conf->name);
	}
	slurm_table_push_number(L, call->author->uid);
	return request->job ? 4 : 3;
}

/* ---- the table slurm ---- */

static int tell_user(lua_State *L)
{
	const char *text = luaL_checkstring(L, 1);

	if (user_messages && user_messages->len < MESSAGE_BYTES_MAX)
		mu_buf_printf(user_messages, "%.*s\n", (int)(MESSAGE_BYTES_MAX - user_messages->len), text);
	return 0;
}

static int tell_user_formatted(lua_State *L)
{
	(void)slurm_table_format(L);
	return tell_user(L);
}

static int get_qos_priority(lua_State *L)
{
	Mu__FilterQuestion question = MU__FILTER_QUESTION__INIT;

	question.priority_of = (char *)luaL_checkstring(L, 1);
	mu_arena_reset(&row_scratch);
	const Mu__FilterAnswer *answer = channel_ask(&question, &row_scratch);

	return push_value(L, value_optional(answer->has_priority, answer->priority));
}

static int get_slurm_field(lua_State *L)
{
	const char *name = luaL_checkstring(L, 2);

	if (strcmp(name, "jobs") != 0 && strcmp(name, "reservations") != 0)
		return slurm_table_get_unknown(L);
	push_all_records(L, strcmp(name, "jobs") == 0 ? JOB : RESERVATION);
	lua_pushvalue(L, -1);
	lua_setfield(L, 1, name);
	return 1;
}

void objects_open(lua_State *L, const char *cluster)
{
	static const luaL_Reg functions[] = {
	    {"user_msg", tell_user}, {"get_qos_priority", get_qos_priority}, {NULL, NULL}};

#if LUA_VERSION_NUM >= 503
	add_bitwise_operators(L);
#endif
	slurm_table_push_proxy(L, get_slurm_field, 0, NULL);
	slurm_table_fill(L, cluster, channel_log);
	slurm_table_add_functions(L, functions);
	slurm_table_add_formatting(L, "log_user", tell_user_formatted, DIAG_INFO);
	lua_pushvalue(L, -1);
	lua_setfield(L, LUA_REGISTRYINDEX, "slurm");
	lua_setglobal(L, "slurm");
}
