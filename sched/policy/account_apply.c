/* sched/policy/account_apply.c: see account_apply.h. */
#include "sched/policy/account_apply.h"

#include <strings.h>

#include "sched/policy/account_rows.h"
#include "sched/policy/catalog.h"
#include "sched/policy/quota_setup.h"
#include "sched/record/timeline_cache.h"
#include "sched/state/account.h"
#include "sched/state/account_quota.h"
#include "sched/state/account_tree.h"
#include "sched/state/digest.h"
#include "sched/state/fairshare.h"
#include "sched/state/licence.h"
#include "sched/state/mentions.h"
#include "sched/state/precedence.h"
#include "sched/state/tally.h"

/* The tree follows the rows after the last change of the event. Both maps hold associations by ID. */
struct changed {
	struct mu_map rows;
	struct mu_map qos_lists; /* the lists below these may have to follow */
	bool quotas;		 /* their tree has to be built anew */
	bool quota_limits;	 /* QuotaTRES, BorrowTRES or LendTRES */
};

bool sch__assoc_is_below(const struct sch_assoc *a, const struct sch_assoc *top)
{
	for (; a; a = a->parent)
		if (a == top)
			return true;
	return false;
}

bool sch__assoc_lifts(const struct sch_state *st, const struct sch_assoc *a, const struct sch_assoc *to)
{
	return sch__since(st, SCH_LEVEL_ACCOUNTING) && a && a->parent && to != a &&
	       sch__assoc_is_below(to, a);
}

static void put_account(struct sch_ev *ev, const Mu__AccountPut *p)
{
	struct sch_account *a = sch__account(ev->st, p->name);
	if (!a) {
		Mu__AccountRow row = MU__ACCOUNT_ROW__INIT;
		row.name = p->name;
		row.description = p->description ? p->description : p->name;
		row.organization = p->organization ? p->organization : p->name;
		SCH_SET(&row, created_usec, ev->now);
		a = sch__account_build(ev->st, sch__copy_message(&row.base));
	} else {
		if (p->description)
			sch__replace(&a->row->description, p->description);
		if (p->organization)
			sch__replace(&a->row->organization, p->organization);
	}
	if (p->has_users_are_coords && sch__since(ev->st, SCH_LEVEL_CATALOG))
		SCH_SET(a->row, users_are_coords, p->users_are_coords);
	sch__mentions_index(ev->st, &a->rec, false);
	for (size_t i = 0; i < p->n_coordinator_add; i++)
		sch__names_add(&a->row->coordinator, &a->row->n_coordinator, p->coordinator_add[i]);
	for (size_t i = 0; i < p->n_coordinator_remove; i++)
		sch__names_drop(a->row->coordinator, &a->row->n_coordinator, p->coordinator_remove[i]);
	sch__mentions_index(ev->st, &a->rec, true);
	sch__touch(ev->st, &a->rec);
}

static void put_user(struct sch_ev *ev, const Mu__UserPut *p)
{
	struct sch_user *u = sch__user(ev->st, p->name);
	if (!u) {
		Mu__UserRow row = MU__USER_ROW__INIT;
		row.name = p->name;
		SCH_SET(&row, created_usec, ev->now);
		u = sch__user_build(ev->st, sch__copy_message(&row.base));
	}
	if (p->default_account)
		sch__replace(&u->row->default_account, p->default_account);
	if (p->has_admin)
		SCH_SET(u->row, admin, p->admin);
	sch__touch(ev->st, &u->rec);
}

static void reset(struct sch_usage *u, int64_t now)
{
	for (uint32_t i = 0; i < u->count; i++)
		u->amount[i] = 0;
	u->usec = now;
}

/* What the subtree used moves with it. */
static void move_usage(struct sch_state *st, struct sch_assoc *a, struct sch_assoc *from,
		       struct sch_assoc *to)
{
	sch__usage_settle(st, &a->usage, &a->tally, true);
	for (struct sch_assoc *p = from; p; p = p->parent) {
		sch__usage_settle(st, &p->usage, &p->tally, true);
		for (uint32_t i = 0; i < a->usage.count && i < p->usage.count; i++)
			p->usage.amount[i] -=
			    p->usage.amount[i] < a->usage.amount[i] ? p->usage.amount[i] : a->usage.amount[i];
		sch__touch(st, &p->rec);
	}
	for (struct sch_assoc *p = to; p; p = p->parent) {
		sch__usage_settle(st, &p->usage, &p->tally, true);
		if (p->usage.count < a->usage.count) {
			p->usage.amount = sch__grow(st, p->usage.amount, p->usage.count * sizeof(uint64_t),
						    a->usage.count * sizeof(uint64_t));
			p->usage.count = a->usage.count;
		}
		for (uint32_t i = 0; i < a->usage.count; i++)
			p->usage.amount[i] = mu_fixed_add(p->usage.amount[i], a->usage.amount[i]);
		sch__touch(st, &p->rec);
	}
	sch__touch(st, &a->rec);
}

