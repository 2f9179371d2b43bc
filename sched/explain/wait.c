/* sched/explain/wait.c: the explanation of a pending job: its request, its obstacles (obstacles.h) and its expected start. */
#include "sched/job/preempt.h"
#include "sched/explain/obstacles.h"
#include "sched/explain/quotas.h"
#include "sched/policy/qos_choice.h"
#include "sched/record/intern.h"
#include "sched/select/need.h"
#include "sched/state/het_lookup.h"
#include "sched/state/plan.h"
#include "sched/state/precedence.h"
#include "sched/state/queue.h"
#include "sched/needs/shape.h"
#include "sched/why.h"

enum { STEPS_PER_LOOK = 10 };

struct wait {
	const struct sch_state *st;
	const struct sch_job *j;
	const struct sch_part *part;
	struct mu_arena *arena;
	const struct sch_wait_question *question;
	Mu__WaitRow *row;
};

/* ---- the request ---- */

static char *describe_options(const struct sch_state *st, const struct sch_job *j, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	const struct {
		const char *name;
		const struct sch_str *value;
	} options[] = {{"constraint", j->shape->features},
		       {"reservation", sch__rare(j)->resv_want},
		       {"nodelist", j->shape->required},
		       {"exclude", j->shape->excluded},
		       {"licenses", sch__rare(j)->licenses}};

	for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++)
		if (options[i].value && *options[i].value->text)
			mu_buf_printf(&text, " --%s=%.200s", options[i].name, options[i].value->text);
	const Mu__JobSpec *spec = sch__spec_open(j->spec, arena);

	if (sch__names_several_qos(st, spec))
		mu_buf_printf(&text, " --qos=%.200s", spec->qos);
	if (j->shape->exclusive)
		mu_buf_str(&text, " --exclusive");
	if (j->shape->contiguous)
		mu_buf_str(&text, " --contiguous");
	if (j->shape->own_blocks)
		mu_buf_str(&text, " --exclusive=topo");
	if (j->shape->segment)
		mu_buf_printf(&text, " --segment=%u", j->shape->segment);
	if (j->shape->spread_segments)
		mu_buf_str(&text, " --spread-segments");
	if (j->shape->consolidate_segments)
		mu_buf_str(&text, " --consolidate-segments");
	return text.len ? mu_arena_strdup(arena, (const char *)text.data + 1) : NULL;
}

