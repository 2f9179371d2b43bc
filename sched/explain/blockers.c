/* sched/explain/blockers.c: see blockers.h. */
#include "sched/explain/blockers.h"

#include "sched/backfill/idle_gpus.h"
#include "sched/backfill/preview.h"
#include "sched/backfill/quota_preview.h"
#include "sched/backfill/responsive_plans.h"
#include "sched/backfill/victim_list.h"
#include "sched/job/preempt.h"
#include "sched/policy/borrowing.h"
#include "sched/record/intern.h"
#include "sched/select/choose.h"
#include "sched/select/filter.h"
#include "sched/select/gpu_types.h"
#include "sched/select/line_search.h"
#include "sched/select/veil.h"
#include "sched/state/array.h"
#include "sched/state/het_lookup.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"
#include "sched/state/room.h"

enum { STEPS_PER_SPAN = 4, STEPS_PER_ALLOCATION = 16, STEPS_PER_RIVAL = 30, STEPS_PER_TRIAL = 10 };

struct sch_view sch__trial_view(const struct sch_trial *t, enum sch_plans_seen plans, const char *licenses)
{
	const struct sch_job *job = t->job->priority ? t->job : &t->released;
	struct sch_view view = sch__view(t->st, job, t->c.request.need.part, t->c.resv);

	view.plans = plans;
	view.licenses = licenses;
	return view;
}

static uint32_t choose_among(struct sch_trial *t, const struct sch_view *job_view,
			     const struct sch_candidates *c, int64_t until_usec, const struct mu_bits *barred)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	MU_CLEANUP(sch__veil_off) struct sch_veil veil = {0};
	struct sch_view view = *job_view;
	struct sch_search search = {&c->request.need, &c->request.least, &nodes, &c->request.required, &view};

	mu_bits_copy(&nodes, &c->request.nodes);
	mu_bits_andnot(&nodes, barred);
	view.resv = c->resv;
	if (sch__resv_confines_gpus(t->st, c->resv)) {
		sch__veil_on(&veil, &t->rooms, t->arena, c->resv, t->from_usec, until_usec);
		view.cores_masked = true;
	}
	/* The timeline knows how many CPUs are free, but not which. */
	if (c->request.need.near && !c->request.need.careful &&
	    !sch__choose(&c->request.need, &t->rooms, &nodes, &c->request.required, NULL, &t->steps, t->pick))
		return 0;
	return sch__line_choose(&t->line, &search, t->from_usec, until_usec, t->pick);
}

/* What one component takes of one node during a trial. */
struct taken {
	struct taken *before;
	const struct sch_node *node;
	const Mu__AllocNode *row;
	bool exclusive;
	struct sch_line_end *ends; /* as they were */
};

static bool start_component(struct sch_trial *t, const struct sch_view *view, struct sch_component *m,
			    const struct mu_bits *barred, struct taken **last)
{
	const struct sch_need *need = &m->c.request.need;

	m->count = choose_among(t, view, &m->c, m->until_usec, barred);
	m->pick = mu_arena_dup(t->arena, t->pick, (m->count + 1) * sizeof(*m->pick));
	for (const struct sch_pick *p = m->pick; p < m->pick + m->count; p++) {
		struct sch_room *room = sch__overlay_own(&t->rooms, p->node, t->arena);
		struct sch_pick fit = sch__fit(need, p->node, room);

		if (!sch__pick_fits(need, p, &fit))
			return false;
		struct taken now = {*last, p->node, sch__cut(need, p, room, t->arena), need->exclusive,
				    sch__line_own_ends(&t->line, p->node)};

		*last = mu_arena_dup(t->arena, &now, sizeof(now));
		sch__room_take_row(room, p->node, now.row, now.exclusive);
		sch__line_ends(&t->line, p->node, m->job, need->part, now.row, now.exclusive, m->until_usec);
		t->steps += STEPS_PER_ALLOCATION;
	}
	return m->count > 0;
}

void sch__required_after(const struct sch_trial *t, uint32_t k, struct mu_bits *ret)
{
	while (++k < t->other_count)
		mu_bits_or(ret, &t->others[k].c.request.required);
	mu_bits_or(ret, &t->c.request.required);
}

