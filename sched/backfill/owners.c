/* sched/backfill/owners.c: see owners.h. */
#include "sched/backfill/owners.h"

#include "sched/backfill/account_queue.h"
#include "sched/backfill/claims.h"
#include "sched/backfill/expedite.h"
#include "sched/backfill/planning.h"
#include "sched/backfill/quota_room.h"
#include "sched/backfill/quota_turn.h"
#include "sched/backfill/reclaim.h"
#include "sched/backfill/victims.h"
#include "sched/backfill/visit.h"
#include "sched/policy/limit.h"
#include "sched/state/account.h"
#include "sched/state/demand.h"
#include "sched/state/het_lookup.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"
#include "sched/state/recovery.h"
#include "sched/state/tally.h"

/* The jobs that one round may look at in vain: of all leaves, which share that number; of one; of one association. */
enum { MISSES_PER_ROUND = 1000, MISSES_PER_LEAF_MIN = 8, MISSES_PER_LEAF_MAX = 200, MISSES_PER_ASSOC = 32 };
/* Likewise the searches for victims. Each leaf has at least one. */
enum { FAILED_SEARCHES_PER_ROUND = 256, FAILED_SEARCHES_PER_LEAF = 8 };
enum { TASKS_RECLAIMING_MAX = 256, EXCESSES_MAX = 64 };

enum round_kind { OWN_QUOTA, SIBLINGS_QUOTA, DISPLACING };

struct effort {
	uint32_t misses, failed_searches;
};

struct round {
	struct sch_cycle *c;
	enum round_kind kind;
	struct effort *by_leaf;
	uint32_t failed_searches_max; /* of each leaf */
	struct mu_map failed;	      /* the shortest length for which a search has failed; never iterated */
	bool has_decided;
	bool has_displaced;  /* a start has made other jobs of its account borrowers */
	bool has_left_owner; /* a job within a quota has found no room */
	bool has_reclaimed;  /* or a job has started on its claim */
};

/* One job in one round. */
struct owner {
	struct sch_cycle *c;
	struct round *round;
	struct effort *effort;
	const struct sch_job *job;
	struct sch_scope scope;
	struct sch_queue *q; /* these three: of the last call of is_entitled */
	struct sch_quota_load load;
	struct sch_entitlement right;
	bool has_credit; /* see give_credit */
};

static bool has_lost_claimed_node(struct sch_cycle *c, const struct sch_job *job)
{
	for (const struct sch_plan *plan = sch__line_plans(sch__cycle_line(c), job->id); plan && plan->claim;
	     plan = plan->next)
		for (uint32_t i = 0; i < plan->count; i++)
			if (!plan->pick[i].node->usable)
				return true;
	return false;
}

void sch__owners_open(struct sch_cycle *c)
{
	struct mu_map_walk walk;
	uint64_t id = 0;

	if (!c->ledger || !c->claims)
		return;
	mu_map_walk_from_u64(&walk, &c->st->plans, 0);
	for (const struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &id));) {
		if (!job->plan_claim)
			continue;
		const struct sch_job *leader = sch__het_leader(c->st, job);
		const struct sch_part *part = sch__cycle_plans(c, leader).part;

		/* It then claims again in its round, before any borrower starts. */
		if (part && has_lost_claimed_node(c, job))
			sch__drop_plans(c, sch__queue_of(c, part), leader);
		sch__charge_claims(c, job);
	}
}

/* ---- who is within a quota ---- */

static enum round_kind round_for(const struct sch_quota_load *load, const struct sch_entitlement *right)
{
	if (right->displaces)
		return DISPLACING;
	return right->holder == load->leaf ? OWN_QUOTA : SIBLINGS_QUOTA;
}

static int64_t end_if_started(const struct owner *o)
{
	return o->c->now_usec + sch__length(sch__job_limit_in(o->job, o->q->part));
}

