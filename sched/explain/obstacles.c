/* sched/explain/obstacles.c: see obstacles.h. The obstacles that concern nodes are in node_obstacles.c. */
#include "sched/explain/obstacles.h"

#include "sched/backfill/limit_line.h"
#include "sched/backfill/preview.h"
#include "sched/backfill/setup.h"
#include "sched/job/depend.h"
#include "sched/explain/dependency.h"
#include "sched/explain/node_obstacles.h"
#include "sched/explain/quotas.h"
#include "sched/policy/limit.h"
#include "sched/policy/qos_choice.h"
#include "sched/record/intern.h"
#include "sched/state/account.h"
#include "sched/state/array.h"
#include "sched/state/demand.h"
#include "sched/state/depend_int.h"
#include "sched/state/fairshare.h"
#include "sched/state/het_lookup.h"
#include "sched/state/part_limits.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"

enum { DEPENDENCIES_MAX = 32, LIMITS_MAX = 32, ROOT_STEPS_MAX = 100000, STEPS_PER_RUNNING_JOB = 4 };

#define KIND(name) MU__OBSTACLE_KIND__OBSTACLE_##name

/* ---- limits ---- */

/* NULL if TRES, which may be NULL, is no type of GPU. */
static const char *gpu_type_of(const char *tres)
{
	static const char prefix[] = "gres/gpu:";

	return tres && strncmp(tres, prefix, strlen(prefix)) == 0 ? tres + strlen(prefix) : NULL;
}

/* What the values of B count; NULL for time, memory and billing, which are printed in other ways. */
static char *unit_of(const struct sch_blame *b, struct mu_arena *arena)
{
	static const char *const units[][2] = {{"cpu", "CPU"}, {"node", "node"}, {"gres/gpu", "GPU"}};
	const char *suffix = strstr(b->name, "Mins") ? "-minute" : "";

	if (!b->tres || !*b->tres)
		return strstr(b->name, "Jobs") ? mu_arena_strdup(arena, "job") : NULL;
	for (size_t i = 0; i < sizeof(units) / sizeof(units[0]); i++)
		if (strcmp(b->tres, units[i][0]) == 0)
			return mu_arena_printf(arena, "%s%s", units[i][1], suffix);
	if (gpu_type_of(b->tres))
		return mu_arena_printf(arena, "%s GPU%s", gpu_type_of(b->tres), suffix);
	return *suffix ? mu_arena_printf(arena, "%s%s", b->tres, suffix) : NULL;
}

/* B is a limit of J in PART. */
static Mu__WaitLimit *describe_limit(const struct sch_obstacles *o, const struct sch_job *j,
				     const struct sch_part *part, const struct sch_blame *b)
{
	Mu__WaitLimit *l = mu_arena_alloc(o->arena, sizeof(*l));

	mu__wait_limit__init(l);
	l->name = mu_arena_printf(o->arena, "%.*s", (int)strcspn(b->name, " "), b->name);
	l->owner_kind = sch__describe_text(b->kind == 'A' ? "association" : "QOS", o->arena);
	l->owner = sch__describe_text(b->owner, o->arena);
	l->whose = sch__describe_text(b->whose, o->arena);
	l->tres = sch__describe_text(b->tres, o->arena);
	l->unit = unit_of(b, o->arena);
	l->has_limit = l->has_used = l->has_wanted = 1;
	l->limit = b->limit;
	l->used = b->used;
	l->wanted = b->wanted;
	SCH_SET(l, set_aside, b->set_aside);
	SCH_SET(l, of_job, b->of_job);
	SCH_SET(l, seconds, b->seconds);
	if (b->kind == 'A' || !sch__same(b->owner, part->row->conf->qos) ||
	    sch__same(b->owner, sch__text(j->qos)))
		return l;
	l->partition = sch__describe_text(part->row->conf->name, o->arena);
	if (!sch__job_flag(o->st, j, QOS_OverPartQOS))
		l->overridden_qos = sch__describe_text(sch__text(j->qos), o->arena);
	return l;
}

