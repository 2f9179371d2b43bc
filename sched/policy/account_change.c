/* sched/policy/account_change.c: AccountsChanged: who may change what, and the changes. All checks of all changes of
 * one event come first, over State and what the earlier changes of the event will have made of it. */
#include "sched/record/state.h"

#include <assert.h>
#include <stdlib.h>

#include "proto/config/conf.h"
#include "proto/schema/fields.h"
#include "proto/value/inherit.h"
#include "sched/policy/account_change.h"
#include "sched/record/handlers.h"
#include "sched/policy/account_rows.h"
#include "sched/policy/catalog.h"
#include "sched/state/account.h"
#include "sched/state/cluster.h"
#include "sched/state/digest.h"
#include "sched/state/fairshare.h"
#include "sched/state/licence.h"
#include "sched/state/precedence.h"
#include "sched/state/tally.h"

/* ---- what there will be ---- */

/* Keys: a letter, then the name. Values say present or absent. */
struct outlook {
	const struct sch_state *st;
	const Mu__Author *author;
	unsigned level;
	struct mu_map known;
	struct mu_map parents;	/* by account: the name of its new parent */
	struct mu_map preempts; /* by QOS: the change that has its new list */
	uint32_t assocs; /* made */
	bool moved;
	struct mu_arena arena;
	struct mu_err *err;
};
static const char PRESENT = 1, ABSENT = 0;

static void will(struct outlook *o, char kind, const char *name, bool present)
{
	char *key = mu_arena_printf(&o->arena, "%c%s", kind, name);
	mu_map_put_str(&o->known, key, (void *)(present ? &PRESENT : &ABSENT));
}

static bool marked(struct outlook *o, char kind, const char *name, bool otherwise)
{
	void *v = mu_map_get_str(&o->known, mu_arena_printf(&o->arena, "%c%s", kind, name));
	return v ? v == &PRESENT : otherwise;
}

static bool has_account(struct outlook *o, const char *name)
{
	return name && marked(o, 'a', name, sch__account(o->st, name) != NULL);
}

static bool has_user(struct outlook *o, const char *name)
{
	return name && marked(o, 'u', name, sch__user(o->st, name) != NULL);
}

static bool has_qos(struct outlook *o, const char *name)
{
	return name && marked(o, 'q', name, sch__qos(o->st, name) != NULL);
}

static char *place(struct outlook *o, const char *account, const char *user, const char *partition)
{
	return mu_arena_printf(&o->arena, "%s/%s/%s", account ? account : "", user ? user : "",
			       partition ? partition : "");
}

static bool has_assoc(struct outlook *o, const char *account, const char *user, const char *partition)
{
	return marked(o, 's', place(o, account, user, partition),
		      sch__assoc_at(o->st, account, user, partition) != NULL);
}

/* ---- rights ---- */

bool sch__coordinates(const struct sch_state *st, const char *user, const char *account)
{
	const struct sch_assoc *a = user && account ? sch__assoc_at(st, account, NULL, NULL) : NULL;
	for (; a; a = a->parent) {
		const struct sch_account *acct = sch__account(st, a->row->account);
		if (acct && acct->row->users_are_coords && sch__assoc_at(st, a->row->account, user, NULL))
			return true;
		for (size_t i = 0; acct && i < acct->row->n_coordinator; i++)
			if (strcmp(acct->row->coordinator[i], user) == 0)
				return true;
	}
	return false;
}

static bool coordinates(const struct outlook *o, const char *account)
{
	return sch__coordinates(o->st, o->author->user, account);
}

static bool coordinates_any(const struct outlook *o)
{
	const uint8_t *key = NULL;
	size_t len = 0;
	for (const struct sch_account *a = mu_map_seek(&o->st->accounts.account, NULL, 0, 0, &key, &len); a;
	     a = mu_map_seek(&o->st->accounts.account, key, len, 1, &key, &len)) {
		if (a->row->users_are_coords && coordinates(o, a->row->name))
			return true;
		for (size_t i = 0; o->author->user && i < a->row->n_coordinator; i++)
			if (strcmp(a->row->coordinator[i], o->author->user) == 0)
				return true;
	}
	return false;
}

/* May the author do things to associations in ACCOUNT, which hangs (or will hang) below PARENT? */
static bool may_in(const struct outlook *o, const char *account, const char *parent)
{
	return o->level > 0 || coordinates(o, account) || (parent && coordinates(o, parent));
}

/* An account's own limits, shares and place are given from above: by who coordinates where it hangs, and
 * where it will. */
static bool may_put(const struct outlook *o, const Mu__AssocPut *p)
{
	const struct sch_assoc *own = sch__assoc_at(o->st, p->account, NULL, NULL);
	if (o->level > 0 || !own || (p->user && *p->user) || !sch__since(o->st, SCH_LEVEL_TREE))
		return may_in(o, p->account, p->parent);
	return own->parent && coordinates(o, own->parent->row->account) &&
	       (!p->parent || coordinates(o, p->parent));
}

