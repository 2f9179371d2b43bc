/* sched/backfill/home_nodes.c: see home_nodes.h. */
#include "sched/backfill/home_nodes.h"

#include "proto/base/min_max.h"
#include "sched/state/topology.h"

struct sch_home_place sch__least_place(const struct sch_homes *homes, const struct sch_minimum *least,
				       const struct sch_node *n)
{
	int64_t cpus = least->idle ? n->row->cpus : least->node.cpus;

	return sch__home_place(homes, n, cpus, least->node.mem_mib, least->node.gpus);
}

/* The share with which BUDGET gives a job with LEAST a place on N; 0 if it cannot. */
static int64_t share_for(const struct sch_homes *homes, struct sch_home_budget budget,
			 const struct sch_minimum *least, const struct sch_node *n)
{
	struct sch_home_place place = sch__least_place(homes, least, n);

	return sch__fit_place(homes, &budget, &place) ? place.share : 0;
}

/* ---- nodes ---- */

/* Adds the divided ones among NODES on which the job has a place to OWN, or if they are not the holder's to SPARE. Returns a bit
 * for each TRES of those that get a part of it. */
static uint32_t add_divided(const struct sch_homes *homes, const struct sch_home_budget *budget,
			    const struct sch_minimum *least, enum sch_spare_homes which,
			    const struct mu_bits *nodes, struct mu_bits *own, struct mu_bits *spare)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits tightest = {0};
	int64_t least_unowned = INT64_MAX;
	uint32_t tres = 0;

	for (uint32_t r = 0; (r = mu_bits_next(&homes->divided, r)) != UINT32_MAX; r++) {
		const struct sch_node *n = homes->ledger->st->by_rank[r];
		int64_t share = mu_bits_test(nodes, r) ? share_for(homes, *budget, least, n) : 0;

		if (!share)
			continue;
		int64_t unowned = sch__unowned_share(homes, n);
		bool is_home_of_department = share == SCH_WHOLE_NODE || unowned < share;

		if (mu_bits_test(&homes->of[budget->holder->index].nodes, r)) {
			mu_bits_set(own, r);
		} else if (which == SCH_ANY_HOMES || is_home_of_department) {
			mu_bits_set(spare, r);
		} else if (unowned <= least_unowned) {
			if (unowned < least_unowned)
				mu_bits_free(&tightest);
			least_unowned = unowned;
			mu_bits_set(&tightest, r);
			tres |= homes->size_of[r]->tres;
		}
	}
	mu_bits_or(spare, &tightest);
	return tres;
}

/* Adds those of NODES that are nobody's to SPARE, but not for a part of the TRES that a divided node has room for. */
static void add_unowned(const struct sch_homes *homes, const struct sch_home_budget *budget,
			const struct sch_minimum *least, const struct mu_bits *nodes, uint32_t divided_tres,
			struct mu_bits *spare)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits alike = {0};

	for (const struct sch_node_size *size = homes->sizes; size; size = size->next) {
		if (!(size->tres & budget->holder->names))
			continue;
		mu_bits_copy(&alike, &size->class->nodes);
		mu_bits_and(&alike, nodes);
		mu_bits_andnot(&alike, &homes->of[0].nodes);
		uint32_t first = mu_bits_next(&alike, 0);

		if (first == UINT32_MAX)
			continue;
		int64_t share = share_for(homes, *budget, least, homes->ledger->st->by_rank[first]);

		if (share == SCH_WHOLE_NODE || (share && (size->tres & ~divided_tres)))
			mu_bits_or(spare, &alike);
	}
}

/* ---- blocks ---- */

struct block {
	bool is_own;
	int64_t reserved; /* how many of its nodes the quotas of other holders fill */
	uint32_t counted; /* 1 + the index of the last of those */
};

