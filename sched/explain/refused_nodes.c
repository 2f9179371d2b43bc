/* sched/explain/refused_nodes.c: see refused_nodes.h. */
#include "sched/explain/refused_nodes.h"

#include "proto/base/min_max.h"
#include "sched/explain/holders.h"
#include "sched/explain/rivals.h"
#include "sched/explain/trial.h"
#include "sched/select/choose.h"
#include "sched/select/filter.h"
#include "sched/select/license_line.h"
#include "sched/select/veil.h"
#include "sched/state/het_lookup.h"
#include "sched/state/licence.h"
#include "sched/state/plan.h"
#include "sched/state/service.h"
#include "sched/state/topology.h"

#define IDLE(name) MU__IDLE_CAUSE__IDLE_##name

enum { IDLE_CAUSES = IDLE(GPU_DRAINED) + 1, IDLE_RESERVATIONS_MAX = 4 };

struct survey {
	struct sch_obstacles *o;
	const struct sch_state *st;
	struct sch_refusal *refusal;
	const struct sch_request *request;
	const struct sch_resv *resv; /* its own */
	int64_t now_usec;
	struct mu_bits nodes;	 /* that it may use; each test drops those that it can do without */
	struct mu_bits expected; /* empty if they are unknown, or in another partition */
};

static bool suffice(const struct survey *s, const struct mu_bits *nodes)
{
	return !sch__feasible(s->st, &s->request->need, s->o->part, nodes, &s->request->required);
}

/* The nodes refused for CAUSE. Those that the job can do without are dropped from its nodes, and the others go into RET. */
static void find_needed(struct survey *s, enum mu_trace_cause cause, struct mu_bits *ret)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits rest = {0};

	for (uint32_t r = mu_bits_next(&s->nodes, 0); r != UINT32_MAX; r = mu_bits_next(&s->nodes, r + 1))
		mu_bits_set(s->refusal->node[r].cause == cause ? ret : &rest, r);
	mu_bits_or(&rest, &s->request->required);
	if (!suffice(s, &rest))
		return;
	mu_bits_or(&rest, &s->expected);
	mu_bits_and(&s->nodes, &rest);
	mu_bits_and(ret, &rest);
}

static void add_out_of_service(struct survey *s)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits needed = {0};

	find_needed(s, TRACE_OUT_OF_SERVICE, &needed);
	if (!mu_bits_count(&needed))
		return;
	Mu__Obstacle *row = sch__obstacle_add(s->o, OBSTACLE(NODES_DOWN), REASON_ReqNodeNotAvail, false);

	SCH_SET(row, allowed, mu_bits_count(&s->nodes));
	sch__describe_outage(s->st, &needed, s->o->arena, row);
}

/* Adds the drained GPUs of NODES. */
static void add_gpu_outage(struct survey *s, const struct mu_bits *nodes)
{
	Mu__Obstacle *row = sch__obstacle_add(s->o, OBSTACLE(NODES_DOWN), REASON_ReqNodeNotAvail, false);

	row->resource = (char *)"gpu";
	sch__describe_outage(s->st, nodes, s->o->arena, row);
}

/* Keeps those of the DRAINED nodes on which the job would start sooner if all of them had their drained GPUs back. */
static void try_drained_gpus(const struct survey *s, struct mu_bits *drained)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits own = {0};
	const struct sch_obstacles *o = s->o;

	MU_CLEANUP(sch__trial_done)
	struct sch_trial trial = sch__trial_without(s->st, sch__job_task(o->job, o->question->task),
						    &(struct sch_trial_removal){.outage = drained},
						    o->run->plan.start_usec - 1, o->trial_steps, o->arena);

	if (trial.is_known && trial.run->order)
		(void)sch__name_bits(s->st, trial.run->plan.nodes, o->arena, &own, &(struct mu_err){0});
	mu_bits_and(drained, &own);
}

