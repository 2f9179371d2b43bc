/* log/ctld/rpc/normalize.c: see normalize.h. */
#include "log/ctld/rpc/normalize.h"

#include "proto/base/min_max.h"
#include "proto/layout/gres_totals.h"
#include "proto/value/array.h"
#include "proto/value/depend.h"
#include "proto/value/hostlist.h"
#include "proto/value/loose_list.h"

static void rewrite(char **text, const char *(*rule)(const char *, struct mu_arena *), struct mu_arena *arena)
{
	if (*text)
		*text = (char *)rule(*text, arena);
}

static const char *drop_empty_items(const char *list, struct mu_arena *arena)
{
	return mu_list_rejoin(list, ",", ',', arena);
}

/* Folding changes only how the list is shown, so a long one is not worth the core thread's time. */
static const char *fold_nodes(const char *list, struct mu_arena *arena)
{
	enum { FOLDED_NODES_MAX = 256 };
	MU_CLEANUP(mu_arena_free) struct mu_arena scratch = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf folded = {0};
	char **names = NULL;
	size_t count = 0;

	list = mu_nodes_tidy(list, arena);
	if (strchr(list, ',') && !mu_hostlist_expand(list, FOLDED_NODES_MAX, &scratch, &names, &count, NULL))
		mu_hostlist_fold((const char *const *)names, count, &folded);
	return folded.len ? mu_arena_strdup(arena, (char *)folded.data) : list;
}

static void add_per_node(Mu__JobSpec *spec, Mu__GresAsk *const *gres, size_t count, uint32_t nodes,
			 struct mu_arena *arena)
{
	Mu__GresAsk **all = (Mu__GresAsk **)mu_arena_alloc(arena, (spec->n_gres + count) * sizeof *all);

	for (size_t i = 0; i < spec->n_gres; i++)
		all[i] = spec->gres[i];
	for (size_t i = 0; i < count; i++)
		all[spec->n_gres++] = gres[i];
	spec->gres = all;
	spec->has_nodes_min = spec->has_nodes_max = true;
	spec->nodes_min = spec->nodes_max = nodes;
}

/* Where the scheduler cannot divide a total of several GPU types, the job asks for one node that has them all. */
static void put_gpu_types_on_one_node(Mu__JobSpec *spec, struct mu_arena *arena)
{
	if (spec->n_gres_job <= MU_GPU_TYPES_MAX || spec->nodes_min > 1 ||
	    mu_gpu_count(spec->gres, spec->n_gres))
		return;
	add_per_node(spec, spec->gres_job, spec->n_gres_job, 1, arena);
	spec->n_gres_job = 0;
}

/* The scheduler divides no total of shards either. Each of the job's fewest nodes gets an equal part. */
static void divide_shards(Mu__JobSpec *spec, struct mu_arena *arena)
{
	size_t at = 0;

	while (at < spec->n_gres_total &&
	       !(spec->gres_total[at]->name && strcmp(spec->gres_total[at]->name, "shard") == 0))
		at++;
	if (at == spec->n_gres_total)
		return;
	Mu__GresAsk *part = mu_arena_dup(arena, spec->gres_total[at], sizeof *part);
	uint64_t per_node = mu_gres_like_total(part, spec->gres, spec->n_gres),
		 fewest = MU_MAX(spec->nodes_min, 1);
	uint64_t nodes = per_node ? part->count / per_node : fewest;
	bool fits_nodes = nodes >= fewest && nodes <= (spec->nodes_max ? spec->nodes_max : UINT32_MAX);
	bool is_even = part->count && part->count % (per_node ? per_node : nodes) == 0;

	if (!fits_nodes || !is_even || mu_gres_like_total(part, spec->gres_task, spec->n_gres_task))
		return;
	part->count /= nodes;
	add_per_node(spec, &part, per_node ? 0 : 1, (uint32_t)nodes, arena);
	spec->gres_total[at] = spec->gres_total[--spec->n_gres_total];
}

void ctl_normalize(Mu__JobSpec *spec, bool is_update, struct mu_arena *arena)
{
	rewrite(&spec->features, mu_features_tidy, arena);
	rewrite(&spec->prefer, mu_features_tidy, arena);
	rewrite(&spec->batch_features, mu_features_tidy, arena);
	rewrite(&spec->nodes_required, fold_nodes, arena);
	rewrite(&spec->nodes_excluded, fold_nodes, arena);
	rewrite(&spec->licenses, drop_empty_items, arena);
	rewrite(&spec->array, mu_numbers_trim, arena);
	rewrite(&spec->array, mu_array_tidy, arena);
	rewrite(&spec->dependency, mu_depends_modernize, arena);
	mu_gres_totals_separate(spec, arena);
	put_gpu_types_on_one_node(spec, arena);
	if (!is_update)
		divide_shards(spec, arena);
}
