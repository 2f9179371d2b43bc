/* sched/job/hardware_fault.h: what a faulty GPU or link, or a failed health check, does to a run. Every job records the
 * fault. One with automatic resume (sched/fault/resume.h) also ends as NODE_FAIL, and is requeued. */
#ifndef SCHED_JOB_HARDWARE_FAULT_H
#define SCHED_JOB_HARDWARE_FAULT_H

#include "sched/record/state.h"

/* N has registered with broken GPUs. Without ENDS_RUNS, only the runs that have failed already are affected. */
void sch__gpu_faults_registered(struct sch_ev *ev, struct sch_node *n, bool ends_runs);

/* N has reported the end of the present run of J, and has been drained if it asked for that. */
void sch__hardware_judge_report(struct sch_ev *ev, struct sch_job *j, struct sch_node *n,
				const Mu__AttemptEnded *report);

#endif
