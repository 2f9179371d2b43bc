/* sched/trace/gpus.h: why a job got these GPUs of its nodes. */
#ifndef SCHED_TRACE_GPUS_H
#define SCHED_TRACE_GPUS_H

#include "sched/backfill/observer.h"
#include "sched/trace/facts.h"

/* Call this from sch_observer.placed. */
void sch__trace_gpus(struct sch_cycle *c, const struct sch_placement *p, struct sch_facts *facts);

#endif
