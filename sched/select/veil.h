/* sched/select/veil.h: interface of veil.c. */
#ifndef SCHED_SELECT_VEIL_H
#define SCHED_SELECT_VEIL_H

#include "sched/select/place.h"
#include "sched/state/resv.h"

struct sch_veil_item {
	struct sch_node *node;
	struct sch_resv_units hidden;
};
struct sch_veil {
	struct sch_overlay *overlay;
	struct mu_arena *arena;
	struct sch_veil_item *item;
	uint32_t count;
};
/* Lets CPUs and GPUs that are kept from a job in IN for the span seem taken, until the veil is off. */
void sch__veil_on(struct sch_veil *v, struct sch_overlay *o, struct mu_arena *arena,
		  const struct sch_resv *in, int64_t from, int64_t until);
void sch__veil_off(struct sch_veil *v);

#endif
