/* sched/explain/quotas.c: see quotas.h and sched/quota_report.h. */
#include "sched/explain/quotas.h"

#include "proto/base/map_walk.h"
#include "proto/base/min_max.h"
#include "proto/value/hostlist.h"
#include "sched/backfill/charges.h"
#include "sched/backfill/memo.h"
#include "sched/backfill/quota_preview.h"
#include "sched/backfill/setup.h"
#include "sched/policy/borrowing.h"
#include "sched/policy/homes.h"
#include "sched/policy/homes_open.h"
#include "sched/quota_report.h"
#include "sched/state/account.h"
#include "sched/state/demand.h"
#include "sched/state/het_lookup.h"
#include "sched/state/queue.h"

/* ---- figures ---- */

static bool is_account(const struct sch_quota_holder *holder)
{
	return holder->parent && holder != holder->parent->rest;
}

/* NULL for the cluster, and for what no account has been given. */
static char *account_of(const struct sch_ledger *ledger, const struct sch_quota_holder *holder)
{
	return holder->guarantees ? sch__describe_text(holder->assoc->row->account, ledger->arena) : NULL;
}

/* NULL if HOLDER has bound none. */
static char *homes_of(const struct sch_ledger *ledger, const struct sch_quota_holder *holder)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	const struct mu_bits *nodes = &ledger->homes->of[holder->index].nodes;
	const char **names = mu_arena_reserve(ledger->arena, (mu_bits_count(nodes) + 1) * sizeof(*names));
	size_t count = 0;

	for (uint32_t i = 0; i < ledger->st->node_count; i++)
		if (mu_bits_test(nodes, ledger->st->node[i]->rank))
			names[count++] = ledger->st->node[i]->row->name;
	if (!count)
		return NULL;
	mu_hostlist_fold(names, count, &list);
	return mu_arena_strdup(ledger->arena, (const char *)list.data);
}

/* All but borrowed and lent. An explanation outlives its state, so the names are copies. */
static Mu__QuotaUse *describe_use(struct sch_ledger *ledger, const struct sch_quota_holder *holder,
				  uint32_t t)
{
	const struct sch_ledger_entry *entry = &sch__ledger_at(ledger, holder)[t];
	const struct sch_quota_item *item = &holder->item[t];
	Mu__QuotaUse use = MU__QUOTA_USE__INIT;

	sch__homes_open(ledger);
	use.homes = homes_of(ledger, holder);
	use.account = is_account(holder) ? account_of(ledger, holder) : NULL;
	use.tres = sch__describe_text(ledger->st->accounts.tres_name[ledger->tree->tres[t]], ledger->arena);
	use.has_quota = use.has_effective = use.has_used = use.has_safe = use.has_kept = true;
	use.quota = item->quota;
	use.effective = entry->quota;
	use.used = entry->used;
	use.safe = sch__ledger_row(ledger, ledger->safe, holder)[t];
	use.kept = entry->kept;
	use.has_borrow_limit = item->borrow_limit >= 0;
	use.borrow_limit = item->borrow_limit;
	use.has_lend_limit = item->lend_limit >= 0;
	use.lend_limit = item->lend_limit;
	return mu_arena_dup(ledger->arena, &use, sizeof use);
}

/* HOLDER is an account. RET has room for each TRES. */
static size_t describe_account(struct sch_ledger *ledger, const struct sch_quota_holder *holder,
			       Mu__QuotaUse **ret)
{
	Mu__QuotaUse **balance = NULL;
	size_t count = sch__quota_uses(ledger, holder->assoc, &balance), done = 0;

	for (uint32_t t = 0; done < count; t++) {
		if (!sch__has_tres(holder->names, t))
			continue;
		Mu__QuotaUse *use = describe_use(ledger, holder, t);

		use->has_borrowed = use->has_lent = true;
		use->borrowed = balance[done]->borrowed;
		use->lent = balance[done]->lent;
		SCH_SET(use, excess, balance[done]->excess);
		ret[done++] = use;
	}
	return count;
}

static size_t describe_nearest(struct sch_ledger *ledger, const struct sch_quota_holder *holder,
			       Mu__QuotaUse ***ret)
{
	if (!holder->guarantees)
		return 0;
	*ret = mu_arena_alloc(ledger->arena, ledger->tree->tres_count * sizeof(void *));
	return describe_account(ledger, is_account(holder) ? holder : holder->parent, *ret);
}