/* True if it cannot start, whatever ends, until GPUs are resumed. */
static bool add_drained_gpus(struct survey *s)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits drained = {0}, needed MU_CLEANUP(mu_bits_free) = {0};

	mu_bits_copy(&drained, &s->nodes);
	mu_bits_and(&drained, &s->st->gpu_drained);
	if (sch__needs_drained_gpus(s->st, &s->request->need, &s->nodes, &s->request->required)) {
		add_gpu_outage(s, &drained);
		return true;
	}
	if (!mu_bits_count(&drained))
		return false;
	mu_bits_and(&drained, &s->st->usable);
	const struct sch_forecast_run *run = s->o->run;
	bool can_be_sooner = run->order && !run->is_rough && run->plan.start_usec > s->now_usec;

	/* The GPUs that it did not get may have served the jobs ahead, so the trial is repeated without them. */
	while (can_be_sooner && mu_bits_count(&drained)) {
		uint32_t count = mu_bits_count(&drained);

		try_drained_gpus(s, &drained);
		if (mu_bits_count(&drained) == count) {
			add_gpu_outage(s, &drained);
			break;
		}
	}
	find_needed(s, TRACE_GPU_DRAINED, &needed);
	return false;
}

/* ---- reservations ---- */

static Mu__Obstacle *add_reservation(struct survey *s, const struct sch_resv *r, const struct mu_bits *nodes,
				     uint32_t reason, bool never)
{
	Mu__Obstacle *row = sch__obstacle_add(
	    s->o, r == s->resv ? OBSTACLE(OWN_RESERVATION) : OBSTACLE(RESERVATION), reason, never);
	const Mu__Obstacle *found =
	    sch__describe_reservation(s->st, r, s->o->job, nodes, s->now_usec, s->o->arena);

	row->name = found->name;
	row->node_list = found->node_list;
	SCH_SET(row, maintenance, found->maintenance);
	SCH_SET(row, open_to_job, found->open_to_job);
	SCH_SET(row, from_usec, found->from_usec);
	SCH_SET(row, until_usec, found->until_usec);
	return row;
}

/* False if the job's reservation is still to come, so that what runs now says nothing. */
static bool add_own_reservation(struct survey *s)
{
	const struct sch_job *job = s->o->job;
	int64_t length = sch__length(s->refusal->p.limit_sec), from, until;

	if (sch__rare(job)->resv_want && !s->resv)
		sch__obstacle_add(s->o, OBSTACLE(OWN_RESERVATION), REASON_Reservation, true)->name =
		    sch__describe_text(sch__rare(job)->resv_want->text, s->o->arena);
	if (!s->resv || !sch__resv_reason(s->st, job, s->resv, s->now_usec, length))
		return true;
	bool repeats = sch__resv_time(s->resv, s->now_usec, 1, &from, &until);
	int64_t start = MU_MAX(s->resv->row->start_usec, repeats ? 0 : s->now_usec),
		end = sch__resv_job_end(s->st, s->resv);
	Mu__Obstacle *row = add_reservation(s, s->resv, NULL, REASON_Reservation,
					    job->limit_given && end && start + length > end);

	SCH_SET(row, requested, length / SCH_USEC);
	return row->from_usec <= s->now_usec;
}

/* For a job that does not fit even without the running jobs. */
static void add_small_reservation(struct survey *s)
{
	int64_t gpus = 0;

	for (uint32_t i = 0; i < s->resv->part_count; i++)
		if (mu_bits_count(&s->resv->part[i].units.gpu) >= s->request->least.node.gpus)
			gpus += mu_bits_count(&s->resv->part[i].units.gpu);
	bool lacks_gpus = sch__resv_confines_gpus(s->st, s->resv) && gpus < s->request->least.total.gpus;

	add_reservation(s, s->resv, NULL, REASON_Resources, true)->resource =
	    (char *)(lacks_gpus ? "gpu" : "cpu");
}

/* True if the job needs nodes of R, which repeats or floats so that the time limit fits into none of its gaps. */
static bool leaves_no_gap(const struct survey *s, const struct sch_resv *r)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits others = {0};
	int64_t free_from = s->now_usec, from, until;

	for (uint32_t k = 0; k <= SCH_RESV_LINE_TIMES && !sch__resv_flag(r, RESV_FLAG_TIME_FLOAT); k++) {
		if (!sch__resv_time(r, s->now_usec, k, &from, &until) ||
		    from - free_from >= s->refusal->end_usec - s->now_usec)
			return false;
		free_from = until;
	}
	mu_bits_copy(&others, &s->request->nodes);
	mu_bits_andnot(&others, &r->nodes);
	return !r->part_count && !s->o->run->order && !suffice(s, &others);
}

