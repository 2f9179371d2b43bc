/* sched/policy/factor.c: priority/multifactor. Factors are Q32, weights whole numbers; each product is cut to a
 * whole number by itself, so that what sprio shows adds up. Numbers are computed when a job comes, and anew
 * for all that wait once in PriorityCalcPeriod, a bounded number per Tick: age and usage move slowly, and a
 * queue whose order changed with every position would have to be sorted for every pass. */
#include "proto/config/keys.h"
#include "sched/policy/factor.h"
#include "sched/policy/limit.h"
#include "sched/state/account.h"
#include "sched/state/demand.h"
#include "sched/state/digest.h"
#include "sched/state/fairshare.h"
#include "sched/record/intern.h"
#include "sched/state/queue.h"
#include "sched/record/state.h"
#include "sched/state/service.h"
#include "sched/state/work.h"

#include <assert.h>

enum {
	PRIORITIES_PER_TICK = 1000, /* below SCH_LEVEL_SLICES */
	COST_FACTORS = 3
};

static uint64_t age_usec(const struct sch_state *st, const struct sch_job *j)
{
	const struct sch_policy *p = &st->accounts.policy;
	int64_t from = p->accrue_always ? j->submit_usec : j->eligible_usec, now = st->cluster->now_usec;
	const struct sch_job *aged = sch__age_giver(st, j);
	if (aged != j)
		return (uint64_t)(now - aged->submit_usec);
	if (from && j->accrue_usec > from)
		from = j->accrue_usec;
	if (!from || from >= now || j->accrue_usec < 0)
		return 0;
	return (uint64_t)(now - from);
}

static uint64_t size_factor(const struct sch_state *st, const struct sch_job *j, const struct sch_demand *d)
{
	const struct sch_policy *p = &st->accounts.policy;
	uint64_t nodes = mu_fixed_ratio((uint64_t)d->v[SCH_TRES_NODE], p->total[SCH_TRES_NODE]);
	uint64_t cpus = mu_fixed_ratio((uint64_t)d->v[SCH_TRES_CPU], p->total[SCH_TRES_CPU]);
	uint64_t size = (nodes + cpus) / 2;
	if (p->small_relative) {
		uint64_t minutes = j->time_limit_sec > 60 ? (uint64_t)j->time_limit_sec / 60 : 1;
		if (j->time_limit_sec < 0)
			minutes = UINT64_C(365) * 1440;
		size = cpus / minutes;
	}
	return p->favor_small ? MU_FIXED_ONE - size : size;
}

static uint64_t normal(uint64_t value, uint64_t max, bool absolute)
{
	if (absolute)
		return value * MU_FIXED_ONE; /* A number of its own, times the weight. */
	return mu_fixed_ratio(value, max);
}

/* A job's share of its partition's resources; of the cluster's for licences. */
static uint64_t tres_parts(const struct sch_state *st, const struct sch_part *part,
			   const struct sch_demand *d, struct sch_factors *ret, uint64_t *penalty)
{
	const struct sch_policy *p = &st->accounts.policy;
	uint64_t sum = 0;
	for (uint32_t i = 0; i < SCH_TRES_MAX; i++) {
		if (!p->tres_weight[i])
			continue;
		bool own = part && sch__since(st, SCH_LEVEL_PRIORITIES) && !(p->licences >> i & 1);
		ret->tres_factor[i] = normal((uint64_t)d->v[i], own ? part->total[i] : p->total[i], p->no_normal_tres);
		if ((int64_t)p->tres_weight[i] < 0 && sch__since(st, SCH_LEVEL_NEGATIVE_WEIGHTS)) {
			uint64_t points = sch__weigh(-p->tres_weight[i], ret->tres_factor[i]);

			ret->tres[i] = -points;
			*penalty = mu_fixed_add(*penalty, points);
			continue;
		}
		ret->tres[i] = sch__weigh(p->tres_weight[i], ret->tres_factor[i]);
		sum += ret->tres[i];
	}
	return sum;
}

void sch__factors(const struct sch_state *st, const struct sch_job *j, const struct sch_part *part,
		  const Mu__JobSpec *spec, struct sch_factors *ret)
{
	const struct sch_policy *p = &st->accounts.policy;
	const struct sch_assoc *a = sch__assoc(st, j->assoc);
	const struct sch_qos *q = sch__qos(st, sch__text(j->qos));
	struct sch_demand d;
	memset(ret, 0, sizeof(*ret));
	sch__demand_requested(st, j, part, &d);
	ret->factor[SCH_W_AGE] = mu_fixed_ratio(age_usec(st, j), (uint64_t)p->max_age_usec);
	if (a)
		ret->factor[SCH_W_ASSOC] = normal(sch__since(st, SCH_LEVEL_CATALOG) ? a->priority : a->row->priority,
						  p->assoc_max, p->no_normal_assoc);
	ret->factor[SCH_W_FAIR] = a ? a->row->fair : 0;
	ret->factor[SCH_W_SIZE] = size_factor(st, j, &d);
	ret->factor[SCH_W_PART] = sch__partition_factor(st, part);
	ret->factor[SCH_W_QOS] = q ? normal(q->row->priority, p->qos_max, p->no_normal_qos) : 0;
	uint64_t sum = 0, penalty = 0; /* The penalty comes from negative weights in PriorityWeightTRES. */
	for (int i = 0; i < SCH_WEIGHTS; i++) {
		ret->part[i] = i == SCH_W_TRES ? tres_parts(st, part, &d, ret, &penalty)
					       : sch__weigh(p->weight[i], ret->factor[i]);
		sum = mu_fixed_add(sum, ret->part[i]);
	}
	ret->part[SCH_W_TRES] -= penalty;
	ret->nice = spec->nice;
	if (p->responsive)
		ret->responsive = sch__responsive(st, j, age_usec(st, j) / SCH_USEC);
	ret->site = (int64_t)spec->site_factor + ret->responsive.points;
	int64_t total = (int64_t)(sum > UINT32_MAX ? UINT32_MAX : sum) + ret->site - ret->nice;
	total -= (int64_t)(penalty > UINT32_MAX ? UINT32_MAX : penalty);
	ret->priority = total < 1 ? 1 : total > UINT32_MAX - 2 ? UINT32_MAX - 2 : (uint32_t)total;
}

