/* sched/explain/obstacles.c: see obstacles.h. The obstacles that concern nodes are in refused_nodes.c. */
#include "sched/explain/obstacles.h"

#include "proto/schema/message_new.h"
#include "sched/backfill/limit_line.h"
#include "sched/backfill/preview.h"
#include "sched/backfill/setup.h"
#include "sched/explain/cause_trial.h"
#include "sched/explain/refused_nodes.h"
#include "sched/job/depend.h"
#include "sched/explain/dependency.h"
#include "sched/explain/quotas.h"
#include "sched/policy/limit.h"
#include "sched/policy/qos_choice.h"
#include "sched/record/intern.h"
#include "sched/select/filter.h"
#include "sched/state/access.h"
#include "sched/state/demand.h"
#include "sched/state/depend_int.h"
#include "sched/state/fairshare.h"
#include "sched/state/het_lookup.h"
#include "sched/state/launch_retry.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"

enum { DEPENDENCIES_MAX = 32, LIMITS_MAX = 32, ROOT_STEPS_MAX = 100000, STEPS_PER_RUNNING_JOB = 4 };
/* Trials are simulations, and so get this many times the steps of the rest of the answer. */
enum { TRIAL_STEPS_FACTOR = 3 };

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
	Mu__WaitLimit *l = mu_message_new(&mu__wait_limit__descriptor, o->arena);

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
		sch__obstacle_add(o, OBSTACLE(HOLD), reason, false);
}

static Mu__WaitItem *describe_dependency(struct sch_obstacles *o, const struct mu_depend *item,
					 const struct sch_job *parent, bool never)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	Mu__WaitItem *row = mu_message_new(&mu__wait_item__descriptor, o->arena);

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
		Mu__Obstacle *row =
		    sch__obstacle_add(o, OBSTACLE(DEPENDENCY),
				      never ? REASON_DependencyNeverSatisfied : REASON_Dependency, never);
		struct sch_job_task parent =
		    sch__awaited_job(o->st, sch__job_task(j, o->question->task), &d.item[i]);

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
	Mu__Obstacle *row = sch__obstacle_add(o, OBSTACLE(BEGIN_TIME), REASON_BeginTime, false);
	const Mu__JobSpec *spec = sch__spec_open(j->spec, o->arena);

	SCH_SET(row, until_usec, begin);
	row->name = sch__describe_text(spec->cron, o->arena);
	SCH_SET(row, restart_delay,
		(j->restarts || j->launch_failures) && !spec->cron && spec->begin_usec < begin);
}

static void add_cleanup(struct sch_obstacles *o)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	const struct sch_run *run = o->job->run;

	if (!sch__waits_for_last_run(o->st, o->job))
		return;
	for (uint32_t i = 0; i < run->alloc_count + run->left_count; i++) {
		const struct sch_alloc *a =
		    i < run->alloc_count ? &run->alloc[i] : &run->left[i - run->alloc_count];

		if (sch__waits_for_node(o->st, o->job, a))
			mu_bits_set(&nodes, a->node->rank);
	}
	sch__obstacle_add(o, OBSTACLE(CLEANUP), REASON_Cleaning, false)->node_list =
	    sch__describe_nodes(o->st, &nodes, o->arena);
}

static void add_throttle(struct sch_obstacles *o)
{
	const struct sch_array *a = o->job->array;
	struct sch_array_at at = {0};
	struct mu_map running = {0};

	if (!a || !a->throttle || sch__throttle_taken(o->job) < a->throttle)
		return;
	Mu__Obstacle *row = sch__obstacle_add(o, OBSTACLE(ARRAY_THROTTLE), REASON_JobArrayTaskLimit, false);
	SCH_SET(row, allowed, a->throttle);
	for (struct sch_job *j = sch__array_each(o->st, a, &at); j; j = sch__array_each(o->st, a, &at))
		if (sch__lives(j) || j->state == JOB_COMPLETING ||
		    (j->is_array_retry && !sch__awaits_launch_retry(o->job)))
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
		    o, OBSTACLE(PARTITION_STATE),
		    o->part->state == SCH_PART_DOWN ? REASON_PartitionDown : REASON_PartitionInactive, false);
	if (access)
		sch__obstacle_add(o, OBSTACLE(ACCESS), access, true)->name = sch__describe_text(
		    sch__text(access == REASON_AccountNotAllowed ? j->account : j->qos), o->arena);
	if (sch__part_reason(o->st, j, o->part) == REASON_PartitionTimeLimit)
		add_bound(o, OBSTACLE(PARTITION_TIME), REASON_PartitionTimeLimit, c->max_time_sec,
			  sch__job_limit_in(j, o->part));
	if (c->has_max_nodes && j->nodes_min > c->max_nodes &&
	    !sch__job_flag(o->st, j, QOS_PartitionMaxNodes))
		add_bound(o, OBSTACLE(PARTITION_NODES), REASON_PartitionNodeLimit, c->max_nodes,
			  j->nodes_min);
	if (j->nodes_max && j->nodes_max < c->min_nodes && !sch__job_flag(o->st, j, QOS_PartitionMinNodes))
		add_bound(o, OBSTACLE(PARTITION_NODES), REASON_PartitionNodeLimit, c->min_nodes,
			  j->nodes_max);
}

