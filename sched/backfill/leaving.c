/* sched/backfill/leaving.c: see leaving.h. */
#include "sched/backfill/leaving.h"

#include "sched/backfill/claims.h"
#include "sched/backfill/overruns.h"
#include "sched/state/queue.h"
#include "sched/state/room.h"
#include "sched/state/rows_job.h"

enum { ITEMS_PER_STEP = 16, SPARE_TRIES = 8 /* after each preemption */ };
/* For one victim: the claims that may move together, and the node selections that this may take. */
enum { MOVES_MAX = 32, SELECTIONS_MAX = 128, SELECTION_STEPS_MAX = 8192 };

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

/* The claims on the nodes of a victim, while it is tried whether that can stay. */
struct moves {
	struct sch_cycle *c;
	struct mu_bits nodes; /* that may have room for them */
	struct sch_plan *claim[MOVES_MAX];
	uint32_t count;
	uint32_t selections_left;
	uint64_t until_steps;
	bool are_owners; /* the victim is reclaimed, so they respect only claims */
	struct sch_overruns overruns;
};

static struct sch_view view_of(const struct moves *m, const struct sch_plan *claim)
{
	struct sch_view view = sch__view(m->c->st, claim->job, claim->part, NULL);

	if (m->are_owners)
		view.plans = SCH_SEE_CLAIMS;
	view.own = SCH_OWN_CLAIMS;
	view.except = claim;
	return view;
}

static bool has_room(const struct moves *m, const struct sch_plan *claim)
{
	struct sch_cycle *c = m->c;
	const struct sch_request *request = sch__cycle_request(c, claim->job, claim->part);
	struct sch_view view = view_of(m, claim);
	struct sch_search search = {&request->need, &request->least, &request->nodes, &request->required,
				    &view};

	return sch__line_holds(c->line, &search, claim, claim->from_usec, claim->until_usec);
}

/* Lists the claims on NODES, the widest first. False if there are too many, or if the timeline cannot tell whether they
 * have room, as with exclusive blocks and with CPUs that must be near devices. */
static bool list_claims(struct moves *m, const struct mu_bits *nodes)
{
	struct sch_cycle *c = m->c;
	/* A job may have started beside an older claim, because the victim would have left in time for that. */
	struct sch_list jobs = c->ledger && c->starts.count ? sch__claimants(c) : c->replanned;

	c->steps += jobs.count / ITEMS_PER_STEP;
	for (size_t i = 0; i < jobs.count; i++) {
		const struct sch_job *job = jobs.v[i];

		for (struct sch_plan *plan = sch__line_plans(c->line, job->id); plan && plan->claim;
		     plan = plan->next) {
			const struct sch_need *need = &sch__cycle_request(c, job, plan->part)->need;
			uint32_t at = m->count;

			if (need->blocks_guarded)
				return false;
			if (plan->dropped || !has_any_node(plan, nodes))
				continue;
			if (need->near || m->count == MOVES_MAX)
				return false;
			for (; at > 0 && m->claim[at - 1]->count < plan->count; at--)
				m->claim[at] = m->claim[at - 1];
			m->claim[at] = plan;
			m->count++;
		}
	}
	return true;
}

static void assume_overruns_in_place(struct moves *m)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};

	for (uint32_t i = 0; i < m->count; i++) {
		for (uint32_t k = 0; k < m->claim[i]->count; k++)
			mu_bits_set(&nodes, m->claim[i]->pick[k].node->rank);
		if (m->claim[i]->from_usec > m->overruns.until_usec)
			m->overruns.until_usec = m->claim[i]->from_usec;
	}
	sch__overruns_assume(m->c, &m->overruns, &nodes);
}

/* The slice pays for this, but not from the steps that are set aside for node selections. */
static void assume_overruns_elsewhere(struct moves *m, const struct mu_bits *allowed)
{
	uint64_t steps_before = m->c->steps;

	sch__overruns_assume(m->c, &m->overruns, allowed);
	m->until_steps += m->c->steps - steps_before;
}

static bool may_move(const struct sch_plan *claim)
{
	return claim->is_new && !claim->job->het_count;
}

/* Finds nodes among ALLOWED for CLAIM, with all of REQUIRED. The emptiest nodes leave the most ways open for the claims
 * that follow. Returns the new plan, or NULL. */
static struct sch_plan *place_again(struct moves *m, const struct sch_plan *claim,
				    const struct mu_bits *allowed, const struct mu_bits *required)
{
	struct sch_cycle *c = m->c;
	const struct sch_request *request = sch__cycle_request(c, claim->job, claim->part);
	struct sch_need need = request->need;
	struct sch_view view = view_of(m, claim);
	struct sch_search search = {&need, &request->least, allowed, required, &view};
	struct sch_plan_draft moved = {
	    claim->job, &request->need, claim->start_usec,	  claim->until_usec - claim->start_usec,
	    c->pick,	.claim = true,	.is_kept = claim->is_kept};

	if (!m->selections_left || c->steps >= m->until_steps)
		return NULL;
	m->selections_left--;
	need.emptiest = need.emptiest || (m->count > 1 && !need.by_blocks);
	moved.count = sch__line_choose(c->line, &search, claim->from_usec, claim->until_usec, c->pick);
	return moved.count ? sch__line_plan(c->line, &moved) : NULL;
}