/* Places the other components, and then the job. */
static uint32_t choose_nodes(struct sch_trial *t, const struct sch_view *view)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits barred = {0};
	struct taken *last = NULL;
	bool fits = true;

	t->steps += STEPS_PER_TRIAL + t->st->node_count / 8;
	mu_bits_copy(&barred, &t->barred);
	for (uint32_t k = 0; k < t->other_count && fits; k++) {
		MU_CLEANUP(mu_bits_free) struct mu_bits avoided = {0};

		mu_bits_copy(&avoided, &barred);
		if (t->apart)
			sch__required_after(t, k, &avoided);
		fits = start_component(t, view, &t->others[k], &avoided, &last);
		for (uint32_t i = 0; t->apart && i < t->others[k].count; i++)
			mu_bits_set(&barred, t->others[k].pick[i].node->rank);
	}
	uint32_t count = fits ? choose_among(t, view, &t->c, t->until_usec, &barred) : 0;

	for (; last; last = last->before) {
		sch__room_give_row(sch__overlay_own(&t->rooms, last->node, t->arena), last->node, last->row,
				   last->exclusive);
		t->line.ends[last->node->rank] = last->ends;
	}
	return count;
}

uint32_t sch__trial_fit(struct sch_trial *t)
{
	struct sch_view view = sch__trial_view(t, SCH_SEE_NOTHING, NULL);

	return choose_nodes(t, &view);
}

/* ---- running jobs ---- */

static void set_allocation_removed(struct sch_trial *t, const struct sch_job *j, const struct sch_alloc *a,
				   bool removed)
{
	if (a->released || !a->node)
		return;
	struct sch_room *room = sch__overlay_own(&t->rooms, a->node, t->arena);

	if (removed)
		sch__room_give(room, a->node, a, a->node->room.exclusive);
	else
		sch__room_take(room, a->node, a, a->node->room.exclusive);
	sch__line_lift(&t->line, a->node, j, removed);
	t->steps += STEPS_PER_SPAN;
}

static void set_removed(struct sch_trial *t, struct sch_job *j, bool removed)
{
	if (removed == (mu_map_get_u64(&t->removed, j->id) != NULL))
		return;
	if (removed)
		mu_map_put_u64(&t->removed, j->id, j);
	else
		mu_map_del_u64(&t->removed, j->id);
	for (uint32_t i = 0; i < j->run->alloc_count; i++)
		set_allocation_removed(t, j, &j->run->alloc[i], removed);
	for (uint32_t i = 0; i < j->run->left_count; i++)
		set_allocation_removed(t, j, &j->run->left[i], removed);
}

void sch__trial_remove(struct sch_trial *t, struct sch_job *j)
{
	set_removed(t, j, true);
	for (struct sch_line_lic *l = sch__rare(j)->licenses ? t->line.lic : NULL; l; l = l->next)
		if (l->job == j && !l->plan)
			l->until_usec = 0;
}

static void remove_first(struct sch_trial *t, struct sch_job **jobs, size_t count, size_t first)
{
	for (size_t i = 0; i < count; i++)
		set_removed(t, jobs[i], i < first);
}

static void add_holders(const struct sch_trial *t, const struct sch_node *n, struct mu_map *ret)
{
	for (uint32_t i = 0; i < n->hold_count; i++)
		if (!mu_map_get_u64(&t->removed, n->hold[i].job->id))
			mu_map_put_u64(ret, n->hold[i].job->id, n->hold[i].job);
}

/* Puts back each of the removed JOBS beside which the job still fits, the last first. Whole ranges are tried before
 * their halves, so a few blockers among n jobs cost O(log n) trials each. */
static void put_back_harmless(struct sch_trial *t, struct sch_job **jobs, size_t count)
{
	uint64_t until_steps = t->steps + t->search_steps;

	for (size_t size = count; count && t->steps < until_steps;) {
		size = size < count ? size : count;
		remove_first(t, jobs + count - size, size, 0);
		if (sch__trial_fit(t)) {
			count -= size;
			size *= 2;
			continue;
		}
		remove_first(t, jobs + count - size, size, size);
		if (size == 1)
			count--;
		else
			size /= 2;
	}
	t->is_cut = t->is_cut || count > 0;
}

static bool find_on(struct sch_trial *t, const struct mu_bits *nodes, struct mu_map *ret)
{
	MU_CLEANUP(mu_map_clear) struct mu_map holders = {0};

	for (uint32_t r = mu_bits_next(nodes, 0); r != UINT32_MAX; r = mu_bits_next(nodes, r + 1))
		add_holders(t, t->st->by_rank[r], &holders);
	struct sch_job **jobs = sch__by_release_time(&holders, t->arena);

	remove_first(t, jobs, holders.count, holders.count);
	if (!sch__trial_fit(t)) {
		remove_first(t, jobs, holders.count, 0);
		return false;
	}
	put_back_harmless(t, jobs, holders.count);
	for (size_t i = 0; i < holders.count; i++)
		if (mu_map_get_u64(&t->removed, jobs[i]->id)) {
			sch__trial_remove(t, jobs[i]);
			mu_map_put_u64(ret, jobs[i]->id, jobs[i]);
		}
	return true;
}

