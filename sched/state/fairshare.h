/* sched/state/fairshare.h: interface of fairshare.c. */
#ifndef SCHED_STATE_FAIRSHARE_H
#define SCHED_STATE_FAIRSHARE_H

#include "sched/record/state.h"

/* Limits in minutes move with time: once a minute is a pass due while something waits. They are judged as of
 * ClusterRow.limits_usec, the last time at which a pass became due, so that nothing changes between passes.
 */
void sch__limits_timed(struct sch_state *st);
bool sch__caps_are_timed(const struct sch_caps *c);

void sch__policy(struct sch_state *st); /* from the configuration */
/* The part of it that depends on accounting records. It looks at no node and no association. */
void sch__policy_follow_accounts(struct sch_state *st);
/* N's share of the totals, before and after what it has changes. */
/* The partition factor of a job in PART (may be NULL), in 2^-32. */
uint64_t sch__partition_factor(const struct sch_state *st, const struct sch_part *part);
/* WEIGHT times FACTOR, to the nearest whole number: a tenth of 4000 is 400. */
uint64_t sch__weigh(uint64_t weight, uint64_t factor);
void sch__policy_node(struct sch_state *st, const struct sch_node *n, int sign);
/* Amounts of U at NOW, COUNT of them, into RET. */
void sch__usage_at(const struct sch_state *st, const struct sch_usage *u, const struct sch_tally *t,
		   bool decays, int64_t now, uint64_t *ret, uint32_t count);
void sch__usage_settle(struct sch_state *st, struct sch_usage *u, const struct sch_tally *t, bool decays);
bool sch__qos_flag(const struct sch_qos *q, enum sch_qos_flag flag); /* Q may be NULL */
bool sch__job_flag(const struct sch_state *st, const struct sch_job *j,
		   enum sch_qos_flag flag); /* of its QOS */
/* The last reset of all usage and the next; both 0 without PriorityUsageResetPeriod. */
void sch__usage_period(const struct sch_state *st, int64_t *ret_from_usec, int64_t *ret_until_usec);
void sch__usage_settle_all(struct sch_state *st);
void sch__fair(struct sch_state *st); /* all fair-share factors anew */
/* The same after a change of the tree: at once in a small one, otherwise at ClusterRow.fair_due_usec. */
void sch__fair_soon(struct sch_state *st);
void sch__fair_tick(struct sch_state *st);
void sch__fair_load(struct sch_state *st); /* takes the factors from the FairShareRow, if there is one */
/* Of an association among those with whom it shares, now: its part of the shares and of the usage in 2^-32,
 * and the one over the other in 2^-16 (UINT64_MAX without usage). With Fairshare=parent, the parent's. */
struct sch_standing {
	uint64_t shares, usage, level;
};
/* What sch__standing remembers between calls on a state that does not change. Zero-initialise it. */
struct sch_sibling_sums {
	struct mu_map by_parent;
	struct mu_arena arena;
};
void sch__sibling_sums_done(struct sch_sibling_sums *cache);
struct sch_standing sch__standing(const struct sch_state *st, const struct sch_assoc *a,
				  struct sch_sibling_sums *cache);

#endif