/* Finds the limit for which the pending job J waits. False if its reason is no limit. */
static bool find_awaited_limit(const struct sch_state *st, const struct sch_job *j, struct sch_blame *ret)
{
	const struct sch_part *part = sch__first_part(st, j);
	struct sch_blame blame[LIMITS_MAX];
	struct sch_demand demand;

	if (!part || j->state != JOB_PENDING)
		return false;
	sch__demand_waiting(st, j, part, &demand);
	size_t count = sch__limit_blame(st, j, part, &demand, blame, LIMITS_MAX);

	for (size_t i = 0; i < count; i++)
		if (blame[i].reason == j->reason) {
			*ret = blame[i];
			return true;
		}
	return false;
}

/* When enough of HOLDERS (by ID) have ended to leave room for the job under B; 0: unknown. */
static int64_t limit_lifted_at(const struct sch_obstacles *o, const struct sch_blame *b,
			       const struct mu_map *holders)
{
	struct sch_job **sorted = sch__by_release_time(holders, o->arena);
	uint32_t tres = b->tres ? sch__tres_known(o->st, b->tres) : SCH_TRES_MAX;
	int64_t lacking = b->used + b->wanted - b->limit;

	if (b->seconds || strstr(b->name, "Mins") || strstr(b->name, "Wall"))
		return 0;
	for (size_t i = 0; i < holders->count; i++) {
		struct sch_demand held;

		sch__demand_running(o->st, sorted[i], &held);
		lacking -= tres < SCH_TRES_MAX ? held.v[tres] : 1;
		if (lacking <= 0)
			return sch__release_time(sorted[i], o->st->cluster->now_usec);
	}
	return 0;
}

/* ---- of the job as a whole ---- */

static void add_hold(struct sch_obstacles *o)
{
	const struct sch_job *j = o->job;
	bool special =
	    j->reason == REASON_launch_failed_requeued_held || j->reason == REASON_ReservationDeleted;
	uint32_t reason = j->held_by_admin ? REASON_JobHeldAdmin : REASON_JobHeldUser;

	if (special && !j->reason_of)
		reason = j->reason;
	if (!j->priority)
		sch__obstacle_add(o, KIND(HOLD), reason, false);
}

static Mu__WaitItem *describe_dependency(struct sch_obstacles *o, const struct mu_depend *item,
					 const struct sch_job *parent, bool never)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	Mu__WaitItem *row = mu_arena_alloc(o->arena, sizeof(*row));

	mu__wait_item__init(row);
	mu_depend_print(item, &text);
	row->item = sch__describe_text((const char *)text.data, o->arena);
	SCH_SET(row, job, item->job);
	row->has_state = parent && item->job;
	row->state = parent ? parent->state : 0;
	SCH_SET(row, never, never);
	return row;
}

/* When the running job PARENT meets ITEM at the latest; 0: unknown. */
static int64_t dependency_met_at(const struct sch_state *st, const struct mu_depend *item,
				 const struct sch_job *parent)
{
	const struct sch_array *array = sch__array(st, item->job);

	if (item->kind == MU_DEPEND_SINGLETON)
		return 0;
	if (item->kind != MU_DEPEND_AFTER)
		return sch__release_time(parent, st->cluster->now_usec);
	int64_t start_usec = array && !item->has_task ? array->last_start_usec : parent->start_usec;

	return start_usec + (int64_t)item->minutes * 60 * SCH_USEC;
}

static void name_parent(const struct sch_obstacles *o, const struct mu_depend *item,
			struct sch_job_task parent, Mu__Obstacle *row)
{
	struct sch_job_list list = {0};