struct sch_ledger *sch_quota_report(const struct sch_state *st, struct mu_arena *arena)
{
	return sch__ledger_open(st, arena);
}

size_t sch_quota_report_account(struct sch_ledger *ledger, const char *account, Mu__QuotaUse ***ret)
{
	if (!ledger || !account)
		return 0;
	const struct sch_assoc *assoc = sch__assoc_at(ledger->st, account, NULL, NULL);

	return describe_nearest(ledger, sch__account_leaf(ledger->tree, assoc), ret);
}

size_t sch_quota_report_all(struct sch_ledger *ledger, Mu__QuotaUse ***ret)
{
	size_t count = 0;

	if (!ledger)
		return 0;
	const struct sch_quota_tree *tree = ledger->tree;

	*ret = mu_arena_alloc(ledger->arena, (size_t)tree->holder_count * tree->tres_count * sizeof(void *));
	for (uint32_t i = 0; i < tree->holder_count; i++)
		if (is_account(tree->holder[i]))
			count += describe_account(ledger, tree->holder[i], *ret + count);
	return count;
}

enum sch_quota_standing sch_quota_report_job(struct sch_ledger *ledger, uint32_t id)
{
	const struct sch_job *job = ledger ? sch__job(ledger->st, id) : NULL;

	if (!job || !sch__lives(job) || !sch__is_under_quotas(sch__homes_open(ledger), job))
		return SCH_QUOTA_NOT_COUNTED;
	return sch__is_borrowing(ledger->homes, job) ? SCH_QUOTA_BORROWING : SCH_QUOTA_COVERED;
}

/* ---- obstacles ---- */

/* Of the ways in which JOB can count in PART, the one that the scheduler would try first. */
static struct sch_quota_load best_load(struct sch_cycle *c, const struct sch_job *job,
				       const struct sch_part *part)
{
	struct sch_quota_option option[SCH_QUOTA_OPTIONS_MAX];
	size_t count = sch__quota_options(c, job, part, option), best = 0;

	for (size_t i = 1; i < count; i++)
		if (sch__ledger_standing(c->ledger, &option[i].load, SCH_WITHIN_OWN_QUOTA).kind <
		    sch__ledger_standing(c->ledger, &option[best].load, SCH_WITHIN_OWN_QUOTA).kind)
			best = i;
	return option[best].load;
}

struct refusal {
	struct sch_ledger *ledger;
	struct sch_quota_load load;
	struct sch_obstacles *obstacles;
	uint32_t reason;
	char *gpu_type; /* that LOAD is for, if the job takes any */
};

static Mu__Obstacle *add_obstacle(const struct refusal *r, uint32_t t, size_t quota_count, bool never)
{
	Mu__Obstacle *row =
	    sch__obstacle_add(r->obstacles, MU__OBSTACLE_KIND__OBSTACLE_QUOTA, r->reason, never);

	SCH_SET(row, requested, r->load.amount[t]);
	row->gpu_type = r->gpu_type;
	row->has_component = false; /* The load is that of all components. */
	row->quota = mu_arena_alloc(r->ledger->arena, quota_count * sizeof(void *));
	return row;
}

struct shared_quota {
	const struct refusal *refusal;
	const struct sch_quota_holder *holder;
};

static bool waits_for_quota(const void *arg, const struct sch_job *ahead, const struct sch_forecast_run *run)
{
	const struct shared_quota *shared = arg;

	return (run->order || ahead->plan_claim || ahead->reason == shared->refusal->reason) &&
	       sch__holder_is_below(sch__ledger_leaf(shared->refusal->ledger, ahead), shared->holder);
}

