/* sched/state/tally.c: what jobs hold, counted where limits look. All of it is derived from the rows of jobs. */
#include "proto/base/map_walk.h"
#include "proto/base/min_max.h"
#include "sched/state/account.h"
#include "sched/state/array.h"
#include "sched/state/demand.h"
#include "sched/state/digest.h"
#include "sched/state/fairshare.h"
#include "sched/state/licence.h"
#include "sched/record/intern.h"
#include "sched/state/recent_changes.h"
#include "sched/state/tally.h"
#include "sched/state/submit_groups.h"

#include <assert.h>

/* ---- where a job counts ---- */

struct sch_spot sch__assoc_spot(struct sch_assoc *a)
{
	return (struct sch_spot){.kind = 'A',
				 .id = a->row->id,
				 .tally = &a->tally,
				 .caps = &a->caps,
				 .usage = &a->usage,
				 .rec = &a->rec};
}

struct sch_spot sch__qos_spot(struct sch_qos *q)
{
	return (struct sch_spot){.kind = 'Q',
				 .id = q->row->id,
				 .tally = &q->tally,
				 .caps = &q->caps,
				 .usage = &q->usage,
				 .rec = &q->rec,
				 .qos = q};
}

/* A configuration may name it in another letter case, and before it exists. */
static struct sch_qos *partition_qos(const struct sch_state *st, const char *name)
{
	return name && *name ? sch__qos(st, sch__qos_name(st, name)) : NULL;
}

static uint32_t qos_spots(struct sch_qos *q, const char *user, const char *account, struct sch_spot *v)
{
	uint32_t n = 0;
	if (!q)
		return 0;
	v[n++] = sch__qos_spot(q);
	if (user)
		v[n++] = (struct sch_spot){.kind = 'U',
					   .id = q->row->id,
					   .name = user,
					   .tally = mu_map_get_str(&q->by_user, user),
					   .caps = &q->caps,
					   .qos = q};
	if (account)
		v[n++] = (struct sch_spot){.kind = 'C',
					   .id = q->row->id,
					   .name = account,
					   .tally = mu_map_get_str(&q->by_account, account),
					   .caps = &q->caps,
					   .qos = q};
	return n;
}

uint32_t sch__spots(const struct sch_state *st, uint32_t assoc, const char *qos, const char *part_qos,
		    const char *user, const char *account, struct sch_spot *v)
{
	struct sch_qos *own = sch__qos(st, qos), *part = partition_qos(st, part_qos);
	uint32_t n = 0;
	if (part == own)
		part = NULL;
	if (sch__qos_flag(own, QOS_OverPartQOS)) {
		n += qos_spots(own, user, account, v + n);
		n += qos_spots(part, user, account, v + n);
	} else {
		n += qos_spots(part, user, account, v + n);
		n += qos_spots(own, user, account, v + n);
	}
	for (struct sch_assoc *a = sch__assoc(st, assoc); a && n < SCH_SPOTS; a = a->parent)
		v[n++] = sch__assoc_spot(a);
	return n;
}

uint32_t sch__limit_spots(const struct sch_state *st, const struct sch_job *j, const struct sch_part *p, struct sch_spot *v)
{
	const struct sch_qos *own = sch__qos(st, sch__text(j->qos));
	const char *part_qos = p->row->conf->qos;

	if (!part_qos && !(own && own->caps.any) && sch__takes_shortcuts(st))
		return sch__spots(st, j->assoc, NULL, NULL, NULL, NULL, v);
	return sch__spots(st, j->assoc, sch__text(j->qos), part_qos, sch__text(j->who->user), sch__text(j->account), v);
}

static struct sch_tally *tally_of(struct sch_state *st, struct sch_spot *s)
{
	if (s->tally)
		return s->tally;
	s->tally = sch__alloc(st, sizeof(*s->tally));
	mu_map_put_str(s->kind == 'U' ? &s->qos->by_user : &s->qos->by_account, s->name, s->tally);
	return s->tally;
}

static void tally_drop(struct sch_state *st, struct sch_spot *s)
{
	struct sch_tally *t = s->tally;
	if (s->usage || t->jobs || t->submits)
		return;
	mu_map_del_str(s->kind == 'U' ? &s->qos->by_user : &s->qos->by_account, s->name);
	sch__free(st, t->item, t->count * sizeof(t->item[0]));
	sch__free(st, t, sizeof(*t));
}

