/* sched/job/total_check.c: see total_check.h. */
#include "sched/job/total_check.h"

#include <inttypes.h>

#include "proto/base/min_max.h"
#include "proto/layout/gres_totals.h"
#include "sched/gres/gpu_shares.h"

static int refuse(const Mu__GresAsk *total, const char *rule, struct mu_err *err)
{
	return mu_fail(err, MU_EGRES, "%s: gres/%.64s=%" PRIu64 " for the whole job %s",
		       mu_strerror(MU_EGRES), total->name, total->count, rule);
}

static bool has_type(const Mu__GresAsk *gres)
{
	return gres->type && *gres->type;
}

/* Whether a unit of NAME and TYPE counts for TOTAL. */
static bool counts_for(const Mu__GresAsk *total, const char *name, const char *type)
{
	return sch__same(name, total->name) && (!has_type(total) || sch__same(type, total->type));
}

static uint64_t fewest_nodes(const struct sch_state *st, const Mu__GresAsk *total)
{
	uint64_t largest = 1;
	const uint8_t *key = NULL;
	size_t len = 0;

	for (const struct sch_class *c; (c = mu_map_seek(&st->classes, key, len, key != NULL, &key, &len));) {
		const Mu__NodeRow *node = c->sample->row;
		uint64_t sum = 0;

		for (size_t i = 0; i < node->n_gres; i++)
			if (counts_for(total, node->gres[i]->name, node->gres[i]->type))
				sum += node->gres[i]->count;
		largest = MU_MAX(largest, sum);
	}
	return (total->count - 1) / largest + 1;
}

static bool may_have_nodes(const struct mu_job_counts *counts, uint64_t nodes)
{
	return nodes >= counts->nodes_min && nodes <= (counts->nodes_max ? counts->nodes_max : SCH_NODES_MAX);
}

static int check_total(const struct sch_state *st, const Mu__JobSpec *spec, const Mu__GresAsk *total,
		       struct mu_job_counts *counts, struct mu_err *err)
{
	uint64_t per_node = mu_gres_like_total(total, spec->gres, spec->n_gres);
	uint64_t per_task = mu_gres_like_total(total, spec->gres_task, spec->n_gres_task);

	if (sch__same(total->name, "gpu") || sch__share_kind(total->name) != SCH_SHARE_NONE)
		return refuse(total, "is not possible; request it for each node or task", err);
	if (total->count < spec->nodes_min)
		return refuse(total, "must be at least its number of nodes", err);
	if (per_task && (total->count % per_task || total->count / per_task != counts->ntasks))
		return refuse(total, "must be its tasks times the count for each task", err);
	if (per_node && (total->count % per_node || !may_have_nodes(counts, total->count / per_node)))
		return refuse(total, "must be its nodes times the count for each node", err);

	/* A job that counts its tasks may have a node for each. Any other needs a task for each node that it gains. */
	uint64_t nodes = per_node ? total->count / per_node : fewest_nodes(st, total);

	if (may_have_nodes(counts, nodes) && (per_node || (!spec->has_ntasks && !per_task)))
		mu_job_counts_raise(spec, (uint32_t)nodes, counts);
	if (per_node)
		counts->nodes_max = counts->nodes_min;
	return 0;
}

int sch__totals_check(const struct sch_state *st, const Mu__JobSpec *spec, struct mu_job_counts *counts,
		      struct mu_err *err)
{
	if (spec->n_gres_total > MU_GRES_TOTALS_MAX)
		return mu_fail(err, MU_EGRES,
			       "%s: tres_per_job takes %d resources beside GPUs, not %zu; request the others "
			       "for each node or task",
			       mu_strerror(MU_EGRES), MU_GRES_TOTALS_MAX, spec->n_gres_total);
	for (size_t i = 0; i < spec->n_gres_total; i++) {
		const Mu__GresAsk *total = spec->gres_total[i];

		for (size_t k = 0; k < spec->n_gres_total; k++)
			if (k != i && counts_for(total, spec->gres_total[k]->name, spec->gres_total[k]->type))
				return refuse(total, "is requested twice; give each count a type of its own",
					      err);
		if (total->count && check_total(st, spec, total, counts, err))
			return MU_EGRES;
	}
	return 0;
}
