/* sched/policy/quota_ledger.h: the accounts' quotas, what is used of them, and where a pending job stands.
 *
 * A ledger starts from the running jobs of the state, and a scheduling cycle adds its starts and claims. The quotas of
 * top-level accounts hold as they are set, whichever nodes are down. Where those of an account's children add up to more
 * than its own, each is cut in the same proportion.
 *
 * What the accounts below a holder keep idle because of their LendTRES counts against its quota. */
#ifndef SCHED_POLICY_QUOTA_LEDGER_H
#define SCHED_POLICY_QUOTA_LEDGER_H

#include "sched/state/account_quota.h"

/* One TRES of one holder. */
struct sch_ledger_entry {
	int64_t
	    quota; /* effective; of the root: what the nodes in service have, and what jobs hold of the others */
	int64_t share; /* with share_idle: the quota and its part of what others leave idle */
	int64_t used, pinned;
	int64_t staying;	      /* held by the running jobs of the state that are not leaving */
	int64_t kept_below;	      /* idle, and not lent by the holders below it */
	int64_t kept;		      /* the same with its own LendTRES */
	int64_t unlent_below, unlent; /* the same two, idle or not */
	bool knows_repayment, can_repay_exactly; /* see released_overdraft.c */
};

struct sch_ledger {
	const struct sch_state *st;
	const struct sch_quota_tree *tree;
	struct mu_arena *arena;
	struct sch_ledger_entry *entry;		 /* see sch__ledger_at */
	bool has_shares;			 /* PreemptParameters=share_idle */
	uint32_t any_gpu;			 /* the bit of gres/gpu, if that has quotas */
	uint32_t gpu_types;			 /* a bit for each TRES that is a type of GPU, */
	struct mu_bits type_nodes[SCH_TRES_MAX]; /* and the nodes that have it; in the arena */
	uint32_t *only_gpu_type;		 /* by the order of partitions; see sch__ledger_estimate */
	int64_t *lent;				 /* see borrowing.c */
	struct sch_known_leaf *leaves;		 /* the latest answers of sch__ledger_leaf */
	struct sch_homes *homes;		 /* NULL until they are opened; see homes.h */
	int64_t *safe; /* a table of what the jobs on each holder's homes use; zeros without HOMES */

	/* For the rules of earlier releases, in released_*.c: */
	bool is_for_signals, counts_nodes, knows_gpu_parts;
	struct sch_node_use *node_use;
	int64_t *gpu_parts; /* by holder */
	struct sch_released_covers *covers;
};

/* NULL if no account has a quota. Costs a look at each holder and each class of nodes. The ledger is valid until the
 * state changes, and ends with ARENA. */
struct sch_ledger *sch__ledger_open(const struct sch_state *st, struct mu_arena *arena);
/* For released_victims.h: the same, but the victims that wait for their signal count as staying. */
struct sch_ledger *sch__ledger_open_for_signals(const struct sch_state *st, struct mu_arena *arena);
/* For released_reclaim.h: the quotas of top-level accounts are cut to what the nodes in service have. */
struct sch_ledger *sch__ledger_open_with_shortfall(const struct sch_state *st, struct mu_arena *arena);

/* The entries of HOLDER, by TRES. */
static inline struct sch_ledger_entry *sch__ledger_at(const struct sch_ledger *ledger,
						      const struct sch_quota_holder *holder)
{
	return &ledger->entry[(size_t)holder->index * ledger->tree->tres_count];
}

/* A zeroed amount for each holder and TRES, and the part of such a table that belongs to HOLDER. */
int64_t *sch__ledger_table(const struct sch_ledger *ledger);
static inline int64_t *sch__ledger_row(const struct sch_ledger *ledger, int64_t *table,
				       const struct sch_quota_holder *holder)
{
	return table + (size_t)holder->index * ledger->tree->tres_count;
}

/* A bit for each TRES in which the quota of HOLDER counts GPUs. */
static inline uint32_t sch__gpu_quotas(const struct sch_ledger *ledger, const struct sch_quota_holder *holder)
{
	return holder->names & ledger->any_gpu ? ledger->any_gpu : holder->names & ledger->gpu_types;
}

/* ---- loads ---- */

/* As sch__account_leaf for the association of JOB. */
const struct sch_quota_holder *sch__ledger_leaf(const struct sch_ledger *ledger, const struct sch_job *job);
/* The same by the ID of its association. */
const struct sch_quota_holder *sch__assoc_leaf(const struct sch_ledger *ledger, uint32_t assoc);
/* The load of JOB with DEMAND. */
void sch__ledger_load(const struct sch_ledger *ledger, const struct sch_job *job,
		      const struct sch_demand *demand, struct sch_quota_load *ret);