static void add_submits(struct sch_state *st, struct sch_spot *v, uint32_t n, const struct sch_submit_group *jobs,
			int sign)
{
	for (uint32_t i = 0; i < n; i++) {
		struct sch_tally *t = tally_of(st, &v[i]);
		assert(sign > 0 || t->submits >= jobs->submits);
		t->submits += (uint32_t)sign * jobs->submits;
		if (jobs->leaving)
			t->leaving += (uint32_t)sign * jobs->submits;
		t->accruing += (uint32_t)sign * jobs->accruing;
		tally_drop(st, &v[i]);
	}
}

static struct sch_qos *qos_of_part(const struct sch_state *st, const char *name)
{
	const struct sch_part *p = sch__part(st, name);
	return p ? partition_qos(st, p->row->conf->qos) : NULL;
}

/* Beside its own QOS a job counts in that of each partition of the group, once in each. */
static void count_in_partition_qos(struct sch_state *st, const struct sch_submit_group *jobs, int sign)
{
	struct sch_spot v[SCH_SPOTS];
	struct sch_qos *qos[SCH_PARTS_PER_JOB];
	for (uint32_t i = 0; i < jobs->part_count; i++) {
		qos[i] = qos_of_part(st, jobs->part[i]);
		bool fresh = qos[i] && !sch__same(qos[i]->row->name, jobs->qos);
		for (uint32_t k = 0; k < i && fresh; k++)
			fresh = qos[i] != qos[k];
		if (fresh)
			add_submits(st, v, qos_spots(qos[i], jobs->user, jobs->account, v), jobs, sign);
	}
}

void sch__count_submit_group(struct sch_state *st, uint32_t assoc, const struct sch_submit_group *jobs, int sign)
{
	struct sch_spot v[SCH_SPOTS];
	sch__submit_groups_count(st, jobs, sign);
	add_submits(st, v, sch__spots(st, assoc, jobs->qos, NULL, jobs->user, jobs->account, v), jobs, sign);
	count_in_partition_qos(st, jobs, sign);
}

/* A completing job that is requeued counts like a pending one, with the request of its next run. */
static void count_next_run(struct sch_state *st, const struct sch_job *j, int sign)
{
	const struct sch_job *next = j->run->next ? j->run->next : j;
	struct sch_submit_group one;

	if (next == j && !j->requeue_after)
		return;
	sch__submit_group_of(next, &one);
	one.accruing = 0;
	one.leaving = !j->requeue_after;
	sch__count_submit_group(st, next->assoc, &one, sign);
}

void sch__count_submit(struct sch_state *st, const struct sch_job *j, int sign)
{
	bool has_started = sch__lives(j) || j->state == JOB_COMPLETING;
	struct sch_submit_group one;

	if (j->is_node_test)
		return;
	sch__submit_group_of(j, &one);
	if (has_started && sch__since(st, SCH_LEVEL_SUBMIT_COUNTS)) {
		one.part[0] = sch__text(j->partition);
		one.part_count = one.part[0] ? 1 : 0;
		one.leaving = j->state == JOB_COMPLETING;
	}
	sch__count_submit_group(st, j->assoc, &one, sign);
	if (one.leaving)
		count_next_run(st, j, sign);
}

void sch__recount_started(struct sch_state *st, int sign)
{
	const struct mu_map *started[] = {&st->living, &st->ending};

	for (size_t i = 0; i < sizeof started / sizeof *started; i++) {
		uint64_t id = 0;

		for (const struct sch_job *j; (j = mu_map_next_u64(started[i], id + 1, &id));) {
			sch__count_submit(st, j, sign);
			sch__lic_count(st, j, sign);
		}
	}
}

static int64_t end_sec(int64_t now_usec, int64_t limit_sec)
{
	return now_usec / SCH_USEC + (limit_sec < 0 ? SCH_UNLIMITED_SEC : limit_sec);
}

/* Amounts are thousandths; of memory the unit itself, which is large. */
static uint64_t rate(uint32_t tres, int64_t held, uint32_t factor_milli)
{
	return mu_fixed_muldiv((uint64_t)held, factor_milli, tres == SCH_TRES_MEM ? 1000 : 1);
}

static void add_run_time(const struct sch_state *st, struct sch_tally_item *item, int64_t held, uint32_t factor_milli,
			 int64_t end)
{
	__int128 weight = (__int128)held * (sch__since(st, SCH_LEVEL_ACCOUNTING) ? factor_milli : 1000);
	item->weight += weight;
	item->end += weight * end;
}

