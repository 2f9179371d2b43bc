/* sched/state/fairshare.c: what was used, and who is owed most. Usage is folded lazily: an amount stands for a
 * moment, and what it is later follows from what runs (the tally's rates), the half-life and the reset
 * period, in integers. So nothing walks the tree because time went by: amounts move when something starts or
 * stops below them, or when the rules change. Factors are those of the fair tree: at each level siblings are
 * ordered by shares over usage, and users get their rank in the walk. */
#include "sched/record/state.h"

#include <assert.h>
#include <stdlib.h>

#include "proto/config/conf.h"
#include "sched/record/numbered.h"
#include "sched/state/account.h"
#include "sched/state/cluster.h"
#include "sched/state/digest.h"
#include "sched/state/fairshare.h"

/* ---- the configuration ---- */

static void tres_weights(struct sch_state *st, const char *text)
{
	struct sch_policy *p = &st->accounts.policy;
	memset(p->tres_weight, 0, sizeof(p->tres_weight));
	p->weight[SCH_W_TRES] = 0;
	while (text && *text) {
		char name[128];
		size_t n = strcspn(text, ","), k = strcspn(text, "=,");
		if (k < n && k < sizeof(name)) {
			for (size_t i = 0; i < k; i++)
				name[i] = (char)(text[i] >= 'A' && text[i] <= 'Z' ? text[i] + 32 : text[i]);
			name[k] = 0;
			uint32_t tres = sch__tres(st, name);
			if (tres < SCH_TRES_MAX)
				p->tres_weight[tres] = strtoull(text + k + 1, NULL, 10);
			p->weight[SCH_W_TRES] = 1;
		}
		text += n + (text[n] == ',');
	}
}

static void read_weights(struct sch_state *st, const Mu__Config *c)
{
	static const struct {
		enum sch_weight w;
		enum mu_conf_key key;
	} keys[] = {{SCH_W_AGE, MU_KEY_PriorityWeightAge},	     {SCH_W_ASSOC, MU_KEY_PriorityWeightAssoc},
		    {SCH_W_FAIR, MU_KEY_PriorityWeightFairshare}, {SCH_W_SIZE, MU_KEY_PriorityWeightJobSize},
		    {SCH_W_PART, MU_KEY_PriorityWeightPartition}, {SCH_W_QOS, MU_KEY_PriorityWeightQOS}};
	for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
		st->accounts.policy.weight[keys[i].w] = mu_conf_number(c, keys[i].key);
	tres_weights(st, mu_conf_stored(c, MU_KEY_PriorityWeightTRES));
}

static void add_node(struct sch_state *st, uint64_t *total, const struct sch_node *n, uint64_t by)
{
	total[SCH_TRES_CPU] += by * n->row->cpus;
	total[SCH_TRES_BILLING] += by * n->row->cpus;
	total[SCH_TRES_MEM] += by * n->row->real_memory_mib;
	for (size_t g = 0; g < n->row->n_gres; g++) {
		char name[SCH_TRES_NAME];
		sch__tres_gres(name, n->row->gres[g]->name, NULL);
		uint32_t tres = sch__tres(st, name);
		if (tres < SCH_TRES_MAX)
			total[tres] += by * n->row->gres[g]->count;
	}
}

void sch__policy_node(struct sch_state *st, const struct sch_node *n, int sign)
{
	_Static_assert(sizeof(st->part[0]->total) == sizeof(st->accounts.policy.total), "one total for each TRES");
	add_node(st, st->accounts.policy.total, n, (uint64_t)(int64_t)sign);
	for (uint32_t i = 0; i < st->part_count && st->accounts.policy.weight[SCH_W_TRES]; i++)
		if (mu_bits_test(&st->part[i]->nodes, n->rank))
			add_node(st, st->part[i]->total, n, (uint64_t)(int64_t)sign);
}

uint64_t sch__partition_factor(const struct sch_state *st, const struct sch_part *part)
{
	const struct sch_policy *p = &st->accounts.policy;
	uint64_t value = part && part->row->conf->has_priority_job_factor ? part->row->conf->priority_job_factor : 1;
	return p->no_normal_part ? value * MU_FIXED_ONE : mu_fixed_ratio(value, p->part_max);
}

