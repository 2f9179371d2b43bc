/* sched/policy/homes.h: which nodes are the homes of each account, and which jobs are safe on them. See muster-quotas(7).
 *
 * A job that is wholly on the homes of one holder is a *tenant* of that holder. A node is *bound* to a holder for as long as it
 * has such a tenant. Binding takes the whole node out of the quota, or what is left of the quota if that is less. Holders whose
 * parts fit together can share a node. What a holder has bound counts for the holders above it, too, so a tenant of a department
 * is safe from other departments, and borrows as far as the department's teams are concerned.
 *
 * The rows store this with each run (RunHomes). The picture consists of sums for each node and holder, which only sch__homes_add
 * changes. homes_open.h keeps it equal to the rows. */
#ifndef SCHED_POLICY_HOMES_H
#define SCHED_POLICY_HOMES_H

#include "sched/policy/quota_ledger.h"
#include "sched/record/homes_cache.h"

/* Parts of a node are fractions of this number, which all usual counts of GPUs and CPUs divide. */
#define SCH_WHOLE_NODE INT64_C(2952069120)

/* How many nodes SHARE touches. */
static inline int64_t sch__whole_nodes(int64_t share)
{
	return (share + SCH_WHOLE_NODE - 1) / SCH_WHOLE_NODE;
}

enum { SCH_USE_CPUS, SCH_USE_MEMORY, SCH_USE_GPUS, SCH_USE_KINDS };

/* What a job has of one node that has a TRES with a quota. */
struct sch_home_place {
	const struct sch_node *node;
	int64_t use[SCH_USE_KINDS];
	int64_t share; /* what its holder owns of the node */
};

/* A run, a start or a claim; of a heterogeneous job, one component. */
struct sch_tenant {
	const struct sch_job *job;
	const struct sch_quota_load *load;     /* may be NULL */
	const struct sch_quota_holder *leaf;   /* NULL: quotas do not apply to it */
	const struct sch_quota_holder *holder; /* on whose homes it is; NULL: it borrows */
	struct sch_home_place *place;	       /* the largest use first */
	uint32_t count;
	int64_t end_usec;
	bool is_pinned;	 /* it refuses to borrow */
	bool is_forced;	 /* it has a holder only for that reason */
	bool is_leaving; /* it is preempted or reclaimed, and has no homes */
	bool is_run;
	/* Copies, because the job may be gone when its tenant is taken out: */
	uint32_t id;
	int64_t start_usec;
	const struct sch_str *qos, *partition;
	/* These belong to the picture: */
	bool is_added, is_changed;
	uint32_t serial;	 /* tells the tasks of an array apart */
	struct sch_tenant *next; /* in sch_homes.changed */
};

/* The sum of the tenants on one node that have the same holder and share. */
struct sch_stake {
	struct sch_stake *next;
	const struct sch_quota_holder *holder;
	int64_t share;
	int64_t tenants, use[SCH_USE_KINDS];
	int64_t borrowers; /* with a SHARE of 0: the holder's runs that are not safe by their rows */
};

/* The sum of a leaf's safe runs that have one QOS and partition. */
struct sch_safe_runs {
	struct sch_safe_runs *next;
	const struct sch_str *qos, *partition; /* valid while COUNT is not 0 */
	int64_t count, amount[SCH_TRES_MAX];
};

struct sch_holder_homes {
	struct mu_bits nodes;
	int64_t tenants;   /* whose holder it is */
	uint64_t version;  /* of a leaf: changes with its tenants */
	uint64_t bindings; /* changes with NODES */
	int64_t bound[SCH_TRES_MAX];
	int64_t safe_runs[SCH_TRES_MAX]; /* sch_ledger.safe without the starts and claims */
	/* Of a leaf: */
	struct mu_bits borrowed; /* the nodes on which it has borrowers, by the rows */
	struct mu_bits full;	 /* whole homes whose GPUs its tenants all have */
	struct sch_safe_runs *by_class;
};

