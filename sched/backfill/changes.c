/* sched/backfill/changes.c: see changes.h. */
#include "sched/backfill/changes.h"

#include "sched/backfill/charges.h"
#include "sched/gres/gpu_shares.h"
#include "sched/policy/homes.h"
#include "sched/state/recent_changes.h"
#include "sched/state/resv_index.h"

/* Whether all that a job's room depends on is on its nodes, and changes only by events that name them. */
static bool changes_are_local(const struct sch_cycle *c)
{
	const struct sch_state *st = c->st;
	const struct sch_resv_index *resvs = sch__resv_index(st);
	bool has_floating = resvs->count && resvs->entry[0].start_usec == INT64_MIN;

	if (!st->config.backfill || st->accounts.policy.responsive || sch__has_shared_gpus(st))
		return false;
	if (st->stopped.count || st->keepers.count || st->idle_gpus.count)
		return false;
	return !has_floating && !resvs->has_active_magnetic && !(c->ledger && c->ledger->has_shares);
}

static void add_nodes(const struct sch_cycle *c, enum sch_change_kind kind, struct mu_bits *nodes)
{
	const Mu__ClusterRow *cluster = c->st->cluster;

	for (size_t i = 0; i < cluster->n_change; i++)
		if (cluster->change[i] % SCH_CHANGE_KINDS == kind &&
		    cluster->change[i] / SCH_CHANGE_KINDS < c->st->node_count)
			mu_bits_set(nodes, (uint32_t)(cluster->change[i] / SCH_CHANGE_KINDS));
}

void sch__changes_open(struct sch_cycle *c)
{
	const struct sch_state *st = c->st;
	struct sch_cycle_changes *changes = &c->changes;

	changes->are_listed = sch__rows_list_changes(st) && sch__takes_shortcuts(st) && changes_are_local(c);
	changes->are_known = changes->are_listed && !st->cluster->wide_change_pos && !c->decision.bytes &&
			     !sch__review_is_due(st, c->now_usec);
	if (!changes->are_known)
		return;
	changes->nodes = sch__cycle_bits(c);
	add_nodes(c, SCH_CHANGED_RUNS, &changes->nodes);
	add_nodes(c, SCH_CHANGED_PLANS, &changes->nodes);
}

/* ---- planned jobs ---- */

/* Whether JOB needs nothing but room on some nodes of one partition. Only a wide change makes a difference to that. */
static bool can_rest(const struct sch_job *job)
{
	const struct sch_job_rare *rare = sch__rare(job);

	if (job->het_count || job->array || job->several_qos || job->shape->part_count > 1)
		return false;
	return !job->shape->switches && !rare->licenses && !rare->resv_want && !rare->time_min_sec &&
	       !rare->replica;
}

static bool was_resting(const struct sch_cycle *c, const struct sch_job *job)
{
	return c->changes.are_known && !sch__change_is_listed(c->st, sch__change(SCH_RESTLESS_JOB, job->id));
}

bool sch__rests(const struct sch_cycle *c, const struct sch_job *job, const struct sch_request *request)
{
	if (!job->plan_start_usec || sch__is_due(c, job->plan_start_usec) || job->plan_claim ||
	    !can_rest(job))
		return false;
	/* With these, it matters who else is on a node, or in its block. */
	if (request->need.careful || request->need.share_full > 1)
		return false;
	return was_resting(c, job) && !sch__read_notes(c, job->id)->is_touched;
}

const struct mu_bits *sch__changed_nodes(struct sch_cycle *c)
{
	const struct sch_line *line = sch__cycle_line(c);

	if (c->changes.line_changes != line->changes)
		mu_bits_or(&c->changes.nodes, &line->changed);
	c->changes.line_changes = line->changes;
	return &c->changes.nodes;
}

bool sch__has_changed_node(struct sch_cycle *c, const struct sch_plan *plan)
{
	const struct mu_bits *nodes = sch__changed_nodes(c);

	for (uint32_t i = 0; i < plan->count; i++)
		if (mu_bits_test(nodes, plan->pick[i].node->rank))
			return true;
	return false;
}

void sch__note_passed(struct sch_cycle *c, const struct sch_job *job, bool is_resting)
{
	if (c->changes.are_listed && !is_resting && can_rest(job) && sch__cycle_plans(c, job).count)
		sch__list_add(c, &c->changes.restless, (void *)job);
}

