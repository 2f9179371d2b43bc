/* sched/explain/order.c: see order.h and sched/why.h. */
#include "sched/explain/order.h"

#include "sched/backfill/preview.h"
#include "sched/backfill/quota_preview.h"
#include "sched/backfill/setup.h"
#include "sched/fault/requeue.h"
#include "sched/policy/factor.h"
#include "sched/record/intern.h"
#include "sched/state/het_lookup.h"
#include "sched/state/plan.h"
#include "sched/state/precedence.h"
#include "sched/why.h"

#define FACTOR(name) MU__ORDER_FACTOR__ORDER_##name

/* The part of the priority in which FIRST leads most. */
static Mu__OrderFactor largest_lead(const struct sch_cycle *c, struct sch_contender first,
				    struct sch_contender second)
{
	struct sch_factors a, b;

	sch__factors(c->st, first.job, first.part, sch__spec_open(first.job->spec, c->arena), &a);
	sch__factors(c->st, second.job, second.part, sch__spec_open(second.job->spec, c->arena), &b);
	int64_t responsive = (int64_t)a.responsive.points - (int64_t)b.responsive.points;
	const int64_t lead[] = {
	    [FACTOR(AGE)] = (int64_t)(a.part[SCH_W_AGE] - b.part[SCH_W_AGE]),
	    [FACTOR(FAIR_SHARE)] = (int64_t)(a.part[SCH_W_FAIR] - b.part[SCH_W_FAIR]),
	    [FACTOR(QOS)] = (int64_t)(a.part[SCH_W_QOS] - b.part[SCH_W_QOS]),
	    [FACTOR(SIZE)] = (int64_t)(a.part[SCH_W_SIZE] - b.part[SCH_W_SIZE]),
	    [FACTOR(PARTITION)] = (int64_t)(a.part[SCH_W_PART] - b.part[SCH_W_PART]),
	    [FACTOR(ASSOCIATION)] = (int64_t)(a.part[SCH_W_ASSOC] - b.part[SCH_W_ASSOC]),
	    [FACTOR(TRES)] = (int64_t)(a.part[SCH_W_TRES] - b.part[SCH_W_TRES]),
	    [FACTOR(NICE)] = b.nice - a.nice,
	    [FACTOR(SITE)] = a.site - b.site - responsive,
	    [FACTOR(RESPONSIVE)] = responsive,
	};
	Mu__OrderFactor largest = FACTOR(PRIORITY);

	for (size_t i = 0; i < sizeof lead / sizeof *lead; i++)
		if (lead[i] > lead[largest])
			largest = (Mu__OrderFactor)i;
	return largest;
}

/* Jobs with a lower number are served earlier, whatever their place in the queue. */
static uint32_t phase_of(struct sch_cycle *c, struct sch_contender contender)
{
	if (contender.job->run && contender.job->run->recovery.keep_until_usec)
		return 0;
	if (contender.job->plan_claim)
		return 1;
	return 2 + sch__best_rights(c, contender.job, contender.part).standing.kind;
}

bool sch__is_served_first(struct sch_cycle *c, struct sch_contender a, struct sch_contender b)
{
	struct sch_rank rank_a = sch__rank(c->st, a.job, a.part), rank_b = sch__rank(c->st, b.job, b.part);
	uint32_t phase_a = phase_of(c, a), phase_b = phase_of(c, b);

	return phase_a == phase_b ? sch__is_ahead(&rank_a, &rank_b) : phase_a < phase_b;
}

static Mu__OrderFactor deciding_factor(const struct sch_cycle *c, struct sch_contender first,
				       struct sch_contender second)
{
	struct sch_rank a = sch__rank(c->st, first.job, first.part),
			b = sch__rank(c->st, second.job, second.part);

	if (first.job->priority == SCH_PRIORITY_FIRST && second.job->priority != SCH_PRIORITY_FIRST)
		return FACTOR(RESTART);
	if (!sch__is_ahead(&a, &b))
		return FACTOR(EARLIER_PLAN);
	if (a.tier != b.tier)
		return FACTOR(TIER);
	if (sch__preempt_rank(c->st, first.job) != sch__preempt_rank(c->st, second.job))
		return FACTOR(PREEMPTING_QOS);
	if (!sch__outranks(&a, &b))
		return FACTOR(SUBMISSION);
	if (first.job->priority_fixed || second.job->priority_fixed)
		return FACTOR(FIXED_PRIORITY);
	return c->st->accounts.policy.multifactor ? largest_lead(c, first, second) : FACTOR(NICE);
}

Mu__QueueOrder *sch__describe_queue_order(const struct sch_cycle *c, struct sch_contender first,
					  struct sch_contender second, struct mu_arena *arena)
{
	Mu__QueueOrder *order = mu_arena_alloc(arena, sizeof(*order));

	mu__queue_order__init(order);
	SCH_SET(order, first, first.job->id);
	order->has_factor = true;
	order->factor = deciding_factor(c, first, second);
	bool priorities_decide = order->factor == FACTOR(PRIORITY) || order->factor >= FACTOR(FIXED_PRIORITY);

	if (priorities_decide && c->st->accounts.policy.multifactor) {
		SCH_SET(order, first_priority, sch__priority_in(c->st, first.job, first.part));
		SCH_SET(order, second_priority, sch__priority_in(c->st, second.job, second.part));
	}
	return order;
}

Mu__QueueOrder *sch__describe_order(struct sch_cycle *c, struct sch_contender first,
				    struct sch_contender second, struct mu_arena *arena)
{
	static const Mu__OrderFactor by_phase[] = {FACTOR(RESTART), FACTOR(PREEMPTION)};
	Mu__QueueOrder *order = sch__describe_queue_order(c, first, second, arena);
	uint32_t phase = phase_of(c, first);

	if (order->factor != FACTOR(RESTART) && phase < phase_of(c, second)) {
		order->factor = phase < sizeof by_phase / sizeof *by_phase ? by_phase[phase] : FACTOR(QUOTA);
		SCH_SET(order, first_priority, 0);
		SCH_SET(order, second_priority, 0);
	}
	return order;
}

/* Has no job unless ID is in the queue. */
static struct sch_contender contender_of(const struct sch_state *st, uint32_t id)
{
	const struct sch_job *job = sch__job(st, id);

	if (!job || job->state != JOB_PENDING || !sch__waits(st, job))
		return (struct sch_contender){0};
	job = sch__het_leader(st, job);
	return (struct sch_contender){sch__plan_part(st, job) ? job : NULL, sch__plan_part(st, job)};
}

Mu__QueueOrder *sch_explain_order(const struct sch_state *st, uint32_t id, uint32_t other_id,
				  struct mu_arena *arena)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena scratch = {0};
	struct sch_contender a = contender_of(st, id), b = contender_of(st, other_id);
	struct sch_cycle c;

	if (!a.job || !b.job || a.job == b.job)
		return NULL;
	sch__preview_open(&c, st, &scratch);
	bool a_is_first = sch__is_served_first(&c, a, b);
	Mu__QueueOrder *order = sch__describe_order(&c, a_is_first ? a : b, a_is_first ? b : a, arena);

	order->first = a_is_first ? id : other_id;
	sch__cycle_close(&c);
	return order;
}