static bool is_in_way(const struct survey *s, const struct sch_resv *r, const struct mu_bits *nodes)
{
	return mu_bits_intersects(&r->nodes, nodes) &&
	       sch__resv_bars(r, s->resv, s->now_usec, s->now_usec, s->refusal->end_usec);
}

/* Adds R, which is not in the job's way now, if it has some of its expected nodes until its expected start. */
static void add_later_reservation(struct survey *s, const struct sch_resv *r, uint32_t reason)
{
	int64_t start_usec = s->o->run->plan.start_usec;

	if (!s->o->run->order || r == s->resv || !mu_bits_intersects(&r->nodes, &s->expected))
		return;
	const Mu__Obstacle *later =
	    sch__describe_reservation(s->st, r, s->o->job, NULL, start_usec - 1, s->o->arena);

	if (later->until_usec != start_usec)
		return;
	Mu__Obstacle *row = add_reservation(s, r, &s->expected, reason, false);

	SCH_SET(row, from_usec, later->from_usec);
	SCH_SET(row, until_usec, later->until_usec);
}

static void add_reservations(struct survey *s)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits whole = {0}, in_part MU_CLEANUP(mu_bits_free) = {0};

	find_needed(s, TRACE_RESERVED, &whole);
	find_needed(s, TRACE_RESERVED_PART, &in_part);
	for (const struct sch_resv *r = sch__resv_next(s->st, NULL); r; r = sch__resv_next(s->st, r)) {
		const struct mu_bits *needed = r->part_count ? &in_part : &whole;
		uint32_t reason = s->resv ? REASON_Reservation : REASON_ReqNodeNotAvail;

		if (r->part_count && sch__is_about_nodes(s->o->job->reason))
			reason = REASON_Resources;
		if (is_in_way(s, r, needed))
			add_reservation(s, r, needed, reason, leaves_no_gap(s, r))->resource =
			    r->row->gres ? (char *)"gpu" : NULL;
		else
			add_later_reservation(s, r, reason);
	}
}

/* ---- licenses ---- */

static void add_license(struct survey *s, const struct sch_lic_ask *ask)
{
	const struct sch_lic *lic = mu_map_get(&s->st->lics, ask->name, ask->len);
	struct sch_view view = sch__view(s->st, s->refusal->p.job, s->o->part, s->resv);
	char *name = mu_arena_printf(s->o->arena, "%.*s", (int)ask->len, ask->name);
	struct mu_map users = {0};
	uint32_t count = ask->count;
	uint64_t id = 0;

	for (uint32_t k = 0; k < s->o->job->het_offset; k++)
		count += sch__lic_of(sch__het_part(s->st, s->o->job, k), ask);
	view.licenses = mu_arena_printf(s->o->arena, "%s:%u", name, count);
	if (sch__line_licences(s->refusal->cycle.line, &view, s->now_usec, s->refusal->end_usec))
		return;
	Mu__Obstacle *row =
	    sch__obstacle_add(s->o, OBSTACLE(LICENSES), REASON_Licenses, !lic || count > lic->total);

	row->name = name;
	SCH_SET(row, allowed, lic ? lic->total : 0);
	SCH_SET(row, used, lic ? (uint64_t)lic->used + lic->deficit : 0);
	SCH_SET(row, requested, count);
	for (struct sch_job *j; (j = mu_map_next_u64(&s->st->living, id + 1, &id));)
		if (sch__lic_of(j, ask))
			mu_map_put_u64(&users, j->id, j);
	id = 0;
	for (struct sch_job *j; (j = mu_map_next_u64(&s->st->ending, id + 1, &id));)
		if (sch__holds_licenses(s->st, j) && sch__lic_of(j, ask))
			mu_map_put_u64(&users, j->id, j);
	sch__obstacle_set_users(s->o, row, &users);
	SCH_SET(row, until_usec, row->lifted_usec);
	struct sch_job_list planned = {0};

	for (const struct sch_line_lic *l = s->refusal->cycle.line->lic; l && !row->n_job; l = l->next)
		if (l->plan && l->from_usec < s->refusal->end_usec && sch__respects(&view, l->plan) &&
		    sch__lic_of(l->job, ask))
			sch__job_list_append(&planned, l->job, s->o->arena);
	if (planned.count)
		sch__obstacle_set_jobs(row, planned);
	bool is_unexplained = !row->n_job && !row->used && !row->never;

	for (const struct sch_resv *r = sch__resv_next(s->st, NULL); r; r = sch__resv_next(s->st, r)) {
		if (!sch__lic_asked(r->row->licenses, ask) ||
		    !sch__resv_bars(r, s->resv, s->now_usec, s->now_usec, s->refusal->end_usec))
			continue;
		if (is_unexplained) /* The reservation takes the place of ROW. */
			s->o->wait->n_obstacle--;
		is_unexplained = false;
		add_reservation(s, r, NULL, REASON_Licenses, false);
	}
}

