/* sched/fault/released/restart.c: see restart.h. */
#include "sched/fault/released/restart.h"

#include "sched/fault/released/blame.h"
#include "sched/fault/end_record.h"
#include "sched/fault/released/evidence.h"
#include "sched/fault/released/trials.h"
#include "sched/state/recovery.h"
#include "sched/state/room.h"

void sch__restart_weigh(struct sch_ev *ev, struct sch_job *j)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits tried = {0};
	enum sch_end_cause cause = sch__end_cause(j);
	bool has_hung = sch__fault_is(j, MU__FAULT_KIND__FAULT_HANG) && j->end_state != JOB_NODE_FAIL;

	if (!sch__since(ev->st, SCH_LEVEL_NODE_RULES) || !j->requeue_after ||
	    (!has_hung && cause != SCH_END_FAILED))
		return;
	const char *name = has_hung ? j->run->recovery.fault->node : sch__first_failed_node(ev, j);

	if (!name && j->run->alloc_count == 1 && !j->het_count)
		name = sch__text(j->run->batch_host);
	struct sch_node *n = name ? sch__node(ev->st, name) : NULL;

	if (!n || !sch__alloc_on(j, j->attempt, n))
		return;
	/* A failure that follows the job acquits the earlier nodes. The next run still prefers another than N. */
	sch__trial_nodes(ev->st, j, SCH_EVIDENCE_RESTART, &tried);
	mu_bits_set(&tried, n->rank);
	if (mu_bits_count(&tried) >= sch__node_rule(SCH_EVIDENCE_RESTART)->nodes) {
		sch__blame_job(ev, j, SCH_EVIDENCE_RESTART);
		sch__trials_remove(ev, j, UINT32_MAX);
	}
	sch__blame_failure(ev, j, n, &(struct sch_failure){.evidence = SCH_EVIDENCE_RESTART});
}
