/* sched/backfill/services.c: see services.h. */
#include "sched/backfill/services.h"

#include "proto/value/hostlist.h"
#include "sched/backfill/charges.h"
#include "sched/backfill/memo.h"
#include "sched/backfill/placement.h"
#include "sched/backfill/quota_preview.h"
#include "sched/backfill/victim_list.h"
#include "sched/job/evolve_service.h"
#include "sched/service/places.h"
#include "sched/state/gpu_drain.h"
#include "sched/state/plan.h"
#include "sched/state/service.h"

enum { STEPS_PER_REPLICA = 2 };

/* One search for a start that goes before the queue. */
struct search {
	const struct sch_job *job;
	const struct sch_job *predecessor; /* counts as gone; may be NULL */
	const struct mu_bits *nodes;
	enum sch_plans_seen plans;
};

static void remove_predecessor(struct sch_cycle *c, const struct sch_job *job)
{
	struct sch_victim *v = mu_arena_alloc(c->arena, sizeof *v);

	v->job = (struct sch_job *)job;
	v->how = SCH_PREEMPT_CANCEL;
	v->held = mu_arena_reserve(c->arena, (job->run->alloc_count + 1) * sizeof *v->held);
	sch__victim_add_allocs(v, v->job);
	sch__remove_victim(c, v, SCH_FROM_NODES_AND_LIMITS);
}

/* Takes nothing. */
static bool fits(struct sch_cycle *c, const struct search *s, struct sch_placement *ret)
{
	const struct sch_part *part[SCH_PARTS_PER_JOB];
	uint32_t part_count = sch__partitions_by_tier(c->st, s->job, part);
	struct sch_scope scope = {SCH_RIGHTS_OF_PROMISE, .nodes = s->nodes};
	bool is_found = false;

	scope.rights.plans = s->plans;
	(void)sch__cycle_line(c);
	size_t trial = sch__begin_trial_for(c, s->job, true);

	if (s->predecessor)
		remove_predecessor(c, s->predecessor);
	for (uint32_t i = 0; i < part_count && !is_found; i++) {
		if (!sch__queue_is_open(sch__queue_of(c, part[i])) || sch__cycle_obstacle(c, s->job, part[i]))
			continue;
		*ret = (struct sch_placement){s->job, .request = sch__cycle_request(c, s->job, part[i])};
		is_found = !ret->request->reason && sch__place(c, &scope, ret) == SCH_FITS;
	}
	sch__journal_rollback(&c->journal, trial);
	return is_found;
}

/* On nodes for which no other job has a plan, and that are not among AVOIDED. This uses only the predecessor's part of the limits. */
static bool fits_elsewhere(struct sch_cycle *c, struct search s, const struct mu_bits *avoided,
			   struct sch_placement *ret)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};

	mu_bits_copy(&nodes, &c->available);
	mu_bits_andnot(&nodes, avoided);
	s.nodes = &nodes;
	s.plans = SCH_SEE_UNLESS_OUTRANKED;
	return fits(c, &s, ret);
}

/* ---- for the controller ---- */

static bool fits_without(struct sch_cycle *c, const struct sch_job *successor,
			 const struct sch_job *predecessor)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	struct search s = {successor, predecessor, &nodes, SCH_SEE_CLAIMS};
	struct sch_placement p;

	for (uint32_t i = 0; i < predecessor->run->alloc_count; i++)
		if (predecessor->run->alloc[i].node)
			mu_bits_set(&nodes, predecessor->run->alloc[i].node->rank);
	mu_bits_and(&nodes, &c->st->usable);
	if (!sch__job_has_drained_gpu(predecessor) && fits(c, &s, &p))
		return true;
	/* Elsewhere, the predecessor frees only its part of the limits. Room may just have come without that. */
	return fits_elsewhere(c, s, &nodes, &p) &&
	       !fits_elsewhere(c, (struct search){.job = successor}, &nodes, &p);
}

/* The cycle has not charged the claims yet, but they will come before the place. */
static bool fits_in_place(void *arg, const struct sch_job *successor, const struct sch_job *predecessor)
{
	struct sch_cycle *c = arg;

	(void)sch__cycle_line(c);
	size_t trial = sch__journal_begin(&c->journal);

	sch__charge_all_claims(c);
	bool is_found = fits_without(c, successor, predecessor);

	sch__journal_rollback(&c->journal, trial);
	return is_found;
}

static void add_action(void *arg, Mu__ServiceAction *action)
{
	struct sch_cycle *c = arg;

	sch__decision_add(c, &c->decision.services, action, sizeof *action, 1);
}

static bool is_full(void *arg)
{
	const struct sch_cycle *c = arg;

	return c->decision.services.count >= SCH_SERVICE_ACTIONS_MAX || sch__cycle_is_full(c);
}

void sch__decide_services(struct sch_cycle *c)
{
	struct sch_service_cycle cycle = {c->st, c->arena, c, add_action, is_full, fits_in_place};

	if (c->st->services.count && !c->st->cluster->cursor)
		c->steps += STEPS_PER_REPLICA * sch__control_services(&cycle);
}

/* ---- places ---- */

