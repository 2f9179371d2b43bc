/* sched/explain/node_obstacles.c: see node_obstacles.h.
 *
 * The nodes that the job may use go through three tests: in service, not reserved, not busy. If enough nodes pass a
 * test, the others are irrelevant and are dropped. If too few pass, the others are an obstacle, and stay for the
 * next test as if that obstacle had been removed. So removing everything that is named lets the job start. */
#include "sched/explain/node_obstacles.h"

#include "proto/base/min_max.h"
#include "sched/backfill/limit_guard.h"
#include "sched/backfill/preview.h"
#include "sched/backfill/quota_order.h"
#include "sched/backfill/quota_preview.h"
#include "sched/explain/arrangement.h"
#include "sched/explain/kept_for_quota.h"
#include "sched/explain/order.h"
#include "sched/explain/blockers.h"
#include "sched/explain/reservation_size.h"
#include "proto/config/keys.h"
#include "sched/policy/priority.h"
#include "sched/record/intern.h"
#include "sched/select/choose.h"
#include "sched/select/filter.h"
#include "sched/select/line_search.h"
#include "sched/select/timeline.h"
#include "sched/select/veil.h"
#include "sched/state/array.h"
#include "sched/state/demand.h"
#include "sched/state/fairshare.h"
#include "sched/state/het_lookup.h"
#include "sched/state/licence.h"
#include "sched/state/plan.h"
#include "sched/state/precedence.h"
#include "sched/state/queue.h"
#include "sched/state/recovery.h"
#include "sched/state/room.h"
#include "sched/state/topology.h"

/* One search for blockers gets a part of the steps that are left, but never too few to find any. */
enum { PARTS_OF_STEPS = 6, SEARCH_STEPS_MIN = 10000, STEPS_PER_JOB_AHEAD = 8, STEPS_PER_NODE = 10 };

Mu__Obstacle *sch__obstacle_add(struct sch_obstacles *o, Mu__ObstacleKind kind, uint32_t reason, bool never)
{
	Mu__Obstacle *row = mu_arena_alloc(o->arena, sizeof(*row));

	mu__obstacle__init(row);
	SCH_SET(row, kind, kind);
	SCH_SET(row, reason, reason);
	SCH_SET(row, never, never);
	row->partition = o->part ? sch__describe_text(o->part->row->conf->name, o->arena) : NULL;
	row->has_component = o->job->het_count > 0;
	row->component = o->job->het_offset;
	mu_buf_add(&o->list, &row, sizeof(void *));
	return row;
}

void sch__obstacle_set_jobs(Mu__Obstacle *obstacle, struct sch_job_list jobs)
{
	obstacle->job = jobs.job;
	obstacle->n_job = jobs.named;
	SCH_SET(obstacle, job_count, jobs.count);
}

void sch__obstacle_set_queued(const struct sch_obstacles *o, Mu__Obstacle *obstacle,
			      bool (*counts)(const void *arg, const struct sch_job *ahead), const void *arg)
{
	const struct sch_part *part = o->part ? o->part : sch__first_part(o->st, o->job);
	struct sch_job_list list = {0};
	uint32_t tasks = 0;
	size_t count = 0;

	if (!part || !o->job->queued)
		return;
	const struct sch_job **ahead =
	    sch__jobs_ahead(o->st, part, o->job->queue_key, NULL, o->arena, &count);

	for (size_t i = 0; i < count; i++) {
		if (ahead[i] == o->job || !counts(arg, ahead[i]))
			continue;
		sch__job_list_append(&list, ahead[i], o->arena);
		tasks += sch__job_size(ahead[i]);
	}
	*o->steps_left -= (int64_t)count * STEPS_PER_JOB_AHEAD;
	obstacle->queued = list.job;
	obstacle->n_queued = list.named;
	SCH_SET(obstacle, queued_count, tasks);
}

struct search {
	struct sch_obstacles *o;
	struct sch_trial t;
};

/* ---- the other components ---- */

static uint32_t choose_idle(const struct search *s, const struct sch_candidates *c,
			    const struct mu_bits *nodes, const struct sch_overlay *idle)
{
	struct sch_need need = c->request.need;
	uint64_t steps = 0;

	need.careful = false;
	need.switches = 0;
	return sch__choose(&need, idle, nodes, &c->request.required, NULL, &steps, s->t.pick);
}

/* Whether each component could have nodes of its own on an idle cluster, this one among NODES. */
static bool fits_apart(const struct search *s, const struct mu_bits *nodes)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits taken = {0};
	uint64_t steps = 0;

	if (!s->t.other_count || s->t.c.request.code || !sch__since(s->t.st, SCH_LEVEL_TASK_LAYOUT))
		return false;
	for (uint32_t k = 0; k <= s->t.other_count; k++) {
		MU_CLEANUP(mu_bits_free) struct mu_bits left = {0}, required MU_CLEANUP(mu_bits_free) = {0};
		bool own = k == s->t.other_count;
		const struct sch_candidates *c = own ? &s->t.c : &s->t.others[k].c;

		if (!own)
			sch__required_after(&s->t, k, &required);
		mu_bits_copy(&left, own ? nodes : &c->request.nodes);
		mu_bits_andnot(&left, &required);
		mu_bits_andnot(&left, &taken);
		uint32_t count = sch__choose_when_idle(s->t.st, &c->request.need, &left, &c->request.required,
						       &steps, s->t.pick);

		if (!count)
			return false;
		for (uint32_t i = 0; i < count; i++)
			mu_bits_set(&taken, s->t.pick[i].node->rank);
	}
	return true;
}

