/* sched/policy/homes.h: which nodes are the homes of each account, and which jobs are safe on them. See muster-quotas(7).
 *
 * A job that is wholly on the homes of one holder is a *tenant* of that holder. A node is *bound* to a holder for as long as it
 * has such a tenant. Binding takes the whole node out of the quota, or what is left of the quota if that is less. Holders whose
 * parts fit together can share a node. What a holder has bound counts for the holders above it, too, so a tenant of a department
 * is safe from other departments, and borrows as far as the department's teams are concerned.
 *
 * The rows store this with each run (RunHomes). The picture consists of sums for each node and holder, which only sch__homes_add
 * changes. Opening it adds each run once, and leaves out those that no longer fit, as after a change of quotas. */
#ifndef SCHED_POLICY_HOMES_H
#define SCHED_POLICY_HOMES_H

#include "sched/policy/quota_ledger.h"

/* Parts of a node are fractions of this number, which all usual counts of GPUs and CPUs divide. */
#define SCH_WHOLE_NODE INT64_C(2952069120)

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
	bool is_added;
	bool is_listed;
	struct sch_tenant *next; /* in sch_holder_homes.tenants */
};

struct sch_holder_homes {
	struct mu_bits nodes;
	struct sch_tenant *tenants; /* of a leaf: all of its jobs that were ever added */
	uint64_t version;	    /* changes with those */
	int64_t bound[SCH_TRES_MAX];
	int64_t safe_runs[SCH_TRES_MAX]; /* sch_ledger_entry.safe without the starts and claims */
};

/* What the nodes of one class have. */
struct sch_node_size {
	struct sch_node_size *next;
	const struct sch_class *class;
	uint32_t tres; /* a bit for each amount above 0 */
	int64_t amount[SCH_TRES_MAX];
};

/* Everything is in the ledger's arena. */
struct sch_homes {
	struct sch_ledger *ledger;
	struct sch_holder_homes *of;		/* by holder; the root has all homes */
	struct sch_stake **stakes;		/* by rank */
	struct sch_node_size *sizes, **size_of; /* the latter by rank */
	struct mu_bits with_quota;		/* the nodes that have a TRES with a quota */
	struct mu_bits divided;			/* the homes that are not wholly one leaf's */
	struct sch_tenant *run;			/* the runs to which quotas apply, the oldest first */
	struct sch_tenant **by_id;		/* a hash table of those */
	uint32_t run_count, id_mask;
};

/* What a holder may still bind. */
struct sch_home_budget {
	const struct sch_quota_holder *holder;
	int64_t left[SCH_TRES_MAX];
};

/* Returns ledger->homes. The first call for a ledger visits each running job. */
struct sch_homes *sch__homes_open(struct sch_ledger *ledger);

/* ---- places and tenants ---- */

struct sch_home_place sch__home_place(const struct sch_homes *homes, const struct sch_node *n, int64_t cpus,
				      int64_t mem_mib, int64_t gpus);
/* JOB as a borrower in PART, with LOAD and the COUNT allocations of ROWS, each of which is for one node. LOAD must outlive the result. */
struct sch_tenant sch__new_tenant(const struct sch_homes *homes, const struct sch_job *job,
				  const struct sch_part *part, const struct sch_quota_load *load,
				  Mu__AllocNode *const *rows, uint32_t count);
/* NULL if JOB, which may be a component, does not run, or if quotas do not apply to it. */
struct sch_tenant *sch__tenant_of(const struct sch_homes *homes, const struct sch_job *job);

/* Makes TENANT count on the homes of its holder, or no longer. Calls for different tenants may come in any order. */
void sch__homes_add(struct sch_homes *homes, struct sch_tenant *tenant, bool is_added);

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
