/* cli/web/account_limits.c: see account_limits.h. */
#include "cli/web/account_limits.h"

#include <string.h>

#include "cli/sacctmgr/change.h"
#include "cli/web/memory.h"

/* No request has room for more new WCKeys than this, since each takes at least three bytes. */
enum { SETTING_ITEMS_MAX = 1000, WCKEY_PAIRS_MAX = 32768 };

int web_account_check_role(struct web_request *r, const struct mgr *m)
{
	const Mu__UserRow *caller = mgr_user(m, r->user);

	if (r->is_superuser || (caller && caller->admin))
		return 0;
	for (size_t i = 0; i < m->accounts; i++)
		if (mgr_coordinates(m, r->user, m->account[i]->name, false))
			return 0;
	return mu_fail(&r->err, MU_EPERM, "%s", mu_strerror(MU_EPERM));
}

int web_account_too_many(struct web_request *r, const char *what)
{
	return mu_fail(&r->err, MU_ELIMIT,
		       "Nothing was changed: the %s are too many for one request, which may make %d changes; "
		       "send them in parts",
		       what, MGR_CHANGES_PER_REQUEST);
}

int web_account_check_count(struct web_request *r, const char *what, size_t count, size_t existing)
{
	if (count <= existing + MGR_CHANGES_PER_REQUEST)
		return 0;
	return web_account_too_many(r, mu_arena_printf(&r->arena, "%zu %s", count, what));
}

static bool is_list_setting(enum mgr_field field)
{
	return field == F_QOS || field == F_DEFAULT_QOS || field == F_PREEMPT || field == F_FLAGS ||
	       field == F_LIMIT || field == F_WCKEY || field == F_CLUSTER;
}

int web_account_check_settings(struct web_request *r, const struct mgr *m)
{
	for (const struct mgr_word *w = m->word; w < m->word + m->words; w++) {
		size_t items = 1;

		for (const char *p = w->value; is_list_setting(w->field) && (p = strchr(p, ',')); p++)
			items++;
		if (items > SETTING_ITEMS_MAX)
			return mu_fail(
			    &r->err, MU_ELIMIT,
			    "Nothing was changed: the list \"%.32s...\" has %zu items, but the maximum is %d",
			    w->value, items, SETTING_ITEMS_MAX);
	}
	return 0;
}

/* An absent list counts as one item in a product. */
static size_t factor_of(struct mgr *m, enum mgr_field field)
{
	size_t count = 0;

	(void)mgr_names(m, field, &count);
	return count ? count : 1;
}

int web_account_check_addition(struct web_request *r, struct mgr *m)
{
	if (web_account_check_settings(r, m))
		return r->err.code;
	size_t users = factor_of(m, F_USER), assocs = users;

	if (web_account_check_count(r, "users", users, m->users))
		return r->err.code;
	if (users * factor_of(m, F_WCKEY) > m->users + WCKEY_PAIRS_MAX)
		return web_account_too_many(r, "WCKeys");
	if (!mgr_has(m, F_ACCOUNT) && !mgr_has(m, F_DEFAULT_ACCOUNT))
		return 0;
	assocs *= factor_of(m, F_ACCOUNT);
	if (web_account_check_count(r, "associations", assocs, m->assocs))
		return r->err.code;
	return web_account_check_count(r, "associations", assocs * factor_of(m, F_PARTITION), m->assocs);
}

int web_account_check_progress(struct web_request *r, const struct mgr *m)
{
	if (m->changes > MGR_CHANGES_PER_REQUEST)
		return web_account_too_many(r, "changes");
	return web_memory_check(r, m->report.len) ? web_memory_refusal(r) : 0;
}