/* The list of A, or the one that it inherits, has QOS; without any list all are allowed. */
static bool allows(const struct sch_state *st, const struct sch_assoc *a, const char *qos)
{
	a = sch__qos_list_owner(st, a);
	for (size_t i = 0; a && i < a->row->n_qos; i++)
		if (strcmp(a->row->qos[i], qos) == 0)
			return true;
	return !a;
}

/* A coordinator hands on what an account of his has, there or above, and may leave what others have granted.
 */
static bool may_grant(const struct outlook *o, const Mu__AssocPut *p, const char *qos)
{
	const struct sch_assoc *own = sch__assoc_at(o->st, p->account, p->user, p->partition);
	const struct sch_assoc *a = sch__assoc_at(o->st, p->account, NULL, NULL);
	if (o->level > 0 || !sch__since(o->st, SCH_LEVEL_TREE) || (own && allows(o->st, own, qos)))
		return true;
	for (a = a ? a : sch__assoc_at(o->st, p->parent, NULL, NULL); a && coordinates(o, a->row->account);
	     a = a->parent)
		if (allows(o->st, a, qos))
			return true;
	return false;
}

static int check_grants(const struct outlook *o, const Mu__AssocPut *p)
{
	for (size_t i = 0; i <= p->n_qos; i++) {
		const char *qos = i < p->n_qos ? p->qos[i] : p->default_qos;
		if (qos && *qos && !may_grant(o, p, qos))
			return mu_fail(o->err, MU_EPERM, "%s: the coordinator's account has no QOS %s",
				       mu_strerror(MU_EPERM), qos);
	}
	for (size_t i = 0; i < p->n_qos_delta && sch__since(o->st, SCH_LEVEL_CATALOG); i++)
		if (p->qos_delta[i][0] == '+' && !may_grant(o, p, p->qos_delta[i] + 1))
			return mu_fail(o->err, MU_EPERM, "%s: the coordinator's account has no QOS %s",
				       mu_strerror(MU_EPERM), p->qos_delta[i] + 1);
	return 0;
}

/* Else he could lift, for each of his users, what was set for his account. */
static int check_bounds(struct outlook *o, const Mu__AssocPut *p)
{
	const struct sch_assoc *a = sch__assoc_at(o->st, p->account, NULL, NULL);
	const Mu__Limits *bounds = NULL;
	if (o->level > 0 || !p->limits || !sch__since(o->st, SCH_LEVEL_TREE))
		return 0;
	if (!p->user || !*p->user)
		a = p->parent || !a ? sch__assoc_at(o->st, p->parent, NULL, NULL) : a->parent;
	for (; a; a = a->parent)
		if (a->row->limits)
			bounds = mu_limits_inherit(bounds, a->row->limits, &o->arena);
	if (bounds && mu_limits_exceed(p->limits, bounds))
		return mu_fail(o->err, MU_EPERM,
			       "%s: a coordinator allows no more than the account above has",
			       mu_strerror(MU_EPERM));
	return 0;
}

/* ---- checks ---- */

static bool name_good(const char *name)
{
	if (!name || !*name || strlen(name) > 200)
		return false;
	for (const char *p = name; *p; p++)
		if ((unsigned char)*p <= ' ' || strchr(",=\"'/|", *p))
			return false;
	return true;
}

/* From level 3 the names of accounts and QOS may have spaces inside. */
static bool spaced_name_good(struct outlook *o, const char *name)
{
	if (!name || !sch__since(o->st, SCH_LEVEL_CATALOG))
		return name_good(name);
	char *joined = mu_arena_strdup(&o->arena, name);
	for (char *p = joined; *p; p++)
		if (*p == ' ' && p != joined && p[1])
			*p = '_';
	return name_good(joined);
}

static bool user_name_good(struct outlook *o, const char *name)
{
	return sch__since(o->st, SCH_LEVEL_DIRECTORY) ? spaced_name_good(o, name) : name_good(name);
}

static int bad_name(struct outlook *o, const char *what, const char *name)
{
	if (sch__since(o->st, SCH_LEVEL_CATALOG))
		return mu_fail(o->err, MU_EINVAL,
			       "\"%.64s\" is no name for %s: use up to 200 bytes without , = / | or quotes, and "
			       "spaces only inside the name of %s or QOS",
			       name ? name : "", what,
			       sch__since(o->st, SCH_LEVEL_DIRECTORY) ? "a user, account" : "an account");
	return mu_fail(o->err, MU_EINVAL,
		       "\"%.64s\" is no name for %s: letters, digits, and no blank , = / | or quote",
		       name ? name : "", what);
}

static int check_account(struct outlook *o, const Mu__AccountPut *p)
{
	bool there = has_account(o, p->name);
	if (!spaced_name_good(o, p->name))
		return bad_name(o, "an account", p->name);
	if (!there && !p->create)
		return mu_fail(o->err, MU_EACCOUNT, "There is no account %s", p->name);
	if (o->level == 0 && !(there ? coordinates(o, p->name) : coordinates_any(o)))
		return sch__refuse(o->err, MU_EPERM);
	if (p->n_coordinator_add > SCH_CHANGES_MAX)
		return mu_fail(o->err, MU_ELIMIT, "More than %u coordinators", (unsigned)SCH_CHANGES_MAX);
	for (size_t i = 0; i < p->n_coordinator_add; i++)
		if (!has_user(o, p->coordinator_add[i]))
			return mu_fail(o->err, MU_EUSER, "There is no user %s", p->coordinator_add[i]);
	will(o, 'a', p->name, true);
	return 0;
}

