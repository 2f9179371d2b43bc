/* sched/policy/homes.c: see homes.h. */
#include "sched/policy/homes.h"

#include <stdlib.h>

#include "proto/base/map_walk.h"
#include "proto/base/min_max.h"
#include "sched/policy/released_homes.h"
#include "sched/state/account.h"
#include "sched/state/het_lookup.h"
#include "sched/state/queue.h"

enum { PARTS_PER_GPU = 720720, NODES_IN_BUDGET_MAX = 1 << 24 };

/* The sum of the tenants on one node that have the same holder and share. */
struct sch_stake {
	struct sch_stake *next;
	const struct sch_quota_holder *holder;
	int64_t share;
	int64_t tenants, use[SCH_USE_KINDS];
};

/* ---- the sums ---- */

static int64_t amount_of_share(int64_t amount, int64_t share)
{
	if (share == SCH_WHOLE_NODE)
		return amount;
	int64_t result = (int64_t)mu_fixed_muldiv((uint64_t)amount, (uint64_t)share, SCH_WHOLE_NODE);

	if (amount && (int64_t)mu_fixed_muldiv((uint64_t)result, SCH_WHOLE_NODE, (uint64_t)amount) < share)
		result++;
	return result;
}

/* The child of TOP at or below which the tenants of STAKE are; NULL if there is none. */
static const struct sch_quota_holder *child_with(const struct sch_quota_holder *top,
						 const struct sch_stake *stake)
{
	const struct sch_quota_holder *holder = stake->tenants ? stake->holder : NULL;

	while (holder && holder->parent != top)
		holder = holder->parent;
	return holder;
}

static int64_t share_in(const struct sch_stake *stakes, const struct sch_quota_holder *holder);

// NOLINTNEXTLINE(misc-no-recursion): SCH_TREE_DEPTH_MAX bounds the depth
static int64_t share_of_children(const struct sch_stake *stakes, const struct sch_quota_holder *holder)
{
	int64_t sum = 0;

	for (const struct sch_stake *stake = stakes; stake && holder->rest; stake = stake->next) {
		const struct sch_quota_holder *child = child_with(holder, stake);
		const struct sch_stake *first = stakes;

		while (child && child_with(holder, first) != child)
			first = first->next;
		if (child && first == stake)
			sum += share_in(stakes, child);
	}
	return sum;
}

// NOLINTNEXTLINE(misc-no-recursion): likewise
static int64_t share_in(const struct sch_stake *stakes, const struct sch_quota_holder *holder)
{
	int64_t share = share_of_children(stakes, holder);

	for (const struct sch_stake *stake = stakes; stake; stake = stake->next)
		if (stake->tenants && stake->holder == holder)
			share = MU_MAX(share, stake->share);
	return MU_MIN(share, SCH_WHOLE_NODE);
}

int64_t sch__home_share(const struct sch_homes *homes, const struct sch_quota_holder *holder,
			const struct sch_node *n)
{
	return share_in(homes->stakes[n->rank], holder);
}

int64_t sch__unowned_share(const struct sch_homes *homes, const struct sch_node *n)
{
	return SCH_WHOLE_NODE - sch__home_share(homes, homes->ledger->tree->holder[0], n);
}

/* What the holders own that are neither above nor below HOLDER. */
static int64_t share_of_others(const struct sch_stake *stakes, const struct sch_quota_holder *holder)
{
	int64_t sum = 0;

	for (; holder->parent; holder = holder->parent)
		sum += share_of_children(stakes, holder->parent) - share_in(stakes, holder);
	return sum;
}

static void set_member(struct mu_bits *nodes, uint32_t rank, bool is_member)
{
	if (is_member)
		mu_bits_set(nodes, rank);
	else
		mu_bits_clear(nodes, rank);
}

