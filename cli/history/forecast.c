/* cli/history/forecast.c: see forecast.h. */
#include "cli/history/forecast.h"

#include <stdlib.h>

#include "cli/args/filter.h"
#include "cli/args/words.h"
#include "cli/client/ask.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/client/query.h"
#include "cli/format/array.h"
#include "cli/history/event_jobs.h"
#include "cli/history/period.h"
#include "cli/history/why_json.h"
#include "proto/base/compare.h"
#include "proto/base/min_max.h"
#include "proto/base/printable.h"
#include "proto/value/json.h"
#include "proto/value/states.h"

/* Each scored job takes a simulation on the controller. */
enum { SCORED_MAX = 100, SECOND_USEC = 1000000, NEAR_SEC = 600 };

#define DAY_USEC (INT64_C(86400) * SECOND_USEC)

void cli_ask_for_forecast(Mu__Query *ask, uint32_t days)
{
	ask->has_with_starts = ask->with_starts = ask->has_with_early_start = ask->with_early_start = true;
	ask->has_likely_days = true;
	ask->likely_days = days;
}

static Mu__Query pending_jobs_query(int64_t days)
{
	static const uint32_t pending = JOB_PENDING;
	Mu__Query ask = cli_query_for(MU__WHAT__WHAT_JOBS);

	ask.has_slim = ask.slim = true;
	ask.state = (uint32_t *)&pending;
	ask.n_state = 1;
	cli_ask_for_forecast(&ask, (uint32_t)days);
	return ask;
}

/* ---- the list ---- */

static void print_start(const struct cli *c, const Mu__JobRow *job, bool is_named, bool json)
{
	static const Mu__StartForecast none = MU__START_FORECAST__INIT;
	static const char *const names[] = {"early_usec", "likely_usec", "planned_usec"};
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	const Mu__StartForecast *forecast = job->forecast ? job->forecast : &none;
	const int64_t usec[] = {forecast->early_usec, forecast->likely_usec, job->plan_start_usec};
	const char *basis = forecast->basis ? forecast->basis : "limit";

	if (!forecast->likely_usec && !job->plan_start_usec && !is_named)
		return;
	if (json) {
		struct mu_json line = json_line(&text);

		json_unsigned(&line, "job", job->id);
		for (size_t i = 0; i < sizeof usec / sizeof *usec; i++)
			json_number(&line, names[i], usec[i]);
		json_text(&line, "basis", basis);
		json_bool(&line, "rough", forecast->rough);
		fputs(json_line_end(&line), c->out);
		return;
	}
	cli_job_name(job, &text);
	fprintf(c->out, "%14s %9.9s %10.10s", (char *)text.data, job->user ? job->user : "",
		job->account ? mu_mask_string(job->account) : "");
	for (size_t i = 0; i < sizeof usec / sizeof *usec; i++) {
		char date[32] = "N/A";

		if (usec[i])
			mu_date_print(usec[i], &cli_zone, date);
		fprintf(c->out, " %19s", date);
	}
	fprintf(c->out, " %s%s\n", basis, forecast->rough ? " (rough)" : "");
}

static int by_expected_start(const void *a, const void *b)
{
	const Mu__JobRow *x = *(Mu__JobRow *const *)a, *y = *(Mu__JobRow *const *)b;

	if (x->plan_start_usec == y->plan_start_usec)
		return x->id < y->id ? -1 : 1;
	return x->plan_start_usec && (!y->plan_start_usec || x->plan_start_usec < y->plan_start_usec) ? -1
												      : 1;
}

/* Fails if ID names neither one of the pending jobs in ROWS nor a job that has started. */
static int check_known(struct cli *c, const struct cli_job_id *id, void **rows, size_t count,
		       struct mu_err *err)
{
	Mu__Query ask = MU__QUERY__INIT;
	const Mu__WhyRow *why;

	for (size_t i = 0; i < count; i++)
		if (cli_id_names(id, rows[i]))
			return 0;
	ask.has_slim = ask.slim = true;
	if (why_fetch(c, id->job, &ask, &why, err) != MU_EJOBID)
		return 0;
	return mu_fail(err, MU_EJOBID, "%s: %u", mu_strerror(MU_EJOBID), id->job);
}

