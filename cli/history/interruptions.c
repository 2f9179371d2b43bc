/* cli/history/interruptions.c: see interruptions.h.
 *
 * A run counts if it ended within the period. It has lost what it did since its last checkpoint.
 * Its time to resume lasts until the start of the job's next
 * run, which may lie after the period. Memory grows with the interrupted and restarted runs only. */
#include "cli/history/interruptions.h"

#include <string.h>

#include "cli/args/words.h"
#include "cli/client/ask.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/client/query_fields.h"
#include "cli/client/safe_text.h"
#include "cli/history/period.h"
#include "cli/history/runs.h"
#include "proto/base/map.h"
#include "proto/value/resume_times.h"
#include "proto/value/run_xids.h"
#include "proto/value/states.h"

enum { RUN_KEY_BYTES = 12 };
#define HOUR_USEC 3.6e9

struct sum {
	const char *name;
	enum mu_run_cause cause;
	uint64_t runs;
	double gpu_hours, lost_gpu_hours, waiting_gpu_hours;
	struct mu_resume_times resumed;
};

struct interruption {
	uint8_t key[RUN_KEY_BYTES];
	int64_t end_usec;
	double gpu_sec, lost_gpu_sec;
	uint64_t gpus;	   /* at its start, which the next run waits for */
	bool is_component; /* of a heterogeneous job, beside the first: it adds only its GPUs */
	struct sum *account, *node;
};

struct report {
	struct cli *cli;
	int64_t from_usec, to_usec;
	struct mu_arena scratch;
	struct mu_buf found;	       /* struct interruption */
	struct mu_buf shrunk;	       /* struct job_run: these need further queries */
	struct mu_map restarts;	       /* run key -> start time */
	struct mu_map accounts, nodes; /* name and cause -> struct sum */
	struct sum total;
	struct mu_buf xids; /* a line for each run that has any */
	bool malformed;
};

static void run_key(const Mu__JobRow *job, uint8_t key[RUN_KEY_BYTES])
{
	mu_put_be32(key, job->id_cycle);
	mu_put_be32(key + 4, job->id);
	mu_put_be32(key + 8, job->restarts);
}

static struct sum *sum_for(struct report *r, struct mu_map *sums, const char *name, enum mu_run_cause cause)
{
	const char *key = mu_arena_printf(&r->scratch, "%s\t%d", name ? name : "", (int)cause);
	struct sum *sum = mu_map_get_str(sums, key);

	if (!sum) {
		sum = mu_arena_alloc(&r->cli->arena, sizeof *sum);
		*sum =
		    (struct sum){.name = mu_arena_strdup(&r->cli->arena, name ? name : ""), .cause = cause};
		mu_map_put_str(sums, key, sum);
	}
	return sum;
}

/* A run that shrank has several records. */
static void note_restart(struct report *r, const Mu__JobRow *job)
{
	uint8_t key[RUN_KEY_BYTES];

	run_key(job, key);
	const int64_t *known = mu_map_get(&r->restarts, key, sizeof key);

	if (!known || job->start_usec < *known)
		mu_map_put(&r->restarts, key, sizeof key,
			   mu_arena_dup(&r->cli->arena, &job->start_usec, sizeof job->start_usec));
}

static int add_run(struct report *r, const struct job_run *run, struct mu_err *err)
{
	const Mu__JobRow *job = run->record->job;
	struct whole_run whole;
	int rc = run_fetch_whole(r->cli, job, &whole, err);
	struct interruption found = {.end_usec = job->end_usec,
				     .gpu_sec = whole.gpu_sec,
				     .lost_gpu_sec = whole.unsaved_gpu_sec,
				     .gpus = run_gpu_count(&whole.job),
				     .is_component = job->het_offset > 0,
				     .account = sum_for(r, &r->accounts, job->account, run->root_cause),
				     .node = sum_for(r, &r->nodes, run->node, run->root_cause)};

	if (job->xids)
		mu_buf_printf(&r->xids, "Job %u, run %u: %s%s\n", job->id, run->number,
			      mu_run_cause_name(run->root_cause), mu_run_xids_text(job->xids, &r->scratch));
	run_key(job, found.key);
	mu_buf_add(&r->found, &found, sizeof found);
	return rc;
}

