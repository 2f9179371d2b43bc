/* sched/explain/wait_cause.c: charges one moment of a wait to one cause; see sch_explain_cause in sched/why.h.
 *
 * The first of these that applies counts:
 * 1. The job's pending reason, unless it waits for nodes.
 * 2. Nodes that are out of service or reserved, if a cycle on a copy of the state starts the job once it has them.
 * 3. Its team's jobs, if they fill the quota that would otherwise put it first.
 * 4. The team of the job in its way. */
#include "sched/explain/copy.h"
#include "sched/explain/obstacle_list.h"
#include "sched/select/filter.h"
#include "sched/state/gpu_drain.h"
#include "sched/state/het_lookup.h"
#include "sched/state/queue.h"
#include "sched/state/room.h"

#define CAUSE(name) MU__WAIT_CAUSE__CAUSE_##name

/* The nodes of PART that are reserved for others, or else out of service. */
struct withheld {
	struct mu_bits down, reserved;
};

static void withheld_done(struct withheld *w)
{
	mu_bits_free(&w->down);
	mu_bits_free(&w->reserved);
}

/* Whether JOB starts in one cycle that has the nodes of W. If so, RET_NODES gets its own. */
static bool starts_with(const struct sch_state *st, const struct sch_job *job, const struct withheld *w,
			int64_t *steps_left, struct mu_bits *ret_nodes)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct sch_state *copy = sch__copy(st);
	Mu__Event *event = NULL;

	if (!copy)
		return false;
	for (uint32_t r = mu_bits_next(&w->down, 0); r != UINT32_MAX; r = mu_bits_next(&w->down, r + 1)) {
		sch__gpu_drains_set(copy->by_rank[r], NULL, 0);
		mu_bits_clear(&copy->gpu_drained, r);
		copy->by_rank[r]->usable = true;
		mu_bits_set(&copy->usable, r);
		if (!sch__room_full(&copy->by_rank[r]->room, copy->by_rank[r]))
			mu_bits_set(&copy->open, r);
	}
	for (struct sch_resv *r = sch__resv_next(copy, NULL); r; r = sch__resv_next(copy, r))
		if (!r->part_count && !sch__resv_wanted_by(r, job))
			mu_bits_andnot(&r->nodes, &w->reserved);
	sch__wake(copy);
	(void)sch_decide(copy, SCH_WHY_STEPS, &arena, &event);
	*steps_left -= sch_load_steps(st) * 3 / 2 + (event ? event->decided->steps : 0);
	for (size_t i = 0; event && i < event->decided->n_start; i++) {
		const Mu__Start *start = event->decided->start[i];

		for (size_t k = 0; start->job == job->id && k < start->n_alloc; k++)
			(void)sch__name_bits(st, start->alloc[k]->node, &arena, ret_nodes,
					     &(struct mu_err){0});
	}
	sch_state_free(copy);
	return mu_bits_count(ret_nodes) > 0;
}

/* The outage or reservation without which JOB would start now; else NULL. */
static Mu__Obstacle *find_withheld_nodes(const struct sch_state *st, const struct sch_job *job,
					 int64_t *steps_left, struct mu_arena *arena)
{
	MU_CLEANUP(withheld_done) struct withheld w = {0};
	MU_CLEANUP(mu_bits_free) struct mu_bits own = {0};
	struct sch_refusal refusal;

	if (!st->resvs.count && mu_bits_count(&st->usable) == st->node_count &&
	    !mu_bits_count(&st->gpu_drained))
		return NULL;
	sch__refusal_init(st, job, sch__first_part(st, job), arena, &refusal);
	sch__refusal_done(&refusal);
	for (uint32_t r = 0; r < st->node_count; r++) {
		bool lacks_gpus =
		    refusal.node[r].cause == TRACE_GPU_DRAINED || refusal.node[r].cause == TRACE_NO_FREE_GRES;

		if (lacks_gpus && mu_bits_test(&st->gpu_drained, r))
			mu_bits_set(&w.down, r);
		if (refusal.node[r].cause == TRACE_OUT_OF_SERVICE &&
		    st->by_rank[r]->row->base_state != NODE_FUTURE)
			mu_bits_set(&w.down, r);
		if (refusal.node[r].cause == TRACE_RESERVED && refusal.node[r].resv)
			mu_bits_set(&w.reserved, r);
	}
	/* Each kind is tried alone, and then both together. */
	const struct withheld trials[] = {{.down = w.down}, {.reserved = w.reserved}, w};
	const bool applies[] = {mu_bits_count(&w.down), mu_bits_count(&w.reserved),
				mu_bits_count(&w.down) && mu_bits_count(&w.reserved)};
	size_t i = 0, count = sizeof trials / sizeof *trials;

	while (i < count && !(applies[i] && starts_with(st, job, &trials[i], steps_left, &own)))
		i++;
	if (i == count)
		return NULL;
	struct mu_bits *nodes = i == 0 ? &w.down : &w.reserved;
	Mu__Obstacle outage = MU__OBSTACLE__INIT;

	if (mu_bits_intersects(nodes, &own)) /* Otherwise the jobs ahead have taken them. */
		mu_bits_and(nodes, &own);
	if (i > 0) {
		const struct sch_resv *resv = refusal.node[mu_bits_next(nodes, 0)].resv;

		return sch__describe_reservation(st, resv, job, &resv->nodes, st->cluster->now_usec, arena);
	}
	SCH_SET(&outage, kind, OBSTACLE(NODES_DOWN));
	SCH_SET(&outage, reason, REASON_ReqNodeNotAvail);
	sch__describe_outage(st, nodes, arena, &outage);
	mu_bits_andnot(nodes, &st->usable);
	outage.resource = mu_bits_count(nodes) ? NULL : (char *)"gpu";
	return mu_arena_dup(arena, &outage, sizeof outage);
}