/* A suspension frees only CPUs, so it counts only where nothing else is needed. */
static bool is_of_use(const struct sch_trial *t, const struct sch_victim *v)
{
	const struct sch_shape *shape = t->job->shape;
	bool only_cpus = !t->c.request.need.memory && !shape->ask_count && !shape->task_ask_count &&
			 !shape->job_gpus && !shape->total_count;

	if (v->reclaims)
		return sch__overdraft(t->cycle->ledger, &t->rights.standing, v->load) == 0;
	return v->how != SCH_PREEMPT_SUSPEND || (only_cpus && !sch__preempt_exempt(t->st, v->job));
}

static void add_victims(const struct sch_trial *t, enum sch_victim_kind kind, struct mu_map *ret)
{
	const struct sch_victim_list *list =
	    sch__victim_list(t->cycle, &t->released, t->c.request.need.part, kind);

	for (uint32_t i = 0; list && i < list->count; i++) {
		const struct sch_victim *v = &list->v[i];

		if (!sch__victim_holds_any(v, &t->all_nodes) || !is_of_use(t, v))
			continue;
		for (const struct sch_held *held = v->held; held < v->held + v->held_count; held++)
			if (!mu_map_get_u64(&t->removed, held->job->id))
				mu_map_put_u64(ret, held->job->id, held->job);
	}
}

/* Takes out the jobs that its rights let it preempt or reclaim now, since it does not wait for their end. If it then fits,
 * something else has kept the scheduler from taking them, and they stay. */
static void remove_victims(struct sch_trial *t)
{
	MU_CLEANUP(mu_map_clear) struct mu_map victims = {0};
	bool reclaims = sch__reclaims(t->rights.victims);

	if (reclaims)
		add_victims(t, SCH_BORROWING_JOBS, &victims);
	if (sch__has_preemption(t->st) && !sch__rare(t->job)->resv_want)
		add_victims(t, SCH_LOWER_JOBS, &victims);
	struct sch_job **jobs = sch__by_release_time(&victims, t->arena);
	bool was_free_to =
	    t->job->reason == REASON_Resources || (reclaims && t->job->reason == REASON_Priority);

	remove_first(t, jobs, victims.count, victims.count);
	if (was_free_to && victims.count && sch__trial_fit(t))
		remove_first(t, jobs, victims.count, 0);
}

bool sch__running_blockers(struct sch_trial *t, struct mu_map *ret)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits planned = {0};

	if (sch__trial_fit(t))
		return true;
	size_t removed = t->removed.count;

	if (t->rights.victims && !t->job->plan_claim)
		remove_victims(t);
	/* A plan does not count on preemption. */
	for (uint32_t k = 0; k <= t->other_count && t->removed.count == removed; k++) {
		const struct sch_job *j = k < t->other_count ? t->others[k].job : t->job;
		uint32_t count = j->plan_start_usec ? sch__plan_picks(t->st, j, t->arena, t->pick) : 0;

		for (uint32_t i = 0; i < count; i++)
			mu_bits_set(&planned, t->pick[i].node->rank);
	}
	/* A job elsewhere in a block can have all of that block to itself. */
	return find_on(t, &planned, ret) || find_on(t, &t->all_nodes, ret) ||
	       (t->c.request.need.blocks_guarded && find_on(t, &t->st->usable, ret));
}

/* ---- pending jobs ---- */

/* One component of a pending job. */
struct rival {
	const struct sch_job *job;
	struct sch_candidates c;
	const struct sch_cached_plan *plans; /* NULL: none */
	int64_t length_usec;
	bool ahead, feasible;
	bool goes_first; /* it is within a quota, and so starts whatever is planned */
};

struct contest {
	struct sch_trial *t;
	const struct sch_job *const *jobs;
	size_t ahead;
	struct mu_map present; /* struct rival, by index in JOBS and component */
	struct mu_map known;   /* the same for all that were ever present */
	uint32_t
	    *waiting; /* by index of the partition: the rivals that have not started so far in this trial */
	uint64_t until_steps;
};