uint64_t sch__weigh(uint64_t weight, uint64_t factor)
{
	return (uint64_t)(((unsigned __int128)weight * factor + (MU_FIXED_ONE >> 1)) >> 32);
}

static void read_account_maxima(struct sch_state *st)
{
	struct sch_policy *p = &st->accounts.policy;
	const uint8_t *key = NULL;
	size_t len = 0;
	p->qos_max = 0;
	p->flags = false;
	for (struct sch_qos *q = mu_map_seek(&st->accounts.qos, NULL, 0, 0, &key, &len); q;
	     q = mu_map_seek(&st->accounts.qos, key, len, 1, &key, &len)) {
		p->qos_max = q->row->priority > p->qos_max ? q->row->priority : p->qos_max;
		p->flags = p->flags || q->row->n_flag;
	}
	p->assoc_max = sch__assoc_priority_max(st);
}

/* Largest values and totals, by which factors are normalised. */
static void read_maxima(struct sch_state *st)
{
	struct sch_policy *p = &st->accounts.policy;
	p->part_max = 0;
	for (uint32_t i = 0; i < st->part_count; i++) {
		const Mu__PartitionConf *c = st->part[i]->row->conf;
		uint32_t f = c->has_priority_job_factor ? c->priority_job_factor : 1;
		p->part_max = f > p->part_max ? f : p->part_max;
		memset(st->part[i]->total, 0, sizeof(st->part[i]->total));
		st->part[i]->total[SCH_TRES_NODE] = mu_bits_count(&st->part[i]->nodes);
	}
	read_account_maxima(st);
	memset(p->total, 0, sizeof(p->total));
	p->total[SCH_TRES_NODE] = st->node_count;
	for (uint32_t i = 0; i < st->node_count; i++)
		sch__policy_node(st, st->node[i], 1);
}

/* Only those licences are counted that the site names: there may be many more than there are numbers. */
static void read_licences(struct sch_state *st, const char *text)
{
	struct sch_policy *p = &st->accounts.policy;
	p->licences = 0;
	for (size_t n; *text; text += n + (text[n] == ',')) {
		char name[SCH_TRES_NAME] = "";
		n = strcspn(text, ",");
		if (n >= sizeof(name) || strncmp(text, SCH_TRES_LICENCE, strlen(SCH_TRES_LICENCE)) != 0)
			continue;
		memcpy(name, text, n);
		const struct sch_lic *lic = mu_map_get_str(&st->lics, name + strlen(SCH_TRES_LICENCE));
		uint32_t tres = sch__tres(st, name);
		if (tres == SCH_TRES_MAX)
			continue;
		p->licences |= UINT32_C(1) << tres;
		p->total[tres] = lic ? lic->total : 0;
	}
}

