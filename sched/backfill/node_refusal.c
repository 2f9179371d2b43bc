/* sched/backfill/node_refusal.c: see node_refusal.h. Each test is the scheduler's own, on more and more of what the search saw. */
#include "sched/backfill/node_refusal.h"

#include "sched/backfill/memo.h"
#include "sched/gres/gpu_index.h"
#include "sched/needs/features.h"
#include "sched/select/company.h"
#include "sched/select/gpu_types.h"
#include "sched/state/het_lookup.h"
#include "sched/state/launch_retry.h"
#include "sched/state/recovery.h"
#include "sched/state/service.h"
#include "sched/state/suspects.h"

struct question {
	struct sch_cycle *c;
	const struct sch_placement *p;
	const struct sch_observed_search *search;
	const struct sch_pick *want;
	struct sch_node *node;
};

static struct sch_node_refusal plain(enum mu_trace_cause cause)
{
	return (struct sch_node_refusal){.cause = cause};
}

struct sch_overlay sch__searched_rooms(struct sch_cycle *c, const struct sch_observed_search *search)
{
	if (!search->plans_bind && !search->scope->wait_usec)
		return c->overlay;
	return sch__line_window(sch__cycle_line(c), search->view, c->now_usec, search->until_usec);
}

static const char *requested_gpu_type(const struct sch_job *j)
{
	for (uint32_t i = 0; i < j->shape->ask_count; i++)
		if (sch__same(j->shape->ask[i].name->text, "gpu") && j->shape->ask[i].type)
			return j->shape->ask[i].type->text;
	return j->shape->job_gpu_type ? j->shape->job_gpu_type->text : NULL;
}

bool sch__has_gpu_type(const struct sch_node *n, const char *type)
{
	for (size_t g = 0; g < n->row->n_gres; g++)
		if (sch__same(n->row->gres[g]->name, "gpu") && sch__same(n->row->gres[g]->type, type))
			return true;
	return false;
}

static bool has_room(const struct sch_need *need, const struct sch_pick *want, const struct sch_room *room)
{
	struct sch_pick got = sch__fit(need, want->node, room);

	return sch__pick_fits(need, want, &got);
}

enum mu_trace_cause sch__shortage(const struct sch_need *need, const struct sch_pick *want,
				  const struct sch_room *room)
{
	struct sch_room devices_only = {.gres = room->gres, .load = room->load}, without_memory = *room;

	without_memory.mem_mib = 0;
	if (has_room(need, want, room))
		return TRACE_NONE;
	if (has_room(need, want, &without_memory))
		return TRACE_NO_FREE_MEMORY;
	return has_room(need, want, &devices_only) ? TRACE_NO_FREE_CPUS : TRACE_NO_FREE_GRES;
}

static bool fits_in(const struct question *q, const struct sch_overlay *rooms)
{
	struct sch_pick offer = sch__fit_in(q->search->need, rooms, q->node);

	return sch__pick_fits(q->search->need, q->want, &offer);
}

static struct sch_node_refusal from_request(const struct question *q)
{
	const struct sch_job *job = q->p->job;
	const struct sch_need *need = q->search->need;
	const char *features = sch__text(job->shape->features), *gpu_type = requested_gpu_type(job);
	struct sch_gres_room no_gres[SCH_GRES_PER_NODE] = {0};
	bool serves = sch__node_serves(need, q->node);

	if (!serves && job->shape->features && !sch__features_match(features, q->node, SCH_ANY_CHOICE))
		return (struct sch_node_refusal){TRACE_NO_FEATURE, .name = features};
	if (!serves && gpu_type && !sch__has_gpu_type(q->node, gpu_type))
		return (struct sch_node_refusal){TRACE_NO_GPU_TYPE, .name = gpu_type};
	if (!serves || sch__shortage(need, q->want, &(struct sch_room){.gres = no_gres}))
		return plain(TRACE_TOO_SMALL);
	if (mu_bits_test(&q->p->request->nodes, q->node->rank))
		return plain(TRACE_NONE);
	if (mu_bits_test(&sch__cycle_request(q->c, job, need->part)->nodes, q->node->rank))
		return plain(TRACE_OUTSIDE_QUOTA);
	if (sch__launch_retry_excludes(job, q->node))
		return plain(TRACE_TRIED);
	return plain(TRACE_NOT_REQUESTED);
}

static struct sch_node_refusal from_node_state(const struct question *q)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits heard = {0};

	if (q->node->usable)
		mu_bits_set(&heard, q->node->rank);
	sch__without_lost_nodes(q->c, &heard);
	if (!mu_bits_count(&heard))
		return plain(TRACE_OUT_OF_SERVICE);
	if (q->node->row->n_gpu_drain &&
	    sch__shortage(q->search->need, q->want, sch__idle_room(q->node, q->c->arena)))
		return plain(TRACE_GPU_DRAINED);
	return plain(TRACE_NONE);
}

/* One that keeps the whole node, or with IN_PART some of its cores or GPUs. */
static const struct sch_resv *reservation_in_way(const struct question *q, bool in_part)
{
	const struct sch_state *st = q->c->st;

	for (const struct sch_resv *r = sch__resv_next(st, NULL); r; r = sch__resv_next(st, r))
		if ((r->part_count > 0) == in_part && mu_bits_test(&r->nodes, q->node->rank) &&
		    sch__resv_bars(r, q->p->resv, q->c->now_usec, q->c->now_usec, q->search->end_usec))
			return r;
	return NULL;
}

