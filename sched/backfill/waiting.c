/* sched/backfill/waiting.c: see waiting.h. */
#include "sched/backfill/waiting.h"

#include "sched/backfill/limit_guard.h"
#include "sched/backfill/memo.h"
#include "sched/backfill/plan_bounds.h"
#include "sched/backfill/planning.h"
#include "sched/policy/limit.h"
#include "sched/state/het_lookup.h"
#include "sched/state/queue.h"

enum { JOBS_PER_STEP = 4 };

static bool names_nodes(const struct sch_request *request)
{
	return request->need.shape->required && mu_bits_next(&request->required, 0) != UINT32_MAX;
}

bool sch__waits_behind(const struct sch_cycle *c, const struct sch_request *request)
{
	return sch__queue_of(c, request->need.part)->blocked ||
	       mu_bits_intersects(names_nodes(request) ? &request->required : &request->nodes, &c->awaited);
}

static void await(struct sch_cycle *c, const struct mu_bits *nodes)
{
	mu_bits_or(&c->awaited, nodes);
	if (!c->st->config.backfill)
		mu_bits_andnot(&c->available, nodes);
}

static void block(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job)
{
	if (q->blocked)
		return;
	await(c, &q->part->nodes);
	q->blocked = true;
	q->blocker = job;
}

void sch__wait_for_nodes(struct sch_cycle *c, const struct sch_job *job, const struct sch_request *request,
			 const struct sch_resv *resv)
{
	struct sch_queue *q = sch__queue_of(c, request->need.part);
	bool by_name =
	    names_nodes(request) && mu_bits_count(&request->required) >= request->need.shape->nodes_min;

	if (!c->st->config.backfill &&
	    (sch__is_too_young_to_plan(c, job) || sch__below_reserve_priority(c->st, job, q->part)))
		return;
	/* The jobs behind a new job may now wait for Priority. */
	if (job->reason == REASON_None && (!q->blocked || by_name || resv))
		c->settled = false;
	if (!by_name && !sch__resv_confines(c->st, resv)) {
		block(c, q, job);
		return;
	}
	const struct mu_bits *nodes = names_nodes(request) ? &request->required : &resv->nodes;

	await(c, nodes);
	mu_bits_or(&c->named, nodes);
}

void sch__wait_for_limit(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job, uint32_t reason)
{
	if (!c->st->accounts.policy.limits || job->het_count)
		return;
	if (c->st->config.backfill)
		sch__limit_guard_pass(c, q, job, reason);
	else if (!q->blocked && sch__assoc_limit_stops(c->st, job, q->part, reason, &c->extra) &&
		 !sch__cycle_request(c, job, q->part)->reason)
		block(c, q, job);
}

/* ---- from the rows ---- */

/* The row has the reason of the first partition. In another one, it is worked out while that matters. */
static uint32_t recalled_reason(struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job)
{
	if (sch__first_part(c->st, job) == q->part || q->blocked)
		return job->reason;
	uint32_t reason = sch__cycle_obstacle(c, job, q->part);

	if (!reason)
		reason = sch__cycle_request(c, job, q->part)->reason;
	return reason ? reason : REASON_Resources;
}

static void recall_nodes(struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job)
{
	if (q->blocked && !job->shape->required && !sch__rare(job)->resv_want && !job->het_count)
		return;
	for (uint32_t k = 0; k < sch__het_size(job); k++) {
		const struct sch_job *component = sch__het_part(c->st, job, k);
		const struct sch_part *part = k ? sch__first_part(c->st, component) : q->part;
		uint32_t resvs =
		    sch__rare(component)->resv_want ? sch__resv_choices(c->st, component, c->choices) : 0;

		if (part)
			sch__wait_for_nodes(c, job, sch__cycle_request(c, component, part),
					    resvs ? c->choices[resvs - 1] : NULL);
	}
}

void sch__pass_waiting_job(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
			   uint32_t reason)
{
	if (job->plan_start_usec)
		sch__pass_plans(c, q, job);
	if (sch__is_about_nodes(reason))
		recall_nodes(c, q, job);
	else
		sch__wait_for_limit(c, q, job, reason);
}

/* Passes the head of WALK, and with it its class if the rows have their reason in Q. Those would change nothing more. */
static void advance(const struct sch_cycle *c, const struct sch_queue *q, struct sch_class_walk *walk)
{
	if (!walk->turn || walk->head->plan_start_usec ||
	    (sch__first_part(c->st, walk->head) != q->part && !q->blocked)) {
		sch__walk_advance(walk);
		return;
	}
	walk->turn->waits_for_limit = false;
	sch__walk_skip_class(walk);
}

void sch__recall_head(struct sch_cycle *c, struct sch_queue *q)
{
	uint32_t reason = recalled_reason(c, q, q->walk.head);

	if (sch__queue_is_open(q))
		sch__pass_waiting_job(c, q, q->walk.head, reason);
	advance(c, q, &q->walk);
}

static void recall_blocked(struct sch_cycle *c)
{
	const Mu__ClusterRow *cluster = c->st->cluster;

	for (size_t i = 0; i + 1 < cluster->n_blocked; i += 2) {
		const struct sch_job *job = sch__job(c->st, cluster->blocked[i + 1]);
		struct sch_queue *q =
		    cluster->blocked[i] < c->queue_count ? &c->queue[cluster->blocked[i]] : NULL;

		if (!q)
			continue;
		block(c, q, job && job->queued ? job : NULL);
	}
	for (size_t i = 0; i < cluster->n_taken; i++) {
		const struct sch_node *n = sch__node(c->st, cluster->taken[i]);

		if (n)
			mu_bits_set(&c->named, n->rank);
	}
	await(c, &c->named);
}

/* Finds the jobs that wait for a limit among those of Q that earlier slices have passed. */
static void recall_passed(struct sch_cycle *c, struct sch_queue *q)
{
	MU_CLEANUP(sch__walk_done) struct sch_class_walk walk = {0};
	uint64_t looks = 0;

	for (sch__walk_open(&walk, q->part, 0, c->arena); walk.head && walk.head_key <= q->seen_key;
	     looks++) {
		uint32_t reason = recalled_reason(c, q, walk.head);

		if (!sch__is_about_nodes(reason))
			sch__wait_for_limit(c, q, walk.head, reason);
		advance(c, q, &walk);
	}
	c->steps += looks / JOBS_PER_STEP;
}

void sch__recall_slices(struct sch_cycle *c)
{
	recall_blocked(c);
	sch__plan_bounds_catch_up(c);
	for (struct sch_queue *q = c->queue; q < c->queue + c->queue_count; q++)
		if (sch__queue_is_open(q) && c->st->config.backfill && c->st->config.assoc_limit_stop)
			recall_passed(c, q);
}
