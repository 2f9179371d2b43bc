/* cli/sacctmgr/sacctmgr_common.c: loads the accounting records and finds them by name. */
#include "cli/sacctmgr/sacctmgr.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "cli/client/active_config.h"
#include "cli/client/ask.h"
#include "cli/client/caller.h"
#include "cli/client/people.h"
#include "cli/client/query.h"
#include "proto/base/compare.h"
#include "proto/config/conf.h"

enum { KEY_MAX = 1024 };

void *mgr_room(struct mgr *m, void *array, size_t count)
{
	if (count & (count - 1))
		return array;
	void *more = mu_arena_alloc(&m->cli->arena, (count ? 2 * count : 1) * sizeof(void *));

	return count ? memcpy(more, array, count * sizeof(void *)) : more;
}

void mgr_join(char *const *list, size_t n, struct mu_buf *out)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};

	if (!n)
		return;
	char **sorted = mu_arena_dup(&arena, list, n * sizeof *list);

	qsort(sorted, n, sizeof *sorted, mu_compare_texts);
	for (size_t i = 0; i < n; i++)
		mu_buf_printf(out, "%s%s", i ? "," : "", sorted[i]);
}

/* ---- the index ---- */

static const char *or_empty(const char *text)
{
	return text ? text : "";
}

/* KIND is an entity; its negative indexes names by their lower case. */
static const char *key_of(char key[KEY_MAX], int kind, const char *a, const char *b, const char *c,
			  const char *d)
{
	snprintf(key, KEY_MAX, "%d/%s/%s/%s/%s", kind, or_empty(a), or_empty(b), or_empty(c), or_empty(d));
	return key;
}

static void *named(const struct mgr *m, int kind, const char *name)
{
	char key[KEY_MAX];

	return mu_map_get_str(&m->index, key_of(key, kind, name, NULL, NULL, NULL));
}

static void index_name(struct mgr *m, enum mgr_entity e, const char *name, void *record)
{
	char key[KEY_MAX], *lower = mgr_lower(m, name);
	bool ambiguous = named(m, -(int)e, lower) != NULL;

	mu_map_put_str(&m->index, key_of(key, (int)e, name, NULL, NULL, NULL), record);
	mu_map_put_str(&m->index, key_of(key, -(int)e, lower, NULL, NULL, NULL),
		       (void *)(ambiguous ? "" : name));
}

const char *mgr_stored_name(const struct mgr *m, enum mgr_entity e, const char *name)
{
	const char *lower = mgr_lower(m, name), *only = named(m, -(int)e, lower);

	return named(m, (int)e, name) ? name : named(m, (int)e, lower) ? lower : only && *only ? only : NULL;
}

Mu__AccountRow *mgr_account(const struct mgr *m, const char *name)
{
	return named(m, MGR_ACCOUNT, name);
}

Mu__UserRow *mgr_user(const struct mgr *m, const char *name)
{
	return named(m, MGR_USER, name);
}

Mu__QosRow *mgr_qos(const struct mgr *m, const char *name)
{
	return named(m, MGR_QOS, name);
}

struct mgr_cluster *mgr_cluster(const struct mgr *m, const char *name)
{
	return named(m, MGR_CLUSTER, name);
}

struct mgr_assoc *mgr_assoc(const struct mgr *m, const struct mgr_cluster *c, const char *account,
			    const char *user, const char *partition)
{
	char key[KEY_MAX];

	return mu_map_get_str(&m->index, key_of(key, MGR_ASSOC, c->name, account, user, partition));
}

Mu__MemberRecord *mgr_member(struct mgr *m, const struct mgr_cluster *c, const char *user)
{
	char key[KEY_MAX];
	Mu__MemberRecord *member =
	    mu_map_get_str(&m->index, key_of(key, MGR_WCKEY, c->name, user, NULL, NULL));

	if (!member) {
		member = MGR_NEW(m, Mu__MemberRecord, MU__MEMBER_RECORD__INIT);
		member->user = (char *)user;
		mu_map_put_str(&m->index, key, member);
	}
	return member;
}

const char *mgr_default_account(struct mgr *m, const struct mgr_cluster *c, const char *user)
{
	const Mu__UserRow *u = mgr_user(m, user);

	return !u ? NULL : c->local ? u->default_account : mgr_member(m, c, user)->default_account;
}

void mgr_note_account(struct mgr *m, Mu__AccountRow *row)
{
	MGR_PUSH(m, m->account, m->accounts, row);
	index_name(m, MGR_ACCOUNT, row->name, row);
}

void mgr_note_user(struct mgr *m, Mu__UserRow *row)
{
	MGR_PUSH(m, m->user, m->users, row);
	index_name(m, MGR_USER, row->name, row);
}

