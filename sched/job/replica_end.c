/* sched/job/replica_end.c: see replica_end.h. */
#include "sched/job/replica_end.h"

#include <stdlib.h>

#include "proto/base/alloc.h"
#include "proto/value/hostlist.h"
#include "proto/value/service.h"
#include "sched/state/digest.h"
#include "sched/state/service.h"

enum {
	PLACE_SEC = 60,		 /* from when it is free */
	PLACE_CLEANUP_SEC = 600, /* while the replica is completing */
	FAILED_NODES_MAX = 8
};

/* ---- places ---- */

static Mu__ServicePlace **find_place(const Mu__ServiceState *state, uint32_t job)
{
	for (size_t i = 0; i < state->n_place; i++)
		if (state->place[i]->job == job)
			return &state->place[i];
	return NULL;
}

void sch__service_drop_place(Mu__ServiceState *state, uint32_t job)
{
	Mu__ServicePlace **place = find_place(state, job);

	if (!place)
		return;
	mu__service_place__free_unpacked(*place, NULL);
	state->n_place--;
	memmove((void *)place, (void *)(place + 1),
		(size_t)(state->place + state->n_place - place) * sizeof(void *));
}

/* What a preemption frees is not the service's, and neither is a node that is lost. */
static void keep_place(struct sch_ev *ev, const struct sch_job *j, Mu__ServiceState *state)
{
	Mu__ServicePlace place = MU__SERVICE_PLACE__INIT;
	bool may_be_lost = j->rare->replica->lapse == MU_LAPSE(SILENT) && !j->rare->replica->in_place;

	if (j->run->preempt_end_usec || j->end_state == JOB_NODE_FAIL || may_be_lost)
		return;
	if (!j->run->node_list || state->n_place >= MU_REPLICAS_MAX || find_place(state, j->id))
		return;
	place.node_list = j->run->node_list->text;
	SCH_SET(&place, job, j->id);
	SCH_SET(&place, heir, j->rare->replica->heir);
	SCH_SET(&place, until_usec, ev->now + PLACE_CLEANUP_SEC * SCH_USEC);
	state->place = (Mu__ServicePlace **)mu_allocated(
	    realloc((void *)state->place, (state->n_place + 1) * sizeof(void *)));
	state->place[state->n_place++] = sch__copy_message(&place.base);
}

static bool is_on_place(struct sch_ev *ev, const struct sch_job *j, const Mu__ServicePlace *place)
{
	char **names = NULL;
	size_t count = 0;

	(void)mu_hostlist_expand(place->node_list, SCH_NODES_MAX, ev->arena, &names, &count, NULL);
	for (size_t i = 0; i < count; i++)
		if (sch__same(names[i], sch__text(j->run->alloc[0].name)))
			return true;
	return false;
}

/* J has started. Of several places on its node it has taken its own, or else the oldest. */
static void use_place(struct sch_ev *ev, const struct sch_job *j, Mu__ServiceState *state)
{
	const Mu__ServicePlace *used = NULL;

	for (size_t i = 0; i < state->n_place; i++)
		if ((!used || state->place[i]->heir == j->id) && is_on_place(ev, j, state->place[i]))
			used = state->place[i];
	if (used)
		sch__service_drop_place(state, used->job);
}

static void follow_place(struct sch_ev *ev, const struct sch_job *j, uint32_t old, Mu__ServiceState *state)
{
	Mu__ServicePlace **place = find_place(state, j->id);

	if (old == JOB_PENDING && sch__lives(j))
		use_place(ev, j, state);
	else if (j->state == JOB_COMPLETING)
		keep_place(ev, j, state);
	else if (old == JOB_COMPLETING && place)
		SCH_SET(*place, until_usec, ev->now + PLACE_SEC * SCH_USEC);
}

/* ---- failures ---- */

void sch__service_forget_failed_node(Mu__ServiceState *state, const char *node)
{
	size_t kept = 0;

	for (size_t i = 0; i < state->n_failed_node; i++) {
		if (sch__same(state->failed_node[i], node))
			free(state->failed_node[i]);
		else
			state->failed_node[kept++] = state->failed_node[i];
	}
	state->n_failed_node = kept;
}

static void note_failed_node(struct sch_ev *ev, Mu__ServiceState *state, const char *node)
{
	sch__service_forget_failed_node(state, node);
	if (state->n_failed_node >= FAILED_NODES_MAX)
		sch__service_forget_failed_node(state, mu_arena_strdup(ev->arena, state->failed_node[0]));
	state->failed_node = (char **)mu_allocated(
	    realloc((void *)state->failed_node, (state->n_failed_node + 1) * sizeof(void *)));
	state->failed_node[state->n_failed_node++] = sch__copy_text(node);
}

