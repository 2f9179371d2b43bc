/* sched/job/lifetime.c: creates and frees the cluster state. */
#include "sched/record/numbered.h"
#include "sched/record/homes_cache.h"
#include "sched/record/timeline_cache.h"
#include "sched/state/account.h"
#include "sched/state/account_quota.h"
#include "sched/state/array.h"
#include "sched/state/cluster.h"
#include "sched/record/intern.h"
#include "sched/state/licence.h"
#include "sched/state/rows.h"
#include "sched/state/rows_job.h"
#include "sched/record/state.h"
#include "sched/state/topology.h"
#include "sched/state/user_load.h"

#include <stdlib.h>

struct sch_state *sch_state_new(void)
{
	struct sch_state *st = calloc(1, sizeof(*st));
	if (!st)
		abort();
	st->scratch = calloc(1, sizeof(*st->scratch));
	st->cluster = calloc(1, sizeof(*st->cluster));
	st->config.row = calloc(1, sizeof(*st->config.row));
	if (!st->scratch || !st->cluster || !st->config.row)
		abort();
	mu__cluster_row__init(st->cluster);
	mu__config_row__init(st->config.row);
	st->config.rec.kind = SCH_ROW_CONFIG;
	st->cluster_change = UINT32_MAX;
	st->jobs.key_bytes = sizeof(uint32_t);
	st->named.key_bytes = SCH_NAME_KEY_BYTES;
	mu_pool_init(&st->job_pool, sizeof(struct sch_job));
	mu_pool_init(&st->rare_pool, sizeof(struct sch_job_rare));
	mu_pool_init(&st->run_pool, sizeof(struct sch_run));
	return st;
}

/* Values of MAP, one after the other, out of the map and into DROP. */
static void drain(struct sch_state *st, struct mu_map *map, void (*drop)(struct sch_state *, void *))
{
	const uint8_t *key = NULL;
	size_t len = 0;
	for (void *v = mu_map_seek(map, NULL, 0, 0, &key, &len); v;
	     v = mu_map_seek(map, key, len, 1, &key, &len))
		drop(st, v);
	mu_map_clear(map);
}

static void drop_jobs(struct sch_state *st)
{
	struct sch_packed_walk walk;
	for (struct sch_job *j = sch__packed_seek(&st->jobs, NULL, 0, false, &walk); j;
	     j = sch__packed_next(&walk))
		sch__job_free(st, j);
	sch__packed_clear(&st->jobs);
	sch__packed_clear(&st->named);
}

static void drop_array(struct sch_state *st, void *v)
{
	sch__array_free(st, v);
}

static void drop_answers(struct sch_state *st)
{
	for (struct sch_answer *a = NULL; (a = sch__answers_next(&st->answers, a));)
		sch__str_drop(st, &a->text);
	sch__answers_done(&st->answers);
}

static void drop_step(struct sch_state *st, void *v)
{
	struct sch_step *s = v;
	sch__free(st, s, sizeof(*s) + s->len);
}

static void drop_key(struct sch_state *st, void *v)
{
	struct sch_key_rec *k = v;
	mu__node_key_row__free_unpacked(k->row, NULL);
	sch__free(st, k, sizeof(*k));
}

static void drop_node(struct sch_state *st, void *v)
{
	sch__node_free(st, v);
}

static void drop_part(struct sch_state *st, void *v)
{
	sch__rec_free(st, v);
}

struct sch_state *sch_state_free(struct sch_state *st)
{
	if (!st)
		return NULL;
	sch__quota_tree_free(st);
	drop_jobs(st);
	drain(st, &st->arrays, drop_array);
	drop_answers(st);
	drain(st, &st->steps, drop_step);
	drain(st, &st->node_key, drop_key);
	drain(st, &st->node_by_name, drop_node); /* The arrays are missing where loading failed. */
	drain(st, &st->resvs, drop_part);
	sch__numbered_free_all(st);
	sch__lic_free(st);
	sch__accounts_free(st);
	sch__free(st, st->node, st->node_count * sizeof(struct sch_node *));
	sch__free(st, st->by_rank, st->node_count * sizeof(struct sch_node *));
	drain(st, &st->part_by_name, drop_part);
	sch__free(st, st->part, st->part_count * sizeof(struct sch_part *));
	mu_map_clear(&st->classes);
	sch__topology_free(st);
	sch__user_loads_free(st);
	mu_bits_free(&st->in_use);
	struct mu_map *index[] = {&st->begins,	&st->due,	   &st->running,     &st->tombs,
				  &st->silent,	&st->plans,	   &st->plan_starts, &st->children,
				  &st->tasks,	&st->switch_waits, &st->resumes,     &st->exempts,
				  &st->keepers, &st->stopped,	   &st->errands,     &st->verdicts};
	for (size_t i = 0; i < sizeof(index) / sizeof(index[0]); i++)
		mu_map_clear(index[i]);
	mu_map_clear(&st->living);
	mu_map_clear(&st->licensed);
	mu_map_clear(&st->idle_gpus);
	mu_map_clear(&st->ending);
	mu_map_clear(&st->services);
	mu_map_clear(&st->submit_groups);
	mu_map_clear(&st->resv_jobs);
	mu_map_clear(&st->switch_jobs);
	mu_map_clear(&st->tokens);
	mu_map_clear(&st->strs);
	mu_map_clear(&st->specs);
	mu_map_clear(&st->people);
	mu_map_clear(&st->shapes);
	mu_bits_free(&st->shape_ids);
	mu_bits_free(&st->open);
	mu_bits_free(&st->usable);
	mu_bits_free(&st->off);
	mu_bits_free(&st->asleep);
	mu_bits_free(&st->auto_drained);
	mu_bits_free(&st->drain_withheld);
	mu_bits_free(&st->suspect);
	mu_bits_free(&st->recorded);
	mu_bits_free(&st->gpu_drained);
	mu_buf_free(&st->imex_holds);
	mu_pool_free(&st->job_pool);
	mu_pool_free(&st->rare_pool);
	mu_pool_free(&st->run_pool);
	mu__cluster_row__free_unpacked(st->cluster, NULL);
	mu__config_row__free_unpacked(st->config.row, NULL);
	free(st->touched);
	mu_buf_free(&st->deferred);
	mu_arena_free(&st->scratch->event);
	mu_arena_free(&st->scratch->read);
	mu_arena_free(&st->scratch->loaded_spec.arena);
	mu_buf_free(&st->scratch->row);
	mu_bits_free(&st->scratch->resvs.chosen);
	mu_bits_free(&st->scratch->resvs.replaced);
	mu_map_clear(&st->scratch->wide_orders.by_job);
	mu_arena_free(&st->scratch->wide_orders.arena);
	sch__timeline_cache_drop(st);
	sch__homes_cache_drop(st);
	free(st->scratch);
	free(st);
	return NULL;
}
