/* proto/value/why.c: see why.h. */
#include "proto/value/why.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/value/states.h"
#include "proto/value/trace.h"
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

static void print_demand(const Mu__WaitRow *w, struct mu_buf *out)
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
	if (w->devices && w->device && strcmp(w->device, "gpu") == 0)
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

static bool names_component(const Mu__Obstacle *o)
{
	bool of_all = o->kind == KIND(PRIORITY) || (o->kind == KIND(RESOURCES) && !o->resource);

	return o->has_component && !of_all;
}

static void print_root_cause(const Mu__Obstacle *o, const struct mu_zone *zone, struct mu_buf *out);
static void print_sentence(const Mu__WaitRow *w, const Mu__Obstacle *o, const struct mu_zone *zone, struct mu_buf *out);

static void print_other_gpus(const Mu__WaitRow *w, const Mu__Obstacle *o, const struct mu_zone *zone, struct mu_buf *out)
{
	if (!o->other_gpus)
		return;
	mu_buf_str(out, " It accepts GPUs of any type, but cannot get the others either. ");
	print_sentence(w, o->other_gpus, zone, out);
}

bool mu_why_is_estimate(const Mu__WaitRow *w)
{
	return w->start_usec && !w->simulated;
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
		return;
	}
	why_print_until(w, o->until_usec, zone, out);
	if (o->n_job && o->n_job == o->job_count && o->job[o->n_job - 1]->in_grace)
		mu_buf_str(out, ", when the grace time of the preemption ends");
	if (w->exempt_usec && w->exempt_usec == o->until_usec)
		mu_buf_str(out, ", when the exemption from preemption ends");
	mu_buf_str(out, ".");
}

static void summarize_licenses(const Mu__WaitRow *w, const Mu__Obstacle *o, const struct mu_zone *zone, struct mu_buf *out)
{
	bool planned = o->n_job && o->job[0]->state == JOB_PENDING;

	mu_buf_printf(out, "waits for %" PRId64 " of license %s, %s ", o->requested, o->name, planned ? "kept for" : "held by");
	why_print_ids(o, out);
	why_print_until(w, o->until_usec, zone, out);
}

/* The obstacle that the summary is about. */
static const Mu__Obstacle *cause_of(const Mu__WaitRow *w)
{
	static const Mu__Obstacle none = MU__OBSTACLE__INIT;

	if (w->later_obstacle) /* Only controllers of 0.7.0 send it. */
		return w->later_obstacle;
	for (size_t i = 0; i < w->n_obstacle; i++)
		if (w->obstacle[i]->is_main)
			return w->obstacle[i];
	return w->n_obstacle ? w->obstacle[0] : &none;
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
	print_root_cause(o, zone, out);
	print_other_gpus(w, o, zone, out);
}

void mu_why_cause(const Mu__WaitRow *w, const struct mu_zone *zone, struct mu_buf *out)
{
	const Mu__Obstacle *o = cause_of(w);

	if (w->n_component && names_component(o))
		mu_buf_printf(out, "For component %u: ", o->component);
	if (o->qos)
		mu_buf_printf(out, "With QOS %s: ", o->qos);
	if (o->gpu_type)
		mu_buf_printf(out, "It accepts GPUs of any type. With %s GPUs: ", o->gpu_type);
	print_sentence(w, o, zone, out);
	for (size_t i = 0; i < w->n_idle; i++)
		if (w->idle[i]->cause == MU__IDLE_CAUSE__IDLE_TOPOLOGY && w->idle[i]->name && o->kind != KIND(SWITCHES)) {
			mu_buf_printf(out, " Enough nodes are idle, but not in the places that %s needs.", w->idle[i]->name);
			break;
		}
}