/* Whether this is the job's round in PART. IS_ADDITIONAL: for one more task, beside those that have a claim. */
static bool is_entitled(struct owner *o, const struct sch_part *part, bool is_additional)
{
	struct sch_cycle *c = o->c;

	o->q = part ? sch__queue_of(c, part) : NULL;
	if (!o->q || !sch__queue_is_open(o->q))
		return false;
	c->steps++;
	sch__whole_load(c, o->job, part, &o->load);
	struct sch_quota_question question = {o->job, &o->load, .is_additional = is_additional};

	o->right = sch__ledger_entitlement(c->ledger, &question);
	if (!o->right.holder || round_for(&o->load, &o->right) != o->round->kind)
		return false;
	bool has_place = !is_additional && sch__cycle_plans(c, o->job).claims;

	if (has_place)
		return true;
	if (o->round->kind == SIBLINGS_QUOTA && c->claims && !o->load.pinned &&
	    sch__ledger_crowds_out_claim(c->ledger, &question))
		return false;
	return !sch__delays_turn(c, o->job, part, &o->load, end_if_started(o));
}

/* ---- amounts ---- */

struct excesses {
	struct sch_excess v[EXCESSES_MAX];
	size_t count;
};

static void add_excess(struct excesses *list, const struct sch_assoc *top, uint32_t t, int64_t amount)
{
	if (amount > 0 && list->count < EXCESSES_MAX)
		list->v[list->count++] = (struct sch_excess){top, t, amount};
}

static void count_leaving(struct sch_cycle *c)
{
	struct sch_list leaving = {0};

	sch__leaving_holdings(c, &leaving);
	c->ledger->counts_on_leaving = true;
	for (uint32_t t = 0; t < c->ledger->tree->tres_count; t++) {
		c->ledger->leaving[t] = 0;
		for (size_t i = 0; i < leaving.count; i++)
			c->ledger->leaving[t] += ((const struct sch_holding *)leaving.v[i])->load.amount[t];
	}
}

/* Adds what is used although it is not lent. The start of QUESTION, which may be NULL, counts. */
static void add_overdraft(const struct owner *o, const struct sch_quota_question *question,
			  struct excesses *list)
{
	struct sch_list leaving = {0};
	int64_t overdraft[SCH_TRES_MAX];

	sch__leaving_holdings(o->c, &leaving);
	sch__ledger_overdraft(o->c->ledger, question, leaving.v, leaving.count, overdraft);
	for (uint32_t t = 0; t < o->c->ledger->tree->tres_count; t++)
		if (o->load.amount[t])
			add_excess(list, NULL, t, overdraft[t]);
}

/* A job that displaces may take what is not lent if its account's borrowing jobs can give back as much. Those then count
 * as leaving until withdraw_credit. False if they cannot. */
static bool give_credit(struct owner *o, bool is_additional)
{
	struct sch_cycle *c = o->c;
	struct sch_quota_question question = {o->job, &o->load, .is_additional = is_additional};
	struct excesses found = {.count = 0};
	struct sch_list victims = {0}, holdings = {0};

	if (!c->ledger->tree->has_limits || !o->right.displaces)
		return true;
	add_overdraft(o, &question, &found);
	if (!found.count)
		return true;
	if (!sch__choose_for_excess(c, sch__reclaim_list(c, &o->right), found.v, found.count, &victims))
		return false;
	for (size_t i = 0; i < victims.count; i++)
		sch__victim_holdings(c, ((const struct sch_victim *)victims.v[i])->job, &holdings);
	for (size_t i = 0; i < holdings.count; i++)
		for (uint32_t t = 0; t < c->ledger->tree->tres_count; t++)
			c->ledger->leaving[t] += ((const struct sch_holding *)holdings.v[i])->load.amount[t];
	o->has_credit = holdings.count > 0;
	return true;
}

static void withdraw_credit(struct owner *o)
{
	if (o->has_credit)
		count_leaving(o->c);
	o->has_credit = false;
}

/* The job has just taken what another account does not lend, or has taken a holder above it over its BorrowTRES. That
 * is so only because others borrow, so they give back as much. */
