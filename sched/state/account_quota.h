/* sched/state/account_quota.h: the accounts that have a quota (QuotaTRES), and the jobs that count under them. All of it
 * is derived from rows, and exists only while some account has a quota. muster-quotas(7) has the rules.
 *
 * These quotas are unrelated to the users' shares of the controller (log/ctld/runtime/quota.def).
 *
 * The holders of quotas form a tree, whose root stands for the cluster. A holder with other holders below it gets one
 * more child, its rest: the quota that it has not handed down. So every job counts at a leaf, and at all holders above. */
#ifndef SCHED_STATE_ACCOUNT_QUOTA_H
#define SCHED_STATE_ACCOUNT_QUOTA_H

#include "sched/record/state.h"

/* One TRES of one holder. */
struct sch_quota_item {
	int64_t quota;			  /* where it has none of its own: the sum of those below */
	int64_t borrow_limit, lend_limit; /* -1: none */
	int64_t used, pinned;		  /* by running jobs; by those of them that refuse to borrow */
};

struct sch_quota_holder {
	const struct sch_assoc *assoc;	 /* of a rest: that of its parent */
	struct sch_quota_holder *parent; /* NULL for the root */
	struct sch_quota_holder *rest;	 /* NULL for a leaf */
	uint32_t index, depth;
	uint32_t names;	      /* a bit for each TRES of which it has a quota */
	bool guarantees;      /* false for the root and its rest, which nobody was promised */
	struct mu_map by_end; /* of a leaf: its holdings by be64 expected end, be32 job */
	struct sch_quota_item item[];
};

/* What a job holds, or would hold, of the TRES that have quotas. */
struct sch_quota_load {
	struct sch_quota_holder *leaf; /* NULL: quotas do not apply to the job */
	uint32_t uses;		       /* a bit for each amount above 0 */
	bool pinned;		       /* the job refuses to borrow */
	/* The next three are only for sched/policy/released_victims.h. */
	const struct sch_job *job;
	const struct sch_quota_holder *home; /* these two: see released_uncounted.h */
	int64_t gpu_parts;
	int64_t amount[SCH_TRES_MAX];
};

/* A running or suspended job, or one component. */
struct sch_holding {
	struct sch_job *job;
	const struct sch_assoc *assoc; /* may be NULL */
	int64_t end_usec;
	bool leaving; /* it is preempted or reclaimed already */
	struct sch_quota_load load;
};

/* All arrays and masks of this module go by the index into TRES. */
struct sch_quota_tree {
	uint8_t tres[SCH_TRES_MAX]; /* their numbers in the state */
	uint32_t tres_count;
	struct sch_quota_holder **holder; /* the root first, and parents before their children */
	uint32_t holder_count;
	bool has_limits;	/* some holder limits its borrowing or lending */
	bool is_nested;		/* some account with a quota has another below it */
	struct mu_map by_assoc; /* holders by the ID of their association */
	struct mu_map by_start; /* holdings by be64 start, be32 job */
	struct mu_map leaving;	/* holdings by job ID */
};
/* Frees the holders and holdings. */
void sch__quota_tree_clear(struct sch_state *st, struct sch_quota_tree *tree);
/* Frees the state's tree, if it has one. */
void sch__quota_tree_free(struct sch_state *st);
size_t sch__quota_holder_size(const struct sch_quota_tree *tree);

/* The leaf for the jobs of ASSOC, which may be NULL, if they use a TRES that its nearest holder names. */
struct sch_quota_holder *sch__account_leaf(const struct sch_quota_tree *tree, const struct sch_assoc *assoc);
/* The same if they use the TRES of the mask USES, which is not empty. */
struct sch_quota_holder *sch__quota_leaf(const struct sch_quota_tree *tree, const struct sch_assoc *assoc,
					 uint32_t uses);
/* Whether HOLDER is TOP or lies below it. */
bool sch__holder_is_below(const struct sch_quota_holder *holder, const struct sch_quota_holder *top);

enum sch_borrow_choice sch__borrow_choice(const Mu__JobSpec *spec);
/* The first component speaks for a heterogeneous job. */
bool sch__refuses_to_borrow(const struct sch_state *st, const struct sch_job *job);

/* The load of JOB, of association ASSOC, with DEMAND. The state must have quotas. */
void sch__quota_load(const struct sch_state *st, const struct sch_job *job, const struct sch_assoc *assoc,
		     const struct sch_demand *demand, struct sch_quota_load *ret);

/* These keep the tree current, and cost its depth. The state must have quotas. */
void sch__quota_hold(struct sch_state *st, struct sch_job *job, const struct sch_assoc *assoc,
		     const struct sch_demand *demand, int64_t end_usec);
void sch__quota_release(struct sch_state *st, const struct sch_job *job);

/* Stores a copy of HOMES, which may be NULL. */
void sch__run_set_homes(struct sch_run *run, const Mu__RunHomes *homes);

/* NULL if JOB does not run, or quotas do not apply to it. */
const struct sch_holding *sch__quota_holding(const struct sch_quota_tree *tree, const struct sch_job *job);

enum { SCH_BEGIN_SOON_SEC = 120 }; /* the longest delay of a requeue; see sched/backfill/upcoming.h */

/* Whether jobs that are not eligible can keep resources from others; see sched/backfill/kept_places.h. */
static inline bool sch__keeps_places(const struct sch_state *st)
{
	return st->accounts.quotas && sch__since(st, SCH_LEVEL_QUOTA_GUARANTEE);
}

static inline bool sch__has_tres(uint32_t mask, uint32_t index)
{
	return (mask >> index & 1) != 0;
}

#endif
