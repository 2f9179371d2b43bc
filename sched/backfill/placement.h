/* sched/backfill/placement.h: the one search for a start now, and the one way to start.
 *
 * Every job starts by sch__place and sch__start, whether in the order of the queue, on a claim, to resume or
 * as a component. The routes differ only in their scope. */
#ifndef SCHED_BACKFILL_PLACEMENT_H
#define SCHED_BACKFILL_PLACEMENT_H

#include "sched/backfill/cycle.h"
#include "sched/policy/homes.h"

struct sch_placement {
	/* The question: */
	const struct sch_job *job;
	const struct sch_request *request;
	const struct sch_resv *resv; /* may be NULL */
	bool is_additional;	     /* it comes beside the job's claims, and takes the place of none */
	/* The answer: */
	int64_t limit_sec; /* shorter than the job's own; else 0 */
	const struct sch_pick *pick;
	uint32_t count;
	const struct sch_plan *plan; /* of an array: the one that the task gives up; NULL: the first */
	Mu__Start *start;
	struct sch_demand demand; /* only where limits or quotas apply */
	struct sch_tenant tenant;
	const struct sch_job *waiter; /* for SCH_DEFERS: the job whose homes it would take; may be NULL */
	bool is_owner;		      /* see rights.h */
	uint32_t reason;	      /* for the last three outcomes */
	int64_t allowed_usec;	      /* for SCH_DEFERS: see sch__limit_guard_allows */
};

enum sch_outcome {
	SCH_FITS,
	SCH_NO_ROOM,
	SCH_NOT_NOW,	/* its reservation or its licenses */
	SCH_OVER_LIMIT, /* whole cores and nodes can be more than it asked for, and limits count what is held */
	SCH_DEFERS /* to a job ahead that needs the same limit or quota; see limit_guard.h and quota_order.h */
};

/* Looks for nodes in each reservation that the job may use, and takes nothing. P->resv is the last one that was tried. */
enum sch_outcome sch__place(struct sch_cycle *c, const struct sch_scope *scope, struct sch_placement *p);
/* The same on the first COUNT nodes of c->pick, which have room. The caller hides what is reserved of them. */
enum sch_outcome sch__place_on_picks(struct sch_cycle *c, const struct sch_scope *scope,
				     struct sch_placement *p, uint32_t count);
/* For a trial: the cores and GPUs seem taken that reservations keep from a job that runs in RESV until END_USEC. */
void sch__hide_reserved(struct sch_cycle *c, const struct sch_resv *resv, int64_t end_usec);

/* For a trial: takes the nodes, licenses and limits of P, which fits, from all that is placed afterwards. */
void sch__take(struct sch_cycle *c, const struct sch_placement *p);
/* Takes them for good, and adds the start to the decision. P has the COUNT components of one job in their order. */
void sch__start(struct sch_cycle *c, struct sch_placement *const *p, uint32_t count);

/* How far a job of that length must look for plans. Once it is due it may have its promised place, whatever is planned
 * behind that. */
int64_t sch__plan_horizon(const struct sch_cycle *c, const struct sch_job *job, int64_t length_usec);
/* Shows the observer the search for P, which sch__place skips when a quick test has refused the job. */
void sch__report_search(struct sch_cycle *c, const struct sch_scope *scope, struct sch_placement *p);

#endif