/* Plans and simulations expect nodes to clean up at once, so a start that is due says nothing beside a stall. */
static bool is_stalled(const Mu__WaitRow *w)
{
	enum { SAME_START_USEC = 5000000 };

	return w->n_stall && w->start_usec && w->start_usec <= w->now_usec + SAME_START_USEC;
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
	if (is_stalled(w)) {
		mu_buf_str(out, "can start once its nodes are ready. ");
		mu_why_stall(w->stall[0], zone, out);
		return;
	}
	if (w->start_usec && !w->never) { /* A rough start does not allow for every permanent obstacle. */
		mu_buf_printf(out, "is %s to start ", mu_why_is_estimate(w) ? "roughly estimated" : "expected");
		if (w->start_usec > w->now_usec) {
			mu_buf_str(out, "at ");
			why_print_clock(w, w->start_usec, zone, out);
		} else {
			mu_buf_str(out, "now");
		}
		if (w->start_nodes)
			mu_buf_printf(out, " on %s", w->start_nodes);
		mu_buf_str(out, ". ");
	} else if (!w->simulated && !w->never && !w->start_unknown && w->reason != REASON_PartitionDown && w->reason != REASON_PartitionInactive) {
		mu_buf_str(out, "has an unknown start, because the last simulation did not reach it. ");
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

static void print_accuracy(const Mu__WaitRow *w, struct mu_buf *out)
{
	if (w->ahead_left_out && !w->never)
		mu_buf_printf(out, "The queue is long, so its obstacles leave out %u pending jobs; about %u of them are ahead of it.\n",
			      w->jobs_left_out, w->ahead_left_out);
	if (w->search_cut)
		mu_buf_str(out, "The search was cut short, so some of the jobs that it names may not be in its way.\n");
}

/* Appends a line about the likely start, if there is one that differs from the expected start. */
static void add_likely_start(const Mu__WaitRow *w, const struct mu_zone *zone, struct mu_buf *out)
{
	enum { MINUTE_USEC = 60000000 };

	if (!w->forecast || !w->forecast->likely_usec || llabs(w->start_usec - w->forecast->likely_usec) < MINUTE_USEC)
		return;
	mu_buf_str(out, "Its likely start is ");
	why_print_clock(w, w->forecast->likely_usec, zone, out);
	mu_buf_str(out, ", if jobs run as long as recent jobs did.\n");
}

/* ---- the lines after the main cause ---- */

enum { BRIEF_ITEMS = 2, BRIEF_OBSTACLES = 3 };

bool mu_why_has_certain_remedy(const Mu__WaitRow *w, const Mu__Obstacle *o)
{
	if (o->kind == KIND(BEGIN_TIME))
		return w->n_obstacle == 1;
	if (w->start_usec) /* It gets past O, for example in another partition. */
		return false;
	if (o->kind == KIND(QUOTA))
		return why_quota_remedy(o) != NULL;
	if (o->kind == KIND(DEPENDENCY))
		return o->never || o->root_never || (o->root && !o->root->priority);
	return o->kind == KIND(HOLD) || o->kind == KIND(PARTITION_STATE) || o->kind == KIND(ACCESS);
}

bool mu_why_certain_remedy(const Mu__WaitRow *w, struct mu_buf *out)
{
	const Mu__Obstacle *o = cause_of(w);

	bool is_worth_telling = w->never || (o->reason == REASON_AccountQuota && w->n_obstacle == 1) || mu_why_has_certain_remedy(w, o);

	return is_worth_telling && mu_why_remedy(w, o, out);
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

/* True if the sentence about CAUSE, or about the obstacle before it, covers obstacle I. */
static bool is_told(const Mu__WaitRow *w, size_t i, const Mu__Obstacle *cause)
{
	return w->obstacle[i] == cause || (i && queue_after(w, w->obstacle[i - 1]) == w->obstacle[i]);
}

/* True if O is temporary, and the job is expected to start in another partition. */
static bool is_avoided(const Mu__WaitRow *w, const Mu__Obstacle *o)
{
	return !o->never && o->partition && w->simulated_partition && strcmp(o->partition, w->simulated_partition) != 0;
}

/* Appends what keeps the job at the end of the dependency O from starting. */
static void print_root_cause(const Mu__Obstacle *o, const struct mu_zone *zone, struct mu_buf *out)
{
	const Mu__WaitRow *w = o->root_wait;
	size_t others = 0;

	if (!o->root || !w)
		return;
	const Mu__Obstacle *cause = cause_of(w);

	mu_buf_str(out, " The answer for job ");
	why_print_id(o->root, out);
	mu_buf_str(out, ": ");
	mu_why_cause(w, zone, out);
	for (size_t i = 0; i < w->n_obstacle; i++) {
		if (is_told(w, i, cause) || is_avoided(w, w->obstacle[i]) || others++ >= BRIEF_ITEMS)
			continue;
		mu_buf_str(out, " ");
		print_further_head(w, w->obstacle[i], out);
		print_sentence(w, w->obstacle[i], zone, out);
	}
}

/* Appends the lines of TEXT as one. Indented lines become a list. */
static void join_lines(const char *text, struct mu_buf *out)
{
	bool in_list = false;

	for (const char *line = text; *line;) {
		size_t indent = strspn(line, " "), len = strcspn(line, "\n");

		if (in_list)
			mu_buf_str(out, indent ? "," : ".");
		if (line != text)
			mu_buf_str(out, " ");
		mu_buf_printf(out, "%s%.*s", indent && !in_list ? "In its way: " : "", (int)(len - indent), line + indent);
		in_list = indent > 0;
		line += line[len] ? len + 1 : len;
	}
	mu_buf_str(out, in_list ? ".\n" : "\n");
}

/* The lines of the text. The brief text limits its lists, and joins the lines of each paragraph. */
struct text {
	const Mu__WaitRow *wait;
	const struct mu_zone *zone;
	bool verbose;
	struct mu_buf lines; /* of the open paragraph */
	struct mu_buf *out;
};

static size_t limit(const struct text *t, size_t brief_count)
{
	return t->verbose ? SIZE_MAX : brief_count;
}

static void end_paragraph(struct text *t)
{
	if (t->verbose)
		mu_buf_add(t->out, t->lines.data, t->lines.len);
	else if (t->lines.len)
		join_lines((const char *)t->lines.data, t->out);
	mu_buf_reset(&t->lines);
}

/* Lists the nodes of O and up to MOST_JOBS of its jobs. The sentence about a dependency has named its job already. */
static void print_items(struct text *t, const Mu__Obstacle *o, size_t most_jobs)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf remedy = {0};

	why_print_nodes(o, limit(t, BRIEF_ITEMS), t->zone, &t->lines);
	if (!o->item && most_jobs)
		why_print_jobs(o, most_jobs, t->zone, &t->lines);
	if (t->verbose && mu_why_remedy(t->wait, o, &remedy))
		mu_buf_printf(&t->lines, "      What helps: %s\n", (const char *)remedy.data);
}

/* Lists what is behind the sentence about O, which also covers the queue for its resources. */
static void print_obstacle_items(struct text *t, const Mu__Obstacle *o, bool is_cause)
{
	const Mu__Obstacle *queue = queue_after(t->wait, o);

	print_items(t, o, limit(t, is_cause ? BRIEF_ITEMS : 0));
	if (queue)
		print_items(t, queue, limit(t, is_cause ? 1 : 0));
	if (o->kind == KIND(RESOURCES) && o->name && (is_cause || t->verbose))
		mu_buf_printf(&t->lines, "The rules of %s limit which free resources it can get.\n", o->name);
}

static void print_further_obstacles(struct text *t, const Mu__Obstacle *cause)
{
	const Mu__WaitRow *w = t->wait;
	size_t count = 0, most = limit(t, BRIEF_OBSTACLES);

	for (size_t i = 0; i < w->n_obstacle; i++) {
		if (is_told(w, i, cause) || (!t->verbose && is_avoided(w, w->obstacle[i])) || count++ >= most)
			continue;
		print_further_head(w, w->obstacle[i], &t->lines);
		print_sentence(w, w->obstacle[i], t->zone, &t->lines);
		mu_buf_str(&t->lines, "\n");
		print_obstacle_items(t, w->obstacle[i], false);
	}
	if (count > most)
		mu_buf_printf(&t->lines, "It has %zu more obstacle%s.\n", count - most, why_plural(count - most));
}

/* What only the verbose text has. */
static void print_scheduler_details(struct text *t)
{
	const Mu__WaitRow *w = t->wait;

	if (w->on_expected_nodes)
		mu_buf_str(&t->lines, "These are the obstacles on its expected nodes. An early end of other jobs could start it elsewhere.\n");
	mu_trace_print_refusal(w->refusal, w->n_refusal, t->zone, &t->lines);
	print_policy(w, &t->lines);
}

void mu_why_print(const Mu__WaitRow *w, const struct mu_zone *zone, bool verbose, struct mu_buf *out)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf remedy = {0};
	struct text t = {.wait = w, .zone = zone, .verbose = verbose, .out = out};
	const Mu__Obstacle *cause = cause_of(w);

	/* After a stall, the summary has not named the cause. */
	if (verbose && is_stalled(w)) {
		mu_why_cause(w, zone, &t.lines);
		mu_buf_str(&t.lines, "\n");
	}
	print_obstacle_items(&t, cause, true);
	print_accuracy(w, &t.lines);
	end_paragraph(&t);

	print_further_obstacles(&t, cause);
	print_stalls(w, is_stalled(w) ? 1 : 0, limit(&t, BRIEF_ITEMS), zone, &t.lines);
	if (w->earlier_tasks)
		mu_buf_printf(&t.lines, "%u earlier task%s of its array %s first.\n", w->earlier_tasks, why_plural(w->earlier_tasks),
			      w->earlier_tasks == 1 ? "starts" : "start");
	if (w->last_failure)
		mu_buf_printf(&t.lines, "Its last launch failed: %s\n", w->last_failure);
	print_preemption(w, zone, &t.lines);
	end_paragraph(&t);

	print_demand(w, &t.lines);
	print_idle(w, zone, &t.lines);
	if (verbose)
		print_scheduler_details(&t);
	end_paragraph(&t);

	add_likely_start(w, zone, &t.lines);
	if (!verbose && mu_why_certain_remedy(w, &remedy)) /* The verbose text has the remedy of each obstacle. */
		mu_buf_printf(&t.lines, "What helps: %s\n", (const char *)remedy.data);
	end_paragraph(&t);
	mu_buf_free(&t.lines);
}
