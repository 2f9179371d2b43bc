/* sched/backfill/home_search.c: see home_search.h. */
#include "sched/backfill/home_search.h"

#include <stdlib.h>

#include "proto/base/min_max.h"
#include "sched/backfill/memo.h"
#include "sched/backfill/quota_order.h"
#include "sched/backfill/home_nodes.h"
#include "sched/select/company.h"

enum { NODES_PER_STEP = 256, KEY_WORDS = 5 };

/* ---- where the job could be safe ---- */

static bool has_range_of_nodes(const struct sch_request *request)
{
	return request->need.shape->nodes_max > request->least.nodes;
}

/* Whether the job takes the same of each node, and no more nodes than it must. */
static bool has_fixed_size(const struct sch_request *request)
{
	return !has_range_of_nodes(request) && !request->least.flexible;
}

static struct sch_home_budget find_possible_homes(struct sch_cycle *c, const struct sch_home_search *search,
						  struct mu_bits *ret)
{
	const struct sch_homes *homes = c->ledger->homes;
	const struct sch_request *request = search->request;
	const struct sch_awaited_homes *awaited =
	    sch__awaited_homes(c, search->rights->homes, search->job, request->need.part, search->end_usec);
	struct sch_home_budget budget = sch__home_budget(homes, search->rights->homes);

	if (awaited)
		sch__spend_share(homes, &budget, awaited->like, awaited->spare_share);
	mu_bits_copy(ret, &request->nodes);
	mu_bits_and(ret, &c->st->usable);
	if (has_fixed_size(request) && mu_bits_count(&request->required) >= request->least.nodes)
		mu_bits_and(ret, &request->required);
	sch__mask_reserved(c, NULL, search->end_usec, ret);
	sch__keep_possible_homes(homes, &budget, request->need.part, &request->least,
				 search->rights->spare_homes, ret);
	for (uint32_t i = 0; awaited && i < awaited->count; i++) {
		struct sch_home_place place =
		    sch__least_place(homes, &request->least, awaited->place[i].node);

		if (sch__is_awaited(awaited, &place))
			mu_bits_clear(ret, place.node->rank);
	}
	c->steps += 1 + c->st->node_count / NODES_PER_STEP;
	return budget;
}

void sch__possible_homes(struct sch_cycle *c, const struct sch_home_search *search, struct mu_bits *ret)
{
	find_possible_homes(c, search, ret);
}

uint32_t sch__homes_among(const struct sch_cycle *c, const struct sch_quota_holder *holder,
			  const struct mu_bits *nodes)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits spare = {0};
	const struct sch_homes *homes = c->ledger->homes;
	struct sch_home_budget budget = sch__home_budget(homes, holder);
	int64_t affordable = 0;

	mu_bits_copy(&spare, nodes);
	mu_bits_and(&spare, &homes->with_quota);
	mu_bits_andnot(&spare, &homes->of[holder->index].nodes);
	for (const struct sch_node_size *size = homes->sizes; size; size = size->next)
		if (mu_bits_intersects(&size->class->nodes, &spare))
			affordable +=
			    sch__whole_nodes(sch__nodes_in_budget(homes, &budget, size->class->sample));
	uint32_t spare_count = mu_bits_count(&spare);

	return mu_bits_count(nodes) - spare_count + (uint32_t)MU_MIN(affordable, (int64_t)spare_count);
}

/* On nodes with a TRES for which only an account above HOLDER has a quota, a job counts under that one. */
static bool holder_decides_on(const struct sch_homes *homes, const struct sch_quota_holder *holder,
			      const struct mu_bits *nodes)
{
	for (const struct sch_node_size *size = homes->sizes; size; size = size->next)
		if (size->tres && !(size->tres & holder->names) &&
		    mu_bits_intersects(&size->class->nodes, nodes))
			return false;
	return true;
}

bool sch__lacks_homes(struct sch_cycle *c, const struct sch_job *job, const struct sch_request *request)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};

	if (!c->ledger || !sch__refuses_to_borrow(c->st, job))
		return false;
	const struct sch_quota_holder *leaf = sch__ledger_leaf(c->ledger, job);

	if (!holder_decides_on(c->ledger->homes, leaf, &request->nodes))
		return false;
	struct sch_home_budget budget = sch__home_budget(c->ledger->homes, leaf);

	mu_bits_copy(&nodes, &request->nodes);
	sch__keep_possible_homes(c->ledger->homes, &budget, request->need.part, &request->least,
				 SCH_ANY_HOMES, &nodes);
	c->steps += 1 + c->st->node_count / NODES_PER_STEP;
	return sch__homes_among(c, leaf, &nodes) < request->least.nodes;
}

/* ---- the choice of nodes ---- */

