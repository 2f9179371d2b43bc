/* sched/node/outage.c: see outage.h. */
#include "sched/node/outage.h"

#include "proto/value/handover.h"
#include "proto/value/power.h"
#include "sched/node/timeouts.h"
#include "sched/state/cluster.h"
#include "sched/state/digest.h"
#include "sched/state/idle_mark.h"
#include "sched/state/queue.h"

enum { DAY_SEC = 86400, SUSPECT_GAP_SEC = 14 * DAY_SEC, PURGE_HOLD_SEC = 7 * DAY_SEC };

void sch__outage_note_gap(struct sch_state *st, int64_t before_usec)
{
	int64_t now_usec = st->cluster->now_usec;

	if (now_usec - before_usec > SUSPECT_GAP_SEC * SCH_USEC && sch__since(st, SCH_LEVEL_OUTAGES))
		SCH_SET(st->cluster, purge_from_usec, now_usec + PURGE_HOLD_SEC * SCH_USEC);
}

/* Moves the start of a time-out later, but not into the future. It was last restarted at RESTART_USEC. */
static int64_t postpone(const struct sch_ev *ev, int64_t start_usec, int64_t restart_usec, bool held)
{
	const Mu__TimeoutsExtended *e = ev->event->timeouts_extended;
	int64_t by_usec = e->unheard_usec + (held ? e->held_usec : 0);

	if (start_usec < restart_usec)
		start_usec = restart_usec;
	return by_usec < ev->now - start_usec ? start_usec + by_usec : ev->now;
}

static void extend_node(struct sch_ev *ev, struct sch_node *n)
{
	if (n->silent_key > 0) {
		n->row->heard_usec = postpone(ev, n->row->heard_usec, sch__silence_start(ev->st),
					      n->row->flags & NODE_FLAG_NO_RESPOND);
		sch__node_moments_index(ev->st, n);
		sch__touch(ev->st, &n->rec);
	}
	if (n->row->gpu_fault_usec) {
		n->row->gpu_fault_usec = postpone(ev, n->row->gpu_fault_usec, 0, false);
		sch__touch(ev->st, &n->rec);
	}
	if (n->row->flags & NODE_FLAG_POWERING_UP || n->row->power_marks & MU_POWER_REBOOTING) {
		SCH_SET(n->row, power_usec,
			postpone(ev, n->row->power_usec, ev->st->cluster->leader_since_usec, true));
		sch__touch(ev->st, &n->rec);
	}
}

static void skip_usage(struct sch_ev *ev, struct sch_usage *usage, struct sch_rec *rec)
{
	int64_t step_usec = ev->event->timeouts_extended->step_usec;

	if (!usage->usec || usage->usec > ev->now - step_usec)
		return;
	usage->usec += step_usec;
	sch__touch(ev->st, rec);
}

/* Otherwise the step could use up GrpTRESMins, which ends jobs. */
static void skip_all_usage(struct sch_ev *ev)
{
	struct sch_state *st = ev->st;
	const uint8_t *key = NULL;
	size_t len = 0;

	for (uint32_t i = 0; i < st->accounts.tree_count; i++)
		skip_usage(ev, &st->accounts.tree[i]->usage, &st->accounts.tree[i]->rec);
	for (struct sch_qos *q = mu_map_seek(&st->accounts.qos, NULL, 0, 0, &key, &len); q;
	     q = mu_map_seek(&st->accounts.qos, key, len, 1, &key, &len))
		skip_usage(ev, &q->usage, &q->rec);
}

