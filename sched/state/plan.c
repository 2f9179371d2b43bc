/* sched/state/plan.c: planned starts of waiting jobs as State keeps them: a moment, nodes, tasks on each. They are
 * what one pass promises to the next. */

#include "proto/base/min_max.h"
#include "proto/config/keys.h"
#include "proto/value/hostlist.h"
#include "sched/state/fairshare.h"
#include "sched/state/het_lookup.h"
#include "sched/record/intern.h"
#include "sched/record/job_rare.h"
#include "sched/record/timeline_cache.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"
#include "sched/state/recent_changes.h"

#define OPEN_ENDED_USEC (SCH_NO_LIMIT_SEC / 2 * SCH_USEC)
#define REVIEW_USEC (60 * SCH_USEC)
#define OVERDUE_PERIOD_MIN_USEC (60 * SCH_USEC)

int64_t sch__counted_from(int64_t planned_usec, int64_t now_usec)
{
	bool due = planned_usec > 0 && planned_usec <= now_usec;
	return due && now_usec - planned_usec <= SCH_PLAN_GRACE_USEC ? planned_usec : now_usec;
}

int64_t sch__span(int64_t limit_sec)
{
	return limit_sec < 0 ? SCH_NO_LIMIT_SEC * SCH_USEC : limit_sec ? limit_sec * SCH_USEC : 1;
}

/* Without a limit a job could run past whatever is planned behind jobs without a limit. */
int64_t sch__length(int64_t limit_sec)
{
	return limit_sec < 0 ? 2 * SCH_NO_LIMIT_SEC * SCH_USEC : sch__span(limit_sec);
}

bool sch__is_open_ended(const struct sch_state *st, int64_t at_usec)
{
	return sch__since(st, SCH_LEVEL_OPEN_ENDED_PLANS) && at_usec - st->cluster->now_usec > OPEN_ENDED_USEC;
}

int64_t sch__binding_usec(const struct sch_state *st, const struct sch_job *j)
{
	int64_t step = MU_MAX(st->config.bf_resolution_usec, SCH_USEC);
	int64_t eligible = MU_MIN(sch__het_leader(st, j)->eligible_usec, st->cluster->now_usec);

	return (eligible + st->config.bf_window_usec + step - 1) / step * step;
}

bool sch__plan_binds(const struct sch_state *st, const struct sch_job *j, int64_t start_usec)
{
	if (!sch__is_open_ended(st, start_usec))
		return true;
	return sch__since(st, SCH_LEVEL_AGED_PLANS) && sch__binding_usec(st, j) <= st->cluster->now_usec;
}

uint32_t sch__tier(const struct sch_part *p)
{
	return p->row->conf->has_priority_tier ? p->row->conf->priority_tier : 1;
}

int64_t sch__job_limit_in(const struct sch_job *j, const struct sch_part *p)
{
	const Mu__PartitionConf *c = p->row->conf;
	if (j->limit_given)
		return j->time_limit_sec;
	return c->has_default_time_sec ? c->default_time_sec : c->has_max_time_sec ? c->max_time_sec : -1;
}

bool sch__job_limit_may(const struct sch_job *j, const struct sch_part *p, int64_t limit_sec)
{
	int64_t own = sch__job_limit_in(j, p);
	return sch__rare(j)->time_min_sec > 0 && limit_sec >= sch__rare(j)->time_min_sec && (own < 0 || limit_sec < own);
}

int64_t sch__shortest_limit_sec(const struct sch_job *j, const struct sch_part *p)
{
	int64_t least_sec = sch__rare(j)->time_min_sec;

	return least_sec && sch__job_limit_may(j, p, least_sec) ? least_sec : sch__job_limit_in(j, p);
}

int64_t sch__claim_length(const struct sch_state *st, const struct sch_job *j, const struct sch_part *p)
{
	int64_t least_sec = sch__rare(j)->time_min_sec;
	bool may_be_shorter = st->accounts.quotas && st->config.backfill && !j->het_count &&
			      sch__job_limit_may(j, p, least_sec);

	return sch__length(may_be_shorter ? least_sec : sch__job_limit_in(j, p));
}

static void numbers_set(struct sch_state *st, uint32_t **v, uint32_t *n, const uint32_t *from, size_t count)
{
	if (*n)
		sch__free(st, *v, *n * sizeof((*v)[0]));
	*v = NULL;
	*n = 0;
	if (!count || count > SCH_NODES_MAX)
		return;
	*v = sch__alloc(st, count * sizeof((*v)[0]));
	memcpy(*v, from, count * sizeof((*v)[0]));
	*n = (uint32_t)count;
}

