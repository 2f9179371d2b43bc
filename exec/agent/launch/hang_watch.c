/* exec/agent/launch/hang_watch.c: see hang_watch.h. */
#include "exec/agent/launch/hang_watch.h"

#include "exec/agent/launch/replica_watch.h"
#include "exec/agent/runtime/attempt_record.h"
#include "exec/agent/launch/agent_launch.h"
#include "exec/agent/launch/run_progress.h"
#include "exec/agent/watchdog/keeper.h"
#include "exec/common/shepherd.h"
#include "exec/common/spool.h"
#include "exec/hardware/gpu_meter.h"
#include "proto/base/map.h"
#include "proto/value/hang_limit.h"
#include "proto/value/states.h"

enum { TICK_USEC = 1000000, SAVE_EVERY_SEC = 60, AFTER_OUTAGE_USEC = 10000000 };

static int64_t next_tick_boot_usec, outage_over_boot_usec;

static uint32_t limit_sec(const struct agent_attempt *t, enum mu_hang_kind kind)
{
	return mu_hang_limit(t->order->spec, kind).sec;
}

static bool watches_output(const struct agent_attempt *t)
{
	return limit_sec(t, MU_HANG_OUTPUT) || limit_sec(t, MU_HANG_START);
}

static bool has_limits(const struct agent_attempt *t)
{
	for (enum mu_hang_kind kind = 0; kind < MU_HANG_KINDS; kind++)
		if (limit_sec(t, kind))
			return true;
	return false;
}

static bool is_watched(const struct agent_attempt *t)
{
	bool goes_on = run_is_running(t->record) && !t->order->suspended && !t->order->wait_nodes;

	return goes_on && (t->record->hang_watch || watches_output(t) || limit_sec(t, MU_HANG_ANY_GPU));
}

static bool has_lasted(const struct agent_attempt *t, enum mu_hang_kind kind, uint32_t sec)
{
	return limit_sec(t, kind) && sec >= limit_sec(t, kind);
}

static uint32_t gpu_signs(const struct agent_attempt *t, uint32_t *ret_idle_gpu)
{
	const Mu__GpuMeter *m = t->record->gpu_meter;
	uint32_t signs = 0;

	if (!m)
		return 0;
	if (has_lasted(t, MU_HANG_ANY_GPU, gpu_meter_longest_idle_sec(m, ret_idle_gpu)))
		signs |= MU_SIGN_GPU_IDLE;
	if (has_lasted(t, MU_HANG_ANY_GPU, m->since_first_busy_sec))
		signs |= MU_SIGN_WORK_BEGAN;
	/* A GPU that is not measured is never idle, for it may be working. */
	bool never_busy = m->idle_for_sec && !m->has_since_first_busy_sec;

	if (never_busy && has_lasted(t, MU_HANG_START, t->record->hang_watch->watched_sec))
		signs |= MU_SIGN_NO_GPU_WORK;
	return signs;
}

static uint32_t output_signs(const struct agent_attempt *t)
{
	const Mu__HangWatch *w = t->record->hang_watch;
	uint32_t signs = 0;

	if (w->output_changes == EXE_OUTPUT_UNKNOWN)
		return 0;
	if (has_lasted(t, MU_HANG_OUTPUT, w->quiet_sec))
		signs |= MU_SIGN_OUTPUT_IDLE;
	if (w->output_changes == EXE_OUTPUT_UNCHANGED && has_lasted(t, MU_HANG_START, w->quiet_sec))
		signs |= MU_SIGN_NO_OUTPUT;
	return signs;
}

static uint32_t progress_signs(const struct agent_attempt *t)
{
	const Mu__HangWatch *w = t->record->hang_watch;
	uint32_t signs = 0;

	if (t->record->progress && !t->record->progress->has_only_served && limit_sec(t, MU_HANG_PROGRESS))
		signs |= MU_SIGN_REPORTED;
	for (enum mu_hang_kind kind = 0; w->has_silent_sec && kind < MU_HANG_KINDS; kind++)
		if (w->silent_sec < limit_sec(t, kind))
			signs |= MU_SIGN_ALIVE << kind;
	return signs;
}

