/* See lsf_dependency.h. */
#include "cli/wrappers/lsf_dependency.h"

#include <ctype.h>
#include <string.h>

#include "cli/client/caller.h"
#include "cli/format/array.h"
#include "cli/format/column.h"
#include "cli/wrappers/jobs.h"
#include "proto/value/states.h"

/* Takes blanks, and then a pair of quotes, off the ends of TEXT. */
static char *trim(char *text)
{
	text += strspn(text, " \t");
	size_t len = strlen(text);

	while (len && isblank((unsigned char)text[len - 1]))
		text[--len] = 0;
	if (len < 2 || !strchr("\"'", *text) || text[len - 1] != *text)
		return text;
	text[len - 1] = 0;
	return text + 1;
}

static void put_element(void *out, const Mu__JobRow *task)
{
	mu_buf_printf(out, ":%u_%u", task->array_job, task->array_task);
}

/* A name stands for the caller's unfinished jobs of that name and the newest one. A pattern stands for all matches. */
static int put_named(struct cli *c, const char *name, bool only_one, struct mu_buf *out, struct mu_err *err)
{
	struct wrapper_filter filter = {.has_uid = true, .uid = cli_uid(), .name = name, .finished = true};
	struct wrapper_jobs jobs;
	int64_t newest_usec = 0;
	uint32_t last = 0;

	if (wrapper_jobs_load(c, &filter, &jobs, err))
		return err->code;
	if (!jobs.count)
		return mu_fail(err, MU_EINVAL, "you have no job named \"%.80s\" in the queue; use its ID",
			       name);
	for (size_t i = 0; i < jobs.count; i++)
		if (jobs.row[i]->submit_usec > newest_usec)
			newest_usec = jobs.row[i]->submit_usec;
	for (size_t i = 0; i < jobs.count; i++) {
		const Mu__JobRow *row = jobs.row[i];
		bool is_replaced =
		    mu_job_state_ended(row->state) && row->submit_usec < newest_usec && !strchr(name, '*');
		bool is_element =
		    row->array_job && strchr(name, '[') && !strchr(cli_job_spec(row)->name, '[');

		if (is_replaced || (cli_job_family(row) == last && !is_element))
			continue;
		if (only_one && (last || (is_element && !row->has_array_task)))
			return mu_fail(err, MU_EINVAL,
				       "\"%.80s\" names several jobs, so it cannot be used with ||", name);
		last = cli_job_family(row);
		if (!is_element)
			mu_buf_printf(out, ":%u", last);
		else
			cli_job_each(row, put_element, out);
	}
	return 0;
}

/* done(JOB), ended(JOB), exit(JOB), started(JOB), or only JOB. */
static int put_condition(struct cli *c, char *text, bool is_alternative, struct mu_buf *out,
			 struct mu_err *err)
{
	static const char *const types[][2] = {
	    {"done", "afterok"}, {"ended", "afterany"}, {"exit", "afternotok"}, {"started", "after"}};
	const char *whole = mu_arena_strdup(&c->arena, trim(mu_arena_strdup(&c->arena, text)));
	const char *function = "done", *type = NULL;
	char *job = trim(text);
	size_t len = strlen(job);
	struct cli_job_id id;

	if (strchr(job, '(') && job[len - 1] == ')') {
		job[len - 1] = 0;
		function = trim(strsep(&job, "("));
		job = trim(job);
		len = strlen(job);
	}
	for (size_t i = 0; i < sizeof types / sizeof *types; i++)
		if (strcmp(function, types[i][0]) == 0)
			type = types[i][1];
	/* ARRAY[*] pairs the elements of two arrays. */
	bool pairs = len > 3 && strcmp(job + len - 3, "[*]") == 0;

	if (!type || !len || strpbrk(job, "(),!") || (pairs && strcmp(function, "done") != 0))
		return mu_fail(
		    err, MU_EINVAL,
		    "\"%.80s\" is not supported; use done(JOB), ended(JOB), exit(JOB) or started(JOB)",
		    whole);
	if (pairs)
		job[len - 3] = 0;
	mu_buf_str(out, pairs ? "aftercorr" : type);
	if (!isdigit((unsigned char)*job) || wrapper_id_parse(&c->arena, job, &id, err))
		return put_named(c, job, is_alternative, out, err);
	mu_buf_printf(out, ":%s", cli_job_id_text(&c->arena, &id));
	return 0;
}

int lsf_dependency(struct cli *c, char *expression, struct mu_buf *out, struct mu_err *err)
{
	bool has_alternatives = strstr(expression, "||") != NULL;

	if (has_alternatives && strstr(expression, "&&"))
		return mu_fail(err, MU_EINVAL, "&& and || cannot be mixed; use only one of them");
	for (;;) {
		char *next = strstr(expression, has_alternatives ? "||" : "&&");

		if (next)
			*next = 0;
		if (put_condition(c, expression, has_alternatives, out, err))
			return err->code;
		if (!next)
			return 0;
		mu_buf_str(out, has_alternatives ? "?" : ",");
		expression = next + 2;
	}
}
