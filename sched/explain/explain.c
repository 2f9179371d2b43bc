/* sched/explain/explain.c: what a State says of shares and priorities, for those who ask. Reads only. */
#include "sched/partial.h"
#include "proto/schema/message_new.h"
#include "sched/policy/factor.h"
#include "sched/state/account.h"
#include "sched/state/account_tree.h"
#include "sched/state/fairshare.h"
#include "sched/record/intern.h"
#include "sched/state/queue.h"
#include "sched/record/state.h"
#include "sched/state/tally.h"

/* ---- shares ---- */

static Mu__TresCount *tres_count(const struct sch_state *st, uint32_t tres, int64_t count,
				 struct mu_arena *arena)
{
	Mu__TresCount *t = mu_message_new(&mu__tres_count__descriptor, arena);
	t->name = mu_arena_strdup(arena, st->accounts.tres_name[tres]);
	t->has_count = 1;
	t->count = count;
	return t;
}

static void minutes(const struct sch_state *st, const struct sch_assoc *a, const uint64_t *amount,
		    Mu__ShareRow *row, struct mu_arena *arena)
{
	uint32_t n = st->accounts.tres_count;
	row->run_mins = mu_arena_alloc(arena, (n + 1) * sizeof(row->run_mins[0]));
	row->used_mins = mu_arena_alloc(arena, (n + 1) * sizeof(row->used_mins[0]));
	for (uint32_t i = 0; i < n; i++) {
		int64_t used = (int64_t)(amount[i] / (i == SCH_TRES_MEM ? 60 : 60000));
		row->used_mins[row->n_used_mins++] = tres_count(st, i, used, arena);
		if (i != SCH_TRES_WALL)
			row->run_mins[row->n_run_mins++] = tres_count(
			    st, i, sch__tally_ahead(&a->tally, i, st->cluster->now_usec) / 60, arena);
	}
}

static uint64_t raw(const struct sch_state *st, const struct sch_assoc *a)
{
	uint64_t amount[SCH_TRES_MAX];
	sch__usage_at(st, &a->usage, &a->tally, true, st->cluster->now_usec, amount, SCH_TRES_BILLING + 1);
	return amount[SCH_TRES_BILLING];
}

static uint32_t depth_of(const struct sch_assoc *a)
{
	uint32_t depth = 0;
	for (; a->parent; a = a->parent)
		depth++;
	return depth;
}

static uint32_t shares_of(const struct sch_assoc *a)
{
	return a->row->has_shares ? a->row->shares : 1;
}

static Mu__ShareRow *share_row(const struct sch_state *st, const struct sch_assoc *a, struct sch_sibling_sums *sums,
			       struct mu_arena *arena)
{
	uint64_t amount[SCH_TRES_MAX];
	Mu__ShareRow *row = mu_message_new(&mu__share_row__descriptor, arena);
	sch__usage_at(st, &a->usage, &a->tally, true, st->cluster->now_usec, amount, st->accounts.tres_count);
	uint64_t own = amount[SCH_TRES_BILLING];
	SCH_SET(row, id, a->row->id);
	row->account = a->row->account;
	row->user = a->row->user;
	row->partition = a->row->partition;
	row->has_depth = row->has_shares = 1;
	row->depth = depth_of(a);
	row->shares = shares_of(a);
	SCH_SET(row, raw_usage_sec, own / 1000);
	SCH_SET(row, norm_usage, mu_fixed_ratio(own, raw(st, st->accounts.tree[0])));
	SCH_SET(row, fair, a->row->fair);
	row->limits = a->row->limits;
	struct sch_standing standing = sch__standing(st, a, sums);
	SCH_SET(row, norm_shares, standing.shares);
	SCH_SET(row, effective_usage, standing.usage);
	SCH_SET(row, level_fs, standing.level);
	minutes(st, a, amount, row, arena);
	if (!a->parent) {
		SCH_SET(row, now_usec, st->cluster->now_usec);
		SCH_SET(row, half_life_usec, st->accounts.policy.half_life_usec);
		sch__usage_period(st, &row->reset_usec, &row->next_reset_usec);
		row->has_reset_usec = row->has_next_reset_usec = 1;
	}
	return row;
}

static const struct sch_assoc *assoc_numbered(const struct sch_state *st, uint32_t number)
{
	const struct sch_assoc *root = st->accounts.tree_count ? st->accounts.tree[0] : NULL, *a = root;
	for (uint32_t i = 0; a && i < number; i++)
		a = sch__assoc_next(a, root);
	return a;
}

int sch_explain_share(const struct sch_state *st, uint32_t index, struct mu_arena *arena, Mu__ShareRow **ret)
{
	MU_CLEANUP(sch__sibling_sums_done) struct sch_sibling_sums sums = {0};
	const struct sch_assoc *a = assoc_numbered(st, index);
	if (!a)
		return MU_ENOENT;
	*ret = share_row(st, a, &sums, arena);
	return 0;
}

