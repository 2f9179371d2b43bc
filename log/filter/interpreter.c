/* log/filter/interpreter.c: see interpreter.h. */
#include "log/filter/interpreter.h"

#include <errno.h>
#include <fcntl.h>
#include <lauxlib.h>
#include <lualib.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "log/os/files.h"
#include "proto/base/text_file.h"

enum { MEMORY_MIB_MAX = 512, FILE_BYTES_MAX = 16 << 20 };

static size_t memory_bytes;

static void *allocate(void *arg, void *old, size_t old_size, size_t size)
{
	void *block = NULL;

	old_size = old ? old_size : 0; /* For a new block, Lua 5.4 passes its type. */
	if (size > old_size && memory_bytes + (size - old_size) > (size_t)MEMORY_MIB_MAX << 20)
		return NULL;
	if (!size)
		free(old);
	else if (!(block = realloc(old, size)))
		return NULL;
	memory_bytes += size - old_size;
	return block;
}

/* An error is shown as one line, but that of require has several. */
static void join_lines(char *text)
{
	char *out = text;

	for (const char *in = text; *in; in++) {
		if (*in == '\n' || *in == '\t') {
			in += strspn(in, "\n\t") - 1;
			*out++ = ' ';
		} else {
			*out++ = *in;
		}
	}
	*out = 0;
}

int interpreter_run(lua_State *L, lua_CFunction function, void *arg, struct mu_err *err)
{
#if LUA_VERSION_NUM > 501
	lua_pushcfunction(L, function);
	lua_pushlightuserdata(L, arg);
	int status = lua_pcall(L, 1, 0, 0);
#else
	int status = lua_cpcall(L, function, arg);
#endif

	if (status == LUA_ERRMEM)
		(void)mu_fail(err, MU_ENOMEM, "it needs more than %d MiB of memory", MEMORY_MIB_MAX);
	else if (status)
		(void)mu_fail(err, MU_EFILTER, "%s",
			      lua_type(L, -1) == LUA_TSTRING ? lua_tostring(L, -1)
							     : "an error without a message");
	if (status)
		join_lines(err->text);
	lua_settop(L, 0);
	return status ? err->code : 0;
}

/* ---- loading ---- */

struct source {
	const struct script_kind *kind;
	const char *chunk_name, *cluster, *text;
	size_t len;
};

/* Lua looks for modules in the working directory, which differs between musterd and musterd -t.
 * The script's directory takes its place in package.FIELD, or comes last if LUA_PATH or LUA_CPATH has replaced it. */
static void search_beside_script(lua_State *L, const char *field, const char *suffix, const char *script)
{
	const char *slash = strrchr(script, '/');
	int top = lua_gettop(L);

	lua_getglobal(L, "package");
	lua_getfield(L, -1, field);
	const char *patterns = lua_tostring(L, -1);
	if (slash && patterns && strncmp(patterns, "./", 2) == 0) {
		lua_pushlstring(L, script, (size_t)(slash - script));
		lua_pushstring(L, patterns + 1);
		lua_concat(L, 2);
		lua_setfield(L, top + 1, field);
	} else if (slash && patterns && LUA_VERSION_NUM > 501 && strstr(patterns, ";./")) {
		lua_pushlstring(L, script, (size_t)(slash - script));
		(void)luaL_gsub(L, patterns, ";./", lua_pushfstring(L, ";%s/", lua_tostring(L, -1)));
		lua_setfield(L, top + 1, field);
	} else if (slash && patterns) {
		lua_pushliteral(L, ";");
		lua_pushlstring(L, script, (size_t)(slash - script));
		lua_pushfstring(L, "/?.%s", suffix);
		lua_concat(L, 4);
		lua_setfield(L, top + 1, field);
	}
	lua_settop(L, top);
}