struct choice {
	struct sch_cycle *c;
	const struct sch_home_search *search;
	struct sch_home_budget budget;
	struct mu_bits own, spare; /* the latter would have to be bound */
	struct mu_bits own_with_room, picked;
	struct mu_buf options;
};

/* A spare node with room. The lowest key is the best. */
struct option {
	int64_t key[KEY_WORDS];
	const struct sch_node *node;
};

static void choice_done(struct choice *choice)
{
	mu_bits_free(&choice->own);
	mu_bits_free(&choice->spare);
	mu_bits_free(&choice->own_with_room);
	mu_bits_free(&choice->picked);
	mu_buf_free(&choice->options);
}

static uint32_t choose_with(const struct choice *choice, const struct mu_bits *spare)
{
	struct mu_bits *nodes = &choice->c->home_nodes;

	mu_bits_copy(nodes, &choice->own);
	mu_bits_or(nodes, spare);
	if (mu_bits_count(nodes) < MU_MAX(choice->search->request->least.nodes, 1U))
		return 0;
	return choice->search->choose(choice->search->arg, nodes);
}

static bool bind_node(const struct choice *choice, struct sch_home_budget *budget, const struct sch_node *n)
{
	const struct sch_homes *homes = choice->c->ledger->homes;
	struct sch_home_place place = sch__least_place(homes, &choice->search->request->least, n);

	return sch__fit_place(homes, budget, &place);
}

/* Notes the spare nodes among the first COUNT of c->pick. False if the quota does not fill them all. */
static bool note_picks(struct choice *choice, uint32_t count)
{
	struct sch_home_budget budget = choice->budget;
	bool all_fit = true;

	for (const struct sch_pick *pick = choice->c->pick; pick < choice->c->pick + count; pick++) {
		if (!mu_bits_test(&choice->spare, pick->node->rank))
			continue;
		mu_bits_set(&choice->picked, pick->node->rank);
		all_fit = all_fit && bind_node(choice, &budget, pick->node);
	}
	return all_fit;
}

static struct sch_pick offer_of(const struct choice *choice, uint32_t rank)
{
	struct sch_cycle *c = choice->c;
	const struct sch_home_search *search = choice->search;
	struct sch_overlay window =
	    sch__line_window(sch__cycle_line(c), search->view, c->now_usec, search->end_usec);

	c->steps++;
	return sch__fit_in(&search->request->need, &window, c->st->by_rank[rank]);
}

static int by_key(const void *a, const void *b)
{
	const struct option *x = a, *y = b;

	for (int i = 0; i < KEY_WORDS; i++)
		if (x->key[i] != y->key[i])
			return x->key[i] < y->key[i] ? -1 : 1;
	return x->node->rank < y->node->rank ? -1 : 1;
}

/* For a job that can take more or less of a node, those with the most room come first. Then come those beside its own homes,
 * where that matters, and those that it has chosen freely. */
static void list_options(struct choice *choice)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits leaves = {0};
	const struct sch_request *request = choice->search->request;
	const struct sch_topology *topology = request->need.topology;
	uint32_t first_own = mu_bits_next(&choice->own_with_room, 0);

	for (uint32_t r = 0;
	     topology->switch_count && (r = mu_bits_next(&choice->own_with_room, r)) != UINT32_MAX; r++)
		mu_bits_set(&leaves, topology->leaf[r]);
	for (uint32_t r = 0; (r = mu_bits_next(&choice->spare, r)) != UINT32_MAX; r++) {
		struct sch_pick offer = offer_of(choice, r);
		struct option option = {.node = choice->c->st->by_rank[r]};

		if (!offer.tasks)
			continue;
		if (request->least.flexible) {
			option.key[0] = -(int64_t)offer.gpus;
			option.key[1] = -(int64_t)offer.tasks;
		}
		option.key[2] = topology->switch_count && !mu_bits_test(&leaves, topology->leaf[r]);
		if (request->need.shape->contiguous && first_own != UINT32_MAX)
			option.key[3] = llabs((int64_t)r - first_own);
		option.key[4] = !mu_bits_test(&choice->picked, r) + !mu_bits_test(&request->required, r);
		mu_buf_add(&choice->options, &option, sizeof option);
	}
	if (choice->options.len)
		qsort(choice->options.data, choice->options.len / sizeof(struct option),
		      sizeof(struct option), by_key);
}

/* With the best of the options, as far as the quota fills them, and at most MOST. */
static uint32_t choose_with_best(const struct choice *choice, uint32_t most)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits best = {0};
	const struct option *option = (const struct option *)choice->options.data;
	struct sch_home_budget budget = choice->budget;

	for (size_t i = 0; most && i < choice->options.len / sizeof(*option); i++) {
		if (!bind_node(choice, &budget, option[i].node))
			continue;
		mu_bits_set(&best, option[i].node->rank);
		most--;
	}
	return choose_with(choice, &best);
}

