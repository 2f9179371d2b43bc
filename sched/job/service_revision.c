/* sched/job/service_revision.c: see service_revision.h. */
#include "sched/job/service_revision.h"

#include "proto/base/alloc.h"
#include "proto/base/hash.h"
#include "proto/base/min_max.h"
#include "proto/value/service.h"
#include "sched/job/evolve_job.h"
#include "sched/job/resolve.h"
#include "sched/job/service_request.h"
#include "sched/job/update_scope.h"
#include "sched/policy/account_rights.h"
#include "sched/record/handlers.h"
#include "sched/record/intern.h"
#include "sched/state/account.h"
#include "sched/state/depend_index.h"
#include "sched/state/digest.h"
#include "sched/state/partition.h"
#include "sched/state/queue.h"
#include "sched/state/service.h"

enum { REVISIONS_MAX = 4 };

/* What a service gets with another revision. */
struct change {
	Mu__JobSpec *spec;
	struct sch_want want;
	Mu__Author owner;
	bool limit_granted;
};

/* ---- the list of revisions ---- */

static Mu__Revision *find_revision(const Mu__ServiceState *state, uint32_t version)
{
	for (size_t i = 0; i < state->n_revision; i++)
		if (state->revision[i]->version == version)
			return state->revision[i];
	return NULL;
}

static void drop_revision(Mu__ServiceState *state, uint32_t version)
{
	size_t kept = 0;

	for (size_t i = 0; i < state->n_revision; i++) {
		if (state->revision[i]->version == version)
			mu__revision__free_unpacked(state->revision[i], NULL);
		else
			state->revision[kept++] = state->revision[i];
	}
	state->n_revision = kept;
}

static Mu__Author owner_of(const struct sch_job *j)
{
	return (Mu__Author){.uid = j->who->uid,
			    .gid = j->who->gid,
			    .user = (char *)sch__text(j->who->user),
			    .group = (char *)sch__text(j->who->group),
			    .groups = j->who->groups,
			    .n_groups = j->who->group_count};
}

/* Whether the present revision has been rolled out. */
static bool has_worked(const Mu__ServiceState *state)
{
	return state->has_served && !state->fallback_version;
}

/* Stores the present revision if it has worked, and makes it the one to which a failure returns. */
static void keep_revision(struct sch_ev *ev, struct sch_job *service)
{
	Mu__ServiceState *state = service->rare->service;
	Mu__Revision revision = MU__REVISION__INIT;
	Mu__Author owner = owner_of(service);

	if (!has_worked(state))
		return;
	revision.spec = sch__spec_open(service->spec, ev->arena);
	revision.user = owner.user;
	revision.group = owner.group;
	revision.groups = owner.groups;
	revision.n_groups = owner.n_groups;
	revision.account = (char *)sch__text(service->account);
	revision.qos = (char *)sch__text(service->qos);
	SCH_SET(&revision, uid, owner.uid);
	SCH_SET(&revision, gid, owner.gid);
	SCH_SET(&revision, version, state->version);
	SCH_SET(&revision, limit_granted, service->limit_granted);
	SCH_SET(&revision, replaced_usec, ev->now);
	state->revision = (Mu__Revision **)mu_allocated(
	    realloc((void *)state->revision, (state->n_revision + 1) * sizeof(void *)));
	state->revision[state->n_revision++] = sch__copy_message(&revision.base);
	SCH_SET(state, fallback_version, state->version);
}

/* ---- changing the job record ---- */

/* The service keeps its name, and the conditions on which it begins. With KEEPS_COUNT, also how it scales. */
static void keep_own_options(const Mu__JobSpec *old, bool keeps_count, Mu__JobSpec *spec)
{
	spec->name = old->name;
	spec->dependency = old->dependency;
	spec->replaces = NULL;
	spec->has_requeue = false;
	SCH_SET(spec, begin_usec, old->begin_usec);
	if (!keeps_count)
		return;
	spec->has_replicas = true;
	spec->replicas = old->replicas;
	SCH_SET(spec, replicas_max, old->replicas_max);
	if (!spec->target_load)
		SCH_SET(spec, target_load, old->target_load);
	if (!spec->has_scale_down_sec) {
		spec->has_scale_down_sec = old->has_scale_down_sec;
		spec->scale_down_sec = old->scale_down_sec;
	}
}