/* What the nodes of one class have. */
struct sch_node_size {
	struct sch_node_size *next;
	const struct sch_class *class;
	struct mu_hash class_key;
	uint32_t tres; /* a bit for each amount above 0 */
	int64_t amount[SCH_TRES_MAX];
};

/* Everything is in the cache's arena. */
struct sch_homes {
	const struct sch_state *st;
	const struct sch_quota_tree *tree;
	struct sch_homes_cache *cache;
	struct sch_ledger *ledger;		/* the last that has opened it */
	struct sch_holder_homes *of;		/* by holder; the root has all homes */
	int64_t *safe;				/* see sch_ledger */
	struct sch_stake **stakes;		/* by rank */
	struct sch_node_size *sizes, **size_of; /* the latter by rank */
	struct sch_node **by_rank;		/* a copy of the state's */
	uint32_t node_count;
	struct mu_bits with_quota;    /* the nodes that have a TRES with a quota */
	struct mu_bits divided;	      /* the homes that are not wholly one leaf's */
	struct mu_bits overcommitted; /* the nodes whose rows give away more than there is */
	uint32_t misplaced;	      /* how many runs have a level in their rows that they cannot have */
	struct sch_stake *unused_stakes;
	/* Since it was opened: */
	struct sch_tenant *changed; /* those that may differ from their rows, in no particular order */
	uint32_t serials;
};

/* What a holder may still bind. */
struct sch_home_budget {
	const struct sch_quota_holder *holder;
	int64_t left[SCH_TRES_MAX];
};

/* ---- places and tenants ---- */

struct sch_home_place sch__home_place(const struct sch_homes *homes, const struct sch_node *n, int64_t cpus,
				      int64_t mem_mib, int64_t gpus);
/* JOB as a borrower in PART, with LOAD and the COUNT allocations of ROWS, each of which is for one node. LOAD must outlive the result. */
struct sch_tenant sch__new_tenant(const struct sch_homes *homes, const struct sch_job *job,
				  const struct sch_part *part, const struct sch_quota_load *load,
				  Mu__AllocNode *const *rows, uint32_t count);
/* The running JOB as a borrower, with room for its places in PLACE. */
struct sch_tenant sch__tenant_of_run(const struct sch_homes *homes, const struct sch_job *job,
				     struct sch_home_place *place);
/* The part of N that STORED, which may be NULL, gives its holder. */
int64_t sch__stored_share(const Mu__RunHomes *stored, const struct sch_node *n);
/* NULL if JOB, which may be a component, does not run, or if quotas do not apply to it. */
struct sch_tenant *sch__tenant_of(const struct sch_homes *homes, const struct sch_job *job);

/* Makes TENANT count on the homes of its holder, or no longer. Calls for different tenants may come in any order. */
void sch__homes_add(struct sch_homes *homes, struct sch_tenant *tenant, bool is_added);
/* Call this for any other change to a TENANT that is a run. */
void sch__note_tenant(struct sch_homes *homes, struct sch_tenant *tenant);
/* For homes_open.c: the same sums without that note, and those of the borrowers. SIGN is 1 or -1. */
void sch__count_tenant(struct sch_homes *homes, struct sch_tenant *tenant, int sign);
void sch__count_borrower(struct sch_homes *homes, const struct sch_tenant *tenant, int sign);
/* Whether the holders on N own more than all of it, or use more than they own. */
bool sch__is_overcommitted(const struct sch_homes *homes, const struct sch_node *n);
/* Stores what the tenants at and below HOLDER use of N. */
void sch__use_of_home(const struct sch_homes *homes, const struct sch_quota_holder *holder,
		      const struct sch_node *n, int64_t ret[SCH_USE_KINDS]);
/* Sorts the oldest run first. */
void sch__sort_by_age(struct sch_tenant **runs, size_t count);
/* All runs in that order, in the ledger's arena. There are homes->cache->runs.count. */
struct sch_tenant **sch__runs_by_age(const struct sch_homes *homes);

