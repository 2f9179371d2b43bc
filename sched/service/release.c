/* sched/service/release.c: see release.h. */
#include "sched/service/release.h"

#include "proto/base/min_max.h"
#include "sched/service/turns.h"
#include "sched/state/queue.h"
#include "sched/state/service.h"

enum { PROBATION_SEC = 300 }; /* after a rollout */

/* The wait counts from SINCE_USEC at the earliest. */
static bool has_waited_too_long(struct sch_review *r, const struct sch_replica *replica, int64_t since_usec)
{
	const struct sch_job *job = replica->job;

	return job->queued &&
	       sch__has_come(r, MU_MAX(job->eligible_usec, since_usec) + sch__ready_timeout_usec(r, replica));
}

static void judge_ready_trial(struct sch_review *r, const struct sch_replica *trial)
{
	int64_t trial_usec = MU_MIN(trial->job->rare->service_terms->trial_sec * SCH_USEC,
				    sch__fraction_usec(trial->length_usec, 4));
	int64_t ready_usec = trial->row->ready_usec;

	if (trial->row->lapse == MU_LAPSE(SILENT)) {
		if (sch__has_come(r, sch__recovery_end_usec(r, trial)))
			sch__act_to_end(r, SCH_ACTION(STOP), trial, MU_REPLICA_EXIT(NODE));
	} else if (trial->row->lapse) {
		sch__act_to_end(r, SCH_ACTION(STOP), trial, MU_REPLICA_EXIT(UNHEALTHY));
	} else if (trial->row->is_held_back) {
		if (!r->in[SCH_STAGE_LISTED].count ||
		    sch__has_come(r, ready_usec + sch__fraction_usec(trial_usec, 2)))
			sch__act(r, SCH_ACTION(LIST), trial->job);
	} else if (sch__has_come(r, ready_usec + trial_usec)) {
		sch__act(r, SCH_ACTION(ADOPT), trial->job);
	}
}

void sch__judge_trial(struct sch_review *r)
{
	const struct sch_replica *trial = sch__trial_of(r);

	SCH_EACH_REPLICA (older, r, SCH_STAGE_TRIAL)
		if (older != trial)
			sch__act_to_end(
			    r, sch__replica_is_listed(older->job) ? SCH_ACTION(WITHDRAW) : SCH_ACTION(STOP),
			    older, MU_REPLICA_EXIT(SCRIPT));
	if (!trial || r->has_acted)
		return;
	if (trial->job->state == JOB_PENDING) {
		bool is_getting_room = trial->row->got_room && sch__is_making_room(r);

		if (!is_getting_room && has_waited_too_long(r, trial, 0))
			sch__act_to_end(r, SCH_ACTION(STOP), trial, MU_REPLICA_EXIT(NO_ROOM));
	} else if (!sch__replica_runs(trial->job)) {
		return;
	} else if (trial->row->ready_usec) {
		judge_ready_trial(r, trial);
	} else if (sch__has_come(r, sch__run_since(trial->job) + sch__ready_timeout_usec(r, trial))) {
		sch__act_to_end(r, SCH_ACTION(STOP), trial, MU_REPLICA_EXIT(START_TIMEOUT));
	}
}

static bool is_rolled_out(const struct sch_review *r)
{
	SCH_EACH_REPLICA (replica, r, SCH_STAGE_LISTED)
		if (replica->row->version != r->state->version)
			return false;
	SCH_EACH_REPLICA (replica, r, SCH_STAGE_LEAVING)
		if (replica->row->in_place)
			return false;
	SCH_EACH_REPLICA (replica, r, SCH_STAGE_LAPSED)
		if (replica->row->lapse != MU_LAPSE(SILENT))
			return false;
	if (r->in[SCH_STAGE_LISTED].count >= r->wanted)
		return true;
	/* The others wait in the queue, as they would with any script. */
	return r->in[SCH_STAGE_LISTED].count && r->in[SCH_STAGE_PENDING].count &&
	       !r->in[SCH_STAGE_STARTING].count && !r->state->n_place &&
	       r->in[SCH_STAGE_PENDING].v->job->reason != REASON_None;
}

static Mu__ServiceAction *end_rollout(struct sch_review *r, Mu__ServiceAction__Kind kind)
{
	Mu__ServiceAction *action = sch__act(r, kind, r->service);

	SCH_SET(action, release, r->state->release->number);
	return action;
}

static void roll_back(struct sch_review *r, Mu__Release__Failure failure, uint32_t job)
{
	Mu__ServiceAction *action = end_rollout(r, SCH_ACTION(ROLL_BACK));

	SCH_SET(action, failure, failure);
	SCH_SET(action, successor, job);
}

/* A service can be short of replicas all the time. Its rollout goes on as long as the turns do. */
static bool is_stalled(struct sch_review *r, const struct sch_replica *pending)
{
	int64_t progress_usec = 0;

	if (r->in[SCH_STAGE_STARTING].count || sch__is_making_room(r))
		return false;
	SCH_EACH_REPLICA (replica, r, SCH_STAGE_LISTED)
		if (replica->row->version == r->state->version)
			progress_usec = MU_MAX(progress_usec, replica->row->ready_usec);
	return has_waited_too_long(r, pending, progress_usec);
}

/* With few replicas, a rollout ends too soon to show much more than the trial has. */
static bool has_failed_probation(const struct sch_review *r)
{
	const Mu__Release *release = r->state->release;

	if (!release || release->phase != MU_RELEASE_PHASE(DONE) || !release->job || !r->state->n_revision)
		return false;
	return r->state->blamed_job && !r->in[SCH_STAGE_LISTED].count &&
	       r->now_usec < release->since_usec + PROBATION_SEC * SCH_USEC;
}

void sch__judge_rollout(struct sch_review *r)
{
	const Mu__ServiceState *state = r->state;
	const struct sch_replica *pending = r->in[SCH_STAGE_PENDING].v;
	bool is_rolling =
	    state->release && (state->release->phase == MU_RELEASE_PHASE(ROLLING) || state->fallback_version);

	if (!is_rolling && !has_failed_probation(r))
		return;
	if (state->blamed_job)
		roll_back(r, MU_RELEASE_FAILURE(REPLICA_FAILED), state->blamed_job);
	else if (is_rolled_out(r))
		end_rollout(r, SCH_ACTION(FINISH_RELEASE));
	else if (pending && is_stalled(r, pending))
		roll_back(r, MU_RELEASE_FAILURE(NO_ROOM), pending->job->id);
}
