/* sched/explain/reservation_size.h: whether a job is too large for its reservation of single GPUs. */
#ifndef SCHED_EXPLAIN_RESERVATION_SIZE_H
#define SCHED_EXPLAIN_RESERVATION_SIZE_H

#include "sched/select/availability.h"

/* "gpu" or "cpu" if RESV has too few of those for a job that needs LEAST, in all or on each node; else NULL. */
const char *sch__reservation_lacks(const struct sch_resv *resv, const struct sch_minimum *least);

#endif
