/* sched/fault/drain.c: see drain.h. */
#include "sched/fault/drain.h"

#include "proto/config/conf.h"
#include "sched/drain_status.h"
#include "sched/fault/abandoned.h"
#include "sched/node/reason.h"
#include "sched/node/transition.h"
#include "sched/state/cluster.h"
#include "sched/state/conditions.h"
#include "sched/state/digest.h"
#include "sched/state/suspects.h"

enum {
	USER_WINDOW_SEC = 24 * 3600,
	ALERT_SEC = 600,
	FAILED_JOBS_TO_WARN = 3,
	SMALL_PARTITION_NODES = 3,
};

static bool is_auto_drained(const Mu__NodeRow *row)
{
	return row->flags & NODE_FLAG_DRAIN && row->auto_drain_usec;
}

/* The drain of an ASAP request ends with the reboot or power-down, a rest ends by itself, and the drain of an invalid node
 * ends with its next valid registration. */
static bool stays_drained(const struct sch_state *st, const Mu__NodeRow *row)
{
	if (row->flags & NODE_FLAG_INVALID_REG && sch__reason_is_invalid(row) &&
	    sch__since(st, SCH_LEVEL_NODE_VERDICTS))
		return false;
	return row->flags & NODE_FLAG_DRAIN && !(row->power_marks & MU_POWER_DRAINED) && !row->resting;
}

static void clear_auto_drain(Mu__NodeRow *row)
{
	if (row->resting)
		SCH_SET(row, resume_usec, 0);
	SCH_SET(row, resting, false);
	SCH_SET(row, auto_drain_usec, 0);
	SCH_SET(row, auto_drain_uid, 0);
	SCH_SET(row, auto_drain_cause, MU__DRAIN_CAUSE__DRAIN_OTHER);
	sch__replace(&row->drained_for, NULL);
}

void sch__drain_set_withheld(struct sch_state *st, struct sch_node *n, int64_t usec, uint32_t job)
{
	SCH_SET(n->row, drain_withheld_usec, usec);
	SCH_SET(n->row, drain_withheld_job, job);
	sch__node_index_drain(st, n);
	sch__touch(st, &n->rec);
}

void sch__node_drain(struct sch_ev *ev, struct sch_node *n, const char *reason)
{
	if (stays_drained(ev->st, n->row))
		return;
	if (n->row->power_marks & MU_POWER_DRAINED)
		sch__power_mark(n, 0, MU_POWER_DRAINED);
	clear_auto_drain(n->row);
	sch__drain_set_withheld(ev->st, n, 0, 0);
	n->row->flags |= NODE_FLAG_DRAIN;
	sch__reason_set(ev->st, n->row, MU__REASON_KIND__OTHER, reason, "slurm");
	if (sch__since(ev->st, SCH_LEVEL_BLAME))
		SCH_SET(n->row, auto_drain_usec, ev->now);
	sch__node_changed(ev->st, n);
}

static uint32_t share_of(int64_t percent, uint32_t nodes, uint32_t least)
{
	uint32_t share = (uint32_t)(nodes * percent / 100);

	return share > least ? share : least;
}

static uint32_t cluster_limit(const struct sch_state *st)
{
	return share_of(mu_conf_MusterDrainPercent(sch__conf(st)), st->node_count, 2);
}

bool sch__drain_has_room(const struct sch_state *st)
{
	uint32_t all = 0;

	for (uint32_t rank = mu_bits_next(&st->auto_drained, 0); rank != UINT32_MAX;
	     rank = mu_bits_next(&st->auto_drained, rank + 1))
		all += is_auto_drained(st->by_rank[rank]->row);
	return all < cluster_limit(st);
}

static enum sch_drain_result check_limits(const struct sch_state *st, int64_t now, const struct sch_job *j,
					  const struct sch_drain *drain)
{
	if (drain->passes_user_limit && drain->passes_cluster_limit)
		return SCH_DRAINED;
	const struct sch_part *part = sch__part(st, sch__text(j->partition));
	uint32_t nodes = part ? part->row->total_nodes : st->node_count, all = 0, own = 0;

	for (uint32_t rank = mu_bits_next(&st->auto_drained, 0); rank != UINT32_MAX;
	     rank = mu_bits_next(&st->auto_drained, rank + 1)) {
		const Mu__NodeRow *row = st->by_rank[rank]->row;

		if (!is_auto_drained(row))
			continue;
		all++;
		/* By default no limit applies to such drains, so they must not use up a user's share for others. */
		if (row->auto_drain_cause != MU__DRAIN_CAUSE__DRAIN_OTHER &&
		    drain->cause == MU__DRAIN_CAUSE__DRAIN_OTHER)
			continue;
		own += row->has_auto_drain_uid && row->auto_drain_uid == j->who->uid &&
		       now - row->auto_drain_usec < USER_WINDOW_SEC * SCH_USEC &&
		       (!part || mu_bits_test(&part->nodes, rank));
	}
	if (!drain->passes_user_limit && own >= share_of(mu_conf_MusterDrainUserPercent(sch__conf(st)), nodes,
							 nodes > SMALL_PARTITION_NODES ? 2 : 1))
		return SCH_DRAIN_USER_LIMIT;
	return !drain->passes_cluster_limit && all >= cluster_limit(st) ? SCH_DRAIN_LIMIT : SCH_DRAINED;
}