static void ask_about_output(struct agent_attempt *t)
{
	for (struct agent_step *s = t->step; s; s = s->next) {
		if (s->order->step != MU_STEP_BATCH || step_has_ended(&s->record) || s->control < 0 ||
		    s->out.len)
			continue;
		stream_put(&s->out, EXE_SHEPHERD_OUTPUT, 0, NULL, 0);
		agent_step_flush(s);
	}
}

static Mu__HangWatch *watch_of(struct agent_attempt *t)
{
	static const Mu__HangWatch blank = MU__HANG_WATCH__INIT;

	if (!t->record->hang_watch)
		t->record->hang_watch = mu_arena_dup(&t->arena, &blank, sizeof blank);
	Mu__HangWatch *w = t->record->hang_watch;

	/* A report that ended a shorter silence than this was not saved by the previous agent. */
	if (!t->hang_watched && w->silent_sec < SAVE_EVERY_SEC)
		w->silent_sec = 0;
	t->hang_watched = true;
	return w;
}

static void end_silence(struct agent_attempt *t)
{
	Mu__HangWatch *w = watch_of(t);
	bool was_long = w->silent_sec >= SAVE_EVERY_SEC;

	w->has_silent_sec = true;
	w->silent_sec = 0;
	if (was_long)
		agent_attempt_save(t, false);
}

/* True if they have changed. */
static bool update_signs(struct agent_attempt *t)
{
	Mu__HangWatch *w = watch_of(t);
	uint32_t idle_gpu = 0, signs = gpu_signs(t, &idle_gpu) | output_signs(t) | progress_signs(t);

	if (signs == w->signs)
		return false;
	w->signs = signs;
	w->idle_gpu = idle_gpu;
	w->unconfirmed = true;
	t->gpu_usage_sent = false;
	return true;
}

/* The signs come from the answer of the tick before, so a second is counted only after they are known. */
static void tick(struct agent_attempt *t)
{
	bool changed = update_signs(t);
	Mu__HangWatch *w = t->record->hang_watch;

	w->watched_sec++;
	w->quiet_sec++;
	w->silent_sec++;
	if (changed || w->watched_sec % SAVE_EVERY_SEC == 0)
		agent_attempt_save(t, false);
	if (watches_output(t))
		ask_about_output(t);
}

void hang_watch_timer(struct agent *a)
{
	int64_t now = exe_boot_usec();

	if (a->last_code)
		outage_over_boot_usec = now + AFTER_OUTAGE_USEC;
	if (now < next_tick_boot_usec)
		return;
	next_tick_boot_usec = now + TICK_USEC;
	for (struct agent_attempt *t = a->attempt; t; t = t->next) {
		if (!run_is_running(t->record))
			continue;
		if (run_progress_poll(t) && has_limits(t))
			end_silence(t);
		if (is_watched(t) && !keeper_is_frozen(t))
			tick(t);
	}
	replica_watch_tick(a);
}

int64_t hang_watch_due(const struct agent *a)
{
	return a->attempt ? next_tick_boot_usec : INT64_MAX;
}

bool hang_watch_limits_differ(const struct agent_attempt *t, const Mu__AttemptOrder *order)
{
	if (!order->spec || order->phase != MU__PHASE__PHASE_RUN)
		return false;
	for (enum mu_hang_kind kind = 0; kind < MU_HANG_KINDS; kind++)
		if (mu_hang_limit(order->spec, kind).sec != limit_sec(t, kind))
			return true;
	return false;
}

void hang_watch_restart(struct agent_attempt *t)
{
	end_silence(t);
	(void)update_signs(t);
}

bool hang_watch_delays_report(const struct agent *a, const struct agent_attempt *t)
{
	const Mu__HangWatch *w = t->record->hang_watch;

	if (exe_boot_usec() >= outage_over_boot_usec)
		return false;
	return has_limits(t) && !(w && w->signs & MU_SIGNS_ALIVE);
}

void hang_watch_hear(struct agent_attempt *t, struct mu_view payload)
{
	Mu__HangWatch *w = t->record->hang_watch;

	if (!w || payload.len < sizeof(uint64_t))
		return;
	uint64_t changes = mu_get_be64(payload.data);

	if (changes != w->output_changes)
		w->quiet_sec = 0;
	w->output_changes = changes;
}