void mgr_note_qos(struct mgr *m, Mu__QosRow *row)
{
	MGR_PUSH(m, m->qos, m->qoses, row);
	index_name(m, MGR_QOS, row->name, row);
}

struct mgr_cluster *mgr_note_cluster(struct mgr *m, Mu__ClusterRecord *record)
{
	struct mgr_cluster *c = mgr_cluster(m, record->name);

	if (!c) {
		c = MGR_NEW(m, struct mgr_cluster, {.name = record->name});
		MGR_PUSH(m, m->cluster, m->clusters, c);
		index_name(m, MGR_CLUSTER, c->name, c);
	}
	c->record = record;
	return c;
}

struct mgr_assoc *mgr_note_assoc(struct mgr *m, struct mgr_cluster *c, Mu__AssocRow *row)
{
	struct mgr_assoc *a = MGR_NEW(m, struct mgr_assoc, {.row = row});
	char key[KEY_MAX];

	a->cluster = c;
	MGR_PUSH(m, m->assoc, m->assocs, a);
	mu_map_put_str(&m->index, key_of(key, MGR_ASSOC, c->name, row->account, row->user, row->partition),
		       a);
	return a;
}

/* ---- the tree ---- */

static bool has_loop(const struct mgr_assoc *a)
{
	for (int depth = 0; a && depth < MGR_DEPTH_MAX; depth++)
		a = a->parent;
	return a != NULL;
}

static void link_parents(struct mgr *m)
{
	for (size_t i = 0; i < m->assocs; i++) {
		struct mgr_assoc *a = m->assoc[i];
		const Mu__AssocRow *row = a->row;

		a->depth = 0;
		if (row->user || strcmp(row->account, "root") != 0)
			a->parent = mgr_assoc(m, a->cluster,
					      row->user	    ? row->account
					      : row->parent ? row->parent
							    : "root",
					      NULL, NULL);
		if (has_loop(a)) /* The controllers do not check the trees of other clusters. */
			a->parent = NULL;
	}
	for (size_t i = 0; i < m->assocs; i++)
		for (const struct mgr_assoc *above = m->assoc[i]->parent; above; above = above->parent)
			m->assoc[i]->depth++;
}

/* Parents before children; among siblings users come first, then by name. */
static int by_tree(const void *x, const void *y)
{
	const struct mgr_assoc *a = *(struct mgr_assoc *const *)x, *b = *(struct mgr_assoc *const *)y;
	int deeper = (a->depth > b->depth) - (a->depth < b->depth),
	    d = strcmp(a->cluster->name, b->cluster->name);

	if (d)
		return d;
	while (a->depth > b->depth)
		a = a->parent;
	while (b->depth > a->depth)
		b = b->parent;
	if (a == b)
		return deeper;
	while (a->parent != b->parent) {
		a = a->parent;
		b = b->parent;
	}
	d = !a->row->user - !b->row->user;
	d = d ? d : strcmp(a->row->account, b->row->account);
	d = d ? d : strcmp(or_empty(a->row->user), or_empty(b->row->user));
	return d ? d : strcmp(or_empty(a->row->partition), or_empty(b->row->partition));
}

/* Nested-set numbers: each association takes one on the way down and one on the way up. */
static void order_tree(struct mgr *m)
{
	size_t first = 0;

	link_parents(m);
	if (m->assocs)
		qsort(m->assoc, m->assocs, sizeof *m->assoc, by_tree);
	for (size_t i = 0; i < m->assocs; i++) {
		struct mgr_assoc *a = m->assoc[i];

		first = a->cluster == m->assoc[first]->cluster ? first : i;
		a->lft = 2 * (uint32_t)(i - first) - a->depth + 1;
		a->rgt = a->lft + 1;
		for (struct mgr_assoc *above = a->parent; above; above = above->parent)
			above->rgt += 2;
	}
}

/* ---- loading ---- */

struct rows {
	void **row;
	size_t count;
};

static int query(struct mgr *m, Mu__What what, const ProtobufCMessageDescriptor *type, struct rows *ret,
		 struct mu_err *err)
{
	Mu__Query ask = cli_query_for(what);

	ask.has_lists_wckeys = ask.lists_wckeys = m->lists_wckeys && what == MU__WHAT__WHAT_CATALOG;
	return cli_query_all(m->cli, &ask, type, &ret->row, &ret->count, err);
}

static int by_qos_id(const void *x, const void *y)
{
	uint32_t a = (*(Mu__QosRow *const *)x)->id, b = (*(Mu__QosRow *const *)y)->id;

	return (a > b) - (a < b);
}

static int by_cluster_name(const void *x, const void *y)
{
	return strcmp((*(struct mgr_cluster *const *)x)->name, (*(struct mgr_cluster *const *)y)->name);
}