void sch__plan_set_gpus(struct sch_state *st, struct sch_job *j, const uint32_t *gpu_set, size_t count)
{
	if (!j->rare && !count)
		return;
	struct sch_job_rare *rare = sch__rare_own(st, j);
	numbers_set(st, &rare->plan_gpu_set, &rare->plan_gpu_set_count, gpu_set, j->plan_start_usec ? count : 0);
}

void sch__plan_set_detail(struct sch_state *st, struct sch_job *j, const Mu__PlanDetail *detail)
{
	if (sch__rare(j)->plan_detail) {
		mu__plan_detail__free_unpacked(j->rare->plan_detail, NULL);
		j->rare->plan_detail = NULL;
	}
	if (detail && j->plan_start_usec > 0 && (detail->partition || detail->n_later || detail->n_gres_total))
		sch__rare_own(st, j)->plan_detail = sch__copy_message(&detail->base);
}

void sch__plan_set(struct sch_state *st, struct sch_job *j, int64_t start_usec, const char *nodes,
		   const uint32_t *tasks, size_t count, const uint32_t *gpus, size_t gpu_count)
{
	uint8_t key[12];
	if (j->plan_start_usec > 0) {
		sch__pair_key(key, j->plan_start_usec, j->id);
		mu_map_del(&st->plan_starts, key, sizeof(key));
	}
	if (j->rare || (nodes && *nodes) || count || gpu_count) {
		struct sch_job_rare *rare = sch__rare_own(st, j);
		numbers_set(st, &rare->plan_tasks, &rare->plan_task_count, tasks, count);
		numbers_set(st, &rare->plan_gpus, &rare->plan_gpu_count, gpus, gpu_count);
		sch__str_set(st, &rare->plan_nodes, nodes);
	}
	sch__plan_set_gpus(st, j, NULL, 0);
	sch__plan_set_detail(st, j, NULL);
	sch__timeline_cache_drop_plans(st, j);
	j->plan_start_usec = start_usec;
	j->plan_claim = false;
	if (start_usec <= 0) {
		mu_map_del_u64(&st->plans, j->id);
		return;
	}
	sch__pair_key(key, start_usec, j->id);
	mu_map_put(&st->plan_starts, key, sizeof(key), j);
	mu_map_put_u64(&st->plans, j->id, j);
}

void sch__note_plan_change(struct sch_state *st, const struct sch_job *j)
{
	if (!j->plan_start_usec || !sch__rows_list_changes(st))
		return;
	sch__note_job_change(st, j);
	for (uint32_t i = 0; i < sch__plan_count(j); i++) {
		Mu__TaskPlan plan = sch__task_plan(j, i);
		struct sch_pick *pick = NULL;
		uint32_t count = sch__task_plan_picks(st, &plan, &st->scratch->event, &pick);

		for (uint32_t k = 0; k < count; k++)
			sch__note_node_change(st, plan.claim ? SCH_CHANGED_RUNS : SCH_CHANGED_PLANS, pick[k].node);
	}
}

void sch__plan_clear(struct sch_state *st, struct sch_job *j)
{
	sch__note_plan_change(st, j);
	if (j->plan_start_usec || sch__rare(j)->plan_nodes || sch__rare(j)->plan_task_count)
		sch__plan_set(st, j, 0, NULL, NULL, 0, NULL, 0);
}

void sch__plan_advance(struct sch_state *st, struct sch_job *j)
{
	Mu__PlanDetail *old = sch__rare(j)->plan_detail;

	if (!old || !old->n_later || old->later[0]->start_usec <= 0) {
		sch__plan_clear(st, j);
		return;
	}
	const Mu__TaskPlan *next = old->later[0];
	Mu__PlanDetail rest = *old;

	rest.later++;
	rest.n_later--;
	rest.gres_total = next->gres_total;
	rest.n_gres_total = next->n_gres_total;
	j->rare->plan_detail = NULL;
	sch__plan_set(st, j, next->start_usec, next->nodes, next->tasks, next->n_tasks, next->gpus, next->n_gpus);
	sch__plan_set_gpus(st, j, next->gpu_set, next->n_gpu_set);
	sch__plan_set_detail(st, j, &rest);
	j->plan_claim = next->claim;
	mu__plan_detail__free_unpacked(old, NULL);
}

