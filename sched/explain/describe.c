/* sched/explain/describe.c: see describe.h. */
#include "sched/explain/describe.h"

#include "proto/schema/message_new.h"
#include "proto/value/gpu_drain.h"
#include "proto/value/hostlist.h"
#include "proto/value/states.h"
#include "sched/state/gpu_hold.h"
#include "sched/state/array.h"
#include "sched/state/queue.h"

char *sch__describe_text(const char *text, struct mu_arena *arena)
{
	return text && *text ? mu_arena_strdup(arena, text) : NULL;
}

char *sch__describe_nodes(const struct sch_state *st, const struct mu_bits *nodes, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	const char **names = mu_arena_alloc(arena, (mu_bits_count(nodes) + 1) * sizeof(names[0]));
	size_t count = 0;

	for (uint32_t r = mu_bits_next(nodes, 0); r != UINT32_MAX; r = mu_bits_next(nodes, r + 1))
		names[count++] = st->by_rank[r]->row->name;
	if (!count)
		return NULL;
	mu_hostlist_fold_sorted(names, count, &list);
	return mu_arena_strdup(arena, (const char *)list.data);
}

Mu__WaitNode *sch__describe_node(const struct sch_node *n, struct mu_arena *arena)
{
	Mu__WaitNode *row = mu_message_new(&mu__wait_node__descriptor, arena);
	Mu__NodeRow shown = *n->row;

	sch__gpu_hold_show(&shown, arena);
	mu_gpu_drains_show(&shown, arena);
	row->name = sch__describe_text(shown.name, arena);
	SCH_SET(row, base_state, shown.base_state);
	SCH_SET(row, flags, shown.flags);
	SCH_SET(row, cpus, shown.cpus);
	SCH_SET(row, alloc_cpus, n->room.cpus);
	row->reason = sch__describe_text(shown.reason, arena);
	row->reason_user = sch__describe_text(shown.reason_user, arena);
	SCH_SET(row, reason_usec, shown.reason_usec);
	return row;
}

void sch__describe_outage(const struct sch_state *st, const struct mu_bits *nodes, struct mu_arena *arena,
			  Mu__Obstacle *ret)
{
	SCH_SET(ret, node_count, mu_bits_count(nodes));
	ret->node_list = sch__describe_nodes(st, nodes, arena);
	ret->node = mu_arena_alloc(arena, SCH_DESCRIBE_NODES_MAX * sizeof(void *));
	for (uint32_t r = mu_bits_next(nodes, 0); r != UINT32_MAX && ret->n_node < SCH_DESCRIBE_NODES_MAX;
	     r = mu_bits_next(nodes, r + 1))
		ret->node[ret->n_node++] = sch__describe_node(st->by_rank[r], arena);
}

Mu__Obstacle *sch__describe_reservation(const struct sch_state *st, const struct sch_resv *r,
					const struct sch_job *j, const struct mu_bits *nodes,
					int64_t after_usec, struct mu_arena *arena)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits reserved = {0};
	Mu__Obstacle *row = mu_message_new(&mu__obstacle__descriptor, arena);
	struct sch_resv_asker who;
	int64_t from, until;

	sch__resv_asker(j, &who);
	SCH_SET(row, kind, MU__OBSTACLE_KIND__OBSTACLE_RESERVATION);
	SCH_SET(row, reason, REASON_ReqNodeNotAvail);
	row->name = sch__describe_text(r->row->name, arena);
	SCH_SET(row, maintenance, sch__resv_flag(r, RESV_FLAG_MAINT));
	SCH_SET(row, open_to_job, sch__resv_open_to(st, r, &who));
	for (uint32_t k = 0; k < SCH_RESV_TIMES_MAX && row->until_usec <= after_usec &&
			     sch__resv_time(r, st->cluster->now_usec, k, &from, &until);
	     k++) {
		SCH_SET(row, from_usec, from);
		SCH_SET(row, until_usec, until);
	}
	if (nodes) {
		mu_bits_copy(&reserved, nodes);
		mu_bits_and(&reserved, &r->nodes);
		row->node_list = sch__describe_nodes(st, &reserved, arena);
	}
	return row;
}

static char *display_id(const struct sch_job *j, struct mu_arena *arena)
{
	enum { TASKS_TEXT_MAX = 32 };
	MU_CLEANUP(mu_buf_free) struct mu_buf tasks = {0};

	if (j->het_count)
		return mu_arena_printf(arena, "%u+%u", j->id - j->het_offset, j->het_offset);
	if (!j->array)
		return NULL;
	if (!j->tasks)
		return mu_arena_printf(arena, "%u_%u", j->array->id, j->task);
	mu_runs_print(j->tasks, &j->array->tasks, j->array->throttle, &tasks);
	return mu_arena_printf(arena, "%u_[%.*s%s]", j->array->id, TASKS_TEXT_MAX, (const char *)tasks.data,
			       tasks.len > TASKS_TEXT_MAX ? "..." : "");
}