	if (!parent.job->array && parent.job->id == item->job)
		return;
	sch__job_list_append(&list, parent.job, o->arena);
	list.job[0] = sch__describe_task(parent, o->arena);
	sch__obstacle_set_jobs(row, list);
	SCH_SET(row, whole_array, parent.job->array && !parent.has_task && item->kind != MU_DEPEND_SINGLETON);
}

static void add_dependencies(struct sch_obstacles *o)
{
	const struct sch_job *j = o->job;
	enum sch_depend verdict = sch__depend(j);
	struct mu_depends d;
	unsigned named = 0;
	int64_t steps_left = ROOT_STEPS_MAX;

	if (verdict == SCH_DEPEND_MET)
		return;
	sch__depend_items_of(j, o->arena, &d);
	for (size_t i = 0; i < d.count && i < sch__rare(j)->depend_count && named < 2 * DEPENDENCIES_MAX;
	     i++) {
		bool failed = sch__rare(j)->depend[i] == NEVER, never = failed && verdict == SCH_DEPEND_NEVER;

		if (sch__rare(j)->depend[i] == DONE || (named >= DEPENDENCIES_MAX && !never))
			continue;
		Mu__Obstacle *row = sch__obstacle_add(
		    o, KIND(DEPENDENCY), never ? REASON_DependencyNeverSatisfied : REASON_Dependency, never);
		struct sch_job_task parent = sch__awaited_job(o->st, sch__job_task(j, o->task), &d.item[i]);

		row->item = describe_dependency(o, &d.item[i], parent.job, failed);
		SCH_SET(row, alternative, j->depend_any && d.count > 1);
		if (parent.job)
			name_parent(o, &d.item[i], parent, row);
		if (row->n_job && d.item[i].kind == MU_DEPEND_SINGLETON)
			sch__describe_namesakes(o->st, j, &steps_left, o->arena, row);
		if (parent.job && parent.job->state == JOB_PENDING && !failed) {
			bool stuck = sch__describe_root(o->st, parent, &steps_left, o->arena, row);

			SCH_SET(row, never, stuck && !row->alternative);
		}
		if (parent.job && parent.job->state == JOB_RUNNING && !failed) {
			SCH_SET(row, lifted_usec, dependency_met_at(o->st, &d.item[i], parent.job));
			if (d.item[i].kind == MU_DEPEND_AFTER)
				SCH_SET(row, until_usec, row->lifted_usec);
		}
		named++;
	}
	*o->steps_left -= ROOT_STEPS_MAX - steps_left;
}

static void add_begin_time(struct sch_obstacles *o)
{
	const struct sch_job *j = o->job;
	/* While a dependency is open, the eligible time does not show the begin time. */
	int64_t asked = sch__depend(j) == SCH_DEPEND_MET ? 0 : sch__spec_open(j->spec, o->arena)->begin_usec;
	int64_t begin = asked > j->eligible_usec ? asked : j->eligible_usec;

	if (begin <= o->st->cluster->now_usec)
		return;
	Mu__Obstacle *row = sch__obstacle_add(o, KIND(BEGIN_TIME), REASON_BeginTime, false);
	const Mu__JobSpec *spec = sch__spec_open(j->spec, o->arena);

	SCH_SET(row, until_usec, begin);
	SCH_SET(row, restart_delay,
		(j->restarts || j->launch_failures) && !spec->cron && spec->begin_usec < begin);
}

static void add_cleanup(struct sch_obstacles *o)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	const struct sch_run *run = o->job->run;

	if (!sch__waits_for_fence(o->st, o->job))
		return;
	for (uint32_t i = 0; i < run->alloc_count + run->left_count; i++) {
		const struct sch_alloc *a =
		    i < run->alloc_count ? &run->alloc[i] : &run->left[i - run->alloc_count];

		if (!a->released && a->node)
			mu_bits_set(&nodes, a->node->rank);
	}
	sch__obstacle_add(o, KIND(CLEANUP), REASON_Cleaning, false)->node_list =
	    sch__describe_nodes(o->st, &nodes, o->arena);
}