/* Adds what LOWEST and the holders above it own of N to their sums, or with a SIGN of -1 takes it out. */
static void count_node(struct sch_homes *homes, const struct sch_quota_holder *lowest,
		       const struct sch_node *n, int sign)
{
	bool has_whole_owner = false, has_owner = false;

	for (const struct sch_quota_holder *holder = lowest; holder; holder = holder->parent) {
		struct sch_holder_homes *own = &homes->of[holder->index];
		int64_t share = sch__home_share(homes, holder, n);

		for (uint32_t t = 0; share && t < homes->ledger->tree->tres_count; t++)
			own->bound[t] += sign * amount_of_share(homes->size_of[n->rank]->amount[t], share);
		set_member(&own->nodes, n->rank, share > 0);
	}
	for (const struct sch_stake *stake = homes->stakes[n->rank]; stake; stake = stake->next) {
		if (!stake->tenants)
			continue;
		has_owner = true;
		if (!stake->holder->rest && stake->share == SCH_WHOLE_NODE)
			has_whole_owner = true;
	}
	set_member(&homes->divided, n->rank, has_owner && !has_whole_owner);
}

static void add_place(struct sch_homes *homes, const struct sch_quota_holder *holder,
		      const struct sch_home_place *place, int sign)
{
	struct sch_stake **link = &homes->stakes[place->node->rank];

	while (*link && ((*link)->holder != holder || (*link)->share != place->share))
		link = &(*link)->next;
	if (!*link)
		*link = mu_arena_dup(homes->ledger->arena,
				     &(struct sch_stake){.holder = holder, .share = place->share},
				     sizeof(**link));
	struct sch_stake *stake = *link;
	bool changes_owners = !stake->tenants || !(stake->tenants + sign);

	if (changes_owners)
		count_node(homes, holder, place->node, -1);
	stake->tenants += sign;
	for (int k = 0; k < SCH_USE_KINDS; k++)
		stake->use[k] += sign * place->use[k];
	if (changes_owners)
		count_node(homes, holder, place->node, 1);
}

void sch__homes_add(struct sch_homes *homes, struct sch_tenant *tenant, bool is_added)
{
	if (!tenant->holder || tenant->is_added == is_added)
		return;
	struct sch_holder_homes *leaf = &homes->of[tenant->leaf->index];
	int sign = is_added ? 1 : -1;

	if (!tenant->is_listed) {
		tenant->next = leaf->tenants;
		leaf->tenants = tenant;
	}
	tenant->is_listed = true;
	tenant->is_added = is_added;
	leaf->version++;
	for (uint32_t i = 0; i < tenant->count; i++)
		add_place(homes, tenant->holder, &tenant->place[i], sign);
	for (const struct sch_quota_holder *holder = tenant->holder; tenant->load && holder;
	     holder = holder->parent) {
		for (uint32_t t = 0; t < homes->ledger->tree->tres_count; t++) {
			sch__ledger_at(homes->ledger, holder)[t].safe += sign * tenant->load->amount[t];
			if (sch__lives(tenant->job))
				homes->of[holder->index].safe_runs[t] += sign * tenant->load->amount[t];
		}
	}
}

/* ---- binding ---- */

struct sch_home_budget sch__home_budget(const struct sch_homes *homes, const struct sch_quota_holder *holder)
{
	struct sch_home_budget budget;

	budget.holder = holder;
	for (uint32_t t = 0; t < homes->ledger->tree->tres_count; t++)
		budget.left[t] =
		    sch__ledger_at(homes->ledger, holder)[t].quota - homes->of[holder->index].bound[t];
	return budget;
}

/* As sch__nodes_in_budget, if the holder gave back the share OWNED of N. The scarcest TRES decides. */
static int64_t nodes_filled(const struct sch_homes *homes, const struct sch_home_budget *budget,
			    const struct sch_node *n, int64_t owned)
{
	const struct sch_node_size *size = homes->size_of[n->rank];
	uint32_t counted = budget->holder->names & size->tres;
	uint64_t filled = counted ? NODES_IN_BUDGET_MAX * SCH_WHOLE_NODE : 0;

	for (uint32_t t = 0; t < homes->ledger->tree->tres_count; t++) {
		if (!sch__has_tres(counted, t))
			continue;
		int64_t left = budget->left[t] + amount_of_share(size->amount[t], owned);

		if (left <= 0)
			return 0;
		filled = MU_MIN(filled,
				mu_fixed_muldiv((uint64_t)left, SCH_WHOLE_NODE, (uint64_t)size->amount[t]));
	}
	return (int64_t)filled;
}

