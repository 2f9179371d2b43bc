/* sched/policy/account_rights.c: see account_rights.h. */
#include "sched/policy/account_rights.h"

#include "proto/config/conf.h"
#include "sched/policy/catalog.h"
#include "sched/state/account.h"
#include "sched/state/mentions.h"

enum { LEVEL_NONE, LEVEL_OPERATOR, LEVEL_ADMINISTRATOR };

bool sch__account_rights_are_strict(const struct sch_state *st)
{
	return sch__since(st, SCH_LEVEL_ACCOUNT_RIGHTS) &&
	       !mu_list_has(mu_conf_MusterAccountRights(sch__conf(st)), "wide");
}

/* Whether the flag UsersAreCoords holds for the account of A. */
static bool users_coordinate(const struct sch_state *st, const struct sch_assoc *a)
{
	for (; a; a = a->parent) {
		const struct sch_account *account = sch__account(st, a->row->account);

		if (account && account->row->users_are_coords)
			return true;
		if (!sch__since(st, SCH_LEVEL_INHERITED_COORDINATORS))
			break;
	}
	return false;
}

bool sch__coordinates(const struct sch_state *st, const char *user, const char *account)
{
	const struct sch_assoc *a = user && account ? sch__assoc_at(st, account, NULL, NULL) : NULL;

	for (; a; a = a->parent) {
		const struct sch_account *acct = sch__account(st, a->row->account);

		if (sch__assoc_at(st, a->row->account, user, NULL) && users_coordinate(st, a))
			return true;
		for (size_t i = 0; acct && i < acct->row->n_coordinator; i++)
			if (strcmp(acct->row->coordinator[i], user) == 0)
				return true;
	}
	return false;
}

bool sch__coordinates_any(const struct sch_state *st, const char *user)
{
	const struct sch_assoc *a = NULL;

	while ((a = sch__mention_next(st, SCH_MENTION_USER, user, SCH_ROW_ASSOC, a)))
		if (!a->row->partition && users_coordinate(st, a))
			return true;
	return sch__mention_next(st, SCH_MENTION_COORDINATOR, user, SCH_ROW_ACCOUNT, NULL) != NULL;
}

static int deny(const struct sch_account_rights *r, const char *who, const char *what, const char *name)
{
	return mu_fail(r->err, MU_EPERM, "%s: only %s can %s %s", mu_strerror(MU_EPERM), who, what, name);
}

/* ---- operators ---- */

static bool is_administrator(const struct sch_state *st, const char *name)
{
	const struct sch_user *u = sch__user(st, name);

	return u && u->row->admin == LEVEL_ADMINISTRATOR;
}

static int check_operator(const struct sch_account_rights *r, const Mu__AccountsChange *c)
{
	static const char who[] = "an administrator";

	if (c->kind_case == MU__ACCOUNTS_CHANGE__KIND_QOS)
		return deny(r, who, "add or change QOS", c->qos->name);
	if (c->kind_case == MU__ACCOUNTS_CHANGE__KIND_RENAME && is_administrator(r->st, c->rename->name))
		return deny(r, who, "rename administrator", c->rename->name);
	if (c->kind_case != MU__ACCOUNTS_CHANGE__KIND_REMOVE || c->remove->assoc)
		return 0;
	if (is_administrator(r->st, c->remove->user))
		return deny(r, who, "delete administrator", c->remove->user);
	if (!c->remove->user && c->remove->qos)
		return deny(r, who, "delete QOS", c->remove->qos);
	return 0;
}

/* ---- coordinators ---- */

static const char an_operator[] = "an operator";

static bool coordinates(const struct sch_account_rights *r, const char *account)
{
	return sch__coordinates(r->st, r->author->user, account);
}

/* CLUSTER is NULL for this one, and USER for an account's own association. */
static const char *created_key(struct sch_account_rights *r, const char *cluster, const char *account,
			       const char *user)
{
	return mu_arena_printf(&r->arena, "%s/%s/%s", cluster ? cluster : "", account ? account : "",
			       user ? user : "");
}

static void note_created(struct sch_account_rights *r, const Mu__AccountsChange *c)
{
	bool local = c->kind_case == MU__ACCOUNTS_CHANGE__KIND_ASSOC;
	bool remote =
	    c->kind_case == MU__ACCOUNTS_CHANGE__KIND_CATALOG && c->catalog->assoc && !c->catalog->remove;

	if (!local && !remote)
		return;
	const Mu__AssocPut *p = local ? c->assoc : c->catalog->assoc;
	const char *cluster = local ? NULL : c->catalog->cluster_name;
	bool exists = local ? sch__assoc_at(r->st, p->account, p->user, p->partition) != NULL
			    : sch__catalog_assoc(r->st, cluster, p, &r->arena) != NULL;

	if (!exists)
		mu_map_put_str(&r->created, created_key(r, cluster, p->account, p->user), r);
}

/* The change that creates the association is checked by itself, and a request takes effect only as a whole. */
static bool creates(struct sch_account_rights *r, const char *cluster, const char *account, const char *user)
{
	for (size_t i = 0; i < r->request->n_change && !r->created_known; i++)
		note_created(r, r->request->change[i]);
	r->created_known = true;
	return mu_map_get_str(&r->created, created_key(r, cluster, account, user)) != NULL;
}