/* HOLDER has too little of TRES T. Unless the request or the quota changes, that stays so if NEVER is set. */
static Mu__Obstacle *add_full_quota(const struct refusal *r, const struct sch_quota_holder *holder,
				    uint32_t t, bool never)
{
	/* In another partition, the job may need another amount. */
	Mu__Obstacle *row = add_obstacle(r, t, 2, never && r->obstacles->job->shape->part_count == 1);
	struct mu_map users = {0};
	const struct sch_homes *homes = r->ledger->homes;
	struct mu_map_walk walk;
	uint64_t id = 0;

	row->quota[row->n_quota++] = describe_use(r->ledger, holder, t);
	if (holder->guarantees && !is_account(holder)) /* What its account has not handed down. */
		row->quota[row->n_quota++] = describe_use(r->ledger, holder->parent, t);
	mu_map_walk_from_u64(&walk, &homes->cache->runs, 0);
	for (const struct sch_tenant *other; !never && (other = mu_map_walk_next_u64(&walk, &id));) {
		bool is_on_such_node =
		    other->count && sch__has_tres(homes->size_of[other->place->node->rank]->tres, t);
		bool counts =
		    other->holder == holder && (is_on_such_node || (other->load && other->load->amount[t]));

		if (r->reason != REASON_AccountQuota)
			counts = other->load && other->load->amount[t] &&
				 sch__holder_is_below(other->load->leaf, holder);
		if (counts)
			mu_map_put_u64(&users, other->job->id, sch__job(r->ledger->st, other->job->id));
	}
	sch__obstacle_set_users(r->obstacles, row, &users);
	if (!never)
		sch__obstacle_set_queued(r->obstacles, row, waits_for_quota,
					 &(struct shared_quota){r, holder});
	return row;
}

/* Names the first TRES of which the quota has too little, or else its first one: then it is the homes that have no room. */
static bool explain_own_quota(const struct refusal *r)
{
	const struct sch_quota_holder *leaf = r->load.leaf;

	for (uint32_t t = 0; t < r->ledger->tree->tres_count; t++) {
		const struct sch_ledger_entry *entry = &sch__ledger_at(r->ledger, leaf)[t];
		int64_t amount = r->load.amount[t],
			safe = sch__ledger_row(r->ledger, r->ledger->safe, leaf)[t];

		if (sch__has_tres(leaf->names & r->load.uses, t) && safe + amount > entry->quota) {
			add_full_quota(r, leaf, t, leaf->guarantees && amount > leaf->item[t].quota);
			return true;
		}
	}
	uint32_t named = leaf->names & r->load.uses ? leaf->names & r->load.uses : leaf->names;

	add_full_quota(r, leaf, (uint32_t)__builtin_ctz(named), false);
	return true;
}

static bool explain_borrow_limit(const struct refusal *r)
{
	for (const struct sch_quota_holder *holder = r->load.leaf; holder; holder = holder->parent)
		for (uint32_t t = 0; t < r->ledger->tree->tres_count; t++) {
			const struct sch_ledger_entry *entry = &sch__ledger_at(r->ledger, holder)[t];
			int64_t amount = r->load.amount[t], limit = holder->item[t].borrow_limit;

			if (amount && limit >= 0 && entry->used + amount > entry->quota + limit) {
				add_full_quota(r, holder, t, amount > holder->item[t].quota + limit);
				return true;
			}
		}
	return false;
}

/* Whether the account's own LendTRES keeps something idle that the job cannot have. */
static bool withholds(const struct refusal *r, const struct sch_quota_holder *holder, uint32_t t)
{
	const struct sch_ledger_entry *entry = &sch__ledger_at(r->ledger, holder)[t];

	return entry->kept > entry->kept_below && !sch__holder_is_below(r->load.leaf, holder);
}

/* Sets how much of TRES T the job would borrow, and how much of that is to be had. */
static void describe_loan(const struct refusal *r, uint32_t t, Mu__Obstacle *row)
{
	const struct sch_ledger_entry *own = &sch__ledger_at(r->ledger, r->load.leaf)[t];
	const struct sch_ledger_entry *all = &r->ledger->entry[t];
	bool has_quota = r->load.leaf->guarantees && sch__has_tres(r->load.leaf->names, t);
	int64_t covered = has_quota ? MU_MAX(own->quota - own->used, 0) : 0;

	sch__ledger_add(r->ledger, &r->load, 1);
	int64_t lacking = all->used + all->kept - all->quota;

	sch__ledger_add(r->ledger, &r->load, -1);
	if (covered >= r->load.amount[t] || lacking <= 0)
		return;
	row->has_to_borrow = row->has_borrowable = true;
	row->to_borrow = r->load.amount[t] - covered;
	row->borrowable = MU_MAX(row->to_borrow - lacking, 0);
}

