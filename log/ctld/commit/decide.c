/* log/ctld/commit/decide.c: when the leader decides, and when time itself is an event. */
#include "log/ctld/runtime/ctld.h"

#include "log/ctld/commit/decide.h"
#include "log/ctld/commit/id_skip.h"
#include "log/ctld/commit/own_event.h"
#include "log/ctld/commit/pass.h"
#include "log/ctld/commit/propose.h"
#include "log/ctld/commit/split.h"
#include "log/ctld/metrics/endpoint.h"
#include "log/ctld/runtime/clock.h"
#include "log/ctld/runtime/generation.h"
#include "log/ctld/runtime/post.h"
#include "log/os/diag.h"
#include "proto/config/keys.h"

static void keep_most(_Atomic uint64_t *most, uint64_t value)
{
	if (value > atomic_load(most))
		atomic_store(most, value);
}

/* A pass is as long as its slices together; the one that hands nothing on ends it. */
static void count_slice(struct ctl *c, const Mu__Decided *d, uint64_t usec)
{
	static uint64_t pass_usec, pass_steps;
	struct sch_counts k;

	atomic_fetch_add(&c->n.pass_slices, 1);
	atomic_fetch_add(&c->n.pass_usec, usec);
	if (!d || !d->cursor_in)
		pass_usec = pass_steps = 0;
	pass_usec += usec;
	if (d) {
		atomic_fetch_add(&c->n.starts, d->n_start);
		atomic_fetch_add(&c->n.pass_steps, d->steps);
		pass_steps += d->steps;
	}
	if (d && d->cursor_out)
		return;
	sch_job_counts(c->st, &k);
	if (diag_flag("Backfill"))
		diag_info("Backfill: cycle took %llu us; before its last slice %llu jobs were pending, %llu "
			  "with a planned start.",
			  (unsigned long long)pass_usec, (unsigned long long)k.jobs_pending,
			  (unsigned long long)k.jobs_planned);
	atomic_fetch_add(&c->n.passes, 1);
	atomic_store(&c->n.pass_usec_last, pass_usec);
	atomic_store(&c->n.pass_depth, k.jobs_pending);
	atomic_store(&c->n.pass_planned, k.jobs_planned);
	atomic_fetch_add(&c->n.pass_depth_sum, k.jobs_pending);
	atomic_fetch_add(&c->n.pass_planned_sum, k.jobs_planned);
	if (k.jobs_pending > k.jobs_planned &&
	    (int64_t)k.jobs_planned >= mu_conf_SchedulerParameters_bf_max_job_test(sch_config(c->st)))
		atomic_fetch_add(&c->n.passes_plan_limit, 1);
	if (d)
		atomic_store(&c->n.pass_steps_last, pass_steps);
	keep_most(&c->n.pass_usec_max, pass_usec);
	keep_most(&c->n.pass_steps_max, pass_steps);
}

/* The cluster's downtime would count as the run time of a job that started before a node has confirmed the time.
 * Nodes that do not respond get no jobs, and only a decision can give them up. */
static bool should_wait_for_time(const struct ctl *c)
{
	struct sch_silence nodes;

	if (!c->time_awaits_nodes)
		return false;
	sch_node_silence(c->st, &nodes);
	return nodes.silent < nodes.watched;
}

static void decide_slice(struct ctl *c)
{
	int64_t began_usec = ctl_mono_usec();
	Mu__Event *event = NULL;

	mu_arena_reset(&c->scratch);
	ctl_pass_deciding(c, sch_pos(c->st));
	sch_decide(c->st, CTL_DECIDE_STEPS, &c->scratch, &event);
	ctl_pass_deciding(c, 0);
	count_slice(c, event ? event->decided : NULL, (uint64_t)(ctl_mono_usec() - began_usec));
	if (!event) {
		c->decide_void_pos = sch_pos(c->st);
		c->cycles_ended++;
		return;
	}
	ctl_metrics_count_starts(c, event->decided);
	/* The next slice tells from the log position whether anything else has happened. */
	if (event->decided->cursor_out)
		ctl_propose_flush(c, true);
	ctl_propose_own(c, event);
	ctl_propose_flush(c, true);
}

bool ctl_wants_decide(const struct ctl *c)
{
	return c->decide_void_pos != sch_pos(c->st) && sch_wants_decide(c->st);
}

const char *ctl_decide_obstacle(const struct ctl *c)
{
	if (c->suspect)
		return "the controllers' states differ";
	if (should_wait_for_time(c))
		return "no node has confirmed the time since the controllers started";
	if (ctl_split_is_under_way())
		return "a request for many jobs is only partly logged";
	if (ctl_id_skip_is_due())
		return "the follow-up of a restore is unfinished";
	if (ctl_generation_awaits_witness(c))
		return "no node has confirmed that the log is current";
	return NULL;
}

void ctl_decide(struct ctl *c)
{
	if (!c->leader_ready || c->decided_in_flight || !sch_founded(c->st) || (c->batch && c->batch->has_decided))
		return;
	if (c->opt.no_scheduling || !ctl_wants_decide(c) || ctl_decide_obstacle(c))
		return;
	static uint64_t put_off_in;
	if (!ctl_should_put_off(c, &put_off_in))
		decide_slice(c);
}

static bool needs_tick(struct ctl *c, int64_t due_usec)
{
	return due_usec > sch_cluster(c->st)->last_tick_usec && ctl_stamp(c) >= due_usec;
}

void ctl_due(struct ctl *c, int64_t purge_due_usec)
{
	Mu__Event event = MU__EVENT__INIT;
	Mu__Tick tick = MU__TICK__INIT;

	if (!c->leader_ready || c->tick_in_flight || c->in_flight >= CTL_IN_FLIGHT || !sch_founded(c->st))
		return;
	if (!needs_tick(c, sch_due_usec(c->st)) && !needs_tick(c, purge_due_usec))
		return;
	event.kind_case = MU__EVENT__KIND_TICK;
	event.tick = &tick;
	ctl_propose_own(c, &event);
	ctl_propose_flush(c, true);
	c->tick_in_flight = true;
}
