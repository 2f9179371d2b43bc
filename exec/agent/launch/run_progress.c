/* exec/agent/launch/run_progress.c: see run_progress.h. */
#include "exec/agent/launch/run_progress.h"

#include <sys/param.h>

#include "exec/agent/launch/agent_launch.h"
#include "exec/agent/launch/progress_file.h"
#include "exec/agent/launch/replica_watch.h"
#include "exec/agent/runtime/attempt_record.h"
#include "exec/common/spool.h"
#include "proto/value/hang_limit.h"
#include "proto/value/service.h"

enum { USEC = 1000000, POLL_WAIT_MSEC = 2, END_WAIT_MSEC = 200 };
/* The least times between two log entries from this node about one run. */
enum { LOG_EVERY_USEC = 60 * USEC, OTHER_NODES_EVERY_USEC = 600 * USEC, PAUSE_EVERY_USEC = 10 * USEC };

/* Times on CLOCK_BOOTTIME; 0: none. */
struct activity {
	int64_t report_usec, pause_end_usec;
};

/* What need not survive a restart of the agent. A run has it once its file is not empty. */
struct run_progress {
	struct stat seen; /* the file just before it was last read */
	bool is_reading;  /* the helper thread's result is still to be taken */
	bool has_open_line;
	struct progress_lines stored; /* in the record, but not yet erased from the file */
	unsigned bad_lines;
	int64_t report_boot_usec;
	bool is_sending;	      /* what is called "sent" is on its way to the controllers */
	uint32_t sent_checkpoint_sec; /* 0: none */
	struct activity sent, logged;
	int64_t checkpoint_again_boot_usec, activity_again_boot_usec, pause_again_boot_usec;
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

	agent_tell_job(
	    t, mu_arena_printf(
		   &t->arena,
		   MU_PROGRESS_VARIABLE
		   ": ignored \"%s\"; a line is \"progress\", \"checkpoint\" or "
		   "\"pause MINUTES[:SECONDS]\", with at most %d minutes, or "
		   "\"ready PORT\", with a port of this node from %d to %d, \"unready\" or \"load NUMBER\"%s",
		   line, PROGRESS_PAUSE_MAX_MINUTES, MU_REPLICA_PORT_MIN, MU_REPLICA_PORT_MAX, last));
}

/* Returns whether the record has changed. */
static bool apply_readiness(Mu__RunProgress *saved, const struct progress_news *news)
{
	bool has_new_port = news->ready_port && news->ready_port != saved->ready_port;
	bool says_unready = news->is_unready || (saved->says_unready && !news->ready_port);
	bool has_changed = has_new_port || says_unready != (bool)saved->says_unready;

	if (has_new_port) {
		saved->has_ready_port = true;
		saved->ready_port = news->ready_port;
	}
	saved->has_says_unready = saved->says_unready = says_unready;
	return has_changed;
}

static void apply_news(struct agent_attempt *t, const struct progress_news *news)
{
	static const Mu__RunProgress blank = MU__RUN_PROGRESS__INIT;
	int64_t now = exe_boot_usec();

	for (unsigned i = 0; i < news->bad_lines; i++)
		tell_bad_line(t, news->bad_line[i]);
	if (news->has_load)
		replica_watch_set_load(t, news->load_milli);
	if (!news->has_report && !news->ready_port && !news->is_unready)
		return;
	if (!t->record->progress) {
		t->record->progress = mu_arena_dup(&t->arena, &blank, sizeof blank);
		t->record->progress->has_has_only_served = t->record->progress->has_only_served = true;
	}
	Mu__RunProgress *saved = t->record->progress;
	bool is_first = news->has_report && saved->has_only_served;

	if (news->has_report) {
		t->progress->report_boot_usec = now;
		saved->has_has_only_served = saved->has_only_served = false;
	}
	if (news->has_pause)
		saved->pause_end_boot_usec = now + (int64_t)news->pause_sec * USEC;
	if (news->has_checkpoint) {
		int64_t ran_usec = now - t->record->begin_mono_usec - t->order->suspended_usec;

		saved->checkpoint_sec = (uint32_t)MAX(ran_usec / USEC, 1);
	}
	if (apply_readiness(saved, news) || is_first || news->has_pause || news->has_checkpoint)
		agent_attempt_save(t, false);
}

static bool is_same_version(const struct stat *a, const struct stat *b)
{
	return a->st_size == b->st_size && a->st_ctim.tv_sec == b->st_ctim.tv_sec &&
	       a->st_ctim.tv_nsec == b->st_ctim.tv_nsec;
}

/* Costs one stat for a run that has written nothing. */
static bool must_read(struct agent_attempt *t, unsigned wait_msec)
{
	struct stat st;

	if (t->progress && (t->progress->is_reading || t->progress->stored.len))
		return true;
	if (!progress_file_stat(t, wait_msec, &st))
		return false;
	struct run_progress *p = progress_of(t);
	bool has_changed = !is_same_version(&st, &p->seen);

	p->seen = st;
	return has_changed || p->has_open_line;
}