/* What of T moves with time. */
static void tally_pace(const struct sch_state *st, struct sch_tally *t, const struct sch_demand *d, uint32_t factor,
		       int64_t end, int sign)
{
	for (uint32_t i = 0; i < t->count; i++) {
		if (!d->v[i])
			continue;
		add_run_time(st, &t->item[i], sign * d->v[i], factor, end);
		if (sign > 0)
			t->item[i].rate += rate(i, d->v[i], factor);
		else
			t->item[i].rate -= rate(i, d->v[i], factor);
	}
}

/* The Ith node of D; NULL where that is not known. */
static const char *node_of(const struct sch_demand *d, int64_t i)
{
	if (d->rows)
		return d->rows[i]->node;
	return d->allocs ? d->allocs[i].name->text : NULL;
}

/* Adds SIGN to the count under KEY, of which 0 is no entry. True when the entry came or went. */
static bool bump(struct mu_map *map, const void *key, size_t len, int sign)
{
	intptr_t was = (intptr_t)mu_map_get(map, key, len);
	assert(was + sign >= 0);
	if (was + sign)
		mu_map_put(map, key, len, (void *)(was + sign));
	else
		mu_map_del(map, key, len);
	return !was || !(was + sign);
}

static void tally_add(struct sch_state *st, struct sch_tally *t, const struct sch_demand *d, uint32_t factor,
		      int64_t end, int sign)
{
	uint32_t count = st->accounts.tres_count;
	if (t->count < count) {
		t->item = sch__grow(st, t->item, t->count * sizeof(t->item[0]), count * sizeof(t->item[0]));
		t->count = count;
	}
	for (uint32_t i = 0; i < count; i++) {
		if (!d->v[i])
			continue;
		t->item[i].used += sign * d->v[i];
		assert(t->item[i].used >= 0);
	}
	for (int64_t i = 0; i < d->v[SCH_TRES_NODE]; i++)
		bump(&t->nodes, node_of(d, i), strlen(node_of(d, i)), sign);
	tally_pace(st, t, d, factor, end, sign);
	assert(sign > 0 || t->jobs > 0);
	t->jobs += (uint32_t)sign;
}

static uint32_t usage_factor_milli(const struct sch_qos *q)
{
	return q && q->row->has_usage_factor_milli ? q->row->usage_factor_milli : 1000;
}

/* What the start fixes: it must be the same when the job leaves. */
static void fix(struct sch_state *st, struct sch_job *j)
{
	const struct sch_part *p = sch__part(st, sch__text(j->partition));
	struct sch_demand d;
	sch__demand_allocs(st, j, p, j->run->alloc, j->run->alloc_count, &d);
	j->run->billing = (uint64_t)d.v[SCH_TRES_BILLING];
	j->run->usage_factor_milli = usage_factor_milli(sch__qos(st, sch__text(j->qos)));
	sch__str_set(st, &j->run->part_qos, p ? p->row->conf->qos : NULL);
}

uint32_t sch__run_spots(const struct sch_state *st, const struct sch_job *j, struct sch_spot *v)
{
	return sch__spots(st, j->assoc, sch__text(j->qos), sch__text(j->run->part_qos),
			  sch__text(j->who->user), sch__text(j->account), v);
}

/* Usage where J counts is brought up to now, before the pace of it changes. */
static void settle(struct sch_state *st, const struct sch_job *j)
{
	struct sch_spot v[SCH_SPOTS];
	uint32_t n = st->loading ? 0 : sch__run_spots(st, j, v);
	for (uint32_t i = 0; i < n; i++) {
		if (!v[i].usage)
			continue;
		sch__usage_settle(st, v[i].usage, v[i].tally, !sch__qos_flag(v[i].qos, QOS_NoDecay));
		sch__touch(st, v[i].rec);
	}
}

static void add_running(struct sch_state *st, const struct sch_job *j, int sign)
{
	struct sch_spot v[SCH_SPOTS];
	struct sch_demand d;
	uint32_t n = sch__run_spots(st, j, v);
	sch__demand_running(st, j, &d);
	for (uint32_t i = 0; i < n; i++) {
		tally_add(st, tally_of(st, &v[i]), &d, j->run->usage_factor_milli,
			  end_sec(sch__run_since(j), j->time_limit_sec), sign);
		tally_drop(st, &v[i]);
	}
}

