/* sched/job/gpu_idle.h: takes the nodes' reports of GPU use and of the signs of a hang, and acts on them. */
#ifndef SCHED_JOB_GPU_IDLE_H
#define SCHED_JOB_GPU_IDLE_H

#include "sched/job/evolve_attempt.h"

/* USAGE, which may be NULL, is N's report about J's present run. An outdated or oversized one is ignored. */
void sch__gpu_usage_reported(struct sch_ev *ev, struct sch_job *j, const struct sch_node *n,
			     const Mu__NodeGpuUsage *usage);
/* Takes the last report of a node that the current run has given back, if that has energy. USAGE may be NULL. */
void sch__gpu_usage_given_back(struct sch_ev *ev, struct sch_job *j, const struct sch_node *n,
			       const Mu__NodeGpuUsage *usage);

#endif