/* Enters in BLOCK, which goes by the leaves of TOPOLOGY, where HOLDER and the other leaves of the quotas have homes. */
static void find_owners(const struct sch_homes *homes, const struct sch_quota_holder *holder,
			const struct sch_topology *topology, struct block *block)
{
	const struct sch_ledger *ledger = homes->ledger;

	for (uint32_t i = 0; i < ledger->tree->holder_count; i++) {
		const struct sch_quota_holder *other = ledger->tree->holder[i];
		const struct mu_bits *nodes = &homes->of[i].nodes;
		bool is_apart = !sch__holder_is_below(other, holder) &&
				sch__holder_is_below(holder, other->parent) &&
				!sch__holder_is_below(holder, other);
		uint32_t first = other == holder || is_apart ? mu_bits_next(nodes, 0) : UINT32_MAX;

		if (first == UINT32_MAX)
			continue;
		struct sch_home_budget budget = sch__home_budget(homes, other);
		int64_t filled =
		    mu_bits_count(nodes) +
		    sch__whole_nodes(sch__nodes_in_budget(homes, &budget, ledger->st->by_rank[first]));

		for (uint32_t r = first; r != UINT32_MAX; r = mu_bits_next(nodes, r + 1)) {
			struct block *own = &block[topology->leaf[r]];

			if (other == holder)
				own->is_own = true;
			else if (own->counted != i + 1)
				own->reserved += filled;
			own->counted = i + 1;
		}
	}
}

/* Keeps of the SPARE nodes those in the blocks that the holder should use. If there are none, it may use all. */
static void keep_to_blocks(const struct sch_homes *homes, const struct sch_home_budget *budget,
			   const struct sch_topology *topology, struct mu_bits *spare)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf memory = {0};
	MU_CLEANUP(mu_bits_free) struct mu_bits own = {0};
	MU_CLEANUP(mu_bits_free) struct mu_bits divided = {0};
	MU_CLEANUP(mu_bits_free) struct mu_bits unowned = {0};
	size_t bytes = (topology->switch_count + 2) * sizeof(struct block);
	struct block *block = memset(mu_buf_grow(&memory, bytes), 0, bytes);
	const struct sch_node *first = homes->ledger->st->by_rank[mu_bits_next(spare, 0)];

	find_owners(homes, budget->holder, topology, block);
	for (uint32_t r = 0; (r = mu_bits_next(spare, r)) != UINT32_MAX; r++)
		if (block[topology->leaf[r]].is_own)
			mu_bits_set(&own, r);
	int64_t missing = sch__whole_nodes(sch__nodes_in_budget(homes, budget, first)) - mu_bits_count(&own);

	for (uint32_t r = 0; missing > 0 && (r = mu_bits_next(spare, r)) != UINT32_MAX; r++) {
		const struct block *its = &block[topology->leaf[r]];

		if (its->is_own)
			continue;
		if (!its->reserved)
			mu_bits_set(&unowned, r);
		else if (its->reserved + missing <= topology->nodes_of_leaf[topology->leaf[r]])
			mu_bits_set(&divided, r);
	}
	const struct mu_bits *further = mu_bits_count(&divided) ? &divided : &unowned;

	if (missing > mu_bits_count(further))
		return;
	mu_bits_copy(spare, &own);
	mu_bits_or(spare, further);
}

void sch__keep_possible_homes(const struct sch_homes *homes, const struct sch_home_budget *budget,
			      const struct sch_part *part, const struct sch_minimum *least,
			      enum sch_spare_homes which, struct mu_bits *nodes)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits own = {0};
	MU_CLEANUP(mu_bits_free) struct mu_bits spare = {0};
	const struct sch_topology *topology = sch__topology(homes->ledger->st, part);

	mu_bits_copy(&own, &homes->of[budget->holder->index].nodes);
	mu_bits_and(&own, nodes);
	mu_bits_andnot(&own, &homes->divided);
	uint32_t divided_tres = add_divided(homes, budget, least, which, nodes, &own, &spare);

	add_unowned(homes, budget, least, nodes, divided_tres, &spare);
	if (which == SCH_PACKED_HOMES && topology->blocks && mu_bits_count(&spare))
		keep_to_blocks(homes, budget, topology, &spare);
	mu_bits_andnot(nodes, &homes->with_quota);
	mu_bits_or(nodes, &own);
	mu_bits_or(nodes, &spare);
}