static void restore_limits(struct owner *o)
{
	struct sch_cycle *c = o->c;
	struct excesses found = {.count = 0};
	struct sch_list victims = {0};

	if (!c->ledger->tree->has_limits)
		return;
	for (uint32_t t = 0; !o->right.displaces && t < c->ledger->tree->tres_count; t++)
		for (const struct sch_quota_holder *above = o->right.holder->parent;
		     above && o->load.amount[t]; above = above->parent) {
			const struct sch_ledger_entry *entry = &sch__ledger_at(c->ledger, above)[t];
			int64_t limit = above->item[t].borrow_limit;

			if (limit >= 0)
				add_excess(&found, above->assoc, t, entry->used - entry->quota - limit);
		}
	add_overdraft(o, NULL, &found);
	if (found.count &&
	    sch__choose_for_excess(c, sch__reclaim_list(c, &o->right), found.v, found.count, &victims))
		sch__reclaim_chosen(c, &victims, o->job);
	count_leaving(c);
}

/* The licenses that the job lacks, and the GrpTRES of the accounts above its holder. Returns the bits of the licenses. */
static uint32_t find_shortages(const struct owner *o, struct excesses *ret)
{
	const struct sch_cycle *c = o->c;
	const struct sch_quota_tree *tree = c->ledger->tree;
	struct sch_headroom limit[EXCESSES_MAX];
	size_t limits = 0;
	uint32_t licenses = 0;

	if (c->st->accounts.policy.limits)
		limits = sch__limit_headroom(c->st, o->job, o->q->part, &c->extra, limit, EXCESSES_MAX);
	for (uint32_t t = 0; t < tree->tres_count; t++) {
		const struct sch_ledger_entry *all = &c->ledger->entry[t];
		int64_t wanted = o->load.amount[t];

		if (sch__has_tres(c->ledger->licenses & o->load.uses, t) && all->used + wanted > all->quota) {
			add_excess(ret, NULL, t, all->used + wanted - all->quota);
			licenses |= UINT32_C(1) << t;
		}
		for (const struct sch_assoc *above = o->right.holder->parent->assoc; above && wanted;
		     above = above->parent)
			for (size_t i = 0; i < limits; i++)
				if (limit[i].tally == &above->tally && limit[i].tres == tree->tres[t])
					add_excess(ret, above, t, wanted - limit[i].left);
	}
	return licenses;
}

static void count_under_limits(struct sch_cycle *c, const struct sch_list *holdings, int sign)
{
	for (size_t i = 0; i < holdings->count; i++, c->steps++) {
		const struct sch_job *job = ((const struct sch_holding *)holdings->v[i])->job;
		const struct sch_part *part = sch__part(c->st, sch__text(job->partition));
		struct sch_demand demand;

		sch__demand_running(c->st, job, &demand);
		if (part)
			sch__limit_note(c->st, job, part, &demand, job->time_limit_sec, sign, &c->extra);
	}
}

static bool is_allowed_without(struct owner *o, const struct sch_list *victims)
{
	struct sch_cycle *c = o->c;
	struct sch_list gone = {0};

	sch__leaving_holdings(c, &gone);
	for (size_t i = 0; i < victims->count; i++)
		sch__victim_holdings(c, ((const struct sch_victim *)victims->v[i])->job, &gone);
	count_under_limits(c, &gone, -1);
	bool allowed = !sch__cycle_obstacle(c, o->job, o->q->part);

	count_under_limits(c, &gone, 1);
	return allowed && !sch__cycle_request(c, o->job, o->q->part)->notes->reason;
}

/* A claim holds only nodes and what is free besides. So the job's part of the LICENSES and limits is charged in each slice
 * until the victims are gone, which keeps borrowers from taking it. */
static bool reclaim_amounts(struct owner *o, const struct excesses *shortages, uint32_t licenses)
{
	struct sch_cycle *c = o->c;
	struct sch_list victims = {0};
	struct sch_demand demand;

	if (!sch__choose_for_excess(c, sch__reclaim_list(c, &o->right), shortages->v, shortages->count,
				    &victims) ||
	    !is_allowed_without(o, &victims))
		return false;
	sch__reclaim_chosen(c, &victims, o->job);
	count_leaving(c);
	o->round->has_decided = o->round->has_decided || victims.count;
	c->ledger->awaited |= licenses;
	sch__ledger_charge(c->ledger, o->job, SCH_CHARGE_WAIT, &o->load, end_if_started(o));
	sch__demand_waiting(c->st, o->job, o->q->part, &demand);
	sch__limit_note(c->st, o->job, o->q->part, &demand, o->job->time_limit_sec, 1, &c->extra);
	return true;
}

