/* sched/policy/node_use.c: see node_use.h. */
#include "sched/policy/node_use.h"

#include "proto/base/map_walk.h"
#include "proto/base/min_max.h"
#include "sched/policy/uncounted_jobs.h"
#include "sched/state/het_lookup.h"

enum { PARTS_PER_GPU = 1 << 16 };

struct sch_occupant {
	struct sch_occupant *next;
	uint32_t owner;
	int32_t jobs;
};

struct sch_node_use {
	bool is_counted; /* until then, it has only the blocked GPUs of starts */
	struct sch_occupancy occupancy;
	int64_t *on_nodes,
	    *on_nodes_in_state; /* tables of the ledger: what the nodes have on which a leaf has jobs */
	struct sch_blocked_gpus (*blocked)[SCH_BLOCKER_KINDS]; /* by holder */
};

int sch__occupy(const struct sch_ledger *ledger, struct sch_occupancy *occupancy, uint32_t owner,
		const struct sch_node *n, int sign)
{
	if (!occupancy->by_rank)
		occupancy->by_rank = mu_arena_alloc(ledger->arena, ledger->st->node_count * sizeof(void *));
	struct sch_occupant **link = &occupancy->by_rank[n->rank];

	while (*link && (*link)->owner != owner)
		link = &(*link)->next;
	if (!*link)
		*link = mu_arena_dup(ledger->arena, &(struct sch_occupant){.owner = owner}, sizeof(**link));
	bool was_there = (*link)->jobs > 0;

	(*link)->jobs += sign;
	if (was_there == ((*link)->jobs > 0))
		return 0;
	return sign;
}

int64_t sch__node_amount(const struct sch_ledger *ledger, const struct sch_node *n, uint32_t t)
{
	if (sch__has_tres(ledger->any_gpu, t))
		return n->gpus;
	if (sch__has_tres(ledger->gpu_types, t))
		return mu_bits_test(&ledger->type_nodes[t], n->rank) ? n->gpus : 0;
	if (ledger->tree->tres[t] == SCH_TRES_CPU)
		return n->row->cpus;
	if (ledger->tree->tres[t] == SCH_TRES_MEM)
		return (int64_t)n->row->real_memory_mib;
	return ledger->tree->tres[t] == SCH_TRES_NODE ? 1 : 0;
}

static struct sch_node_use *use_of(struct sch_ledger *ledger)
{
	if (ledger->node_use)
		return ledger->node_use;
	struct sch_node_use *use = mu_arena_alloc(ledger->arena, sizeof(*use));

	use->on_nodes = sch__ledger_table(ledger);
	use->blocked = mu_arena_alloc(ledger->arena, ledger->tree->holder_count * sizeof(*use->blocked));
	ledger->node_use = use;
	return use;
}

/* ---- counting ---- */

static void add_nodes(struct sch_ledger *ledger, const struct sch_job *job,
		      const struct sch_quota_holder *holder, int sign)
{
	struct sch_node_use *use = use_of(ledger);
	int64_t *on_nodes = sch__ledger_row(ledger, use->on_nodes, holder);

	for (const struct sch_alloc *a = job->run->alloc; a < job->run->alloc + job->run->alloc_count; a++) {
		int change = a->node ? sch__occupy(ledger, &use->occupancy, holder->index, a->node, sign) : 0;

		for (uint32_t t = 0; change && t < ledger->tree->tres_count; t++)
			on_nodes[t] += change * sch__node_amount(ledger, a->node, t);
	}
}

void sch__block_gpus(const struct sch_ledger *ledger, const struct sch_node *n, uint32_t cpus,
		     uint64_t mem_mib, struct sch_blocked_gpus *sum)
{
	uint64_t parts = (uint64_t)n->gpus * PARTS_PER_GPU;

	if (!sch__has_gpus_with_quota(ledger, n))
		return;
	sum->node_gpus = MU_MAX(sum->node_gpus, n->gpus);
	sum->by_cpus += (int64_t)mu_fixed_muldiv(parts, cpus, MU_MAX(n->row->cpus, 1U));
	if (ledger->st->config.memory && n->row->real_memory_mib)
		sum->by_memory += (int64_t)mu_fixed_muldiv(parts, mem_mib, n->row->real_memory_mib);
}

static void add_blocked(struct sch_blocked_gpus *sum, const struct sch_blocked_gpus *more, int sign)
{
	sum->by_cpus += sign * more->by_cpus;
	sum->by_memory += sign * more->by_memory;
}

void sch__blocked_add(struct sch_ledger *ledger, const struct sch_quota_holder *holder, bool is_pinned,
		      const struct sch_blocked_gpus *blocked, int sign)
{
	struct sch_blocked_gpus *sums = use_of(ledger)->blocked[holder->index];

	add_blocked(&sums[SCH_ALL_BLOCKERS], blocked, sign);
	if (is_pinned)
		add_blocked(&sums[SCH_PINNED_BLOCKERS], blocked, sign);
}

