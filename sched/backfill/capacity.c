/* sched/backfill/capacity.c: see capacity.h.
 *
 * Looking for nodes costs one look at every candidate for each distinct request. Here the free resources of a
 * partition are added up once for each distinct time limit, and a job is compared with the sums in constant
 * time. Where CPUs are shared, a node counts as wholly free. */
#include "sched/backfill/capacity.h"

#include "proto/base/fixed.h"
#include "sched/backfill/pass_preempt.h"
#include "sched/backfill/promise.h"
#include "sched/needs/gpus.h"
#include "sched/state/partition.h"
#include "sched/state/plan.h"
#include "sched/state/precedence.h"
#include "sched/state/queue.h"
#include "sched/state/share.h"

/* Sums for this many time limits are made outside the budget, so that a slice gets past them. */
enum { UNBUDGETED_SUMS = 4 };
enum { MOMENTS_PER_STEP = 64 };
/* A job deep in the queue is rarely in the CPU's cache, and takes about twice as long as a node. */
enum { STEPS_PER_JOB = 2 };

struct amounts {
	uint64_t nodes, cpus, gpus, mem_mib;
	uint64_t idle_nodes;
	uint64_t node_cpus, node_gpus, node_mem_mib; /* on one node */
};

/* What stays free from now on for LENGTH_USEC. */
struct free_sum {
	int64_t length_usec;
	struct amounts free;
};

struct sch_capacity {
	struct sch_capacity *next;
	const struct sch_part *part;
	uint64_t deep_key; /* queue key of the first job that may be ruled out */
	bool oversubscribed, reserved;
	bool gpu_memory;    /* DefMemPerGPU replaces the default memory of jobs with GPUs */
	struct mu_map sums; /* struct free_sum, longest first */
	uint64_t sums_version;
	uint32_t sums_made;
	struct sch_cpu_profile profile; /* no moments: not made yet */
	uint64_t profile_version;
	uint32_t waiting_ahead; /* jobs that this cycle found waiting for nodes, as far as it matters */
};

static uint64_t larger(uint64_t a, uint64_t b)
{
	return a > b ? a : b;
}

static uint64_t remainder_of(uint64_t total, uint64_t used)
{
	return total > used ? total - used : 0;
}

static uint64_t product(uint64_t a, uint64_t b)
{
	uint64_t result;
	return __builtin_mul_overflow(a, b, &result) ? UINT64_MAX : result;
}

static uint64_t first_deep_key(const struct sch_part *part)
{
	struct mu_map_walk walk;
	uint64_t key = 0;
	mu_map_walk_from_u64(&walk, &part->queue, 0);
	for (uint32_t i = 0; i <= SCH_FULL_VISITS; i++)
		mu_map_walk_next_u64(&walk, &key);
	return key;
}

/* Reserved cores and magnetic reservations give jobs places that the sums do not show. */
static bool has_special_reservation(const struct sch_state *st)
{
	for (const struct sch_resv *r = sch__resv_next(st, NULL); r; r = sch__resv_next(st, r))
		if (r->part_count || sch__resv_flag(r, RESV_FLAG_MAGNETIC))
			return true;
	return false;
}

static uint64_t plan_depth(const struct sch_state *st)
{
	return larger(SCH_PLAN_DEPTH, 2 * (uint64_t)st->config.bf_max_job);
}

/* Jobs of PART that earlier slices of this cycle left waiting for nodes; at most plan_depth. */
static uint32_t waiting_before_cursor(const struct sch_state *st, const struct sch_part *part)
{
	struct mu_map_walk walk;
	uint64_t key = 0, cursor = sch__cursor_key(st), most = plan_depth(st);
	uint32_t count = 0;
	if (!st->cluster->cursor || sch__tier(part) != st->cluster->cursor_tier)
		return 0;
	mu_map_walk_from_u64(&walk, &part->queue, 0);
	for (const struct sch_job *job;
	     count < most && (job = mu_map_walk_next_u64(&walk, &key)) && key < cursor;)
		count += sch__first_part(st, job) == part &&
			 (job->reason == REASON_Priority || job->reason == REASON_Resources);
	return count;
}

