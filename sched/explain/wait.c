/* sched/explain/wait.c: the explanation of a pending job: its request, its obstacles (obstacles.h), the state of the
 * nodes that it may use, and its expected start. Reads only. */
#include "sched/job/preempt.h"
#include "sched/explain/estimate.h"
#include "sched/explain/idle.h"
#include "sched/explain/node_obstacles.h"
#include "sched/explain/obstacles.h"
#include "sched/explain/quotas.h"
#include "sched/record/intern.h"
#include "sched/state/het_lookup.h"
#include "sched/state/plan.h"
#include "sched/state/precedence.h"
#include "sched/state/queue.h"
#include "sched/needs/shape.h"
#include "sched/why.h"

enum { AHEAD_MAX = 8, STEPS_PER_LOOK = 10 };

struct wait {
	const struct sch_state *st;
	const struct sch_job *j;
	const struct sch_part *part;
	struct mu_arena *arena;
	int64_t *steps_left;
	struct sch_candidates c;
	struct mu_bits start; /* by rank: where it would start */
	Mu__WaitRow *row;
};

/* ---- nodes ---- */

static void say_demand(struct wait *w)
{
	const struct sch_job *j = w->j;
	SCH_SET(w->row, nodes, j->nodes_estimate ? j->nodes_estimate : j->nodes_min);
	uint32_t tasks = j->ntasks;
	if (j->shape && j->shape->grows)
		tasks = w->row->nodes * (j->shape->tasks_per_node ? j->shape->tasks_per_node : 1);
	uint32_t cpus = tasks > j->ntasks && !j->shape->overcommit ? tasks * j->cpus_per_task : 0;
	SCH_SET(w->row, tasks, tasks);
	SCH_SET(w->row, cpus, cpus > j->cpus_total ? cpus : j->cpus_total);
	SCH_SET(w->row, mem_mib, j->mem_cpu_mib ? j->mem_cpu_mib : j->mem_node_mib);
	SCH_SET(w->row, mem_per_cpu, j->mem_cpu_mib != 0);
	struct mu_request request = j->shape ? sch__shape_request(j->shape) : (struct mu_request){0};
	if (request.mem_gpu_mib)
		SCH_SET(w->row, mem_mib, request.mem_gpu_mib);
	SCH_SET(w->row, mem_per_gpu, request.mem_gpu_mib != 0);
	SCH_SET(w->row, gpus, request.node_gpus ? 0 : mu_request_gpus(&request));
	if (j->shape && j->shape->ask_count) {
		SCH_SET(w->row, devices, j->shape->ask[0].count);
		w->row->device = sch__describe_text(j->shape->ask[0].name->text, w->arena);
	}
	if (j->shape)
		w->row->gpu_type = sch__describe_text(sch__text(j->shape->ask_count ? j->shape->ask[0].type : j->shape->job_gpu_type), w->arena);
}

static void say_away(struct wait *w, const struct sch_node *n)
{
	if (!w->row->away)
		w->row->away = mu_arena_alloc(w->arena, SCH_DESCRIBE_NODES_MAX * sizeof(w->row->away[0]));
	SCH_SET(w->row, away_count, w->row->away_count + 1);
	if (w->row->n_away < SCH_DESCRIBE_NODES_MAX)
		w->row->away[w->row->n_away++] = sch__describe_node(n, w->arena);
}

static void say_nodes(struct wait *w)
{
	Mu__Obstacle counts = MU__OBSTACLE__INIT;
	Mu__WaitRow *row = w->row;
	for (uint32_t r = mu_bits_next(&w->c.request.nodes, 0); r != UINT32_MAX;
	     r = mu_bits_next(&w->c.request.nodes, r + 1)) {
		struct sch_node *n = w->st->by_rank[r];
		row->nodes_able++;
		row->nodes_up += n->usable;
		if (n->usable)
			sch__count_shortage(&w->c.request.need, n, &counts);
		else
			say_away(w, n);
	}
	row->has_nodes_able = row->has_nodes_up = row->has_nodes_free = 1;
	row->nodes_free = counts.nodes_free;
	SCH_SET(row, short_cpus, counts.short_cpus);
	SCH_SET(row, short_mem, counts.short_mem);
	SCH_SET(row, short_devices, counts.short_devices);
}

