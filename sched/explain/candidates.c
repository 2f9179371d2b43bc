/* sched/explain/candidates.c: see candidates.h. */
#include "sched/explain/candidates.h"

#include <stdlib.h>

#include "sched/backfill/limit_line.h"
#include "sched/select/filter.h"
#include "sched/select/gpu_types.h"
#include "sched/select/place.h"
#include "sched/state/part_limits.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"
#include "sched/state/room.h"

int64_t sch__least_length(const struct sch_job *j, const struct sch_part *part)
{
	return sch__length(sch__job_limit_may(j, part, sch__rare(j)->time_min_sec)
			       ? sch__rare(j)->time_min_sec
			       : sch__job_limit_in(j, part));
}

/* Of the reservations that J asked for, one that is open to it now, else the first. */
static const struct sch_resv *requested_reservation(const struct sch_state *st, const struct sch_job *j,
						    const struct sch_part *part, struct mu_arena *arena)
{
	const struct sch_resv **choice = mu_arena_alloc(arena, (st->resvs.count + 1) * sizeof(void *));
	uint32_t count = sch__rare(j)->resv_want ? sch__resv_choices(st, j, choice) : 0;

	for (uint32_t i = 0; i < count; i++)
		if (!sch__resv_reason(st, j, choice[i], st->cluster->now_usec, sch__least_length(j, part)))
			return choice[i];
	return count ? choice[0] : NULL;
}

void sch__candidates_init(const struct sch_state *st, const struct sch_job *j, const struct sch_part *part,
			  struct mu_arena *arena, struct sch_candidates *ret)
{
	struct sch_request_terms terms = sch__request_terms(st, j, part);
	struct sch_request *r = &ret->request;

	/* A node count outside the partition's bounds is an obstacle of its own. */
	if (sch__part_limits_bind(st, j) && terms.max_nodes < j->nodes_min)
		terms.max_nodes = 0;
	if (j->nodes_max && j->nodes_max < terms.min_nodes)
		terms.min_nodes = 0;
	*ret = (struct sch_candidates){.resv = requested_reservation(st, j, part, arena)};
	sch__request_init(st, j->shape, part, &terms, arena, r);
	if (!r->code && sch__resv_confines(st, ret->resv)) {
		mu_bits_and(&r->nodes, &ret->resv->nodes);
		ret->confined = true;
		r->code = sch__feasible(st, &r->need, part, &r->nodes, &r->required);
	}
	uint32_t named = mu_bits_count(&r->required);
	bool spreads_gpus = j->shape->grows && j->shape->job_gpus;
	bool others_useless = named && ((j->shape->ntasks <= named && !spreads_gpus) ||
					(j->shape->nodes_max && j->shape->nodes_max <= named));
	if (!r->code && others_useless && !sch__feasible(st, &r->need, part, &r->required, &r->required))
		mu_bits_and(&r->nodes, &r->required);
}

void sch__candidates_done(struct sch_candidates *c)
{
	sch__request_done(&c->request);
}

const char *sch__requested_gpu_type(const struct sch_job *j)
{
	for (uint32_t i = 0; i < j->shape->ask_count; i++)
		if (sch__same(j->shape->ask[i].name->text, "gpu") && j->shape->ask[i].type)
			return j->shape->ask[i].type->text;
	return j->shape->job_gpu_type ? j->shape->job_gpu_type->text : NULL;
}

bool sch__has_gpu_type(const struct sch_node *n, const char *type)
{
	for (size_t g = 0; g < n->row->n_gres; g++)
		if (sch__same(n->row->gres[g]->name, "gpu") && sch__same(n->row->gres[g]->type, type))
			return true;
	return false;
}

/* ---- the jobs ahead ---- */

struct queued_job {
	const struct sch_job *job;
	uint32_t tier;
	uint64_t key;
};

static int by_queue_order(const void *a, const void *b)
{
	const struct queued_job *x = a, *y = b;

	if (x->tier != y->tier)
		return x->tier > y->tier ? -1 : 1;
	return x->key < y->key ? -1 : x->key > y->key;
}

const struct sch_job **sch__jobs_ahead(const struct sch_state *st, const struct sch_part *part,
				       uint64_t position, const struct mu_bits *nodes, struct mu_arena *arena,
				       size_t *ret_count)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf found = {0};
	uint32_t tier = sch__tier(part);
	uint64_t key = 0;

	for (uint32_t i = 0; i < st->part_count; i++) {
		const struct sch_part *p = st->part[i];

		if (sch__tier(p) < tier || (nodes && !mu_bits_intersects(&p->nodes, nodes)))
			continue;
		for (const struct sch_job *j = mu_map_next_u64(&p->queue, 0, &key);
		     j && (sch__tier(p) > tier || key < position);
		     j = mu_map_next_u64(&p->queue, key + 1, &key))
			if (sch__first_part(st, j) == p)
				mu_buf_add(&found, &(struct queued_job){j, sch__tier(p), key},
					   sizeof(struct queued_job));
	}
	size_t count = found.len / sizeof(struct queued_job);
	const struct sch_job **jobs = mu_arena_alloc(arena, (count + 1) * sizeof(void *));

	if (count)
		qsort(found.data, count, sizeof(struct queued_job), by_queue_order);
	for (size_t i = 0; i < count; i++)
		jobs[i] = ((const struct queued_job *)(void *)found.data)[i].job;
	*ret_count = count;
	return jobs;
}

