/* tests/sched/apply/draw_accounts.c: see draw_accounts.h. */
#include "tests/sched/apply/draw_accounts.h"

#include <string.h>

#define ONE_OF(seed, list) ((char *)(list)[mu_seed_below(seed, sizeof(list) / sizeof((list)[0]))])
#define MADE(arena, type, init) ((type *)mu_arena_dup(arena, &(type)init, sizeof(type)))

static const char *const accounts[] = {"a0", "a1", "a2", "a3"}, *const users[] = {"u1000", "u1001", "u1002"};

char *draw_qos(struct mu_seed *seed)
{
	static const char *const names[] = {"normal", "q1", "q2"};
	return ONE_OF(seed, names);
}

void draw_policy(struct mu_seed *seed, struct mu_arena *arena, Mu__Config *c)
{
	static const char *const keys[][3] = {{"AccountingStorageEnforce", "limits", "safe"},
					      {"AccountingStorageTRES", "cpu", "license/cad"},
					      {"Licenses", "cad:2", "cad:9"},
					      {"PriorityWeightFairshare", "0", "1000"},
					      {"MusterSchedulerPolicy", "default", "responsive"},
					      {"RequeueExit", "1", "9"},
					      {"RequeueExitHold", "2", "9"}};
	size_t count = sizeof(keys) / sizeof(keys[0]);
	Mu__KeyValue **before = c->key;
	c->key = mu_arena_alloc(arena, (c->n_key + count) * sizeof(c->key[0]));
	if (c->n_key)
		memcpy(c->key, before, c->n_key * sizeof(c->key[0]));
	for (size_t i = 0; i < count; i++) {
		Mu__KeyValue *k = c->key[c->n_key++] = MADE(arena, Mu__KeyValue, MU__KEY_VALUE__INIT);
		k->key = (char *)keys[i][0];
		k->value = (char *)keys[i][1 + mu_seed_below(seed, 2)];
	}
	c->priority_type = (char *)"priority/multifactor";
	c->has_is_current = c->is_current = true;
}

enum { ACCRUE_LIMITS = 4, QUOTA_FIELDS = 3, OTHER_FIELDS = ACCRUE_LIMITS + QUOTA_FIELDS };

/* One of all that hold jobs back, and with some of them one of those at the table's end that hold their age
 * back. */
static Mu__Limits *draw_limit(struct mu_seed *seed, struct mu_arena *arena)
{
	static const char *const kinds[] = {"cpu", "node", "gres/gpu", "license/cad"};
	Mu__Limits *l = MADE(arena, Mu__Limits, MU__LIMITS__INIT);
	Mu__TresCount *t = MADE(arena, Mu__TresCount, MU__TRES_COUNT__INIT);
	uint32_t which = mu_seed_below(seed, mu__limits__descriptor.n_fields - OTHER_FIELDS), at = 0;
	t->name = ONE_OF(seed, kinds);
	SET(t, count, (int64_t)mu_seed_below(seed, 12) - 1);
#define MU_LIMIT_PLAIN(id, field, ...)                                         \
	if (at++ % (mu__limits__descriptor.n_fields - OTHER_FIELDS) == which)   \
		SET(l, field, t->count);
#define MU_LIMIT_TRES(id, field, ...) \
	l->n_##field = at++ == which; \
	l->field = mu_arena_dup(arena, &t, sizeof(t));
#include "proto/value/limits.def"
	return l;
}

static Mu__AccountsChange *add(struct mu_arena *arena, Mu__AccountsChanged *c,
			       Mu__AccountsChange__KindCase kind)
{
	Mu__AccountsChange *one = c->change[c->n_change++] =
	    MADE(arena, Mu__AccountsChange, MU__ACCOUNTS_CHANGE__INIT);
	one->kind_case = kind;
	return one;
}

/* An account, or a user in it, with the association. */
static Mu__AssocPut *put(struct mu_arena *arena, Mu__AccountsChanged *c, const char *account,
			 const char *user)
{
	if (user) {
		Mu__UserPut *u = add(arena, c, MU__ACCOUNTS_CHANGE__KIND_USER)->user =
		    MADE(arena, Mu__UserPut, MU__USER_PUT__INIT);
		u->name = (char *)user;
		u->default_account = (char *)account;
		SET(u, create, 1);
	} else {
		Mu__AccountPut *a = add(arena, c, MU__ACCOUNTS_CHANGE__KIND_ACCOUNT)->account =
		    MADE(arena, Mu__AccountPut, MU__ACCOUNT_PUT__INIT);
		a->name = (char *)account;
		SET(a, create, 1);
	}
	Mu__AssocPut *p = add(arena, c, MU__ACCOUNTS_CHANGE__KIND_ASSOC)->assoc =
	    MADE(arena, Mu__AssocPut, MU__ASSOC_PUT__INIT);
	p->account = (char *)account;
	p->user = (char *)user;
	SET(p, create, 1);
	return p;
}

