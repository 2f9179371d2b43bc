/* sched/job/evolve_service.c: see evolve_service.h. */
#include "sched/job/evolve_service.h"

#include "proto/base/hash.h"
#include "proto/value/service.h"
#include "proto/value/signals.h"
#include "sched/fault/end_record.h"
#include "sched/job/errand.h"
#include "sched/job/evolve_attempt.h"
#include "sched/job/evolve_job.h"
#include "sched/job/evolve_update.h"
#include "sched/job/replica_end.h"
#include "sched/job/service_request.h"
#include "sched/job/service_revision.h"
#include "sched/job/update_scope.h"
#include "sched/policy/limit.h"
#include "sched/record/intern.h"
#include "sched/record/job_rare.h"
#include "sched/record/signals.h"
#include "sched/state/digest.h"
#include "sched/state/job_ids.h"
#include "sched/state/queue.h"
#include "sched/state/service.h"

#define KIND(name) MU__SERVICE_ACTION__KIND__##name

enum { SIGNAL_TERM = 15 }; /* Linux's number, fixed so that a log replays anywhere */

/* ---- services ---- */

static Mu__Author owner_of(const struct sch_ev *ev, const struct sch_job *service)
{
	Mu__Author owner = sch__update_owner(ev, service);

	owner.gid = service->who->gid;
	owner.group = (char *)sch__text(service->who->group);
	owner.groups = service->who->groups;
	owner.n_groups = service->who->group_count;
	owner.operator_ = false;
	return owner;
}

/* An update keeps a job in a partition that has been closed since. A new replica is a new job. */
static int check_open(const struct sch_want *want, uint32_t uid, struct mu_err *err)
{
	for (uint32_t i = 0; i < want->part_count; i++) {
		const struct sch_part *p = want->part[i];

		if (p->state != SCH_PART_DRAIN && p->state != SCH_PART_INACTIVE &&
		    !(p->row->conf->root_only && uid))
			return 0;
	}
	return mu_fail(err, MU_EPARTDOWN, "Its partition takes no new jobs of this user");
}

/* A job's key opens steps in it. A service can change its owner, so the key of one replica must not give that of another. */
static void give_key(const struct sch_state *st, const struct sch_job *service, struct sch_job *replica)
{
	uint8_t input[sizeof service->job_key + sizeof replica->id];
	size_t len = service->job_key_len;
	struct mu_hash key;

	memcpy(input, service->job_key, len);
	mu_put_be32(input + len, replica->id);
	mu_hash_bytes(input, len + sizeof replica->id, &key);
	replica->job_key_len = service->job_key_len;
	memcpy(replica->job_key, sch__since(st, SCH_LEVEL_SERVICE_OBJECTS) ? key.b : service->job_key, len);
}

/* Like a requeued job, the successor of such a replica waits a little. It might otherwise start and be preempted without end. */
static bool has_preempted_starter(const struct sch_state *st, const struct sch_job *service)
{
	for (const struct sch_job *j = NULL; (j = sch__replica_next(st, service->id, j));)
		if (j->run && j->run->preempt_end_usec && !j->rare->replica->ready_usec)
			return true;
	return false;
}

static int submit_replica(struct sch_ev *ev, const struct sch_job *service, struct mu_err *err)
{
	Mu__JobSpec *spec = sch__spec_open(service->spec, ev->arena);
	Mu__Author owner = owner_of(ev, service);
	Mu__Submitted submitted = MU__SUBMITTED__INIT;
	struct sch_want want;

	spec->replaces = mu_arena_printf(ev->arena, "%u", service->id);
	spec->dependency = NULL;
	SCH_SET(spec, replicas, 0);
	SCH_SET(spec, begin_usec, 0);
	if (sch__since(ev->st, SCH_LEVEL_SERVICE_OBJECTS) && has_preempted_starter(ev->st, service))
		SCH_SET(spec, begin_usec, ev->now + MU_SERVICE_RETRY_SEC * SCH_USEC);
	SCH_SET(spec, hold, false);
	SCH_SET(spec, priority, 0);
	if (sch__resolve_update(ev, &(struct sch_update){.job = service, .merged = spec}, &want, err) ||
	    sch__service_check_allowed(ev->st, &want, err) || check_open(&want, owner.uid, err) ||
	    sch__job_ids_check(ev->st, 1, err) || sch__limit_submit(ev->st, spec, &want, &owner, err))
		return err->code;
	if (sch__jobs_full(ev->st, 1))
		return sch__refuse(err, MU_EMAXJOBS);
	submitted.spec = spec;
	(void)sch__job_ids_seek(ev->st, 1);
	struct sch_job *j = sch__job_create_for(ev, &owner, &submitted, &want);

	give_key(ev->st, service, j);
	SCH_SET(j->rare->replica, version, service->rare->service->version);
	j->limit_granted = service->limit_granted;
	sch__queue_in(ev->st, j);
	sch__touch(ev->st, &j->rec);
	sch__jobs_make_room(ev);
	return 0;
}