/* ---- one job ---- */

static bool start_task(struct owner *o)
{
	const struct sch_shape *shape = o->job->shape;

	for (uint32_t i = 0; i < shape->part_count; i++) {
		const struct sch_part *part = i ? sch__part(o->c->st, shape->part[i]->text) : shape->first;

		if ((i && part == shape->first) || !is_entitled(o, part, false) || !give_credit(o, false))
			continue;
		bool has_started = sch__start_if_fits(o->c, o->q, &o->scope, o->job);

		withdraw_credit(o);
		if (!has_started)
			continue;
		o->round->has_displaced = o->round->has_displaced || o->right.displaces;
		o->round->has_decided = true;
		restore_limits(o);
		return true;
	}
	return false;
}

static bool reclaim_in_place_of_claims(struct owner *o, const struct sch_scope *scope)
{
	struct sch_list hidden = sch__hide_yielding_claims(o->c, &o->right);
	bool has_reclaimed = hidden.count && sch__reclaim_nodes(o->c, o->q, scope, o->job);

	sch__restore_claims(o->c, &hidden, has_reclaimed);
	return has_reclaimed;
}

static bool reclaim_nodes(struct owner *o)
{
	struct sch_cycle *c = o->c;
	struct sch_scope scope = o->scope;
	int64_t length = end_if_started(o) - c->now_usec;

	if (sch__cycle_obstacle(c, o->job, o->q->part))
		return false;
	const struct sch_request *request = sch__cycle_request(c, o->job, o->q->part);
	const uint64_t key[] = {(uintptr_t)request, (uintptr_t)o->right.holder, (uintptr_t)o->load.leaf,
				(uint64_t)o->right.since_usec};
	const int64_t *failed = o->job->het_count ? NULL : mu_map_get(&o->round->failed, key, sizeof key);

	if (request->notes->reason || (sch__takes_shortcuts(c->st) && failed && length >= *failed))
		return false;
	scope.victims = sch__reclaim_list(c, &o->right);
	bool has_reclaimed = sch__reclaim_nodes(c, o->q, &scope, o->job);

	if (!has_reclaimed) {
		o->round->has_left_owner = true;
		has_reclaimed = reclaim_in_place_of_claims(o, &scope);
	}
	if (has_reclaimed) {
		o->round->has_reclaimed = true;
		o->round->has_decided = true;
		restore_limits(o);
		return true;
	}
	o->effort->failed_searches++;
	if (!o->job->het_count)
		mu_map_put(&o->round->failed, key, sizeof key,
			   mu_arena_dup(c->arena, &length, sizeof length));
	return false;
}

/* Only the first partition claims for a job. */
static bool reclaim_for_task(struct owner *o)
{
	struct excesses shortages = {.count = 0};

	if (o->effort->failed_searches >= o->round->failed_searches_max ||
	    !is_entitled(o, sch__first_part(o->c->st, o->job), true))
		return false;
	uint32_t licenses = find_shortages(o, &shortages);

	if (!shortages.count) {
		bool has_reclaimed = give_credit(o, true) && reclaim_nodes(o);

		withdraw_credit(o);
		return has_reclaimed;
	}
	if (reclaim_amounts(o, &shortages, licenses))
		return true;
	o->round->has_left_owner = true;
	o->effort->failed_searches++;
	return false;
}

static bool is_used_up(const struct round *r)
{
	return r->has_decided && sch__cycle_exhausted(r->c);
}

/* False if the job neither starts nor has a claim. */
static bool serve_tasks(struct owner *o)
{
	struct sch_cycle *c = o->c;
	bool is_served = false;

	while (!sch__all_started(c, o->job) && !is_used_up(o->round) && start_task(o))
		is_served = true;
	uint32_t provided = sch__cycle_plans(c, o->job).claims;
	uint32_t most = sch__since(c->st, SCH_LEVEL_PLANS) ? TASKS_RECLAIMING_MAX : 1;

	while (provided < sch__tasks_ready(c, o->job) && provided < most && !is_used_up(o->round) &&
	       reclaim_for_task(o))
		provided++;
	return is_served || provided;
}