static void add_pause(struct sch_state *st, const struct sch_job *j, int sign)
{
	struct sch_spot v[SCH_SPOTS];
	struct sch_demand d;
	uint32_t n = sch__run_spots(st, j, v);
	sch__demand_running(st, j, &d);
	for (uint32_t i = 0; i < n; i++) {
		struct sch_tally *t = v[i].tally;
		assert(t);
		tally_pace(st, t, &d, j->run->usage_factor_milli, end_sec(sch__run_since(j), j->time_limit_sec),
			   -sign);
	}
}

void sch__count_running(struct sch_state *st, struct sch_job *j, int sign)
{
	assert(j->tallied == (sign < 0));
	j->tallied = sign > 0;
	if (sign > 0)
		sch__demand_know(st, j);
	if (sign > 0 && !st->loading)
		fix(st, j);
	settle(st, j);
	add_running(st, j, sign);
	if (sign < 0 && !st->loading && st->accounts.policy.limits)
		sch__wake_for_job(st, j); /* Limits let go at the end, before any node does. */
}

void sch__count_pause(struct sch_state *st, struct sch_job *j, int sign)
{
	assert(j->tallied);
	settle(st, j);
	add_pause(st, j, sign);
}

static void correct_usage(struct sch_state *st, const struct sch_spot *s, const struct sch_tally *pace,
			  int64_t from_usec, int64_t to_usec, int sign)
{
	uint64_t since_from[SCH_TRES_MAX], since_to[SCH_TRES_MAX];
	bool decays = !sch__qos_flag(s->qos, QOS_NoDecay);
	int64_t now = st->cluster->now_usec;
	struct sch_usage *u = s->usage;

	sch__usage_at(st, &(struct sch_usage){.usec = from_usec}, pace, decays, now, since_from, pace->count);
	sch__usage_at(st, &(struct sch_usage){.usec = to_usec}, pace, decays, now, since_to, pace->count);
	if (u->count < pace->count) {
		u->amount = sch__grow(st, u->amount, u->count * sizeof(uint64_t), pace->count * sizeof(uint64_t));
		u->count = pace->count;
	}
	for (uint32_t i = 0; i < pace->count; i++) {
		uint64_t amount = since_from[i] - MU_MIN(since_from[i], since_to[i]);

		if (sign > 0)
			u->amount[i] = mu_fixed_add(u->amount[i], amount);
		else /* An administrator may have cleared the usage since. */
			u->amount[i] -= MU_MIN(u->amount[i], amount);
	}
}

void sch__count_span(struct sch_state *st, const struct sch_job *j, int64_t from_usec, int64_t to_usec, int sign)
{
	struct sch_tally_item item[SCH_TRES_MAX] = {0};
	struct sch_spot v[SCH_SPOTS];
	struct sch_demand d;

	if (from_usec / SCH_USEC >= to_usec / SCH_USEC || !sch__since(st, SCH_LEVEL_USAGE_FOLLOWS_RECORD) || j->is_node_test)
		return;
	sch__demand_know(st, j);
	sch__demand_running(st, j, &d);
	struct sch_tally pace = {.item = item, .count = st->accounts.tres_count};
	uint32_t n = sch__run_spots(st, j, v);

	tally_pace(st, &pace, &d, j->run->usage_factor_milli, 0, 1);
	settle(st, j);
	for (uint32_t i = 0; i < n; i++)
		if (v[i].usage)
			correct_usage(st, &v[i], &pace, from_usec, to_usec, sign);
	if (sign < 0 && st->accounts.timed)
		sch__wake(st);
}

uint64_t sch__spot_used_sec(const struct sch_state *st, const struct sch_spot *s, uint32_t tres, int64_t now_usec)
{
	static const struct sch_tally idle;
	const struct sch_tally *tally = s->tally ? s->tally : &idle;
	uint64_t amount[SCH_TRES_MAX];

	sch__usage_at(st, s->usage, tally, !sch__qos_flag(s->qos, QOS_NoDecay), now_usec, amount, tres + 1);
	return tres == SCH_TRES_MEM ? amount[tres] : amount[tres] / 1000;
}

static void recount_running(struct sch_state *st, const struct sch_job *j, int sign)
{
	if (j->state == JOB_SUSPENDED && sign < 0)
		add_pause(st, j, sign);
	if (j->tallied)
		add_running(st, j, sign);
	if (j->state == JOB_SUSPENDED && sign > 0)
		add_pause(st, j, sign);
}

void sch__recount_running(struct sch_state *st, int sign)
{
	uint64_t id = 0;
	for (const struct sch_job *j; (j = mu_map_next_u64(&st->living, id + 1, &id));)
		recount_running(st, j, sign);
}

