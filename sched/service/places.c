/* sched/service/places.c: see places.h. */
#include "sched/service/places.h"

#include "sched/state/service.h"

bool sch__is_broken(const struct sch_state *st, const struct sch_job *service)
{
	const Mu__ServiceState *state = service->rare->service;
	bool has_just_failed =
	    state->failures && st->cluster->now_usec - state->failed_usec <= MU_SERVICE_SERIES_SEC * SCH_USEC;

	for (const struct sch_job *job = NULL; (job = sch__replica_next(st, service->id, job));)
		if (sch__replica_is_listed(job))
			return false;
	return !state->start_sec || (has_just_failed && state->failures > 1);
}

static bool is_taker(const struct sch_job *job, const struct sch_job *const *takers, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (takers[i] == job)
			return true;
	return false;
}

/* Gives the places that are still open to the queued replicas of VERSION, the oldest first. */
static void hand_out(const struct sch_state *st, const struct sch_job *service, uint32_t version,
		     const struct sch_job **takers)
{
	size_t count = service->rare->service->n_place, open = 0;

	for (const struct sch_job *job = NULL; (job = sch__replica_next(st, service->id, job));) {
		const Mu__Replica *row = job->rare->replica;

		if (!job->queued || row->version != version || row->withdrawn_usec ||
		    is_taker(job, takers, count))
			continue;
		while (open < count && takers[open])
			open++;
		if (open == count)
			return;
		takers[open] = job;
	}
}

void sch__place_takers(const struct sch_state *st, const struct sch_job *service, const struct sch_job **ret)
{
	const Mu__ServiceState *state = service->rare->service;

	for (size_t i = 0; i < state->n_place; i++) {
		uint32_t id = state->place[i]->heir;
		const struct sch_job *heir =
		    id ? mu_map_get_u64(&st->services, sch__service_key(service->id, id)) : NULL;

		ret[i] = heir && heir->queued && !is_taker(heir, ret, i) ? heir : NULL;
	}
	if (sch__is_broken(st, service))
		hand_out(st, service, 0, ret);
	hand_out(st, service, state->version, ret);
}

/* How many replicas the service will add once a delay is over. */
static size_t count_missing(const struct sch_review *r)
{
	size_t have =
	    r->in[SCH_STAGE_LISTED].count + r->in[SCH_STAGE_STARTING].count + r->in[SCH_STAGE_PENDING].count;

	return r->service->reason == REASON_Service && have < r->wanted ? r->wanted - have : 0;
}

void sch__give_up_places(struct sch_review *r)
{
	if (!r->state->n_place)
		return;
	const struct sch_job **takers =
	    (const struct sch_job **)mu_arena_alloc(r->cycle->arena, r->state->n_place * sizeof(void *));
	size_t missing = count_missing(r);

	sch__place_takers(r->st, r->service, takers);
	for (size_t i = 0; i < r->state->n_place; i++) {
		const Mu__ServicePlace *place = r->state->place[i];

		if ((takers[i] || missing) && !sch__has_come(r, place->until_usec)) {
			if (!takers[i])
				missing--;
			continue;
		}
		Mu__ServiceAction *action = sch__act(r, SCH_ACTION(GIVE_UP_PLACE), r->service);

		SCH_SET(action, place, place->job);
	}
}
