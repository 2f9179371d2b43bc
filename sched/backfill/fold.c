/* sched/backfill/fold.c: the parts of a decision, written short. */
#include "sched/record/state.h"

#include <assert.h>
#include <stdlib.h>

#include "proto/value/hostlist.h"
#include "sched/backfill/fold.h"
#include "sched/state/queue.h"

static char *fold_picks(const struct sch_pick *pick, uint32_t count, struct mu_arena *arena)
{
	struct mu_buf buf = {0};
	const char **names = mu_arena_alloc(arena, (count + 1) * sizeof(names[0]));
	for (uint32_t i = 0; i < count; i++)
		names[i] = pick[i].node->row->name;
	mu_hostlist_fold_sorted(names, count, &buf);
	char *text = mu_arena_strdup(arena, buf.data ? (const char *)buf.data : "");
	mu_buf_free(&buf);
	return text;
}

static int by_name(const void *a, const void *b)
{
	const struct sch_pick *x = a, *y = b;
	return strcmp(x->node->row->name, y->node->row->name);
}

static int has_name(const void *name, const void *pick)
{
	return strcmp(name, ((const struct sch_pick *)pick)->node->row->name);
}

/* The numbers are in the order of the folded list. */
static Mu__TaskPlan *fold_plan(const struct sch_plan *plan, struct mu_arena *arena)
{
	Mu__TaskPlan *row = mu_arena_reserve(arena, sizeof(*row));
	uint32_t count = plan->count, totals = plan->job->shape->total_count;
	struct sch_pick *sorted = mu_arena_dup(arena, plan->pick, count * sizeof(*sorted));
	bool same_tasks = true, same_gpus = true;
	char **names;
	size_t name_count = 0;

	mu__task_plan__init(row);
	SCH_SET(row, start_usec, plan->start_usec);
	SCH_SET(row, claim, plan->claim);
	if (!count)
		return row;
	row->nodes = fold_picks(plan->pick, count, arena);
	int rc = mu_hostlist_expand(row->nodes, SCH_NODES_MAX, arena, &names, &name_count, NULL);
	assert(rc == 0 && name_count == count);
	qsort(sorted, count, sizeof(*sorted), by_name);
	row->tasks = mu_arena_alloc(arena, count * sizeof(row->tasks[0]));
	row->gpus = mu_arena_alloc(arena, count * sizeof(row->gpus[0]));
	row->gpu_set = mu_arena_alloc(arena, count * sizeof(row->gpu_set[0]));
	if (totals)
		row->gres_total = mu_arena_alloc(arena, sizeof(row->gres_total[0]) * count * totals);
	for (uint32_t i = 0; i < count; i++) {
		const struct sch_pick *pick = bsearch(names[i], sorted, count, sizeof(*sorted), has_name);
		assert(pick);
		row->tasks[i] = pick->tasks;
		row->gpus[i] = pick->gpus;
		row->gpu_set[i] = pick->gpu_set;
		if (pick->gpu_set)
			row->n_gpu_set = count;
		for (uint32_t k = 0; k < totals; k++)
			row->gres_total[row->n_gres_total++] = pick->total[k];
		same_tasks = same_tasks && row->tasks[i] == row->tasks[0];
		same_gpus = same_gpus && row->gpus[i] == row->gpus[0];
	}
	row->n_tasks = same_tasks ? 1 : count;
	if (plan->job->shape->job_gpus)
		row->n_gpus = same_gpus ? 1 : count;
	return row;
}

static Mu__PlanDetail *fold_detail(const struct sch_state *st, const struct sch_plan *first, const Mu__TaskPlan *row,
				   struct mu_arena *arena)
{
	Mu__PlanDetail detail = MU__PLAN_DETAIL__INIT;
	size_t count = 0;

	if (first->part != sch__first_part(st, first->job))
		detail.partition = first->part->row->conf->name;
	for (const struct sch_plan *plan = first->next; plan; plan = plan->next)
		count++;
	detail.gres_total = row->gres_total;
	detail.n_gres_total = row->n_gres_total;
	if (!count && !detail.partition && !detail.n_gres_total)
		return NULL;
	detail.later = mu_arena_reserve(arena, count * sizeof(void *));
	for (const struct sch_plan *plan = first->next; plan; plan = plan->next)
		detail.later[detail.n_later++] = fold_plan(plan, arena);
	return mu_arena_dup(arena, &detail, sizeof(detail));
}

Mu__PlanSet *sch__fold_plans(const struct sch_state *st, const struct sch_job *j, const struct sch_plan *first,
			     struct mu_arena *arena)
{
	Mu__PlanSet *set = mu_arena_reserve(arena, sizeof(*set));

	mu__plan_set__init(set);
	SCH_SET(set, job, j->id);
	if (!first)
		return set;
	const Mu__TaskPlan *row = fold_plan(first, arena);

	SCH_SET(set, start_usec, row->start_usec);
	SCH_SET(set, claim, row->claim);
	set->nodes = row->nodes;
	set->tasks = row->tasks;
	set->n_tasks = row->n_tasks;
	set->gpus = row->gpus;
	set->n_gpus = row->n_gpus;
	set->gpu_set = row->gpu_set;
	set->n_gpu_set = row->n_gpu_set;
	set->detail = fold_detail(st, first, row, arena);
	return set;
}

const char *sch__fold_unavailable(const struct sch_state *st, const struct mu_bits *nodes,
				  const struct mu_bits *required, struct mu_arena *arena)
{
	struct mu_buf buf = {0};
	const char **names = mu_arena_alloc(arena, (st->node_count + 1) * sizeof(names[0]));
	size_t count = 0;
	const struct mu_bits *look = mu_bits_next(required, 0) != UINT32_MAX ? required : nodes;
	for (uint32_t r = mu_bits_next(look, 0); r != UINT32_MAX; r = mu_bits_next(look, r + 1))
		if (!st->by_rank[r]->usable || mu_bits_test(&st->gpu_drained, r))
			names[count++] = st->by_rank[r]->row->name;
	mu_hostlist_fold_sorted(names, count, &buf);
	const char *text =
	    mu_arena_printf(arena, "UnavailableNodes:%.2000s", buf.data ? (const char *)buf.data : "");
	mu_buf_free(&buf);
	return text;
}
