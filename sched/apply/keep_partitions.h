/* sched/apply/keep_partitions.h: ReconfigFlags=KeepPartState and KeepPartInfo. */
#ifndef SCHED_APPLY_KEEP_PARTITIONS_H
#define SCHED_APPLY_KEEP_PARTITIONS_H

#include "sched/record/state.h"

/* Gives the partitions of CONFIG, a new and expanded configuration, what its flags keep of those in force.
 * The list and the changed partitions are replaced by copies in the event's arena. */
void sch__keep_partitions(struct sch_ev *ev, Mu__Config *config);

#endif