static void add_throttle(struct sch_obstacles *o)
{
	const struct sch_array *a = o->job->array;
	struct sch_array_at at = {0};
	struct mu_map running = {0};

	if (!a || !a->throttle || a->active < a->throttle)
		return;
	Mu__Obstacle *row = sch__obstacle_add(o, KIND(ARRAY_THROTTLE), REASON_JobArrayTaskLimit, false);
	SCH_SET(row, allowed, a->throttle);
	for (struct sch_job *j = sch__array_each(o->st, a, &at); j; j = sch__array_each(o->st, a, &at))
		if (sch__lives(j) || j->state == JOB_COMPLETING)
			mu_map_put_u64(&running, j->id, j);
	sch__obstacle_set_jobs(row, sch__describe_holders(o->st, &running, NULL, o->arena));
}

/* ---- in one partition ---- */

static void add_bound(struct sch_obstacles *o, Mu__ObstacleKind kind, uint32_t reason, int64_t allowed,
		      int64_t requested)
{
	Mu__Obstacle *row = sch__obstacle_add(o, kind, reason, true);

	row->has_allowed = row->has_requested = 1;
	row->allowed = allowed;
	row->requested = requested;
}

static void add_partition_rules(struct sch_obstacles *o)
{
	const struct sch_job *j = o->job;
	const Mu__PartitionConf *c = o->part->row->conf;
	uint32_t access = sch__access_lost(o->st, j, o->part);

	if (o->part->state == SCH_PART_DOWN || o->part->state == SCH_PART_INACTIVE)
		sch__obstacle_add(
		    o, KIND(PARTITION_STATE),
		    o->part->state == SCH_PART_DOWN ? REASON_PartitionDown : REASON_PartitionInactive, false);
	if (access)
		sch__obstacle_add(o, KIND(ACCESS), access, true)->name = sch__describe_text(
		    sch__text(access == REASON_AccountNotAllowed ? j->account : j->qos), o->arena);
	if (sch__part_reason(o->st, j, o->part) == REASON_PartitionTimeLimit)
		add_bound(o, KIND(PARTITION_TIME), REASON_PartitionTimeLimit, c->max_time_sec,
			  sch__job_limit_in(j, o->part));
	if (!sch__part_limits_bind(o->st, j))
		return;
	if (c->has_max_nodes && j->nodes_min > c->max_nodes &&
	    !sch__job_flag(o->st, j, QOS_PartitionMaxNodes))
		add_bound(o, KIND(PARTITION_NODES), REASON_PartitionNodeLimit, c->max_nodes, j->nodes_min);
	if (j->nodes_max && j->nodes_max < c->min_nodes && !sch__job_flag(o->st, j, QOS_PartitionMinNodes))
		add_bound(o, KIND(PARTITION_NODES), REASON_PartitionNodeLimit, c->min_nodes, j->nodes_max);
}

/* Adds the suspended jobs that count under B to RET, by ID. They are found through the nodes that they keep. */
static void add_suspended(const struct sch_state *st, const struct sch_blame *b, struct mu_map *ret)
{
	MU_CLEANUP(mu_map_clear) struct mu_map suspended = {0};
	uint64_t id = 0;

	for (uint32_t r = 0; r < st->node_count; r++)
		for (uint32_t i = 0; i < st->by_rank[r]->hold_count; i++) {
			struct sch_job *j = st->by_rank[r]->hold[i].job;

			if (j->state == JOB_SUSPENDED)
				mu_map_put_u64(&suspended, j->id, j);
		}
	for (struct sch_job *j = mu_map_next_u64(&suspended, 0, &id); j;
	     j = mu_map_next_u64(&suspended, id + 1, &id))
		if (j->tallied && sch__limit_counts(st, j, b))
			mu_map_put_u64(ret, j->id, j);
}

struct shared_limit {
	const struct sch_state *st;
	const struct sch_headroom *limit;
};

