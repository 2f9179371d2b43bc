/* query/read/rights.c: see rights.h. */
#include "query/read/rights.h"

#include <string.h>

#include "query/store/pick.h"

enum { TREE_DEPTH_MAX = 256 };

struct loader {
	struct query_rights *rights;
	struct mu_arena *arena;
	struct mu_map led_by_users; /* accounts with the flag UsersAreCoords */
};

static bool has(const struct mu_map *set, const char *name)
{
	return name && mu_map_get_str(set, name);
}

static const char *parent_of(const struct query_rights *r, const char *account)
{
	return mu_map_get_str(&r->parent, account);
}

static char *copy_text(struct mu_arena *arena, struct mu_view text)
{
	return mu_arena_printf(arena, "%.*s", (int)text.len, (const char *)text.data);
}

static int note_coordinated(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	struct loader *l = arg;
	struct query_rights *r = l->rights;
	struct pick field;

	if (pick_number(row, PB_AccountRow_users_are_coords))
		mu_map_put(&l->led_by_users, key.data, key.len, r);
	while (pick_next(&row, &field))
		if (field.number == PB_AccountRow_coordinator && pick_equals(field.bytes, r->caller.user))
			mu_map_put(&r->coordinated, key.data, key.len, r);
	return 0;
}

static int note_association(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	struct loader *l = arg;
	struct query_rights *r = l->rights;
	struct mu_view account = pick_bytes(row, PB_AssocRow_account),
		       user = pick_bytes(row, PB_AssocRow_user);

	if (user.len && pick_equals(user, r->caller.user)) {
		mu_map_put(&r->member, account.data, account.len, copy_text(l->arena, account));
	} else if (!user.len && account.len && !pick_equals(account, "root")) {
		struct mu_view parent = pick_bytes(row, PB_AssocRow_parent);

		mu_map_put(&r->parent, account.data, account.len,
			   parent.len ? copy_text(l->arena, parent) : "root");
	}
	return 0;
}

/* The caller coordinates each of their accounts that has UsersAreCoords, or lies below one that has. */
static void add_accounts_led_by_users(struct loader *l)
{
	struct query_rights *r = l->rights;
	const uint8_t *key = NULL;
	size_t len = 0;

	for (const char *up; (up = mu_map_seek(&r->member, key, len, key != NULL, &key, &len));) {
		for (int depth = 0; up && !has(&l->led_by_users, up) && depth < TREE_DEPTH_MAX; depth++)
			up = parent_of(r, up);
		if (has(&l->led_by_users, up))
			mu_map_put(&r->coordinated, key, len, r);
	}
}

static void add_sub_accounts(struct query_rights *r)
{
	const uint8_t *key = NULL;
	size_t len = 0;

	for (const char *up; (up = mu_map_seek(&r->parent, key, len, key != NULL, &key, &len));) {
		for (int depth = 0; up && !has(&r->coordinated, up) && depth < TREE_DEPTH_MAX; depth++)
			up = parent_of(r, up);
		if (has(&r->coordinated, up))
			mu_map_put(&r->coordinated, key, len, r);
	}
}

static bool needs_memberships(const Mu__Query *query)
{
	return query->what == MU__WHAT__WHAT_ACCOUNTS || query->what == MU__WHAT__WHAT_ASSOCS ||
	       query->what == MU__WHAT__WHAT_CATALOG || query->what == MU__WHAT__WHAT_SHARES ||
	       query->what == MU__WHAT__WHAT_RESERVATIONS || query->what == MU__WHAT__WHAT_QUOTAS ||
	       query->what == MU__WHAT__WHAT_WHY || query->what == MU__WHAT__WHAT_TRACE || query->with_quotas;
}

static bool is_history(const Mu__Query *query)
{
	return query->what == MU__WHAT__WHAT_EVENTS || query->what == MU__WHAT__WHAT_ACTS;
}