static struct rival *rival_new(struct sch_trial *t, const struct sch_job *j, const struct sch_part *part)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits up = {0};
	struct rival *r = mu_arena_alloc(t->arena, sizeof(*r));

	r->job = j;
	r->length_usec = sch__length(sch__job_limit_in(j, part));
	r->goes_first = !j->het_offset && sch__best_rights(t->cycle, j, part).goes_first;
	sch__candidates_init(t->st, j, part, t->arena, &r->c);
	mu_bits_copy(&up, &t->st->usable);
	mu_bits_or(&up, &t->all_nodes);
	mu_bits_and(&r->c.request.nodes, &up);
	r->feasible = !r->c.request.code && !sch__feasible(t->st, &r->c.request.need, part,
							   &r->c.request.nodes, &r->c.request.required);
	if (j->plan_start_usec && r->feasible && sch__waits(t->st, j) && !t->replanned)
		r->plans = sch__cached_plans(t->st, j, t->arena);
	t->steps += t->st->node_count / 8 + STEPS_PER_RIVAL;
	return r;
}

static void set_present(struct contest *c, const struct sch_job *leader, size_t index, bool present)
{
	for (uint32_t k = 0; k < sch__het_size(leader); k++) {
		const struct sch_job *j = sch__het_part(c->t->st, leader, k);
		const struct sch_part *part = j ? sch__plan_part(c->t->st, j) : NULL;
		uint64_t key = (uint64_t)index << 32 | k;
		struct rival *r = mu_map_get_u64(&c->known, key);

		if (!r && part) {
			r = rival_new(c->t, j, part);
			r->ahead = index < c->ahead;
			mu_map_put_u64(&c->known, key, r);
		}
		if (r && present)
			mu_map_put_u64(&c->present, key, r);
		else
			mu_map_del_u64(&c->present, key);
	}
}

static void clear_plans(struct sch_trial *t)
{
	sch__line_clear_plans(&t->line);
	mu_bits_free(&t->started);
}

static struct sch_plan *add_plan(struct sch_trial *t, const struct rival *r, int64_t usec,
				 const struct sch_pick *pick, uint32_t count, bool claim)
{
	bool starts = usec == t->from_usec;
	/* Without backfill, a plan keeps only licenses from others. */
	bool keeps_nodes = starts || t->st->config.backfill || claim;
	struct sch_plan_draft draft = {r->job, &r->c.request.need,	usec,  r->length_usec,
				       pick,   keeps_nodes ? count : 0, claim, .starts_now = starts};

	for (uint32_t i = 0; starts && i < count; i++)
		mu_bits_set(&t->started, pick[i].node->rank);
	t->steps += (uint64_t)count * STEPS_PER_SPAN;
	return sch__line_plan(&t->line, &draft);
}

static struct sch_view view_of(const struct sch_trial *t, const struct rival *r)
{
	struct sch_view view = sch__view(t->st, r->job, r->c.request.need.part, r->c.resv);

	view.own = SCH_OWN_ALL; /* Its earlier tasks and components count. */
	return view;
}

/* Packing prefers nodes that are in use, which it reads from the rooms and not from the timeline. */
static void count_started(struct sch_trial *t, int sign)
{
	for (uint32_t n = mu_bits_next(&t->started, 0); n != UINT32_MAX;
	     n = mu_bits_next(&t->started, n + 1), t->steps++)
		sch__overlay_own(&t->rooms, t->st->by_rank[n], t->arena)->jobs += (uint32_t)sign;
}

static bool start_now(struct sch_trial *t, const struct rival *r)
{
	struct sch_view view = view_of(t, r);
	struct sch_need need = r->c.request.need;
	struct sch_search search = {&need, &r->c.request.least, &r->c.request.nodes, &r->c.request.required,
				    &view};

	if (r->goes_first)
		view.plans = SCH_SEE_CLAIMS;
	need.packing = !t->st->config.first_fit && sch__since(t->st, SCH_LEVEL_TASK_LAYOUT);
	count_started(t, 1);
	uint32_t count =
	    sch__line_choose(&t->line, &search, t->from_usec, t->from_usec + r->length_usec, t->pick);

	count_started(t, -1);
	if (count)
		add_plan(t, r, t->from_usec, t->pick, count, r->goes_first);
	return count > 0;
}

