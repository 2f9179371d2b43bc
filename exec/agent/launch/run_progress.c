/* exec/agent/launch/run_progress.c: see run_progress.h. */
#include "exec/agent/launch/run_progress.h"

#include <sys/param.h>

#include "exec/agent/launch/agent_launch.h"
#include "exec/agent/launch/progress_file.h"
#include "exec/agent/runtime/attempt_record.h"
#include "exec/common/spool.h"
#include "proto/value/hang_limit.h"

enum { USEC = 1000000, LOG_EVERY_USEC = 60 * USEC, POLL_WAIT_MSEC = 2, END_WAIT_MSEC = 200 };

/* What need not survive a restart of the agent. A run has it once its file is not empty. */
struct run_progress {
	struct stat seen; /* the file just before it was last read */
	bool is_reading;  /* the helper thread's result is still to be taken */
	bool has_open_line;
	struct progress_lines stored; /* in the record, but not yet erased from the file */
	unsigned bad_lines;
	uint32_t sent_checkpoint_sec; /* on its way to the controllers; 0: none */
	int64_t log_again_boot_usec;
};

static struct run_progress *progress_of(struct agent_attempt *t)
{
	if (!t->progress)
		t->progress = mu_arena_alloc(&t->arena, sizeof *t->progress);
	return t->progress;
}

static void tell_bad_line(struct agent_attempt *t, const char *line)
{
	if (!t->steps_live || t->progress->bad_lines == PROGRESS_BAD_LINES_MAX)
		return;
	t->progress->bad_lines++;
	const char *last =
	    t->progress->bad_lines == PROGRESS_BAD_LINES_MAX ? " (further bad lines are not shown)" : "";

	agent_tell_job(t, mu_arena_printf(&t->arena,
					  MU_PROGRESS_VARIABLE
					  ": ignored \"%s\"; a line is \"progress\", \"checkpoint\" or "
					  "\"pause MINUTES[:SECONDS]\", with at most %d minutes%s",
					  line, PROGRESS_PAUSE_MAX_MINUTES, last));
}

static void apply_news(struct agent_attempt *t, const struct progress_news *news)
{
	static const Mu__RunProgress blank = MU__RUN_PROGRESS__INIT;
	int64_t now = exe_boot_usec();
	bool is_first = !t->record->progress;

	for (unsigned i = 0; i < news->bad_lines; i++)
		tell_bad_line(t, news->bad_line[i]);
	if (!news->has_report)
		return;
	if (is_first)
		t->record->progress = mu_arena_dup(&t->arena, &blank, sizeof blank);
	if (news->has_pause)
		t->record->progress->pause_end_boot_usec = now + (int64_t)news->pause_sec * USEC;
	if (news->has_checkpoint) {
		int64_t ran_usec = now - t->record->begin_mono_usec - t->order->suspended_usec;

		t->record->progress->checkpoint_sec = (uint32_t)MAX(ran_usec / USEC, 1);
	}
	if (is_first || news->has_pause || news->has_checkpoint)
		agent_attempt_save(t, false);
}

static bool is_same_version(const struct stat *a, const struct stat *b)
{
	return a->st_size == b->st_size && a->st_ctim.tv_sec == b->st_ctim.tv_sec &&
	       a->st_ctim.tv_nsec == b->st_ctim.tv_nsec;
}

/* Costs one stat for a run that has written nothing. */
static bool must_read(struct agent_attempt *t)
{
	struct stat st;

	if (t->progress && (t->progress->is_reading || t->progress->stored.len))
		return true;
	if (!progress_file_stat(t, &st))
		return false;
	struct run_progress *p = progress_of(t);
	bool has_changed = !is_same_version(&st, &p->seen);

	p->seen = st;
	return has_changed || p->has_open_line;
}

static bool read_once(struct agent_attempt *t, unsigned wait_msec)
{
	struct progress_news news = {0};

	if (!must_read(t))
		return false;
	bool takes_open_line = t->progress->has_open_line && !t->progress->stored.len;
	int code = progress_file_take(t, &t->progress->stored, takes_open_line, wait_msec, &news);

	t->progress->is_reading = code != 0;
	if (code)
		return true;
	t->progress->has_open_line = news.has_open_line;
	apply_news(t, &news);
	t->progress->stored = news.kept;
	return news.has_report;
}

/* True if there was a report. What the job has written counts as one for as long as it cannot be read. */
static bool take_reports(struct agent_attempt *t, unsigned wait_msec)
{
	bool has_report = read_once(t, wait_msec);
	bool must_erase = t->progress && t->progress->stored.len && !t->progress->is_reading;

	if (must_erase && read_once(t, wait_msec))
		return true;
	return has_report;
}

bool run_progress_poll(struct agent_attempt *t)
{
	if (take_reports(t, POLL_WAIT_MSEC))
		return true;
	return t->record->progress && exe_boot_usec() < t->record->progress->pause_end_boot_usec;
}

void run_progress_describe_end(struct agent_attempt *t, Mu__AttemptEnded *end)
{
	/* After a reboot, the time of an unread checkpoint is unknown. */
	if (!t->facts.has_rebooted) {
		if (t->progress && t->progress->is_reading) /* That read may have missed the last lines. */
			(void)take_reports(t, POLL_WAIT_MSEC);
		(void)take_reports(t, END_WAIT_MSEC);
		if (t->progress && t->progress->has_open_line)
			(void)take_reports(t, END_WAIT_MSEC);
	}
	end->checkpoint_sec = t->record->progress ? t->record->progress->checkpoint_sec : 0;
	end->has_checkpoint_sec = end->checkpoint_sec != 0;
}

void run_progress_report(struct agent *a, Mu__ReportAsk *report, struct mu_arena *arena)
{
	for (struct agent_attempt *t = a->attempt;
	     t && report->n_ended + report->n_steps < AGENT_REPORT_BATCH; t = t->next) {
		const Mu__RunProgress *saved = t->record->progress;

		if (!saved || saved->checkpoint_sec == saved->logged_checkpoint_sec ||
		    !run_is_running(t->record) || t->discarded)
			continue;
		if (exe_boot_usec() < progress_of(t)->log_again_boot_usec)
			continue;
		Mu__StepsReported r = MU__STEPS_REPORTED__INIT;

		r.has_job = r.has_attempt = r.has_checkpoint_sec = true;
		r.job = t->order->job;
		r.attempt = t->order->attempt;
		r.checkpoint_sec = t->progress->sent_checkpoint_sec = saved->checkpoint_sec;
		report->steps[report->n_steps++] = mu_arena_dup(arena, &r, sizeof r);
	}
}

void run_progress_reported(struct agent_attempt *t, bool done)
{
	struct run_progress *p = t->progress;

	if (!p || !p->sent_checkpoint_sec)
		return;
	if (done) {
		t->record->progress->logged_checkpoint_sec = p->sent_checkpoint_sec;
		p->log_again_boot_usec = exe_boot_usec() + LOG_EVERY_USEC;
	}
	p->sent_checkpoint_sec = 0;
}