static struct sch_node_refusal from_reservations(const struct question *q)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits open = {0};
	const struct sch_state *st = q->c->st;
	const struct sch_resv *own = q->p->resv;

	mu_bits_set(&open, q->node->rank);
	sch__mask_reserved(q->c, own, q->search->end_usec, &open);
	if (mu_bits_count(&open))
		return plain(TRACE_NONE);
	if (sch__resv_confines(st, own) && !mu_bits_test(&own->nodes, q->node->rank))
		return (struct sch_node_refusal){TRACE_OUTSIDE_RESERVATION, .name = own->row->name};
	const struct sch_resv *other = reservation_in_way(q, false);

	return (struct sch_node_refusal){TRACE_RESERVED, other ? other->row->name : NULL, .resv = other};
}

static struct sch_node_refusal from_running_jobs(const struct question *q)
{
	const struct sch_need *need = q->search->need;
	const struct sch_room *room = sch__overlay_see(&q->c->overlay, q->node);
	enum mu_trace_cause shortage = sch__shortage(need, q->want, room);
	struct sch_company company;

	if (fits_in(q, &q->c->overlay))
		return plain(TRACE_NONE);
	if (room->exclusive || (need->exclusive && room->jobs))
		return plain(TRACE_EXCLUSIVE);
	if (shortage && !sch__shortage(need, q->want, &q->node->room) && reservation_in_way(q, true))
		return (struct sch_node_refusal){TRACE_RESERVED_PART, .resv = reservation_in_way(q, true)};
	if (shortage)
		return plain(shortage);
	sch__company(need, &q->c->overlay, q->node, &company);
	if (company.block_barred)
		return plain(TRACE_EXCLUSIVE_BLOCK);
	return plain(sch__welcome(need, &company) ? TRACE_PARTITION_CPUS : TRACE_EXCLUSIVE_USER);
}

/* Names the plan from whose start on the job no longer fits. */
static struct sch_node_refusal from_plans(const struct question *q)
{
	struct sch_overlay window = sch__searched_rooms(q->c, q->search);
	struct sch_node_refusal refusal = plain(TRACE_PLANNED);

	if (fits_in(q, &window))
		return plain(TRACE_NONE);
	for (const struct sch_line_span *span = q->c->line->spans[q->node->rank]; span; span = span->next) {
		if (!span->plan || !sch__respects(q->search->view, span->plan) ||
		    span->from_usec >= (refusal.job ? refusal.time_usec : q->search->until_usec))
			continue;
		window.until_usec = span->from_usec + 1;
		if (!fits_in(q, &window)) {
			refusal.job = span->plan->job;
			refusal.time_usec = span->from_usec;
		}
	}
	if (refusal.job && sch__service(q->c->st, refusal.job->id))
		return (struct sch_node_refusal){TRACE_KEPT_FOR_SERVICE,
						 .job = sch__job(q->c->st, refusal.job->id)};
	/* A kept place is planned for a copy of its job; see kept_places.h. */
	if (refusal.job && refusal.job != sch__job(q->c->st, refusal.job->id))
		return (struct sch_node_refusal){TRACE_KEPT_FOR_QUOTA,
						 .job = sch__job(q->c->st, refusal.job->id)};
	return refusal;
}

static struct sch_node_refusal from_jobs_ahead(const struct question *q)
{
	uint32_t rank = q->node->rank;
	bool is_open = mu_bits_test(q->search->scope->nodes, rank) || mu_bits_test(&q->c->available, rank);
	bool is_freed_by_victims = !mu_bits_test(&q->c->st->open, rank);

	if (q->search->scope->rights.homes && !mu_bits_test(&q->c->home_nodes, rank))
		return plain(TRACE_KEPT_TOGETHER);
	if (is_open)
		return plain(TRACE_NONE);
	for (struct sch_job *j = sch__keeper_next(q->c->st, NULL); j; j = sch__keeper_next(q->c->st, j)) {
		MU_CLEANUP(mu_bits_free) struct mu_bits kept = {0};

		sch__kept_nodes(q->c->st, j, &kept);
		if (mu_bits_test(&kept, rank) && !sch__het_same(j, q->p->job))
			return (struct sch_node_refusal){TRACE_AWAITED, .job = j};
	}
	return plain(is_freed_by_victims ? TRACE_NONE : TRACE_AWAITED);
}

struct sch_node_refusal sch__node_refusal(struct sch_cycle *c, const struct sch_placement *p,
					  const struct sch_observed_search *search,
					  const struct sch_pick *want)
{
	static struct sch_node_refusal (*const tests[])(const struct question *) = {
	    from_request, from_node_state, from_reservations, from_running_jobs, from_plans, from_jobs_ahead};
	struct question q = {c, p, search, want, want->node};
	struct sch_node_refusal refusal = plain(TRACE_NONE);

	for (size_t i = 0; i < sizeof tests / sizeof *tests && !refusal.cause; i++)
		refusal = tests[i](&q);
	return refusal;
}
