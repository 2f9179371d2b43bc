/* sched/record/gpu_record.h: stores the GPU use that the nodes of a run have reported. */
#ifndef SCHED_RECORD_GPU_RECORD_H
#define SCHED_RECORD_GPU_RECORD_H

#include "sched/record/state.h"

/* NODE's last report, or NULL. */
const Mu__NodeGpuUsage *sch__gpu_record(const struct sch_run *run, const char *node);
/* Stores a copy of USAGE, which names its node, in place of that node's earlier one. */
void sch__gpu_record_put(struct sch_state *st, struct sch_run *run, const Mu__NodeGpuUsage *usage);
void sch__gpu_records_free(struct sch_state *st, struct sch_run *run);

/* Whether A has whole GPUs. */
bool sch__alloc_has_gpus(const struct sch_alloc *a);

#endif