static struct sch_assoc *assoc_of(struct sch_ev *ev, const Mu__AssocPut *p)
{
	struct sch_assoc *a = sch__assoc_at(ev->st, p->account, p->user, p->partition);
	if (a)
		return a;
	Mu__AssocRow row = MU__ASSOC_ROW__INIT;
	SCH_SET(&row, id, ++ev->st->cluster->next_assoc_id);
	row.account = p->account;
	row.user = p->user && *p->user ? p->user : NULL;
	row.partition = p->partition && *p->partition ? p->partition : NULL;
	SCH_SET(&row, created_usec, ev->now);
	return sch__assoc_build(ev->st, sch__copy_message(&row.base));
}

static void put_assoc(struct sch_ev *ev, const Mu__AssocPut *p, struct changed *changed)
{
	struct sch_state *st = ev->st;
	struct sch_assoc *a = assoc_of(ev, p);
	if (p->parent && *p->parent) {
		struct sch_assoc *to = sch__assoc_at(st, p->parent, NULL, NULL);
		if (sch__assoc_lifts(st, a, to)) {
			move_usage(st, to, to->parent, a->parent);
			sch__replace(&to->row->parent, a->row->parent);
			sch__assoc_follow_row(st, to);
			mu_map_put_u64(&changed->qos_lists, to->row->id, to);
		}
		if (a->parent && to != a->parent) {
			move_usage(st, a, a->parent, to);
			changed->quotas = changed->quotas || st->accounts.quotas;
		}
	}
	changed->quota_limits = changed->quota_limits || sch__limits_name_quota(p->limits);
	if (p->reset_usage)
		reset(&a->usage, ev->now);
	sch__assoc_index(st, a, false);
	sch__assoc_row_put(st, a->row, p);
	sch__assoc_index(st, a, true);
	sch__touch(st, &a->rec);
	mu_map_put_u64(&changed->rows, a->row->id, a);
	if (p->set_qos || p->parent)
		mu_map_put_u64(&changed->qos_lists, a->row->id, a);
}

static void set_raw_usage(struct sch_state *st, struct sch_usage *u, uint64_t sec)
{
	if (u->count <= SCH_TRES_BILLING) {
		u->amount = sch__grow(st, u->amount, u->count * sizeof(uint64_t),
				      (SCH_TRES_BILLING + 1) * sizeof(uint64_t));
		u->count = SCH_TRES_BILLING + 1;
	}
	u->amount[SCH_TRES_BILLING] = mu_fixed_muldiv(sec, 1000, 1);
}

static void put_qos(struct sch_ev *ev, const Mu__QosPut *p)
{
	struct sch_state *st = ev->st;
	struct sch_qos *q = sch__qos(st, p->name);
	if (!q) {
		Mu__QosRow row = MU__QOS_ROW__INIT;
		row.name = p->name;
		row.description = p->description ? p->description : p->name;
		SCH_SET(&row, id, ++st->cluster->next_qos_id);
		SCH_SET(&row, created_usec, ev->now);
		sch__recount_qos(st, p->name,
				 -1); /* Partitions, and jobs that were requeued, may name it already. */
		q = sch__qos_build(st, sch__copy_message(&row.base));
		sch__recount_qos(st, p->name, 1);
	}
	Mu__QosRow *r = q->row;
	if (p->description)
		sch__replace(&r->description, p->description);
	if (p->has_priority)
		SCH_SET(r, priority, p->priority);
	if (p->set_flags)
		sch__names_set(&r->flag, &r->n_flag, p->flag, p->n_flag);
	if (p->has_grace_sec)
		SCH_SET(r, grace_sec, p->grace_sec);
	if (p->set_preempt) {
		sch__mentions_index(st, &q->rec, false);
		sch__names_set(&r->preempt, &r->n_preempt, p->preempt, p->n_preempt);
		sch__mentions_index(st, &q->rec, true);
	}
	if (p->preempt_mode)
		sch__replace(&r->preempt_mode,
			     strcasecmp(p->preempt_mode, "cluster") ? p->preempt_mode : NULL);
	if (p->has_exempt_sec) { /* 0 is a time as well: the cluster's does not count then. */
		r->has_exempt_sec = p->exempt_sec >= 0;
		r->exempt_sec = p->exempt_sec >= 0 ? p->exempt_sec : 0;
	}
	if (p->has_idle_gpu_time_sec) {
		r->has_idle_gpu_time_sec = p->idle_gpu_time_sec >= 0;
		r->idle_gpu_time_sec = p->idle_gpu_time_sec >= 0 ? p->idle_gpu_time_sec : 0;
	}
	if (p->has_usage_factor_milli) {
		r->has_usage_factor_milli = p->usage_factor_milli != 1000;
		r->usage_factor_milli = p->usage_factor_milli;
	}
	if (p->has_usage_threshold_milli)
		SCH_SET(r, usage_threshold_milli, p->usage_threshold_milli);
	if (p->has_limit_factor_milli)
		SCH_SET(r, limit_factor_milli, p->limit_factor_milli);
	if (p->reset_usage)
		reset(&q->usage, ev->now);
	if (p->reset_usage && p->usage_sec && sch__since(st, SCH_LEVEL_CATALOG))
		set_raw_usage(st, &q->usage, p->usage_sec);
	sch__limits_merge(st, &r->limits, p->limits);
	sch__caps_compile(st, &q->caps, r->limits);
	sch__touch(st, &q->rec);
}