static void set_owner(struct sch_state *st, struct sch_job *service, const Mu__Author *owner)
{
	struct sch_person *who = sch__person(st, owner->uid, owner->gid, owner->user, owner->group,
					     owner->groups, owner->n_groups);

	sch__name_index(st, service, false);
	sch__person_drop(st, &service->who);
	service->who = who;
	sch__name_index(st, service, true);
}

static void apply(struct sch_ev *ev, struct sch_job *service, struct change *change)
{
	sch__queue_out(ev->st, service);
	sch__job_part_refs(ev->st, service, -1);
	if (change->owner.uid != service->who->uid)
		set_owner(ev->st, service, &change->owner);
	sch__job_apply(ev->st, service, change->spec, &change->want);
	sch__job_part_refs(ev->st, service, 1);
	sch__queue_in(ev->st, service);
	service->limit_granted = change->limit_granted;
	SCH_SET(service->rare->service, failures, 0);
	SCH_SET(service->rare->service, blamed_job, 0);
}

/* Its partitions have let its owner in before, and the leader goes on checking that. */
static int resolve_revision(const struct sch_state *st, const struct sch_job *service,
			    const Mu__Revision *revision, struct mu_arena *arena, struct change *ret,
			    struct mu_err *err)
{
	struct sch_scope scope = {.job = service,
				  .checks = SCH_CHECK_ALL & ~(unsigned)SCH_CHECK_PARTITION,
				  .limit_granted = revision->limit_granted,
				  .qos_granted = revision->spec->qos_granted};

	*ret = (struct change){.spec = mu_arena_dup(arena, revision->spec, sizeof *revision->spec),
			       .owner = {.uid = revision->uid,
					 .gid = revision->gid,
					 .user = revision->user,
					 .group = revision->group,
					 .groups = revision->groups,
					 .n_groups = revision->n_groups},
			       .limit_granted = revision->limit_granted};
	keep_own_options(sch__spec_open(service->spec, arena), true, ret->spec);
	Mu__JobSpec asked = *ret->spec;

	asked.account = revision->account;
	if (!asked.qos && service->assoc)
		asked.qos = revision->qos;
	return sch__resolve_within(st, &asked, &ret->owner, &scope, arena, &ret->want, err);
}

static void return_to(struct sch_ev *ev, struct sch_job *service, uint32_t version, struct change *change)
{
	Mu__ServiceState *state = service->rare->service;

	apply(ev, service, change);
	SCH_SET(state, last_version, MU_MAX(state->last_version, state->version));
	SCH_SET(state, version, version);
	SCH_SET(state, has_served, true);
	if (state->fallback_version == version)
		SCH_SET(state, fallback_version, 0);
	drop_revision(state, version);
}

/* ---- releases ---- */

static void set_phase(struct sch_ev *ev, Mu__Release *release, Mu__Release__Phase phase)
{
	SCH_SET(release, phase, phase);
	SCH_SET(release, since_usec, ev->now);
}

static void refuse_trial(struct sch_ev *ev, Mu__ServiceState *state, struct sch_job *trial)
{
	SCH_SET(trial->rare->replica, exit, MU_REPLICA_EXIT(SURPLUS));
	SCH_SET(trial->rare->replica, withdrawn_usec, ev->now);
	if (!state->release) {
		SCH_SET(state, rejected_job, trial->id);
		return;
	}
	set_phase(ev, state->release, MU_RELEASE_PHASE(FAILED));
	SCH_SET(state->release, failure, MU_RELEASE_FAILURE(REFUSED));
}

static bool is_on_trial(const Mu__ServiceState *state, const struct sch_job *j)
{
	return state->release && state->release->job == j->id && !j->rare->replica->withdrawn_usec;
}

/* The owner may know the key of a service from 0.7.0, and the next one knows that of TRIAL. Neither knows both. */
static void renew_key(struct sch_job *service, const struct sch_job *trial)
{
	struct mu_hasher hasher;
	struct mu_hash key;

	mu_hasher_init(&hasher);
	mu_hasher_add(&hasher, service->job_key, service->job_key_len);
	mu_hasher_add(&hasher, trial->job_key, trial->job_key_len);
	mu_hasher_done(&hasher, &key);
	memcpy(service->job_key, key.b, service->job_key_len);
}

