/* sched/repair/record.c: see record.h. */
#include "sched/repair/record.h"

#include "proto/config/repair_settings.h"
#include "proto/value/repair.h"
#include "sched/fault/drain.h"
#include "sched/job/node_test.h"
#include "sched/node/power.h"
#include "sched/node/reason.h"
#include "sched/node/reboot.h"
#include "sched/record/handlers.h"
#include "sched/repair.h"
#include "sched/repair/readiness.h"
#include "sched/state/conditions.h"
#include "sched/state/gpu_hold.h"

/* The drain for a condition shows the progress of its repair. It ends with the repair, unless that was only called off. */
static void follow_own_drain(struct sch_ev *ev, struct sch_node *n)
{
	Mu__NodeRow *row = n->row;
	Mu__NodeRepair__Cause cause = row->repair->cause;
	int64_t since_usec = row->reason_usec;

	if (!sch__drained_for(row) || row->base_state == NODE_DOWN || row->flags & NODE_FLAG_INVALID_REG)
		return;
	if (row->repair->reason) {
		sch__reason_set(ev->st, row, MU__REASON_KIND__OTHER, row->repair->reason, "slurm");
		SCH_SET(row, reason_usec, since_usec);
	} else if (cause == MU_CAUSE(PASSED) || cause == MU_CAUSE(CLEARED)) {
		sch__drain_take_over(ev, n);
		row->flags &= ~(uint32_t)NODE_FLAG_DRAIN;
		sch__node_settle_reason(ev, n);
	}
}

/* NEXT may borrow from the present record. */
static void store(struct sch_ev *ev, struct sch_node *n, const Mu__NodeRepair *next)
{
	Mu__NodeRepair *old = n->row->repair, *record = sch__copy_message(&next->base);

	SCH_SET(record, serial, mu_repair_of(n->row)->serial + 1);
	SCH_SET(record, since_usec, ev->now);
	SCH_SET(record, since_pos, ev->at->pos);
	n->row->repair = record;
	if (old && old->job)
		sch__test_cancel(ev, sch__job(ev->st, old->job), "the node is no longer to be tested");
	if (old)
		mu__node_repair__free_unpacked(old, NULL);
	follow_own_drain(ev, n);
	sch__power_follow_repair(n);
	sch__node_changed(ev->st, n);
}

/* ---- within other events ---- */

static void take_out(struct sch_ev *ev, struct sch_node *n, Mu__NodeRepair__Cause cause, const char *what)
{
	Mu__NodeRepair next;

	if (!sch__repair_next(n->row, cause, &next))
		return;
	if (!next.origin)
		next.origin = (char *)what;
	next.detail = (char *)what;
	next.reason = mu_arena_printf(ev->arena, "%s; %s", next.origin,
				      next.phase == MU_PHASE(RECOVERING) ? "rebooted" : "to be tested");
	if (mu_repair_of(n->row)->phase == MU_PHASE(GIVEN_UP) || next.phase == MU_PHASE(RECOVERING)) {
		SCH_SET(&next, needs_repair, false);
		SCH_SET(&next, tests, 0);
	}
	if (cause == MU_CAUSE(RESUME))
		SCH_SET(&next, tries, 0);
	store(ev, n, &next);
}

void sch__repair_registered(struct sch_ev *ev, struct sch_node *n, bool has_booted, bool was_off)
{
	bool is_given_up = mu_repair_of(n->row)->phase == MU_PHASE(GIVEN_UP);

	if (!sch__since(ev->st, SCH_LEVEL_NODE_REPAIRS))
		return;
	if (!mu_repair_hold(n->row) && !mu_repair_settings(sch__conf(ev->st)).test)
		return;
	/* A node that stays down gets no test, so it still needs a person. */
	if (is_given_up && n->row->base_state == NODE_DOWN)
		return;
	/* Power saving boots nodes all the time, but only a person powers up one that was given up. */
	if (has_booted && (!was_off || is_given_up))
		take_out(ev, n, MU_CAUSE(BOOT), "rebooted");
	if (sch__repair_has_fault(n->row))
		take_out(ev, n, MU_CAUSE(FAULT), sch__gpu_hold(n->row));
}

/* The end of a maintenance is no order to skip the test. */
static bool resume_ends_other_state(const Mu__NodeRow *row)
{
	return sch__repair_is_taken_over(row) || row->base_state == NODE_DOWN;
}