void sch__policy(struct sch_state *st)
{
	static const char *const resets[] = {"NONE", "DAILY", "WEEKLY", "MONTHLY", "QUARTERLY", "YEARLY"};
	const Mu__Config *c = sch__conf(st);
	struct sch_policy *p = &st->accounts.policy;
	bool all = mu_conf_AccountingStorageEnforce_all(c);
	sch__tres(st, "cpu");
	p->safe = all || mu_conf_AccountingStorageEnforce_safe(c);
	p->limits = p->safe || mu_conf_AccountingStorageEnforce_limits(c);
	p->qos = all || mu_conf_AccountingStorageEnforce_qos(c);
	p->associations =
	    p->limits || p->qos || mu_conf_AccountingStorageEnforce_associations(c) || mu_conf_AccountingStorageEnforce_wckeys(c);
	p->wckeys = all || mu_conf_AccountingStorageEnforce_wckeys(c);
	p->track_wckeys = p->wckeys || mu_conf_TrackWCKey(c);
	p->multifactor = c->priority_type && strcmp(c->priority_type, "priority/multifactor") == 0;
	p->favor_small = mu_conf_PriorityFavorSmall(c);
	p->accrue_always = mu_conf_PriorityFlags_ACCRUE_ALWAYS(c);
	p->small_relative = mu_conf_PriorityFlags_SMALL_RELATIVE_TO_TIME(c);
	p->no_normal_part = mu_conf_PriorityFlags_NO_NORMAL_ALL(c) || mu_conf_PriorityFlags_NO_NORMAL_PART(c);
	p->no_normal_qos = mu_conf_PriorityFlags_NO_NORMAL_ALL(c) || mu_conf_PriorityFlags_NO_NORMAL_QOS(c);
	p->no_normal_assoc = mu_conf_PriorityFlags_NO_NORMAL_ALL(c) || mu_conf_PriorityFlags_NO_NORMAL_ASSOC(c);
	p->max_age_usec = mu_conf_PriorityMaxAge(c) * SCH_USEC;
	p->half_life_usec = mu_conf_PriorityDecayHalfLife(c) * SCH_USEC;
	p->calc_usec = mu_conf_PriorityCalcPeriod(c) * SCH_USEC;
	const char *reset = mu_conf_PriorityUsageResetPeriod(c);
	p->reset = SCH_RESET_NONE;
	for (size_t i = 0; i < sizeof(resets) / sizeof(resets[0]); i++)
		if (strcasecmp(reset, resets[i]) == 0)
			p->reset = i;
	read_weights(st, c);
	p->responsive = (mu_conf_is_current(c) || st->tries_policy) &&
			mu_list_has(mu_conf_MusterSchedulerPolicy(c), "responsive");
	if (p->responsive && !p->multifactor) { /* Its term is then the only factor. */
		memset(p->weight, 0, sizeof(p->weight));
		memset(p->tres_weight, 0, sizeof(p->tres_weight));
		p->multifactor = true;
	}
	read_maxima(st);
	p->no_normal_tres = mu_conf_PriorityFlags_NO_NORMAL_ALL(c) || mu_conf_PriorityFlags_NO_NORMAL_TRES(c);
	p->bill = mu_billing_mode(c);
	read_licences(st, mu_conf_AccountingStorageTRES(c));
	sch__limits_timed(st);
}

void sch__policy_follow_accounts(struct sch_state *st)
{
	read_account_maxima(st);
	read_licences(st, mu_conf_AccountingStorageTRES(sch__conf(st)));
	sch__limits_timed(st);
}

/* ---- usage ---- */

/* Year and month (from 0) of a day since 1970. */
static void civil(int64_t day, int64_t *ret_year, int64_t *ret_month, int64_t *ret_day)
{
	int64_t z = day + 719468, era = z / 146097, doe = z - era * 146097;
	int64_t yoe = (doe - doe / 1460 + doe / 36524 - doe / 146096) / 365;
	int64_t doy = doe - (365 * yoe + yoe / 4 - yoe / 100), mp = (5 * doy + 2) / 153;
	*ret_day = doy - (153 * mp + 2) / 5;
	*ret_month = mp < 10 ? mp + 2 : mp - 10;
	*ret_year = yoe + era * 400 + (*ret_month < 2);
}

static int64_t day_of(int64_t year, int64_t month)
{
	int64_t y = year - (month < 2), era = y / 400, yoe = y - era * 400,
		mp = month < 2 ? month + 10 : month - 2;
	int64_t doy = (153 * mp + 2) / 5, doe = yoe * 365 + yoe / 4 - yoe / 100 + doy;
	return era * 146097 + doe - 719468;
}

/* When the period that holds NOW began, in UTC; 0: there are no periods. */
static int64_t period_start(const struct sch_policy *p, int64_t now)
{
	int64_t day = now / (86400 * SCH_USEC), year, month, in_month;
	civil(day, &year, &month, &in_month);
	switch (p->reset) {
	case SCH_RESET_NONE:
		return 0;
	case SCH_RESET_DAILY:
		break;
	case SCH_RESET_WEEKLY:
		day -= (day + 4) % 7; /* Day 0 was a Thursday; weeks begin on Sunday. */
		break;
	case SCH_RESET_MONTHLY:
		day = day_of(year, month);
		break;
	case SCH_RESET_QUARTERLY:
		day = day_of(year, month - month % 3);
		break;
	case SCH_RESET_YEARLY:
		day = day_of(year, 0);
		break;
	}
	return day * 86400 * SCH_USEC;
}

