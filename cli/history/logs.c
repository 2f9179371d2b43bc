/* cli/history/logs.c: see logs.h. */
#include "cli/history/logs.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "cli/args/filter.h"
#include "cli/args/words.h"
#include "cli/client/ask.h"
#include "cli/format/job_lookup.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/client/query.h"
#include "cli/format/array.h"
#include "cli/format/column.h"
#include "cli/history/output_file.h"
#include "proto/base/hash.h"
#include "proto/base/map.h"
#include "proto/value/states.h"
#include "proto/value/units.h"

enum {
	READ_EVERY_NSEC = 250000000,
	ASK_EVERY_MSEC = 2000,
	SETTLE_MSEC = 10000,
	ERRORS_MAX = 10,
	OVERLAP_USEC = 60000000
};

#define RECENT_REPLICAS_USEC INT64_C(3600000000)

struct followed_file {
	struct followed_file *next;
	struct output_file file;
	uint32_t job;	     /* the first that wrote it */
	int64_t active_msec; /* when a run that writes it was last seen in the queue */
};

struct logs {
	struct cli *cli;
	const char *word;
	struct cli_job_id asked;
	uint32_t queried;	  /* the ID of the job or array, until the one task asked for has its own */
	const char *service_name; /* if that is a service, whose replicas are then asked for */
	int64_t last_lines;
	bool ended;
	int64_t updated_msec;
	int64_t known_usec;	   /* the runs that had ended by this time of the cluster are known */
	struct mu_hash queue_hash; /* of the runs that were in the queue at the last update */
	struct output_sink out, err;
	struct followed_file *files, **files_end;
	struct mu_map by_path;
	struct mu_arena arena;
};

static bool is_one_task(const struct cli_job_id *id)
{
	return id->has_task && id->tasks && !id->tasks[strspn(id->tasks, "0123456789")];
}

/* The lines of several tasks or replicas are labelled, those of a file that they share with the ID of the array or service. */
static void note_file(struct logs *l, const Mu__JobRow *run, ProtobufCBinaryData pattern,
		      struct output_sink *sink)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf path = {0};

	cli_job_path(run, pattern, cli_job_output(run), &path);
	struct followed_file *f = mu_map_get_str(&l->by_path, (char *)path.data);

	if (!f) {
		f = *l->files_end = mu_arena_alloc(&l->arena, sizeof *f);
		l->files_end = &f->next;
		mu_map_put_str(&l->by_path, (char *)path.data, f);
		f->job = run->id;
		f->active_msec = l->updated_msec;
		f->file = (struct output_file){
		    .path = mu_arena_strdup(&l->arena, (char *)path.data),
		    .node = mu_arena_strdup(&l->arena, run->batch_host ? run->batch_host : "?"),
		    .sink = sink,
		    .owner = run->uid,
		    .last_lines = l->last_lines};
		if (run->array_job == l->asked.job && !is_one_task(&l->asked))
			f->file.label = mu_arena_printf(&l->arena, "%u_%u", run->array_job, run->array_task);
		else if (l->service_name)
			f->file.label = mu_arena_printf(&l->arena, "%u", run->id);
	}
	if (l->service_name && f->job != run->id)
		f->file.label = l->word;
	else if (f->file.label && f->job != run->id && strchr(f->file.label, '_'))
		f->file.label = mu_arena_printf(&l->arena, "%u", run->array_job);
	if (!mu_job_state_ended(run->state))
		f->active_msec = l->updated_msec;
}

static int note_run(struct logs *l, const Mu__JobRow *job, struct mu_err *err)
{
	const Mu__JobSpec *spec = cli_job_spec(job);

	if (!spec->batch)
		return mu_fail(err, MU_EINVAL, "Job %s has no batch script, so it has no output file",
			       l->word);
	if (!spec->work_dir.len)
		return mu_fail(err, MU_EPERM, "The output path of job %s is not recorded, or is private",
			       l->word);
	if (!job->start_usec || job->state == JOB_PENDING)
		return 0;
	note_file(l, job, spec->std_out, &l->out);
	if (spec->std_err.len)
		note_file(l, job, spec->std_err, &l->err);
	return 0;
}

static bool is_asked_for(const struct logs *l, const Mu__JobRow *job)
{
	if (l->asked.has_task)
		return cli_id_names(&l->asked, job);
	return job->id == l->asked.job || job->array_job == l->asked.job ||
	       (job->replica && job->replica->service == l->asked.job);
}

