/* proto/value/why.c: see why.h. */
#include "proto/value/why.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/value/states.h"
#include "proto/value/why_blocks.h"
#include "proto/value/why_idle.h"
#include "proto/value/why_order.h"
#include "proto/value/why_phrases.h"
#include "proto/value/why_quota.h"
#include "proto/value/why_stall.h"

#define KIND(name) MU__OBSTACLE_KIND__OBSTACLE_##name

static bool is_queue_reason(uint32_t reason)
{
	return reason == REASON_Resources || reason == REASON_Priority;
}

bool mu_why_same_wait(uint32_t reason, uint32_t other)
{
	return reason == other || (is_queue_reason(reason) && is_queue_reason(other));
}

bool mu_why_is_same_job(const Mu__JobRow *job, uint32_t id)
{
	return id && (id == job->id || id == job->array_job || id == job->het_job);
}

static void print_components(const Mu__WaitRow *w, struct mu_buf *out)
{
	enum { COMPONENTS_MAX = 8 };

	mu_buf_printf(out, "It is a heterogeneous job, whose %zu components start together", w->n_component);
	for (size_t i = 0; i < w->n_component && i < COMPONENTS_MAX; i++) {
		const Mu__WaitJob *c = w->component[i];

		mu_buf_printf(out, "%scomponent %zu requests %u node%s with %u CPU%s", i ? "; " : ": ", i, c->nodes,
			      why_plural(c->nodes), c->cpus, why_plural(c->cpus));
		if (c->gpus)
			mu_buf_printf(out, " and %" PRIu64 " GPU%s", c->gpus, why_plural(c->gpus));
		if (c->partition)
			mu_buf_printf(out, " in partition %s", c->partition);
	}
	mu_buf_str(out, ".\n");
}

static void print_demand(const Mu__WaitRow *w, bool is_0_2, struct mu_buf *out)
{
	char mem[24], span[32], type[64] = "";
	if (w->n_component) {
		print_components(w, out);
		return;
	}
	if (w->gpu_type)
		snprintf(type, sizeof type, "%.60s ", w->gpu_type);
	mu_buf_printf(out, "It requests %u node%s with %u CPU%s", w->nodes, why_plural(w->nodes), w->cpus,
		      why_plural(w->cpus));
	if (w->all_memory) {
		mu_buf_str(out, " and all memory of each node");
	} else if (w->mem_mib) {
		const char *unit = "node";

		if (w->mem_per_gpu)
			unit = "GPU";
		else if (w->mem_per_cpu)
			unit = "CPU";
		mu_mem_print(w->mem_mib, 0, mem);
		mu_buf_printf(out, ", %s of memory per %s", mem, unit);
	}
	if (w->gpus)
		mu_buf_printf(out, ", %" PRIu64 " %sGPU%s", w->gpus, w->devices ? "" : type, why_plural(w->gpus));
	if (w->devices && w->device && strcmp(w->device, "gpu") == 0 && !is_0_2)
		mu_buf_printf(out, ", %" PRIu64 " %sGPU%s per node", w->devices, type, why_plural(w->devices));
	else if (w->devices)
		mu_buf_printf(out, ", %" PRIu64 " %s%s per node", w->devices, type, w->device ? w->device : "devices");
	mu_span_print(w->time_limit_sec, 0, span);
	mu_buf_printf(out, w->time_limit_sec < 0 ? " without a time limit" : " for %s", span);
	if (w->limit_granted)
		mu_buf_str(out, " (set by an operator)");
	if (w->partition_count > 1)
		mu_buf_printf(out, " in one of %u partitions", w->partition_count);
	else if (w->partition)
		mu_buf_printf(out, " in partition %s", w->partition);
	if (w->options)
		mu_buf_printf(out, ", with %s", w->options);
	mu_buf_str(out, ".\n");
}

static void print_obstacle_head(const Mu__WaitRow *w, const Mu__Obstacle *o, bool names_component, struct mu_buf *out)
{
	mu_buf_printf(out, "  - %s", mu_job_reason_word(o->reason));
	if (names_component)
		mu_buf_printf(out, " of component %u", o->component);
	if (o->partition && w->partition_count > 1)
		mu_buf_printf(out, " in partition %s", o->partition);
	if (o->qos)
		mu_buf_printf(out, " with QOS %s", o->qos);
	if (o->gpu_type)
		mu_buf_printf(out, " with %s GPUs", o->gpu_type);
	mu_buf_str(out, o->never ? " (never): " : ": ");
}

static void print_obstacle_details(const Mu__WaitRow *w, const Mu__Obstacle *o, size_t most, const struct mu_zone *zone,
				   struct mu_buf *out)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf remedy = {0};

	why_print_nodes(o, most, zone, out);
	if (!o->item)
		why_print_jobs(o, most, zone, out);
	if (mu_why_remedy(w, o, &remedy))
		mu_buf_printf(out, "      What helps: %s\n", (const char *)remedy.data);
}