void sch__usage_period(const struct sch_state *st, int64_t *ret_from_usec, int64_t *ret_until_usec)
{
	const struct sch_policy *p = &st->accounts.policy;
	*ret_from_usec = *ret_until_usec = period_start(p, st->cluster->now_usec);
	while (*ret_from_usec && period_start(p, *ret_until_usec) == *ret_from_usec) /* A year at most. */
		*ret_until_usec += 86400 * SCH_USEC;
}

/* What the items FIRST..END - 1 come to at NOW. */
static void usage_at(const struct sch_state *st, const struct sch_usage *u, const struct sch_tally *t,
		     bool decays, int64_t now, uint64_t *ret, uint32_t first, uint32_t end)
{
	const struct sch_policy *p = &st->accounts.policy;
	uint64_t half = decays ? (uint64_t)p->half_life_usec : 0;
	/* Jobs whose records show the same times have used the same. */
	int64_t grain = sch__since(st, SCH_LEVEL_PRIORITIES) ? SCH_USEC : 1;
	now -= now % grain;
	int64_t from = u->usec ? u->usec - u->usec % grain : now, start = decays && p->reset != SCH_RESET_NONE ? period_start(p, now) : 0;
	bool fresh = start > from;
	uint64_t span = now > (fresh ? start : from) ? (uint64_t)(now - (fresh ? start : from)) : 0;
	uint64_t left = mu_fixed_left(span, half), counted = mu_fixed_decayed_span(span, half, left);
	for (uint32_t i = first; i < end; i++) {
		uint64_t old = i < u->count && !fresh ? u->amount[i] : 0;
		uint64_t rate = i < t->count ? t->item[i].rate : 0;
		if (half)
			old = mu_fixed_scale(old, left);
		ret[i - first] =
		    mu_fixed_add(old, rate ? mu_fixed_muldiv(rate, counted, (uint64_t)SCH_USEC) : 0);
	}
}

void sch__usage_at(const struct sch_state *st, const struct sch_usage *u, const struct sch_tally *t,
		   bool decays, int64_t now, uint64_t *ret, uint32_t count)
{
	usage_at(st, u, t, decays, now, ret, 0, count);
}

void sch__usage_settle(struct sch_state *st, struct sch_usage *u, const struct sch_tally *t, bool decays)
{
	int64_t now = st->cluster->now_usec;
	uint32_t count = u->count > t->count ? u->count : t->count;
	uint64_t amount[SCH_TRES_MAX];
	if (st->loading)
		return;
	assert(count <= SCH_TRES_MAX);
	sch__usage_at(st, u, t, decays, now, amount, count);
	u->usec = now;
	if (count > u->count) {
		u->amount = sch__grow(st, u->amount, u->count * sizeof(uint64_t), count * sizeof(uint64_t));
		u->count = count;
	}
	if (count)
		memcpy(u->amount, amount, count * sizeof(amount[0]));
}

bool sch__qos_flag(const struct sch_qos *q, enum sch_qos_flag flag)
{
	static const char *const words[] = {
#define MU_QOS_FLAG(name) #name,
#include "proto/value/qosflags.def"
	};
	for (size_t i = 0; q && i < q->row->n_flag; i++)
		if (strcasecmp(q->row->flag[i], words[flag]) == 0)
			return true;
	return false;
}

bool sch__job_flag(const struct sch_state *st, const struct sch_job *j, enum sch_qos_flag flag)
{
	return st->accounts.policy.flags && sch__qos_flag(sch__qos(st, sch__text(j->qos)), flag);
}