static void add_record(void *arg, struct mu_view bytes)
{
	struct report *r = arg;

	mu_arena_reset(&r->scratch);
	const Mu__HistRow *record = cli_unpack(r->cli, &mu__hist_row__descriptor, bytes, &r->scratch);
	const Mu__JobRow *job = record ? record->job : NULL;

	r->malformed |= !record;
	if (!job || !job->start_usec)
		return;
	if (job->restarts)
		note_restart(r, job);
	struct job_run run = run_describe(record, &r->scratch);

	if (run.root_cause >= MU_RUN_INTERRUPTIONS || job->end_usec < r->from_usec ||
	    job->end_usec >= r->to_usec)
		return;
	if (job->resize_usec) {
		struct mu_arena *arena = &r->cli->arena;

		run = run_describe(cli_unpack(r->cli, &mu__hist_row__descriptor, bytes, arena), arena);
		mu_buf_add(&r->shrunk, &run, sizeof run);
	} else {
		(void)add_run(r, &run, NULL); /* Without a query it cannot fail. */
	}
}

/* Empty if the job has not started again. */
static struct mu_resume_times time_to_resume(const struct report *r, const struct interruption *x)
{
	const uint8_t *key = NULL;
	size_t len = 0;
	const int64_t *start = mu_map_seek(&r->restarts, x->key, sizeof x->key, 1, &key, &len);

	if (!start || memcmp(key, x->key, RUN_KEY_BYTES - sizeof(uint32_t)) != 0)
		return (struct mu_resume_times){0};
	return mu_resume_time(x->end_usec, *start);
}

static void add_to(struct sum *sum, const struct interruption *x, struct mu_resume_times resumed)
{
	sum->gpu_hours += x->gpu_sec / 3600;
	sum->lost_gpu_hours += x->lost_gpu_sec / 3600;
	sum->waiting_gpu_hours += (double)x->gpus * (double)resumed.total_usec / HOUR_USEC;
	if (x->is_component)
		return;
	sum->runs++;
	mu_resume_times_add(&sum->resumed, resumed);
}

static void add_running_job(void *arg, struct mu_view bytes)
{
	struct report *r = arg;

	mu_arena_reset(&r->scratch);
	const Mu__JobRow *job = cli_unpack(r->cli, &mu__job_row__descriptor, bytes, &r->scratch);

	r->malformed |= !job;
	if (job && job->restarts)
		note_restart(r, job);
}

/* The running jobs come first, so that one that ends meanwhile is not missed. */
static int read_runs(struct report *r, struct mu_err *err)
{
	Mu__Query running = MU__QUERY__INIT, ended = runs_query_ended(r->from_usec, &r->cli->arena);

	running.has_what = running.has_slim = running.slim = true;
	running.what = MU__WHAT__WHAT_JOBS;
	running.state = (uint32_t[]){JOB_RUNNING, JOB_SUSPENDED};
	running.n_state = 2;
	cli_job_fields_add(&running, "id_cycle restarts start_usec", &r->cli->arena);
	int rc = cli_query(r->cli, &running, add_running_job, r, err);

	return rc ? rc : cli_query(r->cli, &ended, add_record, r, err);
}

static int collect(struct report *r, struct mu_err *err)
{
	int rc = read_runs(r, err);
	const struct job_run *shrunk = (const void *)r->shrunk.data;

	for (size_t i = 0; !rc && i < r->shrunk.len / sizeof *shrunk; i++)
		rc = add_run(r, &shrunk[i], err);
	if (rc)
		return rc;
	if (r->malformed)
		return mu_fail(err, MU_EPROTO, "The controller sent a malformed job record");
	const struct interruption *found = (const void *)r->found.data;

	for (size_t i = 0; i < r->found.len / sizeof *found; i++) {
		struct mu_resume_times resumed = time_to_resume(r, &found[i]);

		add_to(found[i].account, &found[i], resumed);
		add_to(found[i].node, &found[i], resumed);
		add_to(&r->total, &found[i], resumed);
	}
	return 0;
}

/* ---- output ---- */

static void put_figures(struct mu_json *json, const struct sum *sum)
{
	json_unsigned(json, "runs", sum->runs);
	json_fixed(json, "gpu_hours", sum->gpu_hours, 6);
	json_fixed(json, "lost_gpu_hours", sum->lost_gpu_hours, 6);
	json_unsigned(json, "resumed", sum->resumed.count);
	if (sum->resumed.count) {
		json_number(json, "mean_resume_usec", mu_resume_times_mean_usec(sum->resumed));
		json_number(json, "max_resume_usec", sum->resumed.longest_usec);
	} else {
		json_null(json, "mean_resume_usec");
		json_null(json, "max_resume_usec");
	}
	json_fixed(json, "waiting_gpu_hours", sum->waiting_gpu_hours, 6);
}