static void count_job(struct sch_ledger *ledger, const struct sch_job *job, const struct sch_quota_load *load)
{
	const struct sch_quota_holder *holder = sch__load_holder(load);
	struct sch_blocked_gpus blocked = {0};

	if (!holder->guarantees)
		return;
	for (const struct sch_alloc *a = job->run->alloc; a < job->run->alloc + job->run->alloc_count; a++)
		if (a->node)
			sch__block_gpus(ledger, a->node, a->cpus, a->mem_mib, &blocked);
	sch__blocked_add(ledger, holder, load->pinned, &blocked, 1);
	add_blocked(&ledger->node_use->blocked[holder->index][SCH_BLOCKERS_IN_STATE], &blocked, 1);
	add_nodes(ledger, job, holder, 1);
}

static const struct sch_node_use *counted_use(struct sch_ledger *ledger)
{
	struct sch_node_use *use = use_of(ledger);
	struct mu_map_walk walk;
	uint64_t key = 0;

	if (use->is_counted)
		return use;
	use->is_counted = true;
	size_t uncounted = ledger->st->running.count;

	mu_map_walk_from_u64(&walk, &ledger->tree->by_start, 0);
	for (const struct sch_holding *holding; (holding = mu_map_walk_next_u64(&walk, &key));) {
		if (holding->job->state == JOB_RUNNING)
			uncounted--;
		if (!sch__ledger_counts_as_gone(ledger, holding))
			count_job(ledger, holding->job, &holding->load);
	}
	mu_map_walk_from_u64(&walk, &ledger->st->running, 0);
	for (const struct sch_job *job; uncounted && (job = mu_map_walk_next_u64(&walk, &key));) {
		struct sch_quota_load load;

		if (sch__stays_uncounted(ledger, job, &load))
			count_job(ledger, job, &load);
	}
	use->on_nodes_in_state =
	    mu_arena_dup(ledger->arena, use->on_nodes,
			 sizeof(int64_t) * ledger->tree->holder_count * ledger->tree->tres_count);
	return use;
}

void sch__node_use_add(struct sch_ledger *ledger, const struct sch_job *job,
		       const struct sch_quota_load *load, int sign)
{
	const struct sch_quota_holder *holder = sch__load_holder(load);

	if (!ledger->counts_nodes || !holder || !holder->guarantees)
		return;
	counted_use(ledger);
	add_nodes(ledger, job, holder, sign);
}

void sch__node_use_add_whole(struct sch_ledger *ledger, const struct sch_quota_load *load, int sign)
{
	for (uint32_t k = 0; k < sch__het_size(load->job); k++) {
		const struct sch_job *component = sch__het_part(ledger->st, load->job, k);

		if (component && sch__lives(component))
			sch__node_use_add(ledger, component, load, sign);
	}
}

/* ---- questions ---- */

bool sch__has_spare_node(struct sch_ledger *ledger, const struct sch_quota_load *load, bool in_state)
{
	const struct sch_quota_holder *holder = sch__load_holder(load);
	const struct sch_node_use *use = counted_use(ledger);
	const int64_t *on_nodes =
	    sch__ledger_row(ledger, in_state ? use->on_nodes_in_state : use->on_nodes, holder);
	const struct sch_node *n = load->job->run->alloc->node;
	uint32_t names = holder->names & (load->leaf ? load->uses : ledger->any_gpu | ledger->gpu_types);

	for (uint32_t t = 0; n && t < ledger->tree->tres_count; t++) {
		int64_t amount = sch__has_tres(names, t) ? sch__node_amount(ledger, n, t) : 0;

		if (amount && on_nodes[t] - amount >= sch__ledger_at(ledger, holder)[t].quota)
			return true;
	}
	return false;
}

bool sch__blocks_too_much(struct sch_ledger *ledger, const struct sch_quota_holder *holder,
			  enum sch_blockers jobs, const struct sch_blocked_gpus *more)
{
	uint32_t gpus = sch__gpu_quotas(ledger, holder);
	int64_t quota = 0;

	for (uint32_t t = 0; t < ledger->tree->tres_count; t++)
		if (sch__has_tres(gpus, t))
			quota += sch__ledger_at(ledger, holder)[t].quota;
	if (!holder->guarantees || !quota || !more->node_gpus)
		return false;
	struct sch_blocked_gpus sum = counted_use(ledger)->blocked[holder->index][jobs];
	int64_t nodes = (quota - 1) / more->node_gpus + 1;

	add_blocked(&sum, more, 1);
	return (MU_MAX(sum.by_cpus, sum.by_memory) + PARTS_PER_GPU - 1) / PARTS_PER_GPU >
	       nodes * more->node_gpus;
}
