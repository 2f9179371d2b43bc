/* log/ctld/site/lua_review.c: see lua_review.h. The rules follow the sections on incompatibilities of the Lua manuals. */
#include "log/ctld/site/lua_review.h"

#include <glob.h>
#include <regex.h>
#include <stdlib.h>
#include <string.h>

#include "log/client/filter_program.h"
#include "log/shared/setup.h"
#include "proto/config/submit_plugins.h"

#define GLOBAL "(^|[^.:[:alnum:]_])"
/* Before an expression whose value is used. */
#define USED "([=(,]|\\<(if|elseif|while|until|not|and|or|return)\\>)[[:space:]]*"

static const struct rule {
	const char *pattern;
	const char *in_5_1, *in_5_4; /* NULL: nothing to say */
	const char *needs;	     /* text that must be somewhere in the code */
	bool sees_strings;
} rules[] = {
    {USED "os\\.execute\\>",
     "os.execute returns a number, which is true also after a failure; compare it with 0", .in_5_4 = NULL},
    /* Compared with a number, or kept as its only result. */
    {"os\\.execute\\>.*\\)[[:space:]]*([=~<>]=|[<>])[[:space:]]*[0-9]|"
     "(^[^,]*=|\\<return)[[:space:]]*os\\.execute\\>",
     .in_5_4 = "os.execute returns true or nil, never 0; test it as a condition"},
    {USED "(io\\.close|[[:alnum:]_.]+(\\(.*\\))?:close)\\>",
     "closing a pipe returns true even if its command failed", NULL, .needs = "io.popen"},
    {"\\<(table\\.(unpack|pack|move)|math\\.(tointeger|type|ult|m(ax|in)integer)|string\\.(un)?pack|"
     "package\\.search(ers|path))\\>|" GLOBAL "(utf8\\.|rawlen\\>|_ENV\\>)",
     "this name does not exist", .in_5_4 = NULL},
    {"\\<goto[[:space:]]+[[:alpha:]_]|//|<<|>>|[&|]|~[^=]|<(const|close)>", "this syntax does not exist",
     .in_5_4 = NULL},
    {"[:.]read[[:space:](]*[\"']([anl]|\\*?L)", "this format does not exist; write \"*a\", \"*n\" or \"*l\"",
     NULL, .sees_strings = true},
    {"(^|[^\\])\\\\(x[[:xdigit:]]{2}|z|u\\{)", "this escape sequence stands for its letters", NULL,
     .sees_strings = true},
    {"\\<__(pairs|len|gc)\\>", "tables ignore this metamethod", .in_5_4 = NULL},
    {"\\<format[[:space:]]*\\(.*,[[:space:]]*job_(desc|rec)\\.[a-z_]+[[:space:]]*[,)]",
     "format raises an error for a field that is not set; use tostring", .in_5_4 = NULL},
    {"\\<(table\\.(getn|setn|maxn|foreachi?)|string\\.gfind|math\\.mod|package\\.(loaders|seeall))\\>|" GLOBAL
     "((unpack|loadstring|[gs]etfenv|module|newproxy)[[:space:]]*[({]|bit32\\.)",
     .in_5_4 = "this name does not exist"},
    {"(\\.\\.|\\<(tostring|format)\\>).*[^/]/[^/]|[^/]/[^/].*\\.\\.",
     .in_5_4 = "a quotient becomes text such as 2.0, and %d refuses a fraction; use //"},
};

/* The length of the long string that begins at TEXT, such as [==[ ... ]==]; 0 if none does. */
static size_t long_string_length(const char *text)
{
	size_t level = *text == '[' ? strspn(text + 1, "=") : 0;

	if (*text != '[' || text[1 + level] != '[')
		return 0;
	for (const char *p = text; (p = strchr(p + 1, ']'));)
		if (strspn(p + 1, "=") == level && p[1 + level] == ']')
			return (size_t)(p - text) + level + 2;
	return strlen(text);
}

