/* sched/policy/released_node_use.c: see released_node_use.h. */
#include "sched/policy/released_node_use.h"

#include "proto/base/map_walk.h"
#include "proto/base/min_max.h"
#include "sched/policy/released_uncounted.h"
#include "sched/state/het_lookup.h"

enum { PARTS_PER_GPU = 1 << 16 };

struct occupant {
	struct occupant *next;
	uint32_t owner;
	int32_t jobs;
};

/* In parts of a GPU. */
struct blocked_gpus {
	int64_t by_cpus, by_memory;
};

struct sch_node_use {
	struct occupant **by_rank;
	/* Tables of the ledger: what the nodes have on which a leaf has jobs. */
	int64_t *on_nodes, *on_nodes_in_state;
	struct blocked_gpus *blocked; /* by holder */
};

/* Adds SIGN to the jobs of OWNER on N. Returns 1 if that is its first job there, -1 if it was its last one, and else 0. */
static int occupy(const struct sch_ledger *ledger, uint32_t owner, const struct sch_node *n, int sign)
{
	struct occupant **link = &ledger->node_use->by_rank[n->rank];

	while (*link && (*link)->owner != owner)
		link = &(*link)->next;
	if (!*link)
		*link = mu_arena_dup(ledger->arena, &(struct occupant){.owner = owner}, sizeof(**link));
	bool was_there = (*link)->jobs > 0;

	(*link)->jobs += sign;
	if (was_there == ((*link)->jobs > 0))
		return 0;
	return sign;
}

static int64_t node_amount(const struct sch_ledger *ledger, const struct sch_node *n, uint32_t t)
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

/* ---- counting ---- */

static void add_nodes(struct sch_ledger *ledger, const struct sch_job *job,
		      const struct sch_quota_holder *holder, int sign)
{
	int64_t *on_nodes = sch__ledger_row(ledger, ledger->node_use->on_nodes, holder);

	for (const struct sch_alloc *a = job->run->alloc; a < job->run->alloc + job->run->alloc_count; a++) {
		int change = a->node ? occupy(ledger, holder->index, a->node, sign) : 0;

		for (uint32_t t = 0; change && t < ledger->tree->tres_count; t++)
			on_nodes[t] += change * node_amount(ledger, a->node, t);
	}
}

static void block_gpus(const struct sch_ledger *ledger, const struct sch_alloc *a, struct blocked_gpus *sum)
{
	const struct sch_node *n = a->node;
	uint64_t parts = (uint64_t)n->gpus * PARTS_PER_GPU;

	sum->by_cpus += (int64_t)mu_fixed_muldiv(parts, a->cpus, MU_MAX(n->row->cpus, 1U));
	if (ledger->st->config.memory && n->row->real_memory_mib)
		sum->by_memory += (int64_t)mu_fixed_muldiv(parts, a->mem_mib, n->row->real_memory_mib);
}

static void count_job(struct sch_ledger *ledger, const struct sch_job *job, const struct sch_quota_load *load)
{
	const struct sch_quota_holder *holder = sch__load_holder(load);

	if (!holder->guarantees)
		return;
	for (const struct sch_alloc *a = job->run->alloc; a < job->run->alloc + job->run->alloc_count; a++)
		if (a->node && sch__has_gpus_with_quota(ledger, a->node))
			block_gpus(ledger, a, &ledger->node_use->blocked[holder->index]);
	add_nodes(ledger, job, holder, 1);
}

static const struct sch_node_use *counted_use(struct sch_ledger *ledger)
{
	struct mu_map_walk walk;
	uint64_t key = 0;

	if (ledger->node_use)
		return ledger->node_use;
	struct sch_node_use *use = mu_arena_alloc(ledger->arena, sizeof(*use));
	size_t uncounted = ledger->st->running.count;

	use->by_rank = mu_arena_alloc(ledger->arena, ledger->st->node_count * sizeof(void *));
	use->on_nodes = sch__ledger_table(ledger);
	use->blocked = mu_arena_alloc(ledger->arena, ledger->tree->holder_count * sizeof(*use->blocked));
	ledger->node_use = use;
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

void sch__leave_nodes(struct sch_ledger *ledger, const struct sch_quota_load *load)
{
	const struct sch_quota_holder *holder = sch__load_holder(load);

	if (!ledger->counts_nodes || !holder || !holder->guarantees)
		return;
	counted_use(ledger);
	for (uint32_t k = 0; k < sch__het_size(load->job); k++) {
		const struct sch_job *component = sch__het_part(ledger->st, load->job, k);

		if (component && sch__lives(component))
			add_nodes(ledger, component, holder, -1);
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
		int64_t amount = sch__has_tres(names, t) ? node_amount(ledger, n, t) : 0;

		if (amount && on_nodes[t] - amount >= sch__ledger_at(ledger, holder)[t].quota)
			return true;
	}
	return false;
}

bool sch__blocks_too_much(struct sch_ledger *ledger, const struct sch_quota_holder *holder,
			  uint32_t node_gpus)
{
	uint32_t gpus = sch__gpu_quotas(ledger, holder);
	int64_t quota = 0;

	for (uint32_t t = 0; t < ledger->tree->tres_count; t++)
		if (sch__has_tres(gpus, t))
			quota += sch__ledger_at(ledger, holder)[t].quota;
	if (!holder->guarantees || !quota || !node_gpus)
		return false;
	struct blocked_gpus sum = counted_use(ledger)->blocked[holder->index];
	int64_t nodes = (quota - 1) / node_gpus + 1;

	return (MU_MAX(sum.by_cpus, sum.by_memory) + PARTS_PER_GPU - 1) / PARTS_PER_GPU > nodes * node_gpus;
}