/* Whether NODES could run the job if they had nothing but the other components. */
static bool fits_beside_components(const struct search *s, const struct mu_bits *nodes)
{
	struct sch_overlay idle;

	if (s->t.apart)
		return fits_apart(s, nodes);
	sch__overlay_init(&idle, s->t.st, s->o->arena);
	for (uint32_t r = 0; r < s->t.st->node_count; r++) {
		const struct sch_node *n = s->t.st->by_rank[r];

		if (!n->hold_count)
			continue;
		struct sch_room *room = sch__overlay_own(&idle, n, s->o->arena);

		sch__room_free(room, n);
		sch__room_init(room, n);
	}
	for (uint32_t k = 0; k < s->t.other_count; k++) {
		const struct sch_candidates *c = &s->t.others[k].c;
		uint32_t count = choose_idle(s, c, &c->request.nodes, &idle);

		for (const struct sch_pick *p = s->t.pick; p < s->t.pick + count; p++) {
			struct sch_room *room = sch__overlay_own(&idle, p->node, s->o->arena);

			sch__room_take_row(room, p->node, sch__cut(&c->request.need, p, room, s->o->arena),
					   c->request.need.exclusive);
		}
	}
	bool fits = choose_idle(s, &s->t.c, nodes, &idle) > 0;

	sch__overlay_free(&idle);
	return fits;
}

/* Adds the components that were explained before this one to the trial. */
static void join_components(struct search *s)
{
	s->t.others = s->o->earlier;
	for (; s->t.other_count < s->o->earlier_count; s->t.other_count++) {
		const struct sch_component *m = &s->t.others[s->t.other_count];

		if (m->job == s->t.job) /* in another of its partitions */
			break;
		for (size_t i = 0; i < m->license_holder_count; i++)
			sch__trial_remove(&s->t, m->license_holders[i]);
		sch__line_lic(&s->t.line, m->job, s->t.from_usec, m->until_usec, NULL);
		mu_bits_or(&s->t.all_nodes, &m->c.request.nodes);
	}
	MU_CLEANUP(mu_bits_free) struct mu_bits available = {0};

	mu_bits_copy(&available, &s->t.c.request.nodes);
	mu_bits_and(&available, &s->t.st->usable);
	(void)sch__resv_mask(s->t.st, s->t.c.resv, s->t.from_usec, s->t.from_usec + 1, &available);
	s->t.apart = fits_apart(s, &available);
}

/* Hands the candidates over to the later components. Of several partitions, the first counts. */
static void record_component(struct search *s)
{
	if (s->t.other_count < s->o->earlier_count)
		return;
	s->o->earlier[s->o->earlier_count++] =
	    (struct sch_component){.job = s->t.job,
				   .c = s->t.c,
				   .until_usec = s->t.until_usec,
				   .license_holders = sch__by_release_time(&s->t.removed, s->o->arena),
				   .license_holder_count = s->t.removed.count};
	s->t.c = (struct sch_candidates){0};
}

/* ---- the tests ---- */

static bool suffice(const struct search *s, const struct mu_bits *nodes)
{
	return !sch__feasible(s->t.st, &s->t.c.request.need, s->o->part, nodes, &s->t.c.request.required) &&
	       (!s->t.other_count || fits_beside_components(s, nodes));
}

/* PASSED is a subset of the candidates. Drops the failed nodes that the job can do without, and leaves the others in
 * RET_MISSING. */
static void apply_test(struct search *s, const struct mu_bits *passed, struct mu_bits *ret_missing)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits with_required = {0};

	mu_bits_copy(&with_required, passed);
	mu_bits_or(&with_required, &s->t.c.request.required);
	if (suffice(s, &with_required))
		mu_bits_and(&s->t.c.request.nodes, &with_required);
	mu_bits_copy(ret_missing, &s->t.c.request.nodes);
	mu_bits_andnot(ret_missing, passed);
}

static void test_in_service(struct search *s)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits up = {0}, missing MU_CLEANUP(mu_bits_free) = {0};

	mu_bits_copy(&up, &s->t.c.request.nodes);
	mu_bits_and(&up, &s->t.st->usable);
	apply_test(s, &up, &missing);
	if (!mu_bits_count(&missing))
		return;
	Mu__Obstacle *row =
	    sch__obstacle_add(s->o, MU__OBSTACLE_KIND__OBSTACLE_NODES_DOWN, REASON_ReqNodeNotAvail, false);
	SCH_SET(row, node_count, mu_bits_count(&missing));
	SCH_SET(row, allowed, mu_bits_count(&s->t.c.request.nodes));
	row->node_list = sch__describe_nodes(s->t.st, &missing, s->o->arena);
	row->node = mu_arena_alloc(s->o->arena, SCH_DESCRIBE_NODES_MAX * sizeof(void *));
	for (uint32_t r = mu_bits_next(&missing, 0); r != UINT32_MAX && row->n_node < SCH_DESCRIBE_NODES_MAX;
	     r = mu_bits_next(&missing, r + 1))
		row->node[row->n_node++] = sch__describe_node(s->t.st->by_rank[r], s->o->arena);
}

/* Adds R with its first period that ends after the job's start. */
static Mu__Obstacle *add_reservation(struct search *s, const struct sch_resv *r, Mu__ObstacleKind kind,
				     bool never)
{
	const Mu__Obstacle *found =
	    sch__describe_reservation(s->t.st, r, s->t.job, NULL, s->t.from_usec, s->o->arena);
	Mu__Obstacle *row = sch__obstacle_add(
	    s->o, kind, sch__rare(s->t.job)->resv_want ? REASON_Reservation : REASON_ReqNodeNotAvail, never);

	row->name = found->name;
	SCH_SET(row, maintenance, found->maintenance);
	SCH_SET(row, open_to_job, found->open_to_job);
	SCH_SET(row, from_usec, found->from_usec);
	SCH_SET(row, until_usec, found->until_usec);
	return row;
}

