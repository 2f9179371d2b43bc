/* sched/state/topology.h: interface of topology.c. */
#ifndef SCHED_STATE_TOPOLOGY_H
#define SCHED_STATE_TOPOLOGY_H

#include "sched/record/state.h"

void sch__topology_derive(struct sch_state *st); /* after ranks or the configuration changed */
void sch__topology_free(struct sch_state *st);
/* The topology that P names, or the default one. Never NULL. */
const struct sch_topology *sch__topology(const struct sch_state *st, const struct sch_part *p);
/* Moves N to the switches and blocks of TEXT, or with NULL back to those of the configuration. Returns whether its row
 * has changed; the caller then touches it and restarts the scheduling cycle. */
bool sch__topology_set_node(struct sch_state *st, struct sch_node *n, const char *text);
/* Whether scontrol update may move N to the places of TEXT. */
int sch__topology_check(const struct sch_state *st, const struct sch_node *n, const char *text,
			struct mu_err *err);
/* The reason why N is invalid if it names a topology or unit that does not exist, or NULL. */
const char *sch__topology_unknown(const struct sch_state *st, const struct sch_node *n,
				  struct mu_arena *arena);
/* From when on J takes nodes below any switches; 0: it never minded. */
int64_t sch__switch_moment(const struct sch_state *st, const struct sch_job *j);
void sch__switch_wait_in(struct sch_state *st, struct sch_job *j);
void sch__switch_wait_out(struct sch_state *st, struct sch_job *j);
void sch__switch_waits_end(struct sch_ev *ev); /* those whose moment has come */

#endif
