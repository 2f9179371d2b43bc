/* sched/service/controller.c: see controller.h. */
#include "sched/service/controller.h"

#include "proto/base/map_walk.h"
#include "proto/base/min_max.h"
#include "sched/service/condition.h"
#include "sched/service/places.h"
#include "sched/service/release.h"
#include "sched/service/released_rows.h"
#include "sched/service/scaling.h"
#include "sched/service/turns.h"
#include "sched/state/queue.h"
#include "sched/state/service.h"

/* ---- steps about single replicas ---- */

static void see_out(struct sch_review *r, const struct sch_replica *replica)
{
	const Mu__Replica *row = replica->row;
	const struct mu_service_terms *terms = replica->job->rare->service_terms;
	int64_t drain_usec = replica->drain_usec;
	bool has_grace = replica->grace_usec && (terms->has_signal || !row->is_drained);

	if (!row->ready_usec || row->is_held_back || row->lapse) {
		sch__act_to_end(r, SCH_ACTION(STOP), replica, row->exit);
		return;
	}
	/* A replica that was added after it would be stopped even sooner. */
	if (sch__waits_for_reservation_end(replica))
		return;
	if (row->is_drained && !terms->has_drain_time)
		drain_usec = MU_REPLICA_NOTICE_SEC * SCH_USEC;
	if (row->signal_usec) {
		if (sch__has_come(r, row->signal_usec + replica->grace_usec))
			sch__act_to_end(r, SCH_ACTION(STOP), replica, row->exit);
	} else if (sch__has_come(r, row->withdrawn_usec + drain_usec)) {
		sch__act_to_end(r, has_grace ? SCH_ACTION(SIGNAL) : SCH_ACTION(STOP), replica, row->exit);
	}
}

static void see_out_leaving(struct sch_review *r)
{
	SCH_EACH_REPLICA (replica, r, SCH_STAGE_LEAVING)
		see_out(r, replica);
}

static void stop_outdated(struct sch_review *r)
{
	for (enum sch_stage stage = SCH_STAGE_PENDING; stage <= SCH_STAGE_STARTING; stage++)
		SCH_EACH_REPLICA (replica, r, stage)
			if (replica->row->version != r->state->version)
				sch__act_to_end(r, SCH_ACTION(STOP), replica, MU_REPLICA_EXIT(SCRIPT));
}

static void stop_slow_starters(struct sch_review *r)
{
	SCH_EACH_REPLICA (replica, r, SCH_STAGE_STARTING)
		if (sch__has_come(r, sch__run_since(replica->job) + sch__ready_timeout_usec(r, replica)))
			sch__act_to_end(r, SCH_ACTION(STOP), replica, MU_REPLICA_EXIT(START_TIMEOUT));
}

/* Before a maintenance, a shorter run is better than none. */
static void shorten_before_reservations(struct sch_review *r)
{
	enum { RUN_MIN_SEC = 600, STARTS_PER_RUN = 4, MINUTE_SEC = 60 };
	uint32_t least_sec =
	    MU_MAX((uint32_t)RUN_MIN_SEC, STARTS_PER_RUN * r->state->start_sec) / MINUTE_SEC * MINUTE_SEC;

	SCH_EACH_REPLICA (replica, r, SCH_STAGE_PENDING) {
		const struct sch_job *job = replica->job;
		bool is_longer = job->time_limit_sec < 0 || job->time_limit_sec > least_sec;

		if (!r->st->resvs.count || job->reason != REASON_ReqNodeNotAvail || job->rare->time_min_sec ||
		    !is_longer)
			continue;
		Mu__ServiceAction *action = sch__act(r, SCH_ACTION(SHORTEN), job);

		SCH_SET(action, time_min_sec, least_sec);
	}
}

/* ---- all steps ---- */

/* The condition comes last, so that it is never that of a service between two steps. */
static const struct step {
	void (*take)(struct sch_review *r);
	bool needs_complete_rows;
} steps[] = {
    {see_out_leaving, false},
    {stop_outdated, false},
    {stop_slow_starters, false},
    {sch__stop_lapsed, false},
    {sch__judge_trial, false},
    {sch__judge_rollout, true},
    {sch__follow_load, true},
    {sch__plan_turns, false},
    {sch__withdraw_surplus, false},
    {sch__withdraw_expired, false},
    {sch__adjust_count, false},
    {sch__give_up_places, true},
    {shorten_before_reservations, true},
    {sch__make_room, false},
    {sch__judge_condition, true},
};

static void review(const struct sch_service_cycle *cycle, const struct sch_job *service,
		   struct mu_buf *replicas)
{
	struct sch_review r = sch__review_of(cycle, service, replicas);
	bool has_complete_rows = sch__service_rows_are_complete(cycle->st);

	for (size_t i = 0; i < sizeof steps / sizeof *steps && !r.has_acted; i++)
		if (has_complete_rows || !steps[i].needs_complete_rows)
			steps[i].take(&r);
	if (r.has_acted || r.next_usec == r.state->review_usec)
		return;
	Mu__ServiceAction *action = sch__act(&r, SCH_ACTION(REVIEW), service);

	SCH_SET(action, review_usec, r.next_usec);
}

static void stop_orphan(const struct sch_service_cycle *cycle, const struct sch_job *job)
{
	/* An excerpt may lack the service. */
	if (job->state != JOB_COMPLETING && !cycle->st->is_excerpt)
		sch__act_to_end(&(struct sch_review){.cycle = cycle}, SCH_ACTION(STOP),
				&(struct sch_replica){.job = job}, MU_REPLICA_EXIT(SERVICE_ENDED));
}

uint64_t sch__control_services(const struct sch_service_cycle *cycle)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf replicas = {0};
	struct mu_map_walk walk;
	uint64_t key = 0, seen = 0;

	mu_map_walk_from_u64(&walk, &cycle->st->services, 0);
	const struct sch_job *job = mu_map_walk_next_u64(&walk, &key);

	while (job && !cycle->is_full(cycle->arg)) {
		const struct sch_job *service = job->rare->service ? job : NULL;
		uint64_t id = key >> 32;

		mu_buf_reset(&replicas);
		for (; job && key >> 32 == id; job = mu_map_walk_next_u64(&walk, &key), seen++) {
			if (!service)
				stop_orphan(cycle, job);
			else if (job != service)
				sch__review_add(cycle->st, job, &replicas);
		}
		if (service)
			review(cycle, service, &replicas);
	}
	return seen;
}