/* True if R repeats or floats so that the job's time limit fits into none of its gaps. */
static bool leaves_no_gap(const struct search *s, const struct sch_resv *r)
{
	int64_t now = s->t.st->cluster->now_usec, free_from = now, from, until;

	if (sch__resv_flag(r, RESV_FLAG_TIME_FLOAT))
		return true;
	for (uint32_t k = 0; k <= SCH_RESV_LINE_TIMES; k++) {
		if (!sch__resv_time(r, now, k, &from, &until) ||
		    from - free_from >= s->t.until_usec - s->t.from_usec)
			return false;
		free_from = until;
	}
	return true;
}

/* Names each reservation that keeps some of NODES from the job: whole nodes, or with CORES some of their cores. */
static void add_reservations_on(struct search *s, const struct mu_bits *nodes, bool cores)
{
	for (const struct sch_resv *r = sch__resv_next(s->t.st, NULL); r; r = sch__resv_next(s->t.st, r)) {
		MU_CLEANUP(mu_bits_free) struct mu_bits some = {0};

		if ((r->part_count > 0) != cores || !mu_bits_intersects(&r->nodes, nodes) ||
		    !sch__resv_bars(r, s->t.c.resv, s->t.st->cluster->now_usec, s->t.from_usec,
				    s->t.until_usec))
			continue;
		mu_bits_copy(&some, &s->t.c.request.nodes);
		mu_bits_andnot(&some, &r->nodes);
		bool never = !cores && !suffice(s, &some) && leaves_no_gap(s, r);
		Mu__Obstacle *row = add_reservation(s, r, MU__OBSTACLE_KIND__OBSTACLE_RESERVATION, never);
		if (cores && (s->t.job->reason == REASON_Resources || s->t.job->reason == REASON_Priority))
			row->reason = REASON_Resources;
		if (cores && r->row->gres)
			row->resource = (char *)"gpu";
		mu_bits_copy(&some, nodes);
		mu_bits_and(&some, &r->nodes);
		row->node_list = sch__describe_nodes(s->t.st, &some, s->o->arena);
	}
}

static bool is_named(const struct search *s, const struct sch_resv *r)
{
	Mu__Obstacle *const *found = (Mu__Obstacle *const *)s->o->list.data;

	for (size_t i = 0; i < s->o->list.len / sizeof(void *); i++)
		if (found[i]->kind == MU__OBSTACLE_KIND__OBSTACLE_RESERVATION &&
		    sch__same(found[i]->name, r->row->name))
			return true;
	return false;
}

static void test_not_reserved(struct search *s)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits open = {0}, missing MU_CLEANUP(mu_bits_free) = {0};
	MU_CLEANUP(mu_bits_free) struct mu_bits freed = {0};

	mu_bits_copy(&freed, &s->t.c.request.nodes);
	mu_bits_copy(&open, &s->t.c.request.nodes);
	(void)sch__resv_mask(s->t.st, s->t.c.resv, s->t.from_usec, s->t.until_usec, &open);
	apply_test(s, &open, &missing);
	add_reservations_on(s, &missing, false);
	/* The end of a reservation frees all of its nodes, not only those that the job must have. */
	for (const struct sch_resv *r = sch__resv_next(s->t.st, NULL); r; r = sch__resv_next(s->t.st, r))
		if (!r->part_count && !is_named(s, r) &&
		    sch__resv_bars(r, s->t.c.resv, s->t.st->cluster->now_usec, s->t.from_usec,
				   s->t.until_usec))
			mu_bits_andnot(&freed, &r->nodes);
	if (mu_bits_count(&missing))
		mu_bits_or(&s->t.c.request.nodes, &freed);
}

/* Moves the job's run to the start of its reservation, if that is still to come. */
static void test_own_reservation(struct search *s)
{
	const struct sch_resv *r = s->t.c.resv;
	int64_t now = s->t.from_usec, length = s->t.until_usec - now, from, until;

	if (sch__rare(s->t.job)->resv_want && !r) {
		sch__obstacle_add(s->o, MU__OBSTACLE_KIND__OBSTACLE_OWN_RESERVATION, REASON_Reservation, true)
		    ->name = sch__describe_text(sch__text(sch__rare(s->t.job)->resv_want), s->o->arena);
	} else if (sch__resv_reason(s->t.st, s->t.job, r, now, length)) {
		bool repeats = sch__resv_time(r, now, 1, &from, &until);
		int64_t start = r->row->start_usec, end = sch__resv_job_end(s->t.st, r);
		bool too_long =
		    s->t.job->limit_given && end && (repeats || start > now ? start : now) + length > end;
		Mu__Obstacle *row =
		    add_reservation(s, r, MU__OBSTACLE_KIND__OBSTACLE_OWN_RESERVATION, too_long);

		SCH_SET(row, requested, length / SCH_USEC);
		s->t.from_usec = row->from_usec > now ? row->from_usec : now;
	}
	s->t.until_usec = s->t.from_usec + sch__resv_length(s->t.st, r, s->t.from_usec, length);
}

/* ---- competing jobs ---- */

/* The job's key in the queue. A held job is placed where it would be after its release. */
static uint64_t queue_position(const struct search *s)
{
	const struct sch_job *leader = sch__het_leader(s->t.st, s->t.job);
	struct sch_job j = leader ? *leader : *s->t.job;

	if (!j.priority)
		j.priority = sch__priority_plain(s->t.st, &j, sch__spec_open(j.spec, s->o->arena));
	return j.queued ? j.queue_key : sch__queue_key(s->t.st, &j);
}

/* True if the job has a temporary obstacle with that reason in this partition. */
static bool shares_obstacle(const struct search *s, uint32_t reason)
{
	Mu__Obstacle *const *found = (Mu__Obstacle *const *)s->o->list.data;

	for (size_t i = 0; i < s->o->list.len / sizeof(void *); i++)
		if (found[i]->reason == reason && !found[i]->never &&
		    sch__same(found[i]->partition, s->o->part->row->conf->name))
			return true;
	return false;
}