static bool names_component(const Mu__Obstacle *o)
{
	bool of_all = o->kind == KIND(PRIORITY) || (o->kind == KIND(RESOURCES) && !o->resource);

	return o->has_component && !of_all;
}

static void print_root_cause(const Mu__Obstacle *o, const struct mu_zone *zone, struct mu_buf *out);

static void print_obstacle(const Mu__WaitRow *w, const Mu__Obstacle *o, const struct mu_zone *zone, struct mu_buf *out)
{
	print_obstacle_head(w, o, names_component(o), out);
	mu_why_obstacle(w, o, zone, out);
	print_root_cause(o, zone, out);
	mu_buf_str(out, "\n");
	print_obstacle_details(w, o, SIZE_MAX, zone, out);
}

/* ---- the whole explanation ---- */

/* True if WAIT's start_usec allows for all of its obstacles. */
static bool has_start(const Mu__WaitRow *w)
{
	return w->start_usec && !w->never && !w->start_unknown && (w->planned || w->start_estimated || w->reason == REASON_Resources || w->reason == REASON_Priority);
}

/* A plan counts from the decision, and a run from its launch, so the two differ a little. */
enum { SAME_START_USEC = 5000000 };

int64_t mu_why_start(const Mu__WaitRow *w, const char **ret_nodes)
{
	bool agree = w->simulated_usec && llabs(w->simulated_usec - w->start_usec) <= SAME_START_USEC;

	*ret_nodes = NULL;
	if (w->simulated)
		*ret_nodes = w->simulated_nodes;
	else if (has_start(w))
		*ret_nodes = w->start_nodes;
	if (has_start(w) && (agree || !w->simulated))
		return w->start_usec;
	return w->simulated_usec;
}

bool mu_why_is_estimate(const Mu__WaitRow *w)
{
	const char *nodes;

	if (!mu_why_start(w, &nodes))
		return false;
	return w->simulated ? w->jobs_left_out > 0 : !w->planned;
}

static bool waits_for_kept_nodes(const Mu__WaitRow *w)
{
	for (size_t i = 0; i < w->n_obstacle; i++)
		if (w->obstacle[i]->kind == KIND(KEPT_NODES))
			return true;
	return false;
}

static void print_start(const Mu__WaitRow *w, const struct mu_zone *zone, struct mu_buf *out)
{
	if (w->start_unknown && !w->never && !w->simulated_usec && !waits_for_kept_nodes(w))
		mu_buf_str(out, "Its start time is unknown: a job in its way has no known end.\n");
	if (!has_start(w))
		return;
	mu_buf_str(out, w->planned ? "It is planned to start at " : "Its estimated start time is ");
	why_print_date(w->start_usec, zone, out);
	if (w->start_nodes)
		mu_buf_printf(out, " on %s", w->start_nodes);
	mu_buf_str(out, ".\n");
}

static void print_preemption(const Mu__WaitRow *w, const struct mu_zone *zone, struct mu_buf *out)
{
	if (w->reclaimed_for) {
		mu_buf_str(out, "Its last run was borrowing, and was reclaimed for the quota of ");
		why_print_owner(w->reclaimed_for, out);
		if (w->preempted_by)
			mu_buf_printf(out, ", by job %u", w->preempted_by);
		mu_buf_str(out, ".\n");
	} else if (w->preempted_by) {
		mu_buf_printf(out, "Its last run was preempted by job %u.\n", w->preempted_by);
	}
	why_print_quota_standing(w, zone, out);
	if (w->reclaims)
		return;
	for (size_t i = 0; i < w->n_victim; i++) {
		mu_buf_printf(out, i ? ", " : "Job%s ", why_plural(w->n_victim));
		why_print_id(w->victim[i], out);
	}
	if (w->n_victim)
		mu_buf_printf(out, " yield%s to it by preemption.\n", w->n_victim > 1 ? "" : "s");
	if (w->exempt_usec) {
		mu_buf_str(out, "The jobs it would preempt are exempt from preemption until ");
		why_print_date(w->exempt_usec, zone, out);
		mu_buf_str(out, ".\n");
	}
}

/* The pending jobs that get the resources of O first; NULL if there are none. */
static const Mu__Obstacle *queue_after(const Mu__WaitRow *w, const Mu__Obstacle *o)
{
	for (size_t i = 0; o->kind == KIND(RESOURCES) && i + 1 < w->n_obstacle; i++)
		if (w->obstacle[i] == o && w->obstacle[i + 1]->kind == KIND(PRIORITY))
			return w->obstacle[i + 1];
	return NULL;
}

/* The first of the jobs of O that shares its blocks with no other; NULL if there is none. */
static const Mu__WaitJob *block_holder(const Mu__Obstacle *o)
{
	for (size_t i = 0; i < o->n_job; i++)
		if (o->job[i]->own_blocks)
			return o->job[i];
	return NULL;
}