struct place {
	const struct sch_job *service;
	const Mu__ServicePlace *row;
	const struct sch_job *taker; /* NULL: it has yet to be added */
	bool may_start;
};

static void claim(struct sch_cycle *c, const struct place *place, const struct sch_placement *p)
{
	/* The claim is for a copy with the ID of the service, because the cycle revises all plans of a job in the queue. */
	struct sch_job *owner = mu_arena_dup(c->arena, p->job, sizeof *owner);
	const struct sch_need *need = &p->request->need;
	int64_t limit_sec = p->limit_sec ? p->limit_sec : sch__job_limit_in(owner, need->part);
	struct sch_plan_draft draft = {owner,	need,	  sch__after_now(c, 0), sch__length(limit_sec),
				       p->pick, p->count, .claim = true};

	owner->id = place->service->id;
	owner->plan_start_usec = 0;
	(void)sch__line_plan(c->line, &draft);
	sch__line_forget(c->line);
	c->has_claims = true;
	c->settled = false;
	sch__charge_claims(c, owner);
}

/* Starts the taker or claims for it: on NODES, or with IS_ELSEWHERE on others. False if there is no room. */
static bool occupy(struct sch_cycle *c, const struct place *place, const struct mu_bits *nodes,
		   bool is_elsewhere)
{
	const struct sch_job *predecessor = sch__job(c->st, place->row->job);
	struct search s = {place->taker, .nodes = nodes, .plans = SCH_SEE_CLAIMS};
	struct sch_placement p, *first = &p;

	if (s.job && place->may_start && (is_elsewhere ? fits_elsewhere(c, s, nodes, &p) : fits(c, &s, &p))) {
		sch__start(c, &first, 1);
		return true;
	}
	if (!s.job) {
		struct sch_job *next = mu_arena_dup(c->arena, place->service, sizeof *next);

		next->id = UINT32_MAX; /* It respects the claims for the other places. */
		s.job = next;
	}
	if (predecessor && predecessor->state == JOB_COMPLETING)
		s.predecessor = predecessor;
	if (!(is_elsewhere ? fits_elsewhere(c, s, nodes, &p) : fits(c, &s, &p)))
		return false;
	if (!p.resv)
		claim(c, place, &p);
	return true;
}

static void find_nodes(struct sch_cycle *c, const struct place *place, struct mu_bits *ret)
{
	char **names = NULL;
	size_t count = 0;

	(void)mu_hostlist_expand(place->row->node_list, SCH_NODES_MAX, c->arena, &names, &count, NULL);
	for (size_t i = 0; i < count; i++, c->steps++) {
		const struct sch_node *n = sch__node(c->st, names[i]);

		if (n && n->usable)
			mu_bits_set(ret, n->rank);
	}
	sch__without_lost_nodes(c, ret);
}

/* False if the service would rather have other nodes, or has to. */
static bool occupy_own_nodes(struct sch_cycle *c, const struct place *place)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	MU_CLEANUP(mu_bits_free) struct mu_bits failed = {0};

	find_nodes(c, place, &nodes);
	sch__service_failed_nodes(c->st, place->service, &failed);
	return !mu_bits_intersects(&nodes, &failed) && occupy(c, place, &nodes, false);
}

static void occupy_any_nodes(struct sch_cycle *c, const struct place *place)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	MU_CLEANUP(mu_bits_free) struct mu_bits failed = {0};

	find_nodes(c, place, &nodes);
	sch__service_failed_nodes(c->st, place->service, &failed);
	if (!occupy(c, place, &failed, true) && mu_bits_intersects(&nodes, &failed))
		(void)occupy(c, place, &nodes, false);
}

static void serve_service(struct sch_cycle *c, const struct sch_job *service, bool may_start,
			  struct sch_list *left)
{
	const Mu__ServiceState *state = service->rare->service;
	const struct sch_job **takers =
	    (const struct sch_job **)mu_arena_alloc(c->arena, state->n_place * sizeof(void *));

	sch__place_takers(c->st, service, takers);
	for (size_t i = 0; i < state->n_place; i++) {
		struct place place = {service, state->place[i], takers[i], may_start};

		if (place.taker && (sch__all_started(c, place.taker) || sch__cycle_withholds(c, place.taker)))
			place.taker = NULL;
		if (!occupy_own_nodes(c, &place))
			sch__list_add(c, left, mu_arena_dup(c->arena, &place, sizeof place));
	}
}

/* Own nodes come first, so that no service takes what another one has freed. */
static void occupy_places(struct sch_cycle *c, bool may_start)
{
	struct sch_list left = {0};
	struct mu_map_walk walk;
	uint64_t key = 0;

	mu_map_walk_from_u64(&walk, &c->st->services, 0);
	for (const struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &key));)
		if (job->rare->service && job->rare->service->n_place)
			serve_service(c, job, may_start, &left);
	for (size_t i = 0; i < left.count; i++)
		occupy_any_nodes(c, left.v[i]);
}

void sch__serve_service_places(struct sch_cycle *c)
{
	occupy_places(c, true);
}

void sch__claim_service_places(struct sch_cycle *c)
{
	occupy_places(c, false);
}
