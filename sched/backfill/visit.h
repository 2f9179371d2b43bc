/* sched/backfill/visit.h: what a cycle does with one job: it starts the job, preempts for it, or gives it a reason and a
 * plan.
 *
 * 1. It builds the job's request (request.h), which describes what the job may use in the partition.
 * 2. It tries to start the job (placement.h). A preemptible job may also start on nodes that are planned for a job that
 *    can preempt it (gap_fill.h).
 * 3. If the job does not fit, it looks for running jobs to preempt (victims.h), and gives the job a claim if it finds
 *    them. The search treats jobs that have already been preempted as gone (leaving.h), and takes no job
 *    that is safe on another account's homes (sched/policy/homes.h).
 * 4. If that fails too, sch__visit keeps, improves or makes the job's plan (planning.h), within the bounds on the number
 *    of plans (plan_bounds.h). */
#ifndef SCHED_BACKFILL_VISIT_H
#define SCHED_BACKFILL_VISIT_H

#include "sched/backfill/preview.h"

/* Visits the head of Q. False if the slice has ended while tasks of an array could still start. */
bool sch__visit(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job);

/* Starts JOB, or one of its tasks, in Q if it fits now. True if it has. */
bool sch__serve_if_fits(struct sch_cycle *c, struct sch_queue *q, const struct sch_rights *rights,
			const struct sch_job *job);
/* Preempts the victims that RIGHTS name for JOB, or for one more of its tasks. True if that gets a claim or starts. */
bool sch__reclaim(struct sch_cycle *c, struct sch_queue *q, const struct sch_rights *rights,
		  const struct sch_job *job);
/* What one of those two, or a visit, would do with JOB, which is not heterogeneous. Takes nothing. The result has no reason
 * if the job only lacks nodes. */
struct sch_preview sch__preview_start(struct sch_cycle *c, struct sch_queue *q,
				      const struct sch_rights *rights, const struct sch_job *job);

/* ---- trials for classes of jobs; see witness.h ---- */

struct sch_reason {
	uint32_t code;
	const char *detail; /* may be NULL */
};

enum sch_prospect {
	SCH_MAY_START,
	SCH_LACKS_ROOM, /* even with all victims that it may take */
	SCH_BARRED,	/* by a limit, a reservation, licenses or its partition, whatever nodes are free */
	SCH_BARRED_ON_ITS_NODES /* on those that it has found, or for its size: another size may fare better */
};

struct sch_outlook {
	enum sch_prospect prospect;
	struct sch_reason reason;
	bool wants_plan, gets_plan;
};

/* What a visit would find for JOB, which has no plan and is not heterogeneous. Takes nothing. It looks for victims and
 * a plan only if JOB IS_LEAST of its class. */
struct sch_outlook sch__foresee_visit(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
				      bool is_least);
/* The same for sch__serve_if_fits and sch__reclaim. Licenses count as room, since they are reclaimed too. */
enum sch_prospect sch__foresee_service(struct sch_cycle *c, struct sch_queue *q,
				       const struct sch_rights *rights, const struct sch_job *job);
/* Whether a limit, its partition or reservations keep JOB, which names neither a reservation nor licenses, from starting. */
bool sch__is_hindered(struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job);

/* ---- promises ---- */

/* Starts the jobs that resume after a fault, where they fit. */
void sch__start_expedited_jobs(struct sch_cycle *c);
/* Likewise the jobs for which others were preempted. */
void sch__start_claims(struct sch_cycle *c);

#endif