static void print_block_holder(const Mu__Obstacle *o, struct mu_buf *out)
{
	if (!block_holder(o))
		return;
	mu_buf_str(out, " Job ");
	why_print_id(block_holder(o), out);
	mu_buf_str(out, " has --exclusive=topo, and so holds every node of its block.");
}

/* Jobs that end well before the last one, as backfilled ones do, cost nothing. */
static void print_last_holder(const Mu__Obstacle *o, struct mu_buf *out)
{
	enum { MINUTE_USEC = 60000000 };

	if (o->n_job < 2 || o->n_job < o->job_count || o->job[o->n_job - 1]->until_usec != o->until_usec ||
	    o->job[o->n_job - 2]->until_usec + MINUTE_USEC > o->until_usec)
		return;
	mu_buf_str(out, " Only job ");
	why_print_id(o->job[o->n_job - 1], out);
	mu_buf_str(out, " runs that long.");
}

static void summarize_holders(const Mu__WaitRow *w, const Mu__Obstacle *o, const struct mu_zone *zone, struct mu_buf *out)
{
	const Mu__Obstacle *queue = queue_after(w, o);

	mu_buf_str(out, "waits for ");
	why_print_lacking(w, o, out);
	why_print_holders(o, out);
	if (queue) { /* The end of the holders would be mistaken for its start. */
		mu_buf_str(out, ", and is behind ");
		why_print_ids(queue, out);
		mu_buf_str(out, ".");
		mu_why_shared_limit(queue, out);
		why_print_order(queue, out);
		print_block_holder(o, out);
		return;
	}
	why_print_until(w, o->until_usec, zone, out);
	if (o->n_job && o->n_job == o->job_count && o->job[o->n_job - 1]->in_grace)
		mu_buf_str(out, ", when the grace time of the preemption ends");
	if (w->exempt_usec && w->exempt_usec == o->until_usec)
		mu_buf_str(out, ", when the exemption from preemption ends");
	mu_buf_str(out, ".");
	print_last_holder(o, out);
	print_block_holder(o, out);
}

static bool same_partition(const Mu__Obstacle *a, const Mu__Obstacle *b)
{
	return a->partition && b->partition && strcmp(a->partition, b->partition) == 0;
}

static bool is_alone_in_partition(const Mu__WaitRow *w, const Mu__Obstacle *o)
{
	for (size_t i = 0; i < w->n_obstacle; i++) {
		const Mu__Obstacle *other = w->obstacle[i];

		if (other != o && same_partition(other, o))
			return false;
	}
	return true;
}

/* A job starts when the first of its partitions is free. */
static const Mu__Obstacle *decisive_holders(const Mu__WaitRow *w, const Mu__Obstacle *best)
{
	for (size_t i = 0; i < w->n_obstacle; i++) {
		const Mu__Obstacle *o = w->obstacle[i];
		int64_t end = o->until_usec ? o->until_usec : INT64_MAX;
		int64_t best_end = best->until_usec ? best->until_usec : INT64_MAX;

		if (o->kind == KIND(RESOURCES) && end < best_end && is_alone_in_partition(w, o))
			best = o;
	}
	return best;
}

static void summarize_licenses(const Mu__WaitRow *w, const Mu__Obstacle *o, const struct mu_zone *zone, struct mu_buf *out)
{
	bool planned = o->n_job && o->job[0]->state == JOB_PENDING;

	mu_buf_printf(out, "waits for %" PRId64 " of license %s, %s ", o->requested, o->name, planned ? "kept for" : "held by");
	why_print_ids(o, out);
	why_print_until(w, o->until_usec, zone, out);
}

/* When running jobs release the resources or licenses of O. INT64_MAX: they have no known end; 0: does not apply. */
static int64_t held_until(const Mu__Obstacle *o)
{
	if (o->never || (o->kind != KIND(RESOURCES) && o->kind != KIND(LICENSES)))
		return 0;
	if (o->until_usec || !o->n_job)
		return o->until_usec;
	const Mu__WaitJob *last = o->job[o->n_job - 1];

	return last->state != JOB_PENDING && !last->until_usec ? INT64_MAX : 0;
}

/* Within a partition, a job waits for what is released last. */
static const Mu__Obstacle *held_longest(const Mu__WaitRow *w, const Mu__Obstacle *best)
{
	for (size_t i = 0; i < w->n_obstacle && held_until(best); i++)
		if (same_partition(w->obstacle[i], best) && held_until(w->obstacle[i]) > held_until(best))
			best = w->obstacle[i];
	return best;
}

/* True if O is a begin time, and another obstacle keeps the job waiting beyond it. */
static bool is_outlasted(const Mu__WaitRow *w, const Mu__Obstacle *o)
{
	const char *nodes;
	int64_t start_usec = mu_why_start(w, &nodes);

	if (o->kind != KIND(BEGIN_TIME))
		return false;
	bool starts_later = start_usec ? start_usec > o->until_usec + SAME_START_USEC : w->simulated;

	for (size_t i = 0; i < w->n_obstacle && starts_later; i++)
		if (w->obstacle[i]->kind != KIND(BEGIN_TIME))
			return true;
	return false;
}