/* True if J, which is ahead in the queue, waits for nodes or behind an obstacle of this job. */
static bool competes(const struct search *s, const struct sch_job *j)
{
	return !sch__het_same(j, s->t.job) && (j->plan_start_usec || sch__waits_for_nodes(j) ||
					       j->reason == REASON_Licenses || shares_obstacle(s, j->reason));
}

/* Whether the job has to leave a limit to AHEAD, which has no plan; see sched/backfill/limit_guard.h. */
static bool defers_to(const struct search *s, struct sch_limit_line *limits,
		      const struct sch_limit_needs *needs, const struct sch_job *ahead)
{
	const struct sch_state *st = s->t.st;
	const struct sch_part *part = sch__plan_part(st, ahead);
	struct sch_limit_needs waiter;

	if (sch__het_same(ahead, s->t.job) || !part || sch__waits_for_nodes(ahead))
		return false;
	if (!st->config.backfill)
		return part == s->o->part && sch__assoc_limit_stops(st, ahead, part, ahead->reason, NULL);
	return needs->count && sch__plan_count(ahead) < sch__job_size(ahead) &&
	       sch__is_protected_at_limit(st, ahead, part, ahead->reason, NULL, &waiter) &&
	       sch__delays_at_limit(limits, needs, s->t.until_usec, &waiter);
}

/* The planned job ahead with which the limits no longer have room for the job; NULL if there is none. */
static const struct sch_job *planned_at_limit(const struct search *s, struct sch_limit_line *limits,
					      const struct sch_limit_needs *needs)
{
	const struct sch_state *st = s->t.st;
	struct sch_rank rank = sch__rank(st, s->t.job, s->o->part);
	int64_t open = sch__limits_first(limits, needs, SCH_LIMITS_WITHOUT_PLANS, st->cluster->now_usec, 1);
	uint64_t id = 0;

	if (!st->config.backfill || !needs->count || open >= s->t.until_usec)
		return NULL;
	for (const struct sch_job *j = mu_map_next_u64(&st->plans, 0, &id); j;
	     j = mu_map_next_u64(&st->plans, id + 1, &id))
		if (sch__limit_line_add_if_ahead(limits, j, &rank) &&
		    sch__limits_first(limits, needs, SCH_LIMITS_WITHOUT_OWN_PLANS, open,
				      s->t.until_usec - open) > open)
			return j;
	return NULL;
}

/* The job ahead to which the job has to leave a limit, or NULL. QUEUE has the COUNT jobs ahead. DEMAND may be NULL. */
static const struct sch_job *ahead_at_limit(struct search *s, const struct sch_job *const *queue,
					    size_t count, const struct sch_demand *demand)
{
	MU_CLEANUP(sch__limit_line_done)
	struct sch_limit_line limits = {.st = s->t.st, .arena = s->o->arena, .steps = &s->t.steps};
	struct sch_limit_needs needs = {.job = s->t.job};

	if (!s->t.st->accounts.policy.limits)
		return NULL;
	if (demand)
		sch__limit_needs(s->t.st, s->t.job, s->o->part, demand, &needs);
	for (size_t i = 0; i < count; i++) {
		const struct sch_job *j = queue[i], *before = i >= SCH_FULL_VISITS ? queue[i - 1] : NULL;
		bool is_repeat = before && before->assoc == j->assoc && before->shape == j->shape &&
				 before->reason == j->reason && before->eligible_usec <= j->eligible_usec;

		if (!is_repeat && defers_to(s, &limits, &needs, j))
			return j;
	}
	return planned_at_limit(s, &limits, &needs);
}

/* The job ahead that waits for room in the same quota, if this one would delay it; else NULL. */
static const struct sch_job *ahead_at_quota(const struct search *s, const struct sch_demand *demand)
{
	struct sch_cycle *cycle = s->o->cycle;
	struct sch_quota_load load;

	if (!cycle->ledger || !demand || s->t.c.resv)
		return NULL;
	sch__ledger_load(cycle->ledger, s->t.job, demand, &load);
	return sch__delays_quota_waiter(cycle, s->t.job, s->o->part, &load, s->t.until_usec);
}

/* Puts the jobs that the scheduler serves before this one into RET, in that order: those within a quota by their
 * standing, then the others of QUEUE. Notes them in LISTED, and returns their number. */
static size_t list_served_before(const struct search *s, const struct sch_job **queue, size_t queued,
				 const struct sch_job **ret, struct mu_map *listed)
{
	MU_CLEANUP(mu_map_clear) struct mu_map first = {0};
	const struct sch_state *st = s->t.st;
	uint64_t own_key = queue_position(s);
	enum sch_standing_kind own_kind = s->t.rights.standing.kind;
	const uint8_t *key = NULL;
	size_t count = 0, len = 0;
	uint64_t order = 0;

	for (const struct sch_job *j;
	     st->accounts.quotas &&
	     (j = mu_map_seek(&st->accounts.quotas->queued, key, len, key != NULL, &key, &len));) {
		const struct sch_part *part = sch__plan_part(st, j);

		*s->o->steps_left -= STEPS_PER_JOB_AHEAD;
		if (!part || !competes(s, j) || !mu_bits_intersects(&part->nodes, &s->t.all_nodes))
			continue;
		enum sch_standing_kind kind = sch__best_rights(s->o->cycle, j, part).standing.kind;

		if (kind < own_kind || (kind == own_kind && s->t.rights.goes_first && j->queue_key < own_key))
			mu_map_put_u64(&first, (uint64_t)kind << 32 | j->id, (void *)j);
	}
	for (const struct sch_job *j; (j = mu_map_next_u64(&first, order + 1, &order));) {
		mu_map_put_u64(listed, j->id, listed);
		ret[count++] = j;
	}
	for (size_t i = 0; i < queued && !s->t.rights.goes_first; i++)
		if (competes(s, queue[i]) && !mu_map_put_u64(listed, queue[i]->id, listed))
			ret[count++] = queue[i];
	return count;
}