/* Nodes that are out of service count too, if the job of the trial waits for them. */
static bool plan_before(struct sch_trial *t, const struct rival *r, int64_t before_usec)
{
	const struct sch_request *request = &r->c.request;
	struct sch_view view = view_of(t, r);
	struct sch_search search = {&request->need, &request->least, &request->nodes, &request->required,
				    &view};
	struct sch_start_range range = {t->from_usec + 1, before_usec, r->length_usec};
	uint32_t count;

	sch__line_forget(&t->line);
	int64_t at = sch__line_earliest(&t->line, &search, &range, t->pick, &count);

	if (at)
		add_plan(t, r, at, t->pick, count, r->job->plan_claim);
	return at != 0;
}

static void place_as_planned(struct sch_trial *t, const struct rival *r, const struct sch_cached_plan *plan)
{
	int64_t usec = plan->start_usec > t->from_usec ? plan->start_usec : t->from_usec + 1;
	struct sch_plan *placed = add_plan(t, r, usec, plan->pick, plan->count, plan->claim);

	if (plan == r->plans)
		sch__mark_if_firm(t->st, placed);
}

/* Without backfill, a job that waits for nodes stops the queue, unless it waits for licenses or reserved nodes. */
static bool stops_queue(struct sch_trial *t, const struct rival *r)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits open = {0};
	int64_t until = t->from_usec + r->length_usec;

	struct sch_view view = view_of(t, r);

	mu_bits_copy(&open, &r->c.request.nodes);
	for (uint32_t n = 0; n < t->st->node_count; n++)
		for (const struct sch_line_span *s = t->line.spans[n]; s; s = s->next)
			if (s->resv && !s->resv->part_count && s->from_usec < until &&
			    sch__line_sees(&view, s, t->st->by_rank[n]))
				mu_bits_clear(&open, n);
	return sch__line_licences(&t->line, &view, t->from_usec, until) &&
	       !sch__feasible(t->st, &r->c.request.need, r->c.request.need.part, &open,
			      &r->c.request.required);
}

/* Whether backfill would plan for R, which cannot start. */
static bool gets_plan(const struct contest *c, const struct rival *r)
{
	const struct sch_state *st = c->t->st;
	uint32_t part = 0;

	if (!st->accounts.policy.responsive || sch__rare(r->job)->resv_want)
		return r->job->plan_start_usec || r->job->reason != REASON_Priority;
	while (st->part[part] != r->c.request.need.part)
		part++;
	return c->waiting[part]++ < sch__responsive_depth(st) ||
	       sch__clearly_outranks_some(st, r->job, st->part[part]);
}

/* Starts or plans R as the next cycle would. False if it stops the queue. */
static bool place_earliest(const struct contest *c, struct rival *r)
{
	struct sch_trial *t = c->t;
	const struct sch_job *j = r->job;
	uint32_t tasks = sch__job_size(j);
	const struct sch_cached_plan *plan = r->plans;

	sch__line_unplan_job(&t->line, j);
	if (j->array && j->array->throttle > j->array->active &&
	    j->array->throttle - j->array->active < tasks)
		tasks = j->array->throttle - j->array->active;
	while (tasks && t->steps < c->until_steps && start_now(t, r))
		tasks--;
	if (!tasks)
		return true;
	if (!t->st->config.backfill && stops_queue(t, r))
		return false;
	if (t->st->config.backfill && !gets_plan(c, r))
		return true;
	bool plans_tasks = t->st->config.backfill && sch__since(t->st, SCH_LEVEL_PLANS);
	uint32_t most = plans_tasks && t->st->config.bf_max_array ? t->st->config.bf_max_array : 1;

	for (uint32_t i = 0; i < tasks && i < most && (i == 0 || gets_plan(c, r)); i++) {
		if (!plan_before(t, r, plan ? plan->start_usec : t->until_usec)) {
			if (!plan)
				break;
			place_as_planned(t, r, plan);
		}
		plan = plan ? plan->next : NULL;
	}
	return true;
}

/* Whether the job starts in a cycle with the rivals that are present. */
static bool job_starts(const struct contest *c)
{
	struct sch_trial *t = c->t;
	uint64_t key = 0;

	clear_plans(t);
	memset(c->waiting, 0, t->st->part_count * sizeof(*c->waiting));
	for (struct rival *r = mu_map_next_u64(&c->present, 0, &key); r;
	     r = mu_map_next_u64(&c->present, key + 1, &key), t->steps++)
		for (const struct sch_cached_plan *plan = r->plans; plan; plan = plan->next)
			place_as_planned(t, r, plan);
	for (struct rival *r = mu_map_next_u64(&c->present, 0, &key); r;
	     r = mu_map_next_u64(&c->present, key + 1, &key))
		if (r->ahead && r->feasible && !(r->job->het_count && r->plans) && !place_earliest(c, r))
			return false;
	/* A job that enters the queue passes the plans of the jobs behind it. */
	bool is_new = !sch__waits(t->st, t->job) || t->job->reason == REASON_None;
	struct sch_view view =
	    sch__trial_view(t, is_new ? SCH_SEE_AHEAD : SCH_SEE_UNLESS_OUTRANKED,
			    t->with_licenses ? sch__text(sch__rare(t->job)->licenses) : NULL);

	if (t->rights.goes_first)
		view.plans = SCH_SEE_CLAIMS;
	return choose_nodes(t, &view) > 0;
}