static struct sch_capacity *capacity_of(struct sch_pass *p, const struct sch_part *part)
{
	struct sch_capacity *c = p->capacity;
	while (c && c->part != part)
		c = c->next;
	if (c)
		return c;
	c = mu_arena_alloc(p->arena, sizeof(*c));
	*c = (struct sch_capacity){.next = p->capacity,
				   .part = part,
				   .deep_key = first_deep_key(part),
				   .oversubscribed = sch__share_most_in(p->st, part->row->conf->name) > 1,
				   .gpu_memory = sch__since(p->st, SCH_LEVEL_REQUESTS) &&
						 sch__job_default(p->st, part, "DefMemPerGPU") != 0,
				   .reserved = has_special_reservation(p->st)};
	c->waiting_ahead = waiting_before_cursor(p->st, part);
	p->capacity = c;
	return c;
}

void sch__capacity_done(struct sch_pass *p)
{
	for (struct sch_capacity *c = p->capacity; c; c = c->next)
		mu_map_clear(&c->sums);
}

/* ---- the least that a job needs ---- */

static uint64_t least_tasks(const struct sch_shape *s)
{
	return larger(s->ntasks, s->nodes_min);
}

static uint64_t gpus_asked(const struct sch_ask *ask, uint32_t count)
{
	uint64_t most = 0;
	for (uint32_t i = 0; i < count; i++)
		if (sch__same(sch__text(ask[i].name), "gpu"))
			most = larger(most, ask[i].count);
	return most;
}

static struct amounts least_needed(const struct sch_state *st, const struct sch_capacity *c,
				   const struct sch_shape *s)
{
	uint64_t per_node = gpus_asked(s->ask, s->ask_count), mib;
	uint64_t per_task = per_node ? 0 : gpus_asked(s->task_ask, s->task_ask_count);
	enum sch_mem_kind kind;
	struct amounts need = {.nodes = s->nodes_min,
			       .cpus = sch__least_cpus(s),
			       .idle_nodes = s->exclusive ? s->nodes_min : 0,
			       .node_cpus = s->cpus_per_task,
			       .node_gpus = larger(per_node, per_task)};
	need.gpus =
	    larger(s->job_gpus, larger(product(per_node, s->nodes_min), product(per_task, least_tasks(s))));
	if (need.gpus && c->gpu_memory &&
	    (s->mem_kind == SCH_MEM_NONE || (s->mem_kind == SCH_MEM_GPU && !s->mem_mib)))
		return need;
	sch__part_mem(st, c->part, s->mem_kind, s->mem_mib, &kind, &mib);
	if (st->config.memory && kind == SCH_MEM_NODE) {
		need.node_mem_mib = mib;
		need.mem_mib = product(mib, s->nodes_min);
	} else if (st->config.memory && kind == SCH_MEM_CPU && !s->overcommit) {
		need.node_mem_mib = mib;
		need.mem_mib = product(mib, need.cpus);
	}
	return need;
}

static bool covers(const struct amounts *have, const struct amounts *need)
{
	return have->nodes >= need->nodes && have->cpus >= need->cpus && have->gpus >= need->gpus &&
	       have->mem_mib >= need->mem_mib && have->idle_nodes >= need->idle_nodes &&
	       have->node_cpus >= need->node_cpus && have->node_gpus >= need->node_gpus &&
	       have->node_mem_mib >= need->node_mem_mib;
}

/* ---- what is free now ---- */