void sch__usage_settle_all(struct sch_state *st)
{
	const uint8_t *key = NULL;
	size_t len = 0;
	for (uint32_t i = 0; i < st->accounts.tree_count; i++) {
		struct sch_assoc *a = st->accounts.tree[i];
		sch__usage_settle(st, &a->usage, &a->tally, true);
		sch__touch(st, &a->rec);
	}
	for (struct sch_qos *q = mu_map_seek(&st->accounts.qos, NULL, 0, 0, &key, &len); q;
	     q = mu_map_seek(&st->accounts.qos, key, len, 1, &key, &len)) {
		sch__usage_settle(st, &q->usage, &q->tally, !sch__qos_flag(q, QOS_NoDecay));
		sch__touch(st, &q->rec);
	}
}

/* ---- the fair tree ---- */

struct fair {
	struct sch_assoc *a;
	uint64_t usage, level; /* level: shares over usage, in 2^-16 */
	bool none;	       /* no shares, here or above */
};

static uint64_t usage_of(const struct sch_state *st, const struct sch_assoc *a)
{
	uint64_t billing;
	usage_at(st, &a->usage, &a->tally, true, st->cluster->now_usec, &billing, SCH_TRES_BILLING,
		 SCH_TRES_BILLING + 1);
	return billing;
}

static uint32_t shares_of(const struct sch_assoc *a)
{
	if (!a->row->has_shares)
		return 1;
	return a->row->shares;
}

/* S / U of A among its siblings: (shares / their sum) / (usage / theirs), UINT64_MAX without usage. */
static uint64_t level_of(uint64_t shares, uint64_t all_shares, uint64_t usage, uint64_t all_usage)
{
	if (!shares)
		return 0;
	if (!usage)
		return UINT64_MAX;
	uint64_t s = mu_fixed_muldiv(shares, MU_FIXED_ONE, all_shares), u = mu_fixed_ratio(usage, all_usage);
	if (!u)
		return UINT64_MAX - 1;
	uint64_t level = mu_fixed_muldiv(s, 65536, u);
	return level < UINT64_MAX - 1 ? level : UINT64_MAX - 1;
}

static int by_level(const void *x, const void *y)
{
	const struct fair *a = x, *b = y;
	if (a->level != b->level)
		return a->level > b->level ? -1 : 1;
	return a->a->row->id < b->a->row->id ? -1 : a->a->row->id > b->a->row->id;
}

static bool is_user(const struct sch_assoc *a)
{
	return a->row->user && *a->row->user;
}

/* An account with Fairshare=parent is no level of the tree: its children stand beside its siblings. */
static bool is_dissolved(const struct sch_state *st, const struct sch_assoc *a)
{
	return shares_of(a) == SCH_SHARES_PARENT && a->parent && !is_user(a);
}

/* Those that share what PARENT has; returns how many. RET may be NULL. As deep as the tree at most. */
static size_t sharers(const struct sch_state *st, const struct sch_assoc *parent, struct fair *ret)
{
	size_t n = 0;
	for (uint32_t i = 0; i < parent->child_count; i++) {
		struct sch_assoc *c = parent->child[i];
		if (is_dissolved(st, c)) {
			n += sharers(st, c, ret ? ret + n : NULL);
			continue;
		}
		if (ret)
			ret[n] = (struct fair){.a = c, .usage = usage_of(st, c)};
		n++;
	}
	return n;
}

static void sum_up(const struct fair *v, size_t n, uint64_t *ret_shares, uint64_t *ret_usage)
{
	*ret_shares = *ret_usage = 0;
	for (size_t i = 0; i < n; i++) {
		*ret_usage = mu_fixed_add(*ret_usage, v[i].usage);
		*ret_shares += shares_of(v[i].a) == SCH_SHARES_PARENT ? 0 : shares_of(v[i].a);
	}
}