uint32_t sch__plan_count(const struct sch_job *j)
{
	if (j->plan_start_usec <= 0)
		return 0;
	return 1 + (sch__rare(j)->plan_detail ? (uint32_t)sch__rare(j)->plan_detail->n_later : 0);
}

Mu__TaskPlan sch__task_plan(const struct sch_job *j, uint32_t index)
{
	const Mu__PlanDetail *detail = sch__rare(j)->plan_detail;

	if (index)
		return *detail->later[index - 1];
	return (Mu__TaskPlan){.start_usec = j->plan_start_usec,
			      .claim = j->plan_claim,
			      .nodes = (char *)sch__text(sch__rare(j)->plan_nodes),
			      .tasks = sch__rare(j)->plan_tasks,
			      .n_tasks = sch__rare(j)->plan_task_count,
			      .gpus = sch__rare(j)->plan_gpus,
			      .n_gpus = sch__rare(j)->plan_gpu_count,
			      .gres_total = detail ? detail->gres_total : NULL,
			      .n_gres_total = detail ? detail->n_gres_total : 0,
			      .gpu_set = sch__rare(j)->plan_gpu_set,
			      .n_gpu_set = sch__rare(j)->plan_gpu_set_count};
}

const struct sch_part *sch__plan_part(const struct sch_state *st, const struct sch_job *j)
{
	const char *name = sch__rare(j)->plan_detail ? sch__rare(j)->plan_detail->partition : NULL;

	for (uint32_t i = 0; name && i < j->shape->part_count; i++)
		if (sch__same(name, j->shape->part[i]->text) && sch__part(st, name))
			return sch__part(st, name);
	return sch__first_part(st, j);
}

/* ---- plans whose moment has come ---- */

int64_t sch__plan_end(const struct sch_state *st, int64_t start_usec, int64_t length_usec, int64_t after_usec)
{
	int64_t period = MU_MAX(length_usec, sch__since(st, SCH_LEVEL_OVERDUE_PLANS) ? OVERDUE_PERIOD_MIN_USEC : 1);

	if (start_usec + length_usec > after_usec)
		return start_usec + length_usec;
	return after_usec + period - (after_usec - start_usec) % period;
}

/* The first moment of MAP after SINCE; INT64_MAX: none. */
static int64_t first_after(const struct mu_map *map, int64_t since)
{
	uint8_t from[12];
	const uint8_t *key = NULL;
	size_t len = 0;
	sch__pair_key(from, since, UINT32_MAX);
	return mu_map_seek(map, from, sizeof(from), 1, &key, &len) ? (int64_t)mu_get_be64(key) : INT64_MAX;
}

/* The next moment after SINCE (as of NOW) at which a plan that is overdue, or what lies beside it on the
 * line, is seen otherwise; the line moves what is past its time to one microsecond after now, so a moment
 * counts that much before it comes. INT64_MAX: none. */
static int64_t next_turn(const struct sch_state *st, int64_t since, int64_t now)
{
	const uint8_t *key = NULL;
	size_t len = 0;
	int64_t first = first_after(&st->plan_starts, since + 1), end = first_after(&st->running, since + 1);
	first = end < first ? end : first;
	for (const struct sch_job *j = mu_map_seek(&st->plan_starts, NULL, 0, 0, &key, &len);
	     j && j->plan_start_usec <= now; j = mu_map_seek(&st->plan_starts, key, len, 1, &key, &len)) {
		const struct sch_part *p = sch__plan_part(st, j);
		int64_t limit = p ? sch__job_limit_in(j, p) : 0,
			until = sch__plan_end(st, j->plan_start_usec, sch__length(limit), since + 1);
		if (p && until < first)
			first = until;
		until = j->plan_start_usec + sch__length(sch__rare(j)->time_min_sec);
		if (p && sch__job_limit_may(j, p, sch__rare(j)->time_min_sec) && until > since + 1 && until < first)
			first = until;
	}
	return first == INT64_MAX ? first : first - 1;
}

static bool any_overdue(const struct sch_state *st, int64_t now)
{
	return first_after(&st->plan_starts, 0) <= now;
}

/* While some job may be reaching bf_min_age_reserve, a cycle is due several times in that span. Returns the next such
 * moment after SINCE; INT64_MAX: none. A job becomes eligible no later than LIMITS_USEC, the last time that a cycle was
 * asked for. */