enum sch_drain_result sch__drain_foresee(const struct sch_state *st, const struct sch_node *n,
					 const struct sch_job *j, const struct sch_drain *drain)
{
	if (n->row->resting || stays_drained(st, n->row))
		return SCH_DRAINED;
	return check_limits(st, st->cluster->now_usec, j, drain);
}

enum sch_drain_result sch__drain_within_limits(struct sch_ev *ev, struct sch_node *n, const struct sch_job *j,
					       const struct sch_drain *drain)
{
	Mu__NodeRow *row = n->row;
	bool is_temporary = drain->until_usec || drain->ends_with_job;
	bool is_out = row->flags & (NODE_FLAG_DRAIN | NODE_FLAG_FAIL) || row->base_state == NODE_DOWN;
	/* From feature version 6 a rest gives way to a later one. */
	bool is_later = drain->ends_with_job || (row->resume_usec && drain->until_usec > row->resume_usec);
	bool may_extend = row->resting && is_later && row->base_state != NODE_DOWN &&
			  sch__since(ev->st, SCH_LEVEL_NODE_RULES);
	/* The drain for a condition ends with a passed test. The verdict of that test's Prolog or Epilog must not. */
	bool replaces_drain = j->is_node_test && !is_temporary &&
			      drain->cause != MU__DRAIN_CAUSE__DRAIN_OTHER && sch__drained_for(row);

	if (replaces_drain)
		row->flags &= ~(uint32_t)NODE_FLAG_DRAIN;
	if (is_temporary ? is_out && !may_extend : stays_drained(ev->st, row))
		return SCH_DRAINED;
	enum sch_drain_result result =
	    row->resting || replaces_drain ? SCH_DRAINED : check_limits(ev->st, ev->now, j, drain);

	if (result != SCH_DRAINED) {
		sch__drain_set_withheld(ev->st, n, ev->now, j->id);
		return result;
	}
	sch__node_drain(ev, n, drain->reason);
	row->has_auto_drain_uid = true;
	row->auto_drain_uid = j->who->uid;
	SCH_SET(row, auto_drain_cause, drain->cause);
	if (is_temporary) {
		SCH_SET(row, resting, true);
		SCH_SET(row, resume_usec, drain->until_usec);
		sch__node_changed(ev->st, n);
	}
	return SCH_DRAINED;
}

static bool holds_ended_run(const struct sch_node *n)
{
	if (n->test.job && !sch__lives(n->test.job))
		return true;
	for (uint32_t i = 0; i < n->hold_count; i++) {
		const struct sch_job *j = n->hold[i].job;
		bool runs = j->state == JOB_RUNNING || j->state == JOB_SUSPENDED;

		if (!runs || n->hold[i].attempt != j->attempt || n->hold[i].leaving)
			return true;
	}
	return false;
}

void sch__survivors_review(struct sch_state *st, struct sch_node *n)
{
	if (!n->row->survivors || holds_ended_run(n))
		return;
	sch__replace(&n->row->survivors, NULL);
	sch__touch(st, &n->rec);
}

void sch__drains_review(struct sch_ev *ev)
{
	struct sch_state *st = ev->st;

	if (!sch__since(st, SCH_LEVEL_EVIDENCE))
		return;
	for (uint32_t rank = mu_bits_next(&st->auto_drained, 0); rank != UINT32_MAX;
	     rank = mu_bits_next(&st->auto_drained, rank + 1)) {
		struct sch_node *n = st->by_rank[rank];

		if (n->row->resting && !n->row->resume_usec && !holds_ended_run(n))
			sch__rest_end(ev, n);
	}
}

