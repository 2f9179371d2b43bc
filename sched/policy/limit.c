/* sched/policy/limit.c: the limits of associations and QOS.
 *
 * Of each limit the first that says something holds, in this order: partition's QOS, job's QOS (the other way
 * round with its flag OverPartQOS), the user's association, accounts upwards. But limits of a group of which
 * no QOS speaks hold at every level of the tree at once. Source: Slurm's page "Resource Limits", Hierarchy.
 */
#include "proto/base/compare.h"
#include "sched/policy/limit.h"
#include "sched/policy/account_rows.h"
#include "sched/policy/limit_reason.h"
#include "sched/policy/job_account.h"
#include "sched/state/account.h"
#include "sched/state/array.h"
#include "sched/state/demand.h"
#include "sched/state/digest.h"
#include "sched/state/fairshare.h"
#include "sched/state/het_lookup.h"
#include "sched/state/partition.h"
#include "sched/state/queue.h"
#include "sched/state/recovery.h"
#include "sched/state/precedence.h"
#include "sched/state/tally.h"

#define MINUTE_USEC (60 * SCH_USEC)

/* ---- limits ---- */

struct asked {
	const struct sch_state *st;
	const struct sch_demand *d;
	int64_t limit_sec; /* -1: none given, or unlimited */
	bool limit_given;
	const struct sch_extra *extra;
	const struct sch_qos *qos;   /* the job's own; NULL before its factors act */
	const struct sch_spot *v;    /* where it counts */
	uint32_t seen[SCH_LIMITS];   /* resources for which a limit of the job has been found: one bit each */
	const struct sch_spot *spot; /* where the limit lies that holds, */
	struct sch_cap cap;	     /* and which it is */
};

/* From now on Q is about a job of QOS that counts at V. */
static void ask_at(struct asked *q, const char *qos, const struct sch_spot *v)
{
	q->qos = sch__qos(q->st, qos);
	q->v = v;
}

static bool says(const struct sch_caps *caps, uint32_t limit, uint32_t tres)
{
	for (uint32_t i = 0; i < caps->count; i++)
		if (caps->v[i].limit == limit && caps->v[i].tres == tres)
			return true;
	return caps->plain[limit] >= 0;
}

const struct sch_qos *sch__overruling_qos(const struct sch_spot *spots, const struct sch_spot *s, uint32_t limit,
					  uint32_t tres)
{
	for (const struct sch_spot *k = spots; k < s; k++)
		if (k->kind == 'Q' && k->qos != s->qos && says(k->caps, limit, tres))
			return k->qos;
	return NULL;
}

static bool overruled(const struct asked *q, const struct sch_spot *s, uint32_t limit, uint32_t tres)
{
	return sch__overruling_qos(q->v, s, limit, tres) != NULL;
}

/* The Ith limit by resource of S, as it is for this job: LimitFactor stretches what associations may hold. */
static struct sch_cap cap_at(const struct asked *q, const struct sch_spot *s, uint32_t i)
{
	struct sch_cap c = s->caps->v[i];
	uint32_t factor = q->qos && s->kind == 'A' ? q->qos->row->limit_factor_milli : 0;
	if (factor && (c.limit == SCH_LIMIT_GRP_TRES || c.limit == SCH_LIMIT_MAX_TRES_JOB ||
		       c.limit == SCH_LIMIT_MAX_TRES_NODE)) {
		uint64_t count = mu_fixed_muldiv((uint64_t)c.count, factor, 1000);
		c.count = count < INT64_MAX ? (int64_t)count : INT64_MAX;
	}
	return c;
}

/* The limit that holds, noted for those who ask which. */
static uint32_t holds(struct asked *q, const struct sch_spot *s, uint32_t limit, uint32_t tres, int64_t count)
{
	q->spot = s;
	q->cap = (struct sch_cap){.limit = (uint8_t)limit, .tres = (uint8_t)tres, .count = count};
	return sch__limit_reason(q->st, s, limit, tres);
}

static bool first(struct asked *q, uint32_t limit, uint32_t tres)
{
	uint32_t bit = UINT32_C(1) << (tres == SCH_TRES_MAX ? 0 : tres);
	if (q->seen[limit] & bit)
		return false;
	q->seen[limit] |= bit;
	return true;
}

/* MaxWall holds back a job that names a longer limit, unless an operator has set that. */
static bool max_wall_applies(const struct sch_state *st, const struct sch_job *j)
{
	return j->limit_given && !(j->limit_granted && sch__since(st, SCH_LEVEL_UPDATE_CHECKS));
}

static int64_t seconds(const struct asked *q)
{
	return q->limit_sec < 0 ? SCH_UNLIMITED_SEC : q->limit_sec;
}

/* Limits of the job alone: it will never fit, whatever else runs. */
static uint32_t job_alone(struct asked *q, const struct sch_spot *s)
{
	int64_t wall = s->caps->plain[SCH_LIMIT_MAX_WALL];
	if (wall >= 0 && first(q, SCH_LIMIT_MAX_WALL, SCH_TRES_MAX) && q->limit_given && seconds(q) > wall)
		return holds(q, s, SCH_LIMIT_MAX_WALL, SCH_TRES_MAX, wall);
	for (uint32_t i = 0; i < s->caps->count; i++) {
		const struct sch_cap cap = cap_at(q, s, i), *c = &cap;
		bool over;
		if (c->limit == SCH_LIMIT_MAX_TRES_JOB)
			over = q->d->v[c->tres] > c->count;
		else if (c->limit == SCH_LIMIT_MAX_TRES_NODE)
			over = q->d->node[c->tres] > c->count;
		else if (c->limit == SCH_LIMIT_MIN_TRES_JOB)
			over = q->d->v[c->tres] < c->count;
		else if (c->limit == SCH_LIMIT_MAX_TRES_MINS_JOB)
			over = (__int128)q->d->v[c->tres] * seconds(q) > (__int128)c->count * 60;
		else
			continue;
		if (first(q, c->limit, c->tres) && over)
			return holds(q, s, c->limit, c->tres, c->count);
	}
	return REASON_None;
}