/* Their run times and planned ends stay what they were. */
static void move_running_jobs(struct sch_ev *ev)
{
	struct sch_state *st = ev->st;
	int64_t step_usec = ev->event->timeouts_extended->step_usec;
	uint64_t id = 0;

	for (struct sch_job *j = mu_map_next_u64(&st->living, 0, &id); j;
	     j = mu_map_next_u64(&st->living, id + 1, &id)) {
		if (j->start_usec > ev->now - step_usec || j->run->suspend_usec > ev->now - step_usec)
			continue;
		sch__due_clear(st, j);
		j->start_usec += step_usec;
		j->run->start_moved_usec += step_usec;
		if (j->run->suspend_usec)
			j->run->suspend_usec += step_usec;
		if (j->run->reclaim.due_usec)
			j->run->reclaim.due_usec += step_usec;
		sch__due_set(st, j);
		sch__touch(st, &j->rec);
	}
	sch__wake(st);
}

/* Jobs that were submitted after a downtime, but before a node confirmed its length, get their true time. */
static void move_submissions(struct sch_ev *ev)
{
	const Mu__TimeoutsExtended *e = ev->event->timeouts_extended;
	struct sch_state *st = ev->st;
	uint64_t id = 0;

	for (struct sch_job *j = sch__job_from(st, 0, &id); j; j = sch__job_from(st, id + 1, &id)) {
		if (j->state != JOB_PENDING || j->attempt || j->submit_usec < e->late_from_usec ||
		    j->submit_usec > ev->now - e->step_usec)
			continue;
		sch__queue_out(st, j);
		j->submit_usec += e->step_usec;
		if (j->eligible_usec && j->eligible_usec < j->submit_usec)
			j->eligible_usec = j->submit_usec;
		sch__queue_in(st, j);
		sch__touch(st, &j->rec);
	}
}

int sch__evolve_timeouts_extended(struct sch_ev *ev)
{
	const Mu__TimeoutsExtended *e = ev->event->timeouts_extended;
	Mu__ClusterRow *cluster = ev->st->cluster;

	if (e->unheard_usec < 0 || e->held_usec < 0 || e->held_usec > INT64_MAX - e->unheard_usec ||
	    e->step_usec < 0 || e->step_usec > ev->now - cluster->clock_steps_usec)
		return mu_fail(&ev->err, MU_EINVAL, "The extension of the time-outs is out of range");
	for (uint32_t i = 0; i < ev->st->node_count; i++)
		extend_node(ev, ev->st->node[i]);
	cluster->heard_usec = postpone(ev, cluster->heard_usec, sch__silence_start(ev->st), false);
	if (e->unheard_usec)
		sch__idle_gpus_forget_all(ev);
	/* Jobs may have ended in time on nodes that could not report it yet. */
	int64_t report_sec = sch__conf(ev->st)->slurmd_timeout_sec / 2 + SCH_BACKSTOP_SEC;

	SCH_SET(cluster, backstop_from_usec, ev->now + report_sec * SCH_USEC);
	if (e->never_passed) {
		skip_all_usage(ev);
		move_running_jobs(ev);
	} else if (e->step_usec) {
		SCH_SET(cluster, clock_steps_usec, cluster->clock_steps_usec + e->step_usec);
		SCH_SET(cluster, clock_stepped_usec, ev->now);
	}
	if (e->late_from_usec)
		move_submissions(ev);
	sch__due_again(ev->st);
	return 0;
}

void sch_node_silence(const struct sch_state *st, struct sch_silence *ret)
{
	*ret = (struct sch_silence){0};
	for (uint32_t i = 0; i < st->node_count; i++) {
		const struct sch_node *n = st->node[i];
		bool silent = n->silent_key && n->row->flags & NODE_FLAG_NO_RESPOND;
		bool is_out =
		    n->row->flags & (NODE_FLAG_DRAIN | NODE_FLAG_FAIL) || mu_node_is_of_slurm(n->row);

		ret->watched += n->silent_key != 0;
		ret->silent += silent;
		if (n->silent_key && (n->hold_count || !is_out)) {
			ret->working++;
			ret->working_silent += silent;
		}
		if (n->row->flags & MU_NODE_OFF) {
			ret->powered_down++;
			continue;
		}
		ret->usable += n->usable;
		ret->unreachable += n->row->boot_id.len && n->row->flags & NODE_FLAG_NO_RESPOND;
	}
}