struct shared_limit {
	const struct sch_state *st;
	const struct sch_headroom *limit;
};

static bool needs_limit(const void *arg, const struct sch_job *ahead, const struct sch_forecast_run *run)
{
	const struct shared_limit *shared = arg;
	struct sch_limit_needs needs;

	sch__limit_needs(shared->st, ahead, sch__first_part(shared->st, ahead), NULL, &needs);
	for (size_t i = 0; i < needs.count; i++)
		if (needs.limit[i].tally == shared->limit->tally &&
		    needs.limit[i].tres == shared->limit->tres)
			return needs.amount[i] <= needs.limit[i].cap;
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

/* The scheduler has nodes for the job, but leaves a limit or a quota to a job ahead. */
static void add_deferral(struct sch_obstacles *o, struct sch_refusal *refusal)
{
	const struct sch_job *waiter = refusal->outcome == SCH_DEFERS ? refusal->p.waiter : NULL;
	struct sch_job_list list = {0};
	struct sch_limit_needs needs;
	size_t shared = 0;

	if (waiter)
		sch__job_list_append(&list, waiter, o->arena);
	sch__limit_needs(o->st, o->job, o->part, NULL, &needs);
	struct sch_obstacles now = *o;

	now.run = sch__forecast_run(NULL, o->job, NULL); /* The present order of the queue counts. */
	for (; !list.count && shared < needs.count; shared++)
		list = sch__rivals_ahead(&now, needs_limit,
					 &(struct shared_limit){o->st, &needs.limit[shared]}, &(uint32_t){0});
	if (!list.count)
		return;
	Mu__Obstacle *row = sch__obstacle_add(o, OBSTACLE(PRIORITY), REASON_Priority, false);
	const struct sch_job *first = sch__job(o->st, list.job[0]->job);
	struct sch_blame blame[LIMITS_MAX];
	struct sch_demand both, theirs;

	sch__obstacle_set_jobs(row, list);
	SCH_SET(row, for_quota, waiter != NULL);
	SCH_SET(row, for_limit, !waiter);
	sch__demand_waiting(o->st, o->job, o->part, &both);
	sch__demand_waiting(o->st, first, sch__first_part(o->st, first), &theirs);
	for (uint32_t t = 0; t < o->st->accounts.tres_count; t++)
		both.v[t] += theirs.v[t];
	for (size_t i = waiter ? 0 : sch__limit_blame(o->st, o->job, o->part, &both, blame, LIMITS_MAX);
	     i-- > 0;)
		if (blame[i].reason == first->reason || blame[i].reason == needs.limit[shared - 1].reason)
			row->other_limit = describe_limit(o, o->job, o->part, &blame[i]);
}

/* If the limit ROW is on one type of GPU and the job takes any, says what keeps it from the others. */
static void describe_other_gpus(const struct sch_obstacles *o, Mu__Obstacle *row)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits others = {0};
	const char *type = gpu_type_of(row->limit->tres);
	Mu__WaitRow found = MU__WAIT_ROW__INIT;
	struct sch_obstacles elsewhere = *o;
	struct sch_refusal refusal;

	if (!type || !sch__gpus_of_any_type(o->job))
		return;
	elsewhere.wait = &found;
	elsewhere.taken = (struct mu_bits){0};
	sch__refusal_init(o->st, sch__job(o->st, o->job->id), o->part, o->cycle->arena, &refusal);
	const struct sch_request *request = refusal.p.request;

	for (uint32_t r = 0; r < o->st->node_count; r++)
		if (mu_bits_test(&request->nodes, r) && !sch__has_gpu_type(o->st->by_rank[r], type))
			mu_bits_set(&others, r);
	if (!request->code && !sch__feasible(o->st, &request->need, o->part, &others, &request->required))
		sch__add_refused_nodes(&elsewhere, &refusal, &others);
	*o->steps_left -= (int64_t)refusal.cycle.steps;
	sch__refusal_done(&refusal);
	mu_bits_free(&elsewhere.taken);
	if (!found.n_obstacle)
		return;
	row->other_gpus = found.obstacle[0];
	SCH_SET(row, never, row->never && row->other_gpus->never);
}