static int64_t held(const struct sch_spot *s, const struct sch_tally *more, uint32_t tres)
{
	return (s->tally && tres < s->tally->count ? s->tally->item[tres].used : 0) +
	       (more ? more->item[tres].used : 0);
}

/* What S would hold with the job. */
static int64_t held_with(const struct asked *q, const struct sch_spot *s, const struct sch_tally *more,
			 uint32_t tres)
{
	if (tres == SCH_TRES_NODE)
		return sch__nodes_with(q->extra, s, q->d);
	return held(s, more, tres) + q->d->v[tres];
}

static uint32_t running(const struct sch_spot *s, const struct sch_tally *more)
{
	return (s->tally ? s->tally->jobs : 0) + (more ? more->jobs : 0);
}

/* What runs in the group may still use, and the job with it, in seconds of the resource. */
static __int128 ahead(const struct asked *q, const struct sch_spot *s, const struct sch_tally *more,
		      uint32_t tres)
{
	int64_t now = q->st->cluster->limits_usec;
	__int128 own = (__int128)q->d->v[tres] * seconds(q);
	if (sch__qos_flag(q->qos, QOS_UsageFactorSafe) && q->qos->row->has_usage_factor_milli &&
	    (q->st->accounts.policy.safe || sch__since(q->st, SCH_LEVEL_ACCOUNTING)))
		own = mu_fixed_muldiv(own < UINT64_MAX ? (uint64_t)own : UINT64_MAX,
				      q->qos->row->usage_factor_milli, 1000);
	return own + sch__tally_ahead_with(s->tally, more, tres, now);
}

static bool over_minutes(const struct asked *q, const struct sch_spot *s, const struct sch_tally *more,
			 uint32_t tres, int64_t minutes)
{
	if (!s->usage || !q->d->v[tres])
		return false;
	__int128 sec = sch__spot_used_sec(q->st, s, tres, q->st->cluster->limits_usec);
	if (sec >= (__int128)minutes * 60)
		return true;
	return q->st->accounts.policy.safe && sec + ahead(q, s, more, tres) > (__int128)minutes * 60;
}

static bool cap_over(const struct asked *q, const struct sch_spot *s, const struct sch_tally *more,
		     const struct sch_cap *c)
{
	int64_t wanted = q->d->v[c->tres];
	switch (c->limit) {
	case SCH_LIMIT_GRP_TRES:
		return (s->kind == 'A' || s->kind == 'Q') && wanted &&
		       held_with(q, s, more, c->tres) > c->count;
	case SCH_LIMIT_MAX_TRES_USER:
		return s->kind == 'U' && wanted && held_with(q, s, more, c->tres) > c->count;
	case SCH_LIMIT_MAX_TRES_ACCOUNT:
		return s->kind == 'C' && wanted && held_with(q, s, more, c->tres) > c->count;
	case SCH_LIMIT_GRP_TRES_RUN_MINS:
		return (s->kind == 'A' || s->kind == 'Q') && wanted &&
		       ahead(q, s, more, c->tres) > (__int128)c->count * 60;
	case SCH_LIMIT_MAX_TRES_RUN_MINS_USER:
		return s->kind == 'U' && wanted && ahead(q, s, more, c->tres) > (__int128)c->count * 60;
	case SCH_LIMIT_MAX_TRES_RUN_MINS_ACCOUNT:
		return s->kind == 'C' && wanted && ahead(q, s, more, c->tres) > (__int128)c->count * 60;
	case SCH_LIMIT_GRP_TRES_MINS:
		return (s->kind == 'A' || s->kind == 'Q') && over_minutes(q, s, more, c->tres, c->count);
	default:
		return false;
	}
}

static uint32_t group_tres(struct asked *q, const struct sch_spot *s, const struct sch_tally *more)
{
	for (uint32_t i = 0; i < s->caps->count; i++) {
		struct sch_cap c = cap_at(q, s, i);
		if (cap_over(q, s, more, &c) && !overruled(q, s, c.limit, c.tres))
			return holds(q, s, c.limit, c.tres, c.count);
	}
	return REASON_None;
}

/* Of a group: each level must have room. */
static uint32_t group(struct asked *q, const struct sch_spot *s)
{
	static const struct {
		char kind;
		uint8_t limit;
	} counts[] = {{'A', SCH_LIMIT_GRP_JOBS},
		      {'Q', SCH_LIMIT_GRP_JOBS},
		      {'U', SCH_LIMIT_MAX_JOBS_USER},
		      {'C', SCH_LIMIT_MAX_JOBS_ACCOUNT}};
	const struct sch_tally *more = sch__extra_of(q->extra, s);
	for (size_t i = 0; i < sizeof(counts) / sizeof(counts[0]); i++) {
		int64_t cap = s->caps->plain[counts[i].limit];
		if (s->kind == counts[i].kind && cap >= 0 && running(s, more) >= cap &&
		    !overruled(q, s, counts[i].limit, SCH_TRES_MAX))
			return holds(q, s, counts[i].limit, SCH_TRES_MAX, cap);
	}
	int64_t wall = s->caps->plain[SCH_LIMIT_GRP_WALL];
	if (wall >= 0 && (s->kind == 'A' || s->kind == 'Q') &&
	    over_minutes(q, s, more, SCH_TRES_WALL, wall / 60) &&
	    !overruled(q, s, SCH_LIMIT_GRP_WALL, SCH_TRES_MAX))
		return holds(q, s, SCH_LIMIT_GRP_WALL, SCH_TRES_MAX, wall);
	return group_tres(q, s, more);
}

