/* sched/state/run_history.c: see run_history.h. */
#include "sched/state/run_history.h"

#include "proto/base/min_max.h"
#include "sched/record/numbered.h"
#include "sched/state/digest.h"
#include "sched/state/user_load.h"

enum { RUNS_KEPT = 20, FIRST_GPU_CLASS = 64 };

static uint32_t size_class_of(const struct sch_job *job)
{
	struct mu_request request = sch__load_request(job, job->nodes_min);
	uint64_t gpus = mu_request_gpus(&request);
	uint64_t size = gpus ? gpus : MU_MAX(mu_request_cpus(&request), 1);
	uint32_t power = 63 - (uint32_t)__builtin_clzll(size);

	return gpus ? FIRST_GPU_CLASS + power : power;
}

/* ROW may be NULL. */
static const Mu__RunTimes *find_times(const Mu__RunHistoryRow *row, uint32_t size_class)
{
	for (size_t i = 0; row && i < row->n_size; i++)
		if (row->size[i]->size_class == size_class)
			return row->size[i];
	return NULL;
}

/* Stores the user's row OLD, which may be NULL, with TIMES in the place of those of the same size. */
static void store(struct sch_state *st, uint32_t uid, const Mu__RunHistoryRow *old, Mu__RunTimes *times)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__RunHistoryRow row = MU__RUN_HISTORY_ROW__INIT;
	size_t count = old ? old->n_size : 0;

	SCH_SET(&row, uid, uid);
	row.size = mu_arena_alloc(&arena, (count + 1) * sizeof(void *));
	for (size_t i = 0; i < count; i++)
		if (old->size[i]->size_class < times->size_class)
			row.size[row.n_size++] = old->size[i];
	row.size[row.n_size++] = times;
	for (size_t i = 0; i < count; i++)
		if (old->size[i]->size_class > times->size_class)
			row.size[row.n_size++] = old->size[i];
	sch__touch(st, sch__numbered_store(st, SCH_ROW_RUN_HISTORY, uid, &row.base));
}

void sch__run_history_add(struct sch_state *st, const struct sch_job *job)
{
	bool is_cut_short =
	    job->requeue_after || job->end_state == JOB_PREEMPTED || job->end_state == JOB_NODE_FAIL;

	if (!st->accounts.policy.responsive || !sch__since(st, SCH_LEVEL_RUN_HISTORY) || is_cut_short ||
	    job->is_node_test)
		return;
	const Mu__RunHistoryRow *row = sch__numbered_row(st, SCH_ROW_RUN_HISTORY, job->who->uid);
	int64_t sec = (job->end_usec - sch__run_since(job)) / SCH_USEC;
	Mu__RunTimes times = MU__RUN_TIMES__INIT;
	uint32_t run_sec[RUNS_KEPT];

	SCH_SET(&times, size_class, size_class_of(job));
	const Mu__RunTimes *old = find_times(row, times.size_class);

	for (size_t left = old ? MU_MIN(old->n_run_sec, RUNS_KEPT - 1) : 0; left > 0; left--)
		run_sec[times.n_run_sec++] = old->run_sec[old->n_run_sec - left];
	run_sec[times.n_run_sec++] = (uint32_t)MU_MIN(MU_MAX(sec, 1), SCH_LONG_RUN_SEC);
	times.run_sec = run_sec;
	store(st, job->who->uid, row, &times);
}

uint32_t sch__run_history_mean_sec(const struct sch_state *st, const struct sch_job *job)
{
	const Mu__RunHistoryRow *row = sch__numbered_row(st, SCH_ROW_RUN_HISTORY, job->who->uid);
	const Mu__RunTimes *times = find_times(row, size_class_of(job));
	uint64_t sum = 0;

	if (!times || !times->n_run_sec)
		return 0;
	for (size_t i = 0; i < times->n_run_sec; i++)
		sum += times->run_sec[i];
	return (uint32_t)(sum / times->n_run_sec);
}