static bool is_member(const struct sch_state *st, const char *account, const char *user)
{
	char prefix[2 * (SCH_KEY_MAX + 1)];
	size_t len = strlen(account) + 1;
	memcpy(prefix, account, len);
	memcpy(prefix + len, user, strlen(user) + 1);
	const struct sch_assoc *a =
	    mu_map_seek(&st->accounts.place, prefix, len + strlen(user) + 1, 0, NULL, NULL);
	return a && sch__same(a->row->account, account) && sch__same(a->row->user, user) &&
	       (!a->row->partition || sch__since(st, SCH_LEVEL_CATALOG));
}

static void drop_assoc(struct sch_state *st, struct sch_assoc *a)
{
	struct sch_key key;
	sch__accounts_rec_key(&a->rec, &key);
	sch__assoc_leave(st, a);
	sch__assoc_index(st, a, false);
	mu_map_del(&st->accounts.assoc, key.bytes, key.len);
	st->scratch->last_assoc = NULL;
	struct sch_user *u = sch__user(st, a->row->user);
	if (u && u->row->default_account && strcmp(u->row->default_account, a->row->account) == 0 &&
	    !is_member(st, a->row->account, a->row->user)) {
		sch__replace(&u->row->default_account, NULL);
		sch__touch(st, &u->rec);
	}
	sch__gone(st, &a->rec);
}

/* In every account that USER coordinates, SUCCESSOR does so instead, unless that is NULL. */
static void replace_coordinator(struct sch_state *st, const char *user, const char *successor)
{
	struct sch_account *a = NULL;
	while ((a = sch__mention_next(st, SCH_MENTION_COORDINATOR, user, SCH_ROW_ACCOUNT, a))) {
		sch__mentions_index(st, &a->rec, false);
		sch__names_drop(a->row->coordinator, &a->row->n_coordinator, user);
		if (successor)
			sch__names_add(&a->row->coordinator, &a->row->n_coordinator, successor);
		sch__mentions_index(st, &a->rec, true);
		sch__touch(st, &a->rec);
	}
}

static void drop_user(struct sch_state *st, const char *name)
{
	struct sch_user *u = sch__user(st, name);
	struct sch_assoc *a = NULL;
	while ((a = sch__mention_next(st, SCH_MENTION_USER, name, SCH_ROW_ASSOC, a)))
		drop_assoc(st, a);
	replace_coordinator(st, name, NULL);
	mu_map_del_str(&st->accounts.user, name);
	sch__gone(st, &u->rec);
}

static void drop_qos(struct sch_state *st, const char *name, struct changed *changed)
{
	struct sch_qos *q = sch__qos(st, name), *other = NULL;
	struct sch_assoc *a = NULL;
	while ((a = sch__mention_next(st, SCH_MENTION_QOS, name, SCH_ROW_ASSOC, a))) {
		sch__assoc_index(st, a, false);
		sch__assoc_row_drop_qos(a->row, name);
		sch__assoc_index(st, a, true);
		sch__touch(st, &a->rec);
		mu_map_put_u64(&changed->qos_lists, a->row->id, a);
	}
	while ((other = sch__mention_next(st, SCH_MENTION_QOS, name, SCH_ROW_QOS, other))) {
		sch__mentions_index(st, &other->rec, false);
		sch__names_drop(other->row->preempt, &other->row->n_preempt, name);
		sch__mentions_index(st, &other->rec, true);
		sch__touch(st, &other->rec);
	}
	sch__mentions_index(st, &q->rec, false);
	mu_map_del_str(&st->accounts.qos, name);
	st->scratch->last_qos = NULL;
	sch__gone(st, &q->rec);
}

static void drop_account(struct sch_state *st, const char *name)
{
	struct sch_account *a = sch__account(st, name);
	struct sch_assoc *s = sch__assoc_at(st, name, NULL, NULL);
	if (s)
		drop_assoc(st, s);
	sch__mentions_index(st, &a->rec, false);
	mu_map_del_str(&st->accounts.account, name);
	sch__gone(st, &a->rec);
}