static bool explain_lend_limits(const struct refusal *r)
{
	const struct sch_quota_tree *tree = r->ledger->tree;
	Mu__Obstacle *row = NULL;

	for (uint32_t t = 0; t < tree->tres_count && !row; t++)
		for (uint32_t i = 0; i < tree->holder_count && r->load.amount[t]; i++) {
			if (!withholds(r, tree->holder[i], t))
				continue;
			if (!row) {
				row = add_obstacle(r, t, SCH_DESCRIBE_NODES_MAX, false);
				describe_loan(r, t, row);
			}
			if (row->n_quota < SCH_DESCRIBE_NODES_MAX)
				row->quota[row->n_quota++] = describe_use(r->ledger, tree->holder[i], t);
		}
	return row != NULL;
}

static bool explain_refusal(const struct refusal *r)
{
	switch (r->reason) {
	case REASON_AccountQuota:
		return explain_own_quota(r);
	case REASON_AccountBorrowLimit:
		return explain_borrow_limit(r);
	case REASON_AccountLendLimit:
		return explain_lend_limits(r);
	default:
		return false;
	}
}

/* The nodes that could run the job, in any of its partitions. */
static void find_suitable_nodes(const struct sch_obstacles *o, struct mu_bits *ret)
{
	for (uint32_t i = 0; i < o->job->shape->part_count; i++) {
		const struct sch_part *part = sch__part(o->st, o->job->shape->part[i]->text);

		if (part)
			mu_bits_or(ret, &sch__cycle_request(o->cycle, o->job, part)->nodes);
	}
}

/* Adds the obstacle that the job has in PART if its GPUS are of the type T. False if there is none. */
static bool explain_gpu_type(struct refusal *r, const struct sch_part *part, uint32_t t, int64_t gpus)
{
	const struct sch_job *job = r->obstacles->job;
	uint32_t tres = r->ledger->tree->tres[t];
	struct sch_demand demand;

	sch__demand_waiting(r->ledger->st, job, part, &demand);
	demand.v[tres] = gpus;
	sch__ledger_load(r->ledger, job, &demand, &r->load);
	r->gpu_type =
	    sch__describe_text(strchr(r->ledger->st->accounts.tres_name[tres], ':') + 1, r->ledger->arena);
	r->reason = sch__ledger_refusal(r->ledger, &r->load, job->reason == REASON_AccountLendLimit);
	return explain_refusal(r);
}

/* For a job that takes GPUs of any type, adds an obstacle for each type that the quotas refuse it. False if there is none. */
static bool explain_gpu_types(struct sch_obstacles *o, struct sch_ledger *ledger, const struct sch_part *part,
			      struct sch_gpu_choice *ret)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits suitable = {0}, untyped MU_CLEANUP(mu_bits_free) = {0};
	struct refusal r = {.ledger = ledger, .obstacles = o};
	int64_t gpus = sch__gpus_of_any_type(o->job);
	size_t first = o->wait->n_obstacle, allowed_types = 0;
	char *allowed_type = NULL;

	if (!gpus || !ledger->gpu_types || sch__rare(o->job)->resv_want)
		return false;
	find_suitable_nodes(o, &suitable);
	mu_bits_copy(&untyped, &suitable);
	for (uint32_t t = 0; t < ledger->tree->tres_count; t++) {
		if (!sch__has_tres(ledger->gpu_types, t) ||
		    !mu_bits_intersects(&ledger->type_nodes[t], &suitable))
			continue;
		mu_bits_andnot(&untyped, &ledger->type_nodes[t]);
		if (explain_gpu_type(&r, part, t, gpus))
			continue;
		mu_bits_or(&ret->nodes, &ledger->type_nodes[t]);
		allowed_type = r.gpu_type;
		allowed_types++;
	}
	Mu__Obstacle **list = o->wait->obstacle;
	size_t end = o->wait->n_obstacle;

	/* A quota of all GPUs, or of another TRES, refuses each type for the same cause. */
	for (size_t i = first; i < end; i++)
		if (!strchr(list[i]->quota[0]->tres, ':')) {
			o->wait->n_obstacle = first;
			return false;
		}
	if (first == end)
		return false;
	mu_bits_or(&ret->nodes, &untyped);
	if (allowed_types > 1 || mu_bits_count(&untyped))
		allowed_type = mu_arena_strdup(o->arena, "other");
	ret->type = allowed_type;
	bool never = !allowed_type;

	for (size_t i = first; i < end; i++)
		never = never && list[i]->never;
	for (size_t i = first; i < end; i++) {
		SCH_SET(list[i], never, never);
		if (!allowed_type && end - first == 1) /* It has no choice. */
			list[i]->gpu_type = NULL;
	}
	return true;
}