static bool move_from(struct moves *m, uint32_t index);

/* Tries each set of nodes among ALLOWED that includes REQUIRED for the claim at INDEX, until the later claims fit, too.
 * The sets other than the first are divided by which of its nodes is the first that they lack. */
// NOLINTNEXTLINE(misc-no-recursion): each call uses up one of SELECTIONS_MAX
static bool try_sets(struct moves *m, uint32_t index, const struct mu_bits *allowed,
		     const struct mu_bits *required)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits others = {0};
	MU_CLEANUP(mu_bits_free) struct mu_bits kept = {0};
	struct sch_plan *moved = place_again(m, m->claim[index], allowed, required);

	if (!moved)
		return false;
	if (move_from(m, index + 1))
		return true;
	sch__line_unplan(m->c->line, moved);
	mu_bits_copy(&others, allowed);
	mu_bits_copy(&kept, required);
	for (uint32_t i = 0; i < moved->count; i++) {
		uint32_t rank = moved->pick[i].node->rank;

		if (mu_bits_test(&kept, rank))
			continue;
		mu_bits_clear(&others, rank);
		if (try_sets(m, index, &others, &kept))
			return true;
		mu_bits_set(&others, rank);
		mu_bits_set(&kept, rank);
	}
	return false;
}

// NOLINTNEXTLINE(misc-no-recursion): see try_sets
static bool move_from(struct moves *m, uint32_t index)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits allowed = {0};

	while (index < m->count && !may_move(m->claim[index]))
		index++;
	if (index == m->count)
		return true;
	const struct sch_request *request =
	    sch__cycle_request(m->c, m->claim[index]->job, m->claim[index]->part);

	mu_bits_copy(&allowed, &m->nodes);
	mu_bits_and(&allowed, &request->nodes);
	assume_overruns_elsewhere(m, &allowed);
	return try_sets(m, index, &allowed, &request->required);
}

/* Hides the claims that may move from all views, or shows them again. */
static void hide_claims(struct moves *m, bool hidden)
{
	for (uint32_t i = 0; i < m->count; i++)
		m->claim[i]->dropped = hidden && may_move(m->claim[i]);
}

/* Whether the claims that are not hidden have room where they are. */
static bool all_have_room(struct moves *m)
{
	for (uint32_t i = 0; i < m->count; i++)
		if (!m->claim[i]->dropped && !has_room(m, m->claim[i]))
			return false;
	return true;
}

/* Whether the claims have room at their times where they are, or else on other nodes, to which they then move. */
static bool find_room(struct moves *m)
{
	struct sch_cycle *c = m->c;

	assume_overruns_in_place(m);
	if (all_have_room(m))
		return true;
	mu_bits_copy(&m->nodes, &c->available);
	sch__leaving_nodes(c, &m->nodes);
	mu_bits_and(&m->nodes, &c->st->usable);
	hide_claims(m, true);
	bool moved = all_have_room(m) && move_from(m, 0);

	hide_claims(m, false);
	for (uint32_t i = 0; moved && i < m->count; i++)
		if (may_move(m->claim[i]))
			sch__line_unplan(c->line, m->claim[i]);
	return moved;
}

static bool may_stay(struct sch_cycle *c, const struct sch_victim *v)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	struct moves m = {.c = c,
			  .selections_left = SELECTIONS_MAX,
			  .until_steps = c->steps + SELECTION_STEPS_MAX,
			  .are_owners = v->reclaims,
			  .overruns = {.staying = v->job}};

	sch__victim_nodes(v, &nodes);
	if (!list_claims(&m, &nodes))
		return false;
	set_end(c, v, true);
	bool stays = find_room(&m);

	sch__overruns_undo(c, &m.overruns);
	if (!stays)
		set_end(c, v, false);
	mu_bits_free(&m.nodes);
	return stays;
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
static bool spare_among(struct sch_cycle *c, size_t count)
{
	struct sch_list *victims = victims_of(c);
	size_t before = victims->count;

	for (size_t i = count; i-- > 0 && count - i <= SPARE_TRIES;) {
		const struct sch_victim *v = victims->v[i];

		if (!v->order || !may_stay(c, v))
			continue;
		mu_map_del_u64(&c->preempted, v->job->id);
		remove_item(&c->preemptions, v->order);
		remove_item(victims, v);
	}
	return victims->count < before;
}

void sch__leaving_spare_needless(struct sch_cycle *c, size_t count)
{
	/* A claim that has moved leaves room behind, which can make one of the newest victims needless, too. */
	if (spare_among(c, count))
		spare_among(c, victims_of(c)->count);
}
