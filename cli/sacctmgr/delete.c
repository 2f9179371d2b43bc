/* See delete.h. */
#include "cli/sacctmgr/delete.h"

#include <string.h>

#include "cli/client/caller.h"
#include "cli/client/people.h"
#include "cli/sacctmgr/change.h"
#include "cli/sacctmgr/select.h"

enum { ACCOUNT_WIDTH = 10 };

static int commit(struct mgr *m)
{
	return m->changes ? mgr_commit(m, NULL) : mgr_nothing(m, "Nothing deleted");
}

/* ---- associations ---- */

/* What the users of the removed associations keep. Keys: USER, USER/CLUSTER and USER/CLUSTER/ACCOUNT. */
static void index_remaining(struct mgr *m, struct mu_map *ret)
{
	struct mu_arena *arena = &m->cli->arena;

	for (size_t i = 0; i < m->assocs; i++) {
		struct mgr_assoc *a = m->assoc[i];

		if (a->removed || !a->row->user)
			continue;
		mu_map_put_str(ret, a->row->user, a);
		mu_map_put_str(ret, mu_arena_printf(arena, "%s/%s", a->row->user, a->cluster->name), a);
		mu_map_put_str(
		    ret, mu_arena_printf(arena, "%s/%s/%s", a->row->user, a->cluster->name, a->row->account),
		    a);
	}
}

/* A user who keeps associations on a cluster must keep the default account there. Prints those who would not. */
static bool loses_default(struct mgr *m, const struct mu_map *remaining)
{
	bool any = false;

	for (size_t i = 0; i < m->assocs; i++) {
		const struct mgr_assoc *a = m->assoc[i];
		const char *user = a->row->user,
			   *account = a->removed ? mgr_default_account(m, a->cluster, user) : NULL;

		if (!account || strcmp(account, a->row->account) != 0 ||
		    !mu_map_get_str(remaining,
				    mu_arena_printf(&m->cli->arena, "%s/%s", user, a->cluster->name)) ||
		    mu_map_get_str(remaining, mu_arena_printf(&m->cli->arena, "%s/%s/%s", user,
							      a->cluster->name, account)))
			continue;
		if (!any)
			mgr_refuse(m->cli,
				   " Error with request: You can not remove the default account of a user");
		mgr_refuse(m->cli, "  C = %-15s A = %-10s U = %-9s", a->cluster->name, account, user);
		any = true;
	}
	if (any)
		mgr_refuse(m->cli, " Give these users another DefaultAccount first.\n Changes Discarded");
	return any;
}

/* Sends the removal of each association that is marked, children first. LAST has, by user name, the association after
 * which that user goes too. */
static void remove_marked(struct mgr *m, const struct mu_map *last)
{
	for (size_t i = m->assocs; i-- > 0;) {
		struct mgr_assoc *a = m->assoc[i];

		if (!a->removed)
			continue;
		mgr_remove_assoc(m, a);
		if (a->row->user && mu_map_get_str(last, a->row->user) == a)
			mgr_put_removal(m)->user = a->row->user;
	}
}

/* Fills the map LAST of remove_marked. */
static void find_users_without_assocs(struct mgr *m, const struct mu_map *remaining, struct mu_map *ret)
{
	if (!mgr_caller_is_operator(m))
		return;
	for (size_t i = 0; i < m->assocs; i++) {
		char *user = m->assoc[i]->row->user;

		if (!m->assoc[i]->removed || !user || mu_map_get_str(remaining, user) ||
		    mu_map_get_str(ret, user))
			continue;
		mgr_say(m, "%s  %s\n", ret->count ? "" : " Deleting users (No Associations)...\n", user);
		mu_map_put_str(ret, user, m->assoc[i]);
	}
}

/* ---- accounts and users ---- */