static Mu__Obstacle *add_jobs_ahead(struct search *s, struct sch_job_list list)
{
	Mu__Obstacle *row =
	    sch__obstacle_add(s->o, MU__OBSTACLE_KIND__OBSTACLE_PRIORITY, REASON_Priority, false);
	struct sch_job own = s->t.released;

	own.queue_key = queue_position(s);
	sch__obstacle_set_jobs(row, list);
	for (size_t i = list.named; i-- > 0;) {
		const struct sch_job *first = sch__job(s->t.st, list.job[i]->job);
		const struct sch_part *part = sch__plan_part(s->t.st, first);

		if (!part)
			continue;
		row->order = sch__describe_order(s->o->cycle, (struct sch_contender){first, part},
						 (struct sch_contender){&own, s->o->part}, s->o->arena);
		list.job[i]->has_factor = true;
		list.job[i]->factor = row->order->factor;
		SCH_SET(list.job[i], higher_tier, row->order->factor == MU__ORDER_FACTOR__ORDER_TIER);
	}
	return row;
}

static void test_pending_jobs(struct search *s, const struct sch_demand *demand)
{
	MU_CLEANUP(mu_map_clear) struct mu_map listed = {0};
	const struct sch_state *st = s->t.st;
	uint64_t id = 0;
	size_t queued;
	const struct sch_job **queue =
	    sch__jobs_ahead(st, s->o->part, queue_position(s), &s->t.all_nodes, s->o->arena, &queued);
	const struct sch_job **jobs = mu_arena_alloc(s->o->arena, (st->jobs.count + 1) * sizeof(void *));
	size_t ahead = list_served_before(s, queue, queued, jobs, &listed), count = ahead;

	for (const struct sch_job *j; (j = mu_map_next_u64(&st->plans, id + 1, &id));)
		if (j->queued && !sch__het_same(j, s->t.job) && !mu_map_get_u64(&listed, j->id) &&
		    (j->plan_claim || !s->t.rights.goes_first))
			jobs[count++] = j;
	struct sch_job_list list = sch__pending_blockers(&s->t, jobs, count, ahead);

	*s->o->steps_left -= (int64_t)queued * STEPS_PER_JOB_AHEAD;
	if (list.count) {
		add_jobs_ahead(s, list);
		return;
	}
	const struct sch_job *at_quota = ahead_at_quota(s, demand);
	const struct sch_job *at_limit =
	    at_quota || s->t.rights.goes_first ? NULL : ahead_at_limit(s, queue, queued, demand);

	if (!at_quota && !at_limit)
		return;
	sch__job_list_append(&list, at_quota ? at_quota : at_limit, s->o->arena);
	Mu__Obstacle *row = add_jobs_ahead(s, list);

	SCH_SET(row, for_quota, at_quota != NULL);
	SCH_SET(row, for_limit, at_limit != NULL);
}

/* Names J, which keeps the nodes KEPT, unless the job can do without those. Then it returns NULL. */
static Mu__Obstacle *test_kept_by(struct search *s, const struct sch_job *j, struct mu_bits *kept)
{
	struct sch_job_list list = {0};

	mu_bits_and(kept, &s->t.all_nodes);
	mu_bits_andnot(kept, &s->t.barred);
	mu_bits_or(&s->t.barred, kept);
	if (sch__trial_fit(&s->t))
		return NULL;
	mu_bits_andnot(&s->t.barred, kept);
	Mu__Obstacle *row =
	    sch__obstacle_add(s->o, MU__OBSTACLE_KIND__OBSTACLE_KEPT_NODES, REASON_Resources, false);

	sch__job_list_append(&list, j, s->o->arena);
	sch__obstacle_set_jobs(row, list);
	row->node_list = sch__describe_nodes(s->t.st, kept, s->o->arena);
	return row;
}

/* The jobs that keep nodes in order to resume. */
static void test_kept_nodes(struct search *s)
{
	for (struct sch_job *j = sch__keeper_next(s->t.st, NULL); j; j = sch__keeper_next(s->t.st, j)) {
		MU_CLEANUP(mu_bits_free) struct mu_bits kept = {0};

		sch__kept_nodes(s->t.st, j, &kept);
		Mu__Obstacle *row = sch__het_same(j, s->t.job) ? NULL : test_kept_by(s, j, &kept);

		if (row)
			SCH_SET(row, until_usec, j->run->recovery.keep_until_usec);
	}
}

/* The jobs within a quota that are about to become eligible. */
static void test_kept_places(struct search *s)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena scratch = {0};

	if (s->t.job->plan_claim || !sch__waits(s->t.st, s->t.job))
		return;
	struct sch_list places = sch__places_kept_from(s->t.st, s->t.job, s->o->part, &scratch);

	for (size_t i = 0; i < places.count; i++) {
		MU_CLEANUP(mu_bits_free) struct mu_bits kept = {0};
		const struct sch_plan *place = places.v[i];

		sch__kept_place_nodes(place, &kept);
		Mu__Obstacle *row = test_kept_by(s, sch__job(s->t.st, place->job->id), &kept);

		if (row)
			SCH_SET(row, for_quota, true);
	}
}