static int by_task_and_run(const void *left, const void *right)
{
	const Mu__JobRow *a = *(const Mu__JobRow *const *)left, *b = *(const Mu__JobRow *const *)right;

	if (a->array_task != b->array_task)
		return a->array_task < b->array_task ? -1 : 1;
	if (a->replica && b->replica && a->id != b->id)
		return a->id < b->id ? -1 : 1;
	return (a->restarts > b->restarts) - (a->restarts < b->restarts);
}

/* The rows of the jobs asked for, from the queue or from the accounting records of all their runs. */
static int fetch(struct logs *l, Mu__What what, int64_t from_usec, const Mu__JobRow ***ret, size_t *ret_count,
		 struct mu_err *err)
{
	bool is_history = what == MU__WHAT__WHAT_ACCT;
	Mu__Query query = cli_query_for(what);
	size_t row_count = 0, count = 0;
	int64_t id_cycle = 0;
	void **rows = NULL;

	query.has_duplicates = query.duplicates = is_history;
	query.has_from_usec = from_usec > 0;
	query.from_usec = MAX(from_usec, 0);
	if (l->service_name) { /* Its replicas have its name. */
		query.name = (char **)&l->service_name;
		query.n_name = 1;
	} else {
		cli_filter_job(l->cli, &query, l->queried);
	}
	int rc =
	    cli_query_all(l->cli, &query, is_history ? &mu__hist_row__descriptor : &mu__job_row__descriptor,
			  &rows, &row_count, err);

	if (rc && rc != MU_EJOBID)
		return rc;
	const Mu__JobRow **jobs =
	    (const Mu__JobRow **)mu_arena_alloc(&l->cli->arena, (row_count + 1) * sizeof(void *));

	for (size_t i = 0; !rc && i < row_count; i++) {
		const Mu__JobRow *job = is_history ? ((Mu__HistRow *)rows[i])->job : rows[i];

		if (!job || !is_asked_for(l, job) || (job->id_cycle < id_cycle && !l->service_name))
			continue;
		if (job->id_cycle > id_cycle &&
		    !l->service_name) /* Those so far belong to an earlier job with this ID. */
			count = 0;
		id_cycle = job->id_cycle;
		jobs[count++] = job;
	}
	qsort((void *)jobs, count, sizeof(void *), by_task_and_run);
	*ret = jobs;
	*ret_count = count;
	return 0;
}

/* Finds out whether the jobs have ended, and the files of their new runs. */
static int update(struct logs *l, struct mu_err *err)
{
	const Mu__JobRow **queued = NULL, **runs = NULL;
	size_t queued_count = 0, run_count = 0;
	struct mu_hasher hasher;
	struct mu_hash hash;
	bool ended = true;
	int rc = fetch(l, MU__WHAT__WHAT_JOBS, 0, &queued, &queued_count, err);

	mu_hasher_init(&hasher);
	for (size_t i = 0; !rc && i < queued_count; i++) {
		const uint32_t run[] = {queued[i]->id, queued[i]->attempt};

		mu_hasher_add(&hasher, run, sizeof run);
		ended = ended && mu_job_state_ended(queued[i]->state);
	}
	if (queued_count == 1 && queued[0]->has_array_task && is_one_task(&l->asked))
		l->queried = queued[0]->id;
	mu_hasher_done(&hasher, &hash);
	if (!rc && (ended || memcmp(&hash, &l->queue_hash, sizeof hash) != 0))
		rc = fetch(l, MU__WHAT__WHAT_ACCT, ended ? 0 : l->known_usec, &runs, &run_count, err);
	if (rc)
		return rc;
	l->updated_msec = cli_mono_msec();
	l->queue_hash = hash;
	l->known_usec = l->cli->now_usec - OVERLAP_USEC;
	l->ended = ended;
	for (size_t i = 0; !rc && i < run_count; i++)
		rc = note_run(l, runs[i], err);
	for (size_t i = 0; !rc && i < queued_count; i++)
		rc = note_run(l, queued[i], err);
	return rc;
}

/* Replies get an arena of their own, since a job may be followed for weeks. An outage is waited out. */
static int update_again(struct logs *l, struct mu_err *err)
{
	struct cli *c = l->cli;
	struct mu_arena lasting = c->arena;

	c->arena = (struct mu_arena){0};
	int rc = update(l, err);

	mu_arena_free(&c->arena);
	c->arena = lasting;
	return rc == MU_ECONNECT || rc == MU_ETIMEOUT || rc == MU_ENOQUORUM ? 0 : rc;
}

/* The files of runs that are over are left alone until the end: an array may have thousands. */
static void print_news(const struct logs *l)
{
	for (struct followed_file *f = l->files; f; f = f->next)
		if (l->ended || l->updated_msec - f->active_msec < SETTLE_MSEC)
			output_file_print(l->cli, &f->file);
}