/* True if O is one of several alternative dependencies, and the job will start through another. */
static bool is_bypassed(const Mu__WaitRow *w, const Mu__Obstacle *o)
{
	const char *nodes;

	if (!o->alternative || !o->item || !mu_why_start(w, &nodes))
		return false;
	bool root_is_stuck = o->root && o->root->state == JOB_PENDING &&
			     (!o->root->priority || o->root->reason == REASON_DependencyNeverSatisfied);

	return o->item->never || root_is_stuck;
}

/* Permanent obstacles come first, but may concern only one of its partitions. */
static const Mu__Obstacle *main_obstacle(const Mu__WaitRow *w)
{
	const Mu__Obstacle *first = NULL;

	for (size_t i = 0; i < w->n_obstacle; i++) {
		const Mu__Obstacle *o = w->obstacle[i];

		if (o->never != w->never || is_outlasted(w, o) || is_bypassed(w, o))
			continue;
		if (o->reason == w->reason || (w->reason == REASON_Priority && o->reason == REASON_Resources))
			return o;
		first = first ? first : o;
	}
	return first;
}

static bool differs(const char *a, const char *b)
{
	return a && b && strcmp(a, b) != 0;
}

/* When O ends, if that is known; else 0. */
static int64_t lifted_at(const Mu__WaitRow *w, const Mu__Obstacle *o)
{
	if (queue_after(w, o) || o->queued_count)
		return 0;
	if (o->kind == KIND(OWN_RESERVATION))
		return o->from_usec;
	return o->lifted_usec ? o->lifted_usec : o->until_usec;
}

/* How well O explains a start at START_USEC: the later it ends up to then, the better. 0: not at all. */
static int64_t relevance(const Mu__WaitRow *w, const Mu__Obstacle *o, int64_t start_usec)
{
	int64_t end_usec = lifted_at(w, o);

	if (o->never || is_bypassed(w, o) || differs(o->partition, w->simulated_partition) || differs(o->qos, w->simulated_qos))
		return 0;
	if (!end_usec) /* It may be the last, but one that is known to be so is better. */
		return start_usec - SAME_START_USEC;
	if (end_usec > start_usec + SAME_START_USEC)
		return 0;
	return end_usec > start_usec - SAME_START_USEC ? start_usec : end_usec;
}

/* The obstacle that ends last before the start; of equals, BEST. */
static const Mu__Obstacle *lifted_last(const Mu__WaitRow *w, const Mu__Obstacle *best, int64_t start_usec)
{
	for (size_t i = 0; i < w->n_obstacle; i++) {
		const Mu__Obstacle *o = w->obstacle[i];

		if (!w->simulated_partition && differs(o->partition, best->partition))
			continue;
		if (relevance(w, o, start_usec) > relevance(w, best, start_usec))
			best = o;
	}
	return best;
}

static bool has_no_end(const Mu__Obstacle *o);

static bool root_has_no_end(const Mu__Obstacle *o)
{
	for (size_t i = 0; o->root_wait && i < o->root_wait->n_obstacle; i++)
		if (has_no_end(o->root_wait->obstacle[i]))
			return true;
	return o->root && o->root->state == JOB_PENDING && !o->root->priority;
}

/* True if time alone does not remove O. */
static bool has_no_end(const Mu__Obstacle *o)
{
	if (o->kind == KIND(HOLD) || o->kind == KIND(PARTITION_STATE) || o->kind == KIND(NODES_DOWN))
		return true;
	if (o->kind == KIND(DEPENDENCY))
		return o->root_never || root_has_no_end(o);
	if (o->kind == KIND(QUOTA))
		return !o->job_count;
	if (o->kind == KIND(LIMIT))
		return !o->lifted_usec && o->n_job && !o->job[o->n_job - 1]->until_usec;
	return held_until(o) == INT64_MAX;
}

static const Mu__Obstacle *without_end(const Mu__WaitRow *w, const Mu__Obstacle *best)
{
	for (size_t i = 0; i < w->n_obstacle && !has_no_end(best); i++)
		if (!w->obstacle[i]->never && has_no_end(w->obstacle[i]) && !differs(w->obstacle[i]->partition, best->partition))
			return w->obstacle[i];
	return best;
}

/* The obstacle that the summary is about. ONLY is the result of mu_why_only_obstacle. */
static const Mu__Obstacle *cause_of(const Mu__WaitRow *w, const Mu__Obstacle *only)
{
	const Mu__Obstacle *o = main_obstacle(w);
	const char *nodes;
	int64_t start_usec = mu_why_start(w, &nodes);

	if (w->later_obstacle)
		return w->later_obstacle;
	o = o ? held_longest(w, o) : only;
	if (o->kind == KIND(RESOURCES))
		o = decisive_holders(w, o);
	if (w->never)
		return o;
	return start_usec ? lifted_last(w, o, start_usec) : without_end(w, o);
}