/* ---- when, and who holds that ---- */

static void start_at(struct wait *w, int64_t usec, const struct sch_pick *pick, uint32_t count)
{
	mu_bits_free(&w->start);
	for (uint32_t i = 0; i < count; i++)
		mu_bits_set(&w->start, pick[i].node->rank);
	w->row->start_nodes = sch__describe_nodes(w->st, &w->start, w->arena);
	SCH_SET(w->row, start_usec, usec);
}

/* True if something other than jobs and reservations keeps the job out of PART. */
static bool is_barred_from(const struct wait *w, const struct sch_part *part)
{
	for (size_t i = 0; i < w->row->n_obstacle; i++) {
		const Mu__Obstacle *o = w->row->obstacle[i];

		if (sch__same(o->partition, part->row->conf->name) &&
		    (o->never || o->limit || o->kind == MU__OBSTACLE_KIND__OBSTACLE_PARTITION_STATE))
			return true;
	}
	return false;
}

/* Its planned start, else an estimate. From level 5 on, the scheduler has compared all its partitions. */
static void say_start(struct wait *w)
{
	const struct sch_state *st = w->st;
	struct sch_pick *pick = mu_arena_alloc(w->arena, (st->node_count + 1) * sizeof(pick[0]));
	uint32_t count = sch__plan_picks(st, w->j, w->arena, pick);
	if (w->j->plan_start_usec && count) {
		SCH_SET(w->row, planned, 1);
		start_at(w, w->j->plan_start_usec, pick, count);
		if (st->config.backfill && sch__since(st, SCH_LEVEL_PLANS))
			return;
	}
	for (uint32_t i = 0; i < w->j->shape->part_count && !w->j->het_count; i++) {
		const struct sch_part *part = sch__part(st, w->j->shape->part[i]->text);
		if (!part || (part == w->part ? w->row->planned : is_barred_from(w, part)))
			continue;
		int64_t allowed = *w->steps_left / 3, steps_left = allowed;
		struct sch_estimate found = sch__estimate_start(st, w->j, part, 0, &steps_left, w->arena);
		*w->steps_left -= allowed - steps_left;
		if (!found.start_usec || (w->row->start_usec && w->row->start_usec <= found.start_usec))
			continue;
		SCH_SET(w->row, planned, 0);
		start_at(w, found.start_usec, found.pick, found.count);
	}
}

static void say_holders(struct wait *w)
{
	struct sch_job_list list = sch__holders_on(w->st, w->j, &w->start, w->row->start_usec, w->arena);
	if (!list.count)
		list = sch__holders_on(w->st, w->j, &w->c.request.nodes, 0, w->arena);
	w->row->holder = list.job;
	w->row->n_holder = list.named;
	SCH_SET(w->row, holder_count, list.count);
}

/* Those before it in the order of a pass whose partition shares nodes with its own. */
static void say_ahead(struct wait *w)
{
	const struct sch_state *st = w->st;
	Mu__WaitRow *row = w->row;
	size_t count;
	const struct sch_job **ahead =
	    sch__jobs_ahead(st, w->part, sch__het_leader(st, w->j)->queue_key, &w->c.request.nodes, w->arena, &count);
	row->ahead = mu_arena_alloc(w->arena, AHEAD_MAX * sizeof(row->ahead[0]));
	for (size_t i = 0; i < count; i++) {
		if (!sch__waits_for_nodes(ahead[i]))
			continue;
		row->ahead_count++;
		if (row->n_ahead < AHEAD_MAX)
			row->ahead[row->n_ahead++] = sch__describe_job(ahead[i], w->arena);
	}
	row->has_ahead_count = row->ahead_count != 0;
}

static bool may_preempt(const struct wait *w, const struct sch_job *victim)
{
	uint32_t rank;

	return sch__preempt_way(w->st, victim, w->j, w->part, &rank) != SCH_PREEMPT_OFF;
}