static int check_user(struct outlook *o, const Mu__UserPut *p)
{
	bool there = has_user(o, p->name);
	bool self =
	    o->author->user && p->name && strcmp(o->author->user, p->name) == 0 && there && !p->has_admin;
	if (!user_name_good(o, p->name))
		return bad_name(o, "a user", p->name);
	if (!there && !p->create)
		return mu_fail(o->err, MU_EUSER, "There is no user %s", p->name);
	if (o->level == 0 && !self && !(p->has_admin ? false : coordinates_any(o)))
		return sch__refuse(o->err, MU_EPERM);
	if (p->has_admin && (o->level < 2 || p->admin > 2))
		return sch__refuse(o->err, p->admin > 2 ? MU_EINVAL : MU_EPERM);
	if (p->default_account && *p->default_account && !has_account(o, p->default_account))
		return mu_fail(o->err, MU_EACCOUNT, "There is no account %s", p->default_account);
	will(o, 'u', p->name, true);
	return 0;
}

/* A limit on what nobody counts would bound nothing, and nobody would know. */
static bool is_counted(const struct sch_state *st, const char *name)
{
	char kind[128] = "";
	if (!sch__since(st, SCH_LEVEL_LIMITS) ||
	    mu_list_has(mu_conf_AccountingStorageTRES(sch__conf(st)), name))
		return true;
	if (strncmp(name, "gres/", 5) != 0)
		return strncmp(name, SCH_TRES_LICENCE, strlen(SCH_TRES_LICENCE)) != 0;
	memcpy(kind, name + 5, strcspn(name + 5, ":"));
	return strcmp(kind, "gpu") == 0 || mu_list_has(mu_conf_GresTypes(sch__conf(st)), kind);
}

static int check_limits(struct outlook *o, const Mu__Limits *l)
{
	if (!l)
		return 0;
	MU_FIELD_EACH(f, &l->base) {
		if (f->label != PROTOBUF_C_LABEL_REPEATED)
			continue;
		size_t n = mu_field_count(&l->base, f);
		Mu__TresCount **v = mu_field_at(&l->base, f, 0);
		if (n > SCH_TRES_MAX)
			return mu_fail(o->err, MU_ELIMIT, "A limit names at most %d kinds of resources",
				       SCH_TRES_MAX);
		for (size_t k = 0; k < n; k++)
			if (!v[k]->name || !*v[k]->name || strlen(v[k]->name) > 127 || v[k]->count < -1 ||
			    v[k]->count > INT64_MAX / 128)
				return mu_fail(o->err, MU_EINVAL,
					       "A limit without a resource's name, or out of range");
		for (size_t k = 0; k < n; k++)
			if (v[k]->count >= 0 && !is_counted(o->st, v[k]->name))
				return mu_fail(
				    o->err, MU_EINVAL,
				    "Unknown TRES %s: neither GresTypes nor AccountingStorageTRES has it",
				    v[k]->name);
	}
	return 0;
}

static bool below(const struct sch_assoc *a, const struct sch_assoc *top)
{
	for (; a; a = a->parent)
		if (a == top)
			return true;
	return false;
}

static unsigned depth_of(const struct sch_assoc *a)
{
	unsigned n = 0;
	for (; a; a = a->parent)
		n++;
	return n;
}

/* Will ACCOUNT be TOP or lie below it, after the changes so far? Too deep to tell is yes. */
static bool will_be_below(const struct outlook *o, const char *account, const char *top)
{
	for (unsigned i = 0; account && i + 1 < SCH_TREE_DEPTH_MAX && strcmp(account, top) != 0; i++) {
		const struct sch_assoc *a = sch__assoc_at(o->st, account, NULL, NULL);
		const char *parent = mu_map_get_str(&o->parents, account);
		account = parent ? parent : a ? a->row->parent : NULL;
	}
	return account != NULL;
}

/* Whether A moves below TO, which is below it now. TO then takes A's place first. */
static bool lifts_parent(const struct sch_state *st, const struct sch_assoc *a, const struct sch_assoc *to)
{
	return sch__since(st, SCH_LEVEL_ACCOUNTING) && a && a->parent && to != a && below(to, a);
}