int64_t sch__nodes_in_budget(const struct sch_homes *homes, const struct sch_home_budget *budget,
			     const struct sch_node *n)
{
	return nodes_filled(homes, budget, n, 0);
}

void sch__spend_share(const struct sch_homes *homes, struct sch_home_budget *budget, const struct sch_node *n,
		      int64_t share)
{
	for (uint32_t t = 0; t < homes->ledger->tree->tres_count; t++)
		budget->left[t] -= amount_of_share(homes->size_of[n->rank]->amount[t], share);
}

/* The share that HOLDER needs for PLACE beside the tenants that it has there. */
static int64_t share_needed(const struct sch_stake *stakes, const struct sch_quota_holder *holder,
			    const struct sch_home_place *place)
{
	int64_t most = 1;

	for (int k = 0; k < SCH_USE_KINDS; k++) {
		int64_t use = place->use[k];

		for (const struct sch_stake *stake = stakes; stake; stake = stake->next)
			if (sch__holder_is_below(stake->holder, holder))
				use += stake->use[k];
		most = MU_MAX(most, use);
	}
	return MU_MIN(most, SCH_WHOLE_NODE);
}

/* As sch__fit_place. The holder keeps the share STORED if it can; 0: it has none. */
static bool fit_place(const struct sch_homes *homes, struct sch_home_budget *budget,
		      struct sch_home_place *place, int64_t stored)
{
	const struct sch_node *n = place->node;
	const struct sch_stake *stakes = homes->stakes[n->rank];
	int64_t owned = share_in(stakes, budget->holder),
		needed = share_needed(stakes, budget->holder, place);

	place->share = owned;
	if (owned >= needed && owned >= stored)
		return true;
	int64_t filled = nodes_filled(homes, budget, n, owned);
	int64_t room = MU_MIN(filled, SCH_WHOLE_NODE - share_of_others(stakes, budget->holder));
	/* Beside other holders, it binds only the part of its quota that fills no whole node. */
	const int64_t choices[] = {stored, MU_MIN(filled, SCH_WHOLE_NODE), filled % SCH_WHOLE_NODE};

	for (size_t i = 0; i < sizeof choices / sizeof *choices; i++) {
		if (choices[i] < MU_MAX(needed, owned) || choices[i] > room)
			continue;
		place->share = choices[i];
		for (uint32_t t = 0; t < homes->ledger->tree->tres_count; t++) {
			int64_t amount = homes->size_of[n->rank]->amount[t];

			budget->left[t] -=
			    amount_of_share(amount, place->share) - amount_of_share(amount, owned);
		}
		return true;
	}
	return owned >= needed;
}

bool sch__fit_place(const struct sch_homes *homes, struct sch_home_budget *budget,
		    struct sch_home_place *place)
{
	return fit_place(homes, budget, place, 0);
}

static int64_t stored_share(const Mu__RunHomes *stored, const struct sch_node *n)
{
	if (!stored)
		return 0;
	for (size_t i = 0; i < stored->n_part_node && i < stored->n_part_share; i++)
		if (sch__same(stored->part_node[i], n->row->name))
			return MU_MIN((int64_t)stored->part_share[i], SCH_WHOLE_NODE);
	return SCH_WHOLE_NODE;
}

bool sch__fit_tenant(const struct sch_homes *homes, struct sch_home_budget budget, struct sch_tenant *tenant,
		     const Mu__RunHomes *stored)
{
	tenant->holder = NULL;
	if (tenant->load && !sch__ledger_has_room(homes->ledger, budget.holder, tenant->load))
		return false;
	if (!tenant->count && !(tenant->load && (tenant->load->uses & budget.holder->names)))
		return false;
	for (uint32_t i = 0; i < tenant->count; i++)
		if (!fit_place(homes, &budget, &tenant->place[i],
			       stored_share(stored, tenant->place[i].node)))
			return false;
	tenant->holder = budget.holder;
	return true;
}

bool sch__binds_more(const struct sch_homes *homes, const struct sch_tenant *tenant)
{
	for (uint32_t i = 0; i < tenant->count; i++)
		if (tenant->place[i].share > sch__home_share(homes, tenant->holder, tenant->place[i].node))
			return true;
	return !tenant->count;
}