static void note_catalog(struct mgr *m, const struct rows *rows)
{
	char key[KEY_MAX];

	for (size_t i = 0; i < rows->count; i++) {
		const Mu__CatalogRow *row = rows->row[i];

		if (row->cluster && row->cluster->name)
			mgr_note_cluster(m, row->cluster);
	}
	for (size_t i = 0; i < rows->count; i++) {
		const Mu__CatalogRow *row = rows->row[i];
		struct mgr_cluster *c = mgr_cluster(m, row->cluster_name);

		if (c && row->assoc)
			mgr_note_assoc(m, c, row->assoc);
		else if (c && row->member)
			mu_map_put_str(&m->index,
				       key_of(key, MGR_WCKEY, c->name, row->member->user, NULL, NULL),
				       row->member);
		else if (row->resource)
			MGR_PUSH(m, m->resource, m->resources, row->resource);
	}
	qsort(m->cluster, m->clusters, sizeof *m->cluster, by_cluster_name);
}

static bool wants_deleted(const struct mgr *m)
{
	for (size_t i = 0; i < m->words; i++)
		if (m->word[i].field == F_WITH_DELETED)
			return true;
	return false;
}

static int query_deleted(struct mgr *m, Mu__What what, const ProtobufCMessageDescriptor *type,
			 struct rows *ret, struct mu_err *err)
{
	Mu__Query ask = cli_query_for(what);

	ask.has_deleted = ask.deleted = 1;
	int rc = cli_query_all(m->cli, &ask, type, &ret->row, &ret->count, err);

	for (size_t i = 0; !rc && i < ret->count; i++)
		mu_map_put_u64(&m->deleted, (uintptr_t)ret->row[i], m);
	return rc;
}

static int by_account_name(const void *x, const void *y)
{
	return strcmp((*(Mu__AccountRow *const *)x)->name, (*(Mu__AccountRow *const *)y)->name);
}

static int by_user_name(const void *x, const void *y)
{
	return strcmp((*(Mu__UserRow *const *)x)->name, (*(Mu__UserRow *const *)y)->name);
}

/* Adds the last record of each name that has no current one. */
static int load_deleted(struct mgr *m, struct mu_err *err)
{
	struct rows accounts = {0}, users = {0}, qos = {0}, assocs = {0};
	int rc = query_deleted(m, MU__WHAT__WHAT_ACCOUNTS, &mu__account_row__descriptor, &accounts, err);

	rc = rc ? rc : query_deleted(m, MU__WHAT__WHAT_USERS, &mu__user_row__descriptor, &users, err);
	rc = rc ? rc : query_deleted(m, MU__WHAT__WHAT_QOS, &mu__qos_row__descriptor, &qos, err);
	rc = rc ? rc : query_deleted(m, MU__WHAT__WHAT_ASSOCS, &mu__assoc_row__descriptor, &assocs, err);
	if (rc)
		return rc;
	for (size_t i = accounts.count; i-- > 0;)
		if (!mgr_account(m, ((Mu__AccountRow *)accounts.row[i])->name))
			mgr_note_account(m, accounts.row[i]);
	for (size_t i = qos.count; i-- > 0;)
		if (!mgr_qos(m, ((Mu__QosRow *)qos.row[i])->name))
			mgr_note_qos(m, qos.row[i]);
	for (size_t i = users.count; i-- > 0;) {
		Mu__UserRow *user = users.row[i];

		user->default_account = NULL;
		if (!mgr_user(m, user->name))
			mgr_note_user(m, user);
	}
	for (size_t i = assocs.count; i-- > 0;) {
		Mu__AssocRow *row = assocs.row[i];

		if (!mgr_assoc(m, m->local, row->account, row->user, row->partition))
			mgr_note_assoc(m, m->local, row);
	}
	if (accounts.count)
		qsort(m->account, m->accounts, sizeof *m->account, by_account_name);
	if (users.count)
		qsort(m->user, m->users, sizeof *m->user, by_user_name);
	if (qos.count)
		qsort(m->qos, m->qoses, sizeof *m->qos, by_qos_id);
	return 0;
}

