/* sched/backfill/quota_room.c: see quota_room.h. */
#include "sched/backfill/quota_room.h"

#include <assert.h>
#include <stdlib.h>

#include "proto/base/map_walk.h"
#include "sched/state/het_lookup.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"

enum { HOLDINGS_PER_STEP = 16 };
/* So many jobs of a leaf are planned as owners. Each may need a second search for its start. */
enum { OWNER_PLANS_PER_LEAF = 4 };

struct sch_planned_owners {
	struct sch_list *by_home; /* the first struct sch_passed_job of each */
	size_t seen;		  /* of c->passed_jobs */
};

/* ---- loads ---- */

void sch__whole_load(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part,
		     struct sch_quota_load *ret)
{
	sch__ledger_estimate(c->ledger, job, part, ret);
	for (uint32_t k = 1; k < job->het_count; k++) {
		const struct sch_job *component = sch__het_part(c->st, job, k);
		const struct sch_part *its_part = sch__first_part(c->st, component);
		struct sch_quota_load more;

		sch__ledger_estimate(c->ledger, component, its_part ? its_part : part, &more);
		if (more.leaf &&
		    (!ret->leaf || more.leaf->depth > ret->leaf->depth || !ret->leaf->guarantees))
			ret->leaf = more.leaf;
		ret->uses |= more.uses;
		for (uint32_t t = 0; t < c->ledger->tree->tres_count; t++)
			ret->amount[t] += more.amount[t];
	}
}

/* A claim has nodes, so it may be known to take more than the least. */
static void claim_load(struct sch_cycle *c, const struct sch_plan *claim, struct sch_quota_load *ret)
{
	const struct sch_job *job = claim->job;
	bool whole_nodes = sch__cycle_request(c, job, claim->part)->need.exclusive;
	int64_t nodes[SCH_TRES_MAX] = {0};
	struct sch_demand demand = {0};

	sch__ledger_estimate(c->ledger, job, claim->part, ret);
	if (!whole_nodes && job->shape->nodes_max <= job->shape->nodes_min)
		return;
	for (uint32_t i = 0; whole_nodes && i < claim->count; i++)
		sch__ledger_add_node(c->ledger, claim->pick[i].node, 1, nodes);
	for (uint32_t t = 0; t < c->ledger->tree->tres_count; t++) {
		int64_t amount = ret->amount[t];
		bool grows = job->shape->grows && !sch__has_tres(c->ledger->licenses, t);

		if (grows && job->shape->nodes_min && claim->count > job->shape->nodes_min)
			amount = amount / job->shape->nodes_min * claim->count;
		if (c->ledger->tree->tres[t] != SCH_TRES_MEM && nodes[t] > amount)
			amount = nodes[t];
		demand.v[c->ledger->tree->tres[t]] = amount;
	}
	sch__ledger_load(c->ledger, job, &demand, ret);
}

void sch__charge_claims(struct sch_cycle *c, const struct sch_job *job)
{
	sch__ledger_cancel(c->ledger, job, SCH_CHARGE_CLAIM);
	for (const struct sch_plan *plan = sch__line_plans(sch__cycle_line(c), job->id); plan && plan->claim;
	     plan = plan->next, c->steps++) {
		struct sch_quota_load load;

		if (plan->dropped) /* It is hidden; see claims.h. */
			continue;
		claim_load(c, plan, &load);
		sch__ledger_charge(c->ledger, job, SCH_CHARGE_CLAIM, &load, plan->until_usec);
	}
}

/* ---- the time of room ---- */

bool sch__fits_idle_quota(const struct sch_cycle *c, const struct sch_quota_load *load)
{
	const struct sch_ledger_entry *entry = sch__ledger_at(c->ledger, load->leaf);

	for (uint32_t t = 0; t < c->ledger->tree->tres_count; t++)
		if (sch__has_tres(load->leaf->names & load->uses, t) && load->amount[t] > entry[t].quota)
			return false;
	return true;
}

bool sch__quota_has_spare(const struct sch_cycle *c, uint32_t uses, const int64_t *spare)
{
	for (uint32_t t = 0; t < c->ledger->tree->tres_count; t++)
		if (sch__has_tres(uses, t) && spare[t] < 0)
			return false;
	return true;
}

void sch__quota_add_amounts(const struct sch_cycle *c, int64_t *sum, const struct sch_quota_load *load,
			    int sign)
{
	for (uint32_t t = 0; t < c->ledger->tree->tres_count; t++)
		sum[t] += sign * load->amount[t];
}

static int by_end(const void *a, const void *b)
{
	int64_t x = (*(const struct sch_charge *const *)a)->end_usec;
	int64_t y = (*(const struct sch_charge *const *)b)->end_usec;

	if (x == y) /* Charges that end together are released together. */
		return 0;
	return x < y ? -1 : 1;
}

