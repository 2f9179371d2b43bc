/* sched/job/hardware_fault.c: see hardware_fault.h. */
#include "sched/job/hardware_fault.h"

#include "proto/config/keys.h"
#include "proto/value/run_xids.h"
#include "sched/fault/drain.h"
#include "sched/fault/node_loss.h"
#include "sched/fault/resume.h"
#include "sched/job/evolve_attempt.h"
#include "sched/node/gpu_fault_row.h"
#include "sched/record/intern.h"
#include "sched/state/inventory.h"
#include "sched/state/recovery.h"
#include "sched/state/room.h"

enum { REPORT_DELAY_SEC = 2 }; /* an epilog's scontrol can overtake the report of the script's end */

static bool has_fault_on(const struct sch_job *j, const struct sch_node *n)
{
	const Mu__RunFault *fault = j->run->recovery.fault;

	return fault && fault->kind != MU__FAULT_KIND__FAULT_HANG && sch__same(fault->node, n->row->name);
}

static void blame_node(struct sch_ev *ev, struct sch_job *j, const struct sch_node *n)
{
	const struct sch_alloc *a = sch__alloc_on(j, j->attempt, n);

	if (!a || sch__is_left(j, a) || !has_fault_on(j, n) || !sch__resume_wanted(ev->st, j))
		return;
	if (sch__resume_is_checking(j)) {
		sch__loss_revise_end(ev, j, a);
	} else if (sch__lives(j) && !sch__spec_open(j->spec, ev->arena)->no_kill) {
		sch__loss_record(ev, j, n);
		sch__job_ending(ev, j, SCH_END_NODE_LOST);
	}
}

void sch__gpu_faults_registered(struct sch_ev *ev, struct sch_node *n, bool ends_runs)
{
	uint32_t count = n->hold_count;
	const struct sch_hold *hold = mu_arena_dup(ev->arena, n->hold, count * sizeof *n->hold);

	for (uint32_t i = 0; i < count; i++) {
		struct sch_job *j = hold[i].job;
		uint32_t gpu = 0;
		const char *fault = sch__inventory_held_fault(j, n, &gpu);

		if (!fault || hold[i].attempt != j->attempt || hold[i].leaving)
			continue;
		sch__fault_note_gpu(ev->st, j, n->row->name, gpu, fault);
		if (ends_runs || sch__resume_is_checking(j))
			blame_node(ev, j, n);
		if (sch__resume_is_checking(j))
			sch__job_settle_all(ev, j);
	}
}

/* Checks run as the daemons' user. A drain by any other operator is manual, and so is one that says so. */
static bool check_may_have_drained(const Mu__Config *config, const struct sch_node *n)
{
	if (n->row->manual_reason_usec && n->row->manual_reason_usec == n->row->reason_usec)
		return false;
	return !n->row->reason_uid || sch__same(n->row->reason_user, mu_conf_SlurmUser(config));
}

/* Such a drain is about the run that the Prolog was for, and says nothing of the node's other jobs. */
static bool prolog_has_drained(const struct sch_node *n)
{
	return n->row->auto_drain_cause == MU__DRAIN_CAUSE__DRAIN_PROLOG;
}

/* Why N was found unfit after J had failed, or NULL. Only a node that is out of service counts, so the limits on
 * automatic drains also bound a job that makes the checks fail. A drain from before the failure explains nothing. */
static const char *failed_check(const struct sch_state *st, const struct sch_job *j, const struct sch_node *n,
				const Mu__AttemptEnded *report)
{
	const Mu__Config *config = sch__conf(st);

	if (j->end_state != JOB_FAILED || report->cause == END_LAUNCH_FAILED ||
	    !(n->row->flags & (NODE_FLAG_DRAIN | NODE_FLAG_FAIL)))
		return NULL;
	if (report->drain && *report->drain)
		return report->drain;
	if (!*mu_conf_Epilog(config) && !*mu_conf_HealthCheckProgram(config))
		return NULL;
	if (sch__resume_is_checking(j) && check_may_have_drained(config, n) && !prolog_has_drained(n) &&
	    n->row->reason_usec >= sch__closed_usec(j) - REPORT_DELAY_SEC * SCH_USEC)
		return n->row->reason;
	return NULL;
}

/* A script can exit with 0 although its srun failed. */
static bool has_failed_on(const struct sch_state *st, struct sch_job *j, const struct sch_node *n)
{
	const struct sch_alloc *a = sch__alloc_on(j, j->attempt, n);

	if (j->end_state == JOB_COMPLETED)
		return a && sch__last_step_failed(st, j, a);
	return j->end_state == JOB_FAILED && !j->run->recovery.unlaunched;
}

static void store_xids(struct sch_ev *ev, struct sch_job *j, const struct sch_node *n,
		       const Mu__RunXids *reported)
{
	Mu__RunXids *xids = j->run->recovery.xids;

	for (size_t i = 0; i < reported->n_xid && i < MU_RUN_XIDS_MAX; i++)
		mu_run_xids_add(&xids, n->row->name, reported->xid[i]->gpu, reported->xid[i]->number,
				ev->arena);
	sch__recovery_set_xids(&j->run->recovery, xids);
}

static void take_gpu_fault(struct sch_ev *ev, struct sch_job *j, struct sch_node *n,
			   const Mu__RunFault *fault, bool drains)
{
	const char *detail =
	    mu_arena_printf(ev->arena, "%.200s", fault->detail ? fault->detail : "unknown fault");

	sch__fault_note_gpu(ev->st, j, n->row->name, fault->gpu, detail);
	if (!drains || !sch__resume_is_checking(j))
		return;
	/* The next run may be placed before the node registers. */
	const char *reason = mu_arena_printf(ev->arena, "gpu %u: %s", fault->gpu, detail);

	if (sch__since(ev->st, SCH_LEVEL_GPU_STATES))
		sch__gpu_fault_set(ev, n, reason, j->id, j->who->uid);
	else
		sch__node_drain(ev, n, reason);
}

void sch__hardware_judge_report(struct sch_ev *ev, struct sch_job *j, struct sch_node *n,
				const Mu__AttemptEnded *report)
{
	if (!sch__since(ev->st, SCH_LEVEL_RESUME) || j->state != JOB_COMPLETING)
		return;
	const char *unfit = failed_check(ev->st, j, n, report);

	if (report->xids && (j->end_state != JOB_COMPLETED || has_failed_on(ev->st, j, n)))
		store_xids(ev, j, n, report->xids);
	if (report->gpu_fault && !has_fault_on(j, n))
		take_gpu_fault(ev, j, n, report->gpu_fault, true);
	else if (report->gpu_error && has_failed_on(ev->st, j, n))
		take_gpu_fault(ev, j, n, report->gpu_error, false);
	else if (report->link_error && has_failed_on(ev->st, j, n))
		sch__fault_note(ev->st, j, MU__FAULT_KIND__FAULT_LINK, n->row->name,
				mu_arena_printf(ev->arena, "%.200s", report->link_error));
	else if (unfit)
		sch__fault_note(ev->st, j, MU__FAULT_KIND__FAULT_HEALTH, n->row->name, unfit);
	blame_node(ev, j, n);
	/* Tasks that are stuck in a GPU's driver survive SIGKILL. The next run does not wait for them. */
	if (sch__resume_is_checking(j) && j->requeue_after && !report->released && report->drain &&
	    !n->usable && report->cause != END_LAUNCH_FAILED)
		sch__job_node_failed(ev, j, n);
}