int sch_explain_shares(const struct sch_state *st, uint32_t first, const struct sch_share_visitor *visitor)
{
	MU_CLEANUP(sch__sibling_sums_done) struct sch_sibling_sums sums = {0};
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const struct sch_assoc *a = assoc_numbered(st, first);
	int rc = 0;
	for (uint32_t number = first; a && !rc; number++) {
		if (visitor->wants(visitor->arg, a->row))
			rc = visitor->take(visitor->arg, number, share_row(st, a, &sums, &arena));
		mu_arena_reset(&arena);
		a = sch__assoc_next(a, st->accounts.tree[0]);
	}
	return rc;
}

/* ---- priorities ---- */

int sch_explain_priority(const struct sch_state *st, uint32_t id, uint32_t index, struct mu_arena *arena,
			 Mu__PriorityRow **ret)
{
	const struct sch_job *j = sch__job(st, id);
	struct sch_factors f;
	if (!j || j->state != JOB_PENDING || index >= j->shape->part_count)
		return MU_ENOENT;
	const char *partition = j->shape->part[index]->text;
	Mu__PriorityRow *row = mu_message_new(&mu__priority_row__descriptor, arena);
	const Mu__JobSpec *spec = sch__spec_open(j->spec, arena);
	sch__factors(st, j, sch__part(st, partition), spec, &f);
	SCH_SET(row, job, j->id);
	SCH_SET(row, uid, j->who->uid);
	row->has_uid = 1;
	row->user = mu_arena_strdup(arena, sch__text(j->who->user));
	row->account = mu_arena_strdup(arena, sch__text(j->account));
	row->partition = mu_arena_strdup(arena, partition);
	row->qos = mu_arena_strdup(arena, sch__text(j->qos));
	SCH_SET(row, basic, !st->accounts.policy.multifactor);
	if (row->basic || j->priority_fixed || !j->priority) { /* Not a sum of factors. */
		row->has_priority = row->has_site = 1;
		row->priority = j->priority;
		row->site = row->basic ? 0 : j->priority;
		*ret = row;
		return 0;
	}
	/* As of now, and so that it adds up; the queue's order is at most PriorityCalcPeriod older. */
	SCH_SET(row, priority, f.priority);
	SCH_SET(row, age, f.part[SCH_W_AGE]);
	SCH_SET(row, assoc, f.part[SCH_W_ASSOC]);
	SCH_SET(row, fair, f.part[SCH_W_FAIR]);
	SCH_SET(row, size, f.part[SCH_W_SIZE]);
	SCH_SET(row, part, f.part[SCH_W_PART]);
	SCH_SET(row, qos_part, f.part[SCH_W_QOS]);
	SCH_SET(row, tres, f.part[SCH_W_TRES]);
	SCH_SET(row, site, f.site);
	SCH_SET(row, responsive, f.responsive.points);
	SCH_SET(row, responsive_weight, f.responsive.weight);
	SCH_SET(row, length_sec, f.responsive.length_sec);
	SCH_SET(row, length_source, f.responsive.source);
	SCH_SET(row, nice, f.nice);
	SCH_SET(row, age_factor, f.factor[SCH_W_AGE]);
	SCH_SET(row, assoc_factor, f.factor[SCH_W_ASSOC]);
	SCH_SET(row, fair_factor, f.factor[SCH_W_FAIR]);
	SCH_SET(row, size_factor, f.factor[SCH_W_SIZE]);
	SCH_SET(row, part_factor, f.factor[SCH_W_PART]);
	SCH_SET(row, qos_factor, f.factor[SCH_W_QOS]);
	row->tres_part = mu_arena_alloc(arena, (SCH_TRES_MAX + 1) * sizeof(row->tres_part[0]));
	row->tres_factor = mu_arena_alloc(arena, (SCH_TRES_MAX + 1) * sizeof(row->tres_factor[0]));
	for (uint32_t i = 0; i < st->accounts.tres_count; i++) {
		if (!f.tres[i])
			continue;
		row->tres_part[row->n_tres_part++] = tres_count(st, i, (int64_t)f.tres[i], arena);
		row->tres_factor[row->n_tres_factor++] = tres_count(st, i, (int64_t)f.tres_factor[i], arena);
	}
	*ret = row;
	return 0;
}

uint32_t sch_next_waiting(const struct sch_state *st, uint32_t after)
{
	uint64_t id = 0;
	for (const struct sch_job *j = sch__job_from(st, (uint64_t)after + 1, &id); j;
	     j = sch__job_from(st, id + 1, &id))
		if (j->state == JOB_PENDING)
			return j->id;
	return 0;
}

bool sch_is_operator(const struct sch_state *st, const Mu__Author *author)
{
	return sch__admin_level(st, author) > 0;
}
