/* sched/backfill/limit_guard.h: backfill for the limits of accounts and QOS.
 *
 * Jobs that count under one limit compete for it as they do for nodes. A job may not start if it would still hold a
 * part of a limit that a job ahead of it needs: at that job's planned start, or, if that job has waited for the limit
 * for longer than the backfill window, at the time when running jobs will have released enough. Each job ahead is
 * considered by itself. Only limits on running jobs and on the resources that they hold take part, because only those
 * come back when a job ends.
 *
 * With assoc_limit_stop, a job that waits for a limit of an association is protected at once, and also gets a plan. */
#ifndef SCHED_BACKFILL_LIMIT_GUARD_H
#define SCHED_BACKFILL_LIMIT_GUARD_H

#include "sched/backfill/cycle.h"

/* A job that is about to start, or that this slice has started. */
struct sch_limit_taker {
	const struct sch_job *job;
	const struct sch_part *part;
	const struct sch_demand *demand;
	int64_t end_usec;
	const struct sch_extra *extra; /* may be NULL */
	uint64_t *steps;
	const struct sch_list
	    *started; /* the takers that EXTRA counts, in order of their ends; may be NULL */
};

/* Whether TAKER would delay AHEAD. PLANNED_USEC is the planned start of AHEAD; 0: it waits for a limit. */
bool sch__delays_by_limit(const struct sch_state *st, const struct sch_limit_taker *taker,
			  const struct sch_passed_job *ahead, int64_t planned_usec);
/* Whether assoc_limit_stop is set, and JOB, which is pending for REASON, waits for a limit of an association that it can
 * meet once other jobs end. */
bool sch__assoc_limit_stops(const struct sch_state *st, const struct sch_job *job,
			    const struct sch_part *part, uint32_t reason, const struct sch_extra *extra);
/* Whether JOB, which waits for the limit REASON, is protected even without a plan. */
bool sch__is_protected_at_limit(const struct sch_state *st, const struct sch_job *job,
				const struct sch_part *part, uint32_t reason, const struct sch_extra *extra);
/* When running jobs will have released enough of the limits that now keep JOB from starting. 0 if there is no such
 * limit, or if the end of running jobs does not help. JOB need not be queued. */
int64_t sch__limits_open(const struct sch_state *st, const struct sch_job *job, const struct sch_part *part);

/* TAKER starts. It is copied, with its demand. */
void sch__limit_guard_take(struct sch_cycle *c, const struct sch_limit_taker *taker);
/* Undoes that for JOB, which was only placed for a trial. */
void sch__limit_guard_give_back(struct sch_cycle *c, const struct sch_job *job);
/* Whether TAKER would delay any job that the cycle has passed. */
bool sch__limit_guard_refuses(struct sch_cycle *c, const struct sch_limit_taker *taker);
/* The head of Q is pending for REASON. Returns the time from which its limits allow it, if it is to have a plan; else 0.
 * That is so under assoc_limit_stop, and if it has a plan already. */
int64_t sch__limits_open_for_plan(struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job,
				  uint32_t reason);
/* The head of Q is pending for REASON, which is not about nodes. Protects it if the rules above say so. */
void sch__limit_guard_note(struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job,
			   uint32_t reason);

#endif
