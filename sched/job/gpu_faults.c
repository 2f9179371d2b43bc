/* sched/job/gpu_faults.c: see gpu_faults.h. */
#include "sched/job/gpu_faults.h"

#include "proto/config/keys.h"
#include "proto/value/condition.h"
#include "proto/value/power.h"
#include "sched/fault/drain.h"
#include "sched/gpu_status.h"
#include "sched/job/hardware_fault.h"
#include "sched/node/fabric_outage.h"
#include "sched/node/gpu_fault_row.h"
#include "sched/node/power_request.h"
#include "sched/node/reason.h"
#include "sched/node/transition.h"
#include "sched/record/intern.h"
#include "sched/state/conditions.h"
#include "sched/state/digest.h"
#include "sched/state/gpu_hold.h"
#include "sched/state/room.h"
#include "sched/state/work.h"

enum {
	END_AFTER_SEC = 3,   /* agents check the GPUs that jobs use every second */
	DRAIN_AFTER_SEC = 60 /* and the others twice a minute */
};

static void note_waiting_jobs(struct sch_ev *ev, const struct sch_node *n, const Mu__NodeRegistered *r)
{
	for (size_t i = 0; n->row->gpu_wait && i < r->n_held; i++) {
		struct sch_job *j = r->held[i]->awaits_gpus ? sch__job(ev->st, r->held[i]->job) : NULL;

		if (!j || !sch__lives(j) || j->attempt != r->held[i]->attempt ||
		    !sch__alloc_on(j, j->attempt, n))
			continue;
		sch__str_set(ev->st, &j->run->note,
			     mu_arena_printf(ev->arena, "node %s delayed the start: %s", n->row->name,
					     n->row->gpu_wait));
		sch__touch(ev->st, &j->rec);
	}
}

static void set_conditions(struct sch_ev *ev, struct sch_node *n, Mu__NodeCondition *const *list,
			   size_t count)
{
	bool had_fabric_condition = sch__condition_of(n->row, MU__CONDITION_KIND__CONDITION_FABRIC) != NULL;

	sch__conditions_set(ev, n->row, list, count);
	sch__fabric_outage_follow(ev, n, had_fabric_condition);
}

/* WAS_LASTING: the previous registration had a lasting condition of a link. */
static void note_link_fault(struct sch_ev *ev, struct sch_node *n, bool was_lasting)
{
	const Mu__NodeCondition *lasting = sch__lasting_link_condition(n->row);

	if (!lasting || sch__drained_for(n->row))
		return;
	if (n->row->fault_is_of_link && n->row->gpu_fault_is_common && !was_lasting)
		sch__gpu_fault_clear(ev, n);
	/* Unless a GPU has a condition too, the wait is about the links, and also has the remedy. */
	bool has_own_wait = n->row->gpu_wait && !sch__condition_of(n->row, MU__CONDITION_KIND__CONDITION_GPU);

	sch__link_fault_set(ev, n, lasting->name,
			    has_own_wait ? n->row->gpu_wait : mu_condition_text(lasting, ev->arena));
}

/* The condition may be over when its fault drains the node. */
static void name_fault(Mu__NodeRow *row)
{
	const Mu__NodeCondition *cause = sch__lasting_condition(row);

	if (row->gpu_fault && !row->fault_condition && cause)
		sch__replace(&row->fault_condition, cause->name);
}

/* Drops what N has reported of its GPUs and links. Its agent reports what is left once it has followed the resume. */
static void forget_conditions(struct sch_ev *ev, struct sch_node *n)
{
	Mu__NodeRow *row = n->row;

	for (size_t g = 0; g < row->n_gres; g++)
		for (size_t u = 0; u < row->gres[g]->n_unit; u++)
			sch__replace(&row->gres[g]->unit[u]->fault, NULL);
	sch__replace(&row->gpu_wait, NULL);
	SCH_SET(row, gpu_wait_usec, 0);
	SCH_SET(row, gpu_wait_drains, false);
	set_conditions(ev, n, NULL, 0);
	sch__gpu_fault_clear(ev, n);
}

