/* sched/backfill/leaving.c: see leaving.h. */
#include "sched/backfill/leaving.h"

#include "sched/state/queue.h"
#include "sched/state/room.h"
#include "sched/state/rows_job.h"

enum { ITEMS_PER_STEP = 16, SPARE_TRIES = 8 /* after each preemption */ };

static void add(struct sch_cycle *c, struct sch_victim *v)
{
	if (v->gone_usec <= c->now_usec) /* A job that is ending frees its nodes right after now. */
		v->gone_usec = c->now_usec + 1;
	if (v->gone_usec > c->leaving->last_gone_usec)
		c->leaving->last_gone_usec = v->gone_usec;
	sch__list_add(c, &c->leaving->victims, v);
}

static void add_if_preempted(struct sch_cycle *c, const struct sch_node *n, const struct sch_hold *hold)
{
	struct sch_job *job = hold->job;
	bool is_running = job->state == JOB_RUNNING;

	if (!(is_running || job->state == JOB_COMPLETING) || hold->attempt != job->attempt || hold->leaving)
		return;
	/* A quota is free as soon as a job ends, and the account's next job must not reclaim during the epilog. */
	if (!job->run->preempt_end_usec && !job->run->reclaim.due_usec && (is_running || !c->ledger))
		return;
	struct sch_held held = {job, sch__alloc_on(job, hold->attempt, n)};

	if (!held.alloc || held.alloc->released || held.alloc->lost || held.alloc->parked)
		return;
	struct sch_victim v = {.job = job,
			       .held = mu_arena_dup(c->arena, &held, sizeof held),
			       .held_count = 1,
			       .how = SCH_PREEMPT_CANCEL,
			       .gone_usec = is_running ? sch__line_end_usec(job) : 0};

	add(c, mu_arena_dup(c->arena, &v, sizeof v));
}

static struct sch_list *victims_of(struct sch_cycle *c)
{
	uint64_t holds = 0;

	if (c->leaving)
		return &c->leaving->victims;
	c->leaving = mu_arena_alloc(c->arena, sizeof(*c->leaving));
	for (uint32_t rank = 0; rank < c->st->node_count; rank++) {
		const struct sch_node *n = c->st->by_rank[rank];

		for (uint32_t i = 0; n->usable && i < n->hold_count; i++, holds++)
			add_if_preempted(c, n, &n->hold[i]);
	}
	c->steps += holds / ITEMS_PER_STEP;
	c->setup += holds / ITEMS_PER_STEP;
	return &c->leaving->victims;
}

void sch__leaving_lift(struct sch_cycle *c, bool lifted)
{
	const struct sch_list *victims = victims_of(c);

	if (victims->count)
		sch__cycle_line(c); /* It is made from the rooms, so before anything is lifted out of them. */
	for (size_t i = 0; i < victims->count; i++)
		sch__victim_lift(c, victims->v[i], lifted);
}

void sch__leaving_nodes(struct sch_cycle *c, struct mu_bits *nodes)
{
	const struct sch_list *victims = victims_of(c);

	for (size_t i = 0; i < victims->count; i++)
		sch__victim_nodes(victims->v[i], nodes);
}

int64_t sch__leaving_gone(struct sch_cycle *c, const struct mu_bits *nodes, int64_t at_least_usec)
{
	const struct sch_list *victims = victims_of(c);
	int64_t gone = at_least_usec;
	size_t i = 0;

	for (; i < victims->count && gone < c->leaving->last_gone_usec; i++) {
		const struct sch_victim *v = victims->v[i];

		if (v->lifted && v->gone_usec > gone && sch__victim_holds_any(v, nodes))
			gone = v->gone_usec;
	}
	c->steps += i / ITEMS_PER_STEP;
	return gone;
}

/* ---- the victims of this slice ---- */

/* Tells the timeline when V is gone, or with STAYS that it runs to its limit. */
static void set_end(struct sch_cycle *c, const struct sch_victim *v, bool stays)
{
	for (const struct sch_held *held = v->held; held < v->held + v->held_count; held++) {
		const struct sch_job *job = held->job;

		sch__line_drop_end(c->line, held->alloc->node, job);
		sch__line_ends(c->line, held->alloc->node, job, sch__part(c->st, sch__text(job->partition)),
			       sch__alloc_row(held->alloc, c->arena), job->exclusive,
			       stays ? sch__line_end_usec(job) : v->gone_usec);
	}
}

void sch__leaving_add(struct sch_cycle *c, struct sch_victim *v, Mu__Preempt *order)
{
	victims_of(c);
	v->order = order;
	add(c, v);
	set_end(c, v, false);
}

