/* sched/fault/released/adopt.h: winds up what the rules of this folder have begun, when SCH_LEVEL_NODE_VERDICTS is adopted. */
#ifndef SCHED_FAULT_RELEASED_ADOPT_H
#define SCHED_FAULT_RELEASED_ADOPT_H

#include "sched/record/state.h"

/* Call when the feature version has risen from OLD_LEVEL.
 * A temporary drain for a Prolog or Epilog becomes lasting. The other drains that wait for a time end, and so do all
 * suspicions. Tasks that wait for a verdict keep their result, and SETTLE is called for each. Visits every node. */
void sch__released_faults_end(struct sch_ev *ev, uint32_t old_level,
			      void (*settle)(struct sch_ev *ev, struct sch_job *j));

#endif