static int check_parent(struct outlook *o, const Mu__AssocPut *p, bool there)
{
	const struct sch_assoc *own = sch__assoc_at(o->st, p->account, NULL, NULL);
	const struct sch_assoc *above = sch__assoc_at(o->st, p->parent, NULL, NULL);
	if (p->user && *p->user)
		return mu_fail(o->err, MU_EINVAL, "A user's association has no parent of its own");
	if (strcmp(p->account, "root") == 0)
		return mu_fail(o->err, MU_EINVAL, "The root account has no parent");
	if (!has_assoc(o, p->parent, NULL, NULL))
		return mu_fail(o->err, MU_EACCOUNT, "There is no parent account %s", p->parent);
	if (depth_of(above) >= SCH_TREE_DEPTH_MAX)
		return mu_fail(o->err, MU_ELIMIT, "Accounts lie at most %d deep", SCH_TREE_DEPTH_MAX);
	bool lifts = lifts_parent(o->st, own, above);
	if (lifts)
		mu_map_put_str(&o->parents, p->parent, own->parent->row->account);
	if (sch__since(o->st, SCH_LEVEL_TREE) && will_be_below(o, p->parent, p->account))
		return mu_fail(o->err, MU_EINVAL, "Account %s cannot move below %s", p->account, p->parent);
	mu_map_put_str(&o->parents, p->account, p->parent);
	if (!there)
		return 0;
	if (o->moved || (own && above && below(above, own) && !lifts) ||
	    (own && own->child_count && depth_of(above) > 32))
		return mu_fail(o->err, MU_EINVAL, "Account %s cannot move below %s%s", p->account, p->parent,
			       o->moved ? " in the same request as another move" : "");
	o->moved = true;
	will(o, 'c', p->parent, true);
	return 0;
}

/* An account that moves takes those below it along, old and new. */
static int check_depth(const struct outlook *o)
{
	const struct sch_accounts *c = &o->st->accounts;
	const uint8_t *key = NULL;
	size_t len = 0;
	bool deep = false;
	for (uint32_t i = 0; i < c->tree_count && !deep; i++)
		deep = will_be_below(o, c->tree[i]->row->parent, "");
	for (const char *parent = mu_map_seek(&o->parents, NULL, 0, 0, &key, &len); parent && !deep;
	     parent = mu_map_seek(&o->parents, key, len, 1, &key, &len))
		deep = will_be_below(o, parent, "");
	return deep ? mu_fail(o->err, MU_ELIMIT, "Accounts lie at most %d deep", SCH_TREE_DEPTH_MAX) : 0;
}

static int check_qos_delta(struct outlook *o, const Mu__AssocPut *p)
{
	for (size_t i = 0; i < p->n_qos_delta && sch__since(o->st, SCH_LEVEL_CATALOG); i++)
		if ((p->qos_delta[i][0] != '+' && p->qos_delta[i][0] != '-') || !has_qos(o, p->qos_delta[i] + 1) ||
		    i >= SCH_CHANGES_MAX)
			return sch__refuse(o->err, MU_EQOS);
	return 0;
}

static int check_assoc(struct outlook *o, const Mu__AssocPut *p)
{
	bool user = p->user && *p->user,
	     there = p->account && has_assoc(o, p->account, p->user, p->partition);
	if (!has_account(o, p->account))
		return mu_fail(o->err, MU_EACCOUNT, "There is no account %s",
			       p->account ? p->account : "\"\"");
	if (user && !has_user(o, p->user))
		return mu_fail(o->err, MU_EUSER, "There is no user %s", p->user);
	if (!there && !p->create)
		return mu_fail(o->err, MU_ENOENT, "There is no such association");
	if (!there && (user ? !has_assoc(o, p->account, NULL, NULL) : p->partition && *p->partition))
		return mu_fail(o->err, MU_EACCOUNT, "Account %s has no association", p->account);
	if (p->partition && strlen(p->partition) > 200)
		return sch__refuse(o->err, MU_EPARTITION);
	if (!may_put(o, p))
		return sch__refuse(o->err, MU_EPERM);
	if (!there && o->st->accounts.assoc.count + ++o->assocs > SCH_ASSOCS_MAX)
		return mu_fail(o->err, MU_ELIMIT, "A cluster has at most %d associations", SCH_ASSOCS_MAX);
	for (size_t i = 0; i < p->n_qos; i++)
		if (!has_qos(o, p->qos[i]))
			return sch__refuse(o->err, MU_EQOS);
	if (p->default_qos && *p->default_qos && !has_qos(o, p->default_qos))
		return sch__refuse(o->err, MU_EQOS);
	int rc = check_limits(o, p->limits);
	rc = rc ? rc : check_qos_delta(o, p);
	rc = rc ? rc : check_grants(o, p);
	rc = rc ? rc : check_bounds(o, p);
	if (!rc && p->parent && *p->parent)
		rc = check_parent(o, p, there);
	will(o, 's', place(o, p->account, p->user, p->partition), true);
	if (!there)
		will(o, 'c', user ? p->account : p->parent && *p->parent ? p->parent : "root", true);
	return rc;
}