/* ---- pending jobs ---- */

/* Names the first job for which nodes are kept by that CAUSE. */
static void add_kept_nodes(struct survey *s, enum mu_trace_cause cause)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits kept = {0};
	const struct sch_job *job = NULL;
	struct sch_job_list list = {0};

	for (uint32_t r = mu_bits_next(&s->nodes, 0); r != UINT32_MAX; r = mu_bits_next(&s->nodes, r + 1)) {
		const struct sch_node_refusal *node = &s->refusal->node[r];

		if (node->cause != cause || !node->job || (job && node->job != job))
			continue;
		job = node->job;
		mu_bits_set(&kept, r);
	}
	if (!job)
		return;
	Mu__Obstacle *row = sch__obstacle_add(s->o, OBSTACLE(KEPT_NODES), REASON_Resources, false);

	sch__job_list_append(&list, job, s->o->arena);
	sch__obstacle_set_jobs(row, list);
	row->node_list = sch__describe_nodes(s->st, &kept, s->o->arena);
	SCH_SET(row, for_quota, cause == TRACE_KEPT_FOR_QUOTA);
	SCH_SET(row, for_plan, cause == TRACE_PLANNED);
	if (cause == TRACE_AWAITED)
		SCH_SET(row, until_usec, job->run->recovery.keep_until_usec);
}

/* ---- running jobs ---- */

static bool lacks_free_resources(enum mu_trace_cause cause)
{
	return cause == TRACE_NO_FREE_CPUS || cause == TRACE_EXCLUSIVE || cause == TRACE_NO_FREE_MEMORY ||
	       cause == TRACE_NO_FREE_GRES;
}

static void describe_usable_nodes(const struct survey *s, Mu__Obstacle *row)
{
	row->node_list = sch__describe_nodes(s->st, &s->nodes, s->o->arena);
	for (uint32_t r = mu_bits_next(&s->nodes, 0); r != UINT32_MAX; r = mu_bits_next(&s->nodes, r + 1))
		if (!lacks_free_resources(s->refusal->node[r].cause))
			SCH_SET(row, nodes_free, row->nodes_free + 1);
}

/* For a job that the simulation has not started: the end of a replica among HOLDERS frees nothing, because the next one follows. */
static void add_service(struct survey *s, Mu__Obstacle *holders)
{
	struct mu_map replicas = {0};

	for (size_t i = 0; i < holders->n_job; i++) {
		struct sch_job *job = sch__job(s->st, holders->job[i]->job);
		const Mu__Replica *replica = sch__rare(job)->replica;

		if (replica && sch__service(s->st, replica->service))
			mu_map_put_u64(&replicas, job->id, job);
	}
	if (!replicas.count)
		return;
	Mu__Obstacle *row = sch__obstacle_add(s->o, OBSTACLE(KEPT_NODES), REASON_Resources, false);

	sch__obstacle_set_jobs(row, sch__describe_holders(s->st, &replicas, NULL, s->o->arena));
	row->resource = (char *)"service";
	SCH_SET(holders, until_usec, 0);
}