void sch__recount_partition_qos(struct sch_state *st, int sign)
{
	struct sch_submit_group_walk walk = {0};
	struct sch_submit_group jobs;
	while (sch__submit_groups_next(st, &walk, &jobs))
		count_in_partition_qos(st, &jobs, sign);
}

static bool may_mean(const char *name, const char *qos)
{
	return name && strcasecmp(name, qos) == 0;
}

void sch__recount_qos(struct sch_state *st, const char *qos, int sign)
{
	struct sch_spot v[SCH_SPOTS];
	struct sch_submit_group_walk walk = {0};
	struct sch_submit_group jobs;
	struct mu_map_walk living;
	uint64_t id = 0;
	bool of_partition = false;
	for (uint32_t i = 0; i < st->part_count; i++)
		of_partition = of_partition || may_mean(st->part[i]->row->conf->qos, qos);
	while (sch__submit_groups_next(st, &walk, &jobs)) {
		if (may_mean(jobs.qos, qos))
			add_submits(st, v, qos_spots(sch__qos(st, jobs.qos), jobs.user, jobs.account, v), &jobs, sign);
		if (of_partition)
			count_in_partition_qos(st, &jobs, sign);
	}
	mu_map_walk_from_u64(&living, &st->living, 0);
	for (const struct sch_job *j; (j = mu_map_walk_next_u64(&living, &id));)
		if (may_mean(sch__text(j->qos), qos) || may_mean(sch__text(j->run->part_qos), qos))
			recount_running(st, j, sign);
}

static __int128 signed_ahead(const struct sch_tally *t, uint32_t tres, int64_t now_usec)
{
	if (!t || tres >= t->count)
		return 0;
	return (t->item[tres].end - t->item[tres].weight * (now_usec / SCH_USEC)) / 1000;
}

int64_t sch__tally_ahead(const struct sch_tally *t, uint32_t tres, int64_t now_usec)
{
	__int128 ahead = signed_ahead(t, tres, now_usec);
	return ahead < 0 ? 0 : ahead > INT64_MAX ? INT64_MAX : (int64_t)ahead;
}

__int128 sch__tally_ahead_with(const struct sch_tally *t, const struct sch_tally *more, uint32_t tres, int64_t now_usec)
{
	__int128 sum = sch__tally_ahead(t, tres, now_usec) + signed_ahead(more, tres, now_usec);
	return sum < 0 ? 0 : sum;
}

/* ---- what a pass has given ---- */

static size_t extra_key(const struct sch_spot *s, uint8_t key[SCH_KEY_MAX])
{
	size_t len = s->name ? strlen(s->name) : 0;
	len = len < SCH_KEY_MAX - 5 ? len : SCH_KEY_MAX - 5;
	key[0] = (uint8_t)s->kind;
	mu_put_be32(key + 1, s->id);
	if (len)
		memcpy(key + 5, s->name, len);
	return 5 + len;
}

const struct sch_tally *sch__extra_of(const struct sch_extra *extra, const struct sch_spot *s)
{
	uint8_t key[SCH_KEY_MAX];
	if (!extra || !extra->tally.count)
		return NULL;
	size_t len = extra_key(s, key);
	return mu_map_get(&extra->tally, key, len);
}

/* The nodes of a pass's tally lie beside it in the pass's map. */
static size_t node_key(const struct sch_tally *more, const char *node, uint8_t key[SCH_KEY_MAX])
{
	return extra_key(&(struct sch_spot){.kind = 'N', .id = more->serial, .name = node}, key);
}

static intptr_t jobs_on(const struct sch_spot *s, const char *node)
{
	return s->tally ? (intptr_t)mu_map_get(&s->tally->nodes, node, strlen(node)) : 0;
}

int64_t sch__nodes_with(const struct sch_extra *extra, const struct sch_spot *s, const struct sch_demand *d)
{
	const struct sch_tally *more = sch__extra_of(extra, s);
	int64_t sum = (int64_t)(s->tally ? s->tally->nodes.count : 0) + (more ? (int32_t)more->new_nodes : 0) +
		      d->v[SCH_TRES_NODE];
	uint8_t key[SCH_KEY_MAX];
	for (int64_t i = 0; i < d->v[SCH_TRES_NODE] && node_of(d, i); i++) {
		intptr_t added = more ? (intptr_t)mu_map_get(&extra->tally, key, node_key(more, node_of(d, i), key)) : 0;
		if (jobs_on(s, node_of(d, i)) + added > 0)
			sum--;
	}
	return sum;
}

