/* sched/state/idle_rule.h: which jobs IdleGpuTime applies to, and with what times. */
#ifndef SCHED_STATE_IDLE_RULE_H
#define SCHED_STATE_IDLE_RULE_H

#include "sched/record/state.h"

/* For how long the GPUs of J may be idle; 0: without a limit. The first of its QOS, its
 * partition's QOS and its partition that sets a time decides. All components have the longest time of those with GPUs. */
uint32_t sch__idle_gpu_time_sec(const struct sch_state *st, const struct sch_job *j);
/* MusterIdleGpuMode=report */
bool sch__idle_gpus_report_only(const struct sch_state *st);
/* For the node of A, which J holds. From ARENA; NULL if the node has nothing to do. */
Mu__IdleGpuOrder *sch__idle_gpu_order(const struct sch_state *st, const struct sch_job *j,
				      const struct sch_alloc *a, struct mu_arena *arena);

#endif