/* ---- binding ---- */

struct sch_home_budget sch__home_budget(const struct sch_homes *homes, const struct sch_quota_holder *holder);
/* What HOLDER owns of N, and what nobody does. */
int64_t sch__home_share(const struct sch_homes *homes, const struct sch_quota_holder *holder,
			const struct sch_node *n);
int64_t sch__unowned_share(const struct sch_homes *homes, const struct sch_node *n);
/* How many nodes like N the BUDGET fills, as a multiple of SCH_WHOLE_NODE. */
int64_t sch__nodes_in_budget(const struct sch_homes *homes, const struct sch_home_budget *budget,
			     const struct sch_node *n);
/* Takes SHARE of N, which may be several times the node, out of BUDGET. */
void sch__spend_share(const struct sch_homes *homes, struct sch_home_budget *budget, const struct sch_node *n,
		      int64_t share);
/* Whether PLACE fits on a home, beside the tenants there. If so, sets its share, and takes what that binds out of BUDGET. */
bool sch__fit_place(const struct sch_homes *homes, struct sch_home_budget *budget,
		    struct sch_home_place *place);
/* The same for all of TENANT, which is not added. Sets its holder, to NULL if it does not fit. STORED, which may be NULL, has
 * the shares that it keeps if it can. */
bool sch__fit_tenant(const struct sch_homes *homes, struct sch_home_budget budget, struct sch_tenant *tenant,
		     const Mu__RunHomes *stored);
/* Whether TENANT, which fits, needs more than its holder has bound. */
bool sch__binds_more(const struct sch_homes *homes, const struct sch_tenant *tenant);

/* The holder on whose homes TENANT would be at LEVEL, as in RunHomes; NULL if it cannot have that level. */
const struct sch_quota_holder *sch__holder_at(const struct sch_tenant *tenant, uint32_t level);
/* UINT32_MAX for a borrower. */
uint32_t sch__level_of(const struct sch_tenant *tenant);
/* Moves all components of the running JOB to LEVEL, or none. FITS is called for each as sch__fit_tenant would be. */
typedef bool sch_tenant_fits(void *arg, struct sch_tenant *tenant, const struct sch_quota_holder *holder);
bool sch__move_run(struct sch_homes *homes, const struct sch_job *job, uint32_t level, sch_tenant_fits *fits,
		   void *arg);
/* Two such functions, whose ARG is the homes. The first keeps the shares of the row. The second is for a run that refuses to borrow,
 * and stays safe if it has started before the quotas, or under others. It binds what it can, and at least what it uses. */
sch_tenant_fits sch__fits_as_stored, sch__fits_by_force;
bool sch__has_too_many_homes(const struct sch_homes *homes, const struct sch_quota_holder *holder);
/* A team binds its homes whatever its department has bound. This makes borrowers of the department's youngest tenants, until
 * it has no more homes than its quota fills. */
void sch__trim_departments(struct sch_homes *homes);

/* ---- questions ---- */

/* Whether a job that gets the homes of TAKER may not reclaim the running JOB. A TAKER of NULL gets none. */
bool sch__is_safe_from(const struct sch_homes *homes, const struct sch_job *job,
		       const struct sch_quota_holder *taker);
/* Whether quotas apply to any component of the running JOB. */
bool sch__is_under_quotas(const struct sch_homes *homes, const struct sch_job *job);
/* Whether any job may reclaim it, or does. */
bool sch__is_borrowing(const struct sch_homes *homes, const struct sch_job *job);
/* What the rows should have for TENANT, in the ledger's arena; NULL for nothing. */
Mu__RunHomes *sch__homes_row(const struct sch_homes *homes, const struct sch_tenant *tenant);
/* Whether the row of the run TENANT has that. */
bool sch__homes_are_stored(const struct sch_tenant *tenant);

#endif