static void put_qos(struct mu_seed *seed, struct mu_arena *arena, Mu__AccountsChanged *c)
{
	static const char *const flags[] = {
#define MU_QOS_FLAG(name) #name,
#include "proto/value/qosflags.def"
	};
	Mu__QosPut *q = add(arena, c, MU__ACCOUNTS_CHANGE__KIND_QOS)->qos =
	    MADE(arena, Mu__QosPut, MU__QOS_PUT__INIT);
	char *flag = ONE_OF(seed, flags);
	q->name = draw_qos(seed);
	q->limits = draw_limit(seed, arena);
	q->flag = mu_arena_dup(arena, &flag, sizeof(flag));
	q->n_flag = 1;
	SET(q, create, 1);
	SET(q, set_flags, 1);
	SET(q, usage_factor_milli, 500 * mu_seed_below(seed, 4));
	SET(q, limit_factor_milli, 500 * mu_seed_below(seed, 4));
	SET(q, usage_threshold_milli, mu_seed_below(seed, 1000));
}

static void draw_change(struct mu_seed *seed, struct mu_arena *arena, Mu__AccountsChanged *c)
{
	uint32_t dice = mu_seed_below(seed, 9);
	char *account = ONE_OF(seed, accounts);
	if (dice < 3) {
		put_qos(seed, arena, c);
	} else if (dice < 6) {
		Mu__AssocPut *p = put(arena, c, account, dice == 3 ? ONE_OF(seed, users) : NULL);
		p->parent = dice == 4 ? ONE_OF(seed, accounts) : NULL;
		p->limits = draw_limit(seed, arena);
		SET(p, shares,
		    mu_seed_below(seed, 3) ? mu_seed_below(seed, 4) : INT32_MAX); /* The parent's. */
	} else {
		Mu__AccountsRemove *r = add(arena, c, MU__ACCOUNTS_CHANGE__KIND_REMOVE)->remove =
		    MADE(arena, Mu__AccountsRemove, MU__ACCOUNTS_REMOVE__INIT);
		r->account = dice == 6 ? account : NULL;
		r->user = dice == 7 ? ONE_OF(seed, users) : NULL;
		r->qos = dice == 8 ? draw_qos(seed) : NULL;
	}
}

static Mu__AccountsChanged *open_changes(struct mu_arena *arena, Mu__Event *e)
{
	Mu__AccountsChanged *c = e->accounts_changed =
	    MADE(arena, Mu__AccountsChanged, MU__ACCOUNTS_CHANGED__INIT);
	e->kind_case = MU__EVENT__KIND_ACCOUNTS_CHANGED;
	SET(e->author, operator_, 1);
	c->change = mu_arena_alloc(arena, 12 * sizeof(c->change[0]));
	return c;
}

void draw_accounts(struct mu_seed *seed, struct mu_arena *arena, bool first, Mu__Event *e)
{
	Mu__AccountsChanged *c = open_changes(arena, e);

	for (size_t i = 0; first && i < 3; i++) {
		put(arena, c, accounts[i], NULL);
		put(arena, c, accounts[i], users[i]);
	}
	for (uint32_t n = first ? 0 : 1 + mu_seed_below(seed, 3); n > 0; n--)
		draw_change(seed, arena, c);
}

static Mu__TresCount **draw_amount(struct mu_seed *seed, struct mu_arena *arena, char *name)
{
	Mu__TresCount *t = MADE(arena, Mu__TresCount, MU__TRES_COUNT__INIT);

	t->name = name;
	SET(t, count, (int64_t)mu_seed_below(seed, 12) - 1);
	return mu_arena_dup(arena, &t, sizeof(void *));
}

void draw_quotas(struct mu_seed *seed, struct mu_arena *arena, Mu__Event *e)
{
	static const char *const kinds[] = {"cpu", "cpu", "cpu", "node", "gres/gpu", "license/cad"};
	Mu__AccountsChanged *c = open_changes(arena, e);
	char *kind = ONE_OF(seed, kinds);

	for (size_t i = 0; i < 3; i++) {
		Mu__Limits *l = MADE(arena, Mu__Limits, MU__LIMITS__INIT);

		l->quota_tres = draw_amount(seed, arena, kind);
		l->borrow_tres = draw_amount(seed, arena, kind);
		l->lend_tres = draw_amount(seed, arena, kind);
		l->n_quota_tres = 1;
		l->n_borrow_tres = mu_seed_below(seed, 8) == 0;
		l->n_lend_tres = mu_seed_below(seed, 8) == 0;
		put(arena, c, accounts[i], NULL)->limits = l;
	}
}