static void add_node(struct amounts *sum, const struct sch_node *n, const struct sch_room *taken)
{
	uint64_t used = (uint64_t)taken->cores * n->tpc < taken->cpus ? taken->cores * n->tpc : taken->cpus;
	uint64_t cpus = remainder_of(n->row->cpus, used), gpus = 0;
	/* A node that declares no memory takes any request. */
	uint64_t mem_mib =
	    n->row->real_memory_mib ? remainder_of(n->row->real_memory_mib, taken->mem_mib) : UINT64_MAX;
	if (!cpus || taken->exclusive)
		return;
	for (size_t g = 0; g < n->row->n_gres; g++)
		if (n->gpu_entries >> g & 1)
			gpus = mu_fixed_add(gpus, remainder_of(n->row->gres[g]->count, taken->gres[g].count));
	sum->nodes++;
	sum->idle_nodes += taken->jobs == 0;
	sum->cpus += cpus;
	sum->gpus = mu_fixed_add(sum->gpus, gpus);
	sum->mem_mib = mu_fixed_add(sum->mem_mib, mem_mib);
	sum->node_cpus = larger(sum->node_cpus, cpus);
	sum->node_gpus = larger(sum->node_gpus, gpus);
	sum->node_mem_mib = larger(sum->node_mem_mib, mem_mib);
}

static const struct free_sum *add_up(struct sch_pass *p, struct sch_capacity *c, const struct sch_job *job,
				     int64_t length_usec)
{
	struct sch_gres_room no_gres[SCH_GRES_PER_NODE] = {0};
	const struct sch_room empty = {.gres = no_gres};
	struct free_sum *sum = mu_arena_alloc(p->arena, sizeof(*sum));
	int64_t now = p->st->cluster->now_usec;
	uint64_t budgeted = p->steps - p->setup;
	p->in = NULL;
	if (p->line)
		sch__pass_look_as(p, job);
	sum->length_usec = length_usec;
	for (uint32_t r = mu_bits_next(&p->avail, 0); r != UINT32_MAX; r = mu_bits_next(&p->avail, r + 1)) {
		const struct sch_node *n = p->st->by_rank[r];
		if (!mu_bits_test(&c->part->nodes, r))
			continue;
		const struct sch_room *taken = sch__overlay_see(&p->overlay, n);
		if (taken->stack || (p->line && p->line->sharing))
			taken = &empty;
		else if (p->line && p->line->spans[r])
			taken = sch__line_room(p->line, n, now, now + length_usec);
		add_node(&sum->free, n, taken);
		p->steps++;
	}
	if (c->sums_made++ < UNBUDGETED_SUMS)
		p->setup = p->steps - budgeted;
	mu_map_put_u64(&c->sums, (uint64_t)(INT64_MAX - length_usec), sum);
	return sum;
}

/* The sum for a shorter time is an upper bound too. A new one is made only if that does not rule JOB out. */
static bool may_start(struct sch_pass *p, struct sch_capacity *c, const struct sch_job *job)
{
	uint64_t version =
	    (uint64_t)p->moves + p->start.count + p->preempt.count + p->resume.count + !!p->line;
	bool shortens = sch__job_limit_may(job, c->part, job->time_min_sec);
	int64_t length_usec = sch__length(shortens ? job->time_min_sec : sch__job_limit_in(job, c->part));
	if (!p->line)
		length_usec = 0; /* Without plans, what is free now stays free. */
	struct amounts need = least_needed(p->st, c, job->shape);
	if (version != c->sums_version)
		mu_map_clear(&c->sums);
	c->sums_version = version;
	const struct free_sum *sum = mu_map_next_u64(&c->sums, (uint64_t)(INT64_MAX - length_usec), NULL);
	if (!sum || (sum->length_usec != length_usec && covers(&sum->free, &need)))
		sum = add_up(p, c, job, length_usec);
	if (covers(&sum->free, &need))
		return true;
	uint64_t preemptable = sch__pass_preemptable_cpus(p, job, c->part);
	return preemptable && preemptable + sum->free.cpus >= need.cpus;
}

/* ---- what becomes free within the backfill window ---- */

static bool shares_cpus(const struct sch_capacity *c, const struct sch_job *job)
{
	return c->oversubscribed && sch__share_most(c->part, job->shape) > 1;
}

