/* sched/node/gpu_fault_row.c: see gpu_fault_row.h. */
#include "sched/node/gpu_fault_row.h"

#include "sched/node/transition.h"

void sch__gpu_review_at(struct sch_state *st, int64_t usec)
{
	int64_t due_usec = (usec + SCH_USEC - 1) / SCH_USEC * SCH_USEC;

	if (!st->cluster->gpu_review_usec || due_usec < st->cluster->gpu_review_usec)
		SCH_SET(st->cluster, gpu_review_usec, due_usec);
}

void sch__gpu_fault_set(struct sch_ev *ev, struct sch_node *n, const char *fault, uint32_t job, uint32_t uid)
{
	Mu__NodeRow *row = n->row;

	if (!row->gpu_fault || row->fault_is_of_link) {
		SCH_SET(row, fault_is_of_link, false);
		sch__replace(&row->fault_condition, NULL);
		sch__replace(&row->gpu_fault, fault);
		SCH_SET(row, gpu_fault_usec, ev->now);
		SCH_SET(row, gpu_fault_is_common, false);
		SCH_SET(row, gpu_fault_job, sch__since(ev->st, SCH_LEVEL_GPU_OVERRIDES) ? job : 0);
		SCH_SET(row, gpu_fault_uid, row->gpu_fault_job ? uid : 0);
	}
	SCH_SET(row, gpu_runs_judged, false);
	sch__node_changed(ev->st, n);
	sch__gpu_review_at(ev->st, ev->now);
}

void sch__link_fault_set(struct sch_ev *ev, struct sch_node *n, const char *condition, const char *fault)
{
	if (!n->row->gpu_fault) {
		sch__gpu_fault_set(ev, n, fault, 0, 0);
		SCH_SET(n->row, fault_is_of_link, true);
		SCH_SET(n->row, gpu_runs_judged, true); /* A link ends no run. */
	}
	if (!n->row->fault_is_of_link)
		return;
	/* An outage or MusterDrainPercent can put off the drain until the links have another condition. */
	sch__replace(&n->row->gpu_fault, fault);
	sch__replace(&n->row->fault_condition, condition);
}

void sch__gpu_fault_clear(struct sch_ev *ev, struct sch_node *n)
{
	SCH_SET(n->row, fault_is_of_link, false);
	sch__replace(&n->row->fault_condition, NULL);
	sch__replace(&n->row->gpu_fault, NULL);
	SCH_SET(n->row, gpu_fault_usec, 0);
	SCH_SET(n->row, gpu_fault_job, 0);
	SCH_SET(n->row, gpu_fault_uid, 0);
	SCH_SET(n->row, gpu_fault_is_common, false);
	SCH_SET(n->row, gpu_runs_judged, false);
	sch__node_changed(ev->st, n);
}
