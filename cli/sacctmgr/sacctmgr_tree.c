/* cli/sacctmgr/sacctmgr_tree.c: what an association has from the accounts above it. */
#include "cli/sacctmgr/sacctmgr.h"

#include <string.h>

#include "cli/client/message.h"
#include "proto/value/inherit.h"

char **mgr_qos_list(const struct mgr *m, const struct mgr_assoc *a, size_t *ret_count)
{
	const struct mgr_assoc *relative[MGR_DEPTH_MAX];
	size_t depth = 0;

	for (; a && (a->row->n_qos_delta || !a->row->n_qos); a = a->parent)
		if (a->row->n_qos_delta && depth < MGR_DEPTH_MAX)
			relative[depth++] = a;
	char **list = a ? a->row->qos : NULL;

	*ret_count = a ? a->row->n_qos : 0;
	while (depth--)
		list = mu_qos_list_apply(list, *ret_count, relative[depth]->row->qos_delta, relative[depth]->row->n_qos_delta,
					 &m->cli->arena, ret_count);
	return list;
}

const Mu__AssocRow *mgr_inherited(const struct mgr *m, const struct mgr_assoc *a)
{
	Mu__AssocRow *row = mu_arena_dup(&m->cli->arena, a->row, sizeof *row);

	row->qos = mgr_qos_list(m, a, &row->n_qos);
	for (a = a->parent; a; a = a->parent) {
		if (a->row->limits)
			row->limits = mu_limits_inherit(row->limits, a->row->limits, &m->cli->arena);
		if (!row->default_qos)
			row->default_qos = a->row->default_qos;
		if (!row->priority && !row->zero_priority) {
			row->has_priority = row->has_zero_priority = true;
			row->priority = a->row->priority;
			row->zero_priority = a->row->zero_priority;
		}
	}
	return row;
}

bool mgr_below(const struct mgr_assoc *a, const struct mgr_assoc *top)
{
	while (a && a != top)
		a = a->parent;
	return a != NULL;
}

/* UsersAreCoords also holds for the accounts below. */
static bool users_coordinate(const struct mgr *m, const char *account)
{
	for (const struct mgr_assoc *a = mgr_assoc(m, m->local, account, NULL, NULL); a; a = a->parent) {
		const Mu__AccountRow *row = mgr_account(m, a->row->account);

		if (row && row->users_are_coords)
			return true;
	}
	return false;
}

static bool coordinates_directly(const struct mgr *m, const char *user, const char *account)
{
	const Mu__AccountRow *row = mgr_account(m, account);

	return row && (mgr_contains(row->coordinator, row->n_coordinator, user) ||
		       (mgr_assoc(m, m->local, account, user, NULL) && users_coordinate(m, account)));
}

bool mgr_coordinates(const struct mgr *m, const char *user, const char *account, bool inherited)
{
	const struct mgr_assoc *a = inherited ? mgr_assoc(m, m->local, account, NULL, NULL) : NULL;

	while (a && !coordinates_directly(m, user, a->row->account))
		a = a->parent;
	return a || coordinates_directly(m, user, account);
}

static bool may_coordinate(const struct mgr *m, const char *user)
{
	for (size_t i = 0; i < m->accounts; i++) {
		const Mu__AccountRow *row = m->account[i];

		if (row->users_are_coords || mgr_contains(row->coordinator, row->n_coordinator, user))
			return true;
	}
	return false;
}

char **mgr_coordinated_accounts(struct mgr *m, const char *user, size_t *ret_count)
{
	char **names = NULL;

	*ret_count = 0;
	if (!may_coordinate(m, user))
		return NULL;
	for (size_t i = 0; i < m->accounts; i++)
		if (mgr_coordinates(m, user, m->account[i]->name, true))
			MGR_PUSH(m, names, *ret_count, m->account[i]->name);
	return names;
}

static char **add_named_coordinators(struct mgr *m, const char *account, char **names, size_t *count)
{
	const Mu__AccountRow *row = mgr_account(m, account);

	for (size_t i = 0; row && i < row->n_coordinator; i++)
		if (mgr_user(m, row->coordinator[i]) && !mgr_contains(names, *count, row->coordinator[i]))
			MGR_PUSH(m, names, *count, row->coordinator[i]);
	return names;
}

char **mgr_coordinators(struct mgr *m, const char *account, size_t *ret_count)
{
	char **names = NULL;

	*ret_count = 0;
	if (users_coordinate(m, account)) {
		for (size_t i = 0; i < m->users; i++)
			if (mgr_coordinates(m, m->user[i]->name, account, true))
				MGR_PUSH(m, names, *ret_count, m->user[i]->name);
		return names;
	}
	names = add_named_coordinators(m, account, names, ret_count);
	for (const struct mgr_assoc *a = mgr_assoc(m, m->local, account, NULL, NULL); a && a->parent; a = a->parent)
		names = add_named_coordinators(m, a->parent->row->account, names, ret_count);
	return names;
}

static bool is_affected(const struct mgr_assoc *a)
{
	while (a && !a->changed)
		a = a->parent;
	return a != NULL;
}

/* False if PrivateData hides the list that A's is relative to. The list of the root account may be empty. */
static bool knows_qos_list(const struct mgr_assoc *a)
{
	for (; a; a = a->parent) {
		bool is_root = !a->row->user && strcmp(a->row->account, "root") == 0;

		if (is_root || (a->row->n_qos && !a->row->n_qos_delta))
			return true;
	}
	return false;
}

int mgr_check_qos(struct mgr *m, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf lines = {0};

	for (size_t i = 0; i < m->assocs; i++) {
		const struct mgr_assoc *a = m->assoc[i];
		const Mu__AssocRow *row = is_affected(a) && !a->removed ? mgr_inherited(m, a) : NULL;

		if (row && !row->id && !row->user)
			continue; /* A new account runs no jobs; its users are checked. */
		if (!row || !row->default_qos || !knows_qos_list(a) || mgr_contains(row->qos, row->n_qos, row->default_qos))
			continue;
		mu_buf_printf(&lines, "  DefQOS = %-10s C = %-10s A = %-20s", row->default_qos, a->cluster->name, row->account);
		if (row->user)
			mu_buf_printf(&lines, " U = %-9s", row->user);
		if (row->partition)
			mu_buf_printf(&lines, " P = %s", row->partition);
		mu_buf_str(&lines, "\n");
	}
	if (!lines.len)
		return 0;
	cli_message(m->cli, " These associations don't have access to their default qos.\n%s", (char *)lines.data);
	return mu_fail_cause(err, MU_EQOS, MU_CAUSE_SACCTMGR_USAGE, " Give them access with QOS+=NAME, or another DefaultQOS. Nothing was changed.");
}