/* --switches is an obstacle if the nodes that are free, or will be first, are below too many switches. */
static void test_switches(struct search *s, uint32_t switches)
{
	s->t.c.request.need.switches = switches;
	if (!switches || sch__trial_fit(&s->t))
		return;
	s->t.c.request.need.switches = 0;
	Mu__Obstacle *row =
	    sch__obstacle_add(s->o, MU__OBSTACLE_KIND__OBSTACLE_SWITCHES, REASON_Resources, false);

	SCH_SET(row, requested, switches);
	SCH_SET(row, until_usec, sch__switch_moment(s->t.st, s->t.job));
}

/* How many nodes of s->t.pick the job would get beside the running jobs; 0: it does not fit. */
static uint32_t choose_now(struct search *s)
{
	return sch__choose(&s->t.c.request.need, &s->t.rooms, &s->t.c.request.nodes, &s->t.c.request.required,
			   NULL, &s->t.steps, s->t.pick);
}

static void nodes_of_jobs(const struct sch_state *st, const struct mu_map *jobs, struct mu_bits *ret)
{
	for (uint32_t r = 0; r < st->node_count; r++)
		for (uint32_t i = 0; i < st->by_rank[r]->hold_count; i++)
			if (mu_map_get_u64(jobs, st->by_rank[r]->hold[i].job->id))
				mu_bits_set(ret, r);
}

/* Says what the job lacks on those of its nodes that are among HELD. */
static void describe_held(struct search *s, const struct mu_bits *held, Mu__Obstacle *row)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	const struct sch_need *need = &s->t.c.request.need;
	struct sch_component own = {
	    .job = s->t.job, .c = s->t.c, .pick = s->t.pick, .count = sch__trial_fit(&s->t)};
	uint32_t lacking = 0;

	for (uint32_t k = 0; own.count && k <= s->t.other_count; k++) {
		struct sch_component *m = k < s->t.other_count ? &s->t.others[k] : &own;
		uint32_t count = 0;

		for (uint32_t i = 0; i < m->count; i++)
			if (mu_bits_test(held, m->pick[i].node->rank)) {
				mu_bits_set(&nodes, m->pick[i].node->rank);
				m->pick[count++] = m->pick[i];
			}
		if (count &&
		    sch__describe_shortage(s->t.st, &m->c.request.need, m->pick, count, s->o->arena, row)) {
			row->component = m->job->het_offset;
			lacking++;
		}
	}
	if (lacking > 1) {
		row->resource = NULL;
		SCH_SET(row, requested, 0);
	}
	if (need->own_blocks && need->blocks_guarded)
		row->resource = mu_arena_strdup(s->o->arena, "block");
	if (row->resource)
		return;
	row->held_nodes = sch__describe_nodes(s->t.st, &nodes, s->o->arena);
	if (row->name || s->t.other_count || !need->careful)
		return;
	if (need->cpu_cap != UINT32_MAX)
		row->name = mu_arena_strdup(s->o->arena, "MaxCPUsPerNode");
	else if (need->socket_cap != UINT32_MAX)
		row->name = mu_arena_strdup(s->o->arena, "MaxCPUsPerSocket");
	else
		row->name = mu_arena_strdup(s->o->arena, "--exclusive=user");
}

/* False if no set of running jobs explains why the job does not fit. */
static bool test_running_jobs(struct search *s)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits held = {0};
	struct mu_map blockers = {0};
	bool explained = sch__running_blockers(&s->t, &blockers);

	nodes_of_jobs(s->t.st, &blockers, &held);
	if (sch__reclaims(s->t.rights.victims) && !s->t.job->plan_claim && sch__waits(s->t.st, s->t.job))
		SCH_SET(s->o->wait, reclaim_bars,
			s->o->wait->reclaim_bars |
			    sch__reclaim_bars(s->o->cycle->ledger, &s->t.rights.standing, &blockers));
	struct sch_job_list holders =
	    explained ? sch__describe_holders(s->t.st, &blockers, &s->t.all_nodes, s->o->arena)
		      : sch__holders_on(s->t.st, s->t.job, &s->t.all_nodes, 0, s->o->arena);

	if (!holders.count)
		return explained;
	Mu__Obstacle *row =
	    sch__obstacle_add(s->o, MU__OBSTACLE_KIND__OBSTACLE_RESOURCES, REASON_Resources, false);
	sch__obstacle_set_jobs(row, holders);
	SCH_SET(row, node_count, mu_bits_count(&s->t.c.request.nodes));
	row->node_list = sch__describe_nodes(s->t.st, &s->t.c.request.nodes, s->o->arena);
	row->has_nodes_free = 1;
	if ((s->t.c.request.need.by_blocks && s->t.job->nodes_max != 1 && s->t.job->ntasks > 1) ||
	    s->t.c.request.need.blocks_guarded)
		row->name = mu_arena_strdup(s->o->arena, "topology/block");
	for (uint32_t r = mu_bits_next(&s->t.c.request.nodes, 0); r != UINT32_MAX;
	     r = mu_bits_next(&s->t.c.request.nodes, r + 1))
		sch__count_shortage(&s->t.c.request.need, s->t.st->by_rank[r], row);
	SCH_SET(row, until_usec, holders.until_usec);
	describe_held(s, &held, row);
	return explained;
}

static void drop_named_reservations(struct search *s)
{
	struct sch_line *line = &s->t.line;

	for (uint32_t r = 0; r < line->st->node_count; r++) {
		line->order[r] = (struct sch_line_order){0};
		for (struct sch_line_span **at = &line->spans[r]; *at;)
			if ((*at)->resv && is_named(s, (*at)->resv))
				*at = (*at)->next;
			else
				at = &(*at)->next;
	}
}

