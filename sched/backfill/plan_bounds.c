/* sched/backfill/plan_bounds.c: see plan_bounds.h. */
#include "sched/backfill/plan_bounds.h"

#include <assert.h>

#include "proto/config/keys.h"
#include "sched/backfill/memo.h"
#include "sched/backfill/responsive_plans.h"
#include "sched/backfill/rights.h"
#include "sched/policy/limit.h"
#include "sched/state/fairshare.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"

/* Whose plans bf_max_job_user, bf_max_job_user_part and bf_max_job_assoc count. */
enum { BY_USER, BY_USER_AND_PARTITION, BY_ASSOCIATION, OWNER_KINDS };

struct owner {
	uint32_t kind, id, queue;
};

struct sch_plan_bounds {
	struct mu_bits
	    planned_for; /* the nodes that the first PLANNED_FOR_COUNT planned jobs ahead could use */
	size_t planned_for_count;
	const struct sch_job *last_kept;   /* whose plan was last kept or made */
	struct mu_bits array_nodes;	   /* for which more tasks of an array wait than may have a plan */
	uint32_t most_plans[OWNER_KINDS];  /* of one owner; 0: any number */
	struct mu_map owner_plans;	   /* uint32_t by struct owner, of the kinds that have a limit */
	const struct sch_job *last_passer; /* see sch__was_clearly_passed */
};

/* ---- pools ---- */

/* Starts a pool with Q, and merges into it the pools that share a node with Q. Returns how many those were. */
static uint32_t add_pool(struct sch_cycle *c, struct sch_queue *q)
{
	uint32_t merged = 0;

	q->pool = mu_arena_alloc(c->arena, sizeof(*q->pool));
	if (!q->part->queue.count)
		return 0;
	mu_bits_copy(&q->pool->nodes, &q->part->nodes);
	for (const struct sch_queue *each = c->queue; each < c->queue + c->queue_count; each++) {
		struct sch_pool *other = each->pool;

		if (!other || each == q || !mu_bits_intersects(&other->nodes, &q->part->nodes))
			continue;
		mu_bits_or(&q->pool->nodes, &other->nodes);
		mu_bits_free(&other->nodes);
		other->merged_into = q->pool;
		merged++;
	}
	return merged;
}

static void open_pools(struct sch_cycle *c)
{
	for (struct sch_queue *q = c->queue; q < c->queue + c->queue_count; q++)
		if (q->part->queue.count > q->new_jobs)
			add_pool(c, q);
	/* Those were the pools of the last cycle. If a new job joins two of them, their old jobs have other bounds. */
	for (struct sch_queue *q = c->queue; q < c->queue + c->queue_count; q++)
		if (!q->pool && add_pool(c, q) > 1)
			c->settled = false;
	for (struct sch_queue *q = c->queue; q < c->queue + c->queue_count; q++) {
		while (q->pool->merged_into)
			q->pool = q->pool->merged_into;
		mu_bits_free(&q->pool->nodes);
	}
}

/* ---- counting ---- */

static uint32_t beyond_first(uint32_t plans)
{
	return plans ? plans - 1 : 0;
}

static struct owner owner_of(const struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job,
			     uint32_t kind)
{
	if (kind == BY_USER_AND_PARTITION)
		return (struct owner){kind, job->who->uid, (uint32_t)(q - c->queue)};
	if (kind == BY_ASSOCIATION && job->assoc)
		return (struct owner){kind, job->assoc, 1};
	return (struct owner){kind, job->who->uid, 0};
}

static void count_owner_plans(struct sch_cycle *c, struct owner owner, int plans)
{
	uint32_t *count = mu_map_get(&c->bounds->owner_plans, &owner, sizeof owner);

	if (!count) {
		count = mu_arena_alloc(c->arena, sizeof(*count));
		mu_map_put(&c->bounds->owner_plans, &owner, sizeof owner, count);
	}
	*count += (uint32_t)plans;
}