static bool needs_limit(const void *arg, const struct sch_job *ahead)
{
	const struct shared_limit *shared = arg;
	struct sch_limit_needs needs;

	sch__limit_needs(shared->st, ahead, sch__first_part(shared->st, ahead), NULL, &needs);
	for (size_t i = 0; i < needs.count; i++)
		if (needs.limit[i].tally == shared->limit->tally &&
		    needs.limit[i].tres == shared->limit->tres)
			return ahead->reason == needs.limit[i].reason ||
			       sch__waits_for_other_jobs(shared->st, ahead);
	return false;
}

/* A limit goes to the jobs under it in the order of the queue. */
static void add_jobs_ahead_at_limit(const struct sch_obstacles *o, const struct sch_blame *b,
				    Mu__Obstacle *row)
{
	struct sch_limit_needs needs;

	sch__limit_needs(o->st, o->job, o->part, NULL, &needs);
	for (const struct sch_headroom *limit = needs.limit; limit < needs.limit + needs.count; limit++)
		if (limit->reason == b->reason && limit->cap == b->limit && !row->queued_count)
			sch__obstacle_set_queued(o, row, needs_limit, &(struct shared_limit){o->st, limit});
}

/* If the limit ROW is on one type of GPU and the job takes any, says what keeps it from the others. */
static void describe_other_gpus(const struct sch_obstacles *o, Mu__Obstacle *row)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits others = {0};
	const char *type = gpu_type_of(row->limit->tres);
	Mu__Obstacle **found;

	if (!type || sch__requested_gpu_type(o->job) || o->job->het_count)
		return;
	for (uint32_t r = 0; r < o->st->node_count; r++)
		if (!sch__has_gpu_type(o->st->by_rank[r], type))
			mu_bits_set(&others, r);
	if (!sch__obstacles_within(o->st, o->job, o->part, &others, o->steps_left, o->arena, &found))
		return;
	row->other_gpus = found[0];
	SCH_SET(row, never, false);
}

/* The limit that the job shares with AHEAD, and under which there is no room for both; else NULL. */
static Mu__WaitLimit *describe_shared_limit(const struct sch_obstacles *o, const struct sch_job *ahead,
					    bool is_known)
{
	struct sch_limit_needs needs;
	struct sch_blame blame;

	if (find_awaited_limit(o->st, ahead, &blame)) {
		sch__limit_needs(o->st, o->job, o->part, NULL, &needs);
		for (const struct sch_headroom *limit = needs.limit; limit < needs.limit + needs.count;
		     limit++)
			if (limit->reason == blame.reason && limit->cap == blame.limit &&
			    needs_limit(&(struct shared_limit){o->st, limit}, ahead))
				return describe_limit(o, o->job, o->part, &blame);
	}
	if (!is_known || !sch__first_part(o->st, ahead))
		return NULL;
	struct sch_demand both, theirs;
	struct sch_blame all[LIMITS_MAX];

	sch__demand_waiting(o->st, o->job, o->part, &both);
	sch__demand_waiting(o->st, ahead, sch__first_part(o->st, ahead), &theirs);
	for (uint32_t t = 0; t < o->st->accounts.tres_count; t++)
		both.v[t] += theirs.v[t];
	size_t count = sch__limit_blame(o->st, o->job, o->part, &both, all, LIMITS_MAX);

	sch__limit_needs(o->st, o->job, o->part, NULL, &needs);
	for (size_t i = 0; i < count; i++)
		for (const struct sch_headroom *limit = needs.limit; limit < needs.limit + needs.count;
		     limit++)
			if (limit->reason == all[i].reason && limit->cap == all[i].limit &&
			    needs_limit(&(struct shared_limit){o->st, limit}, ahead))
				return describe_limit(o, o->job, o->part, &all[i]);
	return NULL;
}