static void add_other_jobs(struct survey *s)
{
	struct sch_obstacles *o = s->o;
	const struct mu_bits *nodes = suffice(s, &s->expected) ? &s->expected : &s->nodes;
	bool is_refused = s->refusal->outcome == SCH_NO_ROOM;
	bool waits_for_nodes = sch__is_about_nodes(o->run->order ? o->run->last_reason : o->job->reason) &&
			       s->refusal->outcome != SCH_DEFERS;
	struct sch_need anywhere = s->request->need;
	size_t before = o->wait->n_obstacle;

	anywhere.switches = 0;
	bool fits = sch__fits_beside_running(s->refusal, &anywhere, &s->nodes);
	Mu__Obstacle *holders = waits_for_nodes || !fits ? sch__add_holders(o, s->refusal, nodes) : NULL;

	if (holders)
		describe_usable_nodes(s, holders);
	uint32_t count = sch__fits_beside_running(s->refusal, &anywhere, &s->nodes);

	for (uint32_t i = 0; i < count; i++)
		mu_bits_set(&o->taken, s->refusal->cycle.pick[i].node->rank);
	if (!count && s->resv && s->resv->part_count && !o->run->order)
		add_small_reservation(s);
	else if (s->refusal->outcome != SCH_DEFERS)
		sch__add_rivals(o, &s->nodes, holders);
	if (holders && o->run->was_pending && !o->run->order && !o->run->plan.start_usec)
		add_service(s, holders);
	if (count && s->request->need.switches &&
	    !sch__fits_beside_running(s->refusal, &s->request->need, &s->nodes)) {
		Mu__Obstacle *row = sch__obstacle_add(o, OBSTACLE(SWITCHES), REASON_Resources, false);

		SCH_SET(row, requested, s->request->need.switches);
		SCH_SET(row, until_usec, sch__switch_moment(s->st, o->job));
	}
	if (!is_refused || !sch__waits(s->st, o->job))
		return;
	add_kept_nodes(s, TRACE_AWAITED);
	add_kept_nodes(s, TRACE_KEPT_FOR_QUOTA);
	if (o->wait->n_obstacle == before)
		add_kept_nodes(s, TRACE_PLANNED);
}

/* ---- idle nodes ---- */

static Mu__IdleCause idle_cause_of(enum mu_trace_cause cause)
{
	static const Mu__IdleCause causes[] = {
	    [TRACE_OUT_OF_SERVICE] = IDLE(OUT_OF_SERVICE),
	    [TRACE_GPU_DRAINED] = IDLE(GPU_DRAINED),
	    [TRACE_NOT_REQUESTED] = IDLE(NOT_REQUESTED),
	    [TRACE_NO_FEATURE] = IDLE(FEATURE),
	    [TRACE_TOO_SMALL] = IDLE(TOO_SMALL),
	    [TRACE_PARTITION_CPUS] = IDLE(TOO_SMALL),
	    [TRACE_OUTSIDE_RESERVATION] = IDLE(OUTSIDE_RESERVATION),
	    [TRACE_RESERVED] = IDLE(RESERVED),
	    [TRACE_RESERVED_PART] = IDLE(RESERVED),
	    [TRACE_PLANNED] = IDLE(KEPT),
	    [TRACE_KEPT_FOR_QUOTA] = IDLE(KEPT),
	    [TRACE_KEPT_FOR_SERVICE] = IDLE(KEPT),
	    [TRACE_AWAITED] = IDLE(KEPT),
	    [TRACE_TRIED] = IDLE(AVOIDED),
	    [TRACE_EXCLUSIVE_BLOCK] = IDLE(BLOCK_IN_USE),
	    [TRACE_NO_GPU_TYPE] = IDLE(GPU_TYPE),
	};

	return (size_t)cause < sizeof causes / sizeof *causes ? causes[cause] : IDLE(SUITABLE);
}

static bool are_enough(const struct survey *s, const struct sch_need *need, const struct mu_bits *nodes)
{
	struct sch_cycle *c = &s->refusal->cycle;

	return sch__choose_when_idle(c->st, need, nodes, &s->request->required, &c->steps, c->pick) > 0;
}

/* The rule of topology without which NODES would be enough; else NULL. The rules are dropped one by one, the narrowest first. */
static char *unmet_arrangement(const struct survey *s, const struct mu_bits *nodes)
{
	struct sch_need need = s->request->need;
	struct sch_shape shape = *need.shape;
	struct sch_topology topology = *need.topology;
	const char *wide_rule = need.by_blocks ? "the block topology" : "--switches";
	bool *const applies[] = {&shape.contiguous, &shape.consolidate_segments, &shape.spread_segments,
				 &need.by_blocks, &topology.islands};

	if (need.segment || shape.contiguous)
		wide_rule = need.segment ? "--segment" : "--contiguous";
	const char *const dropped[] = {
	    NULL,      "--contiguous",	      "--consolidate-segments", "--spread-segments",
	    wide_rule, "the tree of switches"};
	size_t count = 0;

	need.shape = &shape;
	need.topology = &topology;
	for (; !are_enough(s, &need, nodes); count++) {
		if (count == sizeof applies / sizeof *applies)
			return NULL;
		*applies[count] = false;
		if (applies[count] == &need.by_blocks)
			need.segment = need.switches = 0;
	}
	return (char *)dropped[count];
}