static void add_replica(struct sch_ev *ev, struct sch_job *service)
{
	Mu__ServiceState *state = service->rare->service;
	struct mu_err err = {0};

	if (service->reason != REASON_Service)
		return;
	int code = submit_replica(ev, service, &err);

	sch__replace(&state->refusal, code ? err.text : NULL);
	SCH_SET(state, refused_usec, code ? ev->now : 0);
	SCH_SET(state, refused_by_limit, code == MU_EPOLICY || code == MU_EMAXJOBS);
}

static void hold(struct sch_ev *ev, struct sch_job *service)
{
	Mu__ServiceState *state = service->rare->service;

	if (!service->priority || state->start_sec)
		return;
	sch__queue_out(ev->st, service);
	sch__job_hold(ev->st, service, false, REASON_JobHeldUser,
		      mu_arena_printf(ev->arena, "no replica became ready in %u tries", state->failures));
	sch__queue_in(ev->st, service);
	SCH_SET(state, failures, 0);
}

static void scale(struct sch_ev *ev, struct sch_job *service, const Mu__ServiceAction *action)
{
	Mu__ServiceState *state = service->rare->service;
	const struct mu_service_terms *terms = service->rare->service_terms;
	bool is_by_user = action->replicas != state->scaled && terms->min_replicas == terms->max_replicas;
	bool has_failed = state->release && state->release->phase == MU_RELEASE_PHASE(FAILED);

	/* The failure is then no longer the result of the last change, for which a user may wait. */
	if (is_by_user && has_failed && !state->fallback_version) {
		sch__release_begin(ev, service, 0, service->who->uid);
		SCH_SET(state->release, phase, MU_RELEASE_PHASE(DONE));
	}
	SCH_SET(state, scaled, action->replicas);
	SCH_SET(state, is_asleep, !action->replicas);
	SCH_SET(state, lower_usec, action->lower_usec);
	SCH_SET(state, lower_count, action->lower_count);
}

/* See sch__age_giver. */
static void rank_pending_replicas(struct sch_ev *ev, const struct sch_job *service)
{
	for (struct sch_job *j = NULL; (j = sch__replica_next(ev->st, service->id, j));) {
		if (j->state != JOB_PENDING)
			continue;
		uint32_t priority = sch__job_priority_again(ev->st, j, sch__spec_open(j->spec, ev->arena));

		if (priority != j->priority)
			sch__job_rank(ev, j, priority, false);
	}
}

static void set_condition(struct sch_ev *ev, struct sch_job *service, const Mu__ServiceAction *action)
{
	Mu__ServiceState *state = service->rare->service;

	if (action->condition != state->condition || !state->condition_usec) {
		SCH_SET(state, condition, action->condition);
		SCH_SET(state, condition_usec, ev->now);
		rank_pending_replicas(ev, service);
	}
	if (!action->mails)
		return;
	SCH_SET(state, mailed_usec, ev->now);
	SCH_SET(state, mails, state->mails + 1);
	if (!ev->st->imagined)
		sch__errands_add(ev, service, SCH_ERRAND(MAIL_SERVICE_DOWN));
}

/* ---- replicas ---- */

static void withdraw(struct sch_ev *ev, struct sch_job *service, struct sch_job *j,
		     const Mu__ServiceAction *action)
{
	struct sch_job *successor = sch__job(ev->st, action->successor);

	SCH_SET(j->rare->replica, withdrawn_usec, ev->now);
	SCH_SET(j->rare->replica, exit, action->exit);
	SCH_SET(j->rare->replica, in_place, action->in_place);
	SCH_SET(service->rare->service, in_place_job, action->in_place ? j->id : 0);
	if (sch__since(ev->st, SCH_LEVEL_SERVICE_OBJECTS))
		SCH_SET(j->rare->replica, heir, action->successor);
	if (!successor || !sch__rare(successor)->replica)
		return;
	SCH_SET(successor->rare->replica, got_room, true);
	sch__touch(ev->st, &successor->rec);
}