static bool owner_has_most_plans(const struct sch_cycle *c, const struct sch_queue *q,
				 const struct sch_job *job)
{
	for (uint32_t kind = 0; kind < OWNER_KINDS; kind++) {
		if (!c->bounds->most_plans[kind])
			continue;
		struct owner owner = owner_of(c, q, job, kind);
		const uint32_t *count = mu_map_get(&c->bounds->owner_plans, &owner, sizeof owner);

		if (count && *count >= c->bounds->most_plans[kind])
			return true;
	}
	return false;
}

void sch__count_plans(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job, int plans)
{
	assert(plans >= 0 || q->plans >= (uint32_t)-plans);
	q->pool->extra -= beyond_first(q->plans);
	q->plans += (uint32_t)plans;
	q->pool->extra += beyond_first(q->plans);
	q->pool->plans += (uint32_t)plans;
	for (uint32_t kind = 0; kind < OWNER_KINDS; kind++)
		if (c->bounds->most_plans[kind])
			count_owner_plans(c, owner_of(c, q, job, kind), plans);
}

void sch__count_plans_ahead(struct sch_queue *q, const struct sch_job *job, int plans)
{
	assert(plans >= 0 || q->plans_ahead >= (uint32_t)-plans);
	q->pool->extra_ahead -= beyond_first(q->plans_ahead);
	q->plans_ahead += (uint32_t)plans;
	q->pool->extra_ahead += beyond_first(q->plans_ahead);
	q->pool->plans_ahead += (uint32_t)plans;
	if (!sch__rare(job)->resv_want)
		q->unreserved_plans_ahead += (uint32_t)plans;
}

void sch__count_kept_plan(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job)
{
	sch__count_plans(c, q, job, 1);
	sch__count_plans_ahead(q, job, 1);
	c->bounds->last_kept = job;
}

void sch__plan_bounds_open(struct sch_cycle *c)
{
	struct mu_map_walk walk;
	uint64_t id = 0;

	c->bounds = mu_arena_alloc(c->arena, sizeof(*c->bounds));
	c->bounds->most_plans[BY_USER] = c->st->config.bf_max_user;
	c->bounds->most_plans[BY_USER_AND_PARTITION] =
	    (uint32_t)mu_conf_SchedulerParameters_bf_max_job_user_part(sch__conf(c->st));
	c->bounds->most_plans[BY_ASSOCIATION] =
	    (uint32_t)mu_conf_SchedulerParameters_bf_max_job_assoc(sch__conf(c->st));
	open_pools(c);
	mu_map_walk_from_u64(&walk, &c->st->plans, 0);
	for (const struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &id));) {
		const struct sch_part *part = job->queued ? sch__plan_part(c->st, job) : NULL;

		if (!part)
			continue;
		struct sch_queue *q = sch__queue_of(c, part);
		struct sch_rank rank = sch__rank(c->st, job, part);

		if (!q->pool->plans || sch__is_ahead(&q->pool->last, &rank))
			q->pool->last = rank;
		sch__count_plans(c, q, job, (int)sch__plan_count(job));
		c->has_claims = c->has_claims || job->plan_claim;
	}
}

void sch__plan_bounds_done(struct sch_cycle *c)
{
	if (!c->bounds)
		return;
	mu_bits_free(&c->bounds->planned_for);
	mu_bits_free(&c->bounds->array_nodes);
	mu_map_clear(&c->bounds->owner_plans);
}

void sch__plan_bounds_catch_up(struct sch_cycle *c)
{
	struct mu_map_walk walk;
	uint64_t id = 0;

	mu_map_walk_from_u64(&walk, &c->st->plans, 0);
	for (const struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &id)); c->steps++) {
		struct sch_plan_summary plans = sch__cycle_plans(c, job);
		struct sch_queue *q = job->queued && plans.part ? sch__queue_of(c, plans.part) : NULL;

		if (!q || !sch__cycle_has_passed(c, q, job))
			continue;
		sch__count_plans_ahead(q, job, (int)plans.count);
		sch__note_planned_ahead(c, q, job, plans.count);
	}
}

static uint32_t most_plans_of_array(const struct sch_state *st)
{
	return st->config.backfill ? st->config.bf_max_array : 1;
}