/* MaxJobs of a user's association: the nearest upwards that says so. */
static uint32_t own_jobs(struct asked *q, const struct sch_spot *v, uint32_t n)
{
	const struct sch_spot *leaf = NULL;
	for (uint32_t i = 0; i < n; i++) {
		if (v[i].kind != 'A')
			continue;
		leaf = leaf ? leaf : &v[i];
		int64_t cap = v[i].caps->plain[SCH_LIMIT_MAX_JOBS];
		if (cap < 0)
			continue;
		if (running(leaf, sch__extra_of(q->extra, leaf)) < cap ||
		    overruled(q, leaf, SCH_LIMIT_MAX_JOBS_USER, SCH_TRES_MAX))
			return REASON_None;
		return holds(q, leaf, SCH_LIMIT_MAX_JOBS, SCH_TRES_MAX, cap);
	}
	return REASON_None;
}

/* The first limit of V that holds. */
static uint32_t look(struct asked *q, const struct sch_spot *v, uint32_t n)
{
	uint32_t reason = REASON_None;
	for (uint32_t i = 0; i < n && !reason; i++)
		if (v[i].caps->any && v[i].kind != 'U' && v[i].kind != 'C')
			reason = job_alone(q, &v[i]);
	if (!reason)
		reason = own_jobs(q, v, n);
	for (uint32_t i = 0; i < n && !reason; i++)
		if (v[i].caps->any)
			reason = group(q, &v[i]);
	return reason;
}

uint32_t sch__limit_start(const struct sch_state *st, const struct sch_job *j, const struct sch_part *p,
			  const struct sch_demand *d, int64_t limit_sec, const struct sch_extra *extra)
{
	struct sch_spot v[SCH_SPOTS];
	struct asked q = {
	    .st = st, .d = d, .limit_sec = limit_sec, .limit_given = max_wall_applies(st, j), .extra = extra};
	if (!st->accounts.policy.limits)
		return REASON_None;
	uint32_t n = sch__limit_spots(st, j, p, v);
	ask_at(&q, sch__text(j->qos), v);
	return look(&q, v, n);
}

struct headrooms {
	struct sch_headroom *v;
	size_t count, max;
};

static void add_headroom(const struct asked *q, const struct sch_spot *s, struct sch_cap cap, struct headrooms *list)
{
	const struct sch_tally *more = sch__extra_of(q->extra, s);
	if (list->count == list->max || !s->tally || cap.count < 0)
		return;
	int64_t used = cap.tres == SCH_TRES_MAX ? running(s, more) : held_with(q, s, more, cap.tres);
	const char *user = s->kind == 'A' ? sch__assoc(q->st, s->id)->row->user : NULL;
	list->v[list->count++] = (struct sch_headroom){.tally = s->tally,
						       .tres = cap.tres,
						       .reason = sch__limit_reason(q->st, s, cap.limit, cap.tres),
						       .cap = cap.count,
						       .left = cap.count - used,
						       .of_assoc = s->kind == 'A',
						       .of_user = s->kind == 'U' || (user && *user)};
}

static void add_group_headrooms(const struct asked *q, const struct sch_spot *s, struct headrooms *list)
{
	uint8_t jobs = SCH_LIMIT_GRP_JOBS, resources = SCH_LIMIT_GRP_TRES;
	if (s->kind == 'U') {
		jobs = SCH_LIMIT_MAX_JOBS_USER;
		resources = SCH_LIMIT_MAX_TRES_USER;
	} else if (s->kind == 'C') {
		jobs = SCH_LIMIT_MAX_JOBS_ACCOUNT;
		resources = SCH_LIMIT_MAX_TRES_ACCOUNT;
	}
	if (s->caps->plain[jobs] >= 0 && !overruled(q, s, jobs, SCH_TRES_MAX))
		add_headroom(q, s, (struct sch_cap){jobs, SCH_TRES_MAX, s->caps->plain[jobs]}, list);
	for (uint32_t i = 0; i < s->caps->count; i++)
		if (s->caps->v[i].limit == resources && !overruled(q, s, resources, s->caps->v[i].tres))
			add_headroom(q, s, cap_at(q, s, i), list);
}

size_t sch__limit_headroom(const struct sch_state *st, const struct sch_job *j, const struct sch_part *p,
			   const struct sch_extra *extra, struct sch_headroom *ret, size_t max)
{
	static const struct sch_demand nothing;
	struct sch_spot v[SCH_SPOTS];
	struct asked q = {.st = st, .d = &nothing, .extra = extra};
	struct headrooms list = {ret, 0, max};
	const struct sch_spot *leaf = NULL;
	int64_t own_jobs = -1; /* MaxJobs: of the nearest association upwards that has it */
	uint32_t n = sch__limit_spots(st, j, p, v);
	ask_at(&q, sch__text(j->qos), v);
	for (const struct sch_spot *s = v; s < v + n; s++) {
		if (s->kind == 'A' && !leaf)
			leaf = s;
		if (s->kind == 'A' && own_jobs < 0)
			own_jobs = s->caps->plain[SCH_LIMIT_MAX_JOBS];
		if (s->caps->any)
			add_group_headrooms(&q, s, &list);
	}
	if (own_jobs >= 0 && !overruled(&q, leaf, SCH_LIMIT_MAX_JOBS_USER, SCH_TRES_MAX))
		add_headroom(&q, leaf, (struct sch_cap){SCH_LIMIT_MAX_JOBS, SCH_TRES_MAX, own_jobs}, &list);
	return list.count;
}