static bool size_is_fixed(const struct search *s, uint32_t count)
{
	const struct sch_node *first = s->t.pick[0].node;

	for (uint32_t r = mu_bits_next(&s->t.c.request.nodes, 0); r != UINT32_MAX;
	     r = mu_bits_next(&s->t.c.request.nodes, r + 1)) {
		const Mu__NodeRow *n = s->t.st->by_rank[r]->row;

		if (n->cpus != first->row->cpus || n->real_memory_mib != first->row->real_memory_mib ||
		    n->threads_per_core != first->row->threads_per_core || n->n_gres != first->row->n_gres)
			return false;
		for (size_t g = 0; g < n->n_gres; g++)
			if (n->gres[g]->count != first->row->gres[g]->count ||
			    !sch__same(n->gres[g]->type, first->row->gres[g]->type))
				return false;
	}
	return count <= s->t.job->nodes_min;
}

static Mu__AllocNode **rows_of_picks(struct search *s, uint32_t count)
{
	Mu__AllocNode **rows = mu_arena_alloc(s->o->arena, count * sizeof(void *));

	for (uint32_t i = 0; i < count; i++)
		rows[i] = sch__cut(&s->t.c.request.need, &s->t.pick[i],
				   sch__overlay_see(&s->t.rooms, s->t.pick[i].node), s->o->arena);
	return rows;
}

static void demand_of_picks(struct search *s, uint32_t count, struct sch_demand *ret)
{
	sch__demand_rows(s->t.st, s->t.job, s->o->part, rows_of_picks(s, count), count, ret);
	s->o->fixed_size = size_is_fixed(s, count);
}

static bool test_reservation_size(struct search *s)
{
	if (!sch__resv_confines_gpus(s->t.st, s->t.c.resv))
		return true;
	const char *resource = sch__reservation_lacks(s->t.c.resv, &s->t.c.request.least);

	if (!resource)
		return true;
	Mu__Obstacle *row =
	    add_reservation(s, s->t.c.resv, MU__OBSTACLE_KIND__OBSTACLE_OWN_RESERVATION, true);

	row->resource = (char *)resource;
	if (s->t.c.resv->row->active)
		row->reason = REASON_Resources;
	return false;
}

static bool test_not_busy(struct search *s, struct sch_demand *ret_demand)
{
	struct sch_veil veil;
	uint32_t count = choose_now(s);

	if (count)
		demand_of_picks(s, count, ret_demand);
	sch__veil_on(&veil, &s->t.rooms, s->o->arena, s->t.c.resv, s->t.from_usec, s->t.until_usec);
	bool fits = choose_now(s) > 0;
	sch__veil_off(&veil);
	if (!fits)
		add_reservations_on(s, &s->t.c.request.nodes, true);
	if (!s->o->is_last) {
		record_component(s);
		return count > 0;
	}
	if (!test_reservation_size(s))
		return count > 0;
	mu_bits_or(&s->t.all_nodes, &s->t.c.request.nodes);
	s->t.apart = fits_apart(s, &s->t.c.request.nodes);
	drop_named_reservations(s);
	for (const struct sch_resv *r = sch__resv_next(s->t.st, NULL); r; r = sch__resv_next(s->t.st, r))
		s->t.replanned = s->t.replanned || is_named(s, r);
	uint32_t switches = s->t.c.request.need.switches;

	s->t.c.request.need.switches = 0;
	if (test_running_jobs(s)) {
		if (!count && (count = choose_now(s)))
			demand_of_picks(s, count, ret_demand);
		test_switches(s, switches);
		test_kept_nodes(s);
		test_kept_places(s);
		if (!sch__resv_confines_gpus(s->t.st, s->t.c.resv))
			test_pending_jobs(s, count ? ret_demand : NULL);
	}
	return count > 0;
}

/* ---- licenses ---- */

/* Whether LICENSES are free beside what PLANS stands for. */
static bool licenses_are_free(struct search *s, enum sch_plans_seen plans, const char *licenses)
{
	struct sch_view view = sch__trial_view(&s->t, plans, licenses);

	return sch__line_licences(&s->t.line, &view, s->t.from_usec, s->t.until_usec);
}

/* The jobs that end first and give back enough of the license. If enough is free, those that are planned to get it. */
static struct sch_job_list license_users(struct search *s, const struct sch_lic_ask *ask, const char *text)
{
	struct sch_view view = sch__trial_view(&s->t, SCH_SEE_UNLESS_OUTRANKED, text);
	MU_CLEANUP(mu_map_clear) struct mu_map holders = {0};
	struct mu_map needed = {0};
	uint64_t id = 0;

	for (struct sch_job *j; (j = mu_map_next_u64(&s->t.st->living, id + 1, &id));)
		if (sch__lic_of(j, ask) && !mu_map_get_u64(&s->t.removed, j->id))
			mu_map_put_u64(&holders, j->id, j);
	struct sch_job **sorted = sch__by_release_time(&holders, s->o->arena);

	for (size_t i = 0; i < holders.count && !licenses_are_free(s, SCH_SEE_NOTHING, text); i++) {
		sch__trial_remove(&s->t, sorted[i]);
		mu_map_put_u64(&needed, sorted[i]->id, sorted[i]);
	}
	s->t.with_licenses = s->t.with_licenses && licenses_are_free(s, SCH_SEE_NOTHING, text);
	struct sch_job_list list = sch__describe_holders(s->t.st, &needed, NULL, s->o->arena);
	for (const struct sch_line_lic *l = list.count ? NULL : s->t.line.lic; l; l = l->next)
		if (l->plan && l->from_usec < s->t.until_usec && sch__respects(&view, l->plan) &&
		    sch__lic_of(l->job, ask))
			sch__job_list_append(&list, l->job, s->o->arena);
	return list;
}