/* Sets the nodes whose names follow the SKIP bytes of PREFIX in keys of MAP. */
static void named_in(const struct sch_state *st, const struct mu_map *map, const uint8_t *prefix, size_t skip,
		     struct mu_bits *ret)
{
	const uint8_t *key = prefix;
	size_t len = skip;
	while (mu_map_seek(map, key, len, 1, &key, &len) && memcmp(key, prefix, skip) == 0) {
		const struct sch_node *n = mu_map_get(&st->node_by_name, key + skip, len - skip);
		if (n)
			mu_bits_set(ret, n->rank);
	}
}

void sch__nodes_of(const struct sch_state *st, const struct sch_extra *extra, const struct sch_spot *s,
		   struct mu_bits *ret)
{
	const struct sch_tally *more = sch__extra_of(extra, s);
	uint8_t prefix[SCH_KEY_MAX] = {0};
	if (s->tally)
		named_in(st, &s->tally->nodes, prefix, 0, ret);
	if (more)
		named_in(st, &extra->tally, prefix, node_key(more, NULL, prefix), ret);
}

/* True if the group gains or loses NODE. A trial that takes running jobs out makes the count in EXTRA negative. */
static bool note_node(struct sch_extra *extra, struct sch_tally *more, const struct sch_spot *s, const char *node, int sign)
{
	uint8_t key[SCH_KEY_MAX];
	size_t len = node_key(more, node, key);
	intptr_t added = (intptr_t)mu_map_del(&extra->tally, key, len), before = jobs_on(s, node) + added;
	if (added + sign)
		mu_map_put(&extra->tally, key, len, (void *)(added + sign));
	return (before > 0) != (before + sign > 0);
}

static bool limits_nodes(const struct sch_caps *caps)
{
	for (uint32_t i = 0; i < caps->count; i++)
		if (caps->v[i].tres == SCH_TRES_NODE)
			return true;
	return false;
}

static void note_nodes(struct sch_extra *extra, struct sch_tally *more, const struct sch_spot *s,
		       const struct sch_demand *d, int sign)
{
	if (!limits_nodes(s->caps))
		return;
	for (int64_t i = 0; i < d->v[SCH_TRES_NODE]; i++) {
		const char *node = node_of(d, i);
		if (!node || note_node(extra, more, s, node, sign))
			more->new_nodes += (uint32_t)sign;
	}
}

void sch__limit_note(const struct sch_state *st, const struct sch_job *j, const struct sch_part *p,
		     const struct sch_demand *d, int64_t limit_sec, int sign, struct sch_extra *extra)
{
	struct sch_spot v[SCH_SPOTS];
	uint8_t key[SCH_KEY_MAX];
	if (!st->accounts.policy.limits)
		return;
	const struct sch_qos *own = sch__qos(st, sch__text(j->qos));
	uint32_t n = sch__spots(st, j->assoc, own && own->caps.any ? sch__text(j->qos) : NULL, p->row->conf->qos,
				sch__text(j->who->user), sch__text(j->account), v);
	int64_t end = end_sec(st->cluster->now_usec, limit_sec);
	uint32_t factor = usage_factor_milli(own);
	for (uint32_t i = 0; i < n; i++) {
		/* Only limits read these tallies. The job's own association inherits MaxJobs. */
		if (!v[i].caps->any && !(v[i].kind == 'A' && v[i].id == j->assoc))
			continue;
		size_t len = extra_key(&v[i], key);
		struct sch_tally *t = mu_map_get(&extra->tally, key, len);
		if (!t) {
			t = mu_arena_alloc(extra->arena, sizeof(*t));
			memset(t, 0, sizeof(*t));
			t->serial = extra->tallies++;
			t->count = SCH_TRES_MAX;
			t->item = mu_arena_alloc(extra->arena, SCH_TRES_MAX * sizeof(t->item[0]));
			memset(t->item, 0, SCH_TRES_MAX * sizeof(t->item[0]));
			mu_map_put(&extra->tally, key, len, t);
		}
		t->jobs += (uint32_t)sign;
		note_nodes(extra, t, &v[i], d, sign);
		for (uint32_t k = 0; k < st->accounts.tres_count; k++) {
			t->item[k].used += sign * d->v[k];
			add_run_time(st, &t->item[k], sign * d->v[k], factor, end);
		}
	}
}
