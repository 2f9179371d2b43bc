/* sched/explain/kept_for_quota.c: see kept_for_quota.h. */
#include "sched/explain/kept_for_quota.h"

#include "sched/backfill/kept_places.h"
#include "sched/backfill/preview.h"
#include "sched/backfill/setup.h"

struct sch_list sch__places_kept_from(const struct sch_state *st, const struct sch_job *job,
				      const struct sch_part *part, struct mu_arena *arena)
{
	struct sch_cycle c;

	if (!sch__keeps_places(st) || !(st->ending.count || st->begins.count))
		return (struct sch_list){0};
	sch__preview_open(&c, st, arena);
	struct sch_list places = sch__keep_places_from(&c, job, part);

	sch__cycle_close(&c);
	return places;
}

void sch__kept_place_nodes(const struct sch_plan *place, struct mu_bits *nodes)
{
	for (uint32_t i = 0; i < place->count; i++)
		mu_bits_set(nodes, place->pick[i].node->rank);
}
