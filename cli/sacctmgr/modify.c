/* See modify.h. */
#include "cli/sacctmgr/modify.h"

#include <string.h>

#include "cli/client/message.h"
#include "cli/sacctmgr/change.h"
#include "cli/sacctmgr/limits.h"
#include "cli/sacctmgr/select.h"
#include "cli/sacctmgr/settings.h"

enum { ACCOUNT_WIDTH = 20 };

/* ---- associations ---- */

/* Whether the value that W sets is inherited, and ROW has none of its own. */
static bool inherits(const Mu__AssocRow *row, const struct mgr_word *w)
{
	switch (w->field) {
	case F_LIMIT:
		return mgr_limit_is_inherited(w->limit) && !mgr_limit_is_set(row->limits, w->limit);
	case F_PRIORITY:
		return !row->priority && !row->zero_priority;
	case F_QOS:
		return !row->n_qos || row->n_qos_delta;
	case F_PARENT:
		return true;
	case F_DEFAULT_QOS:
		return !row->default_qos;
	default:
		return false;
	}
}

static bool inherits_change(const struct mgr *m, const struct mgr_assoc *user, const struct mgr_assoc *top)
{
	for (const struct mgr_word *w = m->word; w < m->word + m->words; w++) {
		const struct mgr_assoc *a = user;

		while (w->set && a && a != top && inherits(a->row, w))
			a = a->parent;
		if (a == top)
			return true;
	}
	return false;
}

/* Reports the users below association INDEX that inherit one of the new values. They follow it in the tree. */
static void say_heirs(struct mgr *m, size_t index)
{
	const struct mgr_assoc *top = m->assoc[index];

	for (size_t i = index + 1; i < m->assocs && m->assoc[i]->depth > top->depth; i++)
		if (m->assoc[i]->row->user && inherits_change(m, m->assoc[i], top))
			mgr_say_assoc(m, m->assoc[i], ACCOUNT_WIDTH);
}

static int prepare_move(struct mgr *m, const struct mgr_assoc *a, const char *name, struct mu_err *err)
{
	const struct mgr_assoc *parent = mgr_assoc(m, a->cluster, name, NULL, NULL);

	if (!mgr_account(m, name))
		return mu_fail_cause(err, MU_EACCOUNT, MU_CAUSE_SACCTMGR_USAGE,
				     " Parent Account %s doesn't exist.", name);
	if (!parent)
		return mu_fail_cause(
		    err, MU_EACCOUNT, MU_CAUSE_SACCTMGR_USAGE,
		    " Parent Account %s doesn't exist on cluster %s; name the others with Cluster=.", name,
		    a->cluster->name);
	if (!mgr_below(parent, a))
		return 0;
	if (parent == a || !a->parent)
		return mu_fail(err, MU_EINVAL, "Account %s cannot move below %s", a->row->account, name);
	/* The new parent takes A's place. In this cluster, the controller does that as part of the same change. */
	Mu__AssocPut *lift = mgr_new_assoc_put(m, name, NULL, NULL);

	lift->parent = a->parent->row->account;
	mgr_put_assoc(m, a->cluster, lift);
	if (a->cluster->local)
		m->changes--;
	return 0;
}

/* Changes the associations of users, or those of accounts; of clusters only the root. */
static int modify_assocs(struct mgr *m, enum mgr_entity e, const char *heading, struct mu_err *err)
{
	bool users = e == MGR_USER || mgr_has(m, F_USER) || mgr_has(m, F_PARTITION);
	size_t count = 0;
	struct mgr_assoc **chosen = NULL;

	for (size_t i = 0; i < m->assocs && mgr_sets_assoc(m, true); i++) {
		struct mgr_assoc *a = m->assoc[i];

		if ((users ? !a->row->user && !mgr_has(m, F_USER) : a->row->user != NULL) ||
		    (e == MGR_USER && !a->row->user))
			continue;
		if (e == MGR_CLUSTER ? a->depth > 0 || !mgr_cluster_wanted(m, a->cluster)
				     : !mgr_assoc_wanted(m, a))
			continue;
		mgr_say(m, "%s", count ? "" : heading);
		mgr_say_assoc(m, a, ACCOUNT_WIDTH);
		say_heirs(m, i);
		MGR_PUSH(m, chosen, count, a);
	}
	/* A change must not alter which further associations the conditions select. */
	for (size_t i = 0; i < count; i++) {
		const Mu__AssocRow *row = chosen[i]->row;
		Mu__AssocPut *p = mgr_new_assoc_put(m, row->account, row->user, row->partition);
		int rc = mgr_assoc_settings(m, p, chosen[i], true, err);

		if (!rc && p->parent)
			rc = prepare_move(m, chosen[i], p->parent, err);
		if (rc)
			return rc;
		mgr_put_assoc(m, chosen[i]->cluster, p);
	}
	Mu__AssocPut *unused = mgr_new_assoc_put(m, "", NULL, NULL);

	return count ? mgr_check_qos(m, err) : mgr_assoc_settings(m, unused, NULL, true, err);
}