static bool serve(struct round *r, const struct sch_job *job, struct effort *effort)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	struct sch_cycle *c = r->c;
	struct owner o = {.c = c, .round = r, .effort = effort, .job = job};

	if (sch__all_started(c, job))
		return true;
	if (sch__rare(job)->resv_want || sch__cycle_withholds(c, job))
		return false;
	o.scope = (struct sch_scope){.nodes = &c->available, .urgent = true, .right = &o.right};
	if (!sch__resume_is_expediting(job))
		return serve_tasks(&o);
	sch__expedite_enter(c, job, &nodes);
	o.scope.nodes = &nodes;
	bool is_served = serve_tasks(&o);

	sch__expedite_leave(c, job);
	return is_served;
}

/* ---- the rounds ---- */

/* It does not count this slice's charges, because a job with a claim may find idle nodes, too. */
static bool has_quota_left(const struct sch_ledger *ledger, const struct sch_quota_holder *holder,
			   bool for_pinned)
{
	const struct sch_ledger_entry *entry = sch__ledger_at(ledger, holder);

	for (uint32_t t = 0; t < ledger->tree->tres_count; t++)
		if (sch__has_tres(holder->names, t) &&
		    (for_pinned ? holder->item[t].pinned : holder->item[t].used) < entry[t].quota)
			return true;
	return false;
}

static bool takes_part(const struct round *r, const struct sch_quota_holder *home)
{
	if (!home->guarantees)
		return false;
	if (r->kind != SIBLINGS_QUOTA && has_quota_left(r->c->ledger, home, r->kind == DISPLACING))
		return true;
	/* A job that uses no TRES of its home counts further up, so the first round looks there, too. */
	for (const struct sch_quota_holder *above = home->parent; above->guarantees; above = above->parent) {
		bool matters = r->kind == SIBLINGS_QUOTA || above->names & ~home->names;

		if (matters && has_quota_left(r->c->ledger, above, false))
			return true;
	}
	return false;
}

/* Returns the misses that each leaf may have. */
static uint32_t open_round(struct round *r, struct sch_account_queue *queue)
{
	const struct sch_quota_tree *tree = r->c->ledger->tree;
	struct sch_list *accounts = NULL;
	uint32_t leaves = 0;
	const Mu__Config *config = sch__conf(r->c->st);
	bool refuses_by_default = config->has_job_requeue && !config->job_requeue;

	queue->jobs = r->kind == DISPLACING && !refuses_by_default ? &tree->queued_pinned : &tree->queued;
	for (uint32_t i = 0; i < tree->holder_count && queue->jobs->count; i++) {
		if (tree->holder[i]->rest || !takes_part(r, tree->holder[i]))
			continue;
		if (!accounts)
			accounts = sch__accounts_by_home(r->c, queue->jobs);
		sch__account_queue_add(r->c, queue, tree->holder[i], &accounts[i]);
		if (accounts[i].count)
			leaves++;
	}
	r->failed_searches_max = FAILED_SEARCHES_PER_LEAF;
	if (leaves > FAILED_SEARCHES_PER_ROUND / FAILED_SEARCHES_PER_LEAF)
		r->failed_searches_max = (FAILED_SEARCHES_PER_ROUND + leaves - 1) / leaves;
	uint32_t each = leaves ? MISSES_PER_ROUND / leaves : 0;

	if (each < MISSES_PER_LEAF_MIN)
		return MISSES_PER_LEAF_MIN;
	return each < MISSES_PER_LEAF_MAX ? each : MISSES_PER_LEAF_MAX;
}