static void add_idle_group(const struct survey *s, Mu__IdleCause cause, const struct mu_bits *nodes)
{
	struct mu_arena *arena = s->o->arena;
	Mu__IdleNodes row = MU__IDLE_NODES__INIT;

	row.partition = sch__describe_text(s->o->part->row->conf->name, arena);
	SCH_SET(&row, count, mu_bits_count(nodes));
	row.node_list = sch__describe_nodes(s->st, nodes, arena);
	if (cause == IDLE(SUITABLE)) {
		SCH_SET(&row, enough, are_enough(s, &s->request->need, nodes));
		row.name = unmet_arrangement(s, nodes);
		cause = row.name ? IDLE(TOPOLOGY) : cause;
	} else if (cause == IDLE(RESERVED)) {
		row.reservation = mu_arena_alloc(arena, IDLE_RESERVATIONS_MAX * sizeof(void *));
		for (const struct sch_resv *r = sch__resv_next(s->st, NULL); r; r = sch__resv_next(s->st, r))
			if (is_in_way(s, r, nodes) && row.n_reservation < IDLE_RESERVATIONS_MAX)
				row.reservation[row.n_reservation++] =
				    sch__describe_reservation(s->st, r, s->o->job, nodes, s->now_usec, arena);
	} else {
		row.name = sch__describe_text(s->refusal->node[mu_bits_next(nodes, 0)].name, arena);
	}
	SCH_SET(&row, cause, cause);
	s->o->wait->idle[s->o->wait->n_idle++] = mu_arena_dup(arena, &row, sizeof row);
}

static void add_idle_nodes(const struct survey *s, const struct mu_bits *allowed)
{
	const struct mu_bits *all = &s->o->part->nodes;
	struct mu_bits groups[IDLE_CAUSES] = {0};

	if (!s->o->wait->idle)
		s->o->wait->idle = mu_arena_alloc(s->o->arena, (size_t)s->o->job->shape->part_count *
								   IDLE_CAUSES * sizeof(void *));
	for (uint32_t r = mu_bits_next(all, 0); r != UINT32_MAX; r = mu_bits_next(all, r + 1)) {
		Mu__IdleCause cause = idle_cause_of(s->refusal->node[r].cause);

		if (cause == IDLE(SUITABLE) && allowed && !mu_bits_test(allowed, r))
			cause = IDLE(OVER_QUOTA);
		if (!s->st->by_rank[r]->hold_count && s->st->by_rank[r]->row->base_state != NODE_FUTURE)
			mu_bits_set(&groups[cause], r);
	}
	for (int i = 1; i <= IDLE_CAUSES; i++) {
		Mu__IdleCause cause = (Mu__IdleCause)(i % IDLE_CAUSES); /* The suitable ones come last. */

		if (mu_bits_count(&groups[cause]))
			add_idle_group(s, cause, &groups[cause]);
		mu_bits_free(&groups[cause]);
	}
}

/* ---- blocks ---- */

/* Counts the refusals of the SUITABLE nodes of BLOCK, and inserts the result into ROW: those with the most room first. */
static void add_block(const struct survey *s, const struct mu_bits *suitable, const struct mu_bits *block,
		      char *name, Mu__BlockNeed *row)
{
	Mu__BlockNodes nodes = MU__BLOCK_NODES__INIT;

	nodes.name = name;
	nodes.has_suitable = nodes.has_free = nodes.has_out_of_service = true;
	for (uint32_t r = mu_bits_next(block, 0); r != UINT32_MAX; r = mu_bits_next(block, r + 1)) {
		enum mu_trace_cause cause = s->refusal->node[r].cause;

		if (!mu_bits_test(suitable, r))
			continue;
		nodes.suitable++;
		nodes.free += !cause || cause == TRACE_PLANNED;
		nodes.out_of_service += cause == TRACE_OUT_OF_SERVICE;
	}
	if (!nodes.suitable)
		return;
	size_t at = row->n_block++;

	for (; at && row->block[at - 1]->free < nodes.free; at--)
		row->block[at] = row->block[at - 1];
	row->block[at] = mu_arena_dup(s->o->arena, &nodes, sizeof nodes);
	row->n_block = MU_MIN(row->n_block, SCH_DESCRIBE_NODES_MAX);
	SCH_SET(row, block_count, row->block_count + 1);
}

