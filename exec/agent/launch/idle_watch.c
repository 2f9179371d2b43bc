/* exec/agent/launch/idle_watch.c: see idle_watch.h. */
#include "exec/agent/launch/idle_watch.h"

#include <stdio.h>
#include <string.h>

#include "exec/agent/launch/job_notices.h"
#include "exec/agent/launch/agent_mail.h"
#include "exec/agent/watchdog/keeper.h"
#include "exec/common/spool.h"
#include "proto/config/conf_shares.h"
#include "proto/value/units.h"

enum { USEC = 1000000, GAP_MAX_USEC = 10 * USEC, REPEAT_USEC = 5 * USEC };

/* Times are on CLOCK_BOOTTIME, except that of the mark. */
struct idle_watch {
	int64_t idle_since_usec, sampled_usec;
	int64_t first_pause_usec; /* since the GPUs were last busy; 0: none */
	int64_t mark_usec;	  /* the last one that the job was warned of, */
	int64_t warned_usec;	  /* and when */
	bool has_told_preemption;
	Mu__IdleGpuReport sent;
	int64_t repeat_usec;
};

static bool holds(const struct agent_attempt *t, bool (*is_kind)(const char *name))
{
	const Mu__AllocNode *here = t->order->here;

	for (size_t i = 0; here && i < here->n_gres; i++)
		if (is_kind(here->gres[i]->name))
			return true;
	return false;
}

static bool is_gpu(const char *name)
{
	return strcmp(name, "gpu") == 0;
}

static bool is_paused(const struct agent_attempt *t, int64_t now)
{
	return t->record->progress && now < t->record->progress->pause_end_boot_usec;
}

/* UINT32_MAX: there is no bound now. */
static uint32_t max_pause_sec(const struct agent_attempt *t)
{
	return t->order->idle_gpus ? t->order->idle_gpus->max_pause_sec : UINT32_MAX;
}

/* Repeated pauses count from the first one, so they cannot protect a job for ever. */
static bool pause_protects(const struct agent_attempt *t, int64_t now)
{
	struct idle_watch *w = t->idle_watch;

	if (!is_paused(t, now))
		return false;
	if (!w->first_pause_usec)
		w->first_pause_usec = now;
	return now - w->first_pause_usec < (int64_t)max_pause_sec(t) * USEC;
}

void idle_watch_sample(struct agent_attempt *t, const struct gpu_reading *reading, size_t count)
{
	if (!t->idle_watch)
		t->idle_watch = mu_arena_alloc(&t->arena, sizeof *t->idle_watch);
	struct idle_watch *w = t->idle_watch;
	int64_t now = exe_boot_usec();
	bool is_idle = !t->order->suspended && !keeper_is_frozen(t) && !t->order->wait_nodes &&
		       !holds(t, mu_gres_is_share);
	bool has_gap = !w->sampled_usec || now - w->sampled_usec > GAP_MAX_USEC;

	for (size_t i = 0; i < count; i++)
		is_idle = is_idle && reading[i].has_percent && reading[i].percent == 0;
	if (!is_idle || max_pause_sec(t) == UINT32_MAX)
		w->first_pause_usec = 0;
	if (!is_idle || has_gap || pause_protects(t, now))
		w->idle_since_usec = now;
	w->sampled_usec = now;
}

static bool has_reached_limit(const struct agent_attempt *t)
{
	const struct idle_watch *w = t->idle_watch;

	return w && exe_boot_usec() - w->sampled_usec <= GAP_MAX_USEC &&
	       w->sampled_usec - w->idle_since_usec >= (int64_t)t->order->idle_gpus->idle_sec * USEC;
}

/* One task has the ID of its whole array, so a command for a task needs its index. */
static const char *job_name(const Mu__AttemptOrder *order, struct mu_arena *arena)
{
	if (order->has_array_task)
		return mu_arena_printf(arena, "%u_%u", order->array_job, order->array_task);
	return mu_arena_printf(arena, "%u", order->job);
}