static int64_t next_age_check(const struct sch_state *st, int64_t since)
{
	enum { CHECKS_PER_AGE = 8 };
	const Mu__Config *config = sch__conf(st);
	int64_t age_sec = config->plan_options ? mu_conf_SchedulerParameters_bf_min_age_reserve(config) : 0;
	int64_t period = (age_sec / CHECKS_PER_AGE + 1) * SCH_USEC;

	if (!age_sec || since >= st->cluster->limits_usec + age_sec * SCH_USEC)
		return INT64_MAX;
	for (uint32_t i = 0; i < st->part_count; i++)
		if (st->part[i]->queue.count)
			return (since / period + 1) * period;
	return INT64_MAX;
}

/* The next moment after SINCE at which an open-ended plan begins to bind; INT64_MAX: none. */
static int64_t next_binding(const struct sch_state *st, int64_t since)
{
	uint8_t from[12];
	const uint8_t *key = from;
	size_t len = sizeof(from);
	int64_t first = INT64_MAX;

	if (!sch__since(st, SCH_LEVEL_AGED_PLANS))
		return first;
	sch__pair_key(from, st->cluster->now_usec + OPEN_ENDED_USEC, UINT32_MAX);
	for (const struct sch_job *j; (j = mu_map_seek(&st->plan_starts, key, len, 1, &key, &len));) {
		int64_t at = sch__binding_usec(st, j);

		if (at > since)
			first = MU_MIN(first, at);
	}
	return first;
}

/* The clock alone brings jobs into the backfill window, and their time limits into plans and reservations. That can change
 * what starts, at moments that only a cycle could tell. */
static bool is_review_due(const struct sch_state *st, int64_t before_usec)
{
	int64_t now = st->cluster->now_usec;

	return sch__since(st, SCH_LEVEL_BUILTIN_REVIEW) && st->pending && now / REVIEW_USEC != before_usec / REVIEW_USEC &&
	       now - st->cluster->limits_usec >= REVIEW_USEC;
}

void sch__plans_time(struct sch_state *st, int64_t before_usec)
{
	int64_t now = st->cluster->now_usec;
	if (now > before_usec && any_overdue(st, now) && next_turn(st, before_usec, now) <= now)
		sch__wake(st);
	if (now > before_usec && next_binding(st, before_usec) <= now)
		sch__wake(st);
	if (next_age_check(st, before_usec) <= now) /* sch__wake would prolong the checks. */
		st->wake_pos = st->cluster->entries + 1;
	if (is_review_due(st, before_usec)) {
		st->wake_pos = st->cluster->entries + 1;
		SCH_SET(st->cluster, change_pos, st->wake_pos);
		sch__note_wide_change(st);
	}
}

void sch__plans_tick(struct sch_state *st)
{
	uint64_t id = 0;
	const struct sch_job *j = mu_map_next_u64(&st->plans, 0, &id);
	while (j && !j->het_count)
		j = mu_map_next_u64(&st->plans, id + 1, &id);
	if (j)
		sch__wake(st);
}

int64_t sch__plans_due(const struct sch_state *st, int64_t since_usec)
{
	int64_t now = st->cluster->now_usec, first = first_after(&st->plan_starts, since_usec);
	if (any_overdue(st, now))
		first = next_turn(st, since_usec, now);
	int64_t age_check = next_age_check(st, now), binding = next_binding(st, now);

	first = MU_MIN(first, MU_MIN(age_check, binding));
	return first == INT64_MAX ? 0 : first;
}

uint32_t sch__task_plan_picks(const struct sch_state *st, const Mu__TaskPlan *plan, struct mu_arena *arena,
			      struct sch_pick **ret)
{
	char **names;
	size_t count;
	if (!plan->nodes || !*plan->nodes || !plan->n_tasks ||
	    mu_hostlist_expand(plan->nodes, SCH_NODES_MAX, arena, &names, &count, NULL) ||
	    count > st->node_count || (plan->n_tasks != 1 && plan->n_tasks != count) ||
	    (plan->n_gpus > 1 && plan->n_gpus != count))
		return 0;
	struct sch_pick *pick = mu_arena_alloc(arena, count * sizeof(*pick));
	for (size_t i = 0; i < count; i++) {
		/* Plans are mostly runs of neighbours, which saves the search by name. */
		uint32_t next = i ? pick[i - 1].node->rank + 1 : st->node_count;
		bool follows = next < st->node_count && strcmp(st->by_rank[next]->row->name, names[i]) == 0;
		pick[i].node = follows ? st->by_rank[next] : sch__node(st, names[i]);
		pick[i].tasks = plan->tasks[plan->n_tasks == 1 ? 0 : i];
		if (plan->n_gpus)
			pick[i].gpus = plan->gpus[plan->n_gpus == 1 ? 0 : i];
		pick[i].gpu_set = plan->n_gpu_set == count ? plan->gpu_set[i] : 0;
		for (size_t k = 0; k < MU_GRES_TOTALS_MAX && (k + 1) * count <= plan->n_gres_total; k++)
			pick[i].total[k] = plan->gres_total[i * (plan->n_gres_total / count) + k];
		if (!pick[i].node)
			return 0;
	}
	*ret = pick;
	return (uint32_t)count;
}