static bool has_any_node(const struct sch_plan *plan, const struct mu_bits *nodes)
{
	for (uint32_t i = 0; i < plan->count; i++)
		if (mu_bits_test(nodes, plan->pick[i].node->rank))
			return true;
	return false;
}

/* Whether CLAIM has room at its time where it is, or else on available and FREED nodes, to which it then moves. */
static bool keeps_room(struct sch_cycle *c, struct sch_plan *claim, const struct sch_request *request,
		       const struct mu_bits *freed)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	struct sch_view view = sch__view(c->st, claim->job, claim->part, NULL);
	struct sch_search search = {&request->need, &request->least, &nodes, &request->required, &view};

	view.own = SCH_OWN_CLAIMS;
	view.except = claim;
	mu_bits_copy(&nodes, freed);
	mu_bits_or(&nodes, &c->available);
	for (uint32_t i = 0; i < claim->count; i++)
		mu_bits_set(&nodes, claim->pick[i].node->rank);
	mu_bits_and(&nodes, &request->nodes);
	mu_bits_and(&nodes, &c->st->usable);
	if (sch__line_holds(c->line, &search, claim, claim->from_usec, claim->until_usec))
		return true;
	if (!claim->is_new || claim->job->het_count)
		return false;
	struct sch_plan_draft moved = {claim->job,	  &request->need,
				       claim->start_usec, claim->until_usec - claim->start_usec,
				       c->pick,		  .claim = true};

	moved.count = sch__line_choose(c->line, &search, claim->from_usec, claim->until_usec, c->pick);
	if (!moved.count)
		return false;
	sch__line_unplan(c->line, claim);
	sch__line_plan(c->line, &moved);
	return true;
}

/* Whether the claims of JOB on NODES keep their room. The timeline cannot tell that for exclusive blocks, or for CPUs that
 * must be near devices. */
static bool claims_keep_room(struct sch_cycle *c, const struct sch_job *job, const struct mu_bits *nodes,
			     const struct mu_bits *freed)
{
	for (struct sch_plan *plan = sch__line_plans(c->line, job->id), *next; plan && plan->claim;
	     plan = next) {
		const struct sch_request *request = sch__cycle_request(c, job, plan->part);

		next = plan->next;
		if (request->need.blocks_guarded)
			return false;
		if (has_any_node(plan, nodes) && (request->need.near || !keeps_room(c, plan, request, freed)))
			return false;
	}
	return true;
}

/* How many jobs have a claim on NODES that finds no room. */
static uint32_t count_displaced(struct sch_cycle *c, const struct mu_bits *nodes, const struct mu_bits *freed)
{
	uint32_t displaced = 0;

	for (size_t i = 0; i < c->replanned.count; i++)
		if (!claims_keep_room(c, c->replanned.v[i], nodes, freed))
			displaced++;
	c->steps += c->replanned.count / ITEMS_PER_STEP;
	return displaced;
}

static bool may_stay(struct sch_cycle *c, const struct sch_victim *v, const struct mu_bits *freed)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};

	sch__victim_nodes(v, &nodes);
	set_end(c, v, true);
	/* A claim that cannot move may have room once the others have moved. */
	for (int round = 0; round < 2; round++)
		if (!count_displaced(c, &nodes, freed))
			return true;
	set_end(c, v, false);
	return false;
}

static void remove_item(struct sch_list *list, const void *item)
{
	size_t kept = 0;

	for (size_t i = 0; i < list->count; i++)
		if (list->v[i] != item)
			list->v[kept++] = list->v[i];
	list->count = kept;
}

/* Tries the last few of the first COUNT victims. True if one of them stays. */
static bool spare_among(struct sch_cycle *c, size_t count, const struct mu_bits *freed)
{
	struct sch_list *victims = victims_of(c);
	size_t before = victims->count;

	for (size_t i = count; i-- > 0 && count - i <= SPARE_TRIES;) {
		const struct sch_victim *v = victims->v[i];

		if (!v->order || !may_stay(c, v, freed))
			continue;
		mu_map_del_u64(&c->preempted, v->job->id);
		remove_item(&c->preemptions, v->order);
		remove_item(victims, v);
	}
	return victims->count < before;
}

void sch__leaving_spare_needless(struct sch_cycle *c, size_t count, const struct mu_bits *freed)
{
	/* A claim that has moved leaves room behind, which can make one of the newest victims needless, too. */
	if (spare_among(c, count, freed))
		spare_among(c, victims_of(c)->count, freed);
}