/* Appends "waits for ...", or returns false if O needs a sentence of its own. */
static bool summarize(const Mu__WaitRow *w, const Mu__Obstacle *o, const struct mu_zone *zone, struct mu_buf *out)
{
	if (o->kind == KIND(RESOURCES)) {
		summarize_holders(w, o, zone, out);
	} else if (o->kind == KIND(LICENSES) && o->name && o->job_count && !o->never) {
		summarize_licenses(w, o, zone, out);
		mu_buf_str(out, ".");
	} else if (o->kind == KIND(PRIORITY)) {
		mu_buf_str(out, "waits behind ");
		why_print_ids(o, out);
		if (o->for_limit || o->for_quota || (o->other_limit && o->job_count == 1))
			mu_buf_printf(out, ", which waits for room under the same %s, and which it would delay.",
				      o->for_quota ? "quota" : "limit");
		else
			mu_buf_printf(out, ", which need%s the same resources first.", o->job_count == 1 ? "s" : "");
		mu_why_shared_limit(o, out);
		why_print_order(o, out);
	} else {
		return false;
	}
	return true;
}

static void print_sentence(const Mu__WaitRow *w, const Mu__Obstacle *o, const struct mu_zone *zone, struct mu_buf *out)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf clause = {0};

	if (summarize(w, o, zone, &clause))
		mu_buf_printf(out, "It %s", (const char *)clause.data);
	else
		mu_why_obstacle(w, o, zone, out);
}

/* O in brief, and for a limit on one type of GPU what keeps the job from the other types. */
static void print_sentences(const Mu__WaitRow *w, const Mu__Obstacle *o, const struct mu_zone *zone, struct mu_buf *out)
{
	print_sentence(w, o, zone, out);
	print_root_cause(o, zone, out);
	if (!o->other_gpus)
		return;
	mu_buf_str(out, " It accepts GPUs of any type, but cannot get the others either. ");
	print_sentence(w, o->other_gpus, zone, out);
}

void mu_why_cause(const Mu__WaitRow *w, const struct mu_zone *zone, struct mu_buf *out)
{
	Mu__Obstacle only = mu_why_only_obstacle(w);
	const Mu__Obstacle *o = cause_of(w, &only);

	if (w->n_component && names_component(o))
		mu_buf_printf(out, "For component %u: ", o->component);
	if (o->qos)
		mu_buf_printf(out, "With QOS %s: ", o->qos);
	if (o->gpu_type)
		mu_buf_printf(out, "It accepts GPUs of any type. With %s GPUs: ", o->gpu_type);
	if (o == w->later_obstacle)
		mu_buf_str(out, "When its other obstacles end, it runs into a reservation. ");
	print_sentences(w, o, zone, out);
	for (size_t i = 0; i < w->n_idle; i++)
		if (w->idle[i]->cause == MU__IDLE_CAUSE__IDLE_TOPOLOGY && w->idle[i]->name && o->kind != KIND(SWITCHES)) {
			mu_buf_printf(out, " Enough nodes are idle, but not in the places that %s needs.", w->idle[i]->name);
			break;
		}
}

/* Plans and simulations expect nodes to clean up at once, so a start that is due says nothing beside a stall. */
static bool is_stalled(const Mu__WaitRow *w)
{
	const char *nodes;
	int64_t start_usec = mu_why_start(w, &nodes);

	return w->n_stall && start_usec && start_usec <= w->now_usec + SAME_START_USEC;
}

static void print_stalls(const Mu__WaitRow *w, size_t first, size_t most, const struct mu_zone *zone, struct mu_buf *out)
{
	for (size_t i = first; i < w->n_stall && i < most; i++) {
		mu_why_stall(w->stall[i], zone, out);
		mu_buf_str(out, "\n");
	}
}

void mu_why_summary(const Mu__WaitRow *w, const struct mu_zone *zone, struct mu_buf *out)
{
	const char *nodes;
	int64_t start_usec = mu_why_start(w, &nodes);

	if (is_stalled(w)) {
		mu_buf_str(out, "can start once its nodes are ready. ");
		mu_why_stall(w->stall[0], zone, out);
		return;
	}
	if (start_usec) {
		mu_buf_printf(out, "is %s to start ", mu_why_is_estimate(w) ? "estimated" : "expected");
		if (start_usec > w->now_usec) {
			mu_buf_str(out, "at ");
			why_print_clock(w, start_usec, zone, out);
		} else {
			mu_buf_str(out, "now");
		}
		if (nodes)
			mu_buf_printf(out, " on %s", nodes);
		mu_buf_str(out, ". ");
	} else {
		mu_buf_str(out, w->never ? "can never start as things are. " : "has no expected start. ");
	}
	if (w->missed_deadline_usec) {
		mu_buf_str(out, "It cannot start in time to finish by its deadline, ");
		why_print_clock(w, w->missed_deadline_usec, zone, out);
		mu_buf_str(out, ", and so will be cancelled unless other jobs end early. ");
	}
	mu_why_cause(w, zone, out);
}