/* Children of one parent, with their levels. */
static size_t children(const struct sch_state *st, const struct sch_assoc *parent, bool none, uint64_t above,
		       struct fair *ret)
{
	uint64_t shares, usage;
	size_t n = sharers(st, parent, ret);
	sum_up(ret, n, &shares, &usage);
	for (size_t i = 0; i < n; i++) {
		uint32_t own = shares_of(ret[i].a);
		ret[i].level = own == SCH_SHARES_PARENT ? above : level_of(own, shares, ret[i].usage, usage);
		ret[i].none = none || own == 0;
	}
	return n;
}

struct sums {
	uint64_t shares, usage;
};

static const struct sums *sums_below(const struct sch_state *st, const struct sch_assoc *parent,
				     struct sch_sibling_sums *cache)
{
	struct sums *sums = mu_map_get_u64(&cache->by_parent, parent->row->id);
	if (sums)
		return sums;
	struct fair *v = mu_arena_alloc(&cache->arena, sharers(st, parent, NULL) * sizeof(*v));
	sums = mu_arena_alloc(&cache->arena, sizeof(*sums));
	sum_up(v, sharers(st, parent, v), &sums->shares, &sums->usage);
	mu_map_put_u64(&cache->by_parent, parent->row->id, sums);
	return sums;
}

void sch__sibling_sums_done(struct sch_sibling_sums *cache)
{
	mu_map_clear(&cache->by_parent);
	mu_arena_free(&cache->arena);
}

struct sch_standing sch__standing(const struct sch_state *st, const struct sch_assoc *a,
				  struct sch_sibling_sums *cache)
{
	while (a->parent && shares_of(a) == SCH_SHARES_PARENT)
		a = a->parent;
	const struct sch_assoc *parent = a->parent;
	if (!parent)
		return (struct sch_standing){MU_FIXED_ONE, MU_FIXED_ONE, UINT64_MAX};
	while (is_dissolved(st, parent))
		parent = parent->parent;
	const struct sums *all = sums_below(st, parent, cache);
	uint64_t own = usage_of(st, a);
	return (struct sch_standing){mu_fixed_ratio(shares_of(a), all->shares), mu_fixed_ratio(own, all->usage),
				     level_of(shares_of(a), all->shares, own, all->usage)};
}

static void set_fair(struct sch_state *st, struct sch_assoc *a, uint64_t fair)
{
	if (a->row->fair == fair)
		return;
	SCH_SET(a->row, fair, fair);
	if (!sch__numbered_row(st, SCH_ROW_FAIR_SHARE, 0))
		sch__touch(st, &a->rec);
}

struct ranks {
	uint64_t users, seen, rank; /* rank: of the last level */
};

/* Users of LIST[0..N), which are sorted, get their ranks; accounts of one level are taken together. */
static void rank_level(struct sch_state *st, struct fair *list, size_t n, struct ranks *r)
{
	for (size_t i = 0; i < n;) {
		size_t end = i, below = 0;
		while (end < n && list[end].level == list[i].level)
			end++;
		uint64_t rank = r->users - r->seen; /* Equal ones share it. */
		for (size_t k = i; k < end; k++) {
			below += sharers(st, list[k].a, NULL);
			if (!is_user(list[k].a))
				continue;
			set_fair(st, list[k].a, list[k].none ? 0 : mu_fixed_ratio(rank, r->users));
			r->seen++;
		}
		struct fair *next = sch__alloc(st, (below + 1) * sizeof(*next));
		size_t count = 0;
		for (size_t k = i; k < end; k++)
			if (!is_user(list[k].a))
				count += children(st, list[k].a, list[k].none, list[k].level, next + count);
		if (count > 1)
			qsort(next, count, sizeof(*next), by_level);
		rank_level(st, next, count, r);
		sch__free(st, next, (below + 1) * sizeof(*next));
		i = end;
	}
}

/* One user who moves, comes or goes changes the factors of most others. So a large tree keeps them in one row, and
 * computes them once for all changes of a few seconds. */
enum { SMALL_TREE_MAX = 500, FAIR_DELAY_SEC = 5 };

static bool is_large_tree(const struct sch_state *st)
{
	return st->accounts.tree_count > SMALL_TREE_MAX && sch__since(st, SCH_LEVEL_FAIR_SHARE_ROW);
}