void sch__quota_obstacles(struct sch_obstacles *o, struct sch_gpu_choice *ret_choice)
{
	const struct sch_job *job = o->job;
	const struct sch_part *part = sch__first_part(o->st, job);
	struct refusal r = {.obstacles = o, .reason = job->reason};
	bool is_recorded = sch__is_quota_reason(job->reason);

	for (size_t i = 0; i < o->wait->n_obstacle; i++)
		if (o->wait->obstacle[i]->kind == OBSTACLE(QUOTA)) /* of another component */
			return;
	r.ledger = part ? sch__ledger_open(o->st, o->arena) : NULL;
	if (r.ledger)
		sch__homes_open(r.ledger);
	if (r.ledger && explain_gpu_types(o, r.ledger, part, ret_choice))
		return;
	if (r.ledger)
		r.load = best_load(o->cycle, job, part);
	if (r.ledger && !r.load.leaf && job->reason == REASON_AccountQuota)
		r.load.leaf = sch__account_leaf(r.ledger->tree, sch__assoc(o->st, job->assoc));
	if (r.load.leaf && !is_recorded && !sch__rare(job)->resv_want)
		r.reason = sch__ledger_refusal(r.ledger, &r.load, false);
	/* The scheduler also counts the jobs that are about to start, so the figures of the state may not show its reason. */
	if ((r.load.leaf && explain_refusal(&r)) || !is_recorded)
		return;
	Mu__Obstacle *row = sch__obstacle_add(o, OBSTACLE(OTHER), job->reason, false);

	if (r.load.leaf)
		sch__obstacle_set_queued(o, row, waits_for_quota, &(struct shared_quota){&r, r.load.leaf});
}

/* ---- the job's standing ---- */

/* What keeps a job with STANDING from reclaiming RUNNING, as a ReclaimBar. */
static uint32_t reclaim_bar(struct sch_ledger *ledger, const struct sch_job_standing *standing,
			    const struct sch_job *running)
{
	if (!sch__is_under_quotas(ledger->homes, running))
		return MU__RECLAIM_BAR__RECLAIM_WITHOUT_QUOTA;
	if (sch__refuses_to_borrow(ledger->st, running))
		return MU__RECLAIM_BAR__RECLAIM_REFUSES;
	if (!sch__is_safe_from(ledger->homes, running, standing->holder))
		return MU__RECLAIM_BAR__RECLAIM_TOO_MUCH;
	if (sch__holder_is_below(sch__ledger_leaf(ledger, running), standing->holder))
		return MU__RECLAIM_BAR__RECLAIM_OWN_ACCOUNT;
	return MU__RECLAIM_BAR__RECLAIM_NOT_BORROWED;
}

void sch__describe_reclaim_bars(const struct sch_obstacles *o, const struct mu_map *holders)
{
	const struct sch_job *leader = sch__het_leader(o->st, o->job);
	uint32_t bars = o->wait->reclaim_bars;
	uint64_t id = 0;

	if (!o->cycle->ledger || leader->plan_claim || !sch__waits(o->st, leader))
		return;
	struct sch_rights rights = sch__best_rights(o->cycle, leader, o->part);

	if (!sch__reclaims(rights.victims))
		return;
	for (const struct sch_job *job; (job = mu_map_next_u64(holders, id + 1, &id));) {
		bool gives_way =
		    job->run->preempt_end_usec || job->run->reclaim.due_usec ||
		    sch__forecast_run(o->question->forecast, job, NULL)->preempted_by == leader->id;

		if (job->state == JOB_RUNNING && !gives_way)
			bars |= reclaim_bar(o->cycle->ledger, &rights.standing, job);
	}
	SCH_SET(o->wait, reclaim_bars, bars);
}