static void describe_blocks(const struct survey *s, const struct mu_bits *suitable)
{
	const struct sch_need *need = &s->request->need;
	const struct sch_topology *topology = need->topology;
	Mu__BlockNeed row = MU__BLOCK_NEED__INIT;
	const uint8_t *name = NULL;
	size_t len = 0;

	SCH_SET(&row, nodes, MU_MAX(s->o->job->nodes_min, s->o->job->nodes_estimate));
	if (s->o->wait->blocks ||
	    !((need->by_blocks && row.nodes > 1) || (need->own_blocks && need->blocks_guarded)))
		return;
	row.has_component = s->o->job->het_count > 0;
	row.component = s->o->job->het_offset;
	SCH_SET(&row, segment, need->segment);
	SCH_SET(&row, exclusive, need->own_blocks);
	SCH_SET(&row, exclusive_partition, need->own_blocks && !need->shape->own_blocks);
	SCH_SET(&row, base_blocks, !topology->block_size_count);
	for (uint32_t i = 0; i < topology->block_size_count && !row.base_blocks; i++)
		if (topology->block_size[i] >= (row.segment ? row.segment : row.nodes))
			SCH_SET(&row, base_blocks,
				topology->block_size[i] / MU_MAX(topology->block_size[0], 1));
	row.block = mu_arena_alloc(s->o->arena, (SCH_DESCRIBE_NODES_MAX + 1) * sizeof(void *));
	for (const struct sch_switch *block;
	     (block = mu_map_seek(&topology->by_name, name, len, name != NULL, &name, &len));)
		add_block(s, suitable, &block->nodes,
			  mu_arena_printf(s->o->arena, "%.*s", (int)len, (const char *)name), &row);
	s->o->wait->blocks = mu_arena_dup(s->o->arena, &row, sizeof row);
}

/* ---- the partition ---- */

static void list_nodes_away(const struct survey *s)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits away = {0};
	Mu__Obstacle all = MU__OBSTACLE__INIT;
	Mu__WaitRow *wait = s->o->wait;

	mu_bits_copy(&away, &s->nodes);
	mu_bits_andnot(&away, &s->st->usable);
	sch__describe_outage(s->st, &away, s->o->arena, &all);
	wait->away = all.node;
	wait->n_away = all.n_node;
	wait->has_away_count = true;
	wait->away_count = all.node_count;
}

static void add_constraints(struct survey *s)
{
	Mu__WaitRow *wait = s->o->wait;

	if (wait->n_obstacle && wait->obstacle[wait->n_obstacle - 1]->kind == OBSTACLE(PARTITION_NODES))
		return;
	Mu__Obstacle *row = sch__obstacle_add(
	    s->o, OBSTACLE(CONSTRAINTS), s->request->code ? s->request->reason : REASON_Reservation, true);

	row->has_node_count = true;
	row->node_count = mu_bits_count(&s->nodes);
	row->name = !s->request->code && s->resv ? sch__describe_text(s->resv->row->name, s->o->arena) : NULL;
	row->arrangement = row->node_count ? unmet_arrangement(s, &s->nodes) : NULL;
	if (row->arrangement && !s->o->job->shape->contiguous)
		describe_blocks(s, &s->nodes);
}

/* Keeps only the nodes that are, or with INVERT are not, among SOME. False, with no change, if too few would be left. */
static bool narrow(struct survey *s, const struct mu_bits *some, bool invert)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits left = {0};

	mu_bits_copy(&left, &s->nodes);
	(invert ? mu_bits_andnot : mu_bits_and)(&left, some);
	if (!suffice(s, &left))
		return false;
	mu_bits_and(&s->nodes, &left);
	return true;
}

static void find_expected_nodes(struct survey *s)
{
	const struct sch_obstacles *o = s->o;
	const char *list = o->question->nodes;

	if (o->run->order)
		list = sch__same(o->run->partition, o->part->row->conf->name) ? o->run->plan.nodes : NULL;
	else if (!list && o->job->plan_start_usec)
		list = sch__task_plan(o->job, 0).nodes;
	if (list)
		(void)sch__name_bits(s->st, list, o->arena, &s->expected, &(struct mu_err){0});
	mu_bits_and(&s->expected, &s->nodes);
}

