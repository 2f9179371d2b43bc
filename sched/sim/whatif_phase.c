/* sched/sim/whatif_phase.c: see whatif_phase.h. */
#include "sched/sim/whatif_phase.h"

#include "proto/base/min_max.h"
#include "proto/value/states.h"

void sch_whatif_phase_add(struct sch_whatif_phases *list, int64_t submit_usec, struct sch_whatif_phase phase,
			  struct mu_arena *arena)
{
	if (!list->first) {
		struct sch_whatif_phase pending = {.from_usec = submit_usec, .state = JOB_PENDING};

		list->first = list->last = mu_arena_dup(arena, &pending, sizeof pending);
	}
	struct sch_whatif_phase *last = list->last;

	if (last->state == phase.state && last->cpus == phase.cpus && last->gpus == phase.gpus)
		return;
	phase.from_usec = MU_MAX(phase.from_usec, last->from_usec);
	list->last = last->next = mu_arena_dup(arena, &phase, sizeof phase);
}