void mu_why_responsive(const Mu__PriorityRow *factors, struct mu_buf *out)
{
	const char *source = "its time limit";
	char length[32];

	if (!factors || !factors->responsive_weight)
		return;
	if (factors->length_source == MU__LENGTH_SOURCE__LENGTH_PENDING)
		source = "all of its user's pending jobs";
	if (factors->length_source == MU__LENGTH_SOURCE__LENGTH_RUNNING)
		source = "the share of the cluster that its user holds";
	if (factors->length_source == MU__LENGTH_SOURCE__LENGTH_HISTORY)
		source = "its user's recent jobs of that size";
	mu_span_print(factors->length_sec, 0, length);
	mu_buf_printf(out, "The responsive policy favors short jobs and long waits: it gets %" PRIu64 " of %" PRIu64
		      " priority points, and counts as %s long because of %s.",
		      (uint64_t)factors->responsive, (uint64_t)factors->responsive_weight, length, source);
}

/* Returns the number of obstacles. */
static size_t print_introduction(const Mu__WaitRow *w, bool is_0_2, struct mu_buf *out)
{
	size_t count = w->n_obstacle ? w->n_obstacle : 1;
	print_demand(w, is_0_2, out);
	if (w->last_failure)
		mu_buf_printf(out, "Its last launch failed: %s\n", w->last_failure);
	mu_buf_printf(out, "%s%zu obstacle%s:\n",
		      w->never ? "It can never start unless its request or the configuration changes. " : "", count,
		      why_plural(count));
	return count;
}

static void print_idle(const Mu__WaitRow *w, const struct mu_zone *zone, struct mu_buf *out)
{
	if (w->blocks) {
		mu_why_blocks(w, out);
		mu_buf_str(out, "\n");
	}
	mu_why_idle(w, out);
	mu_why_idle_reservations(w, zone, out);
	if (w->n_idle)
		mu_buf_str(out, "\n");
}

static void print_policy(const Mu__WaitRow *w, struct mu_buf *out)
{
	if (!w->factors || !w->factors->responsive_weight)
		return;
	mu_why_responsive(w->factors, out);
	mu_buf_str(out, "\n");
}

/* Says where the bound on the controller's work has made the answer less than exact. */
static void print_accuracy(const Mu__WaitRow *w, struct mu_buf *out)
{
	const char *nodes;
	bool has_start_time = mu_why_start(w, &nodes) != 0;

	if (w->jobs_left_out && !w->never) {
		mu_buf_printf(out, "The queue is long, so %u pending jobs were not examined", w->jobs_left_out);
		if (w->ahead_left_out && !w->planned)
			mu_buf_printf(out, "; about %u of them are ahead of it", w->ahead_left_out);
		mu_buf_str(out, ".\n");
	}
	if (w->search_cut)
		mu_buf_str(out, "The search was cut short, so some of the jobs that it names may not be in its way.\n");
	if (has_start_time && !w->simulated && !w->planned)
		mu_buf_str(out, "Its start could not be simulated, and is only estimated from the jobs ahead.\n");
}

static void print_fully(const Mu__WaitRow *w, const struct mu_zone *zone, struct mu_buf *out)
{
	Mu__Obstacle only = mu_why_only_obstacle(w);
	size_t count = print_introduction(w, false, out);

	for (size_t i = 0; i < count; i++)
		print_obstacle(w, w->n_obstacle ? w->obstacle[i] : &only, zone, out);
	print_stalls(w, 0, SIZE_MAX, zone, out);
	if (w->on_expected_nodes)
		mu_buf_str(out, "These are the obstacles on its expected nodes. An early end of other jobs could start it elsewhere.\n");
	print_idle(w, zone, out);
	print_policy(w, out);
	print_preemption(w, zone, out);
	print_start(w, zone, out);
	print_accuracy(w, out);
}

/* ---- the brief text ---- */

enum { BRIEF_ITEMS = 2, BRIEF_OBSTACLES = 6 };

bool mu_why_has_certain_remedy(const Mu__WaitRow *w, const Mu__Obstacle *o)
{
	const char *nodes;

	if (o->kind == KIND(BEGIN_TIME))
		return !is_outlasted(w, o);
	if (mu_why_start(w, &nodes)) /* It gets past O, for example in another partition. */
		return false;
	if (o->kind == KIND(QUOTA))
		return why_quota_remedy(o) != NULL;
	if (o->kind == KIND(DEPENDENCY))
		return o->never || o->root_never || (o->root && !o->root->priority);
	return o->kind == KIND(HOLD) || o->kind == KIND(PARTITION_STATE) || o->kind == KIND(ACCESS);
}

/* True if --borrow=yes removes O, and nothing else is known to be in the way then. */
static bool borrowing_helps(const Mu__WaitRow *w, const Mu__Obstacle *o)
{
	for (size_t i = 0; i < w->n_obstacle; i++)
		if (w->obstacle[i]->reason != REASON_AccountQuota && !w->obstacle[i]->gpu_type)
			return false;
	return o->reason == REASON_AccountQuota;
}