static bool read_once(struct agent_attempt *t, unsigned wait_msec)
{
	struct progress_news news = {0};

	if (!must_read(t, wait_msec))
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

void run_progress_take_last(struct agent_attempt *t)
{
	/* After a reboot, the time of an unread checkpoint is unknown. */
	if (t->facts.has_rebooted)
		return;
	/* A call that is still on the helper thread may have missed the last lines. */
	if (t->record->private_progress_path || (t->progress && t->progress->is_reading))
		(void)take_reports(t, POLL_WAIT_MSEC);
	(void)take_reports(t, END_WAIT_MSEC);
	if (t->progress && t->progress->has_open_line)
		(void)take_reports(t, END_WAIT_MSEC);
}

void run_progress_describe_end(struct agent_attempt *t, Mu__AttemptEnded *end)
{
	run_progress_take_last(t);
	end->checkpoint_sec = t->record->progress ? t->record->progress->checkpoint_sec : 0;
	end->has_checkpoint_sec = end->checkpoint_sec != 0;
}

static bool is_checkpoint_due(const struct agent_attempt *t, int64_t now)
{
	const Mu__RunProgress *saved = t->record->progress;

	return saved->checkpoint_sec != saved->logged_checkpoint_sec &&
	       now >= t->progress->checkpoint_again_boot_usec;
}

/* Whether one of them is in a pause, and the other is not. */
static bool differ_in_pause(struct activity a, struct activity b, int64_t now)
{
	return (now < a.pause_end_usec) != (now < b.pause_end_usec);
}

static bool is_activity_due(const struct run_progress *p, struct activity latest, int64_t now)
{
	if (differ_in_pause(latest, p->logged, now) && now >= p->pause_again_boot_usec)
		return true;
	bool is_new =
	    latest.report_usec != p->logged.report_usec || latest.pause_end_usec != p->logged.pause_end_usec;

	return is_new && now >= p->activity_again_boot_usec;
}

/* Spans instead of times, because the node's clock may be wrong. */
static void put_activity(struct activity latest, int64_t now, Mu__StepsReported *r)
{
	r->has_pause_left_sec = true;
	r->pause_left_sec = (uint32_t)howmany(MAX(latest.pause_end_usec - now, 0), USEC);
	r->has_progress_age_sec = latest.report_usec != 0;
	r->progress_age_sec = (uint32_t)((now - latest.report_usec) / USEC);
}

/* NULL if nothing is due. */
static Mu__StepsReported *make_report(struct agent_attempt *t, struct mu_arena *arena)
{
	struct run_progress *p = progress_of(t);
	struct activity latest = {p->report_boot_usec, t->record->progress->pause_end_boot_usec};
	Mu__StepsReported r = MU__STEPS_REPORTED__INIT;
	int64_t now = exe_boot_usec();

	r.has_checkpoint_sec = is_checkpoint_due(t, now);
	if (!r.has_checkpoint_sec && !is_activity_due(p, latest, now))
		return NULL;
	r.has_job = r.has_attempt = true;
	r.job = t->order->job;
	r.attempt = t->order->attempt;
	r.checkpoint_sec = r.has_checkpoint_sec ? t->record->progress->checkpoint_sec : 0;
	put_activity(latest, now, &r);
	p->is_sending = true;
	p->sent_checkpoint_sec = r.checkpoint_sec;
	p->sent = latest;
	return mu_arena_dup(arena, &r, sizeof r);
}

void run_progress_report(struct agent *a, Mu__ReportAsk *report, struct mu_arena *arena)
{
	for (struct agent_attempt *t = a->attempt;
	     t && report->n_ended + report->n_steps < AGENT_REPORT_BATCH; t = t->next) {
		if (!t->record->progress || !run_is_running(t->record) || t->discarded)
			continue;
		Mu__StepsReported *r = make_report(t, arena);

		if (r)
			report->steps[report->n_steps++] = r;
	}
}

void run_progress_reported(struct agent_attempt *t, bool done)
{
	struct run_progress *p = t->progress;

	if (!p || !p->is_sending)
		return;
	p->is_sending = false;
	if (!done)
		return;
	int64_t now = exe_boot_usec();

	if (p->sent_checkpoint_sec) {
		t->record->progress->logged_checkpoint_sec = p->sent_checkpoint_sec;
		p->checkpoint_again_boot_usec = now + LOG_EVERY_USEC;
	}
	if (differ_in_pause(p->sent, p->logged, now))
		p->pause_again_boot_usec = now + PAUSE_EVERY_USEC;
	p->activity_again_boot_usec = now + (t->order->batch_host ? LOG_EVERY_USEC : OTHER_NODES_EVERY_USEC);
	p->logged = p->sent;
}
