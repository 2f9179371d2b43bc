/* sched/backfill/rights.h: whose plans a job respects, and whom it may preempt. Starting, preempting and planning all
 * read this from one place, and differ in nothing else between a job within its quota and any other. */
#ifndef SCHED_BACKFILL_RIGHTS_H
#define SCHED_BACKFILL_RIGHTS_H

#include "sched/policy/quota_ledger.h"
#include "sched/select/view.h"

enum sch_victim_kind {
	SCH_NO_VICTIMS,
	SCH_LOWER_JOBS,		     /* those that PreemptType allows, by tier or QOS */
	SCH_IDLE_JOBS,		     /* see idle_gpus.h; the other kinds include them */
	SCH_BORROWING_JOBS,	     /* which it reclaims */
	SCH_BORROWING_AND_LOWER_JOBS /* see lower_jobs.h */
};

static inline bool sch__reclaims(enum sch_victim_kind kind)
{
	return kind == SCH_BORROWING_JOBS || kind == SCH_BORROWING_AND_LOWER_JOBS;
}

/* Which nodes a job may bind as homes. A larger job may get a packed one that a smaller job is kept from, so a witness tries all. */
enum sch_spare_homes { SCH_PACKED_HOMES, SCH_ANY_HOMES };

struct sch_rights {
	bool goes_first; /* it is served before the queue */
	enum sch_plans_seen plans;
	enum sch_victim_kind victims;
	struct sch_job_standing standing; /* bounds whom it takes; see sch__may_take */
	const struct mu_bits *nodes;	  /* the only ones on which it has these rights; NULL: any */
	/* It has to be safe on the homes of this holder; NULL: it may borrow. */
	const struct sch_quota_holder *homes;
	enum sch_spare_homes spare_homes;
	bool takes_held_nodes; /* it reclaims only jobs that have passed it; see held_nodes.h */
};

/* Whether the job has to be safe on its own account's homes. It would reclaim a borrower there, so it also takes its claim. */
static inline bool sch__is_owner(const struct sch_rights *rights)
{
	return rights->homes && rights->standing.kind != SCH_WITHIN_PARENT_QUOTA;
}

/* Of a job that starts on its claim, or resumes after a fault. */
#define SCH_RIGHTS_OF_PROMISE \
	((struct sch_rights){.goes_first = true, .plans = SCH_SEE_CLAIMS, .standing.kind = SCH_BEYOND_QUOTA})

/* Whether JOB has had no turn yet, or none since its partition was closed. */
bool sch__is_new_in_queue(const struct sch_job *job);
/* The rights that JOB has at its place in the queue of PART. LEDGER is NULL without quotas. */
struct sch_rights sch__job_rights(const struct sch_state *st, struct sch_ledger *ledger,
				  const struct sch_job *job, const struct sch_part *part);
/* Those of a job with STANDING, which is not the last, if it counts under the quotas as in OPTION. */
struct sch_rights sch__quota_rights(struct sch_job_standing standing, const struct sch_quota_option *option);
/* Whether PreemptType lets JOB cancel or requeue others in PART. It may suspend them in any. */
bool sch__preempts_in(const struct sch_state *st, const struct sch_job *job, const struct sch_part *part);
/* The view of JOB with RIGHTS, in PART and RESV. */
struct sch_view sch__rights_view(const struct sch_state *st, const struct sch_rights *rights,
				 const struct sch_job *job, const struct sch_part *part,
				 const struct sch_resv *resv);

#endif