static void add_limit(struct sch_obstacles *o, const struct sch_blame *b)
{
	Mu__Obstacle *row = sch__obstacle_add(o, OBSTACLE(LIMIT), b->reason, b->never);
	struct mu_map counted = {0};
	uint64_t id = 0;

	row->limit = describe_limit(o, o->job, o->part, b);
	describe_other_gpus(o, row);
	if (b->never)
		return;
	for (struct sch_job *j; (j = mu_map_next_u64(&o->st->living, id + 1, &id));)
		if (j->tallied && sch__limit_counts(o->st, j, b))
			mu_map_put_u64(&counted, j->id, j);
	*o->steps_left -= (int64_t)o->st->living.count * STEPS_PER_RUNNING_JOB;
	sch__obstacle_set_users(o, row, &counted);
	add_jobs_ahead_at_limit(o, b, row);
}

/* The job has no nodes now. In the forecast it gets some, and a limit refuses it there for good. */
static void add_later_limit(struct sch_obstacles *o, const struct sch_refusal *refusal)
{
	uint32_t reason = o->run->last_reason;
	struct sch_blame blame[LIMITS_MAX];
	struct sch_demand demand;

	if (o->run->order || !reason || sch__is_about_nodes(reason) ||
	    !sch__demand_when_idle(refusal, &demand))
		return;
	size_t count = sch__limit_blame(o->st, o->job, o->part, &demand, blame, LIMITS_MAX);

	for (size_t i = 0; i < count; i++)
		if (blame[i].never && blame[i].reason == reason)
			add_limit(o, &blame[i]);
}

static void add_limits(struct sch_obstacles *o, const struct sch_refusal *refusal)
{
	struct sch_blame blame[LIMITS_MAX];
	struct sch_demand requested;

	sch__demand_waiting(o->st, o->job, o->part, &requested);
	size_t count = sch__limit_blame(o->st, o->job, o->part, &requested, blame, LIMITS_MAX);

	for (size_t i = 0; i < count; i++)
		add_limit(o, &blame[i]);
	if (count)
		return;
	if (refusal->outcome != SCH_OVER_LIMIT) {
		add_later_limit(o, refusal);
		return;
	}
	/* Whole cores and nodes can be more than the job asked for, and limits count them. Other nodes might do. */
	count = sch__limit_blame(o->st, o->job, o->part, &refusal->p.demand, blame, LIMITS_MAX);
	for (size_t i = 0; i < count; i++) {
		blame[i].never =
		    blame[i].never && !o->run->order && (o->run->was_pending || o->st->classes.count == 1);
		add_limit(o, &blame[i]);
	}
}

/* ---- all of them ---- */

static bool never_since(const struct sch_obstacles *o, size_t first)
{
	for (size_t i = first; i < o->wait->n_obstacle; i++)
		if (o->wait->obstacle[i]->never)
			return true;
	return false;
}

/* Adds the limits with each QOS that the job names. True if it can meet them with one. */
static bool add_limits_of_each_qos(struct sch_obstacles *o, const struct sch_refusal *refusal)
{
	const struct sch_job *job = o->job;
	const Mu__JobSpec *spec = sch__spec_open(job->spec, o->arena);
	size_t all = o->wait->n_obstacle;
	bool possible = false;

	if (!sch__names_several_qos(o->st, spec)) {
		add_limits(o, refusal);
		return !never_since(o, all);
	}
	struct sch_qos_choice choice = sch__qos_choice(o->st, spec);

	for (uint32_t i = 0; i < choice.count; i++) {
		const char *name = choice.qos[i]->row->name;
		struct sch_job moved = *job;
		size_t first = o->wait->n_obstacle;

		moved.qos = mu_arena_alloc(o->arena, sizeof(*moved.qos) + strlen(name) + 1);
		moved.qos->len = (uint32_t)strlen(name);
		memcpy(moved.qos->text, name, moved.qos->len + 1);
		if (!sch__same(name, sch__text(job->qos))) {
			if (sch__access_lost(o->st, &moved, o->part))
				continue;
			o->job = &moved;
		}
		add_limits(o, refusal);
		o->job = job;
		possible = possible || !never_since(o, first);
		for (; first < o->wait->n_obstacle; first++)
			o->wait->obstacle[first]->qos = sch__describe_text(name, o->arena);
	}
	return possible;
}