/* The row of an array has the likely start of its next task only. NULL after an error. */
static Mu__StartForecast *forecast_of_task(struct cli *c, const Mu__JobRow *task, int64_t days)
{
	Mu__Query ask = MU__QUERY__INIT;
	const Mu__WhyRow *why;

	cli_ask_for_forecast(&ask, (uint32_t)days);
	ask.has_task = ask.has_no_periods = ask.no_periods = true;
	ask.task = cli_job_first_task(task);
	return why_fetch(c, task->id, &ask, &why, &(struct mu_err){0}) || !why->wait ? NULL
										     : why->wait->forecast;
}

static int list(struct cli *c, int64_t days, const char *words, bool json, struct mu_err *err)
{
	Mu__Query ask = pending_jobs_query(days);
	struct event_jobs jobs;
	size_t count;
	void **rows;

	if (event_jobs_parse(c, &words, words ? 1 : 0, &jobs, err))
		return MU_EJOBID;
	struct cli_job_id *ids = mu_arena_alloc(&c->arena, (jobs.count + 1) * sizeof *ids);

	for (size_t i = 0; i < jobs.count; i++)
		if (cli_job_id_parse(&c->arena, jobs.word[i], &ids[i], err))
			return MU_EJOBID;
	int rc = cli_query_all(c, &ask, &mu__job_row__descriptor, &rows, &count, err);

	if (rc)
		return rc;
	for (size_t i = 0; i < jobs.count; i++)
		if (check_known(c, &ids[i], rows, count, err))
			return err->code;
	if (!json)
		fprintf(c->out, "%14s %9s %10s %19s %19s %19s %s\n", "JOBID", "USER", "ACCOUNT", "EARLIEST",
			"LIKELY", "PLANNED", "BASIS");
	if (count)
		qsort((void *)rows, count, sizeof *rows, by_expected_start);
	for (size_t i = 0; i < count; i++) {
		Mu__JobRow *named = cli_job_named(&c->arena, rows[i], ids, jobs.count);

		if (named && named != rows[i] && !named->forecast)
			named->forecast = forecast_of_task(c, named, days);
		if (named)
			print_start(c, named, jobs.count > 0, json);
	}
	return 0;
}

/* ---- how good the likely starts were ---- */

struct score {
	size_t started, waited, examined;
	size_t told, kept,
	    near; /* with a likely start; started by then; within NEAR_SEC or a factor of two */
	int64_t error_sec[SCORED_MAX]; /* by which the real start was later */
};

/* Compares the start of JOB with the likely one at its submission. */
static int score_job(struct cli *c, const Mu__JobRow *job, int64_t days, struct score *s, struct mu_err *err)
{
	Mu__Query ask = pending_jobs_query(days);
	size_t count;
	void **rows;

	ask.with_early_start = false;
	cli_filter_job(c, &ask, job->id);
	c->at = mu_arena_printf(&c->arena, "@%llu", (unsigned long long)job->submit_pos);
	int rc = cli_query_all(c, &ask, &mu__job_row__descriptor, &rows, &count, err);

	if (rc) /* The history may no longer reach back so far. */
		return rc == MU_ENOENT || rc == MU_EJOBID ? 0 : rc;
	const Mu__StartForecast *forecast = count ? ((Mu__JobRow *)rows[0])->forecast : NULL;

	s->examined++;
	if (!forecast || !forecast->likely_usec)
		return 0;
	int64_t real_sec = (job->start_usec - job->submit_usec) / SECOND_USEC;
	int64_t likely_sec = (forecast->likely_usec - job->submit_usec) / SECOND_USEC;

	s->error_sec[s->told++] = real_sec - likely_sec;
	if (real_sec <= likely_sec)
		s->kept++;
	if (llabs(real_sec - likely_sec) <= MU_MAX(NEAR_SEC, MU_MIN(real_sec, likely_sec)))
		s->near++;
	return 0;
}

static void print_error(const struct cli *c, const char *what, int64_t sec)
{
	char span[32];

	mu_span_print(llabs(sec), 0, span);
	fprintf(c->out, "  %s: %s %s the likely start\n", what, span, sec < 0 ? "before" : "after");
}

