/* log/ctld/watch/scheduling.c: see scheduling.h. */
#include "log/ctld/watch/scheduling.h"

#include "log/ctld/commit/decide.h"
#include "log/ctld/runtime/health.h"
#include "sched/cycle_pause.h"

enum { STALL_MSEC = 30000 };

static struct {
	uint64_t cycles_ended, jobs_started;
	int64_t waited_msec;
} watch;

/* --no-scheduling has a condition of its own. */
static bool is_cycle_due(const struct ctl *c)
{
	struct sch_counts counts;

	if (!c->leader_ready || c->opt.no_scheduling)
		return false;
	sch_job_counts(c->st, &counts);
	if (counts.jobs_pending == 0 && counts.jobs_running == 0)
		return false;
	return ctl_wants_decide(c) || sch_cycles_are_paused(c->st);
}

static bool has_progressed(const struct ctl *c)
{
	uint64_t jobs_started = sch_cluster(c->st)->jobs_started;
	bool has_changed = c->cycles_ended != watch.cycles_ended || jobs_started != watch.jobs_started;

	watch.cycles_ended = c->cycles_ended;
	watch.jobs_started = jobs_started;
	return has_changed;
}

static const char *stall_cause(const struct ctl *c)
{
	const char *obstacle = ctl_decide_obstacle(c);

	if (obstacle)
		return obstacle;
	if (sch_cycles_are_paused(c->st))
		return "a change to many priorities or nodes is unfinished";
	if (ctl_health_is_raised(MU_HEALTH_NOT_COMMITTING))
		return "its decisions are not committed";
	return "its cycles are put off, interrupted or rejected";
}

void ctl_scheduling_judge(const struct ctl *c, int64_t turn_msec)
{
	if (!is_cycle_due(c) || has_progressed(c))
		watch.waited_msec = 0;
	else
		watch.waited_msec += turn_msec;
	if (watch.waited_msec < STALL_MSEC) {
		ctl_health_clear(MU_HEALTH_SCHEDULING_STALLED);
		return;
	}
	ctl_health_raise(MU_HEALTH_SCHEDULING_STALLED, "scheduling has made no progress for %lld s: %s",
			 (long long)(watch.waited_msec / 1000), stall_cause(c));
}