static bool same_but_node(const Mu__AllocNode *a, const Mu__AllocNode *b)
{
	if (a->cpus != b->cpus || a->mem_mib != b->mem_mib || a->tasks != b->tasks ||
	    a->n_gres != b->n_gres || !sch__same(a->share, b->share) || strcmp(a->cpu_list, b->cpu_list) != 0)
		return false;
	for (size_t i = 0; i < a->n_gres; i++) {
		const Mu__GresGot *x = a->gres[i], *y = b->gres[i];
		if (!sch__same(x->name, y->name) || !sch__same(x->type, y->type) || x->count != y->count ||
		    x->n_index != y->n_index || x->n_share != y->n_share)
			return false;
		for (size_t k = 0; k < x->n_share; k++)
			if (x->share[k]->gpu != y->share[k]->gpu || x->share[k]->count != y->share[k]->count ||
			    x->share[k]->total != y->share[k]->total)
				return false;
		for (size_t k = 0; k < x->n_index; k++)
			if (x->index[k] != y->index[k])
				return false;
	}
	return true;
}

/* Neighbours that hold the same become one element with a folded list. */
void sch__fold_allocs(Mu__Start *s, struct mu_arena *arena)
{
	size_t out = 0;
	const char **names = mu_arena_alloc(arena, (s->n_alloc + 1) * sizeof(names[0]));
	for (size_t i = 0; i < s->n_alloc;) {
		Mu__AllocNode *first = s->alloc[i];
		size_t count = 0;
		while (i < s->n_alloc && same_but_node(first, s->alloc[i]))
			names[count++] = s->alloc[i++]->node;
		if (count > 1) {
			struct mu_buf buf = {0};
			mu_hostlist_fold(names, count, &buf);
			first->node = mu_arena_strdup(arena, (const char *)buf.data);
			mu_buf_free(&buf);
		}
		s->alloc[out++] = first;
	}
	s->n_alloc = out;
}

uint32_t sch__part_reason(const struct sch_state *st, const struct sch_job *j, const struct sch_part *part)
{
	const Mu__PartitionConf *c = part->row->conf;
	int64_t max = c->has_max_time_sec ? c->max_time_sec : -1, limit = sch__job_limit_in(j, part);
	bool is_too_long = max >= 0 && (limit < 0 || limit > max);
	if (is_too_long && !j->limit_granted && !sch__job_flag(st, j, QOS_PartitionTimeLimit))
		return REASON_PartitionTimeLimit;
	if ((c->has_max_nodes && j->nodes_min > c->max_nodes &&
	     !sch__job_flag(st, j, QOS_PartitionMaxNodes)) ||
	    (j->nodes_max && j->nodes_max < c->min_nodes && !sch__job_flag(st, j, QOS_PartitionMinNodes)))
		return REASON_PartitionNodeLimit;
	return REASON_None;
}

bool sch__waits_for_node(const struct sch_state *st, const struct sch_job *j, const struct sch_alloc *a)
{
	if (a->released || !a->node)
		return false;
	if (sch__conf(st)->requeue_needs_fence)
		return true;
	const Mu__NodeRow *row = a->node->row;
	bool is_real = row->confirms_runs; /* Simulated nodes do not say that. */

	if (!is_real)
		return false;
	bool has_successor = a->attempt != j->attempt;

	if (has_successor || j->run->end_cause == SCH_CAUSE_NOT_RECEIVED)
		return false;
	return !row->frozen || j->run->never_frozen;
}

bool sch__waits_for_last_run(const struct sch_state *st, const struct sch_job *j)
{
	const struct sch_run *run = j->run;

	for (uint32_t i = 0; run && i < run->alloc_count; i++)
		if (sch__waits_for_node(st, j, &run->alloc[i]))
			return true;
	for (uint32_t i = 0; run && i < run->left_count; i++)
		if (sch__waits_for_node(st, j, &run->left[i]))
			return true;
	return false;
}