/* If the last obstacle is a job ahead, names the limit for which the two compete. */
static void name_shared_limit(const struct sch_obstacles *o)
{
	size_t count = o->list.len / sizeof(void *);
	Mu__Obstacle *row = count ? ((Mu__Obstacle **)o->list.data)[count - 1] : NULL;

	if (row && row->kind == KIND(PRIORITY) && row->n_job && !row->other_limit && !row->for_quota)
		row->other_limit =
		    describe_shared_limit(o, sch__job(o->st, row->job[0]->job), row->for_limit);
}

static void add_limit(struct sch_obstacles *o, const struct sch_blame *b)
{
	Mu__Obstacle *row = sch__obstacle_add(o, KIND(LIMIT), b->reason, b->never);
	struct mu_map counted = {0};
	const uint8_t *key = NULL;
	size_t len = 0;

	row->limit = describe_limit(o, o->job, o->part, b);
	for (struct sch_job *j = b->never ? NULL : mu_map_seek(&o->st->running, NULL, 0, 0, &key, &len); j;
	     j = mu_map_seek(&o->st->running, key, len, 1, &key, &len))
		if (j->tallied && sch__limit_counts(o->st, j, b))
			mu_map_put_u64(&counted, j->id, j);
	if (!b->never) {
		add_suspended(o->st, b, &counted);
		add_jobs_ahead_at_limit(o, b, row);
		SCH_SET(row, lifted_usec, limit_lifted_at(o, b, &counted));
		*o->steps_left -= (int64_t)o->st->running.count * STEPS_PER_RUNNING_JOB;
	}
	sch__obstacle_set_jobs(row, sch__describe_holders(o->st, &counted, NULL, o->arena));
	describe_other_gpus(o, row);
}

/* Whole cores and nodes can be more than the job asked for, and limits count them. ALLOCATED may be NULL. */
static void add_limits(struct sch_obstacles *o, const struct sch_demand *allocated)
{
	struct sch_blame blame[LIMITS_MAX], rounded[LIMITS_MAX];
	struct sch_demand requested;

	sch__demand_waiting(o->st, o->job, o->part, &requested);
	size_t count = sch__limit_blame(o->st, o->job, o->part, &requested, blame, LIMITS_MAX);
	size_t more =
	    allocated ? sch__limit_blame(o->st, o->job, o->part, allocated, rounded, LIMITS_MAX) : 0;

	for (size_t i = 0; i < more; i++) {
		size_t k = 0;

		while (k < count &&
		       (blame[k].reason != rounded[i].reason || !sch__same(blame[k].owner, rounded[i].owner)))
			k++;
		/* Unless its size is fixed, other nodes or fewer might do. */
		if (k == count && count < LIMITS_MAX &&
		    (o->fixed_size || rounded[i].reason == o->job->reason))
			blame[count++] = rounded[i];
		else if (k < count && o->fixed_size && rounded[i].never && !blame[k].never)
			blame[k] = rounded[i];
	}
	for (size_t i = 0; i < count; i++)
		add_limit(o, &blame[i]);
}

/* ---- all of them ---- */

static bool never_since(const struct sch_obstacles *o, size_t offset)
{
	for (; offset < o->list.len; offset += sizeof(void *))
		if ((*(Mu__Obstacle **)(o->list.data + offset))->never)
			return true;
	return false;
}

static bool is_same_limit(const Mu__WaitLimit *a, const Mu__WaitLimit *b)
{
	return sch__same(a->name, b->name) && sch__same(a->owner_kind, b->owner_kind) &&
	       sch__same(a->owner, b->owner) && sch__same(a->whose, b->whose) && sch__same(a->tres, b->tres);
}

/* Marks the limits from index FIRST on as those of QOS. One that another QOS has too, from index ALL on, is listed
 * once and without a mark. */
