/* sched/policy/tenant.c: turns the allocations of a run, start or claim into a tenant; see homes.h. */
#include <stdlib.h>

#include "proto/base/min_max.h"
#include "sched/policy/homes.h"
#include "sched/state/account.h"
#include "sched/state/queue.h"

enum { PARTS_PER_GPU = 720720 };

static int64_t fraction(int64_t amount, uint64_t total)
{
	if (!total || amount <= 0)
		return 0;
	if ((uint64_t)amount >= total)
		return SCH_WHOLE_NODE;
	if (amount <= INT32_MAX)
		return (int64_t)((uint64_t)amount * SCH_WHOLE_NODE / total);
	return (int64_t)mu_fixed_muldiv((uint64_t)amount, SCH_WHOLE_NODE, total);
}

static struct sch_home_place place_of(const struct sch_homes *homes, const struct sch_node *n, int64_t cpus,
				      int64_t mem_mib, int64_t gpu_parts)
{
	uint64_t memory = homes->st->config.memory ? n->row->real_memory_mib : 0;

	return (struct sch_home_place){
	    n, .use = {[SCH_USE_CPUS] = fraction(cpus, n->row->cpus),
		       [SCH_USE_MEMORY] = fraction(mem_mib, memory),
		       [SCH_USE_GPUS] = fraction(gpu_parts, (uint64_t)n->gpus * PARTS_PER_GPU)}};
}

struct sch_home_place sch__home_place(const struct sch_homes *homes, const struct sch_node *n, int64_t cpus,
				      int64_t mem_mib, int64_t gpus)
{
	return place_of(homes, n, cpus, mem_mib, MU_MIN(gpus, (int64_t)n->gpus) * PARTS_PER_GPU);
}

static int64_t parts_of_share(uint32_t count, uint32_t total)
{
	return total ? (int64_t)count * PARTS_PER_GPU / total : 0;
}

static int64_t gpu_parts_of_row(const Mu__AllocNode *row)
{
	int64_t parts = 0;

	for (size_t i = 0; i < row->n_gres; i++) {
		const Mu__GresGot *got = row->gres[i];

		if (sch__same(got->name, "gpu"))
			parts += (int64_t)got->count * PARTS_PER_GPU;
		for (size_t k = 0; k < got->n_share; k++)
			parts += parts_of_share(got->share[k]->count, got->share[k]->total);
	}
	return parts;
}

static int64_t gpu_parts_of_alloc(const struct sch_alloc *a)
{
	int64_t parts = 0;

	for (const struct sch_got *got = a->got; got < a->got + a->got_count; got++) {
		if (sch__same(sch__text(got->name), "gpu"))
			parts += (int64_t)got->count * PARTS_PER_GPU;
		for (uint32_t k = 0; k < got->share_count; k++)
			parts += parts_of_share(got->share[k].count, got->share[k].total);
	}
	return parts;
}

static int64_t largest_use(const struct sch_home_place *place)
{
	return MU_MAX(place->use[SCH_USE_CPUS], MU_MAX(place->use[SCH_USE_MEMORY], place->use[SCH_USE_GPUS]));
}

static int by_use(const void *a, const void *b)
{
	const struct sch_home_place *x = a, *y = b;

	if (largest_use(x) != largest_use(y))
		return largest_use(x) > largest_use(y) ? -1 : 1;
	return x->node->rank < y->node->rank ? -1 : 1;
}

static struct sch_tenant empty_tenant(const struct sch_homes *homes, const struct sch_job *job,
				      const struct sch_quota_load *load, struct sch_home_place *place)
{
	return (struct sch_tenant){.job = job,
				   .load = load && load->leaf ? load : NULL,
				   .place = place,
				   .id = job->id,
				   .is_pinned = sch__refuses_to_borrow(homes->st, job)};
}

/* Whether JOB keeps other users from its nodes in PART, which may be NULL. The jobs of a partial state have no shape. */
static bool excludes_other_users(const struct sch_job *job, const struct sch_part *part)
{
	return (job->shape && job->shape->user_only) || (part && part->row->conf->exclusive_user);
}

/* For a tenant that has its places. Its nodes say under which quota it counts, and else what it holds does. */
static void complete(const struct sch_homes *homes, struct sch_tenant *tenant, const struct sch_part *part)
{
	const struct sch_ledger *ledger = homes->ledger;
	uint32_t tres = 0;

	for (uint32_t i = 0; i < tenant->count && excludes_other_users(tenant->job, part); i++)
		tenant->place[i].use[SCH_USE_CPUS] = SCH_WHOLE_NODE;
	if (tenant->count > 1)
		qsort(tenant->place, tenant->count, sizeof(*tenant->place), by_use);
	for (uint32_t i = 0; i < tenant->count; i++)
		tres |= homes->size_of[tenant->place[i].node->rank]->tres;
	if (tres & sch__ledger_leaf(ledger, tenant->job)->names)
		tenant->leaf = sch__ledger_leaf(ledger, tenant->job);
	else if (tres)
		tenant->leaf =
		    sch__quota_leaf(ledger->tree, sch__assoc(ledger->st, tenant->job->assoc), tres);
	else if (tenant->load)
		tenant->leaf = tenant->load->leaf;
}

struct sch_tenant sch__new_tenant(const struct sch_homes *homes, const struct sch_job *job,
				  const struct sch_part *part, const struct sch_quota_load *load,
				  Mu__AllocNode *const *rows, uint32_t count)
{
	struct sch_home_place *place = mu_arena_reserve(homes->ledger->arena, (count + 1) * sizeof(*place));
	struct sch_tenant tenant = empty_tenant(homes, job, load, place);

	for (uint32_t i = 0; i < count; i++) {
		const struct sch_node *n = sch__node(homes->st, rows[i]->node);

		if (mu_bits_test(&homes->with_quota, n->rank))
			tenant.place[tenant.count++] = place_of(
			    homes, n, rows[i]->cpus, (int64_t)rows[i]->mem_mib, gpu_parts_of_row(rows[i]));
	}
	complete(homes, &tenant, part);
	return tenant;
}

struct sch_tenant sch__tenant_of_run(const struct sch_homes *homes, const struct sch_job *job,
				     struct sch_home_place *place)
{
	const struct sch_run *run = job->run;
	struct sch_tenant tenant = empty_tenant(homes, job, run->holding ? &run->holding->load : NULL, place);

	for (const struct sch_alloc *a = run->alloc; a < run->alloc + run->alloc_count; a++) {
		if (a->released || a->lost)
			continue;
		/* The allocations of a partial state (sched/partial.h) have only the names. */
		const struct sch_node *n = a->node ? a->node : sch__node(homes->st, a->name->text);

		if (n && mu_bits_test(&homes->with_quota, n->rank))
			tenant.place[tenant.count++] =
			    place_of(homes, n, a->cpus, (int64_t)a->mem_mib, gpu_parts_of_alloc(a));
	}
	tenant.is_run = true;
	tenant.qos = job->qos;
	tenant.partition = job->partition;
	tenant.start_usec = job->start_usec;
	tenant.end_usec = sch__line_end_usec(job);
	tenant.is_leaving = run->preempt_end_usec || run->reclaim.due_usec;
	complete(homes, &tenant, sch__part(homes->st, sch__text(job->partition)));
	return tenant;
}