static int delete_account(struct mgr *m)
{
	MU_CLEANUP(mu_map_clear) struct mu_map remaining = {0};
	bool whole = !mgr_narrows_assocs(m, MGR_ACCOUNT);
	size_t accounts = 0, assocs = 0;

	if (mgr_has(m, F_ACCOUNT) && mgr_listed(m, F_ACCOUNT, "root") && !mgr_has(m, F_USER))
		return mgr_refuse(
		    m->cli, " You are not allowed to remove the root account.\n Use remove cluster instead.");
	for (size_t i = 0; i < m->accounts && whole; i++)
		if (mgr_account_matches(m, m->account[i]))
			mgr_say(m, "%s  %s\n", accounts++ ? "" : " Deleting accounts...\n",
				m->account[i]->name);
	for (size_t i = 0; i < m->assocs; i++) {
		struct mgr_assoc *a = m->assoc[i];
		bool wanted = mgr_assoc_wanted(m, a);

		a->removed = wanted || (a->parent && a->parent->removed);
		/* The associations of a deleted account go without saying, but not those of accounts below it. */
		if (!a->removed || (whole && wanted))
			continue;
		mgr_say(m, "%s", assocs++ ? "" : " Deleting account associations...\n");
		mgr_say_assoc(m, a, ACCOUNT_WIDTH);
	}
	index_remaining(m, &remaining);
	if (loses_default(m, &remaining))
		return 1;
	remove_marked(m, &(struct mu_map){0});
	for (size_t i = 0; i < m->accounts && whole; i++)
		if (mgr_account_matches(m, m->account[i]))
			mgr_put_removal(m)->account = m->account[i]->name;
	return commit(m);
}

static void remove_wckeys(struct mgr *m, const struct mgr_cluster *c, const char *user)
{
	const Mu__MemberRecord *member = mgr_member(m, c, user);

	for (size_t i = 0; i < member->n_wckey; i++) {
		if (!mgr_listed(m, F_WCKEY, member->wckey[i]->name))
			continue;
		mgr_say(m, "%s  C = %-10s W = %-20s U = %-9s\n",
			m->changes ? "" : " Deleting user WCKeys...\n", c->name, member->wckey[i]->name,
			user);
		Mu__MemberPut *p = mgr_put_member(m, c, user);

		MGR_PUSH(m, p->wckey_remove, p->n_wckey_remove, member->wckey[i]->name);
	}
}

static int delete_wckeys(struct mgr *m)
{
	for (size_t k = 0; k < m->clusters; k++)
		for (size_t i = 0; i < m->users && mgr_listed(m, F_CLUSTER, m->cluster[k]->name); i++)
			if (mgr_user_wanted(m, m->user[i]))
				remove_wckeys(m, m->cluster[k], m->user[i]->name);
	return commit(m);
}

static int delete_user(struct mgr *m)
{
	MU_CLEANUP(mu_map_clear) struct mu_map remaining = {0};
	MU_CLEANUP(mu_map_clear) struct mu_map last = {0};
	bool whole = !mgr_narrows_assocs(m, MGR_USER);
	size_t count = 0;

	for (size_t i = 0; i < m->assocs; i++) {
		struct mgr_assoc *a = m->assoc[i];

		a->removed = a->row->user && mgr_assoc_wanted(m, a);
		if (!a->removed || whole)
			continue;
		mgr_say(m, "%s", count++ ? "" : " Deleting user associations...\n");
		mgr_say_assoc(m, a, ACCOUNT_WIDTH);
	}
	for (size_t i = 0; i < m->users && whole; i++) {
		if (!mgr_user_matches(m, m->user[i]))
			continue;
		mgr_say(m, "%s  %s\n", count++ ? "" : " Deleting users...\n", m->user[i]->name);
		mgr_put_removal(m)->user = m->user[i]->name;
	}
	if (whole)
		return commit(m);
	index_remaining(m, &remaining);
	if (loses_default(m, &remaining))
		return 1;
	find_users_without_assocs(m, &remaining, &last);
	remove_marked(m, &last);
	return commit(m);
}

/* ---- the others ---- */