/* The associations keep their IDs and usage. Job records keep the old name. */
static void rename_user(struct sch_state *st, const Mu__UserRename *r)
{
	Mu__UserRow row = *sch__user(st, r->name)->row;
	struct sch_assoc *a = NULL;
	row.name = r->new_name;
	sch__touch(st, &sch__user_build(st, sch__copy_message(&row.base))->rec);
	while ((a = sch__mention_next(st, SCH_MENTION_USER, r->name, SCH_ROW_ASSOC, a))) {
		sch__assoc_rename_user(st, a, r->new_name);
		sch__touch(st, &a->rec);
	}
	replace_coordinator(st, r->name, r->new_name);
	drop_user(st, r->name);
}

static bool removes_quota(const struct sch_state *st, const Mu__AccountsRemove *r)
{
	const struct sch_assoc *a =
	    r->assoc ? sch__assoc_at(st, r->assoc->account, r->assoc->user, r->assoc->partition)
		     : sch__assoc_at(st, r->account, NULL, NULL);

	return a && st->accounts.quotas && mu_map_get_u64(&st->accounts.quotas->by_assoc, a->row->id);
}

static void apply(struct sch_ev *ev, const Mu__AccountsChange *c, struct changed *changed)
{
	switch (c->kind_case) {
	case MU__ACCOUNTS_CHANGE__KIND_ACCOUNT:
		put_account(ev, c->account);
		break;
	case MU__ACCOUNTS_CHANGE__KIND_USER:
		put_user(ev, c->user);
		break;
	case MU__ACCOUNTS_CHANGE__KIND_ASSOC:
		put_assoc(ev, c->assoc, changed);
		break;
	case MU__ACCOUNTS_CHANGE__KIND_QOS:
		put_qos(ev, c->qos);
		break;
	case MU__ACCOUNTS_CHANGE__KIND_CATALOG:
		sch__catalog_apply(ev, c->catalog);
		break;
	case MU__ACCOUNTS_CHANGE__KIND_SYNC_MARK:
		sch__sync_mark_apply(ev, c->sync_mark);
		break;
	case MU__ACCOUNTS_CHANGE__KIND_RENAME:
		sch__catalog_rename_user(ev, c->rename);
		rename_user(ev->st, c->rename);
		break;
	default:
		sch__catalog_forget(ev->st, c->remove);
		changed->quotas = changed->quotas || removes_quota(ev->st, c->remove);
		if (c->remove->assoc)
			drop_assoc(ev->st,
				   sch__assoc_at(ev->st, c->remove->assoc->account, c->remove->assoc->user,
						 c->remove->assoc->partition));
		else if (c->remove->user)
			drop_user(ev->st, c->remove->user);
		else if (c->remove->qos)
			drop_qos(ev->st, c->remove->qos, changed);
		else
			drop_account(ev->st, c->remove->account);
	}
}

static void follow_changes(struct sch_ev *ev, struct changed *changed)
{
	struct sch_state *st = ev->st;
	struct sch_assoc *a;
	for (uint64_t id = 0; (a = mu_map_next_u64(&changed->rows, id, &id)); id++)
		if (!a->rec.gone)
			sch__assoc_follow_row(st, a);
	/* These versions also brought up to date the lists that a new feature version had left behind. */
	if (!sch__since(st, SCH_LEVEL_FAIR_SHARE_ROW) && st->accounts.tree_count) {
		mu_map_clear(&changed->qos_lists);
		mu_map_put_u64(&changed->qos_lists, 0, st->accounts.tree[0]);
	}
	for (uint64_t id = 0; (a = mu_map_next_u64(&changed->qos_lists, id, &id)); id++)
		if (!a->rec.gone)
			sch__qos_lists_follow(st, a, ev->arena);
	sch__timeline_cache_drop_answers(st);
	sch__lic_config(st);
	sch__policy_follow_accounts(st);
	sch__fair_soon(st);
	sch__order_again(st);
	if (changed->quotas)
		sch__quota_setup(st);
	else if (changed->quota_limits)
		sch__quota_follow_limits(st);
	sch__wake(st);
}

void sch__accounts_apply(struct sch_ev *ev, const Mu__AccountsChanged *c)
{
	struct changed changed = {0};
	bool only_jobs = true;
	for (size_t i = 0; i < c->n_change; i++) {
		apply(ev, c->change[i], &changed);
		only_jobs = only_jobs && c->change[i]->kind_case == MU__ACCOUNTS_CHANGE__KIND_CATALOG &&
			    c->change[i]->catalog->job;
	}
	sch__catalog_drop_old_edits(ev);
	if (!only_jobs) /* Some sites edit the record of every job. */
		follow_changes(ev, &changed);
	mu_map_clear(&changed.rows);
	mu_map_clear(&changed.qos_lists);
}