struct sch_node_limit sch__limit_per_node(const struct sch_state *st, const struct sch_job *j,
					  const struct sch_part *p)
{
	struct sch_node_limit limit = {0};
	if (!st->accounts.policy.limits || (j->ntasks < 2 && j->shape->job_gpus < 2))
		return limit;
	struct sch_spot v[SCH_SPOTS];
	struct asked q = {.st = st};
	char typed[SCH_TRES_NAME];
	sch__tres_gres(typed, "gpu", sch__text(j->shape->task_gpus ? j->shape->task_ask[0].type : j->shape->job_gpu_type));
	uint32_t n = sch__spots(st, j->assoc, sch__text(j->qos), p->row->conf->qos, NULL, NULL, v);
	ask_at(&q, sch__text(j->qos), v);
	for (uint32_t i = 0; i < n; i++)
		for (uint32_t k = 0; k < v[i].caps->count; k++) {
			struct sch_cap c = cap_at(&q, &v[i], k);
			if (c.limit != SCH_LIMIT_MAX_TRES_NODE || !first(&q, c.limit, c.tres))
				continue;
			const char *name = st->accounts.tres_name[c.tres];
			if (c.tres == SCH_TRES_CPU)
				limit.cpus = (uint64_t)c.count;
			else if (c.tres == SCH_TRES_MEM)
				limit.mem_mib = (uint64_t)c.count;
			else if ((sch__same(name, "gres/gpu") || sch__same(name, typed)) &&
				 (!limit.gpus || (uint64_t)c.count < limit.gpus))
				limit.gpus = (uint64_t)c.count;
		}
	return limit;
}

int64_t sch__limit_nodes(const struct sch_state *st, const struct sch_job *j, const struct sch_part *p,
			 const struct sch_extra *extra, struct mu_bits *ret)
{
	struct sch_spot v[SCH_SPOTS];
	struct sch_demand d;
	struct asked q = {
	    .st = st, .d = &d, .limit_sec = j->time_limit_sec, .limit_given = max_wall_applies(st, j), .extra = extra};
	uint32_t n = sch__limit_spots(st, j, p, v);
	sch__demand_waiting(st, j, p, &d);
	ask_at(&q, sch__text(j->qos), v);
	if (!look(&q, v, n) || q.cap.tres != SCH_TRES_NODE ||
	    d.v[SCH_TRES_NODE] > q.cap.count)
		return -1;
	sch__nodes_of(st, extra, q.spot, ret);
	int64_t left = q.cap.count - mu_bits_count(ret);
	return left < 0 ? -1 : left;
}

/* ---- whose age counts ---- */

/* How many more jobs of V may accrue age; INT64_MAX: no limit says. */
static int64_t accrue_room(const struct asked *q, uint32_t n)
{
	const struct sch_spot *leaf = NULL;
	int64_t room = INT64_MAX, own = -1;
	for (const struct sch_spot *s = q->v; s < q->v + n; s++) {
		uint32_t limit = s->kind == 'U'	  ? SCH_LIMIT_MAX_ACCRUE_USER
				 : s->kind == 'C' ? SCH_LIMIT_MAX_ACCRUE_ACCOUNT
						  : SCH_LIMIT_GRP_ACCRUE;
		int64_t cap = s->caps->plain[limit], left = cap - (s->tally ? s->tally->accruing : 0);
		if (cap >= 0 && left < room && !overruled(q, s, limit, SCH_TRES_MAX))
			room = left;
		if (s->kind == 'A' && own < 0) {
			leaf = leaf ? leaf : s;
			own = s->caps->plain[SCH_LIMIT_MAX_ACCRUE];
		}
	}
	if (own >= 0 && own - leaf->tally->accruing < room &&
	    !overruled(q, leaf, SCH_LIMIT_MAX_ACCRUE_USER, SCH_TRES_MAX))
		room = own - leaf->tally->accruing;
	return room;
}

static int64_t accrues_since(const struct sch_state *st, const struct sch_job *j)
{
	const struct sch_policy *policy = &st->accounts.policy;
	const struct sch_part *p = sch__first_part(st, j);
	struct sch_spot v[SCH_SPOTS];
	if (!policy->limits || policy->accrue_always || !p || !sch__ready(j))
		return 0;
	if (j->accrue_usec > 0)
		return j->accrue_usec;
	uint32_t n = sch__spots(st, j->assoc, sch__text(j->qos), p->row->conf->qos, sch__text(j->who->user),
				sch__text(j->account), v);
	int64_t room = accrue_room(&(struct asked){.st = st, .v = v}, n);
	if (room <= 0)
		return -1;
	return j->accrue_usec < 0 ? st->cluster->now_usec : room < INT64_MAX ? j->eligible_usec : 0;
}

void sch__limit_accrue(struct sch_state *st, struct sch_job *j)
{
	if (mu_job_state_ended(j->state))
		return;
	int64_t since = accrues_since(st, j);
	if (since == j->accrue_usec)
		return;
	sch__count_submit(st, j, -1);
	j->accrue_usec = since;
	sch__count_submit(st, j, 1);
	sch__touch(st, &j->rec);
}

bool sch__below_threshold(const struct sch_state *st, const struct sch_job *j)
{
	if (!sch__job_flag(st, j, QOS_EnforceUsageThreshold))
		return false;
	const struct sch_assoc *a = sch__assoc(st, j->assoc);
	uint64_t least_milli = sch__qos(st, sch__text(j->qos))->row->usage_threshold_milli;
	return a && a->row->fair < least_milli * MU_FIXED_ONE / 1000;
}

