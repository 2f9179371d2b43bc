/* sched/sim/sim_int.h: the inside of sim.h. */
#ifndef SCHED_SIM_SIM_INT_H
#define SCHED_SIM_SIM_INT_H

#include "proto/base/credential.h"
#include "sched/sim/sim.h"
#include "sched/record/state.h"

/* An event of KIND without its content, by an operator with CREDENTIAL. */
Mu__Event *sch_sim__event(struct mu_arena *arena, Mu__Event__KindCase kind, enum mu_credential credential);

/* Gives S, whose spec is of a recorded workload, a spec of its own whose dependency names jobs by their ids
 * here. NUMBERS: recorded number -> 1 + index in JOBS. Parents that are not of the workload are left out. */
void sch_sim__parents(const struct sch_state *st, const struct sch_sim_job *jobs,
		      const struct mu_map *numbers, struct mu_arena *arena, Mu__Submitted *s);

#endif