static void mark_limits(struct sch_obstacles *o, size_t all, size_t first, const char *qos)
{
	Mu__Obstacle **list = (Mu__Obstacle **)o->list.data;
	size_t kept = first;

	for (size_t i = first; i < o->list.len / sizeof(void *); i++) {
		size_t k = all;

		while (k < first && !is_same_limit(list[k]->limit, list[i]->limit))
			k++;
		if (k < first) {
			list[k]->qos = NULL;
			continue;
		}
		list[i]->qos = sch__describe_text(qos, o->arena);
		list[kept++] = list[i];
	}
	o->list.len = kept * sizeof(void *);
}

/* Adds the limits with each QOS that the job names. True if it can meet them with one. */
static bool add_limits_of_each_qos(struct sch_obstacles *o, const struct sch_demand *allocated)
{
	const struct sch_job *job = o->job;
	const Mu__JobSpec *spec = sch__spec_open(job->spec, o->arena);
	size_t all = o->list.len;
	bool possible = false;

	if (!sch__names_several_qos(o->st, spec)) {
		add_limits(o, allocated);
		return !never_since(o, all);
	}
	struct sch_qos_choice choice = sch__qos_choice(o->st, spec);

	for (uint32_t i = 0; i < choice.count; i++) {
		const char *name = choice.qos[i]->row->name;
		struct sch_job moved = *job;
		size_t first = o->list.len;

		moved.qos = mu_arena_alloc(o->arena, sizeof(*moved.qos) + strlen(name) + 1);
		moved.qos->len = (uint32_t)strlen(name);
		memcpy(moved.qos->text, name, moved.qos->len + 1);
		if (!sch__same(name, sch__text(job->qos))) {
			if (sch__access_lost(o->st, &moved, o->part))
				continue;
			o->job = &moved;
		}
		add_limits(o, allocated);
		o->job = job;
		possible = possible || !never_since(o, first);
		mark_limits(o, all / sizeof(void *), first / sizeof(void *), name);
	}
	return possible;
}

/* As sch__node_obstacles, but on the nodes of CHOICE if those can run the job. */
static bool add_node_obstacles(struct sch_obstacles *o, const struct sch_gpu_choice *choice,
			       struct sch_demand *ret_demand)
{
	size_t offset = o->list.len;

	if (!choice->type)
		return sch__node_obstacles(o, ret_demand);
	o->only = &choice->nodes;
	bool fits = sch__node_obstacles(o, ret_demand);

	o->only = NULL;
	if (never_since(o, offset)) {
		o->list.len = offset;
		return sch__node_obstacles(o, ret_demand);
	}
	for (; offset < o->list.len; offset += sizeof(void *)) {
		Mu__Obstacle *row = *(Mu__Obstacle **)(o->list.data + offset);

		if (row->kind != KIND(LICENSES))
			row->gpu_type = choice->type;
	}
	return fits;
}

/* True if the component can never start. */
static bool add_component(struct sch_obstacles *o)
{
	const struct sch_shape *shape = o->job->shape;
	size_t offset = o->list.len;
	struct sch_gpu_choice choice = {0};
	bool possible = false;

	o->part = NULL;
	add_hold(o);
	add_dependencies(o);
	add_begin_time(o);
	add_cleanup(o);
	add_throttle(o);
	if (sch__below_threshold(o->st, o->job))
		sch__obstacle_add(o, KIND(OTHER), REASON_QOSUsageThreshold, false);
	sch__quota_obstacles(o, &choice);
	bool never = never_since(o, offset);
	for (uint32_t i = 0; shape && i < shape->part_count; i++) {
		struct sch_demand allocated;

		o->part = sch__part(o->st, shape->part[i]->text);
		if (!o->part)
			continue;
		offset = o->list.len;
		add_partition_rules(o);
		bool fits = add_node_obstacles(o, &choice, &allocated);
		bool is_barred = never_since(o, offset);

		name_shared_limit(o);
		if (add_limits_of_each_qos(o, fits ? &allocated : NULL) && !is_barred)
			possible = true;
	}
	mu_bits_free(&choice.nodes);
	return never || !possible;
}