const struct sch_quota_holder *sch__holder_at(const struct sch_tenant *tenant, uint32_t level)
{
	const struct sch_quota_holder *holder = tenant->leaf;

	/* Accounts without a quota use the nodes that nobody was given only for the jobs that refuse to borrow. */
	if (tenant->is_pinned)
		return level == 1 ? holder : NULL;
	for (; holder && level > 1; level--)
		holder = holder->parent;
	return level && holder && holder->guarantees ? holder : NULL;
}

uint32_t sch__level_of(const struct sch_tenant *tenant)
{
	return tenant->holder ? tenant->leaf->depth - tenant->holder->depth + 1 : UINT32_MAX;
}

/* ---- runs ---- */

static struct sch_tenant **slot_of(const struct sch_homes *homes, uint32_t id)
{
	uint32_t slot = (uint32_t)(id * UINT64_C(0x9e3779b97f4a7c15) >> 32) & homes->id_mask;

	while (homes->by_id[slot] && homes->by_id[slot]->job->id != id)
		slot = (slot + 1) & homes->id_mask;
	return &homes->by_id[slot];
}

struct sch_tenant *sch__tenant_of(const struct sch_homes *homes, const struct sch_job *job)
{
	return job ? *slot_of(homes, job->id) : NULL;
}

static struct sch_tenant *component_of(const struct sch_homes *homes, const struct sch_job *job, uint32_t k)
{
	return sch__tenant_of(homes, sch__het_part(homes->ledger->st, job, k));
}

static bool fits_as_stored(void *arg, struct sch_tenant *tenant, const struct sch_quota_holder *holder)
{
	return sch__fit_tenant(arg, sch__home_budget(arg, holder), tenant, tenant->job->run->homes);
}

static void evict_run(struct sch_homes *homes, const struct sch_job *job)
{
	for (uint32_t k = 0; k < sch__het_size(job); k++) {
		struct sch_tenant *tenant = component_of(homes, job, k);

		if (!tenant)
			continue;
		sch__homes_add(homes, tenant, false);
		tenant->holder = NULL;
	}
}

/* A tenant with other homes, for the case that not all components fit. */
struct earlier_homes {
	struct earlier_homes *next;
	struct sch_tenant *tenant;
	const struct sch_quota_holder *holder;
	struct sch_home_place *place;
};

static struct earlier_homes *remember(struct sch_homes *homes, struct sch_tenant *tenant,
				      struct earlier_homes *others)
{
	struct mu_arena *arena = homes->ledger->arena;
	struct earlier_homes earlier = {others, tenant, tenant->holder, tenant->place};

	tenant->place = mu_arena_dup(arena, tenant->place, (tenant->count + 1) * sizeof(*tenant->place));
	return mu_arena_dup(arena, &earlier, sizeof earlier);
}

bool sch__move_run(struct sch_homes *homes, const struct sch_job *job, uint32_t level, sch_tenant_fits *fits,
		   void *arg)
{
	struct earlier_homes *earlier = NULL;
	bool all_fit = true;

	for (uint32_t k = 0; k < sch__het_size(job) && all_fit; k++) {
		struct sch_tenant *tenant = component_of(homes, job, k);

		if (!tenant)
			continue;
		const struct sch_quota_holder *holder = sch__holder_at(tenant, level);

		sch__homes_add(homes, tenant, false);
		if (tenant->holder)
			earlier = remember(homes, tenant, earlier);
		tenant->holder = NULL;
		all_fit = holder && fits(arg, tenant, holder);
		sch__homes_add(homes, tenant, all_fit);
	}
	if (all_fit)
		return true;
	evict_run(homes, job);
	for (; earlier; earlier = earlier->next) {
		earlier->tenant->holder = earlier->holder;
		earlier->tenant->place = earlier->place;
		sch__homes_add(homes, earlier->tenant, true);
	}
	return false;
}

static bool has_too_many_homes(const struct sch_homes *homes, const struct sch_quota_holder *holder)
{
	for (uint32_t t = 0; t < homes->ledger->tree->tres_count; t++)
		if (sch__has_tres(holder->names, t) &&
		    homes->of[holder->index].bound[t] > sch__ledger_at(homes->ledger, holder)[t].quota)
			return true;
	return false;
}