/* A job that is exempt from preemption is in the way only until that ends. */
static void end_at_exemptions(const struct wait *w, Mu__Obstacle *o)
{
	int64_t last = 0;

	if (o->kind != MU__OBSTACLE_KIND__OBSTACLE_RESOURCES || o->n_job < o->job_count)
		return;
	for (size_t i = 0; i < o->n_job; i++) {
		const struct sch_job *holder = sch__job(w->st, o->job[i]->job);
		int64_t end = o->job[i]->until_usec ? o->job[i]->until_usec : INT64_MAX;

		if (may_preempt(w, holder) && sch__preempt_exempt(w->st, holder)) {
			int64_t gone = holder->run->preempt_eligible_usec + sch__preempt_grace_sec(w->st, holder) * SCH_USEC;

			end = gone < end ? gone : end;
		}
		last = end > last ? end : last;
	}
	if (last < INT64_MAX)
		SCH_SET(o, until_usec, last);
}

static bool has_victims(const struct wait *w)
{
	for (uint32_t r = mu_bits_next(&w->c.request.nodes, 0); r != UINT32_MAX; r = mu_bits_next(&w->c.request.nodes, r + 1))
		for (uint32_t i = 0; i < w->st->by_rank[r]->hold_count; i++)
			if (may_preempt(w, w->st->by_rank[r]->hold[i].job))
				return true;
	return false;
}

/* A plan far back in the queue counts on no later preemption, and that of a heterogeneous job keeps to --switches, so the job may start when its only obstacle ends. */
static void start_before_plan(struct wait *w)
{
	const Mu__Obstacle *o = w->row->obstacle[0];
	bool preempts = o->kind == MU__OBSTACLE_KIND__OBSTACLE_RESOURCES && !w->j->plan_claim && has_victims(w);

	if (w->row->n_obstacle > 1 || (o->kind != MU__OBSTACLE_KIND__OBSTACLE_SWITCHES && !preempts) || !o->until_usec ||
	    (w->row->start_usec && w->row->start_usec <= o->until_usec))
		return;
	SCH_SET(w->row, start_usec, o->until_usec);
	SCH_SET(w->row, planned, 0);
	w->row->start_nodes = NULL;
}

/* The timeline takes a year for no time limit, and does not know of kept nodes. */
static bool start_is_unknown(const struct wait *w)
{
	for (size_t i = 0; i < w->row->n_obstacle; i++)
		if (w->row->obstacle[i]->kind == MU__OBSTACLE_KIND__OBSTACLE_KEPT_NODES &&
		    w->row->start_usec < w->row->obstacle[i]->until_usec)
			return true;
	for (uint32_t r = 0; r < w->st->node_count; r++)
		for (uint32_t i = 0; i < w->st->by_rank[r]->hold_count; i++) {
			const struct sch_job *j = w->st->by_rank[r]->hold[i].job;

			if (j->state == JOB_RUNNING && j->time_limit_sec < 0 &&
			    sch__run_since(j) - j->run->start_late_usec + sch__span(-1) <= w->row->start_usec)
				return true;
		}
	return w->row->start_usec >= w->row->now_usec + sch__span(-1);
}

static void add_responsive_term(struct wait *w)
{
	Mu__PriorityRow *all, term = MU__PRIORITY_ROW__INIT;

	if (!w->st->accounts.policy.responsive || sch_explain_priority(w->st, w->j->id, 0, w->arena, &all))
		return;
	SCH_SET(&term, responsive, all->responsive);
	SCH_SET(&term, responsive_weight, all->responsive_weight);
	SCH_SET(&term, length_sec, all->length_sec);
	SCH_SET(&term, length_source, all->length_source);
	w->row->factors = mu_arena_dup(w->arena, &term, sizeof(term));
}

static void look_at_nodes(struct wait *w)
{
	const struct sch_need *need = &w->c.request.need;
	sch__candidates_init(w->st, w->j, w->part, w->arena, &w->c);
	/* The partition's DefCpuPerGPU is in no row. */
	struct mu_request request = sch__shape_request(need->shape);
	request.cpus_per_gpu = need->cpus_per_gpu;
	if (mu_request_cpus(&request) > w->row->cpus)
		SCH_SET(w->row, cpus, (uint32_t)mu_request_cpus(&request));
	SCH_SET(w->row, all_memory, need->memory && need->mem_kind == SCH_MEM_NODE && !need->mem_mib);
	say_nodes(w);
	if (!sch__waits(w->st, w->j) || w->c.request.code)
		return;
	say_start(w);
	for (size_t i = 0; i < w->row->n_obstacle; i++)
		end_at_exemptions(w, w->row->obstacle[i]);
	start_before_plan(w);
	SCH_SET(w->row, start_unknown, start_is_unknown(w));
	add_responsive_term(w);
	say_holders(w);
	say_ahead(w);
}