static void print_score(const struct cli *c, const struct score *s, bool json)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf line = {0};
	int64_t median_sec = s->error_sec[s->told / 2], late_sec = s->error_sec[s->told * 9 / 10];

	if (json) {
		struct mu_json j = json_line(&line);

		json_unsigned(&j, "started", s->started);
		json_unsigned(&j, "told", s->told);
		json_unsigned(&j, "kept", s->kept);
		json_number(&j, "median_sec", median_sec);
		json_number(&j, "ninth_tenth_sec", late_sec);
		json_unsigned(&j, "examined", s->examined);
		json_unsigned(&j, "near", s->near);
		fputs(json_line_end(&j), c->out);
		return;
	}
	fprintf(
	    c->out,
	    "%zu jobs started. Of a sample of %zu that waited, %zu had a likely start at their submission.\n",
	    s->started, s->examined, s->told);
	if (!s->told)
		return;
	fprintf(c->out, "  %zu started within ten minutes or a factor of two of it, and %zu by then\n",
		s->near, s->kept);
	print_error(c, "median", median_sec);
	print_error(c, "90th percentile", late_sec);
}

static int score(struct cli *c, int64_t from_usec, int64_t to_usec, int64_t days, bool json,
		 struct mu_err *err)
{
	Mu__Query ask = cli_query_for(MU__WHAT__WHAT_ACCT);
	struct score s = {0};
	size_t count;
	void **rows;

	ask.has_from_usec = ask.has_slim = ask.slim = true;
	ask.from_usec = from_usec;
	int rc = cli_query_all(c, &ask, &mu__hist_row__descriptor, &rows, &count, err);

	for (size_t i = 0; !rc && i < count; i++) {
		Mu__JobRow *job = ((Mu__HistRow *)rows[i])->job;

		if (!job || job->start_usec < from_usec || job->start_usec > to_usec)
			continue;
		s.started++;
		/* At a submission, only the first run of the first task has a likely start. */
		if (job->start_usec - job->submit_usec >= SECOND_USEC && !job->imported && !job->restarts &&
		    !job->array_job)
			rows[s.waited++] = job;
	}
	for (size_t i = 0, sample = MU_MIN(s.waited, SCORED_MAX); i < sample && !rc; i++)
		rc = score_job(c, rows[i * s.waited / sample], days, &s, err);
	qsort(s.error_sec, s.told, sizeof *s.error_sec, mu_compare_i64);
	if (!rc)
		print_score(c, &s, json);
	return rc;
}

/* ---- the command ---- */

int muster_forecast(struct cli *c, size_t count, char **words)
{
	const char *scored = NULL, *from = NULL, *to = NULL, *days = NULL, *json = NULL;
	const struct muster_word options[] = {{"score", MUSTER_FLAG, &scored},
					      {"from", MUSTER_VALUE, &from},
					      {"to", MUSTER_VALUE, &to},
					      {"days", MUSTER_VALUE, &days},
					      {"json", MUSTER_FLAG, &json}};
	struct mu_err err = {0};
	int64_t from_usec = 0, to_usec = 0, back = CLI_FORECAST_DAYS;
	int left = muster_words(c, count, words, options, sizeof options / sizeof *options), rc = 0;

	if (left < 0)
		return 1;
	if (left > 1 || (left && scored)) {
		cli_error(c, "usage: muster forecast [JOBS] [--days N] [--json] | --score [--from TIME] "
			     "[--to TIME] [--json]");
		return 1;
	}
	if (days)
		rc = mu_number_parse("--days", days, 1, 3660, &back, &err);
	if (!rc)
		rc = period_parse(from, to, &from_usec, &to_usec, &err);
	if (!from)
		from_usec = to_usec - back * DAY_USEC;
	if (!rc)
		rc = scored ? score(c, from_usec, to_usec, back, json != NULL, &err)
			    : list(c, back, left ? words[0] : NULL, json != NULL, &err);
	if (rc)
		cli_error(c, "%s", err.text);
	return rc != 0;
}