Mu__WaitJob *sch__describe_job(const struct sch_job *j, struct mu_arena *arena)
{
	Mu__WaitJob *row = mu_message_new(&mu__wait_job__descriptor, arena);

	SCH_SET(row, job, j->id);
	row->id = display_id(j, arena);
	row->user = sch__describe_text(sch__text(j->who->user), arena);
	row->account = sch__describe_text(sch__text(j->account), arena);
	row->partition = sch__describe_text(sch__text(j->partition), arena);
	row->has_state = 1;
	row->state = j->state;
	SCH_SET(row, priority, j->priority);
	SCH_SET(row, reason, j->reason);
	SCH_SET(row, nodes, j->nodes_min);
	SCH_SET(row, cpus, j->cpus_total);
	return row;
}

void sch__job_list_append(struct sch_job_list *list, const struct sch_job *pending, struct mu_arena *arena)
{
	if (!list->job)
		list->job = mu_arena_alloc(arena, SCH_DESCRIBE_JOBS_MAX * sizeof(void *));
	list->count++;
	if (list->named < SCH_DESCRIBE_JOBS_MAX)
		list->job[list->named++] = sch__describe_job(pending, arena);
}

int64_t sch__release_time(const struct sch_job *j, int64_t now_usec)
{
	if (j->state == JOB_COMPLETING)
		return now_usec;
	if (j->state != JOB_RUNNING)
		return 0;
	int64_t limit = j->time_limit_sec < 0 ? 0 : sch__run_since(j) + j->time_limit_sec * SCH_USEC;
	int64_t grace = j->run->preempt_end_usec;

	if (j->run->reclaim.due_usec)
		grace = j->run->reclaim.due_usec + j->run->reclaim.grace_sec * SCH_USEC;
	if (j->run->resv_end_usec && (!limit || j->run->resv_end_usec < limit))
		limit = j->run->resv_end_usec;
	return grace && (!limit || grace < limit) ? grace : limit;
}

/* Once a job has passed its time limit, it is expected to use all of its OverTimeLimit. */
static int64_t end_with_overtime(const struct sch_state *st, const struct sch_job *j)
{
	int64_t usec = sch__release_time(j, st->cluster->now_usec);

	if (usec + SCH_USEC > st->cluster->now_usec ||
	    usec != sch__run_since(j) + j->time_limit_sec * SCH_USEC)
		return usec;
	uint32_t over_sec = sch__over_time_sec(st, j);

	return over_sec == UINT32_MAX ? 0 : usec + over_sec * SCH_USEC;
}

Mu__WaitJob *sch__describe_holder(const struct sch_state *st, const struct sch_job *j,
				  const struct mu_bits *only, struct mu_arena *arena)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	Mu__WaitJob *row = sch__describe_job(j, arena);

	row->has_nodes = row->has_cpus = 1;
	row->cpus = 0;
	for (uint32_t i = 0; i < j->run->alloc_count; i++) {
		const struct sch_alloc *a = &j->run->alloc[i];

		if (a->released || !a->node || (only && !mu_bits_test(only, a->node->rank)))
			continue;
		mu_bits_set(&nodes, a->node->rank);
		row->cpus += a->cpus;
		row->mem_mib += a->mem_mib;
		for (uint32_t g = 0; g < a->got_count; g++) {
			row->devices += a->got[g].count;
			if (sch__same(sch__text(a->got[g].name), "gpu"))
				SCH_SET(row, gpus, row->gpus + a->got[g].count);
		}
	}
	row->nodes = mu_bits_count(&nodes);
	row->has_mem_mib = row->mem_mib != 0;
	row->has_devices = row->devices != 0;
	row->node_list = sch__describe_nodes(st, &nodes, arena);
	SCH_SET(row, until_usec, end_with_overtime(st, j));
	SCH_SET(row, in_grace, j->state == JOB_RUNNING && j->run->preempt_end_usec);
	SCH_SET(row, reclaim_usec, j->run->reclaim.due_usec);
	SCH_SET(row, own_blocks, j->shape && j->shape->own_blocks);
	return row;
}

struct sch_job_list sch__describe_holders(const struct sch_state *st, struct mu_map *jobs,
					  const struct mu_bits *only, struct mu_arena *arena)
{
	MU_CLEANUP(mu_map_clear) struct mu_map by_end = {0};
	struct sch_job_list list = {.job = mu_arena_alloc(arena, SCH_DESCRIBE_JOBS_MAX * sizeof(void *))};
	const uint8_t *key = NULL;
	uint8_t pair[12];
	uint64_t id = 0;

	for (struct sch_job *j; (j = mu_map_next_u64(jobs, id + 1, &id)); list.count++) {
		sch__pair_key(pair, sch__release_time(j, 1) ? sch__release_time(j, 1) : INT64_MAX, j->id);
		mu_map_put(&by_end, pair, sizeof pair, j);
	}
	mu_map_clear(jobs);
	size_t len = 0;

	for (uint32_t i = 0; i < list.count; i++) {
		const struct sch_job *job = mu_map_seek(&by_end, key, len, key != NULL, &key, &len);

		/* The last place is for the job that ends last. */
		if (list.named + 1 < SCH_DESCRIBE_JOBS_MAX || i + 1 == list.count)
			list.job[list.named++] = sch__describe_holder(st, job, only, arena);
	}
	return list;
}