void sch__release_adopt(struct sch_ev *ev, struct sch_job *service, struct sch_job *trial)
{
	Mu__ServiceState *state = service->rare->service;
	struct change change = {sch__spec_open(trial->spec, ev->arena), .owner = owner_of(trial),
				.limit_granted = trial->limit_granted};
	bool was_held_for_failures = !service->priority && service->reason_detail && !service->held_by_admin;
	bool is_object = sch__since(ev->st, SCH_LEVEL_SERVICE_OBJECTS);

	if (is_object && !state->release) /* Its trial has begun under the previous release. */
		sch__release_begin(ev, service, trial->id, trial->who->uid);
	if (is_object && !is_on_trial(state, trial))
		return;
	keep_own_options(sch__spec_open(service->spec, ev->arena), !change.spec->has_replicas, change.spec);
	if (sch__resolve_update(ev, &(struct sch_update){.job = trial, .merged = change.spec}, &change.want,
				&(struct mu_err){0})) {
		refuse_trial(ev, state, trial);
		return;
	}
	if (is_object) {
		renew_key(service, trial);
		keep_revision(ev, service);
		if (state->n_revision > REVISIONS_MAX)
			drop_revision(state, state->revision[0]->version);
		set_phase(ev, state->release, MU_RELEASE_PHASE(ROLLING));
	}
	apply(ev, service, &change);
	if (was_held_for_failures)
		sch__job_rank(ev, service, trial->priority, false);
	SCH_SET(state, version, MU_MAX(state->last_version, state->version) + 1);
	SCH_SET(state, rejected_job, 0);
	SCH_SET(trial->rare->replica, version, state->version);
}

void sch__release_finish(struct sch_ev *ev, struct sch_job *service, const Mu__ServiceAction *action)
{
	Mu__ServiceState *state = service->rare->service;

	if (!state->release || state->release->number != action->release || state->blamed_job)
		return;
	SCH_SET(state, fallback_version, 0);
	SCH_SET(state, has_served, true);
	if (state->release->phase == MU_RELEASE_PHASE(ROLLING))
		set_phase(ev, state->release, MU_RELEASE_PHASE(DONE));
}

void sch__release_roll_back(struct sch_ev *ev, struct sch_job *service, const Mu__ServiceAction *action)
{
	Mu__ServiceState *state = service->rare->service;
	struct change change;

	if (!state->release || state->release->number != action->release)
		return;
	bool is_done = state->release->phase == MU_RELEASE_PHASE(DONE);
	const Mu__Revision *fallback = find_revision(state, state->fallback_version);

	if (is_done && state->n_revision)
		fallback = state->revision[state->n_revision - 1];
	if (fallback && !resolve_revision(ev->st, service, fallback, ev->arena, &change, &(struct mu_err){0}))
		return_to(ev, service, fallback->version, &change);
	SCH_SET(state, fallback_version, 0);
	if (!is_done && state->release->phase != MU_RELEASE_PHASE(ROLLING))
		return;
	set_phase(ev, state->release, MU_RELEASE_PHASE(FAILED));
	SCH_SET(state->release, failure, action->failure);
	SCH_SET(state->release, failed_job, action->successor);
}

/* ---- requests ---- */

/* The revision that the service had before its last release began; 0 if there is none. */
static uint32_t version_before_release(const Mu__ServiceState *state)
{
	if (state->fallback_version)
		return state->fallback_version;
	if (state->release && (state->release->phase == MU_RELEASE_PHASE(TRIAL) ||
			       state->release->phase == MU_RELEASE_PHASE(FAILED)))
		return state->version;
	return state->n_revision ? state->revision[state->n_revision - 1]->version : 0;
}

static uint32_t requested_version(const Mu__ServiceRequest *request, const Mu__ServiceState *state)
{
	return request->version ? request->version : version_before_release(state);
}

/* Fills in RET unless the request is for the present revision. */
static int check_roll_back(const struct sch_state *st, const Mu__Event *event, const struct sch_job *service,
			   struct mu_arena *arena, struct change *ret, struct mu_err *err)
{
	const Mu__ServiceState *state = service->rare->service;
	const Mu__Author *author = event->author;
	uint32_t version = requested_version(event->service_request, state);
	const Mu__Revision *revision = find_revision(state, version);

