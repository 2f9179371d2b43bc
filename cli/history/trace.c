/* cli/history/trace.c: see trace.h. */
#include "cli/history/trace.h"

#include <inttypes.h>
#include <string.h>

#include "cli/args/filter.h"
#include "cli/args/words.h"
#include "cli/client/ask.h"
#include "cli/client/failure.h"
#include "cli/format/job_lookup.h"
#include "cli/client/message.h"
#include "cli/client/query.h"
#include "cli/format/model.h"
#include "cli/history/life.h"
#include "proto/value/trace.h"

struct traces {
	Mu__DecisionTrace **row;
	size_t count;
};

/* POS or JOB may be 0. */
static int fetch(struct cli *c, uint64_t pos, uint32_t job, struct traces *ret, struct mu_err *err)
{
	Mu__Query query = cli_query_for(MU__WHAT__WHAT_TRACE);
	void **rows = NULL;
	size_t count = 0;

	query.has_from_pos = pos > 0;
	query.from_pos = pos;
	if (job)
		cli_filter_job(c, &query, job);
	int rc = cli_query_all(c, &query, &mu__decision_trace__descriptor, &rows, &count, err);

	if (!rc)
		*ret = (struct traces){(Mu__DecisionTrace **)rows, count};
	return rc;
}

static void print_traces(const struct cli *c, struct traces traces)
{
	for (size_t i = 0; i < traces.count; i++) {
		MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
		const Mu__DecisionTrace *trace = traces.row[i];

		mu_trace_print(trace, &cli_zone, &text);
		fprintf(c->out, "%s%s", i ? "\n" : "", (const char *)text.data);
		if (trace->status == MU__TRACE_STATUS__TRACE_OTHER_PLANNER ||
		    trace->status == MU__TRACE_STATUS__TRACE_DIFFERENT)
			fprintf(c->out,
				"An operator can audit it with: muster audit replay --from @%" PRIu64
				" --to @%" PRIu64 "\n",
				trace->pos, trace->pos);
	}
}

/* ---- muster why ---- */

static struct traces fetch_for_why(struct cli *c, const Mu__JobRow *job)
{
	struct traces traces = {0};
	struct mu_err err = {0};
	int rc = fetch(c, 0, job->id, &traces, &err);

	if (rc)
		cli_warning(c, "the decisions about the job were not replayed: %s", err.text);
	return traces;
}

void trace_print_job(struct cli *c, const Mu__JobRow *job)
{
	struct traces traces = fetch_for_why(c, job);

	if (traces.count)
		fputs("\n", c->out);
	print_traces(c, traces);
}

void trace_put_job(struct cli *c, const Mu__JobRow *job, struct mu_json *json)
{
	struct traces traces = fetch_for_why(c, job);

	mu_trace_json(traces.row, traces.count, &cli_zone, json);
}

/* ---- muster audit replay ---- */

static bool is_option(const char *word, const char *name)
{
	return strcspn(word, "=") == strlen(name) && strncmp(word, name, strlen(name)) == 0;
}

bool trace_is_requested(size_t count, char **words)
{
	for (size_t i = 0; i < count; i++) {
		bool is_value = i && words[i - 1][0] == '-' && !strchr(words[i - 1], '=') &&
				!is_option(words[i - 1], "--json");

		if (is_option(words[i], "--job") || (words[i][0] == '@' && !is_value))
			return true;
	}
	return false;
}

/* muster events also shows a position with the number of its event, as in @12.0. */
static int parse_position(struct cli *c, const char *word, int64_t *ret, struct mu_err *err)
{
	char *part = mu_arena_strdup(&c->arena, word[0] == '@' ? word + 1 : word), *pos = strsep(&part, ".");
	int64_t ignored = 0;

	if (mu_number_parse("", pos, 1, INT64_MAX, ret, NULL) ||
	    (part && mu_number_parse("", part, 0, INT32_MAX, &ignored, NULL)))
		return mu_fail(err, MU_EINVAL,
			       "Invalid position \"%.40s\"; give one that muster events shows, such as @120",
			       word);
	return 0;
}

static int exit_code_of(struct traces traces)
{
	for (size_t i = 0; i < traces.count; i++)
		if (traces.row[i]->status == MU__TRACE_STATUS__TRACE_DIFFERENT)
			return 1;
	return 0;
}

int muster_trace(struct cli *c, size_t count, char **words)
{
	const char *job = NULL, *json = NULL, *at = NULL;
	const struct muster_word options[] = {
	    {"job", MUSTER_VALUE, &job}, {"at", MUSTER_VALUE, &at}, {"json", MUSTER_MAYBE, &json}};
	int left = muster_words(c, count, words, options, sizeof options / sizeof *options);
	struct traces traces = {0};
	struct cli_model model = {0};
	struct mu_err err = {0};
	int64_t pos = 0;
	uint32_t id = 0;

	if (left < 0 || muster_check_json(c, json))
		return 1;
	if (left > 1) {
		cli_error(c, "usage: muster audit replay [@POS] [--job JOB] [--at TIME] [--json]");
		return 1;
	}
	int rc = left ? parse_position(c, words[0], &pos, &err) : 0;

	if (!rc && at)
		rc = cli_set_at(c, at, &err);
	if (!rc && job)
		rc = cli_job_lookup(c, job, &job, &err);
	if (!rc && job && life_id(c, job, false, &id))
		return 1;
	if (rc || fetch(c, (uint64_t)pos, id, &traces, &err))
		return cli_failed(c, &err);
	if (json) {
		cli_model_begin(c, &model);
		mu_trace_json(traces.row, traces.count, &cli_zone, &model.json);
		return cli_model_end(&model) ? 1 : exit_code_of(traces);
	}
	if (!traces.count)
		fprintf(
		    c->out,
		    "No decision has started job %s, or preempted for it. muster why %s has the reason.\n",
		    job, job);
	print_traces(c, traces);
	return exit_code_of(traces);
}