static void send_signal(struct sch_ev *ev, struct sch_job *j)
{
	const Mu__JobSpec *spec = sch__spec_open(j->spec, ev->arena);

	SCH_SET(j->rare->replica, signal_usec, ev->now);
	sch__signal_send(ev, j->run, spec->signal_number ? spec->signal_number : SIGNAL_TERM,
			 spec->signal_batch ? MU_SIGNAL_BATCH_ONLY : 0, NULL);
}

static void stop(struct sch_ev *ev, struct sch_job *j, const Mu__ServiceAction *action)
{
	if (!j->rare->replica->exit)
		SCH_SET(j->rare->replica, exit, action->exit);
	if (j->state == JOB_PENDING) {
		sch__job_end_waiting(ev, j, JOB_CANCELLED);
	} else if (sch__lives(j)) {
		sch__job_ending(ev, j, SCH_END_CANCELLED);
		sch__job_settle(ev, j);
	}
}

static void act_on_replica(struct sch_ev *ev, struct sch_job *j, const Mu__ServiceAction *action)
{
	const Mu__Replica *replica = j->rare->replica;
	struct sch_job *service = sch__service(ev->st, replica->service);

	if (action->kind == KIND(STOP)) {
		stop(ev, j, action);
		return;
	}
	if (!service || !sch__lives(j))
		return;
	sch__touch(ev->st, &service->rec);
	if (action->kind == KIND(ADOPT) && !replica->version)
		sch__release_adopt(ev, service, j);
	else if (action->kind == KIND(WITHDRAW) && !replica->withdrawn_usec)
		withdraw(ev, service, j, action);
	else if (action->kind == KIND(SIGNAL) && !replica->signal_usec)
		send_signal(ev, j);
}

static void shorten(struct sch_ev *ev, struct sch_job *j, uint32_t time_min_sec)
{
	Mu__JobSpec *spec = sch__spec_open(j->spec, ev->arena);

	SCH_SET(spec, time_min_sec, time_min_sec);
	sch__job_swap_spec(ev->st, j, spec);
	sch__job_set_time_bounds(ev->st, j, spec);
}

/* The actions from LIST on. */
static void act_on_object(struct sch_ev *ev, struct sch_job *j, const Mu__ServiceAction *action)
{
	if (j->rare->replica) {
		if (action->kind == KIND(LIST))
			SCH_SET(j->rare->replica, is_held_back, false);
		else if (action->kind == KIND(SHORTEN) && j->state == JOB_PENDING)
			shorten(ev, j, action->time_min_sec);
		return;
	}
	switch (action->kind) {
	case KIND(FINISH_RELEASE):
		sch__release_finish(ev, j, action);
		break;
	case KIND(ROLL_BACK):
		sch__release_roll_back(ev, j, action);
		break;
	case KIND(SCALE):
		scale(ev, j, action);
		break;
	case KIND(SET_CONDITION):
		set_condition(ev, j, action);
		break;
	case KIND(GIVE_UP_PLACE):
		sch__service_drop_place(j->rare->service, action->place);
		break;
	default:
		break;
	}
}

static bool carry_out(struct sch_ev *ev, const Mu__ServiceAction *action)
{
	struct sch_job *j = sch__job(ev->st, action->job);

	if (!j || !(sch__rare(j)->service || sch__rare(j)->replica) || mu_job_state_ended(j->state))
		return false;
	sch__touch(ev->st, &j->rec);
	if (action->kind >= KIND(LIST) && sch__since(ev->st, SCH_LEVEL_SERVICE_OBJECTS)) {
		act_on_object(ev, j, action);
	} else if (j->rare->replica) {
		act_on_replica(ev, j, action);
	} else if (action->kind == KIND(ADD)) {
		add_replica(ev, j);
	} else if (action->kind == KIND(HOLD)) {
		hold(ev, j);
	} else if (action->kind == KIND(REVIEW)) {
		sch__due_clear(ev->st, j);
		SCH_SET(j->rare->service, review_usec, action->review_usec);
		sch__due_set(ev->st, j);
		return false;
	}
	sch__wake(ev->st);
	return true;
}

bool sch__services_decided(struct sch_ev *ev, const Mu__Decided *d)
{
	bool has_woken =
	    d->n_service >= SCH_SERVICE_ACTIONS_MAX && sch__since(ev->st, SCH_LEVEL_SERVICE_OBJECTS);

	if (has_woken)
		sch__wake(ev->st);
	for (size_t i = 0; i < d->n_service; i++)
		has_woken = carry_out(ev, d->service[i]) || has_woken;
	return has_woken;
}
