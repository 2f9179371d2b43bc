/* sched/select/veil.c: a pass looks through a job's eyes: CPUs and GPUs that reservations keep from it seem taken for as long
 * as it is looked at. */
#include "sched/gres/gpu_index.h"
#include "sched/select/place.h"
#include "sched/select/veil.h"
#include "sched/state/resv_index.h"
#include "sched/state/room.h"
#include "sched/record/state.h"

/* The item of N, which is added if it is new. */
static struct sch_veil_item *item_of(struct sch_veil *v, struct mu_map *by_rank, struct sch_node *n)
{
	struct sch_veil_item *item = mu_map_get_u64(by_rank, n->rank);
	if (item)
		return item;
	item = &v->item[v->count++];
	*item = (struct sch_veil_item){.node = n};
	mu_map_put_u64(by_rank, n->rank, item);
	return item;
}

void sch__veil_on(struct sch_veil *v, struct sch_overlay *o, struct mu_arena *arena,
		  const struct sch_resv *in, int64_t from, int64_t until)
{
	MU_CLEANUP(mu_map_clear) struct mu_map by_rank = {0};
	const struct sch_state *st = o->st;
	*v = (struct sch_veil){.overlay = o, .arena = arena};
	if (!sch__resv_parts(st))
		return;
	const struct sch_resv_entry *entry = sch__resv_index(st)->entry;
	uint32_t count = sch__resvs_before(st, until), most = in ? in->part_count : 0;
	for (uint32_t i = 0; i < count; i++)
		most += entry[i].resv->part_count;
	v->item = mu_arena_reserve(arena, most * sizeof(v->item[0]));
	for (uint32_t i = 0; i < count; i++) {
		const struct sch_resv *r = entry[i].resv;
		if (!r->part_count || !sch__resv_bars(r, in, st->cluster->now_usec, from, until))
			continue;
		for (uint32_t k = 0; k < r->part_count; k++)
			sch__resv_units_add(&item_of(v, &by_rank, r->part[k].node)->hidden, &r->part[k].units);
	}
	for (uint32_t k = 0; in && k < in->part_count; k++)
		sch__resv_own_units(st, in, &in->part[k], &item_of(v, &by_rank, in->part[k].node)->hidden);
	for (struct sch_veil_item *item = v->item; item < v->item + v->count; item++) {
		struct sch_room *room = sch__overlay_own(o, item->node, arena);
		mu_bits_copy(&room->veil, &item->hidden.cpu);
		mu_bits_andnot(&item->hidden.cpu, &room->cpu);
		mu_bits_or(&room->cpu, &item->hidden.cpu);
		sch__hide_gpus(room, item->node, &item->hidden.gpu);
		sch__room_recount(room, item->node);
	}
}

void sch__veil_off(struct sch_veil *v)
{
	for (uint32_t i = 0; i < v->count; i++) {
		struct sch_room *room = sch__overlay_own(v->overlay, v->item[i].node, v->arena);
		mu_bits_andnot(&room->cpu, &v->item[i].hidden.cpu);
		sch__unhide_gpus(room, v->item[i].node, &v->item[i].hidden.gpu);
		mu_bits_free(&room->veil);
		sch__room_recount(room, v->item[i].node);
		sch__resv_units_free(&v->item[i].hidden);
	}
	v->count = 0;
}
