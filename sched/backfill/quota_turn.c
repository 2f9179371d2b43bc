/* sched/backfill/quota_turn.c: see quota_turn.h. */
#include "sched/backfill/quota_turn.h"

#include "sched/backfill/account_queue.h"
#include "sched/backfill/planning.h"
#include "sched/backfill/quota_room.h"
#include "sched/state/het_lookup.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"

/* In one slice, the search for a leaf's waiting job passes over so many that cannot run; fewer of one association. */
enum { MISSES_PER_LEAF = 200, MISSES_PER_ASSOC = 32 };

struct turn {
	const struct sch_quota_holder *leaf;
	struct sch_account_queue queue;
	uint32_t misses;
	const struct sch_job *job; /* for which ROOM was found; it is the head of QUEUE */
	struct sch_quota_room room;
};

struct sch_turns {
	struct sch_list *accounts;
	struct turn **by_leaf;
};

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
	if (load.leaf != turn->leaf || !sch__fits_idle_quota(c, &load))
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
	sch__find_quota_room(c, &load, from, (struct sch_list){0}, &turn->room);
	return true;
}

static struct turn *turn_of(struct sch_cycle *c, const struct sch_quota_holder *leaf)
{
	const struct sch_quota_tree *tree = c->ledger->tree;

	if (!c->turns) {
		c->turns = mu_arena_alloc(c->arena, sizeof(*c->turns));
		c->turns->accounts = sch__accounts_by_home(c, &tree->queued);
		c->turns->by_leaf = mu_arena_alloc(c->arena, tree->holder_count * sizeof(void *));
	}
	struct turn *turn = c->turns->by_leaf[leaf->index];

	if (turn)
		return turn;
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

	if (!find_job_ahead(c, turn, sch__het_leader(c->st, job)->queue_key) ||
	    end_usec <= turn->room.at_usec || sch__tier(sch__first_part(c->st, turn->job)) < sch__tier(part))
		return false;
	memcpy(spare, turn->room.spare, sizeof spare);
	sch__quota_add_amounts(c, spare, load, -1);
	for (const struct sch_charge *charge = c->ledger->by_leaf[load->leaf->index];
	     charge && sch__quota_has_spare(c, turn->room.uses & load->uses, spare);
	     charge = charge->next_of_leaf)
		if (!charge->cancelled && charge->end_usec > turn->room.at_usec)
			sch__quota_add_amounts(c, spare, &charge->load, -1);
	return !sch__quota_has_spare(c, turn->room.uses & load->uses, spare);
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

bool sch__turn_has_lapsed(struct sch_cycle *c)
{
	for (uint32_t i = 0; c->turns && i < c->ledger->tree->holder_count; i++) {
		const struct sch_job *job = c->turns->by_leaf[i] ? c->turns->by_leaf[i]->job : NULL;

		if (job && !is_served(c, job) && !only_waits_for_room(c, job, sch__first_part(c->st, job)))
			return true;
	}
	return false;
}