static void test_license(struct search *s, const struct sch_lic_ask *ask)
{
	const struct sch_lic *lic = mu_map_get(&s->t.st->lics, ask->name, ask->len);
	char *name = mu_arena_printf(s->o->arena, "%.*s", (int)ask->len, ask->name);

	const char *text = mu_arena_printf(s->o->arena, "%s:%u", name, ask->count);

	if (licenses_are_free(s, s->t.job->plan_claim ? SCH_SEE_CLAIMS : SCH_SEE_UNLESS_OUTRANKED, text))
		return;
	Mu__Obstacle *row = sch__obstacle_add(s->o, MU__OBSTACLE_KIND__OBSTACLE_LICENSES, REASON_Licenses,
					      !lic || ask->count > lic->total);
	row->name = name;
	SCH_SET(row, allowed, lic ? lic->total : 0);
	SCH_SET(row, used, lic ? (uint64_t)lic->used + lic->deficit : 0);
	SCH_SET(row, requested, ask->count);
	for (uint32_t k = 0; k < s->t.other_count; k++)
		row->requested += sch__lic_of(s->t.others[k].job, ask);
	struct sch_job_list users = license_users(s, ask, text);

	sch__obstacle_set_jobs(row, users);
	SCH_SET(row, until_usec, users.until_usec);
	for (const struct sch_resv *r = sch__resv_next(s->t.st, NULL); r; r = sch__resv_next(s->t.st, r))
		if (sch__lic_asked(r->row->licenses, ask) &&
		    sch__resv_bars(r, s->t.c.resv, s->t.st->cluster->now_usec, s->t.from_usec,
				   s->t.until_usec))
			add_reservation(s, r, MU__OBSTACLE_KIND__OBSTACLE_RESERVATION, false)->reason =
			    REASON_Licenses;
}

static uint32_t constraints_reason(const struct search *s)
{
	if (s->t.c.confined)
		return REASON_Reservation;
	if (s->t.c.request.code != MU_ENODECOUNT)
		return REASON_BadConstraints;
	if (s->t.job->shape->nodes_min > mu_bits_count(&s->o->part->nodes))
		return REASON_PartitionConfig;
	return REASON_PartitionNodeLimit;
}

static bool suffice_when_idle(const void *arg, const struct sch_need *need)
{
	const struct search *s = arg;

	return !sch__feasible(s->t.st, need, s->o->part, &s->t.c.request.nodes, &s->t.c.request.required);
}

static void add_constraints(struct search *s)
{
	uint32_t reason = constraints_reason(s);
	Mu__Obstacle *row = sch__obstacle_add(s->o, MU__OBSTACLE_KIND__OBSTACLE_CONSTRAINTS, reason, true);

	row->has_node_count = 1;
	row->node_count = mu_bits_count(&s->t.c.request.nodes);
	row->name = s->t.c.confined ? sch__describe_text(s->t.c.resv->row->name, s->o->arena) : NULL;
	if (row->node_count)
		row->arrangement = sch__describe_text(
		    sch__unmet_arrangement(&s->t.c.request.need, suffice_when_idle, s), s->o->arena);
}

bool sch__node_obstacles(struct sch_obstacles *o, struct sch_demand *ret_demand)
{
	const struct sch_state *st = o->st;
	int64_t now = st->cluster->now_usec;
	struct search s = {
	    .o = o,
	    .t = {.st = st,
		  .arena = o->arena,
		  .cycle = o->cycle,
		  .search_steps = (uint64_t)MU_MAX(*o->steps_left / PARTS_OF_STEPS, SEARCH_STEPS_MIN),
		  .with_licenses = true,
		  .job = o->job,
		  .from_usec = now,
		  .until_usec = now + sch__least_length(o->job, o->part)}};
	struct sch_lic_ask *licenses;
	uint32_t license_count = sch__lic_parse(sch__text(sch__rare(o->job)->licenses), o->arena, &licenses);
	bool fits = false;

	s.t.pick = mu_arena_alloc(o->arena, (st->node_count + 1) * sizeof(s.t.pick[0]));
	sch__candidates_init(st, o->job, o->part, o->arena, &s.t.c);
	if (o->only && !s.t.c.request.code) {
		mu_bits_and(&s.t.c.request.nodes, o->only);
		s.t.c.request.code = suffice(&s, &s.t.c.request.nodes) ? 0 : MU_ENODECOUNT;
	}
	sch__overlay_init(&s.t.rooms, st, o->arena);
	sch__line_init(&s.t.line, &s.t.rooms, o->arena, &s.t.steps);
	sch__line_load_resvs(&s.t.line, INT64_MAX);
	s.t.released = *o->job;
	if (!o->job->priority)
		s.t.released.priority =
		    sch__priority_plain(st, o->job, sch__spec_open(o->job->spec, o->arena));
	s.t.rights = sch__best_rights(
	    o->cycle, o->job->het_offset ? sch__het_leader(st, o->job) : &s.t.released, o->part);
	join_components(&s);
	test_own_reservation(&s);
	for (uint32_t i = 0; i < license_count; i++)
		test_license(&s, &licenses[i]);
	if (s.t.c.request.code) {
		add_constraints(&s);
	} else if (s.t.other_count && !o->job->plan_start_usec &&
		   !fits_beside_components(&s, &s.t.c.request.nodes)) {
		sch__obstacle_add(o, MU__OBSTACLE_KIND__OBSTACLE_CONSTRAINTS, REASON_Resources, false);
	} else {
		test_in_service(&s);
		test_not_reserved(&s);
		/* What runs now says nothing about a reservation that is still to come. */
		fits = s.t.from_usec == now && test_not_busy(&s, ret_demand);
	}
	*o->steps_left -= (int64_t)s.t.steps + st->node_count * STEPS_PER_NODE;
	SCH_SET(o->wait, search_cut, o->wait->search_cut || s.t.is_cut);
	mu_bits_free(&s.t.all_nodes);
	mu_bits_free(&s.t.barred);
	mu_map_clear(&s.t.removed);
	sch__overlay_free(&s.t.rooms);
	sch__candidates_done(&s.t.c);
	return fits;
}