/* The load of the running JOB with all its components. It has no leaf if it holds nothing that has a quota. */
void sch__running_load(const struct sch_ledger *ledger, const struct sch_job *job,
		       struct sch_quota_load *ret);
/* Stores what NODE has of each TRES. */
void sch__node_amounts(const struct sch_ledger *ledger, const struct sch_node *node, int64_t *ret);
/* The least that the pending JOB would hold in PART. GPUs of any type count as those of the partition's only type. */
void sch__ledger_estimate(struct sch_ledger *ledger, const struct sch_job *job, const struct sch_part *part,
			  struct sch_quota_load *ret);
/* Adds the load MORE of one component to SUM, which counts at the lowest of their leaves. */
void sch__load_merge(const struct sch_ledger *ledger, struct sch_quota_load *sum,
		     const struct sch_quota_load *more);

/* The GPUs that JOB asks for, if it takes any type; else 0. */
int64_t sch__gpus_of_any_type(const struct sch_job *job);

/* One way in which a pending job, with all its components, can count under the quotas. */
struct sch_quota_option {
	struct sch_quota_load load;
	const struct mu_bits *nodes; /* those with one type of GPU; NULL: any */
};
enum { SCH_QUOTA_OPTIONS_MAX = SCH_TRES_MAX + 1 };
/* Returns their number, which is at least 1. If JOB takes GPUs of any type, the types that its account owns come first. */
size_t sch__ledger_options(struct sch_ledger *ledger, const struct sch_job *job, const struct sch_part *part,
			   struct sch_quota_option *ret);

/* Adds LOAD to what is used, or with a SIGN of -1 takes it out. */
void sch__ledger_add(struct sch_ledger *ledger, const struct sch_quota_load *load, int sign);
/* The same for what is staying. */
void sch__ledger_add_staying(struct sch_ledger *ledger, const struct sch_quota_load *load, int sign);
/* The running job with LOAD no longer stays, because a job of the leaf TAKER reclaims it. A department above both keeps
 * the amount. TAKER may be NULL, and a SIGN of -1 undoes the call. */
void sch__ledger_hand_over(struct sch_ledger *ledger, const struct sch_quota_load *load,
			   const struct sch_quota_holder *taker, int sign);
/* Whether the ledger was opened without HOLDING in what is staying. */
bool sch__ledger_counts_as_gone(const struct sch_ledger *ledger, const struct sch_holding *holding);

/* ---- questions about a further job with LOAD ---- */

/* Jobs go in this order. The first three have to fit on the homes of their holder. */
enum sch_standing_kind {
	SCH_WITHIN_OWN_QUOTA,
	SCH_WITHIN_PARENT_QUOTA,
	SCH_IN_PLACE_OF_LOWER, /* the ledger does not know this one; see sched/backfill/lower_jobs.h */
	SCH_WITHIN_SHARE,
	SCH_BEYOND_QUOTA
};

struct sch_job_standing {
	enum sch_standing_kind kind;
	const struct sch_quota_holder
	    *holder; /* the lowest that has room for the job; else its leaf, if any */
};

/* The first standing from FIRST on for which the amounts leave room. Only a search tells whether the homes do. */
struct sch_job_standing sch__ledger_standing(struct sch_ledger *ledger, const struct sch_quota_load *load,
					     enum sch_standing_kind first);
/* Whether LOAD fits the quota of HOLDER beside the jobs on its homes. */
bool sch__ledger_has_room(const struct sch_ledger *ledger, const struct sch_quota_holder *holder,
			  const struct sch_quota_load *load);
/* Whether it would if no other job ran. */
bool sch__ledger_fits_idle(const struct sch_ledger *ledger, const struct sch_quota_holder *holder,
			   const struct sch_quota_load *load);

/* Why BorrowTRES or LendTRES keep the job from starting off its account's homes; else REASON_None. IS_PLACED: nodes have been found for it. */
uint32_t sch__ledger_refuses_loan(struct sch_ledger *ledger, const struct sch_quota_load *load,
				  bool is_placed);
/* The same on any nodes. */
uint32_t sch__ledger_refusal(struct sch_ledger *ledger, const struct sch_quota_load *load, bool is_placed);

static inline bool sch__is_quota_reason(uint32_t reason)
{
	return reason == REASON_AccountQuota || reason == REASON_AccountBorrowLimit ||
	       reason == REASON_AccountLendLimit;
}

#endif