/* In the job's first partition, its visit may just have changed the reason. The next cycle will go by the new one. */
static bool waits_only_for_nodes(const struct sch_cycle *c, const struct sch_queue *q,
				 const struct sch_job *job)
{
	uint32_t reason = sch__read_notes(c, job->id)->reason;

	if (reason == REASON_None || sch__first_part(c->st, job) != q->part)
		reason = job->reason;
	return reason == REASON_None || reason == REASON_Resources || reason == REASON_Priority;
}

void sch__note_planned_ahead(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
			     uint32_t plans)
{
	struct sch_planned_job passed = {.job = job, .part = q->part};

	sch__list_add(c, &c->planned_ahead, mu_arena_dup(c->arena, &passed, sizeof passed));
	c->load_version++;
	if (!q->has_plan_for_nodes && waits_only_for_nodes(c, q, job))
		q->has_plan_for_nodes = true;
	/* Nobody is newly promised what the further tasks of the array will want first. */
	if (job->tasks && plans >= most_plans_of_array(c->st) && sch__tasks_ready(c, job) > plans)
		mu_bits_or(&c->bounds->array_nodes, &sch__cycle_request(c, job, q->part)->nodes);
}

/* ---- the rules ---- */

uint32_t sch__plans_wanted(const struct sch_cycle *c, const struct sch_job *job)
{
	if (!job->tasks)
		return 1;
	uint32_t ready = sch__tasks_ready(c, job), most = most_plans_of_array(c->st);

	if (!most) /* It may still have a claim. */
		most = 1;
	/* The tasks that are within their account's quota reclaim together. */
	if (c->has_claims && sch__cycle_plans(c, job).claims > most)
		most = sch__cycle_plans(c, job).claims;
	return ready < most ? ready : most;
}

bool sch__plans_in(const struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job)
{
	if (sch__first_part(c->st, job) == q->part)
		return true;
	return c->st->config.backfill && !job->het_count;
}

bool sch__is_too_young_to_plan(const struct sch_cycle *c, const struct sch_job *job)
{
	return c->min_age_usec && c->now_usec - job->eligible_usec < c->min_age_usec;
}

/* Whether a partition with PLANS may have another, in a pool with EXTRA. */
static bool is_below_limit(const struct sch_cycle *c, uint32_t plans, uint32_t extra)
{
	const struct sch_config_rec *config = &c->st->config;

	if (!config->backfill)
		return true;
	return plans ? extra + 1 < config->bf_max_job : config->bf_max_job > 0;
}

static bool is_within_responsive_depth(const struct sch_cycle *c, const struct sch_queue *q,
				       const struct sch_job *job)
{
	return sch__rare(job)->resv_want || q->unreserved_plans_ahead < sch__responsive_depth(c->st);
}

static const struct mu_bits *nodes_wanted(const struct sch_request *request)
{
	bool by_name = mu_bits_count(&request->required) >= request->least.nodes;

	return by_name ? &request->required : &request->nodes;
}

/* How many of NODES are not among OTHERS, counted until there are ENOUGH. */
static uint32_t count_outside(const struct mu_bits *nodes, const struct mu_bits *others, uint32_t enough)
{
	uint32_t count = 0;

	for (uint32_t w = 0; w < nodes->words && count < enough; w++)
		count += (uint32_t)__builtin_popcountll(nodes->word[w] &
							~(w < others->words ? others->word[w] : 0));
	return count;
}

/* Whether a planned job ahead could use each node of Q. Until that is so, it keeps c->bounds->planned_for current. */
static bool is_all_contested(struct sch_cycle *c, struct sch_queue *q)
{
	while (!q->all_contested) {
		q->all_contested = !count_outside(&q->part->nodes, &c->bounds->planned_for, 1);
		if (q->all_contested || c->bounds->planned_for_count == c->planned_ahead.count)
			break;
		const struct sch_planned_job *ahead = c->planned_ahead.v[c->bounds->planned_for_count++];

		if (!sch__rare(ahead->job)->resv_want)
			mu_bits_or(&c->bounds->planned_for,
				   nodes_wanted(sch__cycle_request(c, ahead->job, ahead->part)));
	}
	return q->all_contested;
}

