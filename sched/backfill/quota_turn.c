/* sched/backfill/quota_turn.c: see quota_turn.h. */
#include "sched/backfill/quota_turn.h"

#include <assert.h>
#include <stdlib.h>

#include "sched/backfill/account_queue.h"
#include "sched/backfill/planning.h"
#include "sched/state/het_lookup.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"

/* In one slice, the search for a leaf's waiting job passes over so many that cannot run; fewer of one association. */
enum { MISSES_PER_LEAF = 200, MISSES_PER_ASSOC = 32, HOLDINGS_PER_STEP = 16 };
/* So many jobs of a leaf are planned as owners. Each may need a second search for its start. */
enum { OWNER_PLANS_PER_LEAF = 8 };

struct turn {
	const struct sch_quota_holder *leaf;
	struct sch_account_queue queue;
	uint32_t misses;
	const struct sch_job *job; /* for which the rest was found; it is the head of QUEUE */
	int64_t at_usec;
	uint32_t uses;
	int64_t
	    spare[SCH_TRES_MAX]; /* of the quota at that time, beside the job and the state's running jobs */
};

struct sch_turns {
	struct sch_list *planned; /* by home: the first struct sch_passed_job */
	size_t planned_seen;	  /* of c->passed_jobs */
	struct sch_list *accounts;
	struct turn **by_leaf;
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

/* ---- the time of a turn ---- */

static bool has_spare(const struct sch_cycle *c, uint32_t uses, const int64_t *spare)
{
	for (uint32_t t = 0; t < c->ledger->tree->tres_count; t++)
		if (sch__has_tres(uses, t) && spare[t] < 0)
			return false;
	return true;
}

static void add_amounts(const struct sch_cycle *c, int64_t *sum, const struct sch_quota_load *load, int sign)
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

/* Finds the first time from FROM_USEC on at which LOAD, which fits the idle quota, fits beside the leaf's jobs and
 * the charges in PLANNED, which the ledger does not have. */
static void find_time(struct sch_cycle *c, struct turn *turn, const struct sch_quota_load *load,
		      int64_t from_usec, struct sch_list planned)
{
	const struct sch_ledger_entry *entry = sch__ledger_at(c->ledger, turn->leaf);
	struct mu_map_walk walk;
	uint64_t key = 0, looks = 0;
	size_t next = 0;

	turn->uses = turn->leaf->names & load->uses;
	turn->at_usec = from_usec;
	for (uint32_t t = 0; t < c->ledger->tree->tres_count; t++)
		turn->spare[t] = entry[t].quota - entry[t].used - load->amount[t];
	for (size_t i = 0; i < planned.count; i++)
		add_amounts(c, turn->spare, &((const struct sch_charge *)planned.v[i])->load, -1);
	struct sch_list charges = charges_by_end(c, turn->leaf, planned);

	mu_map_walk_from_u64(&walk, &turn->leaf->by_end, 0);
	for (const struct sch_holding *holding = mu_map_walk_next_u64(&walk, &key);
	     holding || next < charges.count; looks++) {
		const struct sch_charge *charge = next < charges.count ? charges.v[next] : NULL;

		assert(holding || charge);
		bool is_charge = charge && (!holding || charge->end_usec < holding->end_usec);
		int64_t end = is_charge ? charge->end_usec : holding->end_usec;

		if (end > turn->at_usec && has_spare(c, turn->uses, turn->spare))
			break;
		if (end > turn->at_usec)
			turn->at_usec = end;
		add_amounts(c, turn->spare, is_charge ? &charge->load : &holding->load, 1);
		if (is_charge)
			next++;
		else
			holding = mu_map_walk_next_u64(&walk, &key);
	}
	for (; next < charges.count; next++)
		add_amounts(c, turn->spare, &((const struct sch_charge *)charges.v[next])->load, 1);
	c->steps += looks / HOLDINGS_PER_STEP;
}

/* ---- whose turn it is ---- */

static bool is_served(const struct sch_cycle *c, const struct sch_job *job)
{
	return sch__all_started(c, job) || sch__cycle_plans(c, job).claims >= sch__tasks_ready(c, job);
}

static bool only_waits_for_room(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part)
{
	if (sch__rare(job)->resv_want || !sch__queue_is_open(sch__queue_of(c, part)) ||
	    sch__cycle_withholds(c, job))
		return false;
	uint32_t obstacle = sch__cycle_obstacle(c, job, part);

	return (!obstacle || sch__is_quota_reason(obstacle)) &&
	       !sch__cycle_request(c, job, part)->notes->reason;
}

static bool fits_idle_quota(const struct sch_cycle *c, const struct sch_quota_load *load)
{
	const struct sch_ledger_entry *entry = sch__ledger_at(c->ledger, load->leaf);

	for (uint32_t t = 0; t < c->ledger->tree->tres_count; t++)
		if (sch__has_tres(load->leaf->names & load->uses, t) && load->amount[t] > entry[t].quota)
			return false;
	return true;
}

/* Gives the turn to JOB, if the end of its account's other jobs would help it. */
static bool give_turn(struct sch_cycle *c, struct turn *turn, const struct sch_job *job)
{
	const struct sch_ledger_entry *entry = sch__ledger_at(c->ledger, turn->leaf);
	const struct sch_part *part = sch__first_part(c->st, job);
	struct sch_quota_load load;
	bool fits_now = true;

	if (!part)
		return false;
	sch__whole_load(c, job, part, &load);
	if (load.leaf != turn->leaf || !fits_idle_quota(c, &load))
		return false;
	for (uint32_t t = 0; t < c->ledger->tree->tres_count; t++)
		if (sch__has_tres(turn->leaf->names & load.uses, t))
			fits_now = fits_now && entry[t].used + load.amount[t] <= entry[t].quota;
	if (!only_waits_for_room(c, job, part))
		return false;
	/* A job that is within the quota and still waits lacks nodes. It needs the quota when it gets those. */
	int64_t from = fits_now ? sch__owner_expected_start(c, job, part, turn->leaf) : c->now_usec;

	if (!from)
		return false;
	turn->job = job;
	find_time(c, turn, &load, from, (struct sch_list){0});
	return true;
}

static struct sch_turns *turns_of(struct sch_cycle *c)
{
	uint32_t holders = c->ledger->tree->holder_count;

