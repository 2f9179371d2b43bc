/* sched/trace/queue.c: see queue.h. */
#include "sched/trace/queue.h"

#include "proto/value/why_factor.h"
#include "proto/value/why_phrases.h"
#include "sched/explain/order.h"
#include "sched/fault/requeue.h"
#include "sched/state/account.h"
#include "sched/state/het_lookup.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"

struct survey {
	struct sch_cycle *c;
	struct sch_contender own; /* of a component, the first one */
	struct sch_rank rank;
	struct mu_bits nodes; /* that it has got */
	int64_t end_usec;
	struct mu_map reasons; /* Mu__ReasonSet of this slice, by job */
	struct sch_facts *facts;
};

struct sch_fact sch__trace_route(const struct sch_job *job, const struct sch_scope *scope)
{
	const struct sch_rights *rights = &scope->rights;

	if (!rights->goes_first)
		return (struct sch_fact){.cause =
					     rights->plans == SCH_SEE_CLAIMS ? TRACE_FILLED_GAP : TRACE_NONE};
	if (rights->standing.kind == SCH_WITHIN_SHARE)
		return (struct sch_fact){.cause = TRACE_WITHIN_SHARE};
	if (rights->victims != SCH_NO_VICTIMS) {
		const struct sch_assoc *owner = rights->standing.holder->assoc;
		bool has_room = rights->victims == SCH_BORROWING_JOBS;

		return (struct sch_fact){has_room ? TRACE_WITHIN_QUOTA : TRACE_IN_PLACE_OF_OWN,
					 .name = owner ? owner->row->account : NULL};
	}
	if (sch__rare(job)->replica && !job->plan_claim)
		return (struct sch_fact){.cause = TRACE_TOOK_PLACE};
	return (struct sch_fact){.cause = job->plan_claim ? TRACE_HAD_CLAIM : TRACE_RESUMED};
}

static enum mu_trace_cause compare_with_plan(const struct survey *s, const struct sch_plan *plan)
{
	for (uint32_t i = 0; i < plan->count; i++)
		if (mu_bits_test(&s->nodes, plan->pick[i].node->rank))
			return plan->start_usec >= s->end_usec ? TRACE_PLANNED_LATER : TRACE_PLANNED_BESIDE;
	return TRACE_PLANNED_ELSEWHERE;
}

static struct sch_fact why_passed(const struct survey *s, const struct sch_job *job)
{
	const Mu__ReasonSet *set = mu_map_get_u64(&s->reasons, job->id);
	const struct sch_plan *plan = sch__line_plans(sch__cycle_line(s->c), job->id);
	uint32_t reason = set ? set->reason : job->reason;
	struct sch_fact fact = {TRACE_NOT_PLANNED, .name = mu_job_reason_word(reason)};

	if (reason == REASON_None)
		return (struct sch_fact){.cause = TRACE_NOT_EXAMINED};
	if (!plan || !plan->binds)
		return fact;
	fact.cause = compare_with_plan(s, plan);
	fact.time_usec = plan->start_usec;
	fact.detail = mu_arena_printf(s->c->arena, "%u node%s", plan->count, why_plural(plan->count));
	return fact;
}

static bool still_waits(const struct survey *s, const struct sch_job *job)
{
	return job != s->own.job && !sch__all_started(s->c, job);
}

/* False if there are none. */
static bool add_passed_jobs(const struct survey *s)
{
	MU_CLEANUP(mu_map_clear) struct mu_map passed = {0};

	for (const struct sch_queue *q = s->c->queue; q < s->c->queue + s->c->queue_count; q++) {
		struct sch_rank rank = {.tier = q->tier};
		struct mu_map_walk walk;

		if (!mu_bits_intersects(&q->part->nodes, &s->own.part->nodes))
			continue;
		mu_map_walk_from_u64(&walk, &q->part->queue, 0);
		for (struct sch_job *job;
		     (job = mu_map_walk_next_u64(&walk, &rank.key)) && sch__is_ahead(&rank, &s->rank);)
			if (still_waits(s, job) && !mu_map_put_u64(&passed, job->id, job))
				sch__job_fact(s->facts, job, why_passed(s, job), TRACE_PASSED_PRIVATE);
	}
	return passed.count > 0;
}

static const struct sch_job *first_behind(const struct survey *s, const struct sch_queue *q)
{
	struct mu_map_walk walk;
	uint64_t key = 0;

	if (q->tier > s->rank.tier || !mu_bits_intersects(&q->part->nodes, &s->nodes))
		return NULL;
	mu_map_walk_from_u64(&walk, &q->part->queue, q->tier == s->rank.tier ? s->rank.key : 0);
	for (const struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &key));)
		if (still_waits(s, job))
			return job;
	return NULL;
}

static void add_next_job(const struct survey *s)
{
	const struct sch_cycle *c = s->c;
	struct sch_contender next = {0};
	struct sch_rank best = {0};

	for (const struct sch_queue *q = c->queue; q < c->queue + c->queue_count; q++) {
		const struct sch_job *job = first_behind(s, q);

		if (!job)
			continue;
		struct sch_rank rank = sch__rank(c->st, job, q->part);

		if (!next.job || sch__is_ahead(&rank, &best)) {
			next = (struct sch_contender){job, q->part};
			best = rank;
		}
	}
	if (!next.job || !sch__facts_may_name(s->facts, next.job))
		return;
	const Mu__QueueOrder *order = sch__describe_queue_order(c, s->own, next, c->arena);
	struct sch_fact fact = {TRACE_NEXT_IN_QUEUE, why_factor_name(order->factor),
				.value = order->second_priority, .chosen_value = order->first_priority};

	sch__job_fact(s->facts, next.job, fact, TRACE_NONE);
}

void sch__trace_queue(struct sch_cycle *c, const struct sch_placement *p, struct sch_fact route,
		      int64_t end_usec, struct sch_facts *facts)
{
	struct survey s = {c, {p->job, p->request->need.part}, .end_usec = end_usec, .facts = facts};
	bool has_limit = p->limit_sec || sch__job_limit_in(p->job, s.own.part) >= 0;
	char limit[32];

	s.rank = sch__rank(c->st, s.own.job, s.own.part);
	if (p->job->het_offset) {
		s.own.job = sch__het_leader(c->st, p->job);
		s.own.part = sch__first_part(c->st, s.own.job);
	}
	for (uint32_t i = 0; i < p->count; i++)
		mu_bits_set(&s.nodes, p->pick[i].node->rank);
	for (size_t i = 0; i < c->decision.reasons.count; i++) {
		Mu__ReasonSet *set = c->decision.reasons.v[i];

		mu_map_put_u64(&s.reasons, set->job, set);
	}
	bool has_passed = add_passed_jobs(&s);

	if (route.cause)
		sch__fact(facts, route);
	else if (has_passed)
		sch__fact(facts, (struct sch_fact){TRACE_PASSED_JOBS, .time_usec = has_limit ? end_usec : 0});
	else
		sch__fact(facts,
			  (struct sch_fact){TRACE_FIRST_IN_QUEUE, .name = s.own.part->row->conf->name});
	if (!route.cause && s.own.job->priority == SCH_PRIORITY_FIRST)
		sch__fact(facts, (struct sch_fact){.cause = TRACE_RESUMED});
	if (!route.cause)
		add_next_job(&s);
	if (p->limit_sec) {
		mu_span_print(p->limit_sec, 0, limit);
		sch__fact(facts, (struct sch_fact){TRACE_SHORTENED, .detail = limit});
	}
	mu_bits_free(&s.nodes);
	mu_map_clear(&s.reasons);
}