/* Whether TENANT is on the homes of a department that has too many. */
static bool is_in_excess(const struct sch_homes *homes, const struct sch_tenant *tenant)
{
	return tenant->is_added && tenant->holder != tenant->leaf &&
	       has_too_many_homes(homes, tenant->holder);
}

void sch__trim_departments(struct sch_homes *homes)
{
	if (!homes->ledger->tree->is_nested)
		return;
	uint32_t *level = NULL;

	for (uint32_t i = homes->run_count; i-- > 0;) {
		if (!is_in_excess(homes, &homes->run[i]))
			continue;
		if (!level)
			level = mu_arena_alloc(homes->ledger->arena, homes->run_count * sizeof(*level));
		level[i] = sch__level_of(&homes->run[i]);
		evict_run(homes, homes->run[i].job);
	}
	/* Some of them were on nodes that the department keeps. */
	for (uint32_t i = 0; level && i < homes->run_count; i++)
		if (level[i])
			sch__move_run(homes, homes->run[i].job, level[i], fits_as_stored, homes);
}

/* ---- tenants ---- */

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
	uint64_t memory = homes->ledger->st->config.memory ? n->row->real_memory_mib : 0;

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
				      const struct sch_quota_load *load, uint32_t places)
{
	return (struct sch_tenant){
	    .job = job,
	    .load = load && load->leaf ? load : NULL,
	    .place = mu_arena_reserve(homes->ledger->arena, (places + 1) * sizeof(struct sch_home_place)),
	    .is_pinned = sch__refuses_to_borrow(homes->ledger->st, job)};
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
	struct sch_tenant tenant = empty_tenant(homes, job, load, count);

	for (uint32_t i = 0; i < count; i++) {
		const struct sch_node *n = sch__node(homes->ledger->st, rows[i]->node);

		if (mu_bits_test(&homes->with_quota, n->rank))
			tenant.place[tenant.count++] = place_of(
			    homes, n, rows[i]->cpus, (int64_t)rows[i]->mem_mib, gpu_parts_of_row(rows[i]));
	}
	complete(homes, &tenant, part);
	return tenant;
}

static struct sch_tenant tenant_of_run(const struct sch_homes *homes, const struct sch_job *job)
{
	const struct sch_run *run = job->run;
	struct sch_tenant tenant =
	    empty_tenant(homes, job, run->holding ? &run->holding->load : NULL, run->alloc_count);

	for (const struct sch_alloc *a = run->alloc; a < run->alloc + run->alloc_count; a++) {
		if (a->released || a->lost)
			continue;
		/* The allocations of a partial state (sched/partial.h) have only the names. */
		const struct sch_node *n = a->node ? a->node : sch__node(homes->ledger->st, a->name->text);

		if (n && mu_bits_test(&homes->with_quota, n->rank))
			tenant.place[tenant.count++] =
			    place_of(homes, n, a->cpus, (int64_t)a->mem_mib, gpu_parts_of_alloc(a));
	}
	tenant.end_usec = sch__line_end_usec(job);
	tenant.is_leaving = run->preempt_end_usec || run->reclaim.due_usec;
	complete(homes, &tenant, sch__part(homes->ledger->st, sch__text(job->partition)));
	return tenant;
}

/* ---- opening ---- */

static struct mu_bits new_nodes(const struct sch_ledger *ledger)
{
	uint32_t words = ledger->st->node_count / 64 + 1;

	return (struct mu_bits){mu_arena_alloc(ledger->arena, words * sizeof(uint64_t)), words};
}

static void find_sizes(struct sch_homes *homes)
{
	const struct sch_ledger *ledger = homes->ledger;
	struct mu_map_walk walk;
	uint64_t key = 0;

	mu_map_walk_from_u64(&walk, &ledger->st->classes, 0);
	for (const struct sch_class *class; (class = mu_map_walk_next_u64(&walk, &key));) {
		struct sch_node_size *size = mu_arena_alloc(ledger->arena, sizeof(*size));

		size->class = class;
		size->next = homes->sizes;
		homes->sizes = size;
		sch__node_amounts(ledger, class->sample, size->amount);
		for (uint32_t t = 0; t < ledger->tree->tres_count; t++)
			if (size->amount[t])
				size->tres |= UINT32_C(1) << t;
		for (uint32_t r = 0; (r = mu_bits_next(&class->nodes, r)) != UINT32_MAX; r++) {
			homes->size_of[r] = size;
			set_member(&homes->with_quota, r, size->tres != 0);
		}
	}
}

