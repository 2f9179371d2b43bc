/* sched/service/turns.c: see turns.h. */
#include "sched/service/turns.h"

#include "proto/base/min_max.h"
#include "proto/config/conf_fields.h"
#include "sched/service/places.h"
#include "sched/state/gpu_drain.h"
#include "sched/state/queue.h"

enum {
	ROOM_WAIT_SEC = 10, /* a successor that is pending for so long has no room */
	RECOVERY_SEC = 30,  /* in which a replica may become ready again */
	SILENCE_SEC = 300,  /* the same if its node is silent */
	TRIES_MAX = 3,	    /* of a service that has never been ready */
	SPREAD_COUNT = 8,   /* so many are added one by one, so that each sees where the others run */
	ADDS_MAX = 16,	    /* for one service in one cycle */
	FIT_SEARCHES_MAX = 8
};

/* ---- who needs a successor ---- */

static bool is_on_usable_nodes(const struct sch_job *job)
{
	for (uint32_t i = 0; i < job->run->alloc_count; i++)
		if (job->run->alloc[i].node && !job->run->alloc[i].node->usable)
			return false;
	return !sch__job_has_drained_gpu(job);
}

/* Whether USEC has come, and the replica has had a quarter of its time. */
static bool is_due(struct sch_review *r, const struct sch_replica *replica, int64_t usec)
{
	return sch__has_come(r, MU_MAX(usec, sch__run_since(replica->job) + replica->length_usec / 4));
}

/* The first turn must leave time for all the others. A replica whose turn would come too late, or that is about to be
 * reclaimed, is overdue. */
void sch__plan_turns(struct sch_review *r)
{
	int64_t start_usec = r->state->start_sec * SCH_USEC, first_turn_usec = INT64_MAX, turns = 0;
	struct sch_replica *first = NULL;

	r->in_place_usec = INT64_MAX;
	SCH_EACH_REPLICA (replica, r, SCH_STAGE_LISTED) {
		if (!is_on_usable_nodes(replica->job))
			replica->exit = MU_REPLICA_EXIT(NODE);
		else if (replica->row->version != r->state->version)
			replica->exit = MU_REPLICA_EXIT(SCRIPT);
		if (replica->ends_with_reservation) /* So would its successor. */
			continue;
		int64_t stopping_usec =
		    sch__run_since(replica->job) + replica->length_usec - replica->leave_usec;
		int64_t turn_usec = 2 * start_usec + stopping_usec + ROOM_WAIT_SEC * SCH_USEC;
		int64_t in_place_usec = replica->leave_usec - turns * turn_usec;
		int64_t last_usec = replica->leave_usec - sch__fraction_usec(start_usec * 5, 4) -
				    SCH_REPLICA_MARGIN_SEC * SCH_USEC;

		turns++;
		if (!first)
			first = replica;
		r->in_place_usec = MU_MIN(r->in_place_usec, in_place_usec);
		/* The successor may also have to wait in the queue. */
		first_turn_usec =
		    MU_MIN(first_turn_usec, in_place_usec - turn_usec - replica->length_usec / 20);
		if (!replica->job->run->reclaim.due_usec && !is_due(r, replica, last_usec))
			continue;
		r->overdue++;
		if (!replica->exit)
			replica->exit = MU_REPLICA_EXIT(TIME_LIMIT);
	}
	if (first && !first->exit && is_due(r, first, first_turn_usec))
		first->exit = MU_REPLICA_EXIT(TIME_LIMIT);
}

/* ---- replicas that are no longer ready ---- */

/* A node that is still in service after SlurmdTimeout has been heard again. */
int64_t sch__recovery_end_usec(const struct sch_review *r, const struct sch_replica *replica)
{
	int64_t sec = RECOVERY_SEC;

	if (replica->row->lapse == MU_LAPSE(SILENT))
		sec += MU_MAX((int64_t)SILENCE_SEC, (int64_t)mu_config_slurmd_timeout_sec(sch__conf(r->st)));
	return replica->row->lapse_usec + sec * SCH_USEC;
}

static Mu__ReplicaExit exit_of_lapsed(const struct sch_replica *replica)
{
	return replica->row->lapse == MU_LAPSE(SILENT) ? MU_REPLICA_EXIT(NODE) : MU_REPLICA_EXIT(UNHEALTHY);
}

/* An overload can fail the probes of all replicas at once, and silence says nothing about a replica. So each stays until it has
 * a successor, or sch__make_room needs its room. */
