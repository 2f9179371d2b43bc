/* sched/backfill/preemption.c: see preemption.h. */
#include "sched/backfill/preemption.h"

#include <stdlib.h>

#include "sched/backfill/idle_gpus.h"
#include "sched/backfill/leaving.h"
#include "sched/policy/homes.h"
#include "sched/state/idle_brake.h"
#include "sched/state/queue.h"

/* Their orders fit into a log entry beside a full slice and a wide claim. */
enum { VICTIMS_PER_SLICE = 2500 };

struct repayment {
	struct sch_ledger *ledger;
	const struct sch_quota_load *load;
	const struct sch_quota_holder *taker;
};

static void undo_repayment(void *arg)
{
	const struct repayment *repayment = arg;

	sch__ledger_hand_over(repayment->ledger, repayment->load, repayment->taker, -1);
}

void sch__repay_victim(struct sch_cycle *c, const struct sch_victim *v, const struct sch_job *by)
{
	if (!v->load->leaf || !c->ledger->has_shares)
		return;
	bool may_stay_inside = v->reclaims && c->ledger->tree->is_nested;
	const struct sch_quota_holder *taker = may_stay_inside ? sch__ledger_leaf(c->ledger, by) : NULL;

	sch__ledger_hand_over(c->ledger, v->load, taker, 1);
	sch__journal_add(&c->journal, undo_repayment, &(struct repayment){c->ledger, v->load, taker},
			 sizeof(struct repayment));
}

static void add_order(struct sch_cycle *c, const struct sch_victim *v, const struct sch_job *by)
{
	Mu__Preempt *order = mu_arena_reserve(c->arena, sizeof(*order));

	mu__preempt__init(order);
	SCH_SET(order, job, v->job->id);
	SCH_SET(order, attempt, v->job->attempt);
	SCH_SET(order, by, by->id);
	SCH_SET(order, how, v->how);
	SCH_SET(order, reclaims, v->reclaims);
	SCH_SET(order, idle_gpus, v->is_idle);
	if (v->is_idle)
		SCH_SET(order, idle_period_sec, sch__idle_period_sec(v->job));
	SCH_SET(order, not_before_usec, v->not_before_usec);
	if (v->not_before_usec) {
		SCH_SET(order, for_amount, v->is_off_claim);
		SCH_SET(order, beyond_borrowed, v->is_beyond_borrowed);
	}
	if (v->how != SCH_PREEMPT_SUSPEND)
		SCH_SET(order, grace_sec, v->grace_usec / SCH_USEC);
	sch__decision_add(c, &c->decision.preemptions, order, v->reclaims ? 40 : 24, 1 + v->held_count);
}

static int by_node(const void *a, const void *b)
{
	const struct sch_victim *x = *(struct sch_victim *const *)a, *y = *(struct sch_victim *const *)b;
	uint32_t x_rank = x->held_count ? x->held->rank : 0;
	uint32_t y_rank = y->held_count ? y->held->rank : 0;

	if (x_rank != y_rank)
		return x_rank < y_rank ? -1 : 1;
	return x->job->id < y->job->id ? -1 : 1;
}

static void make_leave(struct sch_cycle *c, struct sch_victim *v)
{
	sch__leaving_add(c, v);
	for (uint32_t i = 0; c->ledger && i < v->held_count; i++) {
		struct sch_tenant *tenant = sch__tenant_of(c->ledger->homes, v->held[i].job);

		if (!tenant)
			continue;
		sch__note_tenant(c->ledger->homes, tenant);
		sch__homes_add(c->ledger->homes, tenant, false);
		tenant->holder = NULL;
		tenant->is_leaving = true;
	}
}

bool sch__victims_preempt(struct sch_cycle *c, const struct sch_victims *victims, const struct sch_job *by)
{
	uint32_t i = 0;

	/* The next search then finds whole nodes that are being freed. */
	if (c->decision.preemptions.count + victims->count > VICTIMS_PER_SLICE)
		qsort(victims->v, victims->count, sizeof(void *), by_node);
	for (; i < victims->count && c->decision.preemptions.count < VICTIMS_PER_SLICE; i++) {
		struct sch_victim *v = victims->v[i];
		int64_t latest_end = v->limit_usec + sch__over_time_sec(c->st, v->job) * SCH_USEC;

		/* A job that ends in time by itself is left to finish. */
		if (v->how == SCH_PREEMPT_SUSPEND || latest_end > victims->gone_usec)
			add_order(c, v, by);
		else
			v->gone_usec = sch__after_now(c, latest_end);
		if (v->how == SCH_PREEMPT_SUSPEND)
			sch__remove_victim(c, v, SCH_FROM_NODES);
		else
			make_leave(c, v);
		sch__victim_nodes(v, &c->vacated);
		sch__repay_victim(c, v, by);
		sch__notes(c, v->job->id)->is_taken = true;
	}
	sch__limit_idle_victims(c);
	sch__line_forget(c->line);
	sch__note_freed(c, true);
	c->settled = false;
	c->has_victims_left = i < victims->count;
	return !c->has_victims_left;
}