void sch__gpus_registered(struct sch_ev *ev, struct sch_node *n, const Mu__NodeRegistered *r,
			  const char *broken, bool was_faulty)
{
	Mu__NodeRow *row = n->row;
	const char *wait =
	    sch__same(r->gpu_wait, NULL) ? NULL : mu_arena_printf(ev->arena, "%.300s", r->gpu_wait);
	bool drains = wait && r->gpu_wait_drains, drained_before = row->gpu_wait_drains;
	bool link_was_lasting = sch__lasting_link_condition(row) != NULL;

	if (r->has_seen_pos && r->seen_pos < row->gpu_resume_pos) {
		forget_conditions(ev, n);
		return;
	}
	SCH_SET(row, gpu_resume_pos, 0);
	if (!wait || !row->gpu_wait)
		SCH_SET(row, gpu_wait_usec, wait ? ev->now : 0);
	sch__replace(&row->gpu_wait, wait);
	SCH_SET(row, gpu_wait_drains, drains);
	set_conditions(ev, n, r->condition, r->n_condition);
	note_waiting_jobs(ev, n, r);
	/* After a common fault has ended, the next one has its own start time and is judged again. */
	if (row->gpu_fault_is_common && !was_faulty && (broken || drains))
		sch__gpu_fault_clear(ev, n);
	if (broken) {
		sch__gpu_fault_set(ev, n, broken, r->gpu_fault_job, r->gpu_fault_uid);
		sch__gpu_faults_registered(ev, n, false);
	} else if (drains && !drained_before) {
		sch__gpu_fault_set(ev, n, wait, r->gpu_fault_job, r->gpu_fault_uid);
	} else if (row->gpu_fault) {
		sch__gpu_review_at(ev->st, ev->now);
	}
	note_link_fault(ev, n, link_was_lasting);
	name_fault(row);
	sch__node_changed(ev->st, n);
}

bool sch__gpus_are_overruled(const struct sch_state *st, const Mu__NodeUpdate *u)
{
	return sch__since(st, SCH_LEVEL_GPU_OVERRIDES) && u->state && mu_list_has("RESUME", u->state) &&
	       u->by_hand;
}

void sch__gpus_overrule(struct sch_ev *ev, struct sch_node *n)
{
	if (!n->row->gpu_wait && !sch__gpu_fault_lasts(n->row))
		return;
	forget_conditions(ev, n);
	SCH_SET(n->row, gpu_resume_pos, ev->at->pos);
}

void sch__gpu_fault_follow_update(struct sch_ev *ev, struct sch_node *n, bool resumed)
{
	if (!n->row->gpu_fault)
		return;
	if (resumed && !sch__gpu_fault_lasts(n->row))
		sch__gpu_fault_clear(ev, n);
	else
		sch__gpu_review_at(ev->st, ev->now);
}

/* ---- the review ---- */

/* As with silent nodes, those that are out of service and have no jobs say nothing about the rest. */
static bool counts(const struct sch_node *n)
{
	const Mu__NodeRow *row = n->row;

	return n->gpus && row->base_state == NODE_IDLE && !(row->flags & MU_NODE_OFF) &&
	       (n->hold_count || !(row->flags & (NODE_FLAG_DRAIN | NODE_FLAG_FAIL)));
}

static bool is_most(uint32_t part, uint32_t all)
{
	return part >= 2 && part > all / 2;
}

static bool faults_are_common(const struct sch_state *st)
{
	uint32_t all = 0, faulty = 0;

	for (uint32_t i = 0; i < st->node_count; i++) {
		if (!counts(st->node[i]))
			continue;
		all++;
		faulty += st->node[i]->row->gpu_fault && !st->node[i]->row->fault_is_of_link;
	}
	return is_most(faulty, all) && mu_conf_MusterOutageHold(sch__conf(st));
}

/* Whether SEC have passed since the fault of N. If not, there is a review when they have. */
static bool has_lasted(struct sch_ev *ev, const struct sch_node *n, int64_t sec)
{
	int64_t usec = n->row->gpu_fault_usec + sec * SCH_USEC;

	if (usec > ev->now)
		sch__gpu_review_at(ev->st, usec);
	return usec <= ev->now;
}

