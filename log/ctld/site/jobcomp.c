/* log/ctld/site/jobcomp.c: see jobcomp.h. */
#include "log/ctld/site/jobcomp.h"

#include <string.h>
#include <sys/wait.h>
#include <sysexits.h>

#include "log/ctld/commit/own_event.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/site/jobcomp_file.h"
#include "log/ctld/site/jobcomp_text.h"
#include "log/ctld/site/program_notes.h"
#include "log/ctld/view/workers.h"
#include "log/os/diag.h"
#include "proto/config/jobcomp.h"
#include "proto/config/keys.h"
#include "query/store/completions.h"

enum {
	FILE_BATCH = 1000,
	SCRIPT_BATCH = 16,
	SCRIPT_LIMIT_SEC = 300,
	PAUSE_MSEC = 250, /* after a batch that was not full */
	RETRY_MSEC_MIN = 500,
	RETRY_MSEC_MAX = 30000
};

/* While busy, it belongs to whichever thread is working on it. */
static struct batch {
	struct ctl *ctl;
	uint64_t term, view_pos;
	enum mu_jobcomp type;
	const char *path, *cluster;
	mode_t mode;
	struct view_cursor from;
	struct view_completion record[FILE_BATCH];
	size_t max, count, delivered;
	struct mu_err err;
	struct mu_arena arena;
} batch;

/* Core thread. */
static bool busy;
static uint64_t term, empty_pos; /* the query database had nothing new at that position */
static struct view_cursor proposed;
static int64_t due_msec, retry_msec;

static bool is_leading(const struct ctl *c)
{
	return c->role == LOG_LEADER && c->leader_ready && !c->closing && !c->suspect;
}

static void propose_cursor(struct ctl *c, const char *error)
{
	Mu__CompletionsLogged logged = MU__COMPLETIONS_LOGGED__INIT;
	Mu__Event event = MU__EVENT__INIT;

	proposed = batch.delivered ? batch.record[batch.delivered - 1].at : batch.from;
	proposed.key += batch.delivered > 0;
	logged.has_pos = logged.has_key = true;
	logged.pos = proposed.pos;
	logged.key = proposed.key;
	logged.error = (char *)error;
	event.kind_case = MU__EVENT__KIND_COMPLETIONS_LOGGED;
	event.completions_logged = &logged;
	ctl_propose_observed(c, &event);
}

static void finish_batch(struct ctl *c, void *arg)
{
	const char *known = sch_cluster(c->st)->completion_error;
	const char *error =
	    batch.err.code ? mu_arena_printf(&batch.arena, "on %s: %s", c->opt.name, batch.err.text) : NULL;
	bool changed = strcmp(error ? error : "", known ? known : "") != 0;

	(void)arg;
	if (is_leading(c) && c->term == batch.term && (batch.delivered || changed)) {
		propose_cursor(c, error);
		if (changed && error)
			diag_error("Job completion records are held back %s; retrying.", error);
		else if (changed)
			diag_info("Job completion records are delivered again.");
	}
	if (!error && !batch.count)
		empty_pos = batch.view_pos;
	retry_msec = !error ? 0 : !retry_msec || batch.delivered ? RETRY_MSEC_MIN : 2 * retry_msec;
	retry_msec = retry_msec < RETRY_MSEC_MAX ? retry_msec : RETRY_MSEC_MAX;
	due_msec = ctl_mono_msec();
	if (error)
		due_msec += retry_msec;
	else if (batch.delivered != batch.max)
		due_msec += PAUSE_MSEC;
	mu_arena_free(&batch.arena);
	busy = false;
}

/* ---- jobcomp/filetxt ---- */

/* It has a thread of its own, since a network file system can hang for ever. */
static void *write_file(void *arg)
{
	struct mu_buf lines = {0};

	(void)arg;
	for (size_t i = 0; i < batch.count; i++)
		if (!batch.record[i].job->imported)
			jobcomp_line(batch.record[i].job, batch.cluster, &lines);
	if (lines.len)
		batch.err.code = jobcomp_append(batch.path, batch.mode,
						(struct mu_view){lines.data, lines.len}, &batch.err);
	batch.delivered = batch.err.code ? 0 : batch.count;
	mu_buf_free(&lines);
	ctl_post(batch.ctl, finish_batch, NULL);
	return NULL;
}

/* ---- jobcomp/script ---- */

static void run_next_script(struct ctl *c, void *arg);

static void on_script_done(struct ctl *c, const struct ctl_program_result *result, void *arg)
{
	/* Slurm ignores the exit code, so sites' scripts end with any. */
	bool ran_to_end = result->started && !result->timed_out && WIFEXITED(result->wait_status);

	if (ran_to_end && WEXITSTATUS(result->wait_status) != EX_TEMPFAIL)
		batch.delivered++;
	else
		batch.err.code = mu_fail(&batch.err, MU_EIO, "for job %u, JobCompLoc=%s %s",
					 batch.record[batch.delivered].job->id, batch.path, result->text);
	ctl_post(c, run_next_script, arg);
}

enum delivery { DELIVERY_DUE, DELIVERY_UNKNOWN, DELIVERY_DONE };

