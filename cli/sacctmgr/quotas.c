/* See quotas.h. */
#include "cli/sacctmgr/quotas.h"

#include <string.h>

#include "cli/client/account_request.h"
#include "cli/client/message.h"
#include "cli/client/query.h"
#include "cli/sacctmgr/limits.h"

/* The quotas of one TRES that come out of one account's, or out of the cluster. */
struct promise {
	const Mu__AssocRow *from; /* NULL: the cluster */
	Mu__TresCount sum;
};

struct review {
	struct mgr *m;
	struct mu_map accounts; /* their associations, by name */
	struct mu_map by_key;	/* promises, by account and TRES */
	struct promise **promise;
	size_t promises;
};

static bool names_quota(const Mu__Limits *l)
{
	return l && (l->n_quota_tres || l->n_borrow_tres || l->n_lend_tres);
}

static bool bears_on_quotas(const struct mgr *m)
{
	bool moves = false;

	for (size_t i = 0; i < m->changes; i++) {
		if (m->change[i]->kind_case == MU__ACCOUNTS_CHANGE__KIND_ASSOC &&
		    names_quota(m->change[i]->assoc->limits))
			return true;
		moves = moves || mgr_moves_account(m->change[i]);
	}
	for (size_t i = 0; moves && i < m->assocs; i++)
		if (names_quota(m->assoc[i]->row->limits))
			return true;
	return false;
}

static Mu__TresCount *find_tres(Mu__TresCount *const *list, size_t count, const char *name)
{
	for (size_t i = 0; i < count; i++)
		if (strcmp(list[i]->name, name) == 0)
			return list[i];
	return NULL;
}

static Mu__TresCount *quota_of(const Mu__AssocRow *row, const char *tres)
{
	return row->limits ? find_tres(row->limits->quota_tres, row->limits->n_quota_tres, tres) : NULL;
}

static const Mu__AssocRow *giver_of(const struct review *r, const Mu__AssocRow *row, const char *tres)
{
	for (int depth = 0; row && row->parent && depth < MGR_DEPTH_MAX; depth++) {
		row = mu_map_get_str(&r->accounts, row->parent);
		if (row && quota_of(row, tres))
			return row;
	}
	return NULL;
}

static void add_promise(struct review *r, const Mu__AssocRow *row, const Mu__TresCount *quota)
{
	struct mu_arena *arena = &r->m->cli->arena;
	const Mu__AssocRow *from = giver_of(r, row, quota->name);
	const char *key = mu_arena_printf(arena, "%s=%s", from ? from->account : "", quota->name);
	struct promise *promise = mu_map_get_str(&r->by_key, key);

	if (!promise) {
		promise = mu_arena_alloc(arena, sizeof *promise);
		promise->from = from;
		promise->sum.name = quota->name;
		mu_map_put_str(&r->by_key, key, promise);
		MGR_PUSH(r->m, r->promise, r->promises, promise);
	}
	if (__builtin_add_overflow(promise->sum.count, quota->count, &promise->sum.count))
		promise->sum.count = INT64_MAX;
}

static void warn_of_limits(const struct review *r, const Mu__AssocRow *row, const char *name,
			   Mu__TresCount *const *limit, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (!quota_of(row, limit[i]->name))
			cli_warning(r->m->cli,
				    "%s of account %s has no effect on %s, of which it has no quota; "
				    "set QuotaTRES=%s=0 if it is only to borrow",
				    name, row->account, limit[i]->name, limit[i]->name);
}

static void warn_of_excess(const struct review *r, struct promise *promise, Mu__TresCount *has)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf wanted = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf there = {0};
	Mu__TresCount *sum = &promise->sum;

	if (sum->count <= has->count)
		return;
	mgr_tres(&sum, 1, &wanted);
	mgr_tres(&has, 1, &there);
	cli_warning(r->m->cli, "the quotas below %s add up to %s, but %s has %s; %s",
		    promise->from ? promise->from->account : "root", (char *)wanted.data,
		    promise->from ? "it" : "the cluster", (char *)there.data,
		    promise->from ? "each is cut in proportion" : "they cannot all be met at once");
}

/* The cluster has no amount of billing, and the licenses of a server are not in its inventory. */
static bool has_total(const char *tres)
{
	return strcmp(tres, "billing") != 0 && !strchr(tres, '@');
}

static void warn_of_promises(struct review *r)
{
	struct mgr_inventory cluster = {0};

	/* The inventory counts a GPU type or a license only if it is asked to. */
	for (size_t i = 0; i < r->promises; i++) {
		if (r->promise[i]->from)
			continue;
		Mu__TresCount *total = MGR_NEW(r->m, Mu__TresCount, MU__TRES_COUNT__INIT);

		total->name = r->promise[i]->sum.name;
		MGR_PUSH(r->m, cluster.tres, cluster.tres_count, total);
	}
	bool knows_cluster = mgr_inventory(r->m, &cluster, NULL) == 0;

	for (size_t i = 0; i < r->promises; i++) {
		struct promise *promise = r->promise[i];
		const char *tres = promise->sum.name;

		if (promise->from)
			warn_of_excess(r, promise, quota_of(promise->from, tres));
		else if (knows_cluster && has_total(tres))
			warn_of_excess(r, promise, find_tres(cluster.tres, cluster.tres_count, tres));
	}
}

void mgr_warn_of_quotas(struct mgr *m)
{
	struct review review = {.m = m};
	void **rows = NULL;
	size_t count = 0;

	if (!bears_on_quotas(m) ||
	    cli_query_rows(m->cli, MU__WHAT__WHAT_ASSOCS, &mu__assoc_row__descriptor, &rows, &count, NULL))
		return;
	for (size_t i = 0; i < count; i++) {
		const Mu__AssocRow *row = rows[i];

		if (!row->user || !*row->user)
			mu_map_put_str(&review.accounts, row->account, rows[i]);
	}
	for (size_t i = 0; i < count; i++) {
		const Mu__AssocRow *row = rows[i];
		const Mu__Limits *l = row->limits;

		if (!l)
			continue;
		for (size_t k = 0; k < l->n_quota_tres; k++)
			add_promise(&review, row, l->quota_tres[k]);
		warn_of_limits(&review, row, "BorrowTRES", l->borrow_tres, l->n_borrow_tres);
		warn_of_limits(&review, row, "LendTRES", l->lend_tres, l->n_lend_tres);
	}
	warn_of_promises(&review);
	mu_map_clear(&review.accounts);
	mu_map_clear(&review.by_key);
}