void sch__drain_take_over(struct sch_ev *ev, struct sch_node *n)
{
	struct sch_state *st = ev->st;

	/* There is room below the limits again, so the next failure of these nodes drains them. */
	for (uint32_t rank = mu_bits_next(&st->drain_withheld, 0);
	     is_auto_drained(n->row) && rank != UINT32_MAX;
	     rank = mu_bits_next(&st->drain_withheld, rank + 1))
		sch__drain_set_withheld(st, st->by_rank[rank], 0, 0);
	sch__drain_set_withheld(st, n, 0, 0);
	sch__suspect_clear(st, n);
	clear_auto_drain(n->row);
	SCH_SET(n->row, failure_usec, 0);
}

void sch__rest_end(struct sch_ev *ev, struct sch_node *n)
{
	Mu__NodeRow *row = n->row;
	bool is_invalid = row->flags & NODE_FLAG_INVALID_REG;
	bool has_own_reason = row->reason_usec == row->auto_drain_usec && row->base_state != NODE_DOWN;

	if (row->power_marks & MU_POWER_DRAINED && sch__since(ev->st, SCH_LEVEL_NODE_VERDICTS))
		has_own_reason = false; /* It stays drained for its reboot or power-down. */
	else if (!is_invalid)
		row->flags &= ~(uint32_t)NODE_FLAG_DRAIN;
	if (has_own_reason && is_invalid && sch__since(ev->st, SCH_LEVEL_NODE_RULES))
		sch__reason_set(ev->st, row, MU__REASON_KIND__INVALID,
				"Low resources: less hardware than configured", "slurm");
	else if (has_own_reason)
		sch__reason_set(ev->st, row, MU__REASON_KIND__OTHER, NULL, NULL);
	clear_auto_drain(row);
	if (!sch__since(ev->st, SCH_LEVEL_NODE_RULES))
		SCH_SET(row, failure_usec, ev->now); /* The series goes on if the next launch fails too. */
	sch__node_changed(ev->st, n);
	sch__wake(ev->st);
}

void sch__rest_withhold(struct sch_ev *ev, struct sch_node *n, const struct sch_job *j)
{
	sch__rest_end(ev, n);
	sch__drain_set_withheld(ev->st, n, ev->now, j->id);
}

/* Whether ROW's drain was withheld lately, and would be again. Of a job that is gone the user is not known. */
static bool is_still_withheld(const struct sch_state *st, const Mu__NodeRow *row)
{
	int64_t now = st->cluster->now_usec;

	if (!row->drain_withheld_usec || now - row->drain_withheld_usec >= ALERT_SEC * SCH_USEC)
		return false;
	const struct sch_job *j = sch__job(st, row->drain_withheld_job);
	/* With this cause, all of the user's drains count. */
	struct sch_drain drain = {.cause = MU__DRAIN_CAUSE__DRAIN_PROLOG};

	if (j)
		return check_limits(st, now, j, &drain) != SCH_DRAINED;
	return mu_bits_next(&st->auto_drained, 0) != UINT32_MAX;
}

struct sch_drain_status sch_drain_status(const struct sch_state *st)
{
	struct sch_drain_status status = {.nodes = st->node_count};

	for (uint32_t i = 0; i < st->node_count; i++) {
		const Mu__NodeRow *row = st->node[i]->row;

		status.drained += is_auto_drained(row);
		if (is_auto_drained(row) && (row->auto_drain_cause == MU__DRAIN_CAUSE__DRAIN_PROLOG ||
					     row->auto_drain_cause == MU__DRAIN_CAUSE__DRAIN_EPILOG)) {
			status.by_programs++;
			status.by_programs_node = row->name;
		}
		if (is_auto_drained(row) && row->resting) {
			status.temporary++;
			status.temporary_node = row->name;
		}
		/* Below feature version 6, a job or two that fail without evidence are no cause for a warning. */
		bool is_notable =
		    row->failures || row->drain_withheld_usec || row->n_failed_job >= FAILED_JOBS_TO_WARN;
		uint32_t job = row->suspect_job;

		if (!job && row->n_failed_job && is_notable)
			job = row->failed_job[row->n_failed_job - 1];
		if (job && st->node[i]->usable) {
			status.suspect++;
			status.suspect_node = row->name;
			status.suspect_job = job;
		}
		const struct sch_job *gone = st->node[i]->usable ? sch__abandoned_by(st->node[i]) : NULL;

		if (gone && (!status.abandoned_job || gone->id < status.abandoned_job)) {
			status.abandoned_node = row->name;
			status.abandoned_job = gone->id;
		}
		if (is_still_withheld(st, row)) {
			status.withheld++;
			status.node = row->name;
			status.job = row->drain_withheld_job;
		}
	}
	return status;
}