static int load(struct source *now, const Mu__Query *query, struct loader *l, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf row = {0};
	struct query_rights *r = l->rights;
	const struct mu_view name = {(const uint8_t *)r->caller.user, strlen(r->caller.user)}, all = {0};
	int code = source_get(now, SCH_ROW_USER, name, &row, err);

	if (code && code != MU_ENOENT)
		return code;
	if (pick_number((struct mu_view){row.data, row.len}, PB_UserRow_admin)) {
		r->caller.operator= true;
		r->hidden = 0;
		r->hides_wckeys = false;
	}
	if (r->caller.operator||(!r->hidden && !is_history(query)))
		return 0;
	code = source_each(now, SCH_ROW_ACCOUNT, all, all, note_coordinated, l, err);
	if (!code && (r->coordinated.count || l->led_by_users.count || needs_memberships(query)))
		code = source_each(now, SCH_ROW_ASSOC, all, all, note_association, l, err);
	if (!code && l->led_by_users.count)
		add_accounts_led_by_users(l);
	if (!code && r->coordinated.count)
		add_sub_accounts(r);
	mu_map_clear(&l->led_by_users);
	return code;
}

int query_rights_load(struct view *v, const struct live *preview, const Mu__Query *query,
		      const struct query_caller *caller, struct mu_arena *arena, struct query_rights *ret,
		      struct mu_err *err)
{
	struct source now;

	*ret = (struct query_rights){.caller = *caller};
	if (caller->operator)
		return 0;
	pthread_mutex_lock(&v->lock);
	ret->hidden = v->private_data;
	ret->hides_wckeys = !v->public_wckeys;
	pthread_mutex_unlock(&v->lock);
	if (!caller->user)
		return 0;
	int code = source_open_preview(v, preview, &now, err);
	if (code)
		return code;
	code = load(&now, query, &(struct loader){.rights = ret, .arena = arena}, err);
	source_close(&now);
	ret->has_coordinator_history = is_history(query) && ret->coordinated.count;
	return code;
}

int query_rights_load_coordinated(struct view *v, const struct query_caller *caller, struct mu_arena *arena,
				  struct query_rights *ret, struct mu_err *err)
{
	Mu__Query query = MU__QUERY__INIT;

	query.what = MU__WHAT__WHAT_ACTS;
	return query_rights_load(v, NULL, &query, caller, arena, ret, err);
}

void query_rights_done(struct query_rights *r)
{
	mu_map_clear(&r->coordinated);
	mu_map_clear(&r->member);
	mu_map_clear(&r->parent);
}

unsigned query_hidden_in_past(const struct query_rights *r)
{
	return r->hidden & VIEW_PRIVATE_EVENTS ? r->hidden | VIEW_PRIVATE_NODES : r->hidden;
}

bool query_is_caller(const struct query_rights *r, const char *user)
{
	return user && r->caller.user && strcmp(user, r->caller.user) == 0;
}

bool query_coordinates(const struct query_rights *r, const char *account)
{
	return has(&r->coordinated, account);
}

bool query_account_within(const struct query_rights *r, const char *account, const char *ancestor)
{
	for (int depth = 0; account && ancestor && depth < TREE_DEPTH_MAX; depth++) {
		if (strcmp(account, ancestor) == 0)
			return true;
		account = parent_of(r, account);
	}
	return false;
}

/* NULL if CHANGE is not about one account. */
static const char *account_of_change(const Mu__AccountsChange *change)
{
	switch (change->kind_case) {
	case MU__ACCOUNTS_CHANGE__KIND_ACCOUNT:
		return change->account->name;
	case MU__ACCOUNTS_CHANGE__KIND_USER:
		return change->user->default_account;
	case MU__ACCOUNTS_CHANGE__KIND_ASSOC:
		return change->assoc->account;
	case MU__ACCOUNTS_CHANGE__KIND_REMOVE:
		return change->remove->assoc ? change->remove->assoc->account : change->remove->account;
	case MU__ACCOUNTS_CHANGE__KIND_CATALOG: /* The same for another cluster. */
		if (change->catalog->assoc)
			return change->catalog->assoc->account;
		return change->catalog->member ? change->catalog->member->default_account : NULL;
	default:
		return NULL;
	}
}

