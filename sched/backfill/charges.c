/* sched/backfill/charges.c: see charges.h. */
#include "sched/backfill/charges.h"

#include "proto/base/min_max.h"
#include "sched/backfill/home_search.h"
#include "sched/backfill/limit_guard.h"
#include "sched/backfill/memo.h"
#include "sched/select/gpu_types.h"
#include "sched/state/demand.h"
#include "sched/state/het_lookup.h"
#include "sched/state/queue.h"
#include "sched/state/recovery.h"
#include "sched/state/room.h"
#include "sched/state/rows_job.h"
#include "sched/state/tally.h"

struct change {
	struct sch_cycle *c;
	struct sch_charge *charge;
};

static bool has_accounts(const struct sch_cycle *c)
{
	return c->st->accounts.policy.limits || c->ledger;
}

/* Makes a charge count, or cancels it. So it is its own undo. */
static void toggle(void *arg)
{
	const struct change *change = arg;
	struct sch_cycle *c = change->c;
	struct sch_charge *charge = change->charge;
	int sign = charge->is_cancelled ? 1 : -1;

	charge->is_cancelled = !charge->is_cancelled;
	sch__limit_note(c->st, charge->job, charge->part, &charge->demand, charge->job->time_limit_sec, sign,
			&c->extra);
	if (charge->load.leaf)
		sch__ledger_add(c->ledger, &charge->load, sign);
	if (c->ledger)
		sch__homes_add(c->ledger->homes, &charge->tenant, !charge->is_cancelled);
	c->load_version++;
	c->charge_version++;
	sch__journal_add(&c->journal, toggle, change, sizeof(*change));
}

bool sch__ends_by(const struct sch_state *st, const struct sch_job *job, int64_t at_usec)
{
	return job->state == JOB_RUNNING &&
	       sch__line_end_usec(job) + sch__over_time_sec(st, job) * SCH_USEC <= at_usec;
}

/* Takes the jobs off their homes that end by themselves on the nodes of CLAIM before it begins, and returns their tenants. */
static struct sch_list lift_predecessors(struct sch_cycle *c, const struct sch_plan *claim)
{
	struct sch_list lifted = {0};

	for (const struct sch_pick *pick = claim->pick; pick < claim->pick + claim->count; pick++)
		for (uint32_t i = 0; i < pick->node->hold_count; i++) {
			const struct sch_job *job = pick->node->hold[i].job;
			struct sch_tenant *tenant = sch__tenant_of(c->ledger->homes, job);

			if (!tenant || !tenant->is_added || !sch__ends_by(c->st, job, claim->start_usec))
				continue;
			sch__homes_add(c->ledger->homes, tenant, false);
			sch__list_add(c, &lifted, tenant);
		}
	return lifted;
}

static void find_claimed_homes(struct sch_cycle *c, struct sch_charge *charge)
{
	struct sch_list lifted = lift_predecessors(c, charge->claim);

	charge->tenant = sch__new_tenant(c->ledger->homes, charge->job, charge->part, &charge->load,
					 charge->demand.rows, (uint32_t)charge->demand.v[SCH_TRES_NODE]);
	charge->tenant.end_usec = charge->end_usec;
	sch__find_homes(c, &(struct sch_home_request){charge->part, .has_promise = true}, &charge->tenant);
	charge->claim->borrows = charge->tenant.holder != charge->tenant.leaf;
	for (size_t i = 0; i < lifted.count; i++)
		sch__homes_add(c->ledger->homes, lifted.v[i], true);
}

static const struct sch_charge *add(struct sch_cycle *c, const struct sch_charge *model, bool is_under_quotas)
{
	struct sch_job_notes *notes = sch__notes(c, model->job->id);
	struct sch_charge *charge = mu_arena_dup(c->arena, model, sizeof(*model));

	if (c->ledger && is_under_quotas)
		sch__ledger_load(c->ledger, charge->job, &charge->demand, &charge->load);
	if (c->ledger && charge->claim)
		find_claimed_homes(c, charge);
	charge->is_cancelled = true;
	charge->next = notes->charges;
	sch__journal_save(&c->journal, &notes->charges, sizeof(void *));
	sch__journal_save(&c->journal, &c->charges.count, sizeof c->charges.count);
	notes->charges = charge;
	sch__list_add(c, &c->charges, charge);
	toggle(&(struct change){c, charge});
	return charge;
}

uint32_t sch__claimed_level(const struct sch_cycle *c, const struct sch_job *job)
{
	uint32_t level = UINT32_MAX;

	for (const struct sch_charge *charge = sch__read_notes(c, job->id)->charges; charge;
	     charge = charge->next)
		if (charge->claim && !charge->claim->dropped)
			level = MU_MIN(level, sch__level_of(&charge->tenant));
	return level;
}

void sch__charge_start(struct sch_cycle *c, const struct sch_placement *p, int64_t end_usec)
{
	if (!has_accounts(c))
		return;
	struct sch_charge start = {.kind = SCH_CHARGE_START,
				   .job = p->job,
				   .part = p->request->need.part,
				   .end_usec = end_usec,
				   .demand = p->demand,
				   .tenant = p->tenant};

	sch__limit_guard_start(c, add(c, &start, !p->resv));
}

/* What CLAIM will hold. Only its nodes tell the types of its GPUs, and the size of whole nodes. */
static void find_demand(struct sch_cycle *c, const struct sch_plan *claim, struct sch_demand *ret)
{
	const struct sch_need *need = &sch__cycle_request(c, claim->job, claim->part)->need;
	Mu__AllocNode **row = mu_arena_reserve(c->arena, (claim->count + 1) * sizeof(void *));
	uint32_t count = 0;

	for (const struct sch_pick *pick = claim->pick; pick < claim->pick + claim->count;
	     pick++, c->steps++) {
		struct sch_room idle;

		sch__room_init(&idle, pick->node);
		struct sch_pick fit = sch__fit(need, pick->node, &idle);

		if (sch__pick_fits(need, pick, &fit)) /* The node may have changed since. */
			row[count++] = sch__cut(need, pick, &idle, c->arena);
		sch__room_free(&idle, pick->node);
	}
	sch__demand_rows(c->st, claim->job, claim->part, row, count, ret);
}