static void run_round(struct round *r)
{
	struct sch_account_queue queue = {0};
	uint32_t misses_max = open_round(r, &queue);

	r->by_leaf = mu_arena_alloc(r->c->arena, r->c->ledger->tree->holder_count * sizeof(*r->by_leaf));
	for (struct sch_account_cursor *head; (head = sch__account_queue_head(&queue)) && !is_used_up(r);) {
		struct effort *effort = &r->by_leaf[head->home->index];

		if (effort->misses >= misses_max || head->misses >= MISSES_PER_ASSOC) {
			sch__account_queue_skip(&queue);
			continue;
		}
		if (!serve(r, head->job, effort)) {
			effort->misses++;
			head->misses++;
		}
		sch__account_queue_advance(&queue);
	}
	mu_map_clear(&r->failed);
}

/* After a cycle, only new jobs can have come within a quota. */
static bool has_new_owner(struct sch_cycle *c)
{
	for (uint32_t i = 0; i < c->queue_count; i++) {
		struct mu_map_walk walk;
		uint64_t key = 0;

		mu_map_walk_from_u64(&walk, &c->queue[i].part->unsettled, 0);
		for (const struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &key));) {
			struct sch_quota_load load;
			struct sch_quota_question question = {job, &load, .is_additional = true};

			if (job->reason != REASON_None)
				continue;
			sch__whole_load(c, job, c->queue[i].part, &load);
			if (job->shape->part_count > 1 ||
			    sch__ledger_entitlement(c->ledger, &question).holder)
				return true;
		}
	}
	return false;
}

/* Only the next slice knows of the room that this makes in the job's quota, and of the earlier turn that follows. */
static bool ends_running_job(const struct sch_cycle *c)
{
	for (size_t i = 0; i < c->stops.count; i++) {
		const struct sch_job *job = sch__job(c->st, ((const Mu__Stop *)c->stops.v[i])->job);

		if (sch__quota_holding(c->ledger->tree, job))
			return true;
	}
	for (size_t i = 0; i < c->preemptions.count; i++) {
		const Mu__Preempt *order = c->preemptions.v[i];
		const struct sch_holding *holding =
		    sch__quota_holding(c->ledger->tree, sch__job(c->st, order->job));

		if ((!order->grace_sec && !order->not_before_usec) ||
		    (holding && holding->load.leaf->guarantees))
			return true;
	}
	return false;
}

/* The victims that a slice can choose are those of the state. Its own starts and claims may make further jobs borrowers, or
 * spare a victim, and so help an owner that has found no room. They may also end the turn behind which an owner has waited.
 * That one tries again before jobs with a lesser right start.
 * Reclaims run out while no borrower starts. Other starts may not, so they count only in the first slice of a cycle. */
static bool must_try_again(const struct round *r)
{
	bool may_have_helped = r->has_reclaimed || (r->has_decided && !r->c->st->cluster->cursor);

	if (may_have_helped && (r->has_left_owner || sch__turn_has_lapsed(r->c)))
		return true;
	return is_used_up(r) || r->has_displaced || ends_running_job(r->c);
}

bool sch__serve_owners(struct sch_cycle *c)
{
	struct round round = {.c = c, .has_reclaimed = c->starts.count > 0};

	if (!c->ledger)
		return true;
	/* Jobs that wait for leaving ones without a claim are charged only by their round. */
	if (c->settled && !c->ledger->tree->leaving.count && !has_new_owner(c))
		return true;
	for (round.kind = OWN_QUOTA; round.kind <= DISPLACING; round.kind++) {
		if (round.kind != SIBLINGS_QUOTA || c->ledger->tree->is_nested)
			run_round(&round);
		if (must_try_again(&round))
			return false;
	}
	return true;
}

void sch__drop_refused_plans(struct sch_cycle *c)
{
	struct mu_map_walk walk;
	uint64_t id = 0;

	if (!c->ledger || c->settled)
		return;
	mu_map_walk_from_u64(&walk, &c->st->plans, 0);
	for (const struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &id));) {
		bool may_be_refused = c->ledger->tree->has_limits || sch__refuses_to_borrow(c->st, job);

		if (!may_be_refused || !job->queued || job->het_offset)
			continue;
		struct sch_plan_summary plans = sch__cycle_plans(c, job);

		if (plans.part && !plans.claims &&
		    sch__is_quota_reason(sch__cycle_obstacle(c, job, plans.part)))
			sch__drop_plans(c, sch__queue_of(c, plans.part), job);
	}
}