static bool is_default_qos(struct mgr *m)
{
	bool any = false;

	for (size_t i = 0; i < m->assocs; i++) {
		const Mu__AssocRow *row = m->assoc[i]->row;
		const Mu__QosRow *q = mgr_qos(m, row->default_qos);

		if (!q || !mgr_qos_wanted(m, q))
			continue;
		if (!any)
			mgr_refuse(m->cli, " Associations listed below have these as their Default QOS.");
		mgr_refuse(m->cli, "  DefQOS = %-10s C = %-10s A = %-20s%s%s", q->name,
			   m->assoc[i]->cluster->name, row->account, row->user ? " U = " : "",
			   row->user ? row->user : "");
		any = true;
	}
	if (any)
		mgr_refuse(m->cli, " Give these associations another DefaultQOS first.\n Changes Discarded");
	return any;
}

static int delete_qos(struct mgr *m)
{
	if (is_default_qos(m))
		return 1;
	for (size_t i = 0; i < m->qoses; i++) {
		if (!mgr_qos_wanted(m, m->qos[i]))
			continue;
		mgr_say(m, "%s  %s\n", m->changes ? "" : " Deleting QOS(s)...\n", m->qos[i]->name);
		mgr_put_removal(m)->qos = m->qos[i]->name;
	}
	return commit(m);
}

static int delete_cluster(struct mgr *m)
{
	for (size_t i = 0; i < m->clusters; i++) {
		if (!mgr_cluster_wanted(m, m->cluster[i]))
			continue;
		if (m->cluster[i]->local)
			return mgr_refuse(m->cli, " Cluster %s stores the accounts and cannot be deleted",
					  m->local->name);
		mgr_say(m, "%s  %s\n", m->changes ? "" : " Deleting clusters...\n", m->cluster[i]->name);
		Mu__CatalogChange *c = mgr_put_catalog(m);

		c->has_remove = c->remove = 1;
		c->cluster = m->cluster[i]->record;
	}
	return commit(m);
}

static void say_names(struct mgr *m, enum mgr_field field, const char *heading, const char *otherwise)
{
	size_t count;
	char **name = mgr_names(m, field, &count);

	mgr_say(m, " %s\n", count ? heading : otherwise);
	for (size_t i = 0; i < count; i++)
		mgr_say(m, "  %s\n", name[i]);
}

static int delete_coordinator(struct mgr *m)
{
	if (!mgr_has(m, F_USER) && !mgr_has(m, F_ACCOUNT))
		return mgr_refuse(m->cli, " You need to specify a user list or account list here.");
	say_names(m, F_USER, "Removing Coordinators with user name", "Removing all Coordinators");
	say_names(m, F_ACCOUNT, "From Account(s)", "From all accounts");
	for (size_t i = 0; i < m->accounts; i++) {
		const Mu__AccountRow *a = m->account[i];

		for (size_t k = 0; k < a->n_coordinator && mgr_listed(m, F_ACCOUNT, a->name); k++) {
			if (!mgr_listed(m, F_USER, a->coordinator[k]))
				continue;
			mgr_say(m, "%s  U = %-9s A = %-10s\n",
				m->changes ? "" : " Removed Coordinators (sub accounts not listed)...\n",
				a->coordinator[k], a->name);
			Mu__AccountPut *p = mgr_put_account(m, a->name);

			MGR_PUSH(m, p->coordinator_remove, p->n_coordinator_remove, a->coordinator[k]);
		}
	}
	if (m->changes)
		return mgr_commit(m, NULL);
	mgr_print_report(m);
	return mgr_nothing(m, "Nothing removed");
}

int mgr_delete(struct mgr *m, enum mgr_entity e)
{
	return e == MGR_ACCOUNT	      ? delete_account(m)
	       : e == MGR_USER	      ? (mgr_has(m, F_WCKEY) ? delete_wckeys(m) : delete_user(m))
	       : e == MGR_QOS	      ? delete_qos(m)
	       : e == MGR_COORDINATOR ? delete_coordinator(m)
				      : delete_cluster(m);
}