/* ---- minutes that run out under jobs ---- */

static bool spent_at(const struct asked *q, const struct sch_spot *s)
{
	for (uint32_t i = 0; i < s->caps->count; i++) {
		const struct sch_cap *c = &s->caps->v[i];
		if (c->limit == SCH_LIMIT_GRP_TRES_MINS && over_minutes(q, s, NULL, c->tres, c->count) &&
		    !overruled(q, s, c->limit, c->tres))
			return true;
	}
	return false;
}

/* Whether the jobs at S hold something of which it has no minutes left. */
static bool spends(const struct sch_state *st, struct sch_spot s)
{
	if (!s.tally->jobs || !s.caps->count)
		return false;
	struct sch_demand d = {0};
	for (uint32_t i = 0; i < s.tally->count; i++)
		d.v[i] = s.tally->item[i].used;
	return spent_at(&(struct asked){.st = st, .d = &d, .v = &s}, &s);
}

bool sch__limits_spent(const struct sch_state *st)
{
	const struct sch_accounts *c = &st->accounts;
	const uint8_t *key = NULL;
	size_t len = 0;
	bool any = false;
	if (!c->timed || c->policy.safe)
		return false;
	for (struct sch_assoc *a = mu_map_seek(&c->timed_assocs, NULL, 0, 0, &key, &len); a && !any;
	     a = mu_map_seek(&c->timed_assocs, key, len, 1, &key, &len))
		any = spends(st, sch__assoc_spot(a));
	for (struct sch_qos *q = mu_map_seek(&c->qos, NULL, 0, 0, &key, &len); q && !any;
	     q = mu_map_seek(&c->qos, key, len, 1, &key, &len))
		any = spends(st, sch__qos_spot(q));
	return any;
}

bool sch__limit_spent(const struct sch_state *st, const struct sch_job *j)
{
	struct sch_spot v[SCH_SPOTS];
	struct sch_demand d;
	struct asked q = {.st = st, .d = &d, .v = v};
	uint32_t n = sch__run_spots(st, j, v);
	sch__demand_running(st, j, &d);
	for (uint32_t i = 0; i < n; i++)
		if (spent_at(&q, &v[i]))
			return true;
	return false;
}

/* ---- for those who ask ---- */