static void say_demand(struct wait *w)
{
	const struct sch_job *j = w->j;
	SCH_SET(w->row, nodes, j->nodes_estimate ? j->nodes_estimate : j->nodes_min);
	uint32_t tasks = j->ntasks;
	if (j->shape && j->shape->grows)
		tasks = w->row->nodes * (j->shape->tasks_per_node ? j->shape->tasks_per_node : 1);
	uint32_t cpus = tasks > j->ntasks && !j->shape->overcommit ? tasks * j->cpus_per_task : 0;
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
		w->row->gpu_type = sch__describe_text(
		    sch__text(j->shape->ask_count ? j->shape->ask[0].type : j->shape->job_gpu_type),
		    w->arena);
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

/* The defaults of a partition are in no row. */
static void apply_partition_defaults(struct wait *w)
{
	struct mu_request request = sch__shape_request(w->j->shape);
	struct sch_need need;

	sch__need(w->st, w->j->shape, w->part, w->j->who->uid, &need);
	request.cpus_per_gpu = need.cpus_per_gpu;
	if (mu_request_cpus(&request) > w->row->cpus)
		SCH_SET(w->row, cpus, (uint32_t)mu_request_cpus(&request));
	SCH_SET(w->row, all_memory, need.memory && need.mem_kind == SCH_MEM_NODE && !need.mem_mib);
}

/* ---- the start ---- */

static bool differs(const char *a, const char *b)
{
	return a && b && strcmp(a, b) != 0;
}

/* True if time alone does not remove O. */
static bool has_no_end(const Mu__Obstacle *o)
{
	if (o->item)
		return o->root && o->root->state == JOB_PENDING && !o->root->plan_usec;
	if (o->kind == OBSTACLE(KEPT_NODES) && o->resource) /* by a service */
		return true;
	if (o->kind == OBSTACLE(HOLD) || o->kind == OBSTACLE(CONSTRAINTS) ||
	    o->kind == OBSTACLE(PARTITION_STATE) || o->kind == OBSTACLE(NODES_DOWN))
		return true;
	return o->n_job && o->job[o->n_job - 1]->state != JOB_PENDING && !o->job[o->n_job - 1]->until_usec;
}

/* How well O explains the job's start, or that there is none. The scheduler's last refusal in the simulation counts most. */
static int relevance(const struct wait *w, const Mu__Obstacle *o)
{
	const struct sch_job *component = o->has_component ? sch__het_part(w->st, w->j, o->component) : w->j;
	const struct sch_forecast_run *run =
	    sch__forecast_run(w->question->forecast, component, w->question->task);
	const Mu__WaitRow *wait = w->row;
	uint32_t reason = run->was_pending ? run->last_reason : wait->reason;
	bool has_reason =
	    o->reason == reason || (sch__is_about_nodes(o->reason) && sch__is_about_nodes(reason));
	int64_t end_usec = o->lifted_usec ? o->lifted_usec : o->until_usec;

	if (o->never != wait->never || differs(o->partition, run->partition) || differs(o->qos, run->qos))
		return 0;
	if (o->kind == OBSTACLE(OTHER) && !o->reason) /* The other obstacles hide it. */
		return 0;
	if (!run->order)
		return 1 + has_reason + (run->was_pending && !run->plan.start_usec && has_no_end(o) ? 2 : 0);
	if (o->item && (o->item->never || has_no_end(o))) /* It starts through an alternative. */
		return 0;
	if (o->kind == OBSTACLE(OWN_RESERVATION))
		end_usec = o->from_usec;
	if (end_usec == run->plan.start_usec)
		return has_reason || o->reason == wait->reason ? 5 : 4;
	return has_reason ? 3 : 1 + !end_usec;
}

static void set_expected_starts(const struct wait *w, Mu__WaitJob *const *jobs, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (jobs[i] && jobs[i]->state == JOB_PENDING)
			SCH_SET(jobs[i], plan_usec,
				sch_forecast_start(w->question->forecast, jobs[i]->job, NULL).usec);
}

/* Commands of 0.7.0 read the start from these fields. */
static void repeat_start(Mu__WaitRow *row, bool has_forecast)
{
	SCH_SET(row, planned, row->start_usec && (row->simulated || !has_forecast));
	SCH_SET(row, start_estimated, row->start_usec && !row->planned);
	if (row->simulated) {
		SCH_SET(row, simulated_usec, row->start_usec);
		row->simulated_nodes = row->start_nodes;
	}
}

static void describe_start(struct wait *w)
{
	const struct sch_forecast *forecast = w->question->forecast;
	const struct sch_forecast_run *run = sch__forecast_run(forecast, w->j, w->question->task), *other;
	Mu__WaitRow *row = w->row;
	Mu__Obstacle *best = row->obstacle[0];

	for (size_t i = 0; i < row->n_obstacle; i++) {
		Mu__Obstacle *o = row->obstacle[i];

		set_expected_starts(w, o->job, o->n_job);
		set_expected_starts(w, o->queued, o->n_queued);
		set_expected_starts(w, &o->root, 1);
		/* As within one component, running jobs count before pending ones. */
		bool wins_tie = o->component != best->component && o->kind == OBSTACLE(RESOURCES) &&
				best->kind == OBSTACLE(PRIORITY);

		if (relevance(w, o) + wins_tie > relevance(w, best))
			best = o;
	}
	SCH_SET(best, is_main, true);
	SCH_SET(row, jobs_left_out, w->question->jobs_left_out);
	SCH_SET(row, simulated, (run->was_pending && !run->is_rough) || !w->j->priority || row->never);
	if (!w->j->priority) /* The forecast may be older than the hold. */
		return;
	Mu__TaskPlan plan = run->plan;

	/* A job that is newer than the forecast has only its plan, as in the job's row. */
	if (!run->was_pending && !w->question->task && w->j->plan_start_usec &&
	    !sch__is_open_ended(w->st, w->j->plan_start_usec))
		plan = sch__task_plan(w->j, 0);
	SCH_SET(row, start_usec, plan.start_usec);
	row->start_nodes = sch__describe_text(plan.nodes, w->arena);
	SCH_SET(row, start_unknown, !plan.start_usec && best->n_job && !best->item && has_no_end(best));
	if (row->simulated)
		row->simulated_partition = sch__describe_text(run->partition, w->arena);
	repeat_start(row, forecast != NULL);
	if (run->misses_deadline)
		SCH_SET(row, missed_deadline_usec, sch__rare(w->j)->deadline_usec);
	for (uint32_t i = 0; (other = sch__forecast_task(forecast, w->j->id, i)) && other != run; i++)
		if (other->plan.start_usec && other->plan.start_usec <= plan.start_usec && !best->item)
			SCH_SET(row, earlier_tasks, row->earlier_tasks + 1);
}

/* ---- components, preemption ---- */

static void list_components(struct wait *w)
{
	Mu__WaitRow *row = w->row;
	row->component = mu_arena_alloc(w->arena, sch__het_size(w->j) * sizeof(row->component[0]));
	for (uint32_t k = 0; k < w->j->het_count; k++) {
		const struct sch_job *component = sch__het_part(w->st, w->j, k);
		if (!component)
			continue;
		struct mu_request request = sch__shape_request(component->shape);
		Mu__WaitJob *described = row->component[row->n_component++] =
		    sch__describe_job(component, w->arena);
		SCH_SET(described, gpus, mu_request_gpus(&request));
	}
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

static int explain_job(const struct sch_state *st, const struct sch_wait_question *question,
		       int64_t *steps_left, struct mu_arena *arena, Mu__WaitRow **ret)
{
	const struct sch_job *j = sch__job(st, question->job),
			     *cause = j && j->reason_of ? sch__job(st, j->reason_of) : j;
	struct wait w = {.st = st, .j = cause, .arena = arena, .question = question};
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
	SCH_SET(row, now_usec, st->cluster->now_usec);
	if (sch__first_part(st, j))
		SCH_SET(row, precedence,
			(uint64_t)sch__tier(sch__first_part(st, j)) << 32 | sch__preempt_rank(st, j));
	SCH_SET(row, priority, j->priority);
	SCH_SET(row, time_limit_sec, j->time_limit_sec);
	SCH_SET(row, limit_granted, j->limit_granted);
	say_demand(&w);
	list_components(&w);
	if (j->launch_failures && j->run)
		row->last_failure = sch__describe_text(sch__text(j->run->end_detail), arena);
	sch__obstacles(st, j, question, steps_left, arena, row);
	*steps_left -= (int64_t)(st->node_count + st->jobs.count) * STEPS_PER_LOOK;
	if (w.part) {
		row->partition = sch__describe_text(w.part->row->conf->name, arena);
		SCH_SET(row, partition_count, j->shape->part_count);
		row->options = describe_options(st, j, arena);
		apply_partition_defaults(&w);
		look_at_preemption(&w);
		sch__describe_quota(st, j, w.part, arena, row);
		if (sch__waits(st, j))
			add_responsive_term(&w);
	}
	describe_start(&w);
	*ret = row;
	return 0;
}

/* Explains the pending jobs at the end of the first dependencies, each with a part of the steps. */
static void explain_roots(const struct sch_state *st, const struct sch_forecast *forecast,
			  int64_t *steps_left, struct mu_arena *arena, Mu__WaitRow *wait)
{
	enum { ROOTS_MAX = 3, PARTS_OF_STEPS = 4 };
	int64_t least_steps = (int64_t)(st->node_count + st->jobs.count) * STEPS_PER_LOOK;
	unsigned count = 0;

	for (size_t i = 0; i < wait->n_obstacle && count < ROOTS_MAX; i++) {
		Mu__Obstacle *o = wait->obstacle[i];
		int64_t allowed = *steps_left / PARTS_OF_STEPS, own_steps_left = allowed;

		if (!o->root || !o->root->priority || o->root->reason == REASON_DependencyNeverSatisfied)
			continue;
		if (allowed < least_steps ||
		    explain_job(st, &(struct sch_wait_question){o->root->job, .forecast = forecast},
				&own_steps_left, arena, &o->root_wait))
			continue;
		*steps_left -= allowed - own_steps_left;
		SCH_SET(o, root_never, o->root_wait->never);
		count++;
	}
}

int sch_explain_wait(const struct sch_state *st, const struct sch_wait_question *question,
		     int64_t *steps_left, struct mu_arena *arena, Mu__WaitRow **ret)
{
	int code = explain_job(st, question, steps_left, arena, ret);

	if (code == 0)
		explain_roots(st, question->forecast, steps_left, arena, *ret);
	return code;
}