/* Adds those of LEAF to LIST. */
static struct sch_list charges_by_end(struct sch_cycle *c, const struct sch_quota_holder *leaf,
				      struct sch_list list)
{
	for (struct sch_charge *charge = c->ledger->by_leaf[leaf->index]; charge;
	     charge = charge->next_of_leaf)
		if (!charge->cancelled)
			sch__list_add(c, &list, charge);
	if (list.count)
		qsort(list.v, list.count, sizeof(void *), by_end);
	return list;
}

void sch__find_quota_room(struct sch_cycle *c, const struct sch_quota_load *load, int64_t from_usec,
			  struct sch_list planned, struct sch_quota_room *ret)
{
	const struct sch_ledger_entry *entry = sch__ledger_at(c->ledger, load->leaf);
	struct mu_map_walk walk;
	uint64_t key = 0, looks = 0;
	size_t next = 0;

	ret->uses = load->leaf->names & load->uses;
	ret->at_usec = from_usec;
	for (uint32_t t = 0; t < c->ledger->tree->tres_count; t++)
		ret->spare[t] = entry[t].quota - entry[t].used - load->amount[t];
	for (size_t i = 0; i < planned.count; i++)
		sch__quota_add_amounts(c, ret->spare, &((const struct sch_charge *)planned.v[i])->load, -1);
	struct sch_list charges = charges_by_end(c, load->leaf, planned);

	mu_map_walk_from_u64(&walk, &load->leaf->by_end, 0);
	for (const struct sch_holding *holding = mu_map_walk_next_u64(&walk, &key);
	     holding || next < charges.count; looks++) {
		const struct sch_charge *charge = next < charges.count ? charges.v[next] : NULL;

		assert(holding || charge);
		bool is_charge = charge && (!holding || charge->end_usec < holding->end_usec);
		int64_t end = is_charge ? charge->end_usec : holding->end_usec;

		if (end > ret->at_usec && sch__quota_has_spare(c, ret->uses, ret->spare))
			break;
		if (end > ret->at_usec)
			ret->at_usec = end;
		sch__quota_add_amounts(c, ret->spare, is_charge ? &charge->load : &holding->load, 1);
		if (is_charge)
			next++;
		else
			holding = mu_map_walk_next_u64(&walk, &key);
	}
	for (; next < charges.count; next++)
		sch__quota_add_amounts(c, ret->spare, &((const struct sch_charge *)charges.v[next])->load, 1);
	c->steps += looks / HOLDINGS_PER_STEP;
}

/* ---- for plans ---- */

static const struct sch_list *planned_ahead(struct sch_cycle *c, const struct sch_quota_holder *home)
{
	if (!c->planned_owners) {
		c->planned_owners = mu_arena_alloc(c->arena, sizeof(*c->planned_owners));
		c->planned_owners->by_home =
		    mu_arena_alloc(c->arena, c->ledger->tree->holder_count * sizeof(struct sch_list));
	}
	struct sch_planned_owners *owners = c->planned_owners;

	for (; owners->seen < c->passed_jobs.count; owners->seen++) {
		struct sch_passed_job *passed = c->passed_jobs.v[owners->seen];
		struct sch_list *list = &owners->by_home[sch__ledger_home(c->ledger, passed->job)->index];

		if (list->count < OWNER_PLANS_PER_LEAF)
			sch__list_add(c, list, passed);
	}
	return &owners->by_home[home->index];
}

/* A plan counts from now on, so that the jobs of a quota keep their order. Claims are in the ledger already. */
static void add_planned_charges(struct sch_cycle *c, const struct sch_passed_job *ahead,
				struct sch_list *charges)
{
	struct sch_charge charge = {0};

	sch__whole_load(c, ahead->job, ahead->part, &charge.load);
	for (const struct sch_plan *plan = sch__line_plans(sch__cycle_line(c), ahead->job->id); plan;
	     plan = plan->next, c->steps++) {
		charge.end_usec = plan->until_usec;
		if (!plan->claim && charge.load.leaf && !sch__rare(ahead->job)->resv_want)
			sch__list_add(c, charges, mu_arena_dup(c->arena, &charge, sizeof charge));
	}
}

int64_t sch__quota_room_at(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part,
			   const struct sch_quota_holder **ret_leaf)
{
	const struct sch_quota_holder *leaf = sch__ledger_home(c->ledger, job);
	const struct sch_list *ahead = planned_ahead(c, leaf);
	struct sch_list planned = {0};
	struct sch_quota_load load;
	struct sch_quota_room room = {0};

	if (!leaf->guarantees || ahead->count == OWNER_PLANS_PER_LEAF)
		return 0;
	sch__whole_load(c, job, part, &load);
	if (load.leaf != leaf || !sch__fits_idle_quota(c, &load))
		return 0;
	for (size_t i = 0; i < ahead->count; i++)
		add_planned_charges(c, ahead->v[i], &planned);
	sch__find_quota_room(c, &load, c->now_usec, planned, &room);
	*ret_leaf = leaf;
	return room.at_usec;
}