/* Like the scheduler, begins with the components that the fewest nodes can run. */
static void order_components(const struct sch_state *st, const struct sch_job *j, struct mu_arena *arena,
			     struct mu_map *ret)
{
	for (uint32_t k = 0; k < sch__het_size(j); k++) {
		struct sch_job *component = sch__het_part(st, j, k);
		struct sch_candidates c = {0};

		if (!component || component->state != JOB_PENDING)
			continue;
		if (j->het_count && sch__first_part(st, component))
			sch__candidates_init(st, component, sch__first_part(st, component), arena, &c);
		mu_map_put_u64(ret, (uint64_t)mu_bits_count(&c.request.nodes) << 32 | k, component);
		sch__candidates_done(&c);
	}
}

void sch__obstacles(const struct sch_state *st, const struct sch_job *j, const uint32_t *task,
		    int64_t *steps_left, struct mu_arena *arena, Mu__WaitRow *ret)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena scratch = {0};
	struct sch_cycle cycle;
	struct sch_obstacles o = {
	    .st = st, .task = task, .arena = arena, .cycle = &cycle, .steps_left = steps_left, .wait = ret};
	MU_CLEANUP(mu_map_clear) struct mu_map components = {0};
	uint64_t key = 0;
	bool never = false;

	sch__preview_open(&cycle, st, &scratch);
	order_components(st, j, arena, &components);
	o.earlier = mu_arena_alloc(arena, sch__het_size(j) * sizeof(*o.earlier));
	for (o.job = mu_map_next_u64(&components, 0, &key); o.job;
	     o.job = mu_map_next_u64(&components, key + 1, &key)) {
		o.is_last = !mu_map_next_u64(&components, key + 1, NULL);
		never = add_component(&o) || never;
	}
	for (uint32_t k = 0; k < o.earlier_count; k++)
		sch__candidates_done(&o.earlier[k].c);
	*steps_left -= (int64_t)cycle.steps;
	sch__cycle_close(&cycle);
	o.job = j;
	o.part = NULL;
	if (!o.list.len)
		sch__obstacle_add(&o, KIND(OTHER), j->reason, never);
	SCH_SET(ret, never, never);
	ret->n_obstacle = o.list.len / sizeof(void *);
	ret->obstacle = mu_arena_alloc(arena, o.list.len);
	/* Permanent obstacles come first: there is no use in working on the others. */
	size_t at = 0;
	for (int permanent = 1; permanent >= 0; permanent--)
		for (size_t i = 0; i < ret->n_obstacle; i++)
			if (((Mu__Obstacle **)o.list.data)[i]->never == permanent)
				ret->obstacle[at++] = ((Mu__Obstacle **)o.list.data)[i];
	mu_buf_free(&o.list);
}

size_t sch__obstacles_within(const struct sch_state *st, const struct sch_job *j, const struct sch_part *part,
			     const struct mu_bits *nodes, int64_t *steps_left, struct mu_arena *arena,
			     Mu__Obstacle ***ret)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena scratch = {0};
	Mu__WaitRow unused = MU__WAIT_ROW__INIT;
	struct sch_demand allocated;
	struct sch_cycle cycle;
	struct sch_obstacles o = {.st = st,
				  .job = j,
				  .part = part,
				  .only = nodes,
				  .arena = arena,
				  .cycle = &cycle,
				  .steps_left = steps_left,
				  .wait = &unused,
				  .is_last = true};

	sch__preview_open(&cycle, st, &scratch);
	sch__node_obstacles(&o, &allocated);
	name_shared_limit(&o);
	*steps_left -= (int64_t)cycle.steps;
	sch__cycle_close(&cycle);
	size_t count = never_since(&o, 0) ? 0 : o.list.len / sizeof(void *);

	*ret = count ? mu_arena_dup(arena, o.list.data, o.list.len) : NULL;
	mu_buf_free(&o.list);
	return count;
}
