/* sched/policy/account_change.c: AccountsChanged: who may change what. All changes of one event are checked before
 * account_apply.c makes the first, over State and what the earlier changes of the event will have made of it. */
#include "sched/policy/account_change.h"

#include "proto/config/conf.h"
#include "proto/schema/fields.h"
#include "proto/value/inherit.h"
#include "sched/policy/account_apply.h"
#include "sched/policy/account_rows.h"
#include "sched/policy/catalog.h"
#include "sched/policy/own_limits.h"
#include "sched/policy/quota_setup.h"
#include "sched/policy/quota_withheld.h"
#include "sched/record/handlers.h"
#include "sched/state/account.h"
#include "sched/state/cluster.h"
#include "sched/state/mentions.h"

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
	const char *moved; /* the account that moves, or NULL */
	bool strict;	   /* the rules of account_rights.h hold */
	bool coordinates_any;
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

static bool coordinates(const struct outlook *o, const char *account)
{
	return sch__coordinates(o->st, o->author->user, account);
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
	if (o->level > 0 || !own || (p->user && *p->user))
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
	if (o->level > 0 || (own && allows(o->st, own, qos)))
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
	if (o->level > 0 || !p->limits)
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

/* own_limits.h has the other ways to get round such a limit. */
static int check_own_limits(struct outlook *o, const Mu__AssocPut *p)
{
	const struct sch_assoc *own = sch__assoc_at(o->st, p->account, p->user, p->partition);

	if (o->level > 0 || !sch__same(p->user, o->author->user) || !sch__since(o->st, SCH_LEVEL_COORDINATOR_LIMITS))
		return 0;
	if (p->limits && own && own->row->limits && mu_limits_raise(p->limits, own->row->limits))
		return mu_fail(o->err, MU_EPERM, "%s: coordinators cannot raise their own limits in account %s; ask an operator",
			       mu_strerror(MU_EPERM), p->account);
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
	if (name && *name && sch__since(o->st, SCH_LEVEL_USER_NAMES)) {
		char *plain = mu_arena_strdup(&o->arena, name);
		for (char *p = plain + 1; (p = strchr(p, '\''));) /* At the start it would be read as a quote. */
			*p = '_';
		name = plain;
	}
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
	if (o->level == 0 && !(there ? coordinates(o, p->name) : o->coordinates_any))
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
	if (o->level == 0 && !self && !(p->has_admin ? false : o->coordinates_any))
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
	if (mu_list_has(mu_conf_AccountingStorageTRES(sch__conf(st)), name))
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
	bool lifts = sch__assoc_lifts(o->st, own, above);
	if (lifts)
		mu_map_put_str(&o->parents, p->parent, own->parent->row->account);
	if (will_be_below(o, p->parent, p->account))
		return mu_fail(o->err, MU_EINVAL, "Account %s cannot move below %s", p->account, p->parent);
	mu_map_put_str(&o->parents, p->account, p->parent);
	if (!there)
		return 0;
	if (o->moved || (own && above && sch__assoc_is_below(above, own) && !lifts) ||
	    (own && own->child_count && depth_of(above) > 32))
		return mu_fail(o->err, MU_EINVAL, "Account %s cannot move below %s%s", p->account, p->parent,
			       o->moved ? " in the same request as another move" : "");
	o->moved = p->account;
	will(o, 'c', p->parent, true);
	return 0;
}

/* Users come first among the children, and have no parent in their rows. */
static bool will_be_too_deep(const struct outlook *o, const struct sch_assoc *a)
{
	for (uint32_t i = a->child_count; i-- > 0 && !a->child[i]->row->user;)
		if (will_be_too_deep(o, a->child[i]))
			return true;
	return will_be_below(o, a->row->parent, "");
}

/* An account that moves takes those below it along, old and new. */
static int check_depth(const struct outlook *o)
{
	const struct sch_assoc *moved = sch__assoc_at(o->st, o->moved, NULL, NULL);
	const uint8_t *key = NULL;
	size_t len = 0;
	bool deep = moved && will_be_too_deep(o, moved);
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
	rc = rc ? rc : sch__quota_check(o->st, p, o->level > 0, o->err);
	rc = rc ? rc : check_qos_delta(o, p);
	rc = rc ? rc : check_grants(o, p);
	rc = rc ? rc : check_bounds(o, p);
	rc = rc ? rc : check_own_limits(o, p);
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
	if (p->set_preempt && preempts_itself(o, p))
		return mu_fail(o->err, MU_EINVAL, "QOS %s would preempt itself: preemption makes no loop",
			       p->name);
	if (p->preempt_mode && strcasecmp(p->preempt_mode, "cluster") &&
	    mu_preempt_mode_check(p->preempt_mode, o->err))
		return o->err ? o->err->code : MU_EINVAL;
	if (p->n_preempt > SCH_CHANGES_MAX || p->n_flag > 64)
		return mu_fail(o->err, MU_ELIMIT, "Too many flags or QOS to preempt");
	if (sch__limits_name_quota(p->limits))
		return mu_fail(o->err, MU_EINVAL, "QOS %s cannot have a quota; set QuotaTRES on an account",
			       p->name);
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
	const struct sch_assoc *a = NULL;
	while ((a = sch__mention_next(o->st, SCH_MENTION_USER, name, SCH_ROW_ASSOC, a))) {
		if (a->tally.submits)
			return busy(o);
		will(o, 's', place(o, a->row->account, name, a->row->partition), false);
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
		if (o->level && strcmp(r->qos, "normal") == 0)
			return mu_fail(o->err, MU_EINVAL,
				       "QOS normal stays: it is that of jobs which name none");
		if (o->level == 0)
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
	bool coordinator = c->assoc ? may_in(o, c->assoc->account, c->assoc->parent) : o->coordinates_any;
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
	rc = check_qos_delta(o, c->assoc);
	if (rc || !o->strict || c->remove)
		return rc;
	rc = check_grants(o, c->assoc); /* A coordinator's bounds are those of this cluster's tree. */
	return rc ? rc : check_bounds(o, c->assoc);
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
	const struct sch_assoc *a = NULL;
	while ((a = sch__mention_next(o->st, SCH_MENTION_USER, r->name, SCH_ROW_ASSOC, a)))
		if (a->tally.submits)
			return mu_fail(o->err, MU_EBUSY, "User %s has unfinished jobs; rename the user after they end",
				       r->name);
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
	case MU__ACCOUNTS_CHANGE__KIND_SYNC_MARK:
		return sch__sync_mark_check(o->st, o->author, c->sync_mark, o->err);
	default:
		return mu_fail_cause(o->err, MU_EINVAL, MU_CAUSE_UNKNOWN_CHANGE, "A change of a kind that this version does not know");
	}
}

static int check_all(const struct sch_state *st, const Mu__Author *a, const Mu__AccountsChanged *c, bool strict,
		     struct mu_err *err)
{
	MU_CLEANUP(sch__account_rights_done) struct sch_account_rights rights = {.st = st, .author = a, .request = c, .err = err};
	struct outlook o = {.st = st,
			    .author = a,
			    .level = sch__admin_level(st, a),
			    .strict = strict && sch__account_rights_are_strict(st),
			    .coordinates_any = sch__coordinates_any(st, a->user),
			    .err = err};
	int rc = c->n_change && c->n_change <= SCH_CHANGES_MAX
		     ? 0
		     : mu_fail(err, MU_ELIMIT, "One request makes 1 to %d changes", SCH_CHANGES_MAX);
	for (size_t i = 0; i < c->n_change && !rc; i++) {
		rc = check_change(&o, c, c->change[i]);
		if (!rc && o.strict)
			rc = sch__account_rights_check(&rights, c->change[i]);
	}
	if (!rc && o.moved)
		rc = check_depth(&o);
	mu_map_clear(&o.known);
	mu_map_clear(&o.parents);
	mu_map_clear(&o.preempts);
	mu_arena_free(&o.arena);
	return rc;
}

int sch__accounts_check(const struct sch_state *st, const Mu__Author *a, const Mu__AccountsChanged *c,
			struct mu_err *err)
{
	int rc = check_all(st, a, c, true, err);
	if (!rc)
		rc = sch__own_limits_check(st, a, c, err);
	return rc ? rc : sch__quota_check_withheld(st, a, c, err);
}

int sch__evolve_accounts_changed(struct sch_ev *ev)
{
	const Mu__AccountsChanged *c = ev->event->accounts_changed;
	int rc = check_all(ev->st, ev->author, c, sch__since(ev->st, SCH_LEVEL_ACCOUNT_RIGHTS), &ev->err);
	if (!rc && sch__since(ev->st, SCH_LEVEL_OWN_LIMITS))
		rc = sch__own_limits_check(ev->st, ev->author, c, &ev->err);
	if (!rc && sch__since(ev->st, SCH_LEVEL_WITHHELD_QUOTA))
		rc = sch__quota_check_withheld(ev->st, ev->author, c, &ev->err);
	if (!rc)
		sch__accounts_apply(ev, c);
	return rc;
}
