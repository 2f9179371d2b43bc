/* sched/state/suspects.h: nodes that have failed jobs and may still be in service.
 *
 * Such a node is chosen last, and so are the nodes that a job has tried. Up to feature version 6, a node's row also
 * lists the jobs and arrays that have just failed on it. sched/fault/ decides which nodes are suspect. */
#ifndef SCHED_STATE_SUSPECTS_H
#define SCHED_STATE_SUSPECTS_H

#include "sched/record/state.h"

/* N is suspect at least until UNTIL_USEC. */
void sch__suspect_until(struct sch_state *st, struct sch_node *n, int64_t until_usec);
/* Lists the job or array ID among the failures of N, which is suspect. */
void sch__suspect_avoid(struct sch_node *n, uint32_t id);
/* Both, for J. */
void sch__suspect_add(struct sch_state *st, struct sch_node *n, const struct sch_job *j, int64_t until_usec);
/* Takes back the failure of J on N. A node without other failures is no longer suspect. */
void sch__suspect_withdraw(struct sch_state *st, struct sch_node *n, const struct sch_job *j);
void sch__suspect_clear(struct sch_state *st, struct sch_node *n);

/* Whether J, or a task of its array, is among the failures of N. */
bool sch__failed_on(const struct sch_node *n, const struct sch_job *j);
/* Sets the ranks of the nodes that the job ID has tried, or on which its service has failed, in NODES. */
void sch__tried_nodes(const struct sch_state *st, uint32_t id, struct mu_bits *nodes);
/* The nodes that a job can wait for instead: those in service, and those whose drain ends within minutes. */
void sch__alternative_nodes(const struct sch_state *st, struct mu_bits *ret);

#endif