void sch__note_passed_asleep(struct sch_cycle *c, const struct sch_job *job)
{
	if (job->plan_start_usec)
		sch__note_passed(c, job, was_resting(c, job));
}

void sch__write_changes(struct sch_cycle *c, Mu__Decided *decision)
{
	const struct mu_bits none = {0}, *nodes = c->line ? &c->line->changed : &none;
	const struct sch_list *restless = &c->changes.restless;
	size_t count = mu_bits_count(nodes) + restless->count;

	if (!c->changes.are_listed || c->ends_early || count > SCH_RECENT_CHANGES_MAX)
		return;
	SCH_SET(decision, lists_changes, true);
	decision->change = mu_arena_reserve(c->arena, count * sizeof(*decision->change));
	for (uint32_t r = 0; (r = mu_bits_next(nodes, r)) != UINT32_MAX; r++)
		decision->change[decision->n_change++] = sch__change(SCH_CHANGED_PLANS, r);
	for (size_t i = 0; i < restless->count; i++)
		decision->change[decision->n_change++] =
		    sch__change(SCH_RESTLESS_JOB, ((const struct sch_job *)restless->v[i])->id);
}

/* ---- accounts with quotas ---- */

/* Whether what one account's jobs give back can make a difference to another's, other than on its nodes. */
static bool accounts_share_limits(const struct sch_cycle *c)
{
	const struct sch_quota_tree *tree = c->ledger->tree;
	const uint8_t *key = NULL;
	size_t len = 0;

	if (tree->is_nested || tree->has_limits || c->st->accounts.timed || c->st->services.count)
		return true;
	for (const struct sch_qos *qos; (qos = mu_map_seek(&c->st->accounts.qos, key, len, 1, &key, &len));)
		if (qos->caps.any)
			return true;
	for (uint32_t i = 0; i < tree->holder_count; i++)
		for (const struct sch_assoc *a = tree->holder[i]->assoc;
		     tree->holder[i]->guarantees && a->parent; a = a->parent)
			if (a->parent->caps.any)
				return true;
	return false;
}

static bool homes_differ_from_rows(const struct sch_homes *homes)
{
	for (const struct sch_tenant *tenant = homes->changed; tenant; tenant = tenant->next)
		if (tenant->is_run && !tenant->is_leaving && !sch__homes_are_stored(tenant))
			return true;
	return false;
}

static bool may_bind_more(const struct sch_homes *homes, const struct sch_quota_holder *leaf)
{
	struct sch_home_budget budget = sch__home_budget(homes, leaf);

	for (uint32_t t = 0; t < homes->tree->tres_count; t++)
		if (sch__has_tres(leaf->names, t) && budget.left[t] > 0)
			return true;
	return false;
}

bool sch__find_changed_leaves(struct sch_cycle *c, struct mu_bits *ret)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	const Mu__ClusterRow *cluster = c->st->cluster;
	const struct sch_homes *homes = c->ledger->homes;

	if (!c->changes.are_known || c->decision.bytes || accounts_share_limits(c) ||
	    homes_differ_from_rows(homes))
		return false;
	add_nodes(c, SCH_CHANGED_RUNS, &nodes);
	for (uint32_t i = 0; i < homes->tree->holder_count; i++)
		if (may_bind_more(homes, homes->tree->holder[i]) ||
		    mu_bits_intersects(&homes->of[i].nodes, &nodes))
			mu_bits_set(ret, i);
	for (size_t i = 0; i < cluster->n_change; i++) {
		uint32_t id = (uint32_t)(cluster->change[i] / SCH_CHANGE_KINDS);

		if (cluster->change[i] % SCH_CHANGE_KINDS == SCH_CHANGED_ACCOUNT)
			mu_bits_set(ret, sch__assoc_leaf(c->ledger, id)->index);
	}
	/* A job with a claim may find idle nodes in its place, and those need not be homes yet. */
	for (size_t i = 0; i < c->charges.count; i++) {
		const struct sch_charge *charge = c->charges.v[i];

		if (charge->claim)
			mu_bits_set(ret, sch__ledger_leaf(c->ledger, charge->job)->index);
	}
	/* Any account may use a node without a quota, and one that has left service may stop any request. */
	for (uint32_t r = 0; (r = mu_bits_next(&nodes, r)) != UINT32_MAX; r++)
		if (!mu_bits_test(&homes->with_quota, r) || !mu_bits_test(&c->st->usable, r))
			return false;
	return true;
}