static void warn(struct agent *a, struct agent_attempt *t)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const Mu__IdleGpuOrder *order = t->order->idle_gpus;
	char idle[32], warning[32], text[256];

	mu_span_print(order->state->idle_sec, 0, idle);
	mu_span_print(order->warning_sec, 0, warning);
	(void)snprintf(text, sizeof text,
		       "The GPUs of job %s have been idle for %s. Unless it uses them within %s, "
		       "another user's waiting job can preempt it.",
		       job_name(t->order, &arena), idle, warning);
	agent_warn_job(a, t, text);
	agent_mail_idle_gpus(a, t, text);
}

static void tick(struct agent *a, struct agent_attempt *t)
{
	if (!holds(t, is_gpu))
		idle_watch_sample(t, NULL, 0);
	const Mu__IdleGpus *state = t->order->idle_gpus->state;

	if (!state || t->order->preempted || !has_reached_limit(t) ||
	    state->mark_usec == t->idle_watch->mark_usec)
		return;
	t->idle_watch->mark_usec = state->mark_usec;
	t->idle_watch->warned_usec = exe_boot_usec();
	if (!state->report_only)
		warn(a, t);
}

void idle_watch_timer(struct agent *a)
{
	for (struct agent_attempt *t = a->attempt; t; t = t->next)
		if (t->order->idle_gpus && run_is_running(t->record))
			tick(a, t);
}

void idle_watch_follow(struct agent *a, struct agent_attempt *t)
{
	const Mu__IdleGpus *state = t->order->idle_gpus ? t->order->idle_gpus->state : NULL;

	if (!state || !state->preempted || !t->idle_watch || t->idle_watch->has_told_preemption)
		return;
	t->idle_watch->has_told_preemption = true;
	const char *job = job_name(t->order, &t->arena);
	const char *text = mu_arena_printf(&t->arena, "Job %s is preempted because its GPUs are idle.", job);

	if (t->order->requeued)
		text = mu_arena_printf(&t->arena, "%s To run it again: scontrol release %s", text, job);
	agent_warn_job(a, t, text);
}

static Mu__IdleGpuReport make_report(const struct agent_attempt *t)
{
	const Mu__IdleGpuOrder *order = t->order->idle_gpus;
	const struct idle_watch *w = t->idle_watch;
	Mu__IdleGpuReport report = MU__IDLE_GPU_REPORT__INIT;
	bool is_warned =
	    order->state && order->state->mark_usec == w->mark_usec && !order->state->warning_over;

	report.has_idle_sec = true;
	report.idle_sec = has_reached_limit(t) ? order->idle_sec : 0;
	if (is_warned && w->sampled_usec - w->warned_usec >= (int64_t)order->warning_sec * USEC) {
		report.has_warned_mark_usec = true;
		report.warned_mark_usec = w->mark_usec;
	}
	return report;
}

static bool is_due(const struct agent_attempt *t, const Mu__IdleGpuReport *report)
{
	const struct idle_watch *w = t->idle_watch;

	if (report->idle_sec != w->sent.idle_sec)
		return true;
	if (report->idle_sec == t->order->idle_gpus->reported_sec && !report->warned_mark_usec)
		return false;
	return report->warned_mark_usec != w->sent.warned_mark_usec || exe_boot_usec() >= w->repeat_usec;
}

void idle_watch_report(struct agent *a, Mu__ReportAsk *report, struct mu_arena *arena)
{
	for (struct agent_attempt *t = a->attempt;
	     t && report->n_ended + report->n_steps < AGENT_REPORT_BATCH; t = t->next) {
		if (!t->order->idle_gpus || !t->idle_watch || !run_is_running(t->record) || t->discarded ||
		    t->order->preempted)
			continue;
		Mu__IdleGpuReport idle = make_report(t);
		Mu__StepsReported r = MU__STEPS_REPORTED__INIT;

		if (!is_due(t, &idle))
			continue;
		t->idle_watch->sent = idle;
		t->idle_watch->repeat_usec = exe_boot_usec() + REPEAT_USEC;
		r.has_job = r.has_attempt = true;
		r.job = t->order->job;
		r.attempt = t->order->attempt;
		r.idle_gpus = mu_arena_dup(arena, &idle, sizeof idle);
		report->steps[report->n_steps++] = mu_arena_dup(arena, &r, sizeof r);
	}
}