void sch__charge_claims(struct sch_cycle *c, const struct sch_job *job)
{
	if (!has_accounts(c) || !c->has_claims)
		return;
	struct sch_plan *claim = sch__line_plans(sch__cycle_line(c), job->id);
	struct sch_list wanted = {0};

	for (; claim && claim->claim; claim = claim->next)
		sch__list_add(c, &wanted, claim);
	for (struct sch_charge *charge = sch__read_notes(c, job->id)->charges; charge;
	     charge = charge->next) {
		size_t i = 0;

		if (charge->kind != SCH_CHARGE_CLAIM || charge->is_cancelled)
			continue;
		while (i < wanted.count && wanted.v[i] != charge->claim)
			i++;
		if (i < wanted.count) {
			wanted.v[i] = wanted.v[--wanted.count];
			continue;
		}
		toggle(&(struct change){c, charge});
		sch__note_freed(c, true);
	}
	for (size_t i = 0; i < wanted.count; i++) {
		claim = wanted.v[i];
		struct sch_charge charge = {.kind = SCH_CHARGE_CLAIM,
					    .job = job,
					    .part = claim->part,
					    .claim = claim,
					    .end_usec = claim->until_usec};

		find_demand(c, claim, &charge.demand);
		add(c, &charge, true);
	}
}

void sch__charge_component(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part)
{
	struct sch_charge charge = {.kind = SCH_CHARGE_START, .job = job, .part = part};

	if (!c->st->accounts.policy.limits)
		return;
	sch__demand_waiting(c->st, job, part, &charge.demand);
	charge.demand.v[SCH_TRES_NODE] = 0;
	add(c, &charge, false);
}

void sch__charge_resuming_jobs(struct sch_cycle *c)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits kept = {0};

	for (const struct sch_job *job = sch__keeper_next(c->st, NULL); job;
	     job = sch__keeper_next(c->st, job)) {
		struct sch_charge charge = {
		    .kind = SCH_CHARGE_RESUME, .job = job, .part = sch__first_part(c->st, job)};

		sch__kept_nodes(c->st, job, &kept);
		c->steps += job->run->alloc_count;
		if (!charge.part || !c->st->accounts.policy.limits)
			continue;
		sch__demand_waiting(c->st, job, charge.part, &charge.demand);
		add(c, &charge, false);
	}
	mu_bits_andnot(&c->available, &kept);
}

void sch__charge_all_claims(struct sch_cycle *c)
{
	struct mu_map_walk walk;
	uint64_t id = 0;

	mu_map_walk_from_u64(&walk, &c->st->plans, 0);
	for (const struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &id));) {
		if (!job->plan_claim)
			continue;
		c->has_claims = true;
		sch__charge_claims(c, job);
	}
}

void sch__cancel_charge(struct sch_cycle *c, const struct sch_job *job, enum sch_charge_kind kind)
{
	for (uint32_t k = 0; c->charges.count && k < sch__het_size(job); k++) {
		struct sch_charge *charge = sch__read_notes(c, sch__het_part(c->st, job, k)->id)->charges;

		while (charge && (charge->kind != kind || charge->is_cancelled))
			charge = charge->next;
		if (charge)
			toggle(&(struct change){c, charge});
	}
}

size_t sch__begin_trial_for(struct sch_cycle *c, const struct sch_job *job, bool in_place_of_claim)
{
	size_t trial = sch__journal_begin(&c->journal);

	sch__cancel_charge(c, job, SCH_CHARGE_RESUME);
	if (in_place_of_claim)
		sch__cancel_charge(c, job, SCH_CHARGE_CLAIM);
	return trial;
}

void sch__credit_limits(const struct sch_cycle *c, const struct sch_job *job, int sign,
			struct sch_extra *extra)
{
	const struct sch_part *part = sch__part(c->st, sch__text(job->partition));
	int64_t ran_sec = c->now_usec / SCH_USEC - sch__run_since(job) / SCH_USEC;
	int64_t limit_sec = job->time_limit_sec < 0 ? SCH_UNLIMITED_SEC : job->time_limit_sec;
	struct sch_demand demand;

	sch__demand_running(c->st, job, &demand);
	if (part)
		sch__limit_note(c->st, job, part, &demand, MU_MAX(limit_sec - ran_sec, 0), -sign, extra);
}

void sch__credit_running(struct sch_cycle *c, const struct sch_job *job, int sign)
{
	const struct sch_holding *holding = c->ledger ? sch__quota_holding(c->ledger->tree, job) : NULL;

	c->load_version++;
	c->charge_version++;
	if (holding)
		sch__ledger_add(c->ledger, &holding->load, -sign);
	sch__credit_limits(c, job, sign, &c->extra);
}

const struct mu_bits *sch__nodes_open_to(const struct sch_cycle *c, const struct sch_job *job,
					 struct mu_bits *buffer)
{
	if (!sch__resume_is_expediting(job))
		return &c->available;
	for (uint32_t k = 0; k < sch__het_size(job); k++)
		sch__kept_nodes(c->st, sch__het_part(c->st, job, k), buffer);
	mu_bits_and(buffer, &c->st->open);
	sch__without_lost_nodes(c, buffer);
	mu_bits_or(buffer, &c->available);
	return buffer;
}