static void count_failure(struct sch_ev *ev, const struct sch_job *j, Mu__ServiceState *service)
{
	if (service->start_sec && ev->now - service->failed_usec > MU_SERVICE_SERIES_SEC * SCH_USEC)
		SCH_SET(service, failures, 0);
	if (service->failures &&
	    j->submit_usec < service->failed_usec) /* Replicas that were added together count once. */
		return;
	SCH_SET(service, failures, service->failures + 1);
	SCH_SET(service, failed_job, j->id);
	SCH_SET(service, failed_state, j->end_state);
	SCH_SET(service, failed_usec, ev->now);
}

static Mu__Release__Failure failure_of_trial(const struct sch_job *j)
{
	if (j->rare->replica->exit == MU_REPLICA_EXIT(NO_ROOM))
		return MU_RELEASE_FAILURE(NO_ROOM);
	return j->has_canceller ? MU_RELEASE_FAILURE(WITHDRAWN) : MU_RELEASE_FAILURE(REPLICA_FAILED);
}

static void judge_end(struct sch_ev *ev, const struct sch_job *j, Mu__ServiceState *state)
{
	const Mu__Replica *replica = j->rare->replica;
	Mu__Release *release = state->release;
	bool is_stopped_for_fault =
	    replica->exit == MU_REPLICA_EXIT(START_TIMEOUT) || replica->exit == MU_REPLICA_EXIT(UNHEALTHY);

	if (release && release->phase == MU_RELEASE_PHASE(TRIAL) && release->job == j->id) {
		SCH_SET(release, phase, MU_RELEASE_PHASE(FAILED));
		SCH_SET(release, since_usec, ev->now);
		SCH_SET(release, failure, failure_of_trial(j));
		SCH_SET(release, failed_job, j->id);
	}
	if (replica->version != state->version || j->has_canceller || j->end_state == JOB_PREEMPTED ||
	    (replica->exit && !is_stopped_for_fault))
		return;
	count_failure(ev, j, state);
	if (!j->run || !j->run->batch_host || j->end_state == JOB_NODE_FAIL)
		return;
	SCH_SET(state, blamed_job, j->id);
	note_failed_node(ev, state, j->run->batch_host->text);
}

static void judge_end_as_released(struct sch_ev *ev, const struct sch_job *j, Mu__ServiceState *state)
{
	const Mu__Replica *replica = j->rare->replica;

	if (replica->exit)
		return;
	if (!replica->version)
		SCH_SET(state, rejected_job, j->id);
	else if (!(j->has_canceller && replica->ready_usec) && j->end_state != JOB_PREEMPTED)
		count_failure(ev, j, state);
}

/* ---- all changes ---- */

/* Its next run has yet to become ready. */
static void forget_run(Mu__Replica *replica)
{
	Mu__Replica blank = MU__REPLICA__INIT;

	sch__replace(&replica->node, NULL);
	sch__replace(&replica->host, NULL);
	SCH_SET(&blank, service, replica->service);
	SCH_SET(&blank, version, replica->version);
	SCH_SET(&blank, is_held_back, replica->is_held_back);
	*replica = blank;
}

void sch__service_follow_state(struct sch_ev *ev, struct sch_job *j, uint32_t old)
{
	Mu__Replica *replica = sch__rare(j)->replica;
	struct sch_job *service = replica ? sch__service(ev->st, replica->service) : NULL;

	if (replica || sch__rare(j)->service)
		sch__wake(ev->st);
	if (replica && j->state == JOB_PENDING)
		forget_run(replica);
	if (!service)
		return;
	Mu__ServiceState *state = service->rare->service;
	bool is_object = sch__since(ev->st, SCH_LEVEL_SERVICE_OBJECTS);

	if (is_object) {
		sch__touch(ev->st, &service->rec);
		follow_place(ev, j, old, state);
	}
	if (j->state == JOB_PENDING || sch__lives(j))
		return;
	sch__touch(ev->st, &service->rec);
	SCH_SET(state, refused_usec, 0); /* Its end may have made room under a limit. */
	if (old == JOB_COMPLETING || j->requeue_after)
		return;
	if (is_object)
		judge_end(ev, j, state);
	else
		judge_end_as_released(ev, j, state);
}