bool sch__waits_for_nodes(const struct sch_job *j)
{
	return j->reason == REASON_Resources || j->reason == REASON_Priority || j->reason == REASON_None;
}

bool sch__waits_for_other_jobs(const struct sch_state *st, const struct sch_job *j)
{
	struct sch_limit_needs needs;

	if (sch__waits_for_nodes(j))
		return true;
	sch__limit_needs(st, j, sch__first_part(st, j), NULL, &needs);
	for (size_t i = 0; i < needs.count; i++)
		if (needs.limit[i].reason == j->reason)
			return true;
	return false;
}

/* ---- what is lacking ---- */

static bool has_room(const struct sch_need *need, const struct sch_pick *want, const struct sch_room *room)
{
	struct sch_pick got = sch__fit(need, want->node, room);

	return sch__pick_fits(need, want, &got);
}

enum sch_shortage sch__shortage(const struct sch_need *need, const struct sch_pick *want,
				const struct sch_room *room)
{
	struct sch_room devices_only = {.gres = room->gres, .load = room->load}, without_memory = *room;

	without_memory.mem_mib = 0;
	if (has_room(need, want, room))
		return SCH_SHORT_NOTHING;
	if (has_room(need, want, &without_memory))
		return SCH_SHORT_MEMORY;
	return has_room(need, want, &devices_only) ? SCH_SHORT_CPUS : SCH_SHORT_DEVICES;
}

void sch__count_shortage(const struct sch_need *need, struct sch_node *n, Mu__Obstacle *ret)
{
	struct sch_pick want = {.node = n, .tasks = 1};

	if (need->shape->nodes_max == 1)
		want.gpus = (uint32_t)need->shape->job_gpus;
	bool has_one_node = need->shape->nodes_max == 1 || (need->shape->ntasks == 1 && !need->shape->grows);

	for (uint32_t i = 0; has_one_node && i < need->shape->total_count; i++)
		want.total[i] = need->shape->total[i].count;
	enum sch_shortage shortage = sch__shortage(need, &want, &n->room);

	ret->nodes_free += shortage == SCH_SHORT_NOTHING;
	SCH_SET(ret, short_mem, ret->short_mem + (shortage == SCH_SHORT_MEMORY));
	SCH_SET(ret, short_cpus, ret->short_cpus + (shortage == SCH_SHORT_CPUS));
	SCH_SET(ret, short_devices, ret->short_devices + (shortage == SCH_SHORT_DEVICES));
}

/* The GRES of USE that N has too little of, else the first that it takes; NULL if it takes none. */
static const char *scarce_gres(const struct sch_node *n, const struct sch_use *use)
{
	const char *first = NULL;

	for (size_t g = 0; use->gres && g < n->row->n_gres; g++) {
		if (use->gres[g] + n->room.gres[g].count > n->row->gres[g]->count)
			return n->row->gres[g]->name;
		if (use->gres[g] && !first)
			first = n->row->gres[g]->name;
	}
	return first;
}

/* How much PICK takes of *RESOURCE, which the first call chooses by SHORTAGE. */
static uint64_t amount_of(const struct sch_need *need, const struct sch_pick *pick,
			  enum sch_shortage shortage, struct mu_arena *arena, const char **resource)
{
	const struct sch_node *n = pick->node;
	struct sch_room idle;
	struct sch_use use = {0};
	uint64_t devices = 0;

	sch__room_init(&idle, n);
	sch__use(need, pick, &idle, arena, &use);
	sch__room_free(&idle, n);
	if (shortage != SCH_SHORT_DEVICES) {
		*resource = shortage == SCH_SHORT_MEMORY ? "mem" : "cpu";
		return shortage == SCH_SHORT_MEMORY ? use.mem_mib : use.cpus;
	}
	if (!*resource)
		*resource = scarce_gres(n, &use);
	for (size_t g = 0; use.gres && g < n->row->n_gres; g++)
		if (sch__same(n->row->gres[g]->name, *resource))
			devices += use.gres[g];
	return devices;
}

bool sch__describe_shortage(const struct sch_state *st, const struct sch_need *need,
			    const struct sch_pick *pick, uint32_t count, struct mu_arena *arena,
			    Mu__Obstacle *ret)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits held = {0};
	enum sch_shortage worst = SCH_SHORT_NOTHING;
	const char *resource = need->exclusive ? "node" : NULL;
	uint64_t amount = 0;

	for (uint32_t i = 0; i < count; i++) {
		enum sch_shortage shortage = sch__shortage(need, &pick[i], &pick[i].node->room);

		if (shortage != SCH_SHORT_NOTHING)
			mu_bits_set(&held, pick[i].node->rank);
		worst = shortage > worst ? shortage : worst;
	}
	for (uint32_t i = 0; i < count; i++)
		if (mu_bits_test(&held, pick[i].node->rank))
			amount += need->exclusive ? 1 : amount_of(need, &pick[i], worst, arena, &resource);
	if (!amount)
		return false;
	ret->resource = sch__describe_text(resource, arena);
	ret->held_nodes = sch__describe_nodes(st, &held, arena);
	SCH_SET(ret, requested, (int64_t)amount);
	return true;
}