uint32_t sch__choose_on_homes(struct sch_cycle *c, const struct sch_home_search *search,
			      const struct mu_bits *nodes)
{
	MU_CLEANUP(choice_done) struct choice choice = {.c = c, .search = search};
	const struct sch_minimum *least = &search->request->least;
	const struct sch_homes *homes = c->ledger->homes;
	const struct mu_bits none = {0};

	choice.budget = find_possible_homes(c, search, &choice.own);
	mu_bits_and(&choice.own, nodes);
	mu_bits_copy(&choice.spare, &choice.own);
	mu_bits_and(&choice.spare, &homes->with_quota);
	mu_bits_andnot(&choice.spare, &homes->of[search->rights->homes->index].nodes);
	mu_bits_andnot(&choice.own, &choice.spare);

	/* 1. The homes that are bound already, unless the spare ones might give the job a better number of nodes. */
	bool has_spare = mu_bits_count(&choice.spare) > 0, is_fixed = has_fixed_size(search->request);
	uint32_t count = !has_spare || !has_range_of_nodes(search->request) ? choose_with(&choice, &none) : 0;

	if (!has_spare || (count && count <= least->nodes))
		return count;

	/* 2. Any nodes that could be bound. */
	count = choose_with(&choice, &choice.spare);
	bool is_affordable = note_picks(&choice, count);

	/* The further steps can miss a way that they would find for a larger job, so they must not refuse a witness. */
	if (!count || (count == 1 && is_affordable) || search->rights->spare_homes == SCH_ANY_HOMES)
		return count;

	/* 3. As few of them as it needs beside its homes, if it has chosen more. */
	for (uint32_t r = 0; (r = mu_bits_next(&choice.own, r)) != UINT32_MAX; r++)
		if (offer_of(&choice, r).tasks)
			mu_bits_set(&choice.own_with_room, r);
	uint32_t needed = count - MU_MIN(count, mu_bits_count(&choice.own_with_room));

	if (is_affordable && (!is_fixed || mu_bits_count(&choice.picked) <= needed))
		return count;
	list_options(&choice);
	count = is_fixed && needed ? choose_with_best(&choice, needed) : 0;
	if (count)
		return count;

	/* 4. As many as the quota fills. */
	return is_affordable ? choose_with(&choice, &choice.spare) : choose_with_best(&choice, UINT32_MAX);
}

/* ---- a job that has its nodes ---- */

static bool is_on_possible_homes(struct sch_cycle *c, const struct sch_home_request *request,
				 const struct sch_tenant *tenant)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	const struct sch_homes *homes = c->ledger->homes;
	struct sch_home_budget budget = sch__home_budget(homes, tenant->holder);

	mu_bits_copy(&nodes, request->nodes);
	mu_bits_and(&nodes, &c->st->usable);
	sch__keep_possible_homes(homes, &budget, request->part, &(struct sch_minimum){0}, SCH_PACKED_HOMES,
				 &nodes);
	mu_bits_or(&nodes, &homes->of[tenant->holder->index].nodes);
	c->steps += 1 + c->st->node_count / NODES_PER_STEP;
	for (uint32_t i = 0; i < tenant->count; i++)
		if (!mu_bits_test(&nodes, tenant->place[i].node->rank))
			return false;
	return true;
}

bool sch__ask_for_homes(struct sch_cycle *c, struct sch_home_request *request, struct sch_tenant *tenant,
			const struct sch_quota_holder *holder)
{
	const struct sch_homes *homes = c->ledger->homes;

	if (!sch__fit_tenant(homes, sch__home_budget(homes, holder), tenant, NULL))
		return false;
	bool binds_more = sch__binds_more(homes, tenant);

	/* A run that is wholly on the homes is safe. */
	if (!binds_more && sch__lives(tenant->job))
		return true;
	const struct sch_awaited_homes *awaited = NULL;

	if (!request->has_promise)
		awaited = sch__awaited_homes(c, holder, tenant->job, request->part, tenant->end_usec);
	if (awaited && sch__delays_waiter(c, awaited, tenant)) {
		if (!binds_more || tenant->is_pinned)
			request->waiter = awaited->waiter;
		else
			tenant->holder = NULL;
	} else if (binds_more && request->nodes && !is_on_possible_homes(c, request, tenant)) {
		tenant->holder = NULL;
	}
	return tenant->holder != NULL;
}

void sch__find_homes(struct sch_cycle *c, struct sch_home_request *request, struct sch_tenant *tenant)
{
	const struct sch_quota_holder *holder = NULL;

	for (uint32_t level = 1; (holder = sch__holder_at(tenant, level)); level++)
		if (sch__ask_for_homes(c, request, tenant, holder))
			return;
}