void sch__stop_lapsed(struct sch_review *r)
{
	size_t listed = r->in[SCH_STAGE_LISTED].count, have = listed + r->in[SCH_STAGE_LAPSED].count;

	SCH_EACH_REPLICA (replica, r, SCH_STAGE_LAPSED) {
		bool goes;

		if (replica->row->lapse == MU_LAPSE(SILENT))
			goes = listed >= r->wanted;
		else if (have > r->wanted || !is_on_usable_nodes(replica->job))
			goes = sch__has_come(r, sch__recovery_end_usec(r, replica));
		else
			goes =
			    sch__has_come(r, replica->row->lapse_usec + sch__ready_timeout_usec(r, replica));
		if (!goes)
			continue;
		sch__act_to_end(r, SCH_ACTION(STOP), replica, exit_of_lapsed(replica));
		have--;
	}
}

/* ---- leaving ---- */

/* Those go first that need a successor. */
void sch__withdraw_surplus(struct sch_review *r)
{
	size_t count = r->in[SCH_STAGE_LISTED].count;

	SCH_EACH_REPLICA (replica, r, SCH_STAGE_LISTED) {
		if (count > r->wanted && replica->exit) {
			sch__act_to_end(r, SCH_ACTION(WITHDRAW), replica, replica->exit);
			count--;
		}
	}
	SCH_EACH_REPLICA (replica, r, SCH_STAGE_LISTED) {
		if (count > r->wanted && !replica->exit) {
			sch__act_to_end(r, SCH_ACTION(WITHDRAW), replica, MU_REPLICA_EXIT(SURPLUS));
			count--;
		}
	}
}

static const struct sch_job *pending_successor(const struct sch_review *r)
{
	SCH_EACH_REPLICA (replica, r, SCH_STAGE_PENDING)
		if (!replica->row->got_room)
			return replica->job;
	return NULL;
}

static bool is_refused_by_limit(const struct sch_review *r)
{
	return r->state->refused_by_limit && mu_service_is_refused(r->state, r->now_usec);
}

/* SUCCESSOR may be NULL. */
static void withdraw_in_place(struct sch_review *r, const struct sch_replica *replica, Mu__ReplicaExit exit,
			      const struct sch_job *successor)
{
	Mu__ServiceAction *action = sch__act_to_end(r, SCH_ACTION(WITHDRAW), replica, exit);

	SCH_SET(action, in_place, successor || is_refused_by_limit(r));
	SCH_SET(action, successor, successor ? successor->id : 0);
}

static bool fits_in_place(const struct sch_review *r, const struct sch_job *successor,
			  const struct sch_replica *predecessor)
{
	return r->cycle->fits_in_place(r->cycle->arg, successor, predecessor->job);
}

/* After a step of the clock, only its nodes know how long a replica has left. */
void sch__withdraw_expired(struct sch_review *r)
{
	const struct sch_replica *first = r->in[SCH_STAGE_LISTED].v;

	if (!first || sch__run_since(first->job) < r->st->cluster->clock_stepped_usec ||
	    !sch__has_come(r, first->leave_usec))
		return;
	const struct sch_job *successor = pending_successor(r);

	/* A gap is as planned only if the successor can take the place. */
	if (successor && !fits_in_place(r, successor, first))
		successor = NULL;
	withdraw_in_place(r, first, MU_REPLICA_EXIT(TIME_LIMIT), successor);
}

static bool has_no_room(struct sch_review *r, const struct sch_job *job)
{
	return job->queued && !job->plan_claim && !job->rare->replica->got_room &&
	       sch__has_come(r, job->eligible_usec + ROOM_WAIT_SEC * SCH_USEC);
}

static void make_room_in_stage(struct sch_review *r, const struct sch_job *trial, enum sch_stage stage)
{
	for (size_t i = 0; i < MU_MIN(r->in[stage].count, (size_t)FIT_SEARCHES_MAX) && !r->has_acted; i++)
		if (fits_in_place(r, trial, &r->in[stage].v[i]))
			withdraw_in_place(r, &r->in[stage].v[i], MU_REPLICA_EXIT(SCRIPT), trial);
}

/* SUCCESSOR may be NULL. A replica that has written "unready" knows best when it is ready again. */
static void make_room_among_lapsed(struct sch_review *r, const struct sch_job *successor)
{
	uint32_t searches = 0;

	SCH_EACH_REPLICA (replica, r, SCH_STAGE_LAPSED) {
		if (replica->row->lapse == MU_LAPSE(SAID) ||
		    !sch__has_come(r, sch__recovery_end_usec(r, replica)))
			continue;
		if (!successor || fits_in_place(r, successor, replica))
			withdraw_in_place(r, replica, exit_of_lapsed(replica), successor);
		if (r->has_acted || ++searches == FIT_SEARCHES_MAX)
			return;
	}
}

