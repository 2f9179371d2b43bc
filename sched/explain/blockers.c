/* sched/explain/blockers.c: see blockers.h. */
#include "sched/explain/blockers.h"

#include "sched/record/intern.h"
#include "sched/select/choose.h"
#include "sched/select/filter.h"
#include "sched/select/line_search.h"
#include "sched/state/array.h"
#include "sched/state/het_lookup.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"
#include "sched/state/room.h"

/* The work of one search. Past it, the remaining jobs on the same nodes are counted without a trial. */
enum { STEPS_MAX = 4000000 };

static uint32_t choose_nodes(struct sch_trial *t)
{
	const struct mu_bits *nodes = &t->c.nodes;
	const struct sch_need *need = &t->c.need;

	t->line.me = t->job;
	t->line.in = t->c.resv;
	/* The timeline knows how many CPUs are free, but not which. */
	if (need->near && !need->careful &&
	    !sch__choose(need, &t->rooms, nodes, &t->c.required, NULL, &t->steps, t->pick))
		return 0;
	return sch__line_choose(&t->line, need, nodes, &t->c.required, t->from_usec, t->until_usec, t->pick);
}

uint32_t sch__trial_fit(struct sch_trial *t)
{
	t->line.no_spans = true;
	t->line.licenses = NULL;
	uint32_t count = choose_nodes(t);
	t->line.no_spans = false;
	return count;
}

/* ---- running jobs ---- */

static void set_allocation_removed(struct sch_trial *t, const struct sch_job *j, const struct sch_alloc *a, bool removed)
{
	if (a->released || !a->node)
		return;
	struct sch_room *room = sch__overlay_own(&t->rooms, a->node, t->arena);

	if (removed)
		sch__room_give(room, a->node, a, a->node->room.exclusive);
	else
		sch__room_take(room, a->node, a, a->node->room.exclusive);
	sch__line_lift(&t->line, a->node, j, removed);
}

static void set_removed(struct sch_trial *t, struct sch_job *j, bool removed)
{
	if (removed == (mu_map_get_u64(&t->removed, j->id) != NULL))
		return;
	if (removed)
		mu_map_put_u64(&t->removed, j->id, j);
	else
		mu_map_del_u64(&t->removed, j->id);
	for (uint32_t i = 0; i < j->run->alloc_count; i++)
		set_allocation_removed(t, j, &j->run->alloc[i], removed);
	for (uint32_t i = 0; i < j->run->left_count; i++)
		set_allocation_removed(t, j, &j->run->left[i], removed);
}

void sch__trial_remove(struct sch_trial *t, struct sch_job *j)
{
	set_removed(t, j, true);
	for (struct sch_line_lic *l = j->licenses ? t->line.lic : NULL; l; l = l->next)
		if (l->job == j && !l->plan)
			l->until_usec = 0;
}

static void remove_first(struct sch_trial *t, struct sch_job **jobs, size_t count, size_t first)
{
	for (size_t i = 0; i < count; i++)
		set_removed(t, jobs[i], i < first);
}

static void add_holders(const struct sch_trial *t, const struct sch_node *n, struct mu_map *ret)
{
	for (uint32_t i = 0; i < n->hold_count; i++)
		if (!mu_map_get_u64(&t->removed, n->hold[i].job->id))
			mu_map_put_u64(ret, n->hold[i].job->id, n->hold[i].job);
}

/* Puts back each of the removed JOBS beside which the job still fits, the last first. Whole ranges are tried before
 * their halves, so a few blockers among n jobs cost O(log n) trials each. */
static void put_back_harmless(struct sch_trial *t, struct sch_job **jobs, size_t count)
{
	uint64_t until_steps = t->steps + STEPS_MAX;

	for (size_t size = count; count && t->steps < until_steps;) {
		size = size < count ? size : count;
		remove_first(t, jobs + count - size, size, 0);
		if (sch__trial_fit(t)) {
			count -= size;
			size *= 2;
			continue;
		}
		remove_first(t, jobs + count - size, size, size);
		if (size == 1)
			count--;
		else
			size /= 2;
	}
}

static bool find_on(struct sch_trial *t, const struct mu_bits *nodes, struct mu_map *ret)
{
	MU_CLEANUP(mu_map_clear) struct mu_map holders = {0};

	for (uint32_t r = mu_bits_next(nodes, 0); r != UINT32_MAX; r = mu_bits_next(nodes, r + 1))
		add_holders(t, t->st->by_rank[r], &holders);
	struct sch_job **jobs = sch__by_release_time(&holders, t->arena);

	remove_first(t, jobs, holders.count, holders.count);
	if (!sch__trial_fit(t)) {
		remove_first(t, jobs, holders.count, 0);
		return false;
	}
	put_back_harmless(t, jobs, holders.count);
	for (size_t i = 0; i < holders.count; i++)
		if (mu_map_get_u64(&t->removed, jobs[i]->id)) {
			sch__trial_remove(t, jobs[i]);
			mu_map_put_u64(ret, jobs[i]->id, jobs[i]);
		}
	return true;
}

bool sch__running_blockers(struct sch_trial *t, struct mu_map *ret)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits planned = {0};

	if (sch__trial_fit(t))
		return true;
	uint32_t count = t->job->plan_start_usec ? sch__plan_picks(t->st, t->job, t->arena, t->pick) : 0;

	for (uint32_t i = 0; i < count; i++)
		mu_bits_set(&planned, t->pick[i].node->rank);
	/* A job elsewhere in a block can have all of that block to itself. */
	return find_on(t, &planned, ret) || find_on(t, &t->c.nodes, ret) ||
	       (t->c.need.blocks_guarded && find_on(t, &t->st->usable, ret));
}