static int by_age(const void *a, const void *b)
{
	const struct sch_job *x = ((const struct sch_tenant *)a)->job,
			     *y = ((const struct sch_tenant *)b)->job;

	if (x->start_usec != y->start_usec)
		return x->start_usec < y->start_usec ? -1 : 1;
	return x->id < y->id ? -1 : 1;
}

static void list_run(struct sch_homes *homes, const struct sch_job *job)
{
	if (!sch__lives(job) || sch__rare(job)->resv)
		return;
	homes->run[homes->run_count] = tenant_of_run(homes, job);
	if (homes->run[homes->run_count].leaf)
		homes->run_count++;
}

/* The state has the runs that hold something with a quota in the right order already. */
static void list_runs(struct sch_homes *homes)
{
	const struct sch_ledger *ledger = homes->ledger;
	const struct mu_map *living = &ledger->st->living, *holdings = &ledger->tree->by_start;
	struct mu_map_walk walk;
	uint64_t key = 0;

	homes->run = mu_arena_reserve(ledger->arena, (living->count + 1) * sizeof(*homes->run));
	mu_map_walk_from_u64(&walk, holdings, 0);
	for (const struct sch_holding *holding; (holding = mu_map_walk_next_u64(&walk, &key));)
		list_run(homes, holding->job);
	uint32_t in_order = homes->run_count;

	mu_map_walk_from_u64(&walk, living, 0);
	for (const struct sch_job *job;
	     living->count > holdings->count && (job = mu_map_walk_next_u64(&walk, &key));)
		if (!job->run->holding)
			list_run(homes, job);
	if (homes->run_count > in_order)
		qsort(homes->run, homes->run_count, sizeof(*homes->run), by_age);
	while (homes->id_mask / 2 <= homes->run_count)
		homes->id_mask = 2 * homes->id_mask + 1;
	homes->by_id = mu_arena_alloc(ledger->arena, ((size_t)homes->id_mask + 1) * sizeof(void *));
	for (uint32_t i = 0; i < homes->run_count; i++)
		*slot_of(homes, homes->run[i].job->id) = &homes->run[i];
}

/* 0 for a borrower. */
static uint32_t stored_level(const struct sch_state *st, const struct sch_tenant *tenant)
{
	const Mu__RunHomes *stored = tenant->job->run->homes;

	if (!sch__rows_have_homes(st))
		return 1;
	return stored ? stored->level : 0;
}

/* A job that refuses to borrow stays safe if it has started before the quotas, or under others. It binds what it can, and at
 * least what it uses. */
static bool fits_by_force(void *arg, struct sch_tenant *tenant, const struct sch_quota_holder *holder)
{
	const struct sch_homes *homes = arg;
	struct sch_home_budget budget = sch__home_budget(homes, holder);

	tenant->is_forced = !sch__fit_tenant(homes, budget, tenant, NULL);
	for (struct sch_home_place *place = tenant->place;
	     tenant->is_forced && place < tenant->place + tenant->count; place++)
		if (!sch__fit_place(homes, &budget, place))
			place->share = share_needed(homes->stakes[place->node->rank], holder, place);
	tenant->holder = holder;
	return true;
}

static bool lacks_homes(const struct sch_tenant *tenant)
{
	return !tenant->holder && !tenant->is_leaving;
}