/* sacctmgr creates a user together with the first association, and then sets the default account. */
static bool is_new_user(const Mu__AccountsChange *change)
{
	return change->kind_case == MU__ACCOUNTS_CHANGE__KIND_USER && change->user->create &&
	       !change->user->default_account;
}

bool query_coordinates_changes(const struct query_rights *r, const Mu__AccountsChanged *changed)
{
	bool any = false;

	for (size_t i = 0; i < changed->n_change; i++) {
		if (is_new_user(changed->change[i]))
			continue;
		if (!query_coordinates(r, account_of_change(changed->change[i])))
			return false;
		any = true;
	}
	return any;
}

bool query_sees_job(const struct query_rights *r, uint32_t uid, struct mu_view account)
{
	return !(r->hidden & VIEW_PRIVATE_JOBS) || uid == r->caller.uid ||
	       (account.len && mu_map_get(&r->coordinated, account.data, account.len));
}

bool query_sees_account(const struct query_rights *r, const char *account)
{
	return !(r->hidden & VIEW_PRIVATE_ACCOUNTS) || has(&r->member, account) ||
	       query_coordinates(r, account);
}

/* The caller's own accounts inherit limits from those above them. */
static bool is_above_membership(const struct query_rights *r, const char *account)
{
	const uint8_t *key = NULL;
	size_t len = 0;

	for (const char *own; (own = mu_map_seek(&r->member, key, len, key != NULL, &key, &len));)
		if (query_account_within(r, own, account))
			return true;
	return false;
}

bool query_sees_association(const struct query_rights *r, const char *account, const char *user)
{
	if (!(r->hidden & (VIEW_PRIVATE_ACCOUNTS | VIEW_PRIVATE_USERS)) || query_is_caller(r, user) ||
	    query_coordinates(r, account))
		return true;
	if (user && *user)
		return !(r->hidden & VIEW_PRIVATE_USERS) && has(&r->member, account);
	return is_above_membership(r, account);
}

bool query_sees_usage(const struct query_rights *r, const char *account, const char *user)
{
	return !(r->hidden & VIEW_PRIVATE_USAGE) || query_is_caller(r, user) || query_coordinates(r, account);
}

static bool admits_user(const struct query_rights *r, const Mu__ReservationRow *v)
{
	bool listed = false;

	for (size_t i = 0; i < v->n_user && !listed; i++)
		listed = query_is_caller(r, v->user[i]);
	return !v->n_user || listed != v->deny_users;
}

static bool admits_account(const struct query_rights *r, const Mu__ReservationRow *v)
{
	const uint8_t *key = NULL;
	size_t len = 0;

	for (const char *own; (own = mu_map_seek(&r->member, key, len, key != NULL, &key, &len));) {
		bool listed = false;

		for (size_t i = 0; i < v->n_account && !listed; i++)
			listed = query_account_within(r, own, v->account[i]);
		if (listed != v->deny_accounts)
			return true;
	}
	return !v->n_account || (v->deny_accounts && !r->member.count);
}

static bool admits_group(const struct query_caller *caller, const Mu__ReservationRow *v)
{
	for (size_t i = 0; i < caller->group_count; i++)
		for (size_t k = 0; k < v->n_gid; k++)
			if (v->gid[k] == caller->groups[i])
				return true;
	return !v->n_gid;
}

/* A private reservation is shown to those who can use it: they must match each of its lists. */
bool query_sees_reservation(const struct query_rights *r, const Mu__ReservationRow *v)
{
	return !(r->hidden & VIEW_PRIVATE_RESERVATIONS) ||
	       (admits_user(r, v) && admits_account(r, v) && admits_group(&r->caller, v));
}