/* ---- pending jobs ---- */

struct rival {
	const struct sch_job *job;
	struct sch_candidates c;
	int64_t length_usec;
};

static void clear_plans(struct sch_trial *t, const struct sch_job *only)
{
	for (uint32_t r = 0; r < t->st->node_count; r++, t->steps++)
		for (struct sch_line_span *s = t->line.spans[r]; s; s = s->next, t->steps++)
			s->dead = s->dead || !only || (s->job && sch__het_same(s->job, only));
	for (struct sch_line_lic *l = t->line.lic; l; l = l->next)
		l->dead = l->dead || (l->plan && (!only || sch__het_same(l->job, only)));
}

static bool place_at(struct sch_trial *t, struct rival *r, int64_t usec)
{
	t->line.me = NULL;
	t->line.in = r->c.resv;
	t->line.licenses = sch__text(r->job->licenses);
	r->c.need.packing = usec == t->from_usec && !t->st->config.first_fit && sch__since(t->st, SCH_LEVEL_TASK_LAYOUT);
	uint32_t count = sch__line_choose(&t->line, &r->c.need, &r->c.nodes, &r->c.required, usec, usec + r->length_usec, t->pick);

	if (count)
		sch__line_plan(&t->line, r->job, &r->c.need, usec, usec + r->length_usec, t->pick, count);
	return count > 0;
}

static void place_as_planned(struct sch_trial *t, struct rival *r)
{
	int64_t usec = r->job->plan_start_usec;
	uint32_t count = usec ? sch__plan_picks(t->st, r->job, t->arena, t->pick) : 0;

	usec = usec > t->from_usec ? usec : t->from_usec + 1;
	if (count)
		sch__line_plan(&t->line, r->job, &r->c.need, usec, usec + r->length_usec, t->pick, count);
}

/* Starts or plans R as the next cycle would. False if it keeps all of its nodes from the jobs behind it. */
static bool place_earliest(struct sch_trial *t, struct rival *r, uint64_t until_steps)
{
	const struct sch_job *j = r->job;
	uint32_t tasks = sch__job_size(j);
	int64_t before = j->plan_start_usec ? j->plan_start_usec : t->until_usec;

	if (j->array && j->array->throttle > j->array->active && j->array->throttle - j->array->active < tasks)
		tasks = j->array->throttle - j->array->active;
	while (tasks && t->steps < until_steps && place_at(t, r, t->from_usec))
		tasks--;
	if (!tasks)
		return true;
	if (!t->st->config.backfill)
		return j->reason == REASON_Licenses || j->reason == REASON_ReqNodeNotAvail;
	if (!j->plan_start_usec && j->reason == REASON_Priority) /* It is beyond what backfill plans for. */
		return true;
	for (int64_t at = sch__line_after(&t->line, t->from_usec); at && at < before && t->steps < until_steps;
	     at = sch__line_after(&t->line, at))
		if (place_at(t, r, at))
			return true;
	place_as_planned(t, r);
	return true;
}

static bool blocks(struct sch_trial *t, const struct sch_job *j, bool ahead, uint64_t until_steps)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits up = {0};
	bool passable = true;

	mu_bits_copy(&up, &t->st->usable);
	mu_bits_or(&up, &t->c.nodes);
	for (uint32_t k = 0; k < sch__het_size(j) && passable; k++) {
		struct rival r = {.job = sch__het_part(t->st, j, k)};
		const struct sch_part *part = r.job ? sch__first_part(t->st, r.job) : NULL;

		if (!part)
			continue;
		r.length_usec = sch__length(sch__job_limit_in(r.job, part));
		sch__candidates_init(t->st, r.job, part, t->arena, &r.c);
		t->steps += t->st->node_count;
		mu_bits_and(&r.c.nodes, &up);
		bool feasible = !r.c.code && !sch__feasible(t->st, &r.c.need, part, &r.c.nodes, &r.c.required);

		if (ahead && feasible && !(j->het_count && j->plan_start_usec && t->st->config.backfill))
			passable = place_earliest(t, &r, until_steps);
		else if (feasible)
			place_as_planned(t, &r);
		sch__candidates_done(&r.c);
	}
	t->line.licenses = t->with_licenses ? sch__text(t->job->licenses) : NULL;
	if (passable && choose_nodes(t))
		return false;
	clear_plans(t, j);
	return true;
}

static bool same_request(const struct sch_job *a, const struct sch_job *b)
{
	return a->shape == b->shape && a->time_limit_sec == b->time_limit_sec && a->licenses == b->licenses &&
	       a->resv_want == b->resv_want && a->reason == b->reason && !a->plan_start_usec && !b->plan_start_usec &&
	       !a->het_count && !b->het_count && !a->tasks;
}

struct sch_job_list sch__pending_blockers(struct sch_trial *t, const struct sch_job *const *jobs, size_t count,
					  size_t ahead)
{
	struct sch_job_list list = {0};
	uint64_t until_steps = t->steps + STEPS_MAX;
	bool blocked = false;

	clear_plans(t, NULL);
	for (size_t i = 0; i < count; i++) {
		if (t->steps >= until_steps)
			blocked = i < ahead;
		else if (!blocked || !same_request(jobs[i - 1], jobs[i]))
			blocked = blocks(t, jobs[i], i < ahead, until_steps);
		if (blocked)
			sch__job_list_append(&list, jobs[i], t->arena);
	}
	return list;
}