/* Would jobs of P's QOS give way to those that give way to them, and so on for ever? */
static bool preempts_itself(struct outlook *o, const Mu__QosPut *p)
{
	struct mu_map seen = {0}, open = {0};
	mu_map_put_str(&o->preempts, p->name, (void *)p);
	for (const char *name = p->name; name; name = mu_map_seek(&open, NULL, 0, 0, NULL, NULL)) {
		const Mu__QosPut *put = mu_map_get_str(&o->preempts, name);
		const struct sch_qos *q = sch__qos(o->st, name);
		size_t count = put ? put->n_preempt : q ? q->row->n_preempt : 0;
		mu_map_del_str(&open, name);
		for (size_t i = 0; i < count; i++) {
			char *next = put ? put->preempt[i] : q->row->preempt[i];
			if (!mu_map_put_str(&seen, next, next))
				mu_map_put_str(&open, next, next);
		}
	}
	bool ring = mu_map_get_str(&seen, p->name) != NULL;
	mu_map_clear(&seen);
	mu_map_clear(&open);
	return ring;
}

static int check_qos(struct outlook *o, const Mu__QosPut *p)
{
	if (!spaced_name_good(o, p->name))
		return bad_name(o, "a QOS", p->name);
	if (!has_qos(o, p->name) && !p->create)
		return sch__refuse(o->err, MU_EQOS);
	if (o->level == 0)
		return sch__refuse(o->err, MU_EPERM);
	for (size_t i = 0; i < p->n_preempt; i++)
		if (!has_qos(o, p->preempt[i]))
			return sch__refuse(o->err, MU_EQOS);
	if (p->set_preempt && sch__since(o->st, SCH_LEVEL_TREE) && preempts_itself(o, p))
		return mu_fail(o->err, MU_EINVAL, "QOS %s would preempt itself: preemption makes no loop",
			       p->name);
	if (p->preempt_mode && strcasecmp(p->preempt_mode, "cluster") &&
	    mu_preempt_mode_check(p->preempt_mode, o->err))
		return o->err ? o->err->code : MU_EINVAL;
	if (p->n_preempt > SCH_CHANGES_MAX || p->n_flag > 64)
		return mu_fail(o->err, MU_ELIMIT, "Too many flags or QOS to preempt");
	will(o, 'q', p->name, true);
	return check_limits(o, p->limits);
}

static bool has_children(struct outlook *o, const char *account)
{
	const struct sch_assoc *a = sch__assoc_at(o->st, account, NULL, NULL);
	for (uint32_t i = 0; a && i < a->child_count; i++) {
		const Mu__AssocRow *c = a->child[i]->row;
		if (has_assoc(o, c->account, c->user, c->partition))
			return true;
	}
	return marked(o, 'c', account, false);
}

static int busy(struct outlook *o)
{
	return mu_fail_cause(o->err, MU_EBUSY, MU_CAUSE_ACTIVE_JOBS, "Job(s) active, cancel job(s) before remove");
}

static int remove_user(struct outlook *o, const char *name)
{
	if (!has_user(o, name))
		return mu_fail(o->err, MU_EUSER, "There is no user %s", name);
	if (o->level == 0 || strcmp(name, "root") == 0)
		return sch__refuse(o->err, MU_EPERM);
	for (uint32_t i = 0; i < o->st->accounts.tree_count; i++) {
		const struct sch_assoc *a = o->st->accounts.tree[i];
		if (a->row->user && strcmp(a->row->user, name) == 0) {
			if (a->tally.submits)
				return busy(o);
			will(o, 's', place(o, a->row->account, name, a->row->partition), false);
		}
	}
	will(o, 'u', name, false);
	return 0;
}

static int remove_assoc(struct outlook *o, const Mu__AssocPut *p)
{
	const struct sch_assoc *a = sch__assoc_at(o->st, p->account, p->user, p->partition);
	if (!a || !has_assoc(o, p->account, p->user, p->partition))
		return mu_fail(o->err, MU_ENOENT, "There is no such association");
	if (!may_in(o, p->account, NULL))
		return sch__refuse(o->err, MU_EPERM);
	bool user = p->user && *p->user;
	if (!user && !sch__since(o->st, SCH_LEVEL_CATALOG))
		return mu_fail(o->err, MU_EINVAL, "An account's association goes with the account");
	if ((!user || strcmp(p->user, "root") == 0) && strcmp(p->account, "root") == 0)
		return sch__refuse(o->err, MU_EPERM);
	if (a->tally.submits)
		return busy(o);
	if (!user && has_children(o, p->account))
		return mu_fail(o->err, MU_EBUSY, "Account %s still has users or accounts below it", p->account);
	will(o, 's', place(o, p->account, p->user, p->partition), false);
	return 0;
}

