/* sched/policy/quota_withheld.c: see quota_withheld.h. */
#include "sched/policy/quota_withheld.h"

#include <inttypes.h>

#include "proto/base/min_max.h"
#include "sched/policy/account_rights.h"
#include "sched/policy/quota_setup.h"
#include "sched/state/account.h"
#include "sched/state/account_quota.h"

/* An account's settings for one TRES. */
struct account {
	const char *name;
	struct account *parent, *next;
	int64_t quota, lend;	     /* -1: none */
	int64_t below, below_before; /* what the accounts below it withhold, with and without the request */
};

struct accounts {
	const char *tres;
	struct account *first;
	struct mu_map by_name;
	struct mu_arena arena;
};

static void accounts_done(struct accounts *all)
{
	mu_map_clear(&all->by_name);
	mu_arena_free(&all->arena);
}

static struct account *account_named(struct accounts *all, const char *name)
{
	struct account *account = mu_map_get_str(&all->by_name, name);

	if (account)
		return account;
	account = mu_arena_alloc(&all->arena, sizeof *account);
	*account = (struct account){.name = name, .next = all->first, .quota = -1, .lend = -1};
	mu_map_put_str(&all->by_name, name, account);
	all->first = account;
	return account;
}

static void read_amount(Mu__TresCount *const *list, size_t count, const char *tres, int64_t *amount)
{
	for (size_t i = 0; i < count; i++)
		if (sch__same(list[i]->name, tres))
			*amount = MU_MIN(list[i]->count, SCH_QUOTA_AMOUNT_MAX);
}

/* PARENT and LIMITS may be NULL. */
static void put_account(struct accounts *all, const char *name, const char *parent, const Mu__Limits *limits)
{
	struct account *account = account_named(all, name);

	if (parent && *parent) {
		struct account *above = account_named(all, parent);

		/* An account that moves below one of its own leaves its place to that one. */
		for (const struct account *a = above->parent; a; a = a->parent)
			if (a == account)
				above->parent = account->parent;
		account->parent = above;
	}
	if (!limits)
		return;
	read_amount(limits->quota_tres, limits->n_quota_tres, all->tres, &account->quota);
	read_amount(limits->lend_tres, limits->n_lend_tres, all->tres, &account->lend);
}

static int64_t own_withheld(const struct account *account)
{
	return account->lend < 0 ? 0 : MU_MAX(account->quota - account->lend, 0);
}

/* The accounts below ACCOUNT withhold MORE. What exceeds its own amount counts further up as well. */
static void add_below(struct account *account, int64_t more)
{
	for (; account && more; account = account->parent) {
		int64_t before = MU_MAX(own_withheld(account), account->below);

		account->below += more;
		more = MU_MAX(own_withheld(account), account->below) - before;
	}
}

static void add_up(struct accounts *all)
{
	for (struct account *account = all->first; account; account = account->next) {
		account->below_before = account->below;
		account->below = 0;
	}
	for (const struct account *account = all->first; account; account = account->next)
		add_below(account->parent, own_withheld(account));
}

/* NULL unless CHANGE puts the association of an account. */
static const Mu__AssocPut *account_put(const Mu__AccountsChange *change)
{
	if (change->kind_case != MU__ACCOUNTS_CHANGE__KIND_ASSOC)
		return NULL;
	return change->assoc->user && *change->assoc->user ? NULL : change->assoc;
}

static int check_tres(const struct sch_state *st, const Mu__AccountsChanged *request, const char *tres,
		      struct mu_err *err)
{
	MU_CLEANUP(accounts_done) struct accounts all = {.tres = tres};

	for (uint32_t i = 0; i < st->accounts.tree_count; i++) {
		const Mu__AssocRow *row = st->accounts.tree[i]->row;

		if (!row->user)
			put_account(&all, row->account, row->parent, row->limits);
	}
	add_up(&all);
	for (size_t i = 0; i < request->n_change; i++) {
		const Mu__AssocPut *put = account_put(request->change[i]);

		if (put)
			put_account(&all, put->account, put->parent, put->limits);
	}
	add_up(&all);
	const struct account *worst = NULL;

	for (const struct account *a = all.first; a; a = a->next) {
		bool exceeds = a->quota >= 0 && a->below > MU_MAX(own_withheld(a), a->below_before);

		/* The order of the accounts differs between replicas. */
		if (exceeds && (!worst || strcmp(a->name, worst->name) < 0))
			worst = a;
	}
	if (!worst)
		return 0;
	return mu_fail(err, MU_EPERM,
		       "%s: the accounts below %s would withhold %s=%" PRId64
		       " from lending, but %s itself withholds %" PRId64
		       "; an operator can lower its LendTRES, or set MusterAccountRights=wide",
		       mu_strerror(MU_EPERM), worst->name, tres, worst->below, worst->name,
		       own_withheld(worst));
}

static void add_names(struct mu_map *names, Mu__TresCount *const *list, size_t count)
{
	for (size_t i = 0; i < count; i++)
		mu_map_put_str(names, list[i]->name, list[i]->name);
}

int sch__quota_check_withheld(const struct sch_state *st, const Mu__Author *author,
			      const Mu__AccountsChanged *request, struct mu_err *err)
{
	MU_CLEANUP(mu_map_clear) struct mu_map names = {0};
	const struct sch_quota_tree *tree = st->accounts.quotas;
	struct mu_view key = {0};
	int rc = 0;

	if (!tree || sch__admin_level(st, author) > 0 || !sch__account_rights_are_strict(st))
		return 0;
	for (size_t i = 0; i < request->n_change; i++) {
		const Mu__AssocPut *put = account_put(request->change[i]);

		if (put && put->limits) {
			add_names(&names, put->limits->quota_tres, put->limits->n_quota_tres);
			add_names(&names, put->limits->lend_tres, put->limits->n_lend_tres);
		}
		for (uint32_t t = 0; put && put->parent && t < tree->tres_count; t++) {
			char *name = st->accounts.tres_name[tree->tres[t]];

			mu_map_put_str(&names, name, name);
		}
	}
	for (const char *name;
	     !rc && (name = mu_map_seek(&names, key.data, key.len, key.data != NULL, &key.data, &key.len));)
		rc = check_tres(st, request, name, err);
	return rc;
}