/* An earlier leader, or this controller before its restart, may have started the script for RECORD. */
static enum delivery delivery_of(struct ctl *c, const struct view_completion *record)
{
	const Mu__ProgramNote *notes;

	if (record->job->imported)
		return DELIVERY_DONE;
	if (record->at.pos > ctl_notes_inherited_pos())
		return DELIVERY_DUE;
	size_t count = ctl_notes_list(c, CTL_PROGRAM_COMPLETION, &batch.arena, &notes);

	for (size_t i = 0; i < count; i++) {
		if (notes[i].first != record->at.pos || notes[i].last != record->at.key)
			continue;
		if (!notes[i].ended)
			return DELIVERY_UNKNOWN;
		if (notes[i].has_exit_code && notes[i].exit_code != EX_TEMPFAIL)
			return DELIVERY_DONE;
	}
	return ctl_notes_complete(c, CTL_PROGRAM_PATIENCE_SEC) ? DELIVERY_DUE : DELIVERY_UNKNOWN;
}

static bool is_in_log(struct ctl *c, struct ctl_program_key key)
{
	const Mu__ClusterRow *row = sch_cluster(c->st);

	if (key.kind != CTL_PROGRAM_COMPLETION || sch_pos(c->st) < key.first)
		return false;
	if (row->completion_pos == key.first)
		return row->completion_key > key.last;
	return !row->completion_pos || row->completion_pos > key.first;
}

static void run_next_script(struct ctl *c, void *arg)
{
	enum delivery next = DELIVERY_DONE;

	while (batch.delivered < batch.count &&
	       (next = delivery_of(c, &batch.record[batch.delivered])) == DELIVERY_DONE)
		batch.delivered++;
	if (batch.err.code || next != DELIVERY_DUE || !is_leading(c) || c->term != batch.term) {
		finish_batch(c, arg);
		return;
	}
	const Mu__JobRow *job = batch.record[batch.delivered].job;
	const Mu__JobRow *first = job->het_offset ? sch_job(c->st, job->het_job) : NULL;
	struct view_cursor at = batch.record[batch.delivered].at;
	struct ctl_program script = {.key = {CTL_PROGRAM_COMPLETION, at.pos, at.key},
				     .name = "JobCompLoc",
				     .argv = (const char *const[]){batch.path, NULL},
				     .env = jobcomp_environment(job, first, batch.cluster, &batch.arena),
				     .limit_sec = SCRIPT_LIMIT_SEC,
				     .done = on_script_done};

	batch.err.code = ctl_program_start(c, &script, &batch.err);
	if (batch.err.code)
		finish_batch(c, arg);
}

/* ---- batches ---- */

static void deliver_batch(struct ctl *c, void *arg)
{
	pthread_t thread;

	if (batch.err.code || !batch.count || !is_leading(c) || c->term != batch.term) {
		finish_batch(c, arg);
	} else if (batch.type == MU_JOBCOMP_SCRIPT) {
		run_next_script(c, arg);
	} else if (pthread_create(&thread, NULL, write_file, NULL) == 0) {
		(void)pthread_detach(thread);
	} else {
		batch.err.code = mu_fail(&batch.err, MU_ELIMIT, "no thread can be created");
		finish_batch(c, arg);
	}
}

static void read_batch(struct ctl *c, void *arg)
{
	int rc = view_completions(c->view, batch.from, batch.max, &batch.arena, batch.record, &batch.count,
				  &batch.err);

	batch.err.code = rc;
	ctl_post(c, deliver_batch, arg);
}

static void start_batch(struct ctl *c, struct view_cursor from)
{
	const Mu__Config *config = sch_config(c->st);

	batch = (struct batch){.ctl = c, .term = c->term, .view_pos = view_pos(c->view), .from = from};
	batch.type = mu_jobcomp_type(config);
	batch.max = batch.type == MU_JOBCOMP_SCRIPT ? SCRIPT_BATCH : FILE_BATCH;
	batch.path = mu_jobcomp_path(config, c->opt.name, &batch.arena);
	batch.cluster = mu_arena_strdup(&batch.arena, config->cluster_name ? config->cluster_name : "");
	batch.mode = mu_conf_PrivateData_jobs(config) ? 0640 : 0644;
	busy = true;
	ctl_read_task(c, read_batch, NULL);
}

void ctl_jobcomp_housekeeping(struct ctl *c)
{
	ctl_programs_forget(c, is_in_log);
	if (busy || !is_leading(c) || !sch_cluster(c->st)->completion_pos ||
	    !mu_jobcomp_type(sch_config(c->st)))
		return;
	struct view_cursor at = {sch_cluster(c->st)->completion_pos, sch_cluster(c->st)->completion_key};

	if (term != c->term) {
		term = c->term;
		proposed = at;
		empty_pos = 0;
		due_msec = retry_msec = 0;
	}
	if (at.pos < proposed.pos || (at.pos == proposed.pos && at.key < proposed.key))
		return;
	if (ctl_mono_msec() >= due_msec && view_pos(c->view) > empty_pos && !view_backfill_next(c->view))
		start_batch(c, at);
}