static int check_remove(struct outlook *o, const Mu__AccountsRemove *r)
{
	if (r->assoc)
		return remove_assoc(o, r->assoc);
	if (r->user)
		return remove_user(o, r->user);
	if (r->qos) {
		const struct sch_qos *q = sch__qos(o->st, r->qos);
		if (!q || !has_qos(o, r->qos))
			return sch__refuse(o->err, MU_EQOS);
		if (o->level && strcmp(r->qos, "normal") == 0 && sch__since(o->st, SCH_LEVEL_TREE))
			return mu_fail(o->err, MU_EINVAL,
				       "QOS normal stays: it is that of jobs which name none");
		if (o->level == 0 || strcmp(r->qos, "normal") == 0)
			return sch__refuse(o->err, MU_EPERM);
		if (q->tally.submits || q->tally.jobs)
			return busy(o);
		will(o, 'q', r->qos, false);
		return 0;
	}
	const struct sch_assoc *a = sch__assoc_at(o->st, r->account, NULL, NULL);
	if (!r->account || !has_account(o, r->account))
		return mu_fail(o->err, MU_EACCOUNT, "There is no account %s",
			       r->account ? r->account : "\"\"");
	if (strcmp(r->account, "root") == 0 || !may_in(o, r->account, NULL))
		return sch__refuse(o->err, MU_EPERM);
	if (a && a->tally.submits)
		return busy(o);
	if (has_children(o, r->account))
		return mu_fail(o->err, MU_EBUSY, "Account %s still has users or accounts below it",
			       r->account);
	will(o, 'a', r->account, false);
	will(o, 's', place(o, r->account, NULL, NULL), false);
	return 0;
}

/* What a change to the catalog names must exist, and a coordinator stays within his accounts. */
static int check_catalog(struct outlook *o, const Mu__CatalogChange *c)
{
	const char *user = c->assoc ? c->assoc->user : c->member ? c->member->user : NULL;
	const char *cluster = c->cluster ? c->cluster->name : c->cluster_name;
	bool coordinator = c->assoc ? may_in(o, c->assoc->account, c->assoc->parent) : coordinates_any(o);
	int rc = sch__catalog_check(o->st, o->author, coordinator, c, &o->arena, o->err);
	if (rc || c->resource || c->job)
		return rc;
	if (c->cluster) {
		will(o, 'k', cluster, !c->remove);
		return name_good(cluster) ? 0 : bad_name(o, "a cluster", cluster);
	}
	if (!marked(o, 'k', cluster, sch__catalog_has_cluster(o->st, cluster, &o->arena)))
		return mu_fail(o->err, MU_ENOENT, "There is no cluster %s", cluster);
	if ((c->member || (user && *user)) && !has_user(o, user))
		return mu_fail(o->err, MU_EUSER, "There is no user %s", user);
	if (!c->assoc)
		return 0;
	if (!has_account(o, c->assoc->account))
		return mu_fail(o->err, MU_EACCOUNT, "There is no account %s", c->assoc->account);
	return check_qos_delta(o, c->assoc);
}

static int check_rename(struct outlook *o, const Mu__UserRename *r, size_t changes)
{
	if (!has_user(o, r->name))
		return mu_fail(o->err, MU_EUSER, "There is no user %s", r->name ? r->name : "\"\"");
	if (o->level == 0 || strcmp(r->name, "root") == 0)
		return sch__refuse(o->err, MU_EPERM);
	if (!user_name_good(o, r->new_name) || strlen(r->new_name) > SCH_CATALOG_NAME_MAX)
		return bad_name(o, "a user", r->new_name);
	if (has_user(o, r->new_name))
		return mu_fail(o->err, MU_EINVAL, "User %s exists already", r->new_name);
	if (changes > 1)
		return mu_fail(o->err, MU_EINVAL, "Rename a user in a command of its own");
	for (uint32_t i = 0; i < o->st->accounts.tree_count; i++) {
		const struct sch_assoc *a = o->st->accounts.tree[i];
		if (sch__same(a->row->user, r->name) && a->tally.submits)
			return mu_fail(o->err, MU_EBUSY, "User %s has unfinished jobs; rename the user after they end",
				       r->name);
	}
	return 0;
}

static int check_change(struct outlook *o, const Mu__AccountsChanged *all, const Mu__AccountsChange *c)
{
	bool catalog = sch__since(o->st, SCH_LEVEL_CATALOG);
	bool dry_run = all->change[all->n_change - 1]->kind_case == MU__ACCOUNTS_CHANGE__KIND_DRY_RUN;
	if (c->kind_case == MU__ACCOUNTS_CHANGE__KIND_CATALOG && catalog)
		return check_catalog(o, c->catalog);
	if (c->kind_case == MU__ACCOUNTS_CHANGE__KIND_RENAME && catalog)
		return check_rename(o, c->rename, all->n_change - dry_run);
	switch (c->kind_case) {
	case MU__ACCOUNTS_CHANGE__KIND_ACCOUNT:
		return check_account(o, c->account);
	case MU__ACCOUNTS_CHANGE__KIND_USER:
		return check_user(o, c->user);
	case MU__ACCOUNTS_CHANGE__KIND_ASSOC:
		return check_assoc(o, c->assoc);
	case MU__ACCOUNTS_CHANGE__KIND_QOS:
		return check_qos(o, c->qos);
	case MU__ACCOUNTS_CHANGE__KIND_REMOVE:
		return check_remove(o, c->remove);
	default:
		return mu_fail_cause(o->err, MU_EINVAL, MU_CAUSE_UNKNOWN_CHANGE, "A change of a kind that this version does not know");
	}
}

