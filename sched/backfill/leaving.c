/* sched/backfill/leaving.c: see leaving.h. */
#include "sched/backfill/leaving.h"

#include "sched/backfill/charges.h"
#include "sched/state/queue.h"
#include "sched/state/rows_job.h"

enum { ITEMS_PER_STEP = 16 };

static bool is_leaving(const struct sch_cycle *c, const struct sch_hold *hold)
{
	const struct sch_job *job = hold->job;

	if ((job->state != JOB_RUNNING && job->state != JOB_COMPLETING) || hold->attempt != job->attempt ||
	    hold->leaving)
		return false;
	return job->run->preempt_end_usec || job->run->reclaim.due_usec ||
	       (job->state == JOB_COMPLETING && c->ledger);
}

static void add_from_state(struct sch_cycle *c, struct sch_job *job)
{
	struct sch_victim *v = mu_arena_alloc(c->arena, sizeof(*v));

	v->job = job;
	v->how = SCH_PREEMPT_CANCEL;
	v->keeps_homes = true;
	v->gone_usec = sch__after_now(c, job->state == JOB_RUNNING ? sch__line_end_usec(job) : 0);
	v->held = mu_arena_reserve(c->arena, job->run->alloc_count * sizeof(*v->held));
	sch__victim_add_allocs(v, job);
	sch__list_add(c, c->leaving, v);
}

const struct sch_list *sch__leaving(struct sch_cycle *c)
{
	MU_CLEANUP(mu_map_clear) struct mu_map found = {0};
	uint64_t holds = 0;

	if (c->leaving)
		return c->leaving;
	c->leaving = mu_arena_alloc(c->arena, sizeof(*c->leaving));
	const struct mu_bits *nodes = &sch__cycle_cache(c)->with_leaving;

	for (uint32_t rank = 0; (rank = mu_bits_next(nodes, rank)) != UINT32_MAX; rank++) {
		const struct sch_node *n = c->st->by_rank[rank];

		for (uint32_t i = 0; n->usable && i < n->hold_count; i++, holds++)
			if (is_leaving(c, &n->hold[i]) && !mu_map_put_u64(&found, n->hold[i].job->id, c))
				add_from_state(c, n->hold[i].job);
	}
	c->steps += holds / ITEMS_PER_STEP;
	c->setup += holds / ITEMS_PER_STEP;
	return c->leaving;
}

static void leave_if_ends_by(struct sch_cycle *c, struct sch_job *job, int64_t at_usec, struct mu_map *found)
{
	const struct sch_holding *holding = sch__quota_holding(c->ledger->tree, job);

	if (!holding || sch__ledger_counts_as_gone(c->ledger, holding) ||
	    !sch__ends_by(c->st, job, at_usec) || mu_map_put_u64(found, job->id, c))
		return;
	sch__leaving(c);
	add_from_state(c, job);
	sch__victim_nodes(c->leaving->v[c->leaving->count - 1], &c->vacated);
	sch__ledger_add_staying(c->ledger, &holding->load, -1);
	sch__notes(c, sch__plan_group(job))->is_taken = true;
}

void sch__find_jobs_left_to_finish(struct sch_cycle *c)
{
	MU_CLEANUP(mu_map_clear) struct mu_map found = {0};

	for (size_t i = 0; c->ledger && i < c->charges.count; i++) {
		const struct sch_plan *claim = ((const struct sch_charge *)c->charges.v[i])->claim;

		for (uint32_t k = 0; claim && k < claim->count; k++, c->steps++) {
			const struct sch_node *n = claim->pick[k].node;

			for (uint32_t h = 0; h < n->hold_count; h++)
				leave_if_ends_by(c, n->hold[h].job, claim->start_usec, &found);
		}
	}
}

void sch__remove_leaving(struct sch_cycle *c, enum sch_removal removal)
{
	const struct sch_list *leaving = sch__leaving(c);

	for (size_t i = 0; i < leaving->count; i++)
		sch__remove_victim(c, leaving->v[i], removal);
}

void sch__leaving_nodes(struct sch_cycle *c, struct mu_bits *nodes)
{
	const struct sch_list *leaving = sch__leaving(c);

	for (size_t i = 0; i < leaving->count; i++)
		sch__victim_nodes(leaving->v[i], nodes);
}

int64_t sch__leaving_gone(struct sch_cycle *c, const struct mu_bits *nodes, int64_t at_least_usec)
{
	const struct sch_list *leaving = sch__leaving(c);
	int64_t gone = at_least_usec;

	for (size_t i = 0; i < leaving->count; i++) {
		const struct sch_victim *v = leaving->v[i];

		if (v->removal && v->gone_usec > gone && sch__victim_holds_any(v, nodes))
			gone = v->gone_usec;
	}
	c->steps += leaving->count / ITEMS_PER_STEP;
	return gone;
}

void sch__leaving_add(struct sch_cycle *c, struct sch_victim *v)
{
	sch__leaving(c);
	sch__list_add(c, c->leaving, v);
	for (const struct sch_held *held = v->held; held < v->held + v->held_count; held++) {
		const struct sch_job *job = held->job;

		sch__line_drop_end(c->line, held->alloc->node, job);
		sch__line_ends(c->line, held->alloc->node, job, sch__part(c->st, sch__text(job->partition)),
			       sch__alloc_row(held->alloc, c->arena), job->exclusive, v->gone_usec);
	}
}
