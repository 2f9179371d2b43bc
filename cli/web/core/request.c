/* cli/web/core/request.c: see request.h. */
#include "cli/web/core/request.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "cli/client/ask.h"

struct web_request *web_request_new(void)
{
	struct web_request *r = calloc(1, sizeof *r);
	FILE *discard = fopencookie(NULL, "w", (cookie_io_functions_t){0}); /* for text that is not JSON */

	if (!r || !discard)
		abort();
	r->caller.uid = r->caller.gid = UINT32_MAX;
	r->cli = (struct cli){.name = "muster-web",
			      .command = MU_MUSTER,
			      .out = discard,
			      .result = &r->result,
			      .exact_text = true};
	return r;
}

void web_request_free(struct web_request *r)
{
	if (!r)
		return;
	cli_done(&r->cli);
	(void)fclose(r->cli.out);
	mu_buf_free(&r->result.json);
	mu_buf_free(&r->body);
	mu_buf_free(&r->verdicts);
	mu_buf_free(&r->out);
	mu_buf_free(&r->result.messages);
	mu_buf_free(&r->members);
	mu_arena_free(&r->arena);
	free(r);
}

const char *web_versioned(struct mu_arena *arena, const char *text, unsigned version)
{
	static const char *const marks[] = {"/v0.0.", "_v00"};

	for (size_t i = 0; version && i < sizeof marks / sizeof *marks; i++) {
		const char *at = strstr(text, marks[i]);

		if (!at)
			continue;
		at += strlen(marks[i]);
		return mu_arena_printf(arena, "%.*s%u%s", (int)(at - text), text, version,
				       at + strspn(at, "0123456789"));
	}
	return text;
}

bool web_route_has_versions(const struct web_route *route)
{
	return strstr(route->path, "/v0.0.") != NULL;
}

const char *web_enum_words(struct web_request *r, const char *list)
{
	static const char *const words[][2] = {
#define MODEL_WORD(word, name, first) {name, word},
#include "cli/args/model_versions.def"
	    {NULL, NULL}};
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	char *rest = mu_arena_strdup(&r->arena, list);

	for (const char *name; (name = strsep(&rest, ","));) {
		size_t i = 0;

		while (words[i][0] && strcasecmp(words[i][0], name) != 0)
			i++;
		mu_buf_printf(&text, "%s%s", words[i][0] ? words[i][1] : name, rest ? "," : "");
	}
	return text.len ? mu_arena_strdup(&r->arena, (const char *)text.data) : "";
}

static const char *raw_value(const struct web_request *r, const char *name)
{
	for (unsigned i = 0; i < r->query_count; i++)
		if (strcasecmp(r->query[i].name, name) == 0)
			return r->query[i].value;
	return NULL;
}

static bool is_true(const char *value)
{
	return !*value || !strcasecmp(value, "true") || !strcasecmp(value, "yes") || !strcmp(value, "1");
}

static bool is_false(const char *value)
{
	return !strcasecmp(value, "false") || !strcasecmp(value, "no") || !strcmp(value, "0");
}

const char *web_query(const struct web_request *r, const char *name)
{
	const char *value = raw_value(r, name);

	return value && *value ? value : NULL;
}

bool web_query_flag(const struct web_request *r, const char *name)
{
	const char *value = raw_value(r, name);

	return value && is_true(value);
}

const char *web_query_time(struct web_request *r, const char *name)
{
	const char *value = web_query(r, name);

	if (value && !value[strspn(value, "0123456789")])
		return mu_arena_printf(&r->arena, "uts%s", value);
	return value;
}

/* slurmrestd only warns. For a change that would be unsafe: a misspelled filter widens a deletion. */
static int unknown_param(struct web_request *r, const char *name)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf known = {0};

	mu_buf_str(&known, r->route->flags & WEB_AT ? "at" : "");
	for (const struct web_param *p = r->route->params; p && p->name; p++)
		if (p->kind != WEB_HINT)
			mu_buf_printf(&known, "%s%s", known.len ? ", " : "", p->name);
	const char *text =
	    mu_arena_printf(&r->arena, "Unknown query parameter \"%.64s\"; this route takes %s", name,
			    known.len ? (const char *)known.data : "none");

	bool changes = strcmp(r->route->method, "GET") != 0 || r->route->flags & WEB_CHANGE;

	if (!r->cli.model || changes || strcasecmp(name, "at") == 0)
		return mu_fail(&r->err, MU_EINVAL, "%s", text);
	web_warn(r, "%s", text);
	return 0;
}

static void join_repeated(struct web_request *r)
{
	unsigned kept = 0;

	for (unsigned i = 0; i < r->query_count; i++) {
		unsigned k = 0;

		while (k < kept && strcasecmp(r->query[k].name, r->query[i].name) != 0)
			k++;
		if (k == kept)
			r->query[kept++] = r->query[i];
		else if (strcmp(r->query[k].value, r->query[i].value) != 0)
			r->query[k].value =
			    mu_arena_printf(&r->arena, "%s,%s", r->query[k].value, r->query[i].value);
	}
	r->query_count = kept;
}

static int check_param(struct web_request *r, const char *name, const char *value)
{
	static const struct web_param additions = {"additions", WEB_FLAG, NULL, NULL};
	const struct web_param *p = r->route->params;

	if (r->cli.model && strcasecmp(name, additions.name) == 0)
		p = &additions;
	if (r->route->flags & WEB_AT && strcasecmp(name, "at") == 0)
		return *value ? cli_set_at(&r->cli, web_query_time(r, "at"), &r->err) : 0;
	while (p && p->name && strcasecmp(p->name, name) != 0)
		p++;
	if (!p || !p->name)
		return unknown_param(r, name);
	if (p->kind == WEB_FLAG && !is_true(value) && !is_false(value))
		return mu_fail(&r->err, MU_EINVAL, "Invalid %s: \"%s\"; expected true or false", name, value);
	if (p->kind == WEB_REFUSED && !is_false(value))
		return mu_fail(&r->err, MU_EINVAL, "The parameter %s is not supported: %s", p->name, p->help);
	return 0;
}

int web_request_check(struct web_request *r)
{
	/* A command would take such a word for an option. */
	if (r->path_param && r->path_param[0] == '-')
		return mu_fail(&r->err, MU_EINVAL, "Invalid name \"%s\": it starts with a dash",
			       r->path_param);
	join_repeated(r);
	r->cli.model_additions = web_query_flag(r, "additions");
	for (unsigned i = 0; i < r->query_count; i++)
		if (check_param(r, r->query[i].name, r->query[i].value))
			return r->err.code = MU_EINVAL;
	return 0;
}

void web_warn(struct web_request *r, const char *format, ...)
{
	struct mu_err text;
	va_list args;

	va_start(args, format);
	mu_vfail(&text, 0, format, args);
	va_end(args);
	for (unsigned i = 0; i < r->warning_count; i++)
		if (strcmp(r->warning[i], text.text) == 0)
			return;
	if (r->warning_count < WEB_NOTES_MAX)
		r->warning[r->warning_count++] = mu_arena_strdup(&r->arena, text.text);
}
