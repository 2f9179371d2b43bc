/* sched/job/targets.h: finds the job records that a request names, and applies the request to each.
 *
 * A request that fits the budget of its entry is applied in its own event. A larger one becomes a WorkRow
 * (sched/state/work.h), and is applied name by name in slices. Of the array in hand the row keeps the tasks that are
 * still to do, so each task is reached exactly once, however its records are split in between. */
#ifndef SCHED_JOB_TARGETS_H
#define SCHED_JOB_TARGETS_H

#include "proto/schema/event_type.h"
#include "proto/schema/wire.pb-c.h"
#include "proto/value/array.h"
#include "sched/record/state.h"

/* A job named by a request; of an array's record perhaps only some tasks. */
struct sch_target {
	struct sch_job *job;
	struct mu_runs part; /* total 0: all of it */
	struct mu_runs
	    tasks; /* the named tasks that the record had when it was found; none if it had only one */
};
/* What the id of a heterogeneous job's component stands for: all of them; all, unless it is not the first and
 * runs already; that one. */
enum sch_targets_of { SCH_TARGETS_WHOLE, SCH_TARGETS_RUNNING, SCH_TARGETS_ALONE };

struct sch_job_request {
	struct mu_event_jobs names;
	enum sch_targets_of of;
	uint32_t extra_cost; /* for each job, beside sch__job_cost */
	/* Returns 0, or a refusal in ERR, before which it has written nothing. */
	int (*apply)(struct sch_ev *ev, struct sch_target *target, struct mu_err *err);
	/* Whether J must not start until the request has reached it. May be NULL. */
	bool (*withholds)(const struct sch_ev *ev, const struct sch_job *j);
};

/* One job that accepts the request makes it good; otherwise the first refusal is the result, with its text in
 * ev->err. If *RET_DEFERRED is set, nothing was done, and the slices have the result. */
int sch__request_apply(struct sch_ev *ev, const struct sch_job_request *request, bool *ret_deferred);
/* The next slice of a deferred request. True after the last, and ROW then has the result. */
bool sch__request_slice(struct sch_ev *ev, const struct sch_job_request *request, Mu__WorkRow *row);
bool sch__request_names_a_job(struct sch_ev *ev, const struct sch_job_request *request);
/* The first refusal if CHECK refuses all that the request names, else 0; also 0 if that is more than an entry's budget.
 * Changes nothing. */
int sch__request_check(struct sch_ev *ev, const struct sch_job_request *request,
		       int (*check)(struct sch_ev *ev, struct sch_job *j, struct mu_err *err),
		       struct mu_err *err);
/* A verdict, in the event's arena, for each record that REQUEST refuses, whose function must change nothing. Returns their
 * number, which is 0 if it names only one. It tries as many as one entry's budget allows, those of single tasks first.
 * If that is not all, a last verdict without a job says so. */
size_t sch__request_refusals(struct sch_ev *ev, const struct sch_job_request *request, Mu__JobVerdict ***ret);

/* The record that T stands for, split off where it is a part of one; NULL when that cannot be. */
struct sch_job *sch__target_narrow(struct sch_ev *ev, struct sch_target *t, struct mu_err *err);

#endif