int sch__accounts_check(const struct sch_state *st, const Mu__Author *a, const Mu__AccountsChanged *c,
			struct mu_err *err)
{
	struct outlook o = {.st = st, .author = a, .level = sch__admin_level(st, a), .err = err};
	int rc = c->n_change && c->n_change <= SCH_CHANGES_MAX
		     ? 0
		     : mu_fail(err, MU_ELIMIT, "One request makes 1 to %d changes", SCH_CHANGES_MAX);
	for (size_t i = 0; i < c->n_change && !rc; i++)
		rc = check_change(&o, c, c->change[i]);
	if (!rc && o.moved && sch__since(st, SCH_LEVEL_TREE))
		rc = check_depth(&o);
	mu_map_clear(&o.known);
	mu_map_clear(&o.parents);
	mu_map_clear(&o.preempts);
	mu_arena_free(&o.arena);
	return rc;
}

/* ---- changes ---- */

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
	for (size_t i = 0; i < p->n_coordinator_add; i++)
		sch__names_add(&a->row->coordinator, &a->row->n_coordinator, p->coordinator_add[i]);
	for (size_t i = 0; i < p->n_coordinator_remove; i++)
		sch__names_drop(a->row->coordinator, &a->row->n_coordinator, p->coordinator_remove[i]);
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

static void put_assoc(struct sch_ev *ev, const Mu__AssocPut *p)
{
	struct sch_state *st = ev->st;
	struct sch_assoc *a = assoc_of(ev, p);
	if (p->parent && *p->parent) {
		struct sch_assoc *to = sch__assoc_at(st, p->parent, NULL, NULL);
		if (lifts_parent(st, a, to)) {
			move_usage(st, to, to->parent, a->parent);
			sch__replace(&to->row->parent, a->row->parent);
			to->parent = a->parent;
		}
		if (a->parent && to != a->parent)
			move_usage(st, a, a->parent, to);
	}
	if (p->reset_usage)
		reset(&a->usage, ev->now);
	sch__assoc_row_put(st, a->row, p);
	sch__touch(st, &a->rec);
}