int mgr_load(struct mgr *m, struct mu_err *err)
{
	struct rows state = {0}, accounts = {0}, users = {0}, qos = {0}, assocs = {0}, catalog = {0};
	int rc = query(m, MU__WHAT__WHAT_CLUSTER, &mu__cluster_row__descriptor, &state, err);
	const Mu__ClusterRow *row = !rc && state.count ? state.row[0] : NULL;

	rc = rc ? rc : query(m, MU__WHAT__WHAT_ACCOUNTS, &mu__account_row__descriptor, &accounts, err);
	rc = rc ? rc : query(m, MU__WHAT__WHAT_USERS, &mu__user_row__descriptor, &users, err);
	rc = rc ? rc : query(m, MU__WHAT__WHAT_QOS, &mu__qos_row__descriptor, &qos, err);
	rc = rc ? rc : query(m, MU__WHAT__WHAT_ASSOCS, &mu__assoc_row__descriptor, &assocs, err);
	rc = rc ? rc : query(m, MU__WHAT__WHAT_CATALOG, &mu__catalog_row__descriptor, &catalog, err);
	if (rc)
		return rc;
	Mu__ClusterRecord *local = MGR_NEW(m, Mu__ClusterRecord, MU__CLUSTER_RECORD__INIT);

	local->name = mgr_lower(m, row && row->name ? row->name : or_empty(m->cli->conf.cluster));
	m->local = mgr_note_cluster(m, local);
	m->local->local = true;
	m->local->conf = mu_arena_dup(&m->cli->arena, &m->cli->conf, sizeof m->cli->conf);
	if (qos.count)
		qsort(qos.row, qos.count, sizeof *qos.row, by_qos_id);
	for (size_t i = 0; i < accounts.count; i++)
		mgr_note_account(m, accounts.row[i]);
	for (size_t i = 0; i < users.count; i++)
		mgr_note_user(m, users.row[i]);
	for (size_t i = 0; i < qos.count; i++)
		mgr_note_qos(m, qos.row[i]);
	for (size_t i = 0; i < assocs.count; i++)
		mgr_note_assoc(m, m->local, assocs.row[i]);
	note_catalog(m, &catalog);
	if (wants_deleted(m))
		rc = load_deleted(m, err);
	order_tree(m);
	return rc;
}

void mgr_merge(struct mgr *m, struct mgr *peer)
{
	struct mgr_cluster *c = mgr_note_cluster(m, peer->local->record);

	c->conf = peer->local->conf;
	c->inventory = peer->local->inventory;
	for (size_t i = 0; i < peer->accounts; i++)
		if (!mgr_account(m, peer->account[i]->name))
			mgr_note_account(m, peer->account[i]);
	for (size_t i = 0; i < peer->qoses; i++)
		if (!mgr_qos(m, peer->qos[i]->name))
			mgr_note_qos(m, peer->qos[i]);
	for (size_t i = 0; i < peer->users; i++) {
		Mu__UserRow *user = peer->user[i];
		Mu__MemberRecord *member = mgr_member(m, c, user->name);

		*member = *mgr_member(peer, peer->local, user->name);
		member->default_account = user->default_account;
		if (!mgr_user(m, user->name))
			mgr_note_user(m, user);
	}
	for (size_t i = 0; i < peer->assocs; i++)
		if (peer->assoc[i]->cluster == peer->local)
			mgr_note_assoc(m, c, peer->assoc[i]->row);
	if (m->accounts)
		qsort(m->account, m->accounts, sizeof *m->account, by_account_name);
	if (m->users)
		qsort(m->user, m->users, sizeof *m->user, by_user_name);
	qsort(m->cluster, m->clusters, sizeof *m->cluster, by_cluster_name);
	order_tree(m);
}

int mgr_match(const char *names, const char *key, size_t len)
{
	int best = 2;

	for (const char *p = names; *p;) {
		size_t n = strcspn(p, " ");

		if (n >= len && strncasecmp(p, key, len) == 0 && best > (n == len ? 0 : 1))
			best = n == len ? 0 : 1;
		p += n + (p[n] == ' ');
	}
	return best;
}

char *mgr_lower(const struct mgr *m, const char *text)
{
	char *lower = text ? mu_arena_strdup(&m->cli->arena, text) : NULL;

	for (char *p = lower; p && *p; p++)
		if (*p >= 'A' && *p <= 'Z')
			*p += 'a' - 'A';
	return lower;
}

bool mgr_is_deleted(const struct mgr *m, const void *row)
{
	for (size_t i = 0; i < m->peers; i++)
		if (mgr_is_deleted(m->peer[i], row))
			return true;
	return mu_map_get_u64(&m->deleted, (uintptr_t)row) != NULL;
}

void mgr_done(struct mgr *m)
{
	for (size_t i = 0; i < m->peers; i++)
		mgr_done(m->peer[i]);
	mu_map_clear(&m->index);
	mu_map_clear(&m->deleted);
	mu_map_clear(&m->origins);
	mu_buf_free(&m->report);
}

bool mgr_caller_is_operator(struct mgr *m)
{
	const char *name = cli_user_name(&m->cli->arena, cli_uid());
	const Mu__UserRow *caller = mgr_user(m, name);

	return cli_uid() == 0 || (caller && caller->admin) ||
	       (m->cli->conf.slurm_user && strcmp(m->cli->conf.slurm_user, name) == 0);
}

const Mu__Config *mgr_config(struct mgr *m)
{
	const Mu__ConfigRow *row = NULL;
	struct mu_err err = {0};

	return muster_held_config(m->cli, &row, &err) ? NULL : row->config;
}
