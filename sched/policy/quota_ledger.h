/* sched/policy/quota_ledger.h: the accounts' quotas as they hold now, and what is charged to them.
 *
 * A ledger starts from the running jobs of the state, and a scheduling cycle adds its starts and claims. Where the quotas
 * of siblings add up to more than their parent has, each is cut in the same proportion. The root has what the nodes in
 * service have. So the effective quotas can always be met at once.
 *
 * A holder's load is what its jobs use, plus what the holders below it keep idle because of their LendTRES. */
#ifndef SCHED_POLICY_QUOTA_LEDGER_H
#define SCHED_POLICY_QUOTA_LEDGER_H

#include "sched/state/account_quota.h"

/* One TRES of one holder. */
struct sch_ledger_entry {
	int64_t quota; /* effective */
	int64_t used, pinned;
	int64_t kept_below;	      /* idle, and not lent by the holders below it */
	int64_t kept;		      /* the same with its own LendTRES */
	int64_t unlent_below, unlent; /* the same two, idle or not */
};

enum sch_charge_kind {
	SCH_CHARGE_START,
	SCH_CHARGE_CLAIM, /* the job will start when its victims are gone */
	SCH_CHARGE_WAIT	  /* the same without a claim, where it waits for licenses or a limit */
};

struct sch_charge {
	struct sch_charge *next_of_job, *next_of_leaf;
	enum sch_charge_kind kind;
	bool cancelled;
	int64_t end_usec;
	struct sch_quota_load load;
};

enum { SCH_LEDGER_HOMES = 256 };

struct sch_ledger {
	const struct sch_state *st;
	const struct sch_quota_tree *tree;
	struct mu_arena *arena;
	struct sch_ledger_entry *entry; /* see sch__ledger_at */
	int64_t leaving[SCH_TRES_MAX];	/* of the root's use: what preempted jobs still hold */
	uint32_t licenses;		/* a bit for each TRES that is one */
	uint32_t awaited;		/* of those: the ones that a job within its quota waits for */
	bool counts_on_leaving;		/* a decision needs the amounts of this slice's victims */
	struct mu_map by_job;		/* the newest charge */
	struct sch_charge **by_leaf;	/* likewise, by the holder's index */
	uint32_t *claims;		/* likewise: how many are claims of jobs that may borrow */
	uint32_t *gpu_type;		/* by the order of partitions; see sch__ledger_estimate */
	struct sch_coverage *coverage;	/* see borrowing.h */
	struct sch_known_home {
		uint32_t assoc;
		const struct sch_quota_holder *home;
	} known[SCH_LEDGER_HOMES]; /* see sch__ledger_home */
};

/* NULL if no account has a quota. Costs a look at each holder and each class of nodes. It is valid until the state changes. */
struct sch_ledger *sch__ledger_open(const struct sch_state *st, struct mu_arena *arena);
void sch__ledger_close(struct sch_ledger *ledger); /* accepts NULL */

/* The entries of HOLDER, by TRES. */
static inline struct sch_ledger_entry *sch__ledger_at(const struct sch_ledger *ledger,
						      const struct sch_quota_holder *holder)
{
	return &ledger->entry[(size_t)holder->index * ledger->tree->tres_count];
}

/* As sch__quota_home for the association of JOB. It remembers the answers, for walks through deep queues. */
const struct sch_quota_holder *sch__ledger_home(struct sch_ledger *ledger, const struct sch_job *job);
/* The load of JOB with DEMAND. */
void sch__ledger_load(const struct sch_ledger *ledger, const struct sch_job *job,
		      const struct sch_demand *demand, struct sch_quota_load *ret);
/* The least that the pending JOB would hold in PART. GPUs of any type count as those of the partition's only type. */
void sch__ledger_estimate(struct sch_ledger *ledger, const struct sch_job *job, const struct sch_part *part,
			  struct sch_quota_load *ret);
/* Adds COUNT times what NODE has to AMOUNT. */
void sch__ledger_add_node(const struct sch_ledger *ledger, const struct sch_node *node, int64_t count,
			  int64_t *amount);

/* Does nothing for a load without a leaf. */
void sch__ledger_charge(struct sch_ledger *ledger, const struct sch_job *job, enum sch_charge_kind kind,
			const struct sch_quota_load *load, int64_t end_usec);
/* Takes back the job's charges of that kind. */
void sch__ledger_cancel(struct sch_ledger *ledger, const struct sch_job *job, enum sch_charge_kind kind);
/* Counts as if the job of HOLDING had ended. Who is borrowing does not follow. */
void sch__ledger_release(struct sch_ledger *ledger, const struct sch_holding *holding);

/* A start that the ledger is asked about. */
struct sch_quota_question {
	const struct sch_job *job;
	const struct sch_quota_load *load;
	bool is_additional; /* it comes beside the job's claims, and does not take the place of one */
	bool is_placed;	    /* nodes have been found for it */
};

/* Where the job would be within a quota. */
struct sch_entitlement {
	const struct sch_quota_holder *holder; /* the lowest one; NULL: nowhere */
	const struct sch_quota_holder
	    *exceeded; /* the first above it whose quota it would exceed; may be NULL */
	/* The job refuses to borrow, and fits its leaf only because it counts before the jobs that run there. */
	bool displaces;
	/* If it displaces: when it began to wait. The jobs that have started since then went first, and do not yield to it. */
	int64_t since_usec;
};
struct sch_entitlement sch__ledger_entitlement(struct sch_ledger *ledger,
					       const struct sch_quota_question *question);
/* Whether the start would take the room of a job with a claim in a quota, so that this job would start as a borrower. */
bool sch__ledger_crowds_out_claim(struct sch_ledger *ledger, const struct sch_quota_question *question);
/* Whether LOAD would be within a quota if no other job ran. */
bool sch__ledger_could_cover(const struct sch_ledger *ledger, const struct sch_quota_load *load);
/* Whether the job has RIGHT, or a better one. */
bool sch__ledger_confirms(struct sch_ledger *ledger, const struct sch_quota_question *question,
			  const struct sch_entitlement *right);

/* For each TRES, by how much the use and what is not lent exceed the cluster; 0 where all that is idle is lent. The
 * start of QUESTION, which may be NULL, counts. So do the COUNT holdings in LEAVING, and what their accounts will keep. */
void sch__ledger_overdraft(struct sch_ledger *ledger, const struct sch_quota_question *question,
			   void *const *leaving, size_t count, int64_t *ret);

static inline bool sch__is_quota_reason(uint32_t reason)
{
	return reason == REASON_AccountQuota || reason == REASON_AccountBorrowLimit ||
	       reason == REASON_AccountLendLimit;
}

/* Why the job may not start, whatever is free; else REASON_None. */
uint32_t sch__ledger_refusal(struct sch_ledger *ledger, const struct sch_quota_question *question);

#endif