/* ---- anew, from time to time ---- */

/* Something ran since the factors were made: sshare shows them, also while nobody waits. */
static bool usage_moves(const struct sch_state *st)
{
	const struct sch_assoc *root = st->accounts.tree_count ? st->accounts.tree[0] : NULL;
	return root && (root->tally.jobs || root->usage.usec > st->cluster->priority_usec);
}

/* A periodic round sets priority_usec before it moves the cursor. */
bool sch__priorities_mixed(const struct sch_state *st)
{
	return st->cluster->priority_cursor && !st->cluster->priority_usec;
}

int64_t sch__priorities_due(const struct sch_state *st)
{
	const struct sch_policy *p = &st->accounts.policy;
	if (sch__priorities_mixed(st))
		return st->cluster->now_usec;
	if (!p->multifactor || !sch_founded(st))
		return 0;
	if (st->cluster->priority_cursor)
		return st->cluster->now_usec;
	if (sch__work_pending(st, MU__WORK_KIND__WORK_RENEW_PRIORITIES) ||
	    sch__work_pending(st, MU__WORK_KIND__WORK_RESET_PRIORITIES))
		return 0;
	if (!st->pending && !usage_moves(st))
		return 0;
	return st->cluster->priority_usec + (p->calc_usec > SCH_USEC ? p->calc_usec : SCH_USEC);
}

static void renew(struct sch_state *st, struct sch_job *j)
{
	mu_arena_reset(&st->scratch->read);
	const Mu__JobSpec *spec = sch__spec_open(j->spec, &st->scratch->read);
	struct sch_factors f;
	sch__factors(st, j, sch__first_part(st, j), spec, &f);
	if (f.priority == j->priority)
		return;
	if (f.priority < j->priority && sch__since(st, SCH_LEVEL_INCR_ONLY) && mu_conf_PriorityFlags_INCR_ONLY(sch__conf(st)))
		return;
	sch__queue_out(st, j);
	j->priority = f.priority;
	sch__queue_in(st, j);
	sch__touch(st, &j->rec);
}

static void visit(struct sch_state *st, struct sch_job *j)
{
	int64_t accrue_usec = j->accrue_usec;
	uint32_t priority = j->priority;
	sch__limit_accrue(st, j);
	if (j->state == JOB_PENDING && j->priority && !j->priority_fixed) {
		renew(st, j);
		sch__work_spend(st, COST_FACTORS);
	}
	if (j->priority != priority || j->accrue_usec != accrue_usec)
		sch__work_spend(st, sch__job_cost(j));
}

bool sch__priorities_renew_slice(struct sch_ev *ev, Mu__WorkRow *row)
{
	return !ev->st->accounts.policy.multifactor || sch__work_each_job(ev->st, row, visit);
}

void sch__priorities_tick(struct sch_ev *ev)
{
	struct sch_state *st = ev->st;
	Mu__ClusterRow *c = st->cluster;
	int64_t due = sch__priorities_due(st);
	if (!due || due > ev->now || sch__priorities_mixed(st))
		return;
	if (!c->priority_cursor) {
		c->priority_usec = ev->now;
		sch__fair(st);
		if (st->accounts.policy.flags)
			sch__wake(st); /* A UsageThreshold may let go. */
	}
	if (!c->priority_cursor && sch__since(st, SCH_LEVEL_SLICES)) {
		Mu__WorkRow row = sch__work_of_cluster(MU__WORK_KIND__WORK_RENEW_PRIORITIES);
		sch__work_add(st, &row);
		return;
	}
	uint64_t id = 0;
	struct sch_job *j = sch__job_from(st, (uint64_t)c->priority_cursor + 1, &id);
	for (uint32_t i = 0; i < PRIORITIES_PER_TICK && j; i++) {
		visit(st, j);
		c->priority_cursor = j->id;
		j = sch__job_from(st, id + 1, &id);
	}
	if (!j)
		c->priority_cursor = 0;
	st->cluster->priority_usec = c->priority_usec;
}
