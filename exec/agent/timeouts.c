/* exec/agent/timeouts.c: see timeouts.h. */
#include "exec/agent/timeouts.h"

#include <signal.h>

#include "exec/agent/agent_gpu.h"
#include "exec/agent/link_watch.h"
#include "exec/agent/run_driver.h"
#include "exec/agent/runtime/attempt_record.h"
#include "exec/agent/runtime/run_request.h"
#include "exec/agent/step_kill.h"
#include "exec/common/open_mark.h"
#include "exec/common/spool.h"
#include "log/os/diag.h"
#include "proto/value/states.h"

enum { PAUSE_MIN_USEC = 2 * AGENT_TURN_MSEC * 1000, OPEN_LIMIT_SEC = 60, OPEN_CHECK_USEC = 2000000 };

static void postpone(int64_t *moment_usec, int64_t pause_usec)
{
	if (*moment_usec && *moment_usec != INT64_MAX)
		*moment_usec += pause_usec;
}

static void skip_pause(struct agent *a, int64_t pause_usec)
{
	diag_info("the agent did not run for %lld s; its time-outs are extended",
		  (long long)(pause_usec / 1000000));
	for (struct agent_attempt *t = a->attempt; t; t = t->next) {
		agent_attempt_defer_time_out(t);
		postpone(&t->facts.holder.since_usec, pause_usec);
		t->facts.cut_off_usec = exe_boot_usec();
		postpone(&t->unkillable_boot_usec, pause_usec);
		postpone(&t->facts.kill_usec, pause_usec);
		postpone(&t->site_deadline_boot_usec, pause_usec);
		postpone(&t->blob_since_usec, pause_usec);
		for (struct agent_step *s = t->step; s; s = s->next) {
			postpone(&s->srun_awaited_usec, pause_usec);
			postpone(&s->record.kill_boot_usec, pause_usec);
		}
	}
	for (struct agent_client *c = a->client; c; c = c->next) {
		postpone(&c->since_usec, pause_usec);
		postpone(&c->sent_usec, pause_usec);
	}
	agent_gpu_skip_pause(a, pause_usec);
	link_watch_skip_pause(pause_usec);
}

static bool has_running_part(const struct agent_attempt *t, const struct agent_step *lead)
{
	for (const struct agent_step *s = t->step; s; s = s->next)
		if (agent_step_has_daemon(s) && s->order->step == lead->order->step)
			return true;
	return false;
}

/* A step daemon ends its step when srun is gone, so a running step shows that a command which has not reconnected is
 * alive. It may be stopped. */
static void extend_reconnects(struct agent_attempt *t, bool cut_off, int64_t now)
{
	for (struct agent_step *s = t->step; s; s = s->next)
		if (s->srun_awaited_usec && (cut_off || has_running_part(t, s)))
			s->srun_awaited_usec = now;
}

void agent_timeouts_extend(struct agent *a)
{
	static int64_t last_usec;
	int64_t now = exe_boot_usec();

	if (last_usec && now - last_usec >= PAUSE_MIN_USEC)
		skip_pause(a, now - last_usec);
	last_usec = now;
	bool cut_off = now - a->answered_boot_usec > a->heartbeat_sec * INT64_C(1000000) + PAUSE_MIN_USEC;

	for (struct agent_attempt *t = a->attempt; t; t = t->next) {
		if (cut_off)
			t->facts.cut_off_usec = now;
		extend_reconnects(t, cut_off, now);
		if (t->blob_since_usec && cut_off)
			t->blob_since_usec = now;
	}
}

static void check_opening(struct agent *a, struct agent_attempt *t, struct agent_step *batch, int64_t now)
{
	struct exe_open_mark mark;

	if (!exe_open_mark_read(a->spool_dir, t->name, &mark) ||
	    now - mark.since_boot_usec < OPEN_LIMIT_SEC * INT64_C(1000000) ||
	    !exe_open_mark_remove(a->spool_dir, t->name))
		return;
	batch->record.phase = STEP_PHASE(KILLING);
	run_request_failure(t, MU_FAILURE_SITE_TIMEOUT,
			    mu_arena_printf(&t->arena, "cannot open its input or output within %d s%s",
					    OPEN_LIMIT_SEC, step_kill_output_mount(t)));
	run_advance(a, t);
	kill(mark.pid, SIGKILL);
}

void agent_timeouts_check_opening(struct agent *a)
{
	static int64_t due_usec;
	int64_t now = exe_boot_usec();

	if (now < due_usec)
		return;
	due_usec = now + OPEN_CHECK_USEC;
	for (struct agent_attempt *t = a->attempt; t; t = t->next)
		for (struct agent_step *s = t->step; s && run_is_running(t->record); s = s->next)
			if (s->order->step == MU_STEP_BATCH && !step_has_ended(&s->record))
				check_opening(a, t, s, now);
}
