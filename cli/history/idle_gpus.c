/* cli/history/idle_gpus.c: see idle_gpus.h. */
#include "cli/history/idle_gpus.h"

#include "cli/args/words.h"
#include "cli/client/ask.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/client/safe_text.h"
#include "cli/format/array.h"
#include "cli/history/period.h"
#include "cli/history/runs.h"
#include "proto/base/min_max.h"
#include "proto/value/states.h"

struct idle_run {
	const char *id, *user, *account;
	uint64_t gpus;
	int64_t usec; /* when it was preempted, or would first have been */
	bool preempted;
	double gpu_hours; /* that waiting jobs would have gained */
};

struct report {
	struct cli *cli;
	int64_t from_usec, to_usec;
	struct mu_buf runs; /* struct idle_run */
	size_t count, preempted;
	double gpu_hours;
	bool malformed;
};

static double gained_gpu_hours(const Mu__JobRow *job, int64_t now_usec)
{
	const Mu__IdleGpus *idle = job->idle_gpus;
	int64_t until_usec = job->end_usec ? MU_MIN(job->end_usec, now_usec) : now_usec;
	double last_sec = (double)MU_MAX(until_usec - idle->wanted_usec, 0) / 1e6;

	return ((double)idle->wanted_gpu_sec + idle->wanted_gpus * last_sec) / 3600;
}

static void add_run(struct report *r, const Mu__JobRow *job)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf id = {0};
	const Mu__IdleGpus *idle = job->idle_gpus;
	struct mu_arena *arena = &r->cli->arena;
	struct idle_run run = {.usec = idle->preempted ? job->preempt_usec : idle->first_wanted_usec,
			       .preempted = idle->preempted};

	if (!run.usec || run.usec < r->from_usec || run.usec >= r->to_usec)
		return;
	cli_job_name(job, &id);
	run.id = mu_arena_strdup(arena, (char *)id.data);
	run.user = mu_arena_strdup(arena, job->user ? job->user : "");
	run.account = mu_arena_strdup(arena, job->account ? job->account : "");
	run.gpus = run_gpu_count(job);
	run.gpu_hours = gained_gpu_hours(job, r->cli->now_usec);
	mu_buf_add(&r->runs, &run, sizeof run);
	r->count++;
	r->gpu_hours += run.gpu_hours;
	if (run.preempted)
		r->preempted++;
}

/* A run that shrank has several records, and the last one has its sums. */
static void add_record(void *arg, struct mu_view bytes)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena scratch = {0};
	struct report *r = arg;
	const Mu__HistRow *record = cli_unpack(r->cli, &mu__hist_row__descriptor, bytes, &scratch);
	const Mu__JobRow *job = record ? record->job : NULL;

	if (!record)
		r->malformed = true;
	if (job && job->idle_gpus && job->start_usec && job->state != JOB_RESIZING)
		add_run(r, job);
}

static int collect(struct report *r, struct mu_err *err)
{
	Mu__Query query = MU__QUERY__INIT;

	query.has_what = query.has_from_usec = true;
	query.has_slim = query.slim = query.has_duplicates = query.duplicates = true;
	query.what = MU__WHAT__WHAT_ACCT;
	query.from_usec = r->from_usec;
	int rc = cli_query(r->cli, &query, add_record, r, err);

	if (!rc && r->malformed)
		return mu_fail(err, MU_EPROTO, "The controller sent a malformed job record");
	return rc;
}

static void print_json(const struct report *r)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf line = {0};
	struct mu_json json = json_line(&line);
	const struct idle_run *run = (const void *)r->runs.data;

	json_number(&json, "from_usec", r->from_usec);
	json_number(&json, "to_usec", r->to_usec);
	json_fixed(&json, "gained_gpu_hours", r->gpu_hours, 6);
	json_array(&json, "runs");
	for (size_t i = 0; i < r->count; i++) {
		json_object(&json, NULL);
		json_text(&json, "id", run[i].id);
		json_text(&json, "user", run[i].user);
		json_text(&json, "account", run[i].account);
		json_unsigned(&json, "gpus", run[i].gpus);
		json_number(&json, "time_usec", run[i].usec);
		json_bool(&json, "preempted", run[i].preempted);
		json_fixed(&json, "gained_gpu_hours", run[i].gpu_hours, 6);
		json_object_end(&json);
	}
	json_array_end(&json);
	(void)fputs(json_line_end(&json), r->cli->out);
}

static void print_text(const struct report *r)
{
	const struct idle_run *run = (const void *)r->runs.data;
	FILE *out = r->cli->out;
	char from[32], to[32], when[32];

	mu_date_print(r->from_usec, &cli_zone, from);
	mu_date_print(r->to_usec, &cli_zone, to);
	fprintf(out, "Runs preempted for idle GPUs from %s to %s: %zu.\n", from, to, r->preempted);
	fprintf(out, "Runs that would have been: %zu. Waiting jobs would have gained up to %.2f GPU-hours.\n",
		r->count - r->preempted, r->gpu_hours);
	if (r->count)
		fprintf(out, "\n%-12s %-12s %-12s %5s %-19s %-9s %9s\n", "JOBID", "USER", "ACCOUNT", "GPUS",
			"TIME", "RESULT", "GPU_HOURS");
	for (size_t i = 0; i < r->count; i++) {
		mu_date_print(run[i].usec, &cli_zone, when);
		fprintf(out, "%-12s %-12s %-12s %5llu %-19s %-9s ", run[i].id, run[i].user,
			*run[i].account ? run[i].account : "-", (unsigned long long)run[i].gpus, when,
			run[i].preempted ? "preempted" : "reported");
		if (run[i].preempted && run[i].gpu_hours <= 0)
			fprintf(out, "%9s\n", "-");
		else
			fprintf(out, "%9.2f\n", run[i].gpu_hours);
	}
}

int muster_idle_gpus(struct cli *c, size_t count, char **words)
{
	const char *from = NULL, *to = NULL, *json = NULL;
	const struct muster_word list[] = {
	    {"from", MUSTER_VALUE, &from}, {"to", MUSTER_VALUE, &to}, {"json", MUSTER_FLAG, &json}};
	struct report r = {.cli = c};
	struct mu_err err = {0};
	int left = muster_words(c, count, words, list, sizeof list / sizeof *list);

	if (left > 0)
		cli_error(c, "usage: muster idle-gpus [--from TIME] [--to TIME] [--json]");
	if (left)
		return 1;
	bool failed = period_parse(from, to, &r.from_usec, &r.to_usec, &err) || collect(&r, &err);

	if (failed)
		cli_error(c, "%s", err.text);
	else if (json)
		print_json(&r);
	else
		print_text(&r);
	mu_buf_free(&r.runs);
	return failed;
}