static const char *limit_name(uint32_t limit)
{
	static const char *const names[SCH_LIMITS] = {
#define MU_LIMIT_PLAIN(id, field, owners, names, heading, width, kind, assoc_reason, qos_reason, ...) \
	[SCH_LIMIT_##id] = names,
#define MU_LIMIT_TRES(id, field, owners, names, heading, width, assoc_reason, qos_reason, ...) \
	[SCH_LIMIT_##id] = names,
#include "proto/value/limits.def"
	};
	return names[limit];
}

/* What of the limit is used, and what the job would add, in the limit's own unit. */
static void blame_numbers(const struct asked *q, const struct sch_spot *s, const struct sch_cap *c,
			  struct sch_blame *ret)
{
	uint32_t tres = c->tres == SCH_TRES_MAX ? SCH_TRES_WALL : c->tres;
	int64_t ahead_sec = sch__tally_ahead(s->tally, tres, q->st->cluster->limits_usec);
	ret->wanted = q->d->v[tres];
	ret->used = held_with(q, s, NULL, tres) - ret->wanted;
	switch (c->limit) {
	case SCH_LIMIT_GRP_JOBS:
	case SCH_LIMIT_MAX_JOBS:
	case SCH_LIMIT_MAX_JOBS_USER:
	case SCH_LIMIT_MAX_JOBS_ACCOUNT:
		ret->used = running(s, NULL);
		ret->wanted = 1;
		break;
	case SCH_LIMIT_MAX_WALL:
		ret->used = 0;
		ret->wanted = seconds(q);
		ret->seconds = true;
		break;
	case SCH_LIMIT_MAX_TRES_NODE:
		ret->wanted = q->d->node[tres];
		ret->used = 0;
		break;
	case SCH_LIMIT_MAX_TRES_JOB:
	case SCH_LIMIT_MIN_TRES_JOB:
		ret->used = 0;
		break;
	case SCH_LIMIT_MAX_TRES_MINS_JOB:
		ret->used = 0;
		ret->wanted = mu_fixed_muldiv((uint64_t)q->d->v[tres], (uint64_t)seconds(q), 60);
		break;
	case SCH_LIMIT_GRP_TRES_RUN_MINS:
	case SCH_LIMIT_MAX_TRES_RUN_MINS_USER:
	case SCH_LIMIT_MAX_TRES_RUN_MINS_ACCOUNT:
		ret->used = ahead_sec / 60;
		ret->wanted = mu_fixed_muldiv((uint64_t)q->d->v[tres], (uint64_t)seconds(q), 60);
		break;
	case SCH_LIMIT_GRP_TRES_MINS:
	case SCH_LIMIT_GRP_WALL:
		ret->used = (int64_t)sch__spot_used_sec(q->st, s, tres, q->st->cluster->limits_usec);
		if (q->st->accounts.policy.safe) /* A part of a minute may be what keeps the job from fitting. */
			ret->used += 59;
		ret->used /= 60;
		ret->wanted = mu_fixed_muldiv((uint64_t)q->d->v[tres], (uint64_t)seconds(q), 60);
		ret->limit = c->limit == SCH_LIMIT_GRP_WALL ? c->count / 60 : c->count;
		break;
	default:
		break;
	}
}

static void note_request(const struct sch_state *st, const struct sch_job *j, struct sch_extra *extra)
{
	const struct sch_part *p = j ? sch__first_part(st, j) : NULL;
	struct sch_demand d;
	if (!p)
		return;
	sch__demand_waiting(st, j, p, &d);
	sch__limit_note(st, j, p, &d, j->time_limit_sec, 1, extra);
}

/* What the other components of J's job would take, and what is set aside for jobs that resume. */
static void note_others(const struct sch_state *st, const struct sch_job *j, struct sch_extra *extra)
{
	for (uint32_t k = 0; k < j->het_count; k++)
		if (k != j->het_offset)
			note_request(st, sch__het_part(st, j, k), extra);
	for (const struct sch_job *m = sch__keeper_next(st, NULL); m; m = sch__keeper_next(st, m))
		if (!sch__het_same(m, j))
			note_request(st, m, extra);
}

/* True if the usage under Q's limit neither decays nor is reset. */
static bool usage_stays(const struct asked *q)
{
	int64_t from, until;
	sch__usage_period(q->st, &from, &until);
	return (q->spot->kind == 'Q' && sch__qos_flag(q->spot->qos, QOS_NoDecay)) ||
	       (!q->st->accounts.policy.half_life_usec && until <= q->st->cluster->now_usec);
}

static void describe_limit(struct asked q, uint32_t reason, struct sch_blame *ret)
{
	const struct sch_assoc *a = q.spot->kind == 'A' ? sch__assoc(q.st, q.spot->id) : NULL;
	uint32_t limit = q.cap.limit;
	*ret = (struct sch_blame){.kind = q.spot->kind, .id = q.spot->id, .reason = reason, .limit = q.cap.count};
	ret->owner = a ? a->row->account : q.spot->qos->row->name;
	ret->whose = a ? a->row->user : q.spot->name;
	ret->name = limit_name(limit);
	ret->tres = q.cap.tres == SCH_TRES_MAX ? NULL : q.st->accounts.tres_name[q.cap.tres];
	q.extra = NULL;
	blame_numbers(&q, q.spot, &q.cap, ret);
	ret->of_job = limit == SCH_LIMIT_MAX_WALL || limit == SCH_LIMIT_MAX_TRES_JOB || limit == SCH_LIMIT_MAX_TRES_NODE ||
		      limit == SCH_LIMIT_MIN_TRES_JOB || limit == SCH_LIMIT_MAX_TRES_MINS_JOB;
	bool budget = limit == SCH_LIMIT_GRP_TRES_MINS || limit == SCH_LIMIT_GRP_WALL;
	/* Without "safe", a job may start on the last minute of a budget. */
	int64_t needed = budget && !q.st->accounts.policy.safe ? 1 : ret->wanted;
	ret->never = ret->of_job || needed > ret->limit || (budget && usage_stays(&q) && ret->used + needed > ret->limit);
	if (!budget || !q.st->accounts.policy.safe)
		return;
	/* "safe" also counts what the running jobs may still use, and every second of this job. */
	uint32_t tres = q.cap.tres == SCH_TRES_MAX ? SCH_TRES_WALL : q.cap.tres;
	ret->set_aside = (sch__tally_ahead(q.spot->tally, tres, q.st->cluster->limits_usec) + 59) / 60;
	ret->used += ret->set_aside;
	if (q.d->v[tres] % 60 * (seconds(&q) % 60) % 60)
		ret->wanted++;
}

/* Gives S a copy of its limits in which CAP holds nobody back, but still overrides the limits behind it. */
static void lift_limit(struct sch_spot *s, struct sch_cap cap, struct mu_arena *arena)
{
	const int64_t lifted = cap.limit == SCH_LIMIT_MIN_TRES_JOB ? 0 : INT64_MAX >> 10;
	struct sch_caps *caps = mu_arena_dup(arena, s->caps, sizeof(*caps));
	if (caps->count)
		caps->v = mu_arena_dup(arena, caps->v, caps->count * sizeof(caps->v[0]));
	if (cap.tres == SCH_TRES_MAX)
		caps->plain[cap.limit] = lifted;
	for (uint32_t i = 0; i < caps->count; i++)
		if (caps->v[i].limit == cap.limit && caps->v[i].tres == cap.tres)
			caps->v[i].count = lifted;
	s->caps = caps;
}

size_t sch__limit_blame(const struct sch_state *st, const struct sch_job *j, const struct sch_part *p,
			const struct sch_demand *d, struct sch_blame *ret, size_t max)
{
	struct sch_spot v[SCH_SPOTS];
	struct mu_arena arena = {0};
	struct sch_extra extra = {.arena = &arena};
	size_t count = 0;
	if (!st->accounts.policy.limits)
		return 0;
	note_others(st, j, &extra);
	uint32_t n = sch__spots(st, j->assoc, sch__text(j->qos), p->row->conf->qos, sch__text(j->who->user),
				sch__text(j->account), v);
	while (count < max) {
		struct asked q = {.st = st, .d = d, .limit_sec = j->time_limit_sec, .limit_given = max_wall_applies(st, j), .extra = &extra};
		ask_at(&q, sch__text(j->qos), v);
		uint32_t reason = look(&q, v, n);
		if (!reason)
			break;
		describe_limit(q, reason, &ret[count++]);
		lift_limit(&v[q.spot - v], q.cap, &arena);
	}
	mu_map_clear(&extra.tally);
	mu_arena_free(&arena);
	return count;
}

bool sch__limit_counts(const struct sch_state *st, const struct sch_job *j, const struct sch_blame *b)
{
	uint32_t tres = b->tres ? sch__tres_known(st, b->tres) : SCH_TRES_MAX;
	struct sch_spot v[SCH_SPOTS];
	struct sch_demand held;

	sch__demand_running(st, j, &held);
	if (tres < SCH_TRES_MAX && !held.v[tres])
		return false;
	uint32_t n = sch__run_spots(st, j, v);
	for (uint32_t i = 0; i < n; i++)
		if (v[i].kind == b->kind && v[i].id == b->id &&
		    (v[i].kind == 'A' || v[i].kind == 'Q' || sch__same(v[i].name, b->whose)))
			return true;
	return false;
}

int64_t sch__limit_wall(const struct sch_state *st, uint32_t assoc, const char *qos, const struct sch_part *p)
{
	struct sch_spot v[SCH_SPOTS];
	if (!st->accounts.policy.limits)
		return -1;
	uint32_t n = sch__spots(st, assoc, qos, p->row->conf->qos, NULL, NULL, v);
	for (uint32_t i = 0; i < n; i++)
		if (v[i].caps->plain[SCH_LIMIT_MAX_WALL] >= 0)
			return v[i].caps->plain[SCH_LIMIT_MAX_WALL];
	return -1;
}

bool sch__below_reserve_priority(const struct sch_state *st, const struct sch_job *j, const struct sch_part *p)
{
	struct sch_spot v[SCH_SPOTS];
	uint32_t n = 0;
	if (st->accounts.policy.limits)
		n = sch__spots(st, j->assoc, sch__text(j->qos), p->row->conf->qos, NULL, NULL, v);
	for (uint32_t i = 0; i < n; i++)
		if (v[i].caps->plain[SCH_LIMIT_MIN_PRIORITY] >= 0)
			return sch__priority_in(st, j, p) < v[i].caps->plain[SCH_LIMIT_MIN_PRIORITY];
	return st->config.bf_min_priority && sch__priority_in(st, j, p) < st->config.bf_min_priority;
}

/* ---- time ---- */

static int64_t minute(int64_t usec)
{
	return usec - usec % MINUTE_USEC;
}

void sch__limits_time(struct sch_state *st, int64_t before_usec)
{
	if (st->accounts.timed && minute(before_usec) != minute(st->cluster->now_usec))
		sch__wake(st);
}

int64_t sch__limits_due(const struct sch_state *st)
{
	bool anybody = st->pending || (st->live_running && !st->accounts.policy.safe);
	return st->accounts.timed && anybody ? minute(st->cluster->now_usec) + MINUTE_USEC : 0;
}

/* ---- submission ---- */

static int64_t submitted(const struct sch_spot *s)
{
	return s->tally ? s->tally->submits - s->tally->leaving : 0;
}

/* MORE jobs: each task of an array counts. */
static uint32_t submits(const struct asked *q, uint32_t n, int64_t more)
{
	const struct sch_spot *leaf = NULL;
	bool own = false;
	for (const struct sch_spot *s = q->v; s < q->v + n; s++) {
		const int64_t *cap = s->caps->plain;
		uint32_t limit = s->kind == 'U'	  ? SCH_LIMIT_MAX_SUBMIT_USER
				 : s->kind == 'C' ? SCH_LIMIT_MAX_SUBMIT_ACCOUNT
						  : SCH_LIMIT_GRP_SUBMIT;
		if (cap[limit] >= 0 && submitted(s) + more > cap[limit] &&
		    !overruled(q, s, limit, SCH_TRES_MAX))
			return sch__limit_reason(q->st, s, limit, SCH_TRES_MAX);
		if (s->kind != 'A')
			continue;
		leaf = leaf ? leaf : s;
		if (own || cap[SCH_LIMIT_MAX_SUBMIT] < 0)
			continue;
		own = true;
		if (submitted(leaf) + more > cap[SCH_LIMIT_MAX_SUBMIT] &&
		    !overruled(q, leaf, SCH_LIMIT_MAX_SUBMIT_USER, SCH_TRES_MAX))
			return REASON_AssocMaxSubmitJobLimit;
	}
	return REASON_None;
}

/* More than a whole group may ever hold is no matter of waiting either. */
static uint32_t beyond_group(const struct asked *q, const struct sch_spot *s)
{
	struct sch_spot idle = *s;
	idle.tally = NULL;
	for (uint32_t i = 0; i < s->caps->count; i++) {
		struct sch_cap c = cap_at(q, s, i);
		if (cap_over(q, &idle, NULL, &c) && !overruled(q, s, c.limit, c.tres))
			return sch__limit_reason(q->st, s, c.limit, c.tres);
	}
	return REASON_None;
}

/* What DenyOnLimit refuses: the job could not run if there were no other. */
static uint32_t denied(struct asked *q, uint32_t n)
{
	uint32_t reason = REASON_None;
	bool deny = false;
	for (uint32_t i = 0; i < n; i++)
		deny = deny || sch__qos_flag(q->v[i].qos, QOS_DenyOnLimit);
	for (uint32_t i = 0; i < n && deny && !reason; i++)
		if (q->v[i].kind == 'A' || q->v[i].kind == 'Q')
			reason = job_alone(q, &q->v[i]);
	for (uint32_t i = 0; i < n && deny && !reason; i++)
		reason = beyond_group(q, &q->v[i]);
	return reason;
}

int sch__limit_submit(const struct sch_state *st, const Mu__JobSpec *spec, const struct sch_want *w,
		      const Mu__Author *a, struct mu_err *err)
{
	struct sch_spot v[SCH_SPOTS];
	struct sch_demand d;
	uint32_t reason = REASON_None;
	if (!st->accounts.policy.limits)
		return 0;
	sch__demand_spec(st, spec, w, SCH_DEMAND_REQUESTED, &d);
	for (uint32_t i = 0; i < w->part_count && !reason; i++) {
		struct asked q = {.st = st,
				  .d = &d,
				  .limit_sec = w->time_limit_sec,
				  .limit_given = spec->has_time_limit_sec};
		uint32_t n =
		    sch__spots(st, w->assoc, w->qos, w->part[i]->row->conf->qos, a->user, w->account, v);
		ask_at(&q, w->qos, v);
		reason = w->replaces ? REASON_None : submits(&q, n, w->tasks ? w->tasks : 1);
		reason = reason ? reason : denied(&q, n);
	}
	return reason
		   ? mu_fail(err, MU_EPOLICY, "%s: %s", mu_strerror(MU_EPOLICY), mu_job_reason_word(reason))
		   : 0;
}

bool sch__limit_may_join(const struct sch_state *st, const struct sch_job *j, const char *qos)
{
	struct sch_spot v[SCH_SPOTS];
	struct asked q = {.st = st};
	if (!st->accounts.policy.limits)
		return true;
	uint32_t n = sch__spots(st, 0, qos, NULL, sch__text(j->who->user), sch__text(j->account), v);
	ask_at(&q, qos, v);
	return submits(&q, n, sch__job_size(j)) == REASON_None;
}

static void cut_to(struct sch_want *w, int64_t limit_sec)
{
	if (limit_sec <= 0 || limit_sec > SCH_UNLIMITED_SEC ||
	    (w->time_limit_sec >= 0 && w->time_limit_sec <= limit_sec))
		return;
	w->time_limit_sec = limit_sec;
	w->limit_cut = true;
}

void sch__limit_time(const struct sch_state *st, const Mu__JobSpec *spec, struct sch_want *w)
{
	struct sch_spot v[SCH_SPOTS];
	struct sch_demand d;
	struct asked q = {.st = st};
	/* With a deadline or several partitions only the start knows how long it may be. */
	if (spec->has_time_limit_sec || spec->deadline_usec || w->part_count > 1 ||
	    !st->accounts.policy.limits)
		return;
	cut_to(w, sch__limit_wall(st, w->assoc, w->qos, w->part[0]));
	sch__demand_spec(st, spec, w, SCH_DEMAND_GRANTED, &d);
	uint32_t n = sch__spots(st, w->assoc, w->qos, w->part[0]->row->conf->qos, NULL, NULL, v);
	for (uint32_t i = 0; i < n; i++)
		for (uint32_t k = 0; k < v[i].caps->count; k++) {
			const struct sch_cap *c = &v[i].caps->v[k];
			if (c->limit == SCH_LIMIT_MAX_TRES_MINS_JOB && first(&q, c->limit, c->tres) &&
			    d.v[c->tres] > 0)
				cut_to(w, c->count / d.v[c->tres] * 60);
		}
}

uint32_t sch__access_lost(const struct sch_state *st, const struct sch_job *j, const struct sch_part *p)
{
	int rc = sch__part_admits(st, p, sch__text(j->account), sch__text(j->qos));
	if (rc)
		return rc == MU_EQOS ? REASON_QOSNotAllowed : REASON_AccountNotAllowed;
	const struct sch_assoc *a = st->accounts.policy.qos && j->qos && !j->qos_granted ? sch__assoc(st, j->assoc) : NULL;
	a = sch__qos_list_owner(st, a);
	return a && !mu_is_among(a->row->qos, a->row->n_qos, j->qos->text) ? REASON_InvalidQOS : REASON_None;
}

/* The QOS that A gives: its default, else the only one allowed, else normal. */
static const char *default_qos(const struct sch_assoc *a, const struct sch_assoc *allowed)
{
	for (; a; a = a->parent)
		if (a->row->default_qos)
			return a->row->default_qos;
	if (allowed && allowed->row->n_qos == 1)
		return allowed->row->qos[0];
	return "normal";
}

bool sch__want_flag(const struct sch_state *st, const struct sch_want *w, enum sch_qos_flag flag)
{
	return sch__qos_flag(sch__qos(st, w->qos), flag);
}

int sch__account_resolve(const struct sch_state *st, const Mu__JobSpec *spec, const Mu__Author *a,
			 struct sch_want *w, struct mu_err *err)
{
	const struct sch_policy *p = &st->accounts.policy;
	int rc = sch__job_account(st, a->user, spec->account, w, err);
	if (rc)
		return rc;
	const struct sch_assoc *assoc = sch__assoc(st, w->assoc), *allowed = sch__qos_list_owner(st, assoc);
	if (!spec->qos || !*spec->qos)
		w->qos = default_qos(assoc, allowed);
	else
		w->qos = sch__qos_name(st, spec->qos);
	if (strchr(w->qos, ',') && sch__since(st, SCH_LEVEL_QOS_CHOICE))
		return mu_fail(err, MU_EQOS, "%s: a running job has one QOS; choose one of %.200s",
			       mu_strerror(MU_EQOS), w->qos);
	if (spec->qos && *spec->qos && p->associations && !sch__qos(st, w->qos))
		return sch__refuse(err, MU_EQOS);
	if (p->qos && allowed && !w->qos_granted && !mu_is_among(allowed->row->qos, allowed->row->n_qos, w->qos))
		return sch__refuse(err, MU_EQOS);
	if (sch__want_flag(st, w, QOS_RequiresReservation) && !(spec->reservation && *spec->reservation))
		return mu_fail(err, MU_EQOS,
			       "%s: QOS %s is for jobs in a reservation; name one with --reservation",
			       mu_strerror(MU_EQOS), w->qos);
	return 0;
}