/* ---- limits, dependencies, partition ---- */

/* The dependencies, and the limit behind the job's reason, also have fields of their own. */
static void copy_from_obstacles(struct wait *w)
{
	Mu__WaitRow *row = w->row;
	row->item = mu_arena_alloc(w->arena, row->n_obstacle * sizeof(row->item[0]));
	for (size_t i = 0; i < row->n_obstacle; i++) {
		const Mu__Obstacle *o = row->obstacle[i];
		if (o->item && o->component == w->j->het_offset)
			row->item[row->n_item++] = o->item;
		if (!o->limit || !sch__same(o->partition, row->partition) ||
		    (row->limit && o->reason != row->reason))
			continue;
		row->limit = o->limit;
		row->holder = o->job;
		row->n_holder = o->n_job;
		SCH_SET(row, holder_count, o->job_count);
	}
}

static void list_components(struct wait *w)
{
	Mu__WaitRow *row = w->row;
	row->component = mu_arena_alloc(w->arena, sch__het_size(w->j) * sizeof(row->component[0]));
	for (uint32_t k = 0; k < w->j->het_count; k++) {
		const struct sch_job *component = sch__het_part(w->st, w->j, k);
		if (!component)
			continue;
		struct mu_request request = sch__shape_request(component->shape);
		Mu__WaitJob *described = row->component[row->n_component++] = sch__describe_job(component, w->arena);
		SCH_SET(described, gpus, mu_request_gpus(&request));
	}
}

static void look_at_partition(struct wait *w)
{
	static const char *const words[] = {"UP", "DOWN", "DRAIN", "INACTIVE"};
	const Mu__PartitionConf *c = w->part->row->conf;
	w->row->partition = sch__describe_text(c->name, w->arena);
	SCH_SET(w->row, partition_count, w->j->shape->part_count);
	w->row->part_state = sch__describe_text(words[w->part->state], w->arena);
	w->row->has_part_max_sec = 1;
	w->row->part_max_sec = c->has_max_time_sec ? c->max_time_sec : -1;
	SCH_SET(w->row, part_min_nodes, c->min_nodes);
	SCH_SET(w->row, part_max_nodes, c->has_max_nodes ? c->max_nodes : 0);
}

/* Nodes that an earlier attempt has not let go of. */
static void look_at_own(struct wait *w)
{
	const struct sch_run *run = w->j->run;
	for (uint32_t i = 0; run && i < run->alloc_count; i++)
		if (!run->alloc[i].released && run->alloc[i].node)
			say_away(w, run->alloc[i].node);
	for (uint32_t i = 0; run && i < run->left_count; i++)
		if (run->left[i].node)
			say_away(w, run->left[i].node);
}

/* Who gives way to it, to whom it gave way, and until when those are exempt that could. */
static void look_at_preemption(struct wait *w)
{
	const struct sch_state *st = w->st;
	const uint8_t *key = NULL;
	size_t len = 0;
	uint32_t rank;
	uint64_t id = 0;
	if (w->j->run)
		SCH_SET(w->row, preempted_by, w->j->run->preempted_by);
	if (st->config.preempt_by == SCH_BY_NOTHING || !w->j->queued)
		return;
	w->row->victim = mu_arena_alloc(w->arena, SCH_DESCRIBE_JOBS_MAX * sizeof(w->row->victim[0]));
	for (struct sch_job *v = w->j->plan_claim ? sch__job_from(st, 0, &id) : NULL; v;
	     v = sch__job_from(st, id + 1, &id))
		if (v->run && v->run->preempted_by == w->j->id &&
		    (sch__lives(v) || v->state == JOB_COMPLETING) && w->row->n_victim < SCH_DESCRIBE_JOBS_MAX)
			w->row->victim[w->row->n_victim++] = sch__describe_holder(st, v, NULL, w->arena);
	for (struct sch_job *v = mu_map_seek(&st->exempts, NULL, 0, 0, &key, &len); v && !w->row->exempt_usec;
	     v = mu_map_seek(&st->exempts, key, len, 1, &key, &len))
		if (sch__preempt_way(st, v, w->j, w->part, &rank) != SCH_PREEMPT_OFF)
			SCH_SET(w->row, exempt_usec, v->run->preempt_eligible_usec);
}