	if (version == state->version)
		return 0;
	if (!version)
		return mu_fail(err, MU_EINVAL,
			       "Service %u has no earlier revision; give it a script with sbatch --replace",
			       service->id);
	if (!revision)
		return mu_fail(err, MU_EINVAL,
			       "Service %u keeps no revision %u; muster services %u --revisions lists them",
			       service->id, version, service->id);
	if (revision->uid != author->uid && !author->operator_ &&
	    !sch__coordinates(st, author->user, revision->account))
		return mu_fail(err, MU_EPERM,
			       "Revision %u runs as another user, so only a coordinator can return to it",
			       version);
	if (!resolve_revision(st, service, revision, arena, ret, err))
		return 0;
	mu_wrap(err, "Revision %u can no longer run", version);
	return err->code;
}

/* The proxy of a former owner goes on serving. */
static bool may_wake(const Mu__ServiceState *state, uint32_t uid)
{
	for (size_t i = 0; i < state->n_revision; i++)
		if (state->revision[i]->uid == uid)
			return true;
	return false;
}

static int check_request(const struct sch_state *st, const Mu__Event *event, struct mu_arena *arena,
			 struct change *ret, struct mu_err *err)
{
	const Mu__ServiceRequest *request = event->service_request;
	const struct sch_job *service = sch__service(st, request->job);

	if (!service)
		return mu_fail(err, MU_EJOBID, "Job %u is not a service, or has ended", request->job);
	bool is_former_owner_waking = request->kind == MU__SERVICE_REQUEST__KIND__WAKE &&
				      may_wake(service->rare->service, event->author->uid);

	if (!is_former_owner_waking && !sch__may_stop(st, event->author, service))
		return sch__refuse(err, MU_EPERM);
	if (request->kind == MU__SERVICE_REQUEST__KIND__ROLL_BACK)
		return check_roll_back(st, event, service, arena, ret, err);
	if (request->kind != MU__SERVICE_REQUEST__KIND__WAKE)
		return mu_fail(err, MU_EINVAL, "A request about a service has the unknown kind %d",
			       (int)request->kind);
	if (!service->rare->service_terms->max_replicas)
		return mu_fail(err, MU_EINVAL,
			       "Service %u has Replicas=0; give it a range such as 0-1 with scontrol update",
			       service->id);
	return 0;
}

int sch__service_admit(const struct sch_state *st, Mu__Event *event, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};

	return check_request(st, event, &arena, &(struct change){0}, err);
}

static void withdraw_trials(struct sch_ev *ev, const struct sch_job *service)
{
	for (struct sch_job *j = NULL; (j = sch__replica_next(ev->st, service->id, j));) {
		Mu__Replica *replica = j->rare->replica;

		if (replica->version || replica->withdrawn_usec)
			continue;
		SCH_SET(replica, withdrawn_usec, ev->now);
		SCH_SET(replica, exit, MU_REPLICA_EXIT(SCRIPT));
		sch__touch(ev->st, &j->rec);
	}
}

static void roll_back_on_request(struct sch_ev *ev, struct sch_job *service, struct change *change)
{
	Mu__ServiceState *state = service->rare->service;
	uint32_t version = requested_version(ev->event->service_request, state);

	withdraw_trials(ev, service);
	if (version != state->version) {
		keep_revision(ev, service);
		return_to(ev, service, version, change);
		SCH_SET(state, fallback_version, 0); /* No failure brings back what the user has left. */
	}
	SCH_SET(state, blamed_job, 0);
	sch__release_begin(ev, service, 0, ev->author->uid);
}

int sch__evolve_service_request(struct sch_ev *ev)
{
	const Mu__ServiceRequest *request = ev->event->service_request;
	struct sch_job *service = sch__service(ev->st, request->job);
	struct change change = {0};

	ev->job = request->job;
	if (check_request(ev->st, ev->event, ev->arena, &change, &ev->err))
		return ev->err.code;
	if (request->kind == MU__SERVICE_REQUEST__KIND__ROLL_BACK) {
		roll_back_on_request(ev, service, &change);
	} else {
		SCH_SET(service->rare->service, is_asleep, false);
		SCH_SET(service->rare->service, lower_usec, 0);
		SCH_SET(service->rare->service, lower_count, 0);
	}
	sch__touch(ev->st, &service->rec);
	sch__wake(ev->st);
	return 0;
}