static void make_room_for_successor(struct sch_review *r)
{
	const struct sch_job *successor = pending_successor(r);
	uint32_t searches = 0;

	if (successor ? !has_no_room(r, successor) : !is_refused_by_limit(r))
		return;
	make_room_among_lapsed(r, successor);
	if (r->has_acted)
		return;
	SCH_EACH_REPLICA (replica, r, SCH_STAGE_LISTED) {
		if (!replica->exit ||
		    (replica->exit == MU_REPLICA_EXIT(TIME_LIMIT) && !sch__has_come(r, r->in_place_usec)))
			continue;
		if (!successor || fits_in_place(r, successor, replica))
			withdraw_in_place(r, replica, replica->exit, successor);
		if (r->has_acted || ++searches == FIT_SEARCHES_MAX)
			return;
	}
}

/* Whether the last replica that has left to make room is still completing, on nodes that are in service. */
static bool is_freeing_room(const struct sch_review *r)
{
	const struct sch_job *job = r->state->in_place_job ? sch__job(r->st, r->state->in_place_job) : NULL;

	return job && job->state == JOB_COMPLETING && is_on_usable_nodes(job);
}

bool sch__is_making_room(const struct sch_review *r)
{
	return r->in[SCH_STAGE_LEAVING].count || r->state->n_place || is_freeing_room(r);
}

/* Whether the service is short of a replica that is on its way. Each of these waits has a bound. */
static bool is_in_turn(const struct sch_review *r)
{
	const struct sch_replica *trial = sch__trial_of(r);

	if (trial && trial->row->got_room && sch__lives(trial->job))
		return true;
	return r->in[SCH_STAGE_STARTING].count || sch__is_making_room(r);
}

void sch__make_room(struct sch_review *r)
{
	const struct sch_replica *trial = sch__trial_of(r);
	bool trial_waits = trial && has_no_room(r, trial->job);

	if (trial_waits && sch__is_broken(r->st, r->service) && !r->state->n_place &&
	    !r->in[SCH_STAGE_LEAVING].count)
		make_room_in_stage(r, trial->job, SCH_STAGE_STARTING);
	if (r->has_acted || is_in_turn(r))
		return;
	if (trial_waits)
		make_room_among_lapsed(r, trial->job);
	if (trial_waits && (r->in[SCH_STAGE_LISTED].count > 1 || trial->job->rare->service_terms->allows_gap))
		make_room_in_stage(r, trial->job, SCH_STAGE_LISTED);
	if (!r->has_acted)
		make_room_for_successor(r);
}

/* ---- adding ---- */

static bool may_add(struct sch_review *r)
{
	const Mu__ServiceState *state = r->state;

	if (r->service->reason != REASON_Service)
		return false;
	if (!state->start_sec && state->failures >= TRIES_MAX) {
		if (!r->in[SCH_STAGE_PENDING].count && !r->in[SCH_STAGE_STARTING].count)
			sch__act(r, SCH_ACTION(HOLD), r->service);
		return false;
	}
	return sch__has_come(r, state->failed_usec + mu_service_delay_sec(state) * SCH_USEC) &&
	       sch__has_come(r, state->refused_usec + MU_SERVICE_RETRY_SEC * SCH_USEC);
}

/* Beside the wanted replicas there is one successor, or else one for each overdue replica. */
static size_t most_replicas(const struct sch_review *r)
{
	SCH_EACH_REPLICA (replica, r, SCH_STAGE_LISTED)
		if (replica->exit)
			return r->wanted + MU_MAX(r->overdue, 1U);
	return r->wanted;
}

/* Stops the youngest of STAGE until the service has no more than MOST. Returns how many it then has. */
static size_t stop_extra(struct sch_review *r, enum sch_stage stage, size_t have, size_t most)
{
	for (size_t i = r->in[stage].count; i > 0 && have > most; i--, have--)
		sch__act_to_end(r, SCH_ACTION(STOP), &r->in[stage].v[i - 1], MU_REPLICA_EXIT(SURPLUS));
	return have;
}

void sch__adjust_count(struct sch_review *r)
{
	size_t most = most_replicas(r);
	size_t have =
	    r->in[SCH_STAGE_LISTED].count + r->in[SCH_STAGE_STARTING].count + r->in[SCH_STAGE_PENDING].count;

	have = stop_extra(r, SCH_STAGE_PENDING, have, most);
	have = stop_extra(r, SCH_STAGE_STARTING, have, most);
	if (r->in[SCH_STAGE_LEAVING].count &&
	    !r->overdue) /* The next turn begins when the last one is over. */
		most = r->wanted;
	SCH_EACH_REPLICA (replica, r, SCH_STAGE_LEAVING)
		if (sch__waits_for_reservation_end(replica))
			have++;
	if (have >= most || !may_add(r))
		return;
	size_t adds = have < SPREAD_COUNT ? 1 : MU_MIN(most - have, (size_t)ADDS_MAX);

	for (size_t i = 0; i < adds; i++)
		sch__act(r, SCH_ACTION(ADD), r->service);
}