static bool is_worth_following(const struct logs *l)
{
	if (l->ended || ferror(stdout))
		return false;
	for (const struct followed_file *f = l->files; f; f = f->next)
		if (!f->file.is_hopeless)
			return true;
	return l->files == NULL;
}

static int follow_job(struct logs *l, struct mu_err *err)
{
	int64_t asked_msec = cli_mono_msec();
	int rc = 0;

	l->last_lines = OUTPUT_ALL_LINES;
	while (!rc && is_worth_following(l)) {
		nanosleep(&(struct timespec){.tv_nsec = READ_EVERY_NSEC}, NULL);
		if (cli_mono_msec() - asked_msec >= ASK_EVERY_MSEC) {
			rc = update_again(l, err);
			asked_msec = cli_mono_msec();
		}
		print_news(l);
	}
	return rc;
}

static int report_trouble(struct logs *l)
{
	size_t count = 0;

	if (!l->files) {
		cli_error(l->cli,
			  l->ended ? "Job %s ended before it ran, or is unknown or hidden from you"
				   : "Job %s has not started; muster logs -f waits for it",
			  l->word);
		return 1;
	}
	for (const struct followed_file *followed = l->files; followed; followed = followed->next) {
		const struct output_file *f = &followed->file;

		if (!f->trouble || ++count > ERRORS_MAX)
			continue;
		cli_error(l->cli, "cannot read %s, the job's output on node %s: %s%s%s", f->path, f->node,
			  f->trouble, f->is_foreign ? "; to see it, run this command as " : "",
			  f->is_foreign ? cli_user_name(&l->arena, f->owner) : "");
	}
	if (count > ERRORS_MAX)
		cli_error(l->cli, "cannot read %zu more files", count - ERRORS_MAX);
	return count || ferror(stdout) ? 1 : 0;
}

/* Of a service that goes on, the replicas that have ended in the last hour are shown too: they tell why it is down. */
static int find_service(struct logs *l, struct mu_err *err)
{
	const Mu__JobRow **jobs = NULL;
	size_t count = 0;
	int rc = fetch(l, MU__WHAT__WHAT_JOBS, 0, &jobs, &count, err);

	if (!rc && !count)
		rc = fetch(l, MU__WHAT__WHAT_ACCT, 0, &jobs, &count, err);
	if (rc || !count || !jobs[0]->service)
		return rc;
	l->service_name = cli_job_spec(jobs[0])->name;
	l->known_usec = MAX(jobs[0]->submit_usec, l->cli->now_usec - RECENT_REPLICAS_USEC);
	return 0;
}

static int read_arguments(struct logs *l, const char *tail, struct mu_err *err)
{
	if (tail && mu_number_parse("--tail", tail, 0, INT32_MAX, &l->last_lines, err))
		return MU_EINVAL;
	if (cli_job_lookup(l->cli, l->word, &l->word, err))
		return MU_EJOBID;
	if (cli_job_id_parse(&l->cli->arena, l->word, &l->asked, NULL))
		return mu_fail(err, MU_EJOBID, "Invalid job id specified: %s", l->word);
	if (l->asked.has_component && cli_component(l->cli, &l->asked, &l->asked.job, err))
		return mu_wrap(err, "%s", l->word);
	l->queried = l->asked.job;
	return l->asked.has_task ? 0 : find_service(l, err);
}

int muster_logs(struct cli *c, size_t count, char **words)
{
	const char *follow = NULL, *tail = NULL;
	const struct muster_word list[] = {{"follow", MUSTER_FLAG, &follow}, {"tail", MUSTER_VALUE, &tail}};
	struct mu_err err = {0};
	int left = muster_words(c, count, words, list, sizeof list / sizeof *list);

	if (left < 0)
		return 1;
	if (left != 1) {
		cli_error(c, "usage: muster logs [-f] [--tail N] JOB");
		return 1;
	}
	struct logs l = {.cli = c,
			 .word = words[0],
			 .last_lines = OUTPUT_ALL_LINES,
			 .out.stream = stdout,
			 .err.stream = stderr};

	l.out.other = &l.err;
	l.err.other = &l.out;
	l.files_end = &l.files;
	int rc = read_arguments(&l, tail, &err);

	if (!rc)
		rc = update(&l, &err);
	if (!rc)
		print_news(&l);
	if (!rc && follow)
		rc = follow_job(&l, &err);
	output_sink_end_line(&l.out);
	output_sink_end_line(&l.err);
	if (rc)
		cli_error(c, "%s", err.text);
	int code = rc ? 1 : report_trouble(&l);

	mu_map_clear(&l.by_path);
	mu_arena_free(&l.arena);
	return code;
}