/* True if the component can never start. */
static bool add_component(struct sch_obstacles *o)
{
	const struct sch_shape *shape = o->job->shape;
	size_t offset = o->wait->n_obstacle;
	struct sch_gpu_choice choice = {0};
	bool possible = false;

	o->part = NULL;
	add_hold(o);
	add_dependencies(o);
	add_begin_time(o);
	if (sch__rare(o->job)->service) /* Only its replicas need resources. */
		return false;
	if (sch__owner_is_removed(o->st, o->job))
		sch__obstacle_add(o, OBSTACLE(HOLD), REASON_UserRemoved, false);
	add_cleanup(o);
	add_throttle(o);
	if (sch__below_threshold(o->st, o->job))
		sch__obstacle_add(o, OBSTACLE(OTHER), REASON_QOSUsageThreshold, false);
	sch__quota_obstacles(o, &choice);
	bool never = never_since(o, offset);
	for (uint32_t i = 0; shape && i < shape->part_count; i++) {
		struct sch_refusal refusal;

		o->part = sch__part(o->st, shape->part[i]->text);
		if (!o->part)
			continue;
		offset = o->wait->n_obstacle;
		add_partition_rules(o);
		sch__refusal_init(o->st, o->job, o->part, o->cycle->arena, &refusal);
		if (refusal.outcome == SCH_DEFERS)
			add_deferral(o, &refusal);
		sch__add_refused_nodes(o, &refusal, choice.type ? &choice.nodes : NULL);
		if (o->wait->n_obstacle == offset && o->job->reason == REASON_Priority &&
		    !o->st->config.backfill)
			add_deferral(o, &refusal); /* assoc_limit_stop */
		for (size_t k = offset; k < o->wait->n_obstacle; k++)
			if (o->wait->obstacle[k]->node_list)
				o->wait->obstacle[k]->gpu_type = choice.type;
		bool is_barred = never_since(o, offset);

		if (add_limits_of_each_qos(o, &refusal) && !is_barred)
			possible = true;
		*o->steps_left -= (int64_t)refusal.cycle.steps;
		sch__refusal_done(&refusal);
	}
	mu_bits_free(&choice.nodes);
	return never || !possible;
}

void sch__obstacles(const struct sch_state *st, const struct sch_job *j,
		    const struct sch_wait_question *question, int64_t *steps_left, struct mu_arena *arena,
		    Mu__WaitRow *ret)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena scratch = {0};
	int64_t trial_steps = *steps_left * TRIAL_STEPS_FACTOR;
	struct sch_cycle cycle;
	struct sch_obstacles o = {.st = st,
				  .question = question,
				  .arena = arena,
				  .cycle = &cycle,
				  .steps_left = steps_left,
				  .trial_steps = &trial_steps,
				  .wait = ret};
	bool never = false;

	sch__preview_open(&cycle, st, &scratch);
	for (uint32_t k = 0; k < sch__het_size(j); k++) {
		o.job = sch__het_part(st, j, k);
		if (!o.job || o.job->state != JOB_PENDING)
			continue;
		o.run = sch__forecast_run(question->forecast, o.job, question->task);
		never = add_component(&o) || never;
	}
	o.job = j;
	o.run = sch__forecast_run(question->forecast, j, question->task);
	o.part = NULL;
	SCH_SET(ret, never, never);
	if (ret->n_obstacle)
		sch__try_causes(&o);
	else
		sch__obstacle_add(&o, OBSTACLE(OTHER), j->reason, never);
	sch__cycle_close(&cycle);
	mu_bits_free(&o.taken);
	/* Permanent obstacles come first: there is no use in working on the others. */
	Mu__Obstacle **found = mu_arena_dup(&scratch, ret->obstacle, ret->n_obstacle * sizeof(void *));
	size_t at = 0;

	for (int permanent = 1; permanent >= 0; permanent--)
		for (size_t i = 0; i < ret->n_obstacle; i++)
			if (found[i]->never == permanent)
				ret->obstacle[at++] = found[i];
}
