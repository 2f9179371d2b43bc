/* sched/fault/released/trials.h: the nodes on which a job has failed since it last worked.
 *
 * The job keeps this list itself, because hours in the queue can lie between two of its failures. */
#ifndef SCHED_FAULT_RELEASED_TRIALS_H
#define SCHED_FAULT_RELEASED_TRIALS_H

#include "sched/fault/released/node_rules.h"
#include "sched/record/state.h"

enum { SCH_TRIALS_MAX = 8 };

/* Adds N to the list of J, which has run. False if it was there already. The oldest makes room. */
bool sch__trial_add(struct sch_ev *ev, struct sch_job *j, const struct sch_node *n,
		    enum sch_evidence evidence);
/* Removes the trials whose positions are the bits of MASK. */
void sch__trials_remove(struct sch_ev *ev, struct sch_job *j, uint32_t mask);
/* Sets the ranks of the nodes on which J has failed with EVIDENCE in NODES. */
void sch__trial_nodes(const struct sch_state *st, const struct sch_job *j, enum sch_evidence evidence,
		      struct mu_bits *nodes);

/* Whether J could run in its partition without the nodes EXCLUDED, once the other jobs and the rests have ended. */
bool sch__runs_without(struct sch_ev *ev, const struct sch_job *j, const struct mu_bits *excluded);

#endif