/* ---- accounts, clusters and QOS ---- */

static int modify_account(struct mgr *m, struct mu_err *err)
{
	bool own = mgr_find(m, F_DESCRIPTION, true) || mgr_find(m, F_ORGANIZATION, true) ||
		   mgr_find(m, F_FLAGS, true);
	int rc = 0;

	for (size_t i = 0; i < m->accounts && own && !rc; i++) {
		if (!mgr_account_wanted(m, m->account[i]))
			continue;
		mgr_say(m, "%s  %s\n", m->changes ? "" : " Modified accounts...\n", m->account[i]->name);
		rc = mgr_account_settings(m, mgr_put_account(m, m->account[i]->name), true, false, err);
	}
	return rc ? rc : modify_assocs(m, MGR_ACCOUNT, " Modified account associations...\n", err);
}

/* A cluster's limits are those of its root account. */
static int modify_cluster(struct mgr *m, struct mu_err *err)
{
	Mu__AssocPut *shown = mgr_new_assoc_put(m, "root", NULL, NULL);
	int rc = mgr_assoc_settings(m, shown, NULL, true, err);

	mgr_say(m, " Setting\n");
	for (size_t i = 0; i < m->clusters && !rc; i++)
		if (mgr_cluster_wanted(m, m->cluster[i]))
			rc = mgr_cluster_settings(m, m->cluster[i], true, err);
	size_t records = m->changes;

	if (mgr_sets_assoc(m, true)) {
		mgr_say(m, "  Default Limits:\n");
		mgr_say_assoc_settings(m, shown);
	}
	for (size_t i = 0; i < records; i++)
		mgr_say(m, "%s  %s\n", i ? "" : " Modified cluster...\n",
			m->change[i]->catalog->cluster->name);
	return rc ? rc
		  : modify_assocs(m, MGR_CLUSTER, " Modified cluster defaults for associations...\n", err);
}

static int modify_qos(struct mgr *m, struct mu_err *err)
{
	int rc = 0;

	for (size_t i = 0; i < m->qoses && !rc; i++) {
		if (!mgr_qos_wanted(m, m->qos[i]))
			continue;
		mgr_say(m, "%s  %s\n", m->changes ? "" : " Modified qos...\n", m->qos[i]->name);
		rc = mgr_qos_settings(m, mgr_put_qos(m, m->qos[i]->name), true, err);
	}
	return rc;
}

/* ---- users ---- */

/* Whether USER has an association on C, with ACCOUNT unless that is NULL. */
static bool is_member(const struct mgr *m, const struct mgr_cluster *c, const char *account, const char *user)
{
	for (size_t i = 0; i < m->assocs; i++) {
		const Mu__AssocRow *row = m->assoc[i]->row;

		if (m->assoc[i]->cluster == c && row->user && strcmp(row->user, user) == 0 &&
		    (!account || strcmp(row->account, account) == 0))
			return true;
	}
	return false;
}

/* Sets USER's default account or WCKey on each selected cluster. Clusters on which the user has no association are
 * left out unless they are named. Those that lack the value are appended to MISSING. */