/* The portable build has Debian's Lua, which does not look where RHEL's packages put their modules. */
static void search_lib64(lua_State *L)
{
	int top = lua_gettop(L);

	lua_getglobal(L, "package");
	lua_getfield(L, -1, "cpath");
	const char *patterns = lua_tostring(L, -1);
	const char *version = &LUA_VERSION[strlen("Lua ")];
	const char *usual = lua_pushfstring(L, ";/usr/lib/lua/%s/?.so", version);
	const char *both = lua_pushfstring(L, ";/usr/lib64/lua/%s/?.so%s", version, usual);

	if (patterns) {
		(void)luaL_gsub(L, patterns, usual, both);
		lua_setfield(L, top + 1, "cpath");
	}
	lua_settop(L, top);
}

static int run_top_level(lua_State *L)
{
	const struct source *s = lua_touserdata(L, 1);

	luaL_openlibs(L);
	search_lib64(L);
	search_beside_script(L, "path", "lua", s->chunk_name + 1);
	search_beside_script(L, "cpath", "so", s->chunk_name + 1);
	s->kind->open(L, s->cluster);
	if (luaL_loadbuffer(L, s->text, s->len, s->chunk_name))
		return lua_error(L);
	lua_call(L, 0, 0);
	for (const char *const *name = s->kind->functions; *name; name++) {
		lua_getglobal(L, *name);
		if (!lua_isfunction(L, -1))
			return luaL_error(L, "%s does not define the function %s", s->chunk_name + 1, *name);
	}
	return 0;
}

/* Lua's message about a syntax error names the line, but cannot show a character that only looks like ASCII. */
static void name_odd_character(const struct source *s, struct mu_err *err)
{
	const char *place = strstr(err->text, ".lua:"), *line = s->text, *end = s->text + s->len;
	struct mu_err plain = *err;

	if (!place || !strstr(place, " near "))
		return;
	for (long n = strtol(place + 5, NULL, 10); n > 1 && line; n--) {
		line = memchr(line, '\n', (size_t)(end - line));
		line += line != NULL;
	}
	const char *next = line ? memchr(line, '\n', (size_t)(end - line)) : NULL;
	const char *odd = line ? mu_text_confusable(line, (size_t)((next ? next : end) - line)) : NULL;
	if (odd)
		(void)mu_fail(err, plain.code, "%s; the line contains %s", plain.text, odd);
}

int interpreter_load(const struct script_kind *kind, const char *path, const char *cluster,
		     struct mu_view text, lua_State **ret, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	bool compiled =
	    text.len >= strlen(LUA_SIGNATURE) && memcmp(text.data, LUA_SIGNATURE, strlen(LUA_SIGNATURE)) == 0;

	if (!compiled && text.len && text.data[0] == '\033')
		return mu_fail(err, MU_ESYNTAX, "%s starts with a terminal's color code; remove such codes",
			       path);
	if (!compiled && mu_text_verbatim(path, text, &text, err))
		return err->code;
	struct source s = {kind, mu_arena_printf(&arena, "@%s", path), cluster, (const char *)text.data,
			   text.len};
	size_t skip = 0;

	/* As the lua program does, ignore a first line that starts with #. */
	if (s.len && s.text[0] == '#')
		while (skip < s.len && s.text[skip] != '\n' && s.text[skip] != '\r')
			skip++;
	s.text += skip;
	s.len -= skip;
	lua_State *L = lua_newstate(allocate, NULL);
	if (!L)
		return mu_fail(err, MU_ENOMEM, "out of memory");
	int code = interpreter_run(L, run_top_level, &s, err);
	if (code) {
		name_odd_character(&s, err);
		lua_close(L);
		return code;
	}
	*ret = L;
	return 0;
}

int interpreter_read_file(const char *path, struct mu_buf *out, struct mu_err *err)
{
	int rc = files_read(AT_FDCWD, path, 0, FILE_BYTES_MAX, out);

	if (rc == -EFBIG)
		return mu_fail(err, MU_ELIMIT, "%s is larger than %d MiB", path, FILE_BYTES_MAX >> 20);
	return rc ? mu_fail(err, MU_EIO, "uid %u cannot read %s: %s", getuid(), path, strerror(-rc)) : 0;
}