/* With bf_max_job_user the site wants plans to reach past one user's many jobs. */
static bool too_deep(const struct sch_pass *p, const struct sch_capacity *c)
{
	return c->waiting_ahead >= plan_depth(p->st) && !p->st->config.bf_max_user;
}

static bool window_full(struct sch_pass *p, struct sch_capacity *c, const struct sch_job *job)
{
	struct sch_line *line = p->line;
	/* A new job may push the plans behind it aside. */
	if (shares_cpus(c, job) || sch__outranks(p->st, job, p->last) ||
	    (job->shape->part_count > 1 && p->st->accounts.policy.weight[SCH_W_PART]) ||
	    (job->reason == REASON_None && p->last && !sch__behind(p->st, job, p->last)))
		return false;
	/* First plans and starts only take CPUs, so the profile outlives them. */
	uint64_t version = (uint64_t)(p->moves - p->made) + p->preempt.count;
	if (!c->profile.count || version != c->profile_version) {
		uint64_t budgeted = p->steps - p->setup;
		bool first = !c->profile.count;
		line->me = NULL;
		line->above_only = line->claims_only = line->no_spans = false;
		c->profile = sch__line_profile(line, &c->part->nodes);
		c->profile_version = version;
		if (first)
			p->setup = p->steps - budgeted;
	}
	uint32_t i = sch__profile_fit(&c->profile, 0, sch__least_cpus(job->shape),
				      sch__length(sch__job_limit_in(job, c->part)));
	p->steps += i / MOMENTS_PER_STEP;
	return i == c->profile.count || c->profile.at_usec[i] > line->now_usec + p->st->config.bf_window_usec;
}

/* The first job of a cycle that waits is planned however far away. */
static bool out_of_reach(struct sch_pass *p, struct sch_capacity *c, const struct sch_job *job)
{
	return p->reserved && (too_deep(p, c) || (p->line && window_full(p, c, job)));
}

bool sch__capacity_out_of_reach(struct sch_pass *p, const struct sch_part *part, const struct sch_job *job)
{
	return part->queue.count > SCH_FULL_VISITS && out_of_reach(p, capacity_of(p, part), job);
}

void sch__capacity_count_waiting(struct sch_pass *p, const struct sch_part *part)
{
	if (part->queue.count > SCH_FULL_VISITS)
		capacity_of(p, part)->waiting_ahead++;
}

static bool may_get_plan(struct sch_pass *p, struct sch_capacity *c, const struct sch_job *job)
{
	if (p->reserved && too_deep(p, c))
		return false;
	return sch__pass_may_plan(p, job, c->part, 0, false) && !out_of_reach(p, c, job);
}

static bool rules_out(struct sch_pass *p, const struct sch_lane *lane, const struct sch_job *job)
{
	if (lane->part->queue.count <= SCH_FULL_VISITS || !lane->blocked || !p->st->config.backfill)
		return false;
	struct sch_capacity *c = capacity_of(p, lane->part);
	if (lane->head_key < c->deep_key || c->reserved || job->plan_start_usec || job->het_count ||
	    job->resv_want || job->shape->required || shares_cpus(c, job))
		return false;
	if (p->line && (job->reason == REASON_None || sch__outranks(p->st, job, p->last)))
		return false; /* It does not see the plans that the sums do. */
	if (job->shape->part_count > 1 && p->made)
		return false; /* This slice may have planned it in another partition. */
	p->steps += STEPS_PER_JOB;
	bool plans_here = sch__first_part(p->st, job) == lane->part;
	if (may_start(p, c, job) || (plans_here && may_get_plan(p, c, job)))
		return false;
	c->waiting_ahead += plans_here && job->reason == REASON_Priority;
	return true;
}

bool sch__capacity_rules_out(struct sch_pass *p, struct sch_lane *lane, const struct sch_job *job)
{
	if (rules_out(p, lane, job))
		return true;
	if (p->line || !p->line_due)
		return false;
	uint64_t steps_before = p->steps;
	sch__pass_line(p);
	p->setup += p->steps - steps_before;
	return rules_out(p, lane, job);
}