static void store_factors(struct sch_state *st)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const struct mu_map *assocs = &st->accounts.assoc;
	bool is_first = !sch__numbered_row(st, SCH_ROW_FAIR_SHARE, 0);
	Mu__FairShareRow row = MU__FAIR_SHARE_ROW__INIT;
	const uint8_t *key = NULL;
	size_t len = 0;
	row.assoc = mu_arena_reserve(&arena, assocs->count * sizeof(row.assoc[0]));
	row.fair = mu_arena_reserve(&arena, assocs->count * sizeof(row.fair[0]));
	for (struct sch_assoc *a = mu_map_seek(assocs, NULL, 0, 0, &key, &len); a;
	     a = mu_map_seek(assocs, key, len, 1, &key, &len)) {
		if (!a->row->fair)
			continue;
		row.assoc[row.n_assoc++] = a->row->id;
		row.fair[row.n_fair++] = a->row->fair;
		if (is_first)
			sch__touch(st, &a->rec); /* Its row loses the factor. */
	}
	sch__touch(st, sch__numbered_store(st, SCH_ROW_FAIR_SHARE, 0, &row.base));
}

void sch__fair_load(struct sch_state *st)
{
	const Mu__FairShareRow *row = sch__numbered_row(st, SCH_ROW_FAIR_SHARE, 0);
	for (size_t i = 0; row && i < row->n_assoc && i < row->n_fair; i++) {
		struct sch_assoc *a = sch__assoc(st, row->assoc[i]);
		if (a)
			SCH_SET(a->row, fair, row->fair[i]);
	}
}

void sch__fair(struct sch_state *st)
{
	struct sch_accounts *c = &st->accounts;
	struct ranks r = {0};
	if (!c->tree_count)
		return;
	for (uint32_t i = 0; i < c->tree_count; i++)
		r.users += is_user(c->tree[i]);
	struct fair root = {.a = c->tree[0], .level = UINT64_MAX};
	rank_level(st, &root, 1, &r);
	if (is_large_tree(st) || sch__numbered_row(st, SCH_ROW_FAIR_SHARE, 0))
		store_factors(st);
	SCH_SET(st->cluster, fair_due_usec, 0);
}

void sch__fair_soon(struct sch_state *st)
{
	if (!is_large_tree(st))
		sch__fair(st);
	else if (!st->cluster->fair_due_usec)
		SCH_SET(st->cluster, fair_due_usec, st->cluster->now_usec + FAIR_DELAY_SEC * SCH_USEC);
}

void sch__fair_tick(struct sch_state *st)
{
	if (!st->cluster->fair_due_usec || st->cluster->fair_due_usec > st->cluster->now_usec)
		return;
	sch__fair(st);
	if (st->accounts.policy.flags)
		sch__wake(st); /* A UsageThreshold may let go. */
}

bool sch__caps_are_timed(const struct sch_caps *c)
{
	bool yes = c->plain[SCH_LIMIT_GRP_WALL] >= 0;
	for (uint32_t i = 0; i < c->count; i++)
		yes = yes || c->v[i].limit == SCH_LIMIT_GRP_TRES_MINS ||
		      c->v[i].limit == SCH_LIMIT_GRP_TRES_RUN_MINS ||
		      c->v[i].limit == SCH_LIMIT_MAX_TRES_RUN_MINS_USER ||
		      c->v[i].limit == SCH_LIMIT_MAX_TRES_RUN_MINS_ACCOUNT;
	return yes;
}

void sch__limits_timed(struct sch_state *st)
{
	const uint8_t *key = NULL;
	size_t len = 0;
	bool timed = st->accounts.timed_assocs.count > 0;
	for (const struct sch_qos *q = mu_map_seek(&st->accounts.qos, NULL, 0, 0, &key, &len); q;
	     q = mu_map_seek(&st->accounts.qos, key, len, 1, &key, &len))
		timed = timed || sch__caps_are_timed(&q->caps);
	st->accounts.timed = timed && st->accounts.policy.limits;
}