static int explain_job(const struct sch_state *st, uint32_t id, const uint32_t *task, int64_t *steps_left,
		       struct mu_arena *arena, Mu__WaitRow **ret)
{
	const struct sch_job *j = sch__job(st, id),
			     *cause = j && j->reason_of ? sch__job(st, j->reason_of) : j;
	struct wait w = {.st = st, .j = cause, .arena = arena, .steps_left = steps_left};
	if (!cause || j->state != JOB_PENDING)
		return MU_ENOENT;
	Mu__WaitRow *row = w.row = mu_arena_alloc(arena, sizeof(*row));
	mu__wait_row__init(row);
	w.part = sch__first_part(st, cause);
	SCH_SET(row, job, j->id);
	SCH_SET(row, reason, j->reason);
	row->has_reason = 1;
	row->detail = cause == j ? sch__describe_text(sch__text(j->reason_detail), arena)
				 : mu_arena_printf(arena, "of component %u", cause->het_offset);
	j = cause;
	SCH_SET(row, pos, st->cluster->entries);
	SCH_SET(row, now_usec, st->cluster->now_usec);
	SCH_SET(row, eligible_usec, j->eligible_usec);
	if (sch__first_part(st, j))
		SCH_SET(row, precedence,
			(uint64_t)sch__tier(sch__first_part(st, j)) << 32 | sch__preempt_rank(st, j));
	SCH_SET(row, priority, j->priority);
	SCH_SET(row, time_limit_sec, j->time_limit_sec);
	SCH_SET(row, held_by_admin, j->held_by_admin);
	SCH_SET(row, limit_granted, j->limit_granted);
	say_demand(&w);
	list_components(&w);
	if (j->launch_failures && j->run)
		row->last_failure = sch__describe_text(sch__text(j->run->end_detail), arena);
	sch__obstacles(st, j, task, steps_left, arena, row);
	*steps_left -= (int64_t)(st->node_count + st->jobs.count) * STEPS_PER_LOOK;
	if (w.part)
		look_at_partition(&w);
	copy_from_obstacles(&w);
	if (w.part) {
		sch__describe_idle(st, j, arena, row);
		look_at_preemption(&w);
		sch__describe_quota(st, j, w.part, arena, row);
		if (!row->limit && j->reason == REASON_Cleaning)
			look_at_own(&w);
		else if (!row->limit)
			look_at_nodes(&w);
	}
	sch__candidates_done(&w.c);
	mu_bits_free(&w.start);
	*ret = row;
	return 0;
}

/* Explains the pending jobs at the end of the first dependencies, each with a part of the steps. */
static void explain_roots(const struct sch_state *st, int64_t *steps_left, struct mu_arena *arena, Mu__WaitRow *wait)
{
	enum { ROOTS_MAX = 3, PARTS_OF_STEPS = 4 };
	int64_t least_steps = (int64_t)(st->node_count + st->jobs.count) * STEPS_PER_LOOK;
	unsigned count = 0;

	for (size_t i = 0; i < wait->n_obstacle && count < ROOTS_MAX; i++) {
		Mu__Obstacle *o = wait->obstacle[i];
		int64_t allowed = *steps_left / PARTS_OF_STEPS, own_steps_left = allowed;

		if (!o->root || !o->root->priority || o->root->reason == REASON_DependencyNeverSatisfied)
			continue;
		if (allowed < least_steps || explain_job(st, o->root->job, NULL, &own_steps_left, arena, &o->root_wait))
			continue;
		*steps_left -= allowed - own_steps_left;
		SCH_SET(o, root_never, o->root_wait->never);
		count++;
	}
}

int sch_explain_wait(const struct sch_state *st, uint32_t id, const uint32_t *task, int64_t *steps_left,
		     struct mu_arena *arena, Mu__WaitRow **ret)
{
	int code = explain_job(st, id, task, steps_left, arena, ret);

	if (code == 0)
		explain_roots(st, steps_left, arena, *ret);
	return code;
}
