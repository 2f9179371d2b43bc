/* sched/policy/released_uncounted.c: see released_uncounted.h. */
#include "sched/policy/released_uncounted.h"

#include "proto/base/map_walk.h"
#include "sched/state/het_lookup.h"

enum { PARTS_PER_GPU = 1 << 16 };

static int64_t gpu_parts_of(const struct sch_alloc *a)
{
	int64_t parts = 0;

	for (const struct sch_got *got = a->got; got < a->got + a->got_count; got++)
		for (uint32_t i = 0; i < got->share_count; i++)
			if (got->share[i].total)
				parts += (int64_t)got->share[i].count * PARTS_PER_GPU / got->share[i].total;
	return parts;
}

bool sch__has_gpus_with_quota(const struct sch_ledger *ledger, const struct sch_node *n)
{
	for (uint32_t t = 0; t < ledger->tree->tres_count; t++)
		if (sch__has_tres(ledger->gpu_types, t) && mu_bits_test(&ledger->type_nodes[t], n->rank))
			return true;
	return ledger->any_gpu && n->gpus;
}

static void add_component(const struct sch_ledger *ledger, const struct sch_job *job,
			  struct sch_quota_load *load)
{
	for (uint32_t i = 0; i < job->run->alloc_count; i++) {
		const struct sch_alloc *a = &job->run->alloc[i];

		if (!a->node || !sch__has_gpus_with_quota(ledger, a->node))
			continue;
		if (!load->home)
			load->home = sch__ledger_leaf(ledger, job);
		load->gpu_parts += gpu_parts_of(a);
	}
}

void sch__uncounted_load(const struct sch_ledger *ledger, const struct sch_job *job,
			 struct sch_quota_load *load)
{
	if (!(ledger->any_gpu | ledger->gpu_types) || !sch__since(ledger->st, SCH_LEVEL_QUOTA_GUARANTEE))
		return;
	for (uint32_t k = 0; k < sch__het_size(job); k++) {
		const struct sch_job *component = sch__het_part(ledger->st, job, k);

		if (component && component->state == JOB_RUNNING && !sch__rare(component)->resv)
			add_component(ledger, component, load);
	}
	load->pinned = sch__refuses_to_borrow(ledger->st, job);
}

bool sch__stays_uncounted(const struct sch_ledger *ledger, const struct sch_job *job,
			  struct sch_quota_load *ret)
{
	bool is_gone = job->run->reclaim.due_usec ? !ledger->is_for_signals : job->run->preempt_end_usec != 0;

	if (is_gone || sch__rare(job)->resv || sch__quota_holding(ledger->tree, job))
		return false;
	*ret = (struct sch_quota_load){.pinned = sch__refuses_to_borrow(ledger->st, job)};
	add_component(ledger, job, ret);
	return ret->home != NULL;
}

static void count_gpu_parts(struct sch_ledger *ledger)
{
	struct mu_map_walk walk;
	uint64_t end = 0;

	ledger->knows_gpu_parts = true;
	mu_map_walk_from_u64(&walk, &ledger->st->running, 0);
	for (const struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &end));) {
		struct sch_quota_load load;

		if (sch__stays_uncounted(ledger, job, &load))
			sch__ledger_add_staying(ledger, &load, 1);
	}
}

static bool shares_exceed_quota(struct sch_ledger *ledger, const struct sch_quota_holder *holder)
{
	const struct sch_ledger_entry *entry = sch__ledger_at(ledger, holder);
	uint32_t gpus = sch__gpu_quotas(ledger, holder);
	int64_t unused = 0;

	if (!ledger->knows_gpu_parts)
		count_gpu_parts(ledger);
	for (uint32_t t = 0; t < ledger->tree->tres_count; t++)
		if (sch__has_tres(gpus, t))
			unused += entry[t].quota - entry[t].staying;
	return (ledger->gpu_parts[holder->index] + PARTS_PER_GPU - 1) / PARTS_PER_GPU > unused;
}

bool sch__uncounted_is_borrowing(struct sch_ledger *ledger, const struct sch_quota_holder *taker,
				 const struct sch_quota_load *load)
{
	if (!load->home || load->pinned || sch__holder_is_below(load->home, taker))
		return false;
	for (const struct sch_quota_holder *holder = load->home;
	     holder->guarantees && !sch__holder_is_below(taker, holder); holder = holder->parent)
		if (!load->gpu_parts || !shares_exceed_quota(ledger, holder))
			return false;
	return true;
}
