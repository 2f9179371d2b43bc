/* sched/job/replica_report.h: applies what nodes report about replicas, and the silence of those nodes. */
#ifndef SCHED_JOB_REPLICA_REPORT_H
#define SCHED_JOB_REPLICA_REPORT_H

#include "sched/record/state.h"

static inline bool sch__is_about_replica(const Mu__StepsReported *report)
{
	return report->ready_port || report->lapse || report->has_load_milli || report->is_drained;
}

/* REPORT is from node N, which is one of J's. Does nothing unless J is a running replica. */
void sch__replica_reported(struct sch_ev *ev, struct sch_job *j, const struct sch_node *n,
			   const Mu__StepsReported *report);

#endif
