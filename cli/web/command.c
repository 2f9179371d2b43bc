/* cli/web/command.c: see command.h. */
#include "cli/web/command.h"

#include <assert.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "cli/accounting/budget.h"
#include "cli/accounting/sacct.h"
#include "cli/accounting/sshare.h"
#include "cli/args/option.h"
#include "cli/client/ask.h"
#include "cli/history/trace.h"
#include "cli/history/why.h"
#include "cli/queue/scancel.h"
#include "cli/queue/sdiag.h"
#include "cli/history/services_command.h"
#include "cli/queue/squeue.h"
#include "cli/sacctmgr/sacctmgr.h"
#include "cli/scontrol/scontrol.h"

/* Of the verbs of muster, the server has only those that its routes name. */
static int run_muster(struct cli *c, int argc, char **argv)
{
	struct cli_args args = {0};
	int rc;

	if (cli_begin(c, argc, argv, true, &args, &rc))
		return rc;
	if (strcmp(args.words[0], "budget") == 0)
		return muster_budget(c, args.word_count - 1, args.words + 1);
	if (strcmp(args.words[0], "audit") == 0)
		return muster_trace(c, args.word_count - 2, args.words + 2);
	if (strcmp(args.words[0], "services") == 0)
		return muster_services(c, args.word_count - 1, args.words + 1);
	return muster_why(c, args.word_count - 1, args.words + 1);
}

static const struct command {
	const char *name;
	int (*run)(struct cli *c, int argc, char **argv);
} commands[] = {
    {"muster", run_muster},	{"sacct", cli_sacct}, {"sacctmgr", cli_sacctmgr}, {"scancel", cli_scancel},
    {"scontrol", cli_scontrol}, {"sdiag", cli_sdiag}, {"squeue", cli_squeue},	  {"sshare", cli_sshare},
};

void web_command_init(void)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char *zone = mu_arena_strdup(&arena, getenv("TZ"));
	const char *notify_socket = mu_arena_strdup(&arena, getenv("NOTIFY_SOCKET"));

	(void)clearenv();
	if (zone)
		(void)setenv("TZ", zone, 1);
	if (notify_socket)
		(void)setenv("NOTIFY_SOCKET", notify_socket, 1);
	tzset();
}

void web_words_add(struct web_request *r, struct web_words *words, const char *format, ...)
{
	char *word = NULL;
	va_list args;

	va_start(args, format);
	int len = vasprintf(&word, format, args);
	va_end(args);
	if (len < 0)
		abort();
	if (words->count + 1 >= words->capacity) {
		char **old = words->word;

		words->capacity = 2 * words->capacity + 16;
		words->word = (char **)mu_arena_alloc(&r->arena, words->capacity * sizeof *words->word);
		for (size_t i = 0; i < words->count; i++)
			words->word[i] = old[i];
	}
	words->word[words->count++] = mu_arena_strdup(&r->arena, word);
	free(word);
}

/* Moves the lines of r->result.messages to the warnings, or if JOINED is given, to that. */
static void take_messages(struct web_request *r, struct mu_buf *joined)
{
	char *rest = r->result.messages.len ? (char *)r->result.messages.data : NULL;

	for (char *line; (line = strsep(&rest, "\n"));) {
		const char *text = line + strspn(line, " ");

		if (*text && joined)
			mu_buf_printf(joined, "%s%s", joined->len ? "; " : "", text);
		else if (*text)
			web_warn(r, "%s", text);
	}
	mu_buf_reset(&r->result.messages);
}

void web_command_take_warnings(struct web_request *r)
{
	take_messages(r, NULL);
}

int web_command_fail(struct web_request *r, int default_code)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	int code = r->upstream_err.code ? r->upstream_err.code : default_code;
	const char *fallback = r->upstream_err.code ? r->upstream_err.text : mu_strerror(code);

	take_messages(r, &text);
	return mu_fail(&r->err, code, "%s", text.len ? (const char *)text.data : fallback);
}

int web_command_run(struct web_request *r, const struct web_words *words, int default_code)
{
	const struct command *command = NULL;

	assert(cli_caller() == &r->caller && r->user && words->count);
	for (size_t i = 0; i < sizeof commands / sizeof *commands; i++)
		if (strcmp(commands[i].name, words->word[0]) == 0)
			command = &commands[i];
	assert(command);
	struct cli c = cli_child(&r->cli, command->name, mu_command_parse(command->name));

	r->upstream_err = (struct mu_err){0};
	r->memory.command = &c;
	int exit_code = command->run(&c, (int)words->count - 1, words->word + 1);
	r->memory.command = NULL;
	cli_done(&c);
	if (r->route->flags & WEB_REPORT && r->result.json.len)
		exit_code = 0;
	if (exit_code)
		return web_command_fail(r, default_code);
	take_messages(r, NULL);
	if (r->result.json.len > WEB_REPLY_MAX)
		return mu_fail(&r->err, MU_ELIMIT, "The reply exceeds %d MiB; narrow the query with filters",
			       WEB_REPLY_MAX >> 20);
	return 0;
}

static void add_template(struct web_request *r, struct web_words *words)
{
	char *rest = mu_arena_strdup(&r->arena, r->route->command);

	for (char *word; (word = strsep(&rest, " "));) {
		const char *hole = strstr(word, "{}");

		if (hole)
			web_words_add(r, words, "%.*s%s", (int)(hole - word), word, r->path_param);
		else if (strcmp(word, "--json") == 0 && r->cli.model_additions)
			web_words_add(r, words, "--json=v0.0.%u+additions", r->cli.model);
		else if (strcmp(word, "--json") == 0 && r->cli.model && r->cli.model != MODEL)
			web_words_add(r, words, "--json=v0.0.%u", r->cli.model);
		else
			web_words_add(r, words, "%s", word);
	}
}

bool web_command_words(struct web_request *r, struct web_words *words)
{
	add_template(r, words);
	for (const struct web_param *p = r->route->params; p && p->name; p++) {
		const char *value = p->kind == WEB_TIME ? web_query_time(r, p->name) : web_query(r, p->name);

		if (p->kind == WEB_FLAG)
			value = web_query_flag(r, p->name) ? "" : NULL;
		if (p->kind == WEB_ENUM && value)
			value = strcmp(value, "Not Set") == 0 ? NULL : web_enum_words(r, value);
		if (p->kind == WEB_NO_MATCH && value)
			return false;
		if (p->word && value)
			web_words_add(r, words, "%s%s", p->word, value);
	}
	if (web_query(r, "at"))
		web_words_add(r, words, "--at=%s", web_query_time(r, "at"));
	return true;
}

int web_command_route(struct web_request *r)
{
	const struct web_route *route = r->route;
	struct web_words words = {0};

	if (!web_command_words(r, &words)) {
		mu_buf_printf(&r->members, "\"%s\":[]", route->list);
		return 0;
	}
	int code = web_command_run(r, &words, route->missing ? route->missing : MU_EINVAL);
	if (!route->missing || (code ? code != route->missing : !r->result.no_records))
		return code;
	/* Clients recognize an unknown node by the start of this text. */
	const char *noun_end = strrchr(route->path, '/');
	const char *noun = (const char *)memrchr(route->path, '/', (size_t)(noun_end - route->path)) + 1;
	if (code && !route->list)
		return code;
	return mu_fail(&r->err, route->missing, "Failure to query %.*s %s: %s", (int)(noun_end - noun), noun,
		       r->path_param, mu_strerror(route->missing));
}