bool mu_why_certain_remedy(const Mu__WaitRow *w, struct mu_buf *out)
{
	Mu__Obstacle only = mu_why_only_obstacle(w);
	const Mu__Obstacle *o = cause_of(w, &only);

	bool is_worth_telling = w->never || borrowing_helps(w, o) || mu_why_has_certain_remedy(w, o);

	return is_worth_telling && mu_why_remedy(w, o, out);
}

static void print_cause_details(const Mu__WaitRow *w, const Mu__Obstacle *o, const struct mu_zone *zone, struct mu_buf *out)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf remedy = {0};

	why_print_nodes(o, BRIEF_ITEMS, zone, out);
	if (!o->item)
		why_print_jobs(o, BRIEF_ITEMS, zone, out);
	if (o->kind == KIND(RESOURCES) && o->name && o->nodes_free && !w->blocks && !block_holder(o))
		mu_buf_printf(out, "The rules of %s limit which free resources it can get.\n", o->name);
	if (mu_why_certain_remedy(w, &remedy))
		mu_buf_printf(out, "What helps: %s\n", (const char *)remedy.data);
}

static void print_further_head(const Mu__WaitRow *w, const Mu__Obstacle *o, struct mu_buf *out)
{
	mu_buf_str(out, "Also");
	if (names_component(o))
		mu_buf_printf(out, " for component %u", o->component);
	if (o->partition && w->partition_count > 1)
		mu_buf_printf(out, " in partition %s", o->partition);
	if (o->qos)
		mu_buf_printf(out, " with QOS %s", o->qos);
	if (o->gpu_type)
		mu_buf_printf(out, " with %s GPUs", o->gpu_type);
	mu_buf_str(out, o->never ? ", permanently: " : ": ");
}

static void print_further_obstacle(const Mu__WaitRow *w, const Mu__Obstacle *o, const struct mu_zone *zone, struct mu_buf *out)
{
	print_further_head(w, o, out);
	print_sentences(w, o, zone, out);
	mu_buf_str(out, "\n");
	why_print_nodes(o, BRIEF_ITEMS, zone, out);
	if (o->kind == KIND(LIMIT) || o->kind == KIND(QUOTA))
		why_print_jobs(o, BRIEF_ITEMS, zone, out);
}

/* True if O will end, but in a partition that the job can never use anyway. */
static bool is_moot(const Mu__WaitRow *w, const Mu__Obstacle *o)
{
	for (size_t i = 0; i < w->n_obstacle && !w->never && !o->never; i++)
		if (w->obstacle[i]->never && !w->obstacle[i]->qos && same_partition(w->obstacle[i], o))
			return true;
	return false;
}

/* True if obstacle I needs a sentence beside that about CAUSE. */
static bool is_further(const Mu__WaitRow *w, size_t i, const Mu__Obstacle *cause)
{
	const Mu__Obstacle *o = w->obstacle[i];
	bool told = o == cause || (i && queue_after(w, w->obstacle[i - 1]) == o);

	return !told && !is_moot(w, o);
}

/* Appends what keeps the job at the end of the dependency O from starting. */
static void print_root_cause(const Mu__Obstacle *o, const struct mu_zone *zone, struct mu_buf *out)
{
	const Mu__WaitRow *w = o->root_wait;
	size_t others = 0;

	if (!o->root || !w)
		return;
	Mu__Obstacle only = mu_why_only_obstacle(w);
	const Mu__Obstacle *cause = cause_of(w, &only);

	mu_buf_str(out, " The answer for job ");
	why_print_id(o->root, out);
	mu_buf_str(out, ": ");
	mu_why_cause(w, zone, out);
	for (size_t i = 0; i < w->n_obstacle; i++) {
		if (!is_further(w, i, cause) || others++ >= BRIEF_ITEMS)
			continue;
		mu_buf_str(out, " ");
		print_further_head(w, w->obstacle[i], out);
		print_sentences(w, w->obstacle[i], zone, out);
	}
}