static void put_table(struct mu_json *json, const char *table, const char *column, const struct mu_map *sums)
{
	const uint8_t *key = NULL;
	size_t len = 0;

	json_array(json, table);
	for (const struct sum *sum = mu_map_seek(sums, NULL, 0, 0, &key, &len); sum;
	     sum = mu_map_seek(sums, key, len, 1, &key, &len)) {
		json_object(json, NULL);
		json_text(json, column, sum->name);
		json_text(json, "cause", mu_run_cause_name(sum->cause));
		put_figures(json, sum);
		json_object_end(json);
	}
	json_array_end(json);
}

static void put_report(struct mu_json *json, const struct report *r)
{
	json_number(json, "from_usec", r->from_usec);
	json_number(json, "to_usec", r->to_usec);
	put_figures(json, &r->total);
	put_table(json, "accounts", "account", &r->accounts);
	put_table(json, "nodes", "node", &r->nodes);
}

static void print_json(const struct report *r)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf line = {0};
	struct mu_json json = json_line(&line);

	put_report(&json, r);
	(void)fputs(json_line_end(&json), r->cli->out);
}

static void print_table(FILE *out, const char *column, const struct mu_map *sums)
{
	const uint8_t *key = NULL;
	size_t len = 0;

	fprintf(out, "\n%-16s %-12s %6s %11s %7s %11s %11s %14s %14s\n", column, "CAUSE", "RUNS", "GPU_HOURS",
		"RESUMED", "MEAN_WAIT", "MAX_WAIT", "WAIT_GPU_HOURS", "LOST_GPU_HOURS");
	for (const struct sum *sum = mu_map_seek(sums, NULL, 0, 0, &key, &len); sum;
	     sum = mu_map_seek(sums, key, len, 1, &key, &len)) {
		char mean[32] = "-", longest[32] = "-";

		if (sum->resumed.count) {
			mu_span_print(mu_resume_times_mean_usec(sum->resumed) / 1000000, 0, mean);
			mu_span_print(sum->resumed.longest_usec / 1000000, 0, longest);
		}
		fprintf(out, "%-16s %-12s %6llu %11.2f %7llu %11s %11s %14.2f %14.2f\n",
			*sum->name ? sum->name : "-", mu_run_cause_name(sum->cause),
			(unsigned long long)sum->runs, sum->gpu_hours, (unsigned long long)sum->resumed.count,
			mean, longest, sum->waiting_gpu_hours, sum->lost_gpu_hours);
	}
}

static void print_text(const struct report *r)
{
	char from[32], to[32];

	mu_date_print(r->from_usec, &cli_zone, from);
	mu_date_print(r->to_usec, &cli_zone, to);
	fprintf(r->cli->out, "Runs interrupted from %s to %s: %llu, with %.2f GPU-hours. Resumed: %llu.\n",
		from, to, (unsigned long long)r->total.runs, r->total.gpu_hours,
		(unsigned long long)r->total.resumed.count);
	if (!r->found.len)
		return;
	fprintf(r->cli->out, "Lost since their last checkpoints: %.2f GPU-hours.\n", r->total.lost_gpu_hours);
	print_table(r->cli->out, "ACCOUNT", &r->accounts);
	print_table(r->cli->out, "NODE", &r->nodes);
	if (r->xids.len)
		fprintf(r->cli->out, "\n%s", (char *)r->xids.data);
}

static void report_done(struct report *r)
{
	mu_arena_free(&r->scratch);
	mu_buf_free(&r->found);
	mu_buf_free(&r->shrunk);
	mu_buf_free(&r->xids);
	mu_map_clear(&r->restarts);
	mu_map_clear(&r->accounts);
	mu_map_clear(&r->nodes);
}

int interruptions_report(struct cli *c, int64_t from_usec, int64_t to_usec, struct mu_json *json,
			 struct mu_err *err)
{
	MU_CLEANUP(report_done) struct report r = {.cli = c, .from_usec = from_usec, .to_usec = to_usec};
	int rc = collect(&r, err);

	if (!rc)
		put_report(json, &r);
	return rc;
}

int muster_interruptions(struct cli *c, size_t count, char **words)
{
	const char *from = NULL, *to = NULL, *json = NULL;
	const struct muster_word list[] = {
	    {"from", MUSTER_VALUE, &from}, {"to", MUSTER_VALUE, &to}, {"json", MUSTER_FLAG, &json}};
	struct report r = {.cli = c};
	struct mu_err err = {0};
	int left = muster_words(c, count, words, list, sizeof list / sizeof *list);

	if (left > 0)
		cli_error(c, "usage: muster interruptions [--from TIME] [--to TIME] [--json]");
	if (left)
		return 1;
	bool failed = period_parse(from, to, &r.from_usec, &r.to_usec, &err) || collect(&r, &err);

	if (failed)
		cli_error(c, "%s", err.text);
	else
		(json ? print_json : print_text)(&r);
	report_done(&r);
	return failed;
}
