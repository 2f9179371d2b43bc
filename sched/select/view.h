/* sched/select/view.h: plans, and which of them a search has to respect.
 *
 * A view is a constant argument of every question to the timeline. A zeroed view respects everything. */
#ifndef SCHED_SELECT_VIEW_H
#define SCHED_SELECT_VIEW_H

#include "sched/state/resv.h"

/* The place of a job in the order of a scheduling cycle. */
struct sch_rank {
	uint64_t key; /* in the queue of its partition */
	uint32_t tier, priority;
	uint32_t arrival; /* what priority/basic has taken from its priority for the order of submission */
	bool weighted;	  /* its priority expresses more than the order of submission */
};

/* The planned start of a job, of a component, or of one task of an array. */
struct sch_plan {
	struct sch_rank rank;
	uint32_t group; /* the ID of the job, or of its first component */
	bool claim;	/* jobs are preempted for it, so everyone respects it */
	bool borrows;	/* of a claim: its job would not be safe on those nodes */
	bool dropped;
	bool is_new;  /* it was not loaded from the state */
	bool is_kept; /* the cycle has passed its task */
	bool binds;   /* see sch__plan_binds */
	bool lends;   /* it would bind, but lends its nodes; see sched/state/held_nodes.h */
	/* Jobs of its tier with a key above FIRM_KEY respect it even if they outrank it: those of FIRM_UID, or
	 * everyone's. 0: none do. */
	bool firm_for_all;
	uint32_t firm_uid;
	uint64_t firm_key;
	struct sch_plan *next; /* of the same job: claims first, then by start */
	const struct sch_job *job;
	const struct sch_part *part;
	int64_t start_usec;	       /* as promised; may be past */
	int64_t from_usec, until_usec; /* when it holds its resources: never before now + 1 */
	struct sch_pick *pick;
	uint32_t count; /* 0 if a node has left the cluster */
};

enum sch_plans_seen {
	SCH_SEE_UNLESS_OUTRANKED, /* all plans but those of jobs that it outranks */
	SCH_SEE_AHEAD,		  /* those of jobs ahead of it, claims and firm plans */
	SCH_SEE_ONLY_AHEAD,	  /* what every job from its rank on respects; for upper bounds */
	SCH_SEE_CLAIMS,
	SCH_SEE_NOTHING /* no plans and no reservations: only running jobs */
};

enum sch_own_plans_seen {
	SCH_OWN_NONE,
	SCH_OWN_CLAIMS,
	SCH_OWN_AHEAD, /* claims, and the plans that the cycle has kept */
	SCH_OWN_ALL
};

struct sch_view {
	struct sch_rank rank;
	uint32_t group, uid;
	enum sch_plans_seen plans;
	enum sch_own_plans_seen own;   /* the plans of its other tasks and components */
	const struct sch_plan *except; /* of those, the one that is being checked or moved */
	const struct sch_resv *resv;   /* that it would run in; may be NULL */
	const char *licenses;	       /* that it needs; may be NULL */
	bool cores_masked;	       /* reserved cores are shown as allocated already */
	bool is_owner;		       /* it will be safe, and so need not respect the claims that borrow */
	bool stays;		       /* it could not be reclaimed, and so respects the plans that lend */
};

struct sch_ranked_job {
	struct sch_rank rank;
	const struct sch_job *job;
	const struct sch_part *part;
};

/* Compares two sch_ranked_job, for qsort. */
int sch__by_queue_order(const void *a, const void *b);
/* The rank of JOB in the queue of PART. A component has that of the first one. JOB need not be queued. */
struct sch_rank sch__rank(const struct sch_state *st, const struct sch_job *job, const struct sch_part *part);
/* The usual view of JOB in PART and RESV. */
struct sch_view sch__view(const struct sch_state *st, const struct sch_job *job, const struct sch_part *part,
			  const struct sch_resv *resv);

static inline uint32_t sch__plan_group(const struct sch_job *job)
{
	return job->het_first ? job->het_first : job->id;
}

static inline bool sch__is_ahead(const struct sch_rank *a, const struct sch_rank *b)
{
	return a->tier != b->tier ? a->tier > b->tier : a->key < b->key;
}

/* Whether A is ahead of B, and not merely because it was submitted first. */
static inline bool sch__outranks(const struct sch_rank *a, const struct sch_rank *b)
{
	if (a->tier != b->tier)
		return a->tier > b->tier;
	if (a->key >= b->key || a->priority <= b->priority)
		return false;
	return a->weighted || (uint64_t)a->priority + a->arrival > (uint64_t)b->priority + b->arrival;
}

static inline bool sch__is_firm_against(const struct sch_plan *plan, const struct sch_view *view)
{
	return plan->firm_key && view->rank.tier == plan->rank.tier && view->rank.key > plan->firm_key &&
	       (plan->firm_for_all || plan->firm_uid == view->uid);
}

static inline bool sch__respects_own(const struct sch_view *view, const struct sch_plan *plan)
{
	if (plan == view->except || view->own == SCH_OWN_NONE)
		return false;
	return view->own == SCH_OWN_ALL || plan->claim || (view->own == SCH_OWN_AHEAD && plan->is_kept);
}

static inline bool sch__respects(const struct sch_view *view, const struct sch_plan *plan)
{
	if (plan->dropped || !(plan->binds || (plan->lends && view->stays)) || view->plans == SCH_SEE_NOTHING)
		return false;
	if (view->plans == SCH_SEE_ONLY_AHEAD)
		return sch__is_ahead(&plan->rank, &view->rank);
	if (plan->group == view->group)
		return sch__respects_own(view, plan);
	if (plan->claim || view->plans == SCH_SEE_CLAIMS)
		return plan->claim && !(plan->borrows && view->is_owner);
	if (sch__is_ahead(&plan->rank, &view->rank) || sch__is_firm_against(plan, view))
		return true;
	return view->plans == SCH_SEE_UNLESS_OUTRANKED && !sch__outranks(&view->rank, &plan->rank);
}

#endif