static size_t string_length(const char *text)
{
	size_t n = 1;

	if (*text != '"' && *text != '\'')
		return long_string_length(text);
	while (text[n] && text[n] != *text && text[n] != '\n')
		n += text[n] == '\\' && text[n + 1] ? 2 : 1;
	return n + (text[n] == *text);
}

static size_t comment_length(const char *text)
{
	if (strncmp(text, "--", 2) != 0)
		return 0;
	size_t n = long_string_length(text + 2);
	return n ? n + 2 : strcspn(text, "\n");
}

/* TEXT with blanks in place of its comments, and of its strings unless KEEP_STRINGS. Lines keep their numbers. */
static char *code_of(const char *text, bool keep_strings, struct mu_arena *arena)
{
	char *code = mu_arena_strdup(arena, text);

	for (char *p = code; *p;) {
		size_t comment = comment_length(p), n = comment ? comment : string_length(p);

		for (size_t i = 0; i < n && (comment || !keep_strings); i++)
			p[i] = p[i] == '\n' ? '\n' : ' ';
		p += n ? n : 1;
	}
	return code;
}

struct review {
	const char *version;
	mu_conf_report report;
	void *arg;
	struct mu_arena arena;
};

static void apply_rule(struct review *r, const struct rule *rule, const char *path, const char *text)
{
	bool is_5_4 = strcmp(r->version, "5.4") == 0;
	const char *effect = is_5_4 ? rule->in_5_4 : rule->in_5_1;
	char *rest = code_of(text, rule->sees_strings, &r->arena);
	regex_t pattern;
	regmatch_t match;

	if (!effect || (rule->needs && !strstr(rest, rule->needs)))
		return;
	if (regcomp(&pattern, rule->pattern, REG_EXTENDED))
		abort();
	for (unsigned number = 1; rest; number++, text += strcspn(text, "\n") + 1) {
		if (regexec(&pattern, strsep(&rest, "\n"), 1, &match, 0) != 0)
			continue;
		r->report(r->arg, MU_CONF_WARNING,
			  mu_arena_printf(
			      &r->arena, "%s line %u, at \"%.*s\": in Lua %s %s (or set MusterLuaVersion=%s)",
			      path, number, (int)(match.rm_eo - match.rm_so), text + match.rm_so, r->version,
			      effect, is_5_4 ? "5.1" : "5.4"));
	}
	regfree(&pattern);
}

/* Returns the file's text; "" if it cannot be read. */
static const char *review_file(struct review *r, const char *path)
{
	struct mu_err err = {0};
	const char *text = NULL;

	if (ctl_read_file(path, &r->arena, &text, &err))
		return "";
	for (size_t i = 0; i < sizeof rules / sizeof *rules; i++)
		apply_rule(r, &rules[i], path, text);
	return text;
}

void lua_review(const Mu__Config *config, const char *conf_path, mu_conf_report report, void *arg)
{
	struct review r = {.version = mu_conf_MusterLuaVersion(config), .report = report, .arg = arg};
	glob_t files = {0};

	if (!mu_submit_plugin_listed(mu_conf_JobSubmitPlugins(config), MU_SUBMIT_LUA))
		return;
	report(arg, MU_CONF_DIFFERENCE,
	       MU_SUBMIT_SCRIPT
	       ": a Lua error refuses the job, which Slurm would accept; try the script with jobs that "
	       "give no partition, account or GPU type");
	const char *path = filter_script_path(conf_path, &r.arena);
	const char *code = code_of(review_file(&r, path), true, &r.arena);
	size_t folder = strlen(path) - strlen(MU_SUBMIT_SCRIPT);

	(void)glob(mu_arena_printf(&r.arena, "%.*s*.lua", (int)folder, path), 0, NULL, &files);
	for (size_t i = 0; i < files.gl_pathc; i++) {
		const char *name = basename(files.gl_pathv[i]);

		if (strcmp(name, MU_SUBMIT_SCRIPT) != 0 &&
		    memmem(code, strlen(code), name, strlen(name) - strlen(".lua")))
			(void)review_file(&r, files.gl_pathv[i]);
	}
	globfree(&files);
	mu_arena_free(&r.arena);
}
