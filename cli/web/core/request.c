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

static int refuse_unknown(struct web_request *r, const char *name)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf known = {0};

	mu_buf_str(&known, r->route->flags & WEB_AT ? "at" : "");
	for (const struct web_param *p = r->route->params; p && p->name; p++)
		if (p->kind != WEB_HINT && p->kind != WEB_UNSUPPORTED)
			mu_buf_printf(&known, "%s%s", known.len ? ", " : "", p->name);
	return mu_fail(&r->err, MU_EINVAL, "Unknown query parameter \"%.64s\"; this route takes %s", name,
		       known.len ? (const char *)known.data : "none");
}

static int check_param(struct web_request *r, const char *name, const char *value)
{
	const struct web_param *p = r->route->params;

	if (raw_value(r, name) != value)
		return mu_fail(&r->err, MU_EINVAL,
			       "Query parameter \"%.64s\" is given twice; separate values with commas", name);
	if (r->route->flags & WEB_AT && strcasecmp(name, "at") == 0)
		return *value ? cli_set_at(&r->cli, web_query_time(r, "at"), &r->err) : 0;
	while (p && p->name && strcasecmp(p->name, name) != 0)
		p++;
	if (!p || !p->name)
		return refuse_unknown(r, name);
	if (p->kind == WEB_FLAG && !is_true(value) && !is_false(value))
		return mu_fail(&r->err, MU_EINVAL, "Invalid %s: \"%s\"; expected true or false", name, value);
	if (p->kind == WEB_UNSUPPORTED && *value && !is_false(value))
		return mu_fail(&r->err, MU_EINVAL, "Query parameter %s is not supported: %s", name, p->help);
	return 0;
}

int web_request_check(struct web_request *r)
{
	/* A command would take such a word for an option. */
	if (r->path_param && r->path_param[0] == '-')
		return mu_fail(&r->err, MU_EINVAL, "Invalid name \"%s\": it starts with a dash",
			       r->path_param);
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