/* False if the drain limits prevent it. */
static bool drain(struct sch_ev *ev, struct sch_node *n)
{
	Mu__NodeRow *row = n->row;
	/* The limits need only the user of a job that has been purged, and then apply to the whole cluster. */
	struct sch_person user = {.uid = row->gpu_fault_uid};
	const struct sch_job purged = {.id = row->gpu_fault_job, .who = &user};
	const struct sch_job *j = sch__job(ev->st, row->gpu_fault_job);
	const struct sch_drain lasting = {.reason = row->gpu_fault};
	uint32_t flags = row->flags;

	if (row->fault_is_of_link && !(flags & NODE_FLAG_DRAIN) && !sch__drain_has_room(ev->st)) {
		sch__gpu_review_at(ev->st, ev->now + DRAIN_AFTER_SEC * SCH_USEC);
		return false;
	}
	/* The drain of an invalid node ends with its next valid registration, so this one replaces it. */
	if (row->flags & NODE_FLAG_INVALID_REG && sch__reason_is_invalid(row))
		row->flags &= ~(uint32_t)NODE_FLAG_DRAIN;
	if (!row->gpu_fault_job) {
		sch__node_drain(ev, n, row->gpu_fault);
		return true;
	}
	if (sch__drain_within_limits(ev, n, j ? j : &purged, &lasting) == SCH_DRAINED)
		return true;
	row->flags = flags;
	return false;
}

static void review_node(struct sch_ev *ev, struct sch_node *n, bool is_common)
{
	Mu__NodeRow *row = n->row;

	if (is_common && !row->gpu_fault_is_common) {
		sch__work_spend(ev->st, SCH_COST_CHANGE);
		SCH_SET(row, gpu_fault_is_common, true);
		sch__node_changed(ev->st, n);
	}
	bool keeps_runs = row->gpu_fault_is_common && !(row->flags & NODE_FLAG_FAIL);
	int64_t end_sec = keeps_runs ? mu_conf_MusterOutageHold(sch__conf(ev->st)) : END_AFTER_SEC;

	if (!row->gpu_runs_judged && has_lasted(ev, n, end_sec)) {
		sch__work_spend(ev->st, sch__node_down_cost(n));
		SCH_SET(row, gpu_runs_judged, true);
		sch__touch(ev->st, &n->rec);
		sch__gpu_faults_registered(ev, n, true);
	}
	/* A common fault that is over still counts until then, for the nodes that report it late. */
	if (!has_lasted(ev, n, DRAIN_AFTER_SEC) || (row->gpu_fault_is_common && sch__gpu_fault_lasts(row)))
		return;
	sch__work_spend(ev->st, SCH_COST_CHANGE);
	if (!row->gpu_fault_is_common && !drain(ev, n) && sch__gpu_fault_lasts(row))
		return;
	if (row->auto_drain_usec == ev->now && sch__same(row->reason, row->gpu_fault))
		sch__replace(&row->drained_for, row->fault_condition);
	sch__gpu_fault_clear(ev, n);
}

void sch__gpu_faults_review(struct sch_ev *ev)
{
	struct sch_state *st = ev->st;

	if (!st->cluster->gpu_review_usec || st->cluster->gpu_review_usec > ev->now)
		return;
	SCH_SET(st->cluster, gpu_review_usec, 0);
	if (!sch__fabric_outages_review(ev)) {
		SCH_SET(st->cluster, gpu_review_usec, ev->now);
		return;
	}
	bool gpus_are_common = faults_are_common(st);

	for (uint32_t i = 0; i < st->node_count; i++) {
		const Mu__NodeRow *row = st->node[i]->row;

		if (!row->gpu_fault)
			continue;
		if (!sch__work_left(st)) {
			SCH_SET(st->cluster, gpu_review_usec, ev->now);
			return;
		}
		review_node(ev, st->node[i], row->fault_is_of_link ? row->fabric_outage : gpus_are_common);
	}
}

static bool is_held_only_for_links(const Mu__NodeRow *row)
{
	if (sch__condition_of(row, MU__CONDITION_KIND__CONDITION_GPU) ||
	    (row->gpu_fault && !row->fault_is_of_link))
		return false;
	return row->fault_is_of_link || sch__condition(row);
}

struct sch_gpu_status sch_gpu_status(const struct sch_state *st)
{
	struct sch_gpu_status status = {0};

	for (uint32_t i = 0; i < st->node_count; i++) {
		const Mu__NodeRow *row = st->node[i]->row;

		if (!counts(st->node[i]))
			continue;
		status.nodes++;
		if (!sch__gpu_hold(row) || is_held_only_for_links(row))
			continue;
		status.held++;
		status.node = row->name;
		status.reason = sch__gpu_hold(row);
		if (row->gpu_fault_is_common && !row->gpu_runs_judged)
			status.is_outage = true;
	}
	status.is_outage = status.is_outage || is_most(status.held, status.nodes);
	return status;
}