/* The quota of the job's account, if only the account's running jobs keep it from being within that; else NULL. */
static Mu__Obstacle *find_full_quota(const struct sch_state *st, const struct sch_job *job,
				     const Mu__WaitRow *wait, struct mu_arena *arena)
{
	Mu__Obstacle row = MU__OBSTACLE__INIT;
	struct mu_map users = {0};
	uint64_t id = 0;

	for (size_t i = 0; i < wait->n_quota && wait->would_borrow; i++) {
		if (wait->quota[i]->needed > wait->quota[i]->effective)
			return NULL;
		if (wait->quota[i]->needed &&
		    wait->quota[i]->needed + wait->quota[i]->used > wait->quota[i]->effective)
			row.quota = &wait->quota[i];
	}
	if (!row.quota)
		return NULL;
	for (struct sch_job *other; (other = mu_map_next_u64(&st->living, id + 1, &id));)
		if (other->account == job->account && sch__quota_holding(st->accounts.quotas, other))
			mu_map_put_u64(&users, id, other);
	SCH_SET(&row, kind, OBSTACLE(QUOTA));
	SCH_SET(&row, reason, REASON_AccountQuota);
	row.n_quota = 1;
	sch__obstacle_set_jobs(&row, sch__describe_holders(st, &users, NULL, arena));
	return mu_arena_dup(arena, &row, sizeof row);
}

static bool is_held_in_service(const struct sch_state *st, const Mu__Obstacle *o)
{
	const struct sch_job *holder =
	    o->kind == OBSTACLE(RESOURCES) && o->n_job ? sch__job(st, o->job[0]->job) : NULL;
	const struct sch_node *node =
	    holder && holder->run && holder->run->alloc_count ? holder->run->alloc[0].node : NULL;

	return node && node->usable;
}

static Mu__WaitCause cause_of(const struct sch_job *job, const Mu__Obstacle *o)
{
	switch (o->kind) {
	case OBSTACLE(NODES_DOWN):
	case OBSTACLE(PARTITION_STATE):
	case OBSTACLE(CLEANUP):
		return CAUSE(OUT_OF_SERVICE);
	case OBSTACLE(RESERVATION):
		return CAUSE(RESERVATIONS);
	case OBSTACLE(LIMIT): /* Other teams can fill that of a QOS or a parent account. */
		if (!o->n_job || o->limit->whose)
			return CAUSE(OWN_TEAM);
		break;
	case OBSTACLE(QUOTA):
		return o->reason == REASON_AccountLendLimit ? CAUSE(OTHER_TEAMS) : CAUSE(OWN_TEAM);
	case OBSTACLE(OTHER):
		if (sch__is_quota_reason(o->reason) || o->reason == REASON_QOSUsageThreshold)
			return CAUSE(OWN_TEAM);
		return o->reason == REASON_MaxPoweredUpNodes ? CAUSE(OUT_OF_SERVICE) : CAUSE(SCHEDULER);
	case OBSTACLE(LICENSES):
	case OBSTACLE(RESOURCES):
	case OBSTACLE(PRIORITY):
	case OBSTACLE(KEPT_NODES):
		break;
	default:
		return CAUSE(OWN_CONDITIONS);
	}
	if (!o->n_job)
		return o->never ? CAUSE(OWN_CONDITIONS) : CAUSE(OTHER_TEAMS);
	/* Without accounts, each user is a team. */
	bool is_own = job->account ? sch__same(o->job[0]->account, job->account->text)
				   : sch__same(o->job[0]->user, sch__text(job->who->user));

	return is_own ? CAUSE(OWN_TEAM) : CAUSE(OTHER_TEAMS);
}

Mu__WaitCause sch_explain_cause(const struct sch_state *st, const struct sch_wait_question *question,
				int64_t *steps_left, struct mu_arena *arena, Mu__Obstacle **ret_obstacle)
{
	const struct sch_job *job = sch__job(st, question->job);
	Mu__Obstacle *o = NULL, *deeper = NULL;
	Mu__WaitRow *wait;

	*ret_obstacle = NULL;
	if (sch_explain_wait(st, question, steps_left, arena, &wait))
		return CAUSE(NOT_EXAMINED);
	for (size_t i = 0; i < wait->n_obstacle; i++) {
		bool has_reserved_license = o && o->kind == OBSTACLE(LICENSES) && !o->n_job &&
					    wait->obstacle[i]->reason == REASON_Licenses;

		if (!o || wait->obstacle[i]->is_main || (has_reserved_license && o->is_main))
			o = wait->obstacle[i];
	}
	if (!o)
		return CAUSE(NOT_EXAMINED);
	if (sch__is_about_nodes(job->reason) && o->kind != OBSTACLE(OTHER) && !o->for_limit &&
	    sch__first_part(st, job)) {
		deeper = find_withheld_nodes(st, sch__het_leader(st, job), steps_left, arena);
		if (!deeper)
			deeper = find_full_quota(st, job, wait, arena);
	}
	if (deeper)
		o = deeper;
	/* An outage costs nothing while running jobs hold other nodes that the job needs too. */
	for (size_t i = 0; i < wait->n_obstacle && o->kind == OBSTACLE(NODES_DOWN) && !deeper; i++)
		if (is_held_in_service(st, wait->obstacle[i]))
			o = wait->obstacle[i];
	if (o->kind == OBSTACLE(RESOURCES)) /* It has to outwait the last of them. */
		o->job[0] = o->job[o->n_job - 1];
	if (o->n_job)
		o->n_job = o->job_count = 1;
	o->root_wait = NULL;
	o->other_gpus = NULL;
	o->n_queued = 0;
	*ret_obstacle = o;
	return cause_of(job, o);
}