static void print_briefly(const Mu__WaitRow *w, const struct mu_zone *zone, struct mu_buf *out)
{
	Mu__Obstacle only = mu_why_only_obstacle(w);
	const Mu__Obstacle *cause = cause_of(w, &only), *queue = queue_after(w, cause);
	size_t others = 0;
	const char *nodes;

	print_cause_details(w, cause, zone, out);
	if (queue)
		why_print_jobs(queue, BRIEF_ITEMS, zone, out);
	for (size_t i = 0; i < w->n_obstacle; i++)
		if (is_further(w, i, cause) && others++ < BRIEF_OBSTACLES)
			print_further_obstacle(w, w->obstacle[i], zone, out);
	if (others > BRIEF_OBSTACLES)
		mu_buf_printf(out, "It has %zu more obstacle%s.\n", others - BRIEF_OBSTACLES, why_plural(others - BRIEF_OBSTACLES));
	print_stalls(w, is_stalled(w) ? 1 : 0, BRIEF_ITEMS, zone, out);
	if (w->earlier_tasks)
		mu_buf_printf(out, "%u earlier task%s of its array %s first.\n", w->earlier_tasks, why_plural(w->earlier_tasks),
			      w->earlier_tasks == 1 ? "starts" : "start");
	print_demand(w, false, out);
	print_idle(w, zone, out);
	if (w->last_failure)
		mu_buf_printf(out, "Its last launch failed: %s\n", w->last_failure);
	print_policy(w, out);
	print_preemption(w, zone, out);
	int64_t start_usec = mu_why_start(w, &nodes);

	if (start_usec && w->planned && has_start(w) && start_usec != w->start_usec && !is_stalled(w)) {
		mu_buf_str(out, "squeue --start shows the present plan, ");
		why_print_clock(w, w->start_usec, zone, out);
		mu_buf_str(out, ", which will change as other jobs end.\n");
	} else if (!start_usec && !w->simulated && !w->never && !w->start_unknown) {
		mu_buf_str(out, "The scheduler has not planned it yet, and its start could not be simulated.\n");
	}
	print_accuracy(w, out);
}

void mu_why_print(const Mu__WaitRow *w, const struct mu_zone *zone, bool verbose, struct mu_buf *out)
{
	if (verbose)
		print_fully(w, zone, out);
	else
		print_briefly(w, zone, out);
}

/* ---- the text of version 0.2.0 ---- */

static void forget_job_details(Mu__WaitJob *const *jobs, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		jobs[i]->id = NULL;
		jobs[i]->in_grace = jobs[i]->gives_way = jobs[i]->higher_tier = jobs[i]->has_factor = false;
		jobs[i]->gpus = 0;
	}
}

static void print_shortages(const Mu__WaitRow *w, const Mu__Obstacle *o, struct mu_buf *out)
{
	const struct {
		uint32_t nodes;
		const char *what;
	} shortages[] = {{o->short_cpus, "CPUs"}, {o->short_mem, "memory"}, {o->short_devices, w->device ? w->device : "devices"}};
	bool any = false;

	if (!o->has_node_count) {
		mu_buf_str(out, "The resources it needs are allocated to other jobs.");
		return;
	}
	mu_buf_printf(out, "Of %u node%s that it may use, %u %s free resources for one of its tasks", o->node_count,
		      why_plural(o->node_count), o->nodes_free, o->nodes_free == 1 ? "has" : "have");
	for (size_t i = 0; i < sizeof shortages / sizeof *shortages; i++) {
		uint32_t nodes = shortages[i].nodes;

		if (!nodes)
			continue;
		mu_buf_printf(out, "%s%u %s %s", any ? ", " : " (", nodes, nodes == 1 ? "lacks" : "lack", shortages[i].what);
		any = true;
	}
	mu_buf_str(out, any ? ")." : ".");
	if (o->name && o->nodes_free)
		mu_buf_printf(out, " The rules of %s limit which of them it can get.", o->name);
}

static void print_obstacle_0_2(const Mu__WaitRow *w, Mu__Obstacle *o, const struct mu_zone *zone, struct mu_buf *out)
{
	forget_job_details(o->job, o->n_job);
	o->root = NULL;
	o->order = NULL;
	o->queued_count = 0;
	o->restart_delay = false;
	o->other_limit = NULL;
	o->root_never = false;
	o->lifted_usec = 0;
	o->qos = o->gpu_type = NULL;
	o->whole_array = false;
	o->arrangement = NULL;
	if (o->limit) {
		o->limit->unit = o->limit->partition = NULL;
		o->limit->set_aside = 0;
	}
	if (o->item) { /* The sentence then names the job by its number. */
		o->n_job = 0;
		o->job_count = 0;
	}
	print_obstacle_head(w, o, o->has_component, out);
	if (o->kind == KIND(RESOURCES))
		print_shortages(w, o, out);
	else
		mu_why_obstacle(w, o, zone, out);
	mu_buf_str(out, "\n");
	print_obstacle_details(w, o, SIZE_MAX, zone, out);
}

void mu_why_print_0_2(Mu__WaitRow *w, const struct mu_zone *zone, struct mu_buf *out)
{
	Mu__Obstacle only = mu_why_only_obstacle(w);

	w->all_memory = false;
	w->gpus = 0;
	w->options = NULL;
	w->held_by = NULL;
	w->gpu_type = NULL;
	w->n_component = 0;
	w->limit_granted = false;
	forget_job_details(w->victim, w->n_victim);
	size_t count = print_introduction(w, true, out);

	for (size_t i = 0; i < count; i++)
		print_obstacle_0_2(w, w->n_obstacle ? w->obstacle[i] : &only, zone, out);
	print_preemption(w, zone, out);
	if (has_start(w))
		print_start(w, zone, out);
}
