/* sched/service/review.c: see review.h. */
#include "sched/service/review.h"

#include <stdlib.h>

#include "proto/base/min_max.h"
#include "sched/job/preempt.h"
#include "sched/service/released_rows.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"
#include "sched/state/service.h"

/* SCH_STAGES for none. */
static enum sch_stage stage_of(const struct sch_job *job)
{
	const Mu__Replica *row = job->rare->replica;

	if (job->state == JOB_COMPLETING)
		return SCH_STAGES;
	if (row->withdrawn_usec)
		return SCH_STAGE_LEAVING;
	if (!row->version)
		return SCH_STAGE_TRIAL;
	if (job->state == JOB_PENDING)
		return SCH_STAGE_PENDING;
	if (!sch__replica_runs(job))
		return SCH_STAGES;
	if (!row->ready_usec)
		return SCH_STAGE_STARTING;
	return row->lapse ? SCH_STAGE_LAPSED : SCH_STAGE_LISTED;
}

static int64_t longest_drain_usec(const struct sch_state *st, const struct sch_replica *replica)
{
	const struct mu_service_terms *terms = replica->job->rare->service_terms;
	int64_t notice_usec = MU_REPLICA_NOTICE_SEC * SCH_USEC;

	if (terms->has_drain_time)
		return terms->drain_sec * SCH_USEC;
	if (!sch__service_rows_are_complete(st))
		return notice_usec;
	return MU_MAX(MU_MIN(terms->drain_sec * SCH_USEC, sch__fraction_usec(replica->length_usec, 3)),
		      notice_usec);
}

static void find_times(const struct sch_state *st, struct sch_replica *replica)
{
	const struct sch_job *job = replica->job;
	const struct mu_service_terms *terms = job->rare->service_terms;
	int64_t since_usec = sch__run_since(job), length_usec = sch__span(job->time_limit_sec);

	replica->ends_with_reservation =
	    job->run->resv_end_usec && job->run->resv_end_usec - since_usec <= length_usec;
	if (replica->ends_with_reservation)
		length_usec = job->run->resv_end_usec - since_usec;
	replica->length_usec = length_usec;
	replica->drain_usec = longest_drain_usec(st, replica);
	if (terms->has_signal)
		replica->grace_usec = terms->signal_sec * SCH_USEC;
	else
		replica->grace_usec =
		    MU_MIN(sch__reclaim_terms(st, job).grace_usec, sch__fraction_usec(length_usec, 4));
	int64_t stopping_usec = replica->drain_usec + replica->grace_usec + SCH_REPLICA_MARGIN_SEC * SCH_USEC;

	replica->leave_usec =
	    since_usec + MU_MAX(length_usec - stopping_usec, sch__fraction_usec(length_usec, 2));
}

void sch__review_add(const struct sch_state *st, const struct sch_job *job, struct mu_buf *all)
{
	struct sch_replica replica = {job, job->rare->replica, .stage = stage_of(job)};

	if (replica.stage == SCH_STAGES)
		return;
	if (sch__lives(job))
		find_times(st, &replica);
	mu_buf_add(all, &replica, sizeof replica);
}

static int by_stage(const void *a, const void *b)
{
	const struct sch_replica *x = a, *y = b;

	if (x->stage != y->stage)
		return x->stage < y->stage ? -1 : 1;
	if (x->stage == SCH_STAGE_LISTED && x->leave_usec != y->leave_usec)
		return x->leave_usec < y->leave_usec ? -1 : 1;
	if (x->job->submit_pos != y->job->submit_pos) /* IDs wrap. */
		return x->job->submit_pos < y->job->submit_pos ? -1 : 1;
	return x->job->id < y->job->id ? -1 : 1;
}

struct sch_review sch__review_of(const struct sch_service_cycle *cycle, const struct sch_job *service,
				 struct mu_buf *all)
{
	struct sch_replica *v = (struct sch_replica *)(void *)all->data;
	size_t count = all->len / sizeof *v;
	struct sch_review r = {.cycle = cycle,
			       .st = cycle->st,
			       .now_usec = cycle->st->cluster->now_usec,
			       .service = service,
			       .state = service->rare->service,
			       .terms = service->rare->service_terms};

	r.wanted = mu_service_wanted(r.terms, r.state);
	if (count > 1)
		qsort(v, count, sizeof *v, by_stage);
	for (size_t i = 0; i < count; i++) {
		struct sch_replicas *stage = &r.in[v[i].stage];

		if (!stage->count)
			stage->v = &v[i];
		stage->count++;
	}
	return r;
}

bool sch__has_come(struct sch_review *r, int64_t usec)
{
	if (usec > r->now_usec && (!r->next_usec || usec < r->next_usec))
		r->next_usec = usec;
	return usec <= r->now_usec;
}

Mu__ServiceAction *sch__act(struct sch_review *r, Mu__ServiceAction__Kind kind, const struct sch_job *job)
{
	Mu__ServiceAction *action = mu_arena_reserve(r->cycle->arena, sizeof *action);

	mu__service_action__init(action);
	SCH_SET(action, kind, kind);
	SCH_SET(action, job, job->id);
	r->cycle->add(r->cycle->arg, action);
	r->has_acted = true;
	return action;
}

Mu__ServiceAction *sch__act_to_end(struct sch_review *r, Mu__ServiceAction__Kind kind,
				   const struct sch_replica *replica, Mu__ReplicaExit exit)
{
	Mu__ServiceAction *action = sch__act(r, kind, replica->job);

	SCH_SET(action, exit, exit);
	return action;
}

const struct sch_replica *sch__trial_of(const struct sch_review *r)
{
	const struct sch_replicas *trials = &r->in[SCH_STAGE_TRIAL];

	return trials->count ? &trials->v[trials->count - 1] : NULL;
}

/* A service that is known to need longer than the default is not cut short by it. */
int64_t sch__ready_timeout_usec(const struct sch_review *r, const struct sch_replica *replica)
{
	const struct mu_service_terms *terms = replica->job->rare->service_terms;
	int64_t sec = terms->ready_timeout_sec;

	if (!terms->has_ready_timeout)
		sec = MU_MAX(sec, INT64_C(2) * r->state->start_sec);
	return sec * SCH_USEC;
}