	if (!c->turns) {
		c->turns = mu_arena_alloc(c->arena, sizeof(*c->turns));
		c->turns->planned = mu_arena_alloc(c->arena, holders * sizeof(*c->turns->planned));
		c->turns->by_leaf = mu_arena_alloc(c->arena, holders * sizeof(void *));
	}
	return c->turns;
}

static struct turn *turn_of(struct sch_cycle *c, const struct sch_quota_holder *leaf)
{
	const struct sch_quota_tree *tree = c->ledger->tree;
	struct turn *turn = turns_of(c)->by_leaf[leaf->index];

	if (turn)
		return turn;
	if (!c->turns->accounts)
		c->turns->accounts = sch__accounts_by_home(c, &tree->queued);
	turn = mu_arena_alloc(c->arena, sizeof(*turn));
	turn->leaf = leaf;
	turn->queue.jobs = &tree->queued;
	sch__account_queue_add(c, &turn->queue, leaf, &c->turns->accounts[leaf->index]);
	c->turns->by_leaf[leaf->index] = turn;
	return turn;
}

/* True if a job with a queue key below KEY has the turn. */
static bool find_job_ahead(struct sch_cycle *c, struct turn *turn, uint64_t key)
{
	struct sch_account_cursor *head;

	for (; turn->misses < MISSES_PER_LEAF && (head = sch__account_queue_head(&turn->queue)); c->steps++) {
		if (head->job->queue_key >= key)
			return false;
		if (!is_served(c, head->job)) {
			if (turn->job == head->job || give_turn(c, turn, head->job))
				return true;
			turn->misses++;
			head->misses++;
		}
		if (head->misses < MISSES_PER_ASSOC)
			sch__account_queue_advance(&turn->queue);
		else
			sch__account_queue_skip(&turn->queue);
	}
	return false;
}

bool sch__delays_turn(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part,
		      const struct sch_quota_load *load, int64_t end_usec)
{
	int64_t spare[SCH_TRES_MAX];

	if (!load->leaf || !load->leaf->guarantees)
		return false;
	struct turn *turn = turn_of(c, load->leaf);

	if (!find_job_ahead(c, turn, sch__het_leader(c->st, job)->queue_key) || end_usec <= turn->at_usec ||
	    sch__tier(sch__first_part(c->st, turn->job)) < sch__tier(part))
		return false;
	memcpy(spare, turn->spare, sizeof spare);
	add_amounts(c, spare, load, -1);
	for (const struct sch_charge *charge = c->ledger->by_leaf[load->leaf->index];
	     charge && has_spare(c, turn->uses & load->uses, spare); charge = charge->next_of_leaf)
		if (!charge->cancelled && charge->end_usec > turn->at_usec)
			add_amounts(c, spare, &charge->load, -1);
	return !has_spare(c, turn->uses & load->uses, spare);
}

bool sch__waits_behind_turn(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part)
{
	struct sch_quota_load load;

	if (!c->ledger)
		return false;
	bool shortens = sch__job_limit_may(job, part, sch__rare(job)->time_min_sec);
	int64_t length = sch__length(shortens ? sch__rare(job)->time_min_sec : sch__job_limit_in(job, part));

	sch__ledger_estimate(c->ledger, job, part, &load);
	return sch__delays_turn(c, job, part, &load, c->now_usec + length);
}

/* ---- for plans ---- */

static const struct sch_list *planned_ahead(struct sch_cycle *c, const struct sch_quota_holder *home)
{
	struct sch_turns *turns = turns_of(c);

	for (; turns->planned_seen < c->passed_jobs.count; turns->planned_seen++) {
		struct sch_passed_job *passed = c->passed_jobs.v[turns->planned_seen];
		struct sch_list *list = &turns->planned[sch__ledger_home(c->ledger, passed->job)->index];

		if (list->count < OWNER_PLANS_PER_LEAF)
			sch__list_add(c, list, passed);
	}
	return &turns->planned[home->index];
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
	struct turn turn = {.leaf = sch__ledger_home(c->ledger, job)};
	const struct sch_list *ahead = planned_ahead(c, turn.leaf);
	struct sch_list planned = {0};
	struct sch_quota_load load;

	if (!turn.leaf->guarantees || ahead->count == OWNER_PLANS_PER_LEAF)
		return 0;
	sch__whole_load(c, job, part, &load);
	if (load.leaf != turn.leaf || !fits_idle_quota(c, &load))
		return 0;
	for (size_t i = 0; i < ahead->count; i++)
		add_planned_charges(c, ahead->v[i], &planned);
	find_time(c, &turn, &load, c->now_usec, planned);
	*ret_leaf = turn.leaf;
	return turn.at_usec;
}
