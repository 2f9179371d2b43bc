/* sched/backfill/refusal.c: see refusal.h. */
#include "sched/backfill/refusal.h"

#include "proto/base/min_max.h"
#include "sched/backfill/charges.h"
#include "sched/backfill/memo.h"
#include "sched/backfill/other_kinds.h"
#include "sched/backfill/quota_preview.h"
#include "sched/backfill/setup.h"
#include "sched/policy/priority.h"
#include "sched/record/intern.h"
#include "sched/select/choose.h"
#include "sched/select/filter.h"
#include "sched/state/demand.h"
#include "sched/state/het_lookup.h"
#include "sched/state/plan.h"
#include "sched/state/precedence.h"
#include "sched/state/room.h"

/* The least that the job needs of each of its nodes. */
static struct sch_pick least_pick(const struct sch_shape *shape)
{
	struct sch_pick want = {.tasks = 1};

	if (shape->nodes_max != 1 && (shape->ntasks != 1 || shape->grows))
		return want;
	want.tasks = MU_MAX(shape->ntasks, 1U);
	want.gpus = (uint32_t)shape->job_gpus;
	for (uint32_t i = 0; i < shape->total_count; i++)
		want.total[i] = shape->total[i].count;
	return want;
}

/* Whether the job can use no more nodes than the NAMED ones. Each node gets a task, and with --gpus also a GPU. */
static bool has_no_more_tasks(const struct sch_shape *shape, uint32_t named)
{
	if (shape->job_gpus && (uint64_t)shape->job_gpus <= named)
		return true;
	return shape->ntasks <= named && !(shape->grows && shape->job_gpus);
}

static void test_nodes(struct sch_cycle *c, const struct sch_placement *p,
		       const struct sch_observed_search *search)
{
	struct sch_refusal *refusal = (struct sch_refusal *)c->observer;
	const struct mu_bits *nodes = &search->need->part->nodes;
	struct sch_pick want = least_pick(p->job->shape);
	uint32_t named = mu_bits_count(&p->request->required);
	const struct sch_shape *shape = p->job->shape;
	bool has_named_all =
	    named && (has_no_more_tasks(shape, named) || (shape->nodes_max && shape->nodes_max <= named)) &&
	    !sch__feasible(c->st, search->need, search->need->part, &p->request->required,
			   &p->request->required);

	refusal->end_usec = search->end_usec;
	for (uint32_t r = mu_bits_next(nodes, 0); r != UINT32_MAX; r = mu_bits_next(nodes, r + 1)) {
		want.node = c->st->by_rank[r];
		if (has_named_all && !mu_bits_test(&p->request->required, r))
			refusal->node[r].cause = TRACE_NOT_REQUESTED;
		else
			refusal->node[r] = sch__node_refusal(c, p, search, &want);
	}
}

/* Of the reservations that the job has asked for, one that is open to it now, else the first. */
static const struct sch_resv *requested_reservation(struct sch_cycle *c, const struct sch_job *job,
						    int64_t limit_sec)
{
	uint32_t count = sch__rare(job)->resv_want ? sch__resv_choices(c->st, job, c->choices) : 0;

	for (uint32_t i = 0; i < count; i++)
		if (!sch__resv_reason(c->st, job, c->choices[i], c->now_usec, sch__length(limit_sec)))
			return c->choices[i];
	return count ? c->choices[0] : NULL;
}

static enum sch_outcome try_place(struct sch_cycle *c, const struct sch_scope *scope, struct sch_placement *p)
{
	*p = (struct sch_placement){.job = p->job, .request = p->request};
	size_t trial = sch__begin_trial_for(c, p->job, true);
	enum sch_outcome outcome = sch__place(c, scope, p);

	if (outcome == SCH_OVER_LIMIT)
		outcome = sch__place_on_other_kinds(c, scope, p);
	sch__journal_rollback(&c->journal, trial);
	return outcome;
}

