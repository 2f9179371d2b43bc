/* sched/policy/responsive.c: see responsive.h. */
#include "sched/policy/responsive.h"

#include "proto/base/fixed.h"
#include "sched/state/account.h"
#include "sched/state/run_history.h"
#include "sched/state/user_load.h"

enum { SHORTEST_SEC = 300, WHOLE_CLUSTER_SEC = 21600, HEAD_START_SEC = 43200 };
enum { SOLE_WEIGHT = 10000, SIMILAR_FRACTION = 10 };

/* With 8 bits after the point. */
static uint64_t square_root(uint32_t value)
{
	uint64_t root = 0;

	for (uint64_t bit = 1 << 23; bit; bit >>= 1)
		if ((root | bit) * (root | bit) <= (uint64_t)value << 16)
			root |= bit;
	return root;
}

/* The term may overturn what waiting can, and a tenth of the least of the factors that express entitlement. */
static uint32_t weight_of(const struct sch_policy *p)
{
	static const enum sch_weight entitlements[] = {SCH_W_FAIR, SCH_W_QOS, SCH_W_ASSOC, SCH_W_PART};
	uint64_t least = 0;

	for (size_t i = 0; i < sizeof entitlements / sizeof *entitlements; i++) {
		uint64_t weight = p->weight[entitlements[i]];

		if (weight && (!least || weight < least))
			least = weight;
	}
	uint64_t weight = p->weight[SCH_W_AGE] + (least ? least / SIMILAR_FRACTION : SOLE_WEIGHT);
	return weight < INT32_MAX ? (uint32_t)weight : INT32_MAX;
}

uint32_t sch__responsive_weight(const struct sch_state *st)
{
	return weight_of(&st->accounts.policy);
}

static void lengthen(struct sch_responsive *r, uint64_t sec, Mu__LengthSource source)
{
	sec = sec < SCH_LONG_RUN_SEC ? sec : SCH_LONG_RUN_SEC;
	if (sec <= r->length_sec)
		return;
	r->length_sec = (uint32_t)sec;
	r->source = source;
}

/* The work of the user's pending jobs. Those with long limits are taken to run for HISTORY_SEC, unless that is 0. */
static uint64_t pending_work(const struct sch_user_load *load, int kind, uint32_t history_sec)
{
	if (!history_sec)
		return load->pending_sec[kind];
	return mu_fixed_add(load->pending_sec[kind] - load->long_sec[kind],
			    mu_fixed_muldiv(load->long_amount[kind], history_sec, 1));
}

struct sch_responsive sch__responsive(const struct sch_state *st, const struct sch_job *job,
				      uint64_t wait_sec)
{
	const struct sch_policy *p = &st->accounts.policy;
	struct sch_responsive r = {.weight = weight_of(p), .length_sec = SHORTEST_SEC};
	struct sch_user_load load = sch__user_load(st, job);
	uint32_t gpu = sch__tres_known(st, "gres/gpu");
	const uint64_t total[SCH_LOAD_KINDS] = {[SCH_LOAD_CPUS] = p->total[SCH_TRES_CPU],
						[SCH_LOAD_GPUS] = gpu < SCH_TRES_MAX ? p->total[gpu] : 0,
						[SCH_LOAD_NODES] = p->total[SCH_TRES_NODE]};

	uint32_t history_sec = sch__run_history_mean_sec(st, job);
	uint64_t own_sec = sch__has_long_limit(job) ? SCH_LONG_RUN_SEC : (uint64_t)job->time_limit_sec;

	if (sch__has_long_limit(job) && history_sec) {
		own_sec = history_sec;
		r.source = MU__LENGTH_SOURCE__LENGTH_HISTORY;
	}
	lengthen(&r, own_sec, r.source);
	for (int i = 0; i < SCH_LOAD_KINDS; i++) {
		if (!total[i])
			continue;
		lengthen(&r, pending_work(&load, i, history_sec) / total[i],
			 MU__LENGTH_SOURCE__LENGTH_PENDING);
		uint64_t by_share = mu_fixed_muldiv(WHOLE_CLUSTER_SEC, load.running[i], total[i]);
		lengthen(&r, mu_fixed_muldiv(by_share, load.running[i], total[i]),
			 MU__LENGTH_SOURCE__LENGTH_RUNNING);
	}
	/* x / (x + 1) keeps the order within the weight. x is 1 for the shortest job at its submission. */
	uint64_t urgency = (wait_sec + HEAD_START_SEC) * square_root(SHORTEST_SEC);
	r.points = (uint32_t)mu_fixed_muldiv(r.weight, urgency,
					     urgency + HEAD_START_SEC * square_root(r.length_sec));
	return r;
}