static void describe_victims(const struct sch_ledger *ledger, const struct sch_job *job, Mu__WaitRow *ret)
{
	const struct sch_job *leader = sch__het_leader(ledger->st, job);
	uint32_t owner = leader ? leader->id : job->id;
	struct mu_map victims = {0};
	struct mu_map_walk walk;
	uint64_t id = 0;

	if (!job->plan_claim)
		return;
	mu_map_walk_from_u64(&walk, &ledger->st->living, 0);
	for (struct sch_job *other; (other = mu_map_walk_next_u64(&walk, &id));) {
		const struct sch_run *run = other->run;
		uint32_t by = run->reclaim.due_usec ? run->reclaim.by : run->preempted_by;

		if (run->reclaim.account && by == owner)
			mu_map_put_u64(&victims, id, other);
	}
	if (!victims.count)
		return;
	struct sch_job_list list = sch__describe_holders(ledger->st, &victims, NULL, ledger->arena);

	SCH_SET(ret, reclaims, true);
	ret->victim = list.job;
	ret->n_victim = list.named;
	SCH_SET(ret, exempt_usec, 0);
}

/* Whether only room keeps the pending JOB, for which the amounts give that KIND of standing, from its homes. */
static bool lacks_homes(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part,
			enum sch_standing_kind kind)
{
	if (kind >= SCH_WITHIN_SHARE || job->plan_claim || job->het_count || !job->queued)
		return false;
	struct sch_preview preview = sch__preview_within_quota(c, job, part, SCH_IN_PLACE_OF_LOWER);

	return !preview.start_usec && !preview.reason;
}

static void describe_standing(struct sch_cycle *c, const struct sch_ledger *ledger, const struct sch_job *job,
			      const struct sch_part *part, Mu__WaitRow *ret)
{
	struct sch_job_standing standing = sch__best_rights(c, job, part).standing;
	bool has_no_room = lacks_homes(c, job, part, standing.kind);

	SCH_SET(ret, lacks_homes, has_no_room);
	if (has_no_room)
		standing.kind = SCH_BEYOND_QUOTA;
	SCH_SET(ret, in_place_of_lower, standing.kind == SCH_IN_PLACE_OF_LOWER);
	if (standing.kind < SCH_WITHIN_SHARE)
		ret->within_quota_of = account_of(ledger, standing.holder);
	SCH_SET(ret, would_borrow,
		!sch__refuses_to_borrow(c->st, job) && standing.kind != SCH_WITHIN_OWN_QUOTA &&
		    !ret->in_place_of_lower);
}

static void describe_figures(struct sch_ledger *ledger, const struct sch_job *job,
			     const struct sch_quota_load *load, Mu__WaitRow *ret)
{
	/* The account may have a quota only of other types of GPU. */
	ret->n_quota = describe_nearest(
	    ledger, load->leaf->guarantees ? load->leaf : sch__ledger_leaf(ledger, job), &ret->quota);
	for (size_t i = 0; i < ret->n_quota; i++)
		for (uint32_t t = 0; t < ledger->tree->tres_count; t++)
			if (sch__same(ret->quota[i]->tres,
				      ledger->st->accounts.tres_name[ledger->tree->tres[t]]))
				SCH_SET(ret->quota[i], needed, load->amount[t]);
}

void sch__describe_quota(const struct sch_state *st, const struct sch_job *job, const struct sch_part *part,
			 struct mu_arena *arena, Mu__WaitRow *ret)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena scratch = {0};
	struct sch_ledger *ledger = sch__ledger_open(st, arena);
	struct sch_cycle c;

	if (job->run && job->run->preempted_by)
		ret->reclaimed_for = sch__describe_text(sch__text(job->run->reclaim.account), arena);
	if (!ledger || sch__rare(job)->resv_want)
		return;
	sch__preview_open(&c, st, &scratch);
	size_t trial = sch__begin_trial_for(&c, job, true);
	struct sch_quota_load load = best_load(&c, job, part);

	if (load.leaf) {
		describe_figures(ledger, job, &load, ret);
		describe_victims(ledger, job, ret);
		describe_standing(&c, ledger, job, part, ret);
	}
	sch__journal_rollback(&c.journal, trial);
	sch__cycle_close(&c);
}