/* A job goes first only on HOMES, which may be NULL. If it has room just on other nodes, it has to borrow them at its place in
 * the queue, and SCOPE gets those rights. */
static enum sch_outcome place_or_borrow(struct sch_cycle *c, const struct sch_quota_holder *homes,
					struct sch_scope *scope, struct sch_placement *p)
{
	enum sch_outcome outcome = try_place(c, scope, p);
	struct sch_scope at_home = *scope;
	struct sch_placement home = *p;

	at_home.rights.homes = homes;
	if (outcome != SCH_FITS || !homes || try_place(c, &at_home, &home) == SCH_FITS)
		return outcome;
	scope->rights = sch__job_rights(c->st, c->ledger, p->job, p->request->need.part);
	return try_place(c, scope, p);
}

void sch__refusal_init(const struct sch_state *st, const struct sch_job *job, const struct sch_part *part,
		       struct mu_arena *arena, struct sch_refusal *ret)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits open = {0};
	struct sch_cycle *c = &ret->cycle;
	int64_t least_sec = sch__rare(job)->time_min_sec;

	*ret = (struct sch_refusal){.observer.searched = test_nodes,
				    .outcome = SCH_NO_ROOM,
				    .node = mu_arena_alloc(arena, (st->node_count + 1) * sizeof *ret->node),
				    .released = *job};
	if (!job->queued && !job->het_count) {
		if (!job->priority)
			ret->released.priority =
			    sch__priority_plain(st, job, sch__spec_open(job->spec, arena));
		ret->released.queue_key = sch__queue_key(st, &ret->released);
		job = &ret->released;
	}
	sch__preview_open(c, st, arena);
	if (!job->het_count)
		(void)sch__preview(c, job); /* This passes the jobs ahead. */
	struct sch_scope scope = {sch__best_rights(c, sch__het_leader(st, job), part),
				  .nodes = sch__nodes_open_to(c, job, &open)};
	const struct sch_quota_holder *homes = scope.rights.homes;

	scope.rights.homes = NULL; /* It may borrow the nodes that are not its homes. */
	ret->p = (struct sch_placement){.job = job, .request = sch__cycle_request(c, job, part)};
	if (!ret->p.request->reason && !job->het_count && sch__queue_is_open(sch__queue_of(c, part)))
		ret->outcome = place_or_borrow(c, homes, &scope, &ret->p);
	ret->p.limit_sec =
	    sch__job_limit_may(job, part, least_sec) ? least_sec : sch__job_limit_in(job, part);
	ret->p.resv = requested_reservation(c, job, ret->p.limit_sec);
	c->observer = &ret->observer;
	sch__report_search(c, &scope, &ret->p);
}

bool sch__demand_when_idle(const struct sch_refusal *refusal, struct sch_demand *ret)
{
	const struct sch_cycle *c = &refusal->cycle;
	const struct sch_request *request = refusal->p.request;
	struct sch_need need = request->need;
	uint64_t steps = 0;

	if (request->code)
		return false;
	if (need.shape->nodes_max > request->least.nodes)
		need.max_nodes = request->least.nodes;
	uint32_t count =
	    sch__choose_when_idle(c->st, &need, &request->nodes, &request->required, &steps, c->pick);

	if (!count)
		return false;
	Mu__AllocNode **rows = mu_arena_reserve(c->arena, count * sizeof(void *));

	for (uint32_t i = 0; i < count; i++) {
		struct sch_pick pick = c->pick[i];
		struct sch_room idle;

		pick.optional_cpus = 0;
		sch__room_init(&idle, pick.node);
		rows[i] = sch__cut(&need, &pick, &idle, c->arena);
		sch__room_free(&idle, pick.node);
	}
	sch__demand_rows(c->st, refusal->p.job, need.part, rows, count, ret);
	return true;
}

void sch__refusal_done(struct sch_refusal *refusal)
{
	sch__cycle_close(&refusal->cycle);
}