static void set_raw_usage(struct sch_state *st, struct sch_usage *u, uint64_t sec)
{
	if (u->count <= SCH_TRES_BILLING) {
		u->amount = sch__grow(st, u->amount, u->count * sizeof(uint64_t), (SCH_TRES_BILLING + 1) * sizeof(uint64_t));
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
		sch__count_all(st, -1); /* Partitions, and jobs that were requeued, may name it already. */
		q = sch__qos_build(st, sch__copy_message(&row.base));
		sch__count_all(st, 1);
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
	if (p->set_preempt)
		sch__names_set(&r->preempt, &r->n_preempt, p->preempt, p->n_preempt);
	if (p->preempt_mode)
		sch__replace(&r->preempt_mode,
			     strcasecmp(p->preempt_mode, "cluster") ? p->preempt_mode : NULL);
	if (p->has_exempt_sec) { /* 0 is a time as well: the cluster's does not count then. */
		r->has_exempt_sec = p->exempt_sec >= 0;
		r->exempt_sec = p->exempt_sec >= 0 ? p->exempt_sec : 0;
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
	const struct sch_assoc *a = mu_map_seek(&st->accounts.place, prefix, len + strlen(user) + 1, 0, NULL, NULL);
	return a && sch__same(a->row->account, account) && sch__same(a->row->user, user) &&
	       (!a->row->partition || sch__since(st, SCH_LEVEL_CATALOG));
}

static void drop_assoc(struct sch_state *st, struct sch_assoc *a)
{
	struct sch_key key;
	sch__accounts_rec_key(&a->rec, &key);
	sch__assoc_index(st, a, false);
	mu_map_del(&st->accounts.assoc, key.bytes, key.len);
	struct sch_user *u = sch__user(st, a->row->user);
	if (u && u->row->default_account && strcmp(u->row->default_account, a->row->account) == 0 &&
	    !is_member(st, a->row->account, a->row->user)) {
		sch__replace(&u->row->default_account, NULL);
		sch__touch(st, &u->rec);
	}
	sch__gone(st, &a->rec);
}

static void drop_user(struct sch_state *st, const char *name)
{
	struct sch_user *u = sch__user(st, name);
	const uint8_t *key = NULL;
	size_t len = 0;
	for (struct sch_assoc *a = mu_map_seek(&st->accounts.assoc, NULL, 0, 0, &key, &len); a;) {
		uint8_t at[4];
		memcpy(at, key, sizeof(at));
		if (a->row->user && strcmp(a->row->user, name) == 0)
			drop_assoc(st, a);
		a = mu_map_seek(&st->accounts.assoc, at, sizeof(at), 1, &key, &len);
	}
	for (struct sch_account *a = mu_map_seek(&st->accounts.account, NULL, 0, 0, &key, &len); a;
	     a = mu_map_seek(&st->accounts.account, key, len, 1, &key, &len))
		if (sch__names_drop(a->row->coordinator, &a->row->n_coordinator, name))
			sch__touch(st, &a->rec);
	mu_map_del_str(&st->accounts.user, name);
	sch__gone(st, &u->rec);
}

static void drop_qos(struct sch_state *st, const char *name)
{
	struct sch_qos *q = sch__qos(st, name);
	const uint8_t *key = NULL;
	size_t len = 0;
	for (struct sch_assoc *a = mu_map_seek(&st->accounts.assoc, NULL, 0, 0, &key, &len); a;
	     a = mu_map_seek(&st->accounts.assoc, key, len, 1, &key, &len))
		if (sch__assoc_row_drop_qos(a->row, name))
			sch__touch(st, &a->rec);
	for (struct sch_qos *other = mu_map_seek(&st->accounts.qos, NULL, 0, 0, &key, &len); other;
	     other = mu_map_seek(&st->accounts.qos, key, len, 1, &key, &len))
		if (sch__names_drop(other->row->preempt, &other->row->n_preempt, name))
			sch__touch(st, &other->rec);
	mu_map_del_str(&st->accounts.qos, name);
	sch__gone(st, &q->rec);
}

static void drop_account(struct sch_state *st, const char *name)
{
	struct sch_account *a = sch__account(st, name);
	struct sch_assoc *s = sch__assoc_at(st, name, NULL, NULL);
	if (s)
		drop_assoc(st, s);
	mu_map_del_str(&st->accounts.account, name);
	sch__gone(st, &a->rec);
}

/* The associations keep their IDs and usage. Job records keep the old name. */
static void rename_user(struct sch_state *st, const Mu__UserRename *r)
{
	Mu__UserRow row = *sch__user(st, r->name)->row;
	const uint8_t *key = NULL;
	size_t len = 0;
	row.name = r->new_name;
	sch__touch(st, &sch__user_build(st, sch__copy_message(&row.base))->rec);
	for (uint32_t i = 0; i < st->accounts.tree_count; i++) {
		struct sch_assoc *a = st->accounts.tree[i];
		if (!sch__same(a->row->user, r->name))
			continue;
		sch__assoc_index(st, a, false);
		sch__replace(&a->row->user, r->new_name);
		sch__assoc_index(st, a, true);
		sch__touch(st, &a->rec);
	}
	for (struct sch_account *a = mu_map_seek(&st->accounts.account, NULL, 0, 0, &key, &len); a;
	     a = mu_map_seek(&st->accounts.account, key, len, 1, &key, &len))
		if (sch__names_drop(a->row->coordinator, &a->row->n_coordinator, r->name)) {
			sch__names_add(&a->row->coordinator, &a->row->n_coordinator, r->new_name);
			sch__touch(st, &a->rec);
		}
	drop_user(st, r->name);
}

static void apply(struct sch_ev *ev, const Mu__AccountsChange *c)
{
	switch (c->kind_case) {
	case MU__ACCOUNTS_CHANGE__KIND_ACCOUNT:
		put_account(ev, c->account);
		break;
	case MU__ACCOUNTS_CHANGE__KIND_USER:
		put_user(ev, c->user);
		break;
	case MU__ACCOUNTS_CHANGE__KIND_ASSOC:
		put_assoc(ev, c->assoc);
		break;
	case MU__ACCOUNTS_CHANGE__KIND_QOS:
		put_qos(ev, c->qos);
		break;
	case MU__ACCOUNTS_CHANGE__KIND_CATALOG:
		sch__catalog_apply(ev, c->catalog);
		break;
	case MU__ACCOUNTS_CHANGE__KIND_RENAME:
		sch__catalog_rename_user(ev, c->rename);
		rename_user(ev->st, c->rename);
		break;
	default:
		sch__catalog_forget(ev->st, c->remove);
		if (c->remove->assoc)
			drop_assoc(ev->st,
				   sch__assoc_at(ev->st, c->remove->assoc->account, c->remove->assoc->user,
						 c->remove->assoc->partition));
		else if (c->remove->user)
			drop_user(ev->st, c->remove->user);
		else if (c->remove->qos)
			drop_qos(ev->st, c->remove->qos);
		else
			drop_account(ev->st, c->remove->account);
	}
}

int sch__evolve_accounts_changed(struct sch_ev *ev)
{
	const Mu__AccountsChanged *c = ev->event->accounts_changed;
	int rc = sch__accounts_check(ev->st, ev->author, c, &ev->err);
	if (rc)
		return rc;
	bool only_jobs = true;
	for (size_t i = 0; i < c->n_change; i++) {
		apply(ev, c->change[i]);
		only_jobs = only_jobs && c->change[i]->kind_case == MU__ACCOUNTS_CHANGE__KIND_CATALOG &&
			    c->change[i]->catalog->job;
	}
	sch__catalog_drop_old_edits(ev);
	if (only_jobs) /* Some sites edit the record of every job. */
		return 0;
	sch__lic_config(ev->st);
	sch__accounts_tree(ev->st);
	sch__qos_lists_follow(ev->st, ev->arena);
	sch__fair(ev->st);
	sch__order_again(ev->st);
	sch__wake(ev->st);
	return 0;
}