static bool changes(const char *text, const char *old)
{
	return text && !sch__same(text, old);
}

/* A large addition takes several requests, so a user's first default account may follow the association later. */
static int check_default(struct sch_account_rights *r, const char *cluster, const char *user,
			 const char *account, const char *old)
{
	if (!changes(account, old) || sch__same(user, r->author->user))
		return 0;
	if (creates(r, cluster, account, user) || (!old && coordinates(r, account)))
		return 0;
	return deny(r, an_operator, "change the default account of user", user);
}

static int check_user(struct sch_account_rights *r, const Mu__UserPut *p)
{
	const struct sch_user *u = sch__user(r->st, p->name);

	return check_default(r, NULL, p->name, p->default_account, u ? u->row->default_account : NULL);
}

static int check_member(struct sch_account_rights *r, const Mu__CatalogChange *c)
{
	const Mu__MemberPut *p = c->member;
	const Mu__MemberRecord *old = sch__catalog_member(r->st, c->cluster_name, p->user, &r->arena);
	bool other_default = changes(p->default_wckey, old ? old->default_wckey : NULL);

	if (c->remove || p->n_wckey_add || p->n_wckey_remove || other_default)
		return deny(r, an_operator, "change the WCKeys of user", p->user);
	return check_default(r, c->cluster_name, p->user, p->default_account,
			     old ? old->default_account : NULL);
}

static int check_account(struct sch_account_rights *r, const Mu__AccountPut *p)
{
	const struct sch_account *a = sch__account(r->st, p->name);

	if (!a) {
		bool grants = p->n_coordinator_add || p->users_are_coords;

		if (grants && !creates(r, NULL, p->name, NULL))
			return deny(r, an_operator, "name coordinators outside the tree, for account",
				    p->name);
		return 0;
	}
	bool other_flags = p->has_users_are_coords && !p->users_are_coords != !a->row->users_are_coords;

	if (other_flags || changes(p->description, a->row->description) ||
	    changes(p->organization, a->row->organization))
		return deny(r, an_operator, "change the description, organization or flags of account",
			    p->name);
	return 0;
}

/* Whether every association that ACCOUNT has for itself, on any cluster, hangs below an account of the author. */
static bool hangs_below_author(const struct sch_account_rights *r, const char *account)
{
	const struct sch_assoc *local = sch__assoc_at(r->st, account, NULL, NULL);
	const struct sch_catalog *c = NULL;

	if (local)
		return local->parent && coordinates(r, local->parent->row->account);
	while ((c = sch__mention_next(r->st, SCH_MENTION_ACCOUNT, account, SCH_ROW_CATALOG, c))) {
		const Mu__AssocRow *row = c->row->assoc;

		if (!row->user && !coordinates(r, row->parent ? row->parent : "root"))
			return false;
	}
	return true;
}

/* Naming one's own account as the parent must give no hold on an account of others. */
static int check_assoc(const struct sch_account_rights *r, const Mu__AssocPut *p)
{
	bool of_user = p->user && *p->user;
	bool to_own_parent = !p->parent || !*p->parent || coordinates(r, p->parent);

	if (of_user ? coordinates(r, p->account) : hangs_below_author(r, p->account) && to_own_parent)
		return 0;
	return deny(r, an_operator, "change this association of account", p->account);
}

static int check_removal(const struct sch_account_rights *r, const Mu__AccountsRemove *p)
{
	/* Without the catalog, an account's association can go only with the account. */
	if (p->assoc || !sch__since(r->st, SCH_LEVEL_CATALOG))
		return 0;
	return mu_fail(r->err, MU_EPERM,
		       "%s: only %s can delete account %s; add Cluster= to delete its association",
		       mu_strerror(MU_EPERM), an_operator, p->account);
}

static int check_coordinator(struct sch_account_rights *r, const Mu__AccountsChange *c)
{
	switch (c->kind_case) {
	case MU__ACCOUNTS_CHANGE__KIND_ACCOUNT:
		return check_account(r, c->account);
	case MU__ACCOUNTS_CHANGE__KIND_USER:
		return check_user(r, c->user);
	case MU__ACCOUNTS_CHANGE__KIND_ASSOC:
		return check_assoc(r, c->assoc);
	case MU__ACCOUNTS_CHANGE__KIND_REMOVE:
		return check_removal(r, c->remove);
	case MU__ACCOUNTS_CHANGE__KIND_CATALOG:
		if (c->catalog->assoc)
			return check_assoc(r, c->catalog->assoc);
		return c->catalog->member ? check_member(r, c->catalog) : 0;
	default:
		return 0;
	}
}

int sch__account_rights_check(struct sch_account_rights *r, const Mu__AccountsChange *c)
{
	switch (sch__admin_level(r->st, r->author)) {
	case LEVEL_NONE:
		return check_coordinator(r, c);
	case LEVEL_OPERATOR:
		return check_operator(r, c);
	default:
		return 0;
	}
}

void sch__account_rights_done(struct sch_account_rights *r)
{
	mu_map_clear(&r->created);
	mu_arena_free(&r->arena);
}
