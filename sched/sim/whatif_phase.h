/* sched/sim/whatif_phase.h: the states through which a job goes in one history of a what-if. Charts are made of these. */
#ifndef SCHED_SIM_WHATIF_PHASE_H
#define SCHED_SIM_WHATIF_PHASE_H

#include <stdint.h>

#include "proto/base/arena.h"

/* It lasts until the next one begins. */
struct sch_whatif_phase {
	int64_t from_usec;
	uint32_t state;
	uint32_t cpus, gpus; /* 0 unless the job runs */
	struct sch_whatif_phase *next;
};

/* Zero-initialize. */
struct sch_whatif_phases {
	struct sch_whatif_phase *first, *last;
};

/* Appends PHASE, unless it only continues the last one. Every job begins as pending, at SUBMIT_USEC. */
void sch_whatif_phase_add(struct sch_whatif_phases *list, int64_t submit_usec, struct sch_whatif_phase phase,
			  struct mu_arena *arena);

#endif