/* REQUEST may be NULL. The plan of an uncontested job makes further nodes contested, so there is at most one for each node. */
static bool is_uncontested(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
			   const struct sch_request *request)
{
	if (is_all_contested(c, q))
		return false;
	if (!request)
		request = sch__cycle_request(c, job, q->part);
	uint32_t nodes = request->least.nodes;

	return !mu_bits_intersects(&request->required, &c->bounds->planned_for) &&
	       count_outside(nodes_wanted(request), &c->bounds->planned_for, nodes) >= nodes;
}

static bool is_exempt_from_bounds(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job)
{
	const struct sch_config_rec *config = &c->st->config;

	/* The next task of an array is contested by the one before. */
	if (!config->backfill || !config->bf_max_job || sch__rare(job)->resv_want ||
	    c->bounds->last_kept == job)
		return false;
	bool is_first_for_nodes = !q->has_plan_for_nodes && waits_only_for_nodes(c, q, job) &&
				  !is_below_limit(c, q->plans_ahead, q->pool->extra_ahead);

	return is_first_for_nodes || is_uncontested(c, q, job, NULL);
}

static bool may_reserve(const struct sch_state *st, const struct sch_queue *q, const struct sch_job *job)
{
	if (job->tasks && !st->config.bf_max_array)
		return false;
	if (!st->config.backfill)
		return true;
	if (st->config.bf_part_reserve && q->plans_ahead >= st->config.bf_part_reserve)
		return false;
	return !sch__job_flag(st, job, QOS_NoReserve) && !sch__below_reserve_priority(st, job, q->part);
}

static bool policy_plans(const struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job)
{
	return !c->st->accounts.policy.responsive || is_within_responsive_depth(c, q, job) ||
	       sch__clearly_outranks_some(c->st, job, q->part);
}

bool sch__may_keep_plan(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job, bool firm)
{
	bool is_below = is_below_limit(c, q->plans_ahead, q->pool->extra_ahead);

	if (!may_reserve(c->st, q, job))
		return false;
	if ((is_below && (firm || policy_plans(c, q, job))) || is_exempt_from_bounds(c, q, job))
		return true;
	if (!sch__takes_shortcuts(c->st))
		c->bounds->last_passer = NULL;
	/* This comes last because it may walk all running jobs. */
	return is_below && sch__was_clearly_passed(c->st, job, q->part, &c->bounds->last_passer);
}

/* Only a new job, or one of higher priority, may push a plan behind it over the limit. */
static bool may_push_out(const struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job)
{
	struct sch_rank rank = sch__rank(c->st, job, q->part);

	return sch__is_new_in_queue(job) || sch__outranks(&rank, &q->pool->last);
}

static bool bounds_allow_another(const struct sch_cycle *c, const struct sch_queue *q,
				 const struct sch_job *job, const struct mu_bits *nodes)
{
	if (!is_below_limit(c, q->plans_ahead, q->pool->extra_ahead))
		return false;
	if (!is_below_limit(c, q->plans, q->pool->extra) && !may_push_out(c, q, job))
		return false;
	return !(nodes && mu_bits_intersects(nodes, &c->bounds->array_nodes)) && policy_plans(c, q, job);
}

bool sch__may_add_plan(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
		       const struct mu_bits *nodes)
{
	const struct sch_config_rec *config = &c->st->config;

	if (!bounds_allow_another(c, q, job, nodes) && !is_exempt_from_bounds(c, q, job))
		return false;
	if (config->bf_max_part && q->plans >= config->bf_max_part && !c->st->accounts.policy.responsive)
		return false;
	if (owner_has_most_plans(c, q, job))
		return false;
	return !sch__is_too_young_to_plan(c, job) && may_reserve(c->st, q, job);
}

bool sch__plans_beyond_window(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
			      const struct sch_request *request)
{
	if (!q->plans_ahead || (c->st->accounts.policy.responsive && is_within_responsive_depth(c, q, job)))
		return true;
	return is_uncontested(c, q, job, request);
}