static bool fits_beside_reserved(const struct survey *s, const struct mu_bits *nodes)
{
	MU_CLEANUP(sch__veil_off) struct sch_veil veil = {0};
	struct sch_cycle *c = &s->refusal->cycle;

	sch__veil_on(&veil, &c->overlay, c->arena, s->resv, s->now_usec, s->refusal->end_usec);
	return sch__fits_beside_running(s->refusal, &s->request->need, nodes) > 0;
}

/* The scheduler's refusal of a node is about one task. So a partly reserved node has none, even if the job lacks just that part. */
static void refuse_partly_reserved(struct survey *s)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits idle = {0};

	for (uint32_t r = mu_bits_next(&s->nodes, 0); r != UINT32_MAX; r = mu_bits_next(&s->nodes, r + 1))
		if (!s->refusal->node[r].cause && !s->st->by_rank[r]->hold_count)
			mu_bits_set(&idle, r);
	if (!s->st->resvs.count || sch__resv_confines(s->st, s->resv) ||
	    !are_enough(s, &s->request->need, &idle) || fits_beside_reserved(s, &idle))
		return;
	for (const struct sch_resv *r = sch__resv_next(s->st, NULL); r; r = sch__resv_next(s->st, r))
		for (uint32_t i = is_in_way(s, r, &idle) ? r->part_count : 0; i-- > 0;)
			if (mu_bits_test(&idle, r->part[i].node->rank))
				s->refusal->node[r->part[i].node->rank] =
				    (struct sch_node_refusal){TRACE_RESERVED_PART, .resv = r};
}

static void add_all(struct survey *s, const struct mu_bits *allowed)
{
	struct sch_obstacles *o = s->o;
	struct sch_lic_ask *licenses;
	uint32_t license_count = sch__lic_parse(sch__text(sch__rare(o->job)->licenses), o->arena, &licenses);

	if (s->request->code || !suffice(s, &s->nodes)) {
		add_constraints(s);
		return;
	}
	bool has_begun = add_own_reservation(s);

	for (uint32_t i = 0; i < license_count && has_begun; i++)
		add_license(s, &licenses[i]);
	size_t before = o->wait->n_obstacle;

	find_expected_nodes(s);
	if (allowed && narrow(s, allowed, false))
		mu_bits_and(&s->expected, allowed);
	/* The scheduler has tried to plan all components, and has found no place for this one beside the others. */
	bool lacks_place =
	    o->job->het_count && !mu_bits_count(&s->expected) && o->job->reason == REASON_Resources;

	if (lacks_place && !narrow(s, &o->taken, true)) {
		sch__obstacle_add(o, OBSTACLE(CONSTRAINTS), REASON_Resources, false);
		return;
	}
	bool has_other_nodes = mu_bits_count(&s->nodes) > mu_bits_count(&s->expected);

	refuse_partly_reserved(s);
	add_out_of_service(s);
	if (!add_drained_gpus(s) && has_begun) {
		add_reservations(s);
		add_other_jobs(s);
	}
	if (o->wait->n_obstacle == before)
		return;
	if (has_other_nodes && suffice(s, &s->expected))
		SCH_SET(o->wait, on_expected_nodes, true);
	if (!o->job->het_count) /* Whether a node suits it depends on the component. */
		add_idle_nodes(s, allowed);
	describe_blocks(s, &s->request->nodes);
}

void sch__add_refused_nodes(struct sch_obstacles *o, struct sch_refusal *refusal,
			    const struct mu_bits *allowed)
{
	struct survey s = {
	    o, o->st, refusal, refusal->p.request, refusal->p.resv, .now_usec = o->st->cluster->now_usec};

	mu_bits_copy(&s.nodes, &s.request->nodes);
	if (sch__resv_confines(o->st, s.resv))
		mu_bits_and(&s.nodes, &s.resv->nodes);
	for (uint32_t r = mu_bits_next(&s.nodes, 0); r != UINT32_MAX; r = mu_bits_next(&s.nodes, r + 1))
		if (refusal->node[r].cause == TRACE_NOT_REQUESTED)
			mu_bits_clear(&s.nodes, r);
	if (!o->wait->has_away_count)
		list_nodes_away(&s);
	add_all(&s, allowed);
	mu_bits_free(&s.nodes);
	mu_bits_free(&s.expected);
}