int sch__repair_check_resume(const struct sch_node *n, struct mu_err *err)
{
	if (!n || mu_repair_of(n->row)->phase != MU_PHASE(REPAIRING) || resume_ends_other_state(n->row))
		return 0;
	return mu_fail(err, MU_EINVAL,
		       "MusterNodeRepair is running for node %s, and could disturb jobs there. "
		       "Wait for its end, or kill it on the controller that runs it",
		       n->row->name);
}

void sch__repair_resumed(struct sch_ev *ev, struct sch_node *n)
{
	Mu__NodeRepair next;

	if (n->row->power_marks & (MU_POWER_RUN_SUSPEND | MU_POWER_RUN_RESUME_FAIL))
		return; /* Such programs resume the nodes that they have switched off. */
	if (mu_repair_of(n->row)->phase == MU_PHASE(GIVEN_UP)) {
		if (sch__repair_is_off(n->row)) /* No job can wake it before its test. */
			n->row->flags |= NODE_FLAG_POWER_UP;
		take_out(ev, n, MU_CAUSE(RESUME), "resumed by an operator");
		return;
	}
	if (!mu_repair_hold(n->row) || resume_ends_other_state(n->row) ||
	    !sch__repair_next(n->row, MU_CAUSE(RESUME), &next))
		return;
	next.detail = (char *)"resumed by an operator";
	SCH_SET(&next, tries, 0);
	store(ev, n, &next);
}

/* ---- the leader's steps ---- */

/* Starts the test of STEP, and puts its job into NEXT. False if its nodes are no longer ready for it. */
static bool start_test(struct sch_ev *ev, struct sch_node *n, const Mu__RepairStep *step,
		       Mu__NodeRepair *next)
{
	Mu__JobSpec *spec = step->test->spec;
	struct sch_node *nodes[SCH_TEST_NODES_MAX] = {n, sch__node(ev->st, next->partner)};
	uint32_t count = next->partner ? 2 : 1;
	struct sch_part *part = spec && spec->n_partition == 1 ? sch__part(ev->st, spec->partition[0]) : NULL;
	bool is_valid = part && spec->time_limit_sec > 0 && spec->nodes_min == count && !spec->array &&
			!spec->replicas && !spec->replaces && !spec->dependency && !step->test->moved &&
			!step->test->n_component &&
			step->test->job_key.len <= sizeof(((struct sch_job *)NULL)->job_key);

	if (!is_valid || !sch__repair_may_test(n) || !sch__test_has_room(ev->st))
		return false;
	if (count > 1 && (!nodes[1] || nodes[1] == n || !sch__repair_is_spare(nodes[1])))
		return false;
	SCH_SET(next, job, sch__test_start(ev, step->test, part, nodes, count));
	return true;
}

static void request_reboot(struct sch_ev *ev, struct sch_node *n)
{
	Mu__NodeUpdate update = MU__NODE_UPDATE__INIT;

	sch__reboot_request(ev, n, &update);
	sch__node_changed(ev->st, n);
}

static bool basis_holds(const struct sch_node *n, const Mu__RepairStep *step)
{
	const Mu__NodeRepair *record = mu_repair_of(n->row), *next = step->next;
	bool repairs = next->phase == MU_PHASE(REPAIRING) || next->phase == MU_PHASE(REBOOTING);
	Mu__NodeRepair__Phase to;

	if (step->serial != record->serial || !mu_repair_move(record->phase, next->cause, &to) ||
	    to != next->phase)
		return false;
	return !repairs || sch__repair_may_repair(n);
}

static void apply_step(struct sch_ev *ev, const Mu__RepairStep *step)
{
	struct sch_node *n = sch__node(ev->st, step->node);

	if (!n || !step->next || (step->has_serial && !basis_holds(n, step)))
		return;
	Mu__NodeRepair next = *step->next;

	SCH_SET(&next, job, 0);
	if (step->test && !start_test(ev, n, step, &next))
		return;
	store(ev, n, &next);
	if (next.cause == MU_CAUSE(STUCK))
		sch__test_stuck(ev, n);
	if (next.phase == MU_PHASE(REBOOTING) && sch__reboot_applies(n))
		request_reboot(ev, n);
}

int sch__evolve_repairs_decided(struct sch_ev *ev)
{
	const Mu__RepairsDecided *decided = ev->event->repairs_decided;

	if (decided->n_step > SCH_REPAIR_STEPS_MAX)
		return mu_fail(&ev->err, MU_ELIMIT, "The event has %zu steps; at most %d are allowed",
			       decided->n_step, SCH_REPAIR_STEPS_MAX);
	for (size_t i = 0; i < decided->n_step; i++)
		apply_step(ev, decided->step[i]);
	return 0;
}