/* Lets in each absent job beside which the job still starts, those behind it first. True if there was one. */
static bool admit_harmless(struct contest *c, bool *harmless, size_t count)
{
	bool any = false;

	for (size_t n = 0; n < count && c->t->steps < c->until_steps; n++) {
		size_t i = (n + c->ahead) % count;

		if (harmless[i])
			continue;
		set_present(c, c->jobs[i], i, true);
		harmless[i] = job_starts(c);
		set_present(c, c->jobs[i], i, harmless[i]);
		any = any || harmless[i];
	}
	return any;
}

struct sch_job_list sch__pending_blockers(struct sch_trial *t, const struct sch_job *const *jobs,
					  size_t count, size_t ahead)
{
	struct contest c = {.t = t, .jobs = jobs, .ahead = ahead, .until_steps = t->steps + t->search_steps};
	bool *harmless = mu_arena_alloc(t->arena, count + 1);
	struct sch_job_list list = {0};
	uint64_t key = 0;

	c.waiting = mu_arena_alloc(t->arena, t->st->part_count * sizeof(*c.waiting));
	set_present(&c, t->job, count, true); /* Others may have to respect its own plan. */
	/* Mostly all jobs behind it are harmless, which one trial shows. */
	for (size_t i = ahead; i < count; i++)
		set_present(&c, jobs[i], i, true);
	bool starts = job_starts(&c);

	for (size_t i = ahead; i < count; i++) {
		harmless[i] = starts;
		set_present(&c, jobs[i], i, starts);
	}
	/* A job that was let in can move another out of the way. */
	while (admit_harmless(&c, harmless, count))
		;
	t->is_cut = t->is_cut || t->steps >= c.until_steps;
	for (size_t i = 0; i < count; i++)
		if (!harmless[i] && (i < ahead || t->steps < c.until_steps))
			sch__job_list_append(&list, jobs[i], t->arena);
	for (struct rival *r = mu_map_next_u64(&c.known, 0, &key); r;
	     r = mu_map_next_u64(&c.known, key + 1, &key))
		sch__candidates_done(&r->c);
	clear_plans(t);
	mu_map_clear(&c.known);
	mu_map_clear(&c.present);
	return list;
}

static Mu__ReclaimBar reclaim_bar(struct sch_ledger *ledger, const struct sch_job_standing *standing,
				  const struct sch_job *running)
{
	struct sch_quota_load load;

	sch__running_load(ledger, running, &load);
	if (!load.leaf && !(load.home && (load.gpu_parts || !load.home->guarantees)))
		return MU__RECLAIM_BAR__RECLAIM_WITHOUT_QUOTA;
	if (load.pinned)
		return MU__RECLAIM_BAR__RECLAIM_REFUSES;
	bool is_own = sch__holder_is_below(load.leaf ? load.leaf : load.home, standing->holder);

	if (is_own && standing->kind == SCH_WITHIN_OWN_QUOTA)
		return MU__RECLAIM_BAR__RECLAIM_OWN_ACCOUNT;
	if (sch__overdraft(ledger, standing, &load) != SCH_NOT_BORROWED)
		return MU__RECLAIM_BAR__RECLAIM_TOO_MUCH;
	return is_own ? MU__RECLAIM_BAR__RECLAIM_OWN_ACCOUNT : MU__RECLAIM_BAR__RECLAIM_NOT_BORROWED;
}

uint32_t sch__reclaim_bars(struct sch_ledger *ledger, const struct sch_job_standing *standing,
			   const struct mu_map *blockers)
{
	uint32_t bars = 0;
	uint64_t id = 0;

	for (const struct sch_job *job; (job = mu_map_next_u64(blockers, id + 1, &id));)
		if (job->state == JOB_RUNNING && !job->run->preempt_end_usec && !job->run->reclaim.due_usec)
			bars |= reclaim_bar(ledger, standing, job);
	return bars;
}
