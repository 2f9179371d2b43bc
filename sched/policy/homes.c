/* sched/policy/homes.c: see homes.h. */
#include "sched/policy/homes.h"

#include <stdlib.h>

#include "proto/base/map_walk.h"
#include "proto/base/min_max.h"
#include "sched/policy/released_homes.h"
#include "sched/state/het_lookup.h"

enum { NODES_IN_BUDGET_MAX = 1 << 24, END_KEY_BYTES = 20 };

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
	return SCH_WHOLE_NODE - sch__home_share(homes, homes->tree->holder[0], n);
}

/* What the holders own that are neither above nor below HOLDER. */
static int64_t share_of_others(const struct sch_stake *stakes, const struct sch_quota_holder *holder)
{
	int64_t sum = 0;

	for (; holder->parent; holder = holder->parent)
		sum += share_of_children(stakes, holder->parent) - share_in(stakes, holder);
	return sum;
}

/* Versions are sums of these, so that they return to what they were after a trial. */
static uint64_t mix(uint64_t a, uint64_t b)
{
	uint64_t value = (a + 1) * UINT64_C(0x9e3779b97f4a7c15);

	value = (value ^ value >> 32 ^ b) * UINT64_C(0xd6e8feb86659fd93);
	return value ^ value >> 32;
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

		for (uint32_t t = 0; share && t < homes->tree->tres_count; t++)
			own->bound[t] += sign * amount_of_share(homes->size_of[n->rank]->amount[t], share);
		if (mu_bits_test(&own->nodes, n->rank) != (share > 0))
			own->bindings ^= mix(n->rank, 0);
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

static struct sch_stake **find_stake(struct sch_homes *homes, const struct sch_quota_holder *holder,
				     const struct sch_node *n, int64_t share)
{
	struct sch_stake **link = &homes->stakes[n->rank];

	while (*link && ((*link)->holder != holder || (*link)->share != share))
		link = &(*link)->next;
	if (*link)
		return link;
	*link = homes->unused_stakes;
	if (*link)
		homes->unused_stakes = (*link)->next;
	else
		*link = mu_arena_reserve(&homes->cache->arena, sizeof(**link));
	**link = (struct sch_stake){.holder = holder, .share = share};
	return link;
}

static void drop_if_empty(struct sch_homes *homes, struct sch_stake **link)
{
	struct sch_stake *stake = *link;

	if (stake->tenants || stake->borrowers)
		return;
	*link = stake->next;
	stake->next = homes->unused_stakes;
	homes->unused_stakes = stake;
}

static void count_place(struct sch_homes *homes, const struct sch_quota_holder *holder,
			const struct sch_home_place *place, int sign)
{
	struct sch_stake **link = find_stake(homes, holder, place->node, place->share), *stake = *link;
	bool changes_owners = !stake->tenants || !(stake->tenants + sign);

	if (changes_owners)
		count_node(homes, holder, place->node, -1);
	stake->tenants += sign;
	for (int k = 0; k < SCH_USE_KINDS; k++)
		stake->use[k] += sign * place->use[k];
	if (changes_owners)
		count_node(homes, holder, place->node, 1);
	if (place->share == SCH_WHOLE_NODE)
		set_member(&homes->of[holder->index].full, place->node->rank,
			   stake->use[SCH_USE_GPUS] >= SCH_WHOLE_NODE);
	drop_if_empty(homes, link);
}

void sch__count_borrower(struct sch_homes *homes, const struct sch_tenant *tenant, int sign)
{
	for (const struct sch_home_place *place = tenant->place; place < tenant->place + tenant->count;
	     place++) {
		struct sch_stake **link = find_stake(homes, tenant->leaf, place->node, 0);

		(*link)->borrowers += sign;
		set_member(&homes->of[tenant->leaf->index].borrowed, place->node->rank,
			   (*link)->borrowers > 0);
		drop_if_empty(homes, link);
	}
}

static struct sch_safe_runs *safe_runs_like(struct sch_homes *homes, const struct sch_tenant *tenant)
{
	struct sch_holder_homes *leaf = &homes->of[tenant->leaf->index];
	struct sch_safe_runs *unused = NULL;

	for (struct sch_safe_runs *runs = leaf->by_class; runs; runs = runs->next) {
		if (!runs->count)
			unused = runs;
		else if (runs->qos == tenant->qos && runs->partition == tenant->partition)
			return runs;
	}
	if (!unused) {
		unused = mu_arena_alloc(&homes->cache->arena, sizeof(*unused));
		unused->next = leaf->by_class;
		leaf->by_class = unused;
	}
	unused->qos = tenant->qos;
	unused->partition = tenant->partition;
	return unused;
}

/* For a TENANT that is on the homes of its leaf. */
static void count_in_leaf(struct sch_homes *homes, struct sch_tenant *tenant, int sign)
{
	uint8_t key[END_KEY_BYTES];

	mu_put_be32(key, tenant->leaf->index);
	mu_put_be64(key + 4, (uint64_t)tenant->end_usec);
	mu_put_be32(key + 12, tenant->id);
	mu_put_be32(key + 16, tenant->serial);
	if (sign > 0)
		mu_map_put(&homes->cache->by_end, key, sizeof key, tenant);
	else
		mu_map_del(&homes->cache->by_end, key, sizeof key);
	if (!tenant->is_run)
		return;
	struct sch_safe_runs *runs = safe_runs_like(homes, tenant);

	runs->count += sign;
	for (uint32_t t = 0; tenant->load && t < homes->tree->tres_count; t++)
		runs->amount[t] += sign * tenant->load->amount[t];
}

void sch__count_tenant(struct sch_homes *homes, struct sch_tenant *tenant, int sign)
{
	tenant->is_added = sign > 0;
	homes->of[tenant->leaf->index].version +=
	    (uint64_t)sign * mix(mix(tenant->id, tenant->serial), tenant->holder->index);
	homes->of[tenant->holder->index].tenants += sign;
	for (uint32_t i = 0; i < tenant->count; i++)
		count_place(homes, tenant->holder, &tenant->place[i], sign);
	if (tenant->holder == tenant->leaf)
		count_in_leaf(homes, tenant, sign);
	for (const struct sch_quota_holder *holder = tenant->holder; tenant->load && holder;
	     holder = holder->parent) {
		int64_t *safe = &homes->safe[(size_t)holder->index * homes->tree->tres_count];

		for (uint32_t t = 0; t < homes->tree->tres_count; t++) {
			safe[t] += sign * tenant->load->amount[t];
			if (tenant->is_run)
				homes->of[holder->index].safe_runs[t] += sign * tenant->load->amount[t];
		}
	}
}

void sch__note_tenant(struct sch_homes *homes, struct sch_tenant *tenant)
{
	if (tenant->is_changed)
		return;
	tenant->is_changed = true;
	tenant->next = homes->changed;
	homes->changed = tenant;
	if (!tenant->is_run)
		tenant->serial = ++homes->serials;
}

void sch__homes_add(struct sch_homes *homes, struct sch_tenant *tenant, bool is_added)
{
	if (!tenant->holder || tenant->is_added == is_added)
		return;
	sch__note_tenant(homes, tenant);
	sch__count_tenant(homes, tenant, is_added ? 1 : -1);
}

void sch__use_of_home(const struct sch_homes *homes, const struct sch_quota_holder *holder,
		      const struct sch_node *n, int64_t ret[SCH_USE_KINDS])
{
	memset(ret, 0, SCH_USE_KINDS * sizeof(*ret));
	for (const struct sch_stake *stake = homes->stakes[n->rank]; stake; stake = stake->next)
		for (int k = 0; sch__holder_is_below(stake->holder, holder) && k < SCH_USE_KINDS; k++)
			ret[k] += stake->use[k];
}

/* The share that HOLDER needs for PLACE beside the tenants that it has there. */
static int64_t share_needed(const struct sch_homes *homes, const struct sch_quota_holder *holder,
			    const struct sch_home_place *place)
{
	int64_t most = 1, use[SCH_USE_KINDS];

	sch__use_of_home(homes, holder, place->node, use);
	for (int k = 0; k < SCH_USE_KINDS; k++)
		most = MU_MAX(most, use[k] + place->use[k]);
	return MU_MIN(most, SCH_WHOLE_NODE);
}

bool sch__is_overcommitted(const struct sch_homes *homes, const struct sch_node *n)
{
	const struct sch_stake *stakes = homes->stakes[n->rank];

	for (const struct sch_stake *stake = stakes; stake; stake = stake->next) {
		if (!stake->tenants)
			continue;
		int64_t share = share_in(stakes, stake->holder);

		if (share + share_of_others(stakes, stake->holder) > SCH_WHOLE_NODE)
			return true;
		if (share < SCH_WHOLE_NODE &&
		    share < share_needed(homes, stake->holder, &(struct sch_home_place){.node = n}))
			return true;
	}
	return false;
}

/* ---- binding ---- */

struct sch_home_budget sch__home_budget(const struct sch_homes *homes, const struct sch_quota_holder *holder)
{
	struct sch_home_budget budget;

	budget.holder = holder;
	for (uint32_t t = 0; t < homes->tree->tres_count; t++)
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

	for (uint32_t t = 0; t < homes->tree->tres_count; t++) {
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
	for (uint32_t t = 0; t < homes->tree->tres_count; t++)
		budget->left[t] -= amount_of_share(homes->size_of[n->rank]->amount[t], share);
}

/* As sch__fit_place. The holder keeps the share STORED if it can; 0: it has none. */
static bool fit_place(const struct sch_homes *homes, struct sch_home_budget *budget,
		      struct sch_home_place *place, int64_t stored)
{
	const struct sch_node *n = place->node;
	const struct sch_stake *stakes = homes->stakes[n->rank];
	int64_t owned = share_in(stakes, budget->holder), needed = share_needed(homes, budget->holder, place);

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
		for (uint32_t t = 0; t < homes->tree->tres_count; t++) {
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

int64_t sch__stored_share(const Mu__RunHomes *stored, const struct sch_node *n)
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
			       sch__stored_share(stored, tenant->place[i].node)))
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

struct sch_tenant *sch__tenant_of(const struct sch_homes *homes, const struct sch_job *job)
{
	return job ? mu_map_get_u64(&homes->cache->runs, job->id) : NULL;
}

static struct sch_tenant *component_of(const struct sch_homes *homes, const struct sch_job *job, uint32_t k)
{
	return sch__tenant_of(homes, sch__het_part(homes->st, job, k));
}

bool sch__fits_as_stored(void *arg, struct sch_tenant *tenant, const struct sch_quota_holder *holder)
{
	return sch__fit_tenant(arg, sch__home_budget(arg, holder), tenant, tenant->job->run->homes);
}

bool sch__fits_by_force(void *arg, struct sch_tenant *tenant, const struct sch_quota_holder *holder)
{
	const struct sch_homes *homes = arg;
	struct sch_home_budget budget = sch__home_budget(homes, holder);

	tenant->is_forced = !sch__fit_tenant(homes, budget, tenant, NULL);
	for (struct sch_home_place *place = tenant->place;
	     tenant->is_forced && place < tenant->place + tenant->count; place++)
		if (!sch__fit_place(homes, &budget, place))
			place->share = share_needed(homes, holder, place);
	tenant->holder = holder;
	return true;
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
	struct earlier_homes earlier = {
	    others, tenant, tenant->holder,
	    mu_arena_dup(arena, tenant->place, (tenant->count + 1) * sizeof(*tenant->place))};

	return mu_arena_dup(arena, &earlier, sizeof earlier);
}

bool sch__move_run(struct sch_homes *homes, const struct sch_job *job, uint32_t level, sch_tenant_fits *fits,
		   void *arg)
{
	struct earlier_homes *earlier = NULL;
	bool all_fit = true;

	for (uint32_t k = 0; k < sch__het_size(job); k++) {
		struct sch_tenant *tenant = component_of(homes, job, k);

		if (tenant && tenant->holder)
			earlier = remember(homes, tenant, earlier);
	}
	for (uint32_t k = 0; k < sch__het_size(job) && all_fit; k++) {
		struct sch_tenant *tenant = component_of(homes, job, k);

		if (!tenant)
			continue;
		const struct sch_quota_holder *holder = sch__holder_at(tenant, level);

		sch__homes_add(homes, tenant, false);
		tenant->holder = NULL;
		all_fit = holder && fits(arg, tenant, holder);
		sch__homes_add(homes, tenant, all_fit);
	}
	if (all_fit)
		return true;
	evict_run(homes, job);
	for (; earlier; earlier = earlier->next) {
		earlier->tenant->holder = earlier->holder;
		memcpy(earlier->tenant->place, earlier->place,
		       earlier->tenant->count * sizeof(*earlier->place));
		sch__homes_add(homes, earlier->tenant, true);
	}
	return false;
}

bool sch__has_too_many_homes(const struct sch_homes *homes, const struct sch_quota_holder *holder)
{
	for (uint32_t t = 0; t < homes->tree->tres_count; t++)
		if (sch__has_tres(holder->names, t) &&
		    homes->of[holder->index].bound[t] > sch__ledger_at(homes->ledger, holder)[t].quota)
			return true;
	return false;
}

/* Whether TENANT is on the homes of a department that has too many. */
static bool is_in_excess(const struct sch_homes *homes, const struct sch_tenant *tenant)
{
	return tenant->is_added && tenant->holder != tenant->leaf &&
	       sch__has_too_many_homes(homes, tenant->holder);
}

static int by_age(const void *a, const void *b)
{
	const struct sch_tenant *x = *(struct sch_tenant *const *)a, *y = *(struct sch_tenant *const *)b;

	if (x->start_usec != y->start_usec)
		return x->start_usec < y->start_usec ? -1 : 1;
	if (x->id == y->id)
		return 0;
	return x->id < y->id ? -1 : 1;
}

void sch__sort_by_age(struct sch_tenant **runs, size_t count)
{
	if (count > 1)
		qsort(runs, count, sizeof(void *), by_age);
}

struct sch_tenant **sch__runs_by_age(const struct sch_homes *homes)
{
	size_t count = homes->cache->runs.count;
	struct sch_tenant **runs = mu_arena_reserve(homes->ledger->arena, (count + 1) * sizeof(void *));
	struct mu_map_walk walk;
	uint64_t id = 0;

	mu_map_walk_from_u64(&walk, &homes->cache->runs, 0);
	for (size_t i = 0; i < count; i++)
		runs[i] = mu_map_walk_next_u64(&walk, &id);
	sch__sort_by_age(runs, count);
	return runs;
}

static bool has_department_in_excess(const struct sch_homes *homes)
{
	for (uint32_t i = 0; i < homes->tree->holder_count; i++)
		if (homes->tree->holder[i]->rest && homes->of[i].tenants &&
		    sch__has_too_many_homes(homes, homes->tree->holder[i]))
			return true;
	return false;
}

void sch__trim_departments(struct sch_homes *homes)
{
	if (!homes->tree->is_nested || !has_department_in_excess(homes))
		return;
	size_t count = homes->cache->runs.count;
	struct sch_tenant **runs = sch__runs_by_age(homes);
	uint32_t *level = mu_arena_alloc(homes->ledger->arena, (count + 1) * sizeof(*level));

	for (size_t i = count; i-- > 0;) {
		if (!is_in_excess(homes, runs[i]))
			continue;
		level[i] = sch__level_of(runs[i]);
		evict_run(homes, runs[i]->job);
	}
	/* Some of them were on nodes that the department keeps. */
	for (size_t i = 0; i < count; i++)
		if (level[i])
			sch__move_run(homes, runs[i]->job, level[i], sch__fits_as_stored, homes);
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
		const Mu__RunHomes *stored = tenant->job->run->homes;

		if (tenant->is_leaving && !tenant->job->run->reclaim.account)
			return sch__rows_have_homes(homes->st) && (!stored || stored->level != 1);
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
		if (sch__stored_share(stored, tenant->place[i].node) != tenant->place[i].share)
			return false;
	return stored && stored->level == sch__level_of(tenant);
}