static void add_runs(struct sch_homes *homes)
{
	const struct sch_state *st = homes->ledger->st;
	const struct sch_tenant *first = homes->run, *end = first + homes->run_count;
	uint32_t depth = 0;

	for (const struct sch_tenant *each = first; each < end; each++) {
		depth = MU_MAX(depth, each->leaf->depth);
		if (each->is_pinned && lacks_homes(each) && stored_level(st, each) == 1)
			sch__move_run(homes, each->job, 1, fits_as_stored, homes);
	}
	for (uint32_t level = 1; level <= depth; level++)
		for (const struct sch_tenant *each = first; each < end; each++)
			if (lacks_homes(each) && stored_level(st, each) == level)
				sch__move_run(homes, each->job, level, fits_as_stored, homes);
	for (const struct sch_tenant *each = first; each < end; each++)
		if (each->is_pinned && lacks_homes(each))
			sch__move_run(homes, each->job, 1, fits_by_force, homes);
}

struct sch_homes *sch__homes_open(struct sch_ledger *ledger)
{
	if (ledger->homes)
		return ledger->homes;
	const struct sch_quota_tree *tree = ledger->tree;
	struct sch_homes *homes = mu_arena_alloc(ledger->arena, sizeof(*homes));

	ledger->homes = homes;
	homes->ledger = ledger;
	homes->of = mu_arena_alloc(ledger->arena, tree->holder_count * sizeof(*homes->of));
	homes->stakes = mu_arena_alloc(ledger->arena, (ledger->st->node_count + 1) * sizeof(void *));
	homes->size_of = mu_arena_alloc(ledger->arena, (ledger->st->node_count + 1) * sizeof(void *));
	homes->with_quota = new_nodes(ledger);
	homes->divided = new_nodes(ledger);
	for (uint32_t i = 0; i < tree->holder_count; i++)
		homes->of[i].nodes = new_nodes(ledger);
	find_sizes(homes);
	list_runs(homes);
	add_runs(homes);
	return homes;
}

/* ---- questions ---- */

bool sch__is_safe_from(const struct sch_homes *homes, const struct sch_job *job,
		       const struct sch_quota_holder *taker)
{
	for (uint32_t k = 0; k < sch__het_size(job); k++) {
		const struct sch_tenant *tenant = component_of(homes, job, k);

		if (!tenant)
			continue;
		if (!tenant->holder || (taker && sch__holder_is_below(taker->parent, tenant->holder)))
			return false;
	}
	return true;
}

bool sch__is_under_quotas(const struct sch_homes *homes, const struct sch_job *job)
{
	for (uint32_t k = 0; k < sch__het_size(job); k++)
		if (component_of(homes, job, k))
			return true;
	return false;
}

bool sch__is_borrowing(const struct sch_homes *homes, const struct sch_job *job)
{
	for (uint32_t k = 0; k < sch__het_size(job); k++) {
		const struct sch_tenant *tenant = component_of(homes, job, k);

		if (!tenant || tenant->is_pinned)
			continue;
		if (tenant->is_leaving && !tenant->job->run->reclaim.account)
			return stored_level(homes->ledger->st, tenant) != 1;
		if (tenant->holder != tenant->leaf)
			return true;
	}
	return false;
}

Mu__RunHomes *sch__homes_row(const struct sch_homes *homes, const struct sch_tenant *tenant)
{
	struct mu_arena *arena = homes->ledger->arena;
	Mu__RunHomes row = MU__RUN_HOMES__INIT;

	if (!tenant->holder || tenant->is_forced)
		return NULL;
	SCH_SET(&row, level, sch__level_of(tenant));
	row.part_node = mu_arena_reserve(arena, (tenant->count + 1) * sizeof(*row.part_node));
	row.part_share = mu_arena_reserve(arena, (tenant->count + 1) * sizeof(*row.part_share));
	for (const struct sch_home_place *place = tenant->place; place < tenant->place + tenant->count;
	     place++) {
		if (place->share == SCH_WHOLE_NODE)
			continue;
		row.part_node[row.n_part_node++] = place->node->row->name;
		row.part_share[row.n_part_share++] = (uint32_t)place->share;
	}
	return mu_arena_dup(arena, &row, sizeof row);
}

bool sch__homes_are_stored(const struct sch_tenant *tenant)
{
	const Mu__RunHomes *stored = tenant->job->run->homes;

	if (!tenant->holder || tenant->is_forced)
		return !stored;
	for (uint32_t i = 0; i < tenant->count; i++)
		if (stored_share(stored, tenant->place[i].node) != tenant->place[i].share)
			return false;
	return stored && stored->level == sch__level_of(tenant);
}