static void set_default(struct mgr *m, const char *user, enum mgr_field field, struct mu_buf *missing)
{
	const char *value = mgr_value(m, field, true);

	for (size_t i = 0; value && i < m->clusters; i++) {
		const struct mgr_cluster *c = m->cluster[i];

		if (!mgr_listed(m, F_CLUSTER, c->name) ||
		    (m->clusters > 1 && !mgr_has(m, F_CLUSTER) && !is_member(m, c, NULL, user)))
			continue;
		if (field == F_DEFAULT_ACCOUNT ? !is_member(m, c, value, user)
					       : *value && !mgr_has_wckey(mgr_member(m, c, user), value))
			mu_buf_printf(missing, "\n  U = %s C = %s", user, c->name);
		else if (field == F_DEFAULT_ACCOUNT)
			mgr_set_default_account(m, c, user, value);
		else
			mgr_put_member(m, c, user)->default_wckey = (char *)value;
	}
}

static int modify_user_record(struct mgr *m, const char *name, struct mu_err *err)
{
	static const enum mgr_field defaults[] = {F_DEFAULT_ACCOUNT, F_DEFAULT_WCKEY};
	const char *admin = mgr_value(m, F_ADMIN, true), *new_name = mgr_value(m, F_NEW_NAME, true);

	for (size_t i = 0; i < sizeof defaults / sizeof *defaults; i++) {
		MU_CLEANUP(mu_buf_free) struct mu_buf missing = {0};

		set_default(m, name, defaults[i], &missing);
		if (missing.len)
			return mu_fail_cause(
			    err, MU_EINVAL, MU_CAUSE_SACCTMGR_USAGE,
			    " Can't modify because these users aren't associated with new default "
			    "%s '%s'...%s",
			    i ? "wckey" : "account", mgr_value(m, defaults[i], true), (char *)missing.data);
	}
	if (admin) {
		Mu__UserPut *p = mgr_put_user(m, name);

		p->has_admin = 1;
		p->admin = (uint32_t)mgr_admin_level(admin);
	}
	if (new_name) {
		Mu__UserRename *r = MGR_NEW(m, Mu__UserRename, MU__USER_RENAME__INIT);

		r->name = (char *)name;
		r->new_name = (char *)new_name;
		mgr_put(m, MU__ACCOUNTS_CHANGE__KIND_RENAME)->rename = r;
	}
	return 0;
}

static int modify_user(struct mgr *m, struct mu_err *err)
{
	bool own = mgr_find(m, F_ADMIN, true) || mgr_find(m, F_DEFAULT_ACCOUNT, true) ||
		   mgr_find(m, F_DEFAULT_WCKEY, true) || mgr_find(m, F_NEW_NAME, true);
	char **chosen = NULL;
	size_t count = 0;

	for (size_t i = 0; i < m->users && own; i++) {
		if (!mgr_user_wanted(m, m->user[i]))
			continue;
		mgr_say(m, "%s  %s\n", count ? "" : " Modified users...\n", m->user[i]->name);
		MGR_PUSH(m, chosen, count, m->user[i]->name);
	}
	if (count > 1 && mgr_find(m, F_NEW_NAME, true))
		return mu_fail_cause(err, MU_EINVAL, MU_CAUSE_SACCTMGR_USAGE,
				     " Error with request: Can only change one at a time");
	int rc = modify_assocs(m, MGR_USER, " Modified user associations...\n", err);

	for (size_t i = 0; i < count && !rc; i++)
		rc = modify_user_record(m, chosen[i], err);
	return rc;
}

int mgr_modify(struct mgr *m, enum mgr_entity e)
{
	struct mu_err err = {0};
	int rc = e == MGR_ACCOUNT ? modify_account(m, &err)
		 : e == MGR_USER  ? modify_user(m, &err)
		 : e == MGR_QOS	  ? modify_qos(m, &err)
				  : modify_cluster(m, &err);

	if (rc)
		return mgr_fail(m, &err);
	if (!m->changes && (e == MGR_ACCOUNT || e == MGR_USER) && mgr_sets_assoc(m, true) &&
	    !m->collect_only) {
		m->changes_nothing = true;
		cli_error(m->cli, "Request didn't affect anything");
		return mgr_refuse(m->cli, " Error with request: Data has not changed since time specified");
	}
	return m->changes ? mgr_commit(m, NULL) : mgr_nothing(m, "Nothing modified");
}
