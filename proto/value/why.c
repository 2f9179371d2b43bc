/* proto/value/why.c: see why.h. */
#include "proto/value/why.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "proto/schema/event_type.h"
#include "proto/value/states.h"
#include "proto/value/why_idle.h"

static const struct {
	uint32_t reason;
	const char *meaning, *help;
} rows[] = {
#define MU_WHY(reason, meaning, help) {REASON_##reason, meaning, help},
#include "proto/value/why.def"
};

/* A reason that is a limit of accounts or QOS. */
static bool is_limit(uint32_t reason)
{
	const char *word = mu_job_reason_word(reason);
	return word && (strncmp(word, "Assoc", 5) == 0 || strncmp(word, "QOS", 3) == 0 || strstr(word, "PerAccount"));
}

const char *mu_why_meaning(uint32_t reason)
{
	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
		if (rows[i].reason == reason)
			return rows[i].meaning;
	return is_limit(reason) ? "An association or QOS limit has been reached." : NULL;
}

const char *mu_why_help(uint32_t reason)
{
	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
		if (rows[i].reason == reason)
			return rows[i].help;
	return is_limit(reason) ? "Completion of jobs that count toward the limit, a smaller request, "
				  "another QOS or account, or a higher limit."
				: NULL;
}

static const char *plural(uint64_t n)
{
	return n == 1 ? "" : "s";
}

static void when(int64_t usec, const struct mu_zone *zone, struct mu_buf *out)
{
	char text[32];
	mu_date_print(usec, zone, text);
	mu_buf_str(out, text);
}

/* "06:33", with the date unless that is today. */
static void print_clock(const Mu__WaitRow *w, int64_t usec, const struct mu_zone *zone, struct mu_buf *out)
{
	enum { DATE_LEN = sizeof "2000-01-01T" - 1, TIME_LEN = sizeof "00:00" - 1 };
	char then[32], now[32];

	mu_date_print(usec, zone, then);
	mu_date_print(w->now_usec, zone, now);
	then[DATE_LEN + TIME_LEN] = 0;
	mu_buf_str(out, strncmp(then, now, DATE_LEN) == 0 ? then + DATE_LEN : then);
}

/* ---- jobs ---- */

static void print_id(const Mu__WaitJob *j, struct mu_buf *out)
{
	if (j->id)
		mu_buf_str(out, j->id);
	else
		mu_buf_printf(out, "%u", j->job);
}

/* "job 1", "jobs 1 and 2", "jobs 1, 2 and 5 more". PrivateData may have hidden any of them. */
static void print_ids(const Mu__Obstacle *o, struct mu_buf *out)
{
	size_t named = o->n_job < 2 ? o->n_job : 2;

	if (!named) {
		mu_buf_printf(out, "%u other job%s", o->job_count, plural(o->job_count));
		return;
	}
	mu_buf_printf(out, "job%s ", plural(o->job_count));
	for (size_t i = 0; i < named; i++) {
		if (i)
			mu_buf_str(out, i + 1 == o->job_count ? " and " : ", ");
		print_id(o->job[i], out);
	}
	if (o->job_count > named)
		mu_buf_printf(out, " and %zu more", o->job_count - named);
}

static void print_holding(const Mu__WaitJob *j, struct mu_buf *out)
{
	char mem[24];
	mu_buf_printf(out, "%u CPU%s", j->cpus, plural(j->cpus));
	if (j->mem_mib) {
		mu_mem_print(j->mem_mib, 0, mem);
		mu_buf_printf(out, ", %s", mem);
	}
	if (j->gpus)
		mu_buf_printf(out, ", %" PRIu64 " GPU%s", j->gpus, plural(j->gpus));
	if (j->devices > j->gpus)
		mu_buf_printf(out, ", %" PRIu64 " device%s", j->devices - j->gpus, plural(j->devices - j->gpus));
	if (j->node_list)
		mu_buf_printf(out, " on %s", j->node_list);
}

static void print_release(const Mu__WaitJob *j, const struct mu_zone *zone, struct mu_buf *out)
{
	if (j->in_grace)
		mu_buf_str(out, ", preempted and in its grace time");
	if (j->state == JOB_COMPLETING) {
		mu_buf_str(out, ", completing");
	} else if (j->state == JOB_SUSPENDED) {
		mu_buf_str(out, ", suspended");
	} else if (j->until_usec) {
		mu_buf_str(out, ", until ");
		when(j->until_usec, zone, out);
	} else {
		mu_buf_str(out, ", without a time limit");
	}
}

static void print_job(const Mu__WaitJob *j, bool with_priority, const struct mu_zone *zone, struct mu_buf *out)
{
	mu_buf_str(out, "      job ");
	print_id(j, out);
	mu_buf_printf(out, " (%s, ", j->user ? j->user : "?");
	if (j->state == JOB_PENDING) {
		if (with_priority)
			mu_buf_printf(out, "priority %u", j->priority);
		else
			mu_buf_str(out, "pending");
		if (j->higher_tier && j->partition)
			mu_buf_printf(out, ", in partition %s", j->partition);
		if (j->plan_usec) {
			mu_buf_str(out, ", expected at ");
			when(j->plan_usec, zone, out);
		}
	} else {
		print_holding(j, out);
		print_release(j, zone, out);
	}
	mu_buf_str(out, ")\n");
}

/* MOST is SIZE_MAX for the verbose text. */
static void print_jobs(const Mu__Obstacle *o, size_t most, const struct mu_zone *zone, struct mu_buf *out)
{
	size_t named = o->n_job < most ? o->n_job : most;

	for (size_t i = 0; i < named; i++)
		print_job(o->job[i], most == SIZE_MAX, zone, out);
	if (o->job_count <= named)
		return;
	if (named)
		mu_buf_printf(out, "      and %zu more\n", o->job_count - named);
	else if (o->job_count == 1) /* PrivateData hides it. */
		mu_buf_str(out, "      another user's job\n");
	else
		mu_buf_printf(out, "      %u jobs that you cannot view\n", o->job_count);
}

/* ---- nodes ---- */

static void print_demand(const Mu__WaitRow *w, struct mu_buf *out)
{
	char mem[24], span[32];
	mu_buf_printf(out, "It requests %u node%s with %u CPU%s", w->nodes, plural(w->nodes), w->cpus,
		      plural(w->cpus));
	if (w->all_memory) {
		mu_buf_str(out, " and all memory of each node");
	} else if (w->mem_mib) {
		const char *unit = w->mem_per_cpu ? "CPU" : "node";
		mu_mem_print(w->mem_mib, 0, mem);
		mu_buf_printf(out, ", %s of memory per %s", mem, w->mem_per_gpu ? "GPU" : unit);
	}
	if (w->gpus)
		mu_buf_printf(out, ", %" PRIu64 " GPU%s", w->gpus, plural(w->gpus));
	if (w->devices)
		mu_buf_printf(out, ", %" PRIu64 " %s per node", w->devices,
			      w->device ? w->device : "devices");
	mu_span_print(w->time_limit_sec, 0, span);
	mu_buf_printf(out, w->time_limit_sec < 0 ? " without a time limit" : " for %s", span);
	if (w->partition_count > 1)
		mu_buf_printf(out, " in one of %u partitions", w->partition_count);
	else if (w->partition)
		mu_buf_printf(out, " in partition %s", w->partition);
	if (w->options)
		mu_buf_printf(out, ", with %s", w->options);
	mu_buf_str(out, ".\n");
}

/* "8 GPUs on n1" */
static void print_lacking(const Mu__WaitRow *w, const Mu__Obstacle *o, struct mu_buf *out)
{
	uint64_t amount = (uint64_t)o->requested;
	char mem[24];

	mu_mem_print(amount, 0, mem);
	if (!o->resource)
		mu_buf_str(out, "resources");
	else if (strcmp(o->resource, "mem") == 0)
		mu_buf_printf(out, w->all_memory ? "all memory (%s)" : "%s of memory", mem);
	else if (strcmp(o->resource, "node") == 0)
		mu_buf_str(out, "exclusive access");
	else if (strcmp(o->resource, "cpu") == 0)
		mu_buf_printf(out, "%" PRIu64 " CPU%s", amount, plural(amount));
	else if (strcmp(o->resource, "gpu") == 0)
		mu_buf_printf(out, "%" PRIu64 " GPU%s", amount, plural(amount));
	else
		mu_buf_printf(out, "%" PRIu64 " of gres/%s", amount, o->resource);
	if (o->held_nodes)
		mu_buf_printf(out, " on %s", o->held_nodes);
}

static void print_other_nodes(uint32_t count, const char *state, struct mu_buf *out)
{
	if (count)
		mu_buf_printf(out, " %u other suitable node%s %s.", count, count == 1 ? " is" : "s are", state);
}

static void print_busy(const Mu__WaitRow *w, const Mu__Obstacle *o, struct mu_buf *out)
{
	mu_buf_str(out, "It needs ");
	print_lacking(w, o, out);
	mu_buf_str(out, ", held by ");
	print_ids(o, out);
	mu_buf_str(out, ".");
	if (o->name && o->nodes_free)
		mu_buf_printf(out, " The rules of %s limit which free resources it can get.", o->name);
	if (o->has_component || w->partition_count > 1 || !o->has_node_count)
		return;
	/* These may look idle. */
	for (size_t i = 0; i < w->n_obstacle; i++)
		if (w->obstacle[i]->kind == MU__OBSTACLE_KIND__OBSTACLE_NODES_DOWN)
			return;
	print_other_nodes(w->away_count, "out of service", out);
	if (w->nodes_up > o->node_count)
		print_other_nodes(w->nodes_up - o->node_count, "reserved before it would finish", out);
}

static void print_down(const Mu__Obstacle *o, struct mu_buf *out)
{
	if (!o->node_list)
		mu_buf_str(out, "Nodes that it needs are out of service.");
	else if (o->allowed == 1)
		mu_buf_printf(out, "The only node that it may use is out of service: %s.", o->node_list);
	else
		mu_buf_printf(out, "Of %" PRId64 " nodes that it may use, %u %s out of service: %s.", o->allowed,
			      o->node_count, o->node_count == 1 ? "is" : "are", o->node_list);
}

static void print_nodes(const Mu__Obstacle *o, size_t most, const struct mu_zone *zone, struct mu_buf *out)
{
	char state[128];
	for (size_t i = 0; i < o->n_node && i < most; i++) {
		const Mu__WaitNode *n = o->node[i];
		mu_node_state_scontrol(n->base_state, n->flags, 0, 1, state);
		mu_buf_printf(out, "      node %s (%s", n->name, state);
		if (n->reason)
			mu_buf_printf(out, ", \"%s\"", n->reason);
		if (n->reason_user)
			mu_buf_printf(out, " by %s", n->reason_user);
		if (n->reason_usec) {
			mu_buf_str(out, " since ");
			when(n->reason_usec, zone, out);
		}
		mu_buf_str(out, ")\n");
	}
}

static void print_kept(const Mu__Obstacle *o, struct mu_buf *out)
{
	mu_buf_printf(out, "%s, kept for the restart of ", o->node_list ? o->node_list : "nodes");
	print_ids(o, out);
}

static void print_switches(const Mu__Obstacle *o, struct mu_buf *out)
{
	mu_buf_printf(out, "nodes below at most %" PRId64 " switch%s (--switches)", o->requested, o->requested == 1 ? "" : "es");
}

static void print_until(const Mu__WaitRow *w, int64_t usec, const struct mu_zone *zone, struct mu_buf *out)
{
	if (usec <= w->now_usec)
		return;
	mu_buf_str(out, " until ");
	print_clock(w, usec, zone, out);
}

static void print_constraints(const Mu__Obstacle *o, struct mu_buf *out)
{
	const char *place = o->name ? "reservation" : "partition", *name = o->name ? o->name : o->partition;
	if (o->reason == REASON_Resources)
		mu_buf_str(out, "The available nodes cannot hold all of its components at once, even when idle.");
	else if (!o->has_node_count)
		mu_buf_printf(out, "The nodes of %s %s cannot run it, even when idle.", place, name);
	else if (!o->node_count)
		mu_buf_printf(out, "No node in %s %s can run it, even when idle.", place, name);
	else
		mu_buf_printf(out, "The %u suitable node%s of %s %s cannot hold it, even when idle.", o->node_count,
			      plural(o->node_count), place, name);
}

/* ---- reservations ---- */

static void print_period(const Mu__Obstacle *o, const struct mu_zone *zone, struct mu_buf *out)
{
	mu_buf_str(out, " from ");
	when(o->from_usec, zone, out);
	mu_buf_str(out, " to ");
	when(o->until_usec, zone, out);
}

static void print_reservation(const Mu__WaitRow *w, const Mu__Obstacle *o, const struct mu_zone *zone,
			      struct mu_buf *out)
{
	const char *what = o->node_list ? o->node_list : "nodes";

	if (o->reason == REASON_Licenses)
		what = "licenses";
	if (!o->name) { /* PrivateData hides it. */
		mu_buf_printf(out, "A reservation that you cannot view has %s that it needs.", what);
		return;
	}
	mu_buf_printf(out, "%s %s has %s", o->maintenance ? "Maintenance reservation" : "Reservation", o->name, what);
	print_period(o, zone, out);
	if (o->never)
		mu_buf_str(out, ", and always returns before the job could finish");
	else if (o->from_usec > w->now_usec)
		mu_buf_str(out, ", and the job would not finish before that");
	mu_buf_str(out, ".");
}

static void print_own_reservation(const Mu__Obstacle *o, const struct mu_zone *zone, struct mu_buf *out)
{
	char span[32];
	if (!o->from_usec) {
		mu_buf_printf(out, o->never ? "It cannot use its reservation %s." : "Its reservation %s is not open yet.",
			      o->name ? o->name : "?");
		return;
	}
	mu_buf_printf(out, "Its reservation %s lasts", o->name);
	print_period(o, zone, out);
	mu_span_print(o->requested, 0, span);
	mu_buf_printf(out, o->never ? ", which leaves less than its time limit of %s." : ".", span);
}

/* ---- limits, dependencies, partition ---- */

static void print_amount(const Mu__WaitLimit *l, int64_t value, struct mu_buf *out)
{
	char text[32];
	if (l->seconds)
		mu_span_print(value, 0, text);
	else if (l->tres && strcmp(l->tres, "mem") == 0 && !strstr(l->name, "Mins") && value > 0)
		mu_mem_print((uint64_t)value, 0, text);
	else
		text[0] = 0;
	if (text[0])
		mu_buf_str(out, text);
	else
		mu_buf_printf(out, "%" PRId64, value);
}

static void print_limit(const Mu__Obstacle *o, struct mu_buf *out)
{
	const Mu__WaitLimit *l = o->limit;
	mu_buf_printf(out, "The limit %s%s%s of %s %s", l->name, l->tres ? " of " : "", l->tres ? l->tres : "",
		      l->owner_kind, l->owner ? l->owner : "?");
	if (l->whose)
		mu_buf_printf(out, " for %s", l->whose);
	mu_buf_str(out, " is ");
	print_amount(l, l->limit, out);
	if (l->unit)
		mu_buf_printf(out, " %s%s", l->unit, plural((uint64_t)l->limit));
	bool alone = l->of_job || (o->never && l->wanted > l->limit && !(l->used >= l->limit && strstr(l->name, "Mins")));
	mu_buf_str(out, "; ");
	if (!alone && l->has_used) {
		print_amount(l, l->used, out);
		mu_buf_str(out, " is used and ");
	}
	mu_buf_str(out, alone ? "this job alone requests " : "this job would add ");
	print_amount(l, l->wanted, out);
	if (o->has_component && !alone)
		mu_buf_str(out, " beside its other components");
	mu_buf_str(out, ".");
}

static bool is_hold(uint32_t reason)
{
	return reason == REASON_JobHeldUser || reason == REASON_JobHeldAdmin ||
	       reason == REASON_launch_failed_requeued_held || reason == REASON_ReservationDeleted;
}

static void print_root(const Mu__Obstacle *o, struct mu_buf *out)
{
	const Mu__WaitJob *root = o->root;
	bool is_parent = root->job == (o->n_job ? o->job[0]->job : o->item->job);

	mu_buf_str(out, is_parent ? " Job " : " That job waits for job ");
	print_id(root, out);
	mu_buf_str(out, is_parent ? "" : ", which");
	if (root->reason == REASON_DependencyNeverSatisfied && o->failed) {
		mu_buf_str(out, " can never start, because job ");
		print_id(o->failed, out);
		mu_buf_printf(out, " is %s.", mu_job_state_long(o->failed->state));
	} else if (root->reason == REASON_DependencyNeverSatisfied) {
		mu_buf_str(out, " can never start, because its own dependency has failed.");
	} else if (root->state != JOB_PENDING) {
		mu_buf_printf(out, " is %s.", mu_job_state_long(root->state));
	} else if (!root->priority) {
		mu_buf_str(out, " is held.");
	} else {
		mu_buf_printf(out, " is pending with the reason %s.", mu_job_reason_word(root->reason));
	}
}

static void print_hold(const Mu__WaitRow *w, const Mu__Obstacle *o, const struct mu_zone *zone, struct mu_buf *out)
{
	const Mu__Moment *by = w->held_by;
	bool by_person = by && mu_why_is_request(by);

	if (!by || (o->reason != REASON_JobHeldUser && o->reason != REASON_JobHeldAdmin)) {
		mu_buf_str(out, mu_why_meaning(o->reason));
		return;
	}
	if (!by_person)
		mu_buf_str(out, "It was held automatically");
	else if (by->event == MU__EVENT__KIND_SUBMITTED)
		mu_buf_str(out, "It was held at its submission");
	else
		mu_buf_str(out, "It was held");
	if (by_person)
		mu_buf_printf(out, " by %s", by->user ? by->user : "another user");
	mu_buf_str(out, " at ");
	print_clock(w, by->time_usec, zone, out);
	if (w->detail)
		mu_buf_printf(out, " (%s)", w->detail);
	mu_buf_str(out, ".");
}

static void print_dependency(const Mu__Obstacle *o, struct mu_buf *out)
{
	mu_buf_printf(out, "It depends on %s%s", o->item->item, o->alternative ? " (or an alternative)" : "");
	if (o->item->never)
		mu_buf_str(out, ", which can never be satisfied");
	if (o->n_job) {
		mu_buf_str(out, o->item->never ? ": " : ", and ");
		print_ids(o, out);
		mu_buf_printf(out, " is %s", mu_job_state_long(o->job[0]->state));
	} else if (o->item->has_state)
		mu_buf_printf(out, "%s job %u is %s", o->item->never ? ":" : ", and", o->item->job,
			      mu_job_state_long(o->item->state));
	mu_buf_str(out, ".");
	if (o->root)
		print_root(o, out);
}

static void print_partition_bound(const Mu__Obstacle *o, struct mu_buf *out)
{
	char allowed[32], requested[32];
	mu_span_print(o->allowed, 0, allowed);
	mu_span_print(o->requested, 0, requested);
	if (o->kind == MU__OBSTACLE_KIND__OBSTACLE_PARTITION_TIME)
		mu_buf_printf(out, "Partition %s has MaxTime=%s; the job requests %s.", o->partition, allowed, requested);
	else
		mu_buf_printf(out, "Partition %s has %s=%" PRId64 "; the job requests %" PRId64 ".", o->partition,
			      o->requested > o->allowed ? "MaxNodes" : "MinNodes", o->allowed, o->requested);
}

/* ---- obstacles ---- */

#define KIND(name) MU__OBSTACLE_KIND__OBSTACLE_##name

bool mu_why_is_request(const Mu__Moment *m)
{
	return mu_event_type(m->event).author != MU_AUTHOR_NODE && m->verifier && strcmp(m->verifier, "controller") != 0;
}

static bool is_behind_higher_tier(const Mu__Obstacle *o)
{
	for (size_t i = 0; i < o->n_job; i++)
		if (o->job[i]->higher_tier)
			return true;
	return false;
}

static void print_tier(const Mu__Obstacle *o, struct mu_buf *out)
{
	if (is_behind_higher_tier(o))
		mu_buf_str(out, " A partition with a higher PriorityTier goes first, whatever the priorities.");
}

/* False where PrivateData or an older controller has left out what the sentence needs. */
static bool has_details(const Mu__Obstacle *o)
{
	switch (o->kind) {
	case KIND(PARTITION_TIME):
	case KIND(PARTITION_NODES):
		return o->has_allowed && o->partition;
	case KIND(PARTITION_STATE):
	case KIND(CONSTRAINTS):
		return o->partition;
	case KIND(LIMIT):
		return o->limit;
	case KIND(DEPENDENCY):
		return o->item;
	case KIND(CLEANUP):
		return o->node_list;
	case KIND(ACCESS):
	case KIND(LICENSES):
		return o->name && o->partition;
	default:
		return true;
	}
}

void mu_why_obstacle(const Mu__WaitRow *w, const Mu__Obstacle *o, const struct mu_zone *zone, struct mu_buf *out)
{
	switch (has_details(o) ? o->kind : KIND(OTHER)) {
	case KIND(HOLD):
		print_hold(w, o, zone, out);
		break;
	case KIND(BEGIN_TIME):
		mu_buf_str(out, "It may start from ");
		when(o->until_usec, zone, out);
		mu_buf_str(out, o->restart_delay ? " on, after the delay that follows a requeue." : " on.");
		break;
	case KIND(DEPENDENCY):
		print_dependency(o, out);
		break;
	case KIND(CLEANUP):
		mu_buf_printf(out, "Its previous run has not been cleaned up on %s.", o->node_list);
		break;
	case KIND(ARRAY_THROTTLE):
		mu_buf_printf(out, "Its array may run %" PRId64 " task%s at a time.", o->allowed, plural((uint64_t)o->allowed));
		break;
	case KIND(PARTITION_STATE):
		mu_buf_printf(out, "Partition %s is %s.", o->partition, o->reason == REASON_PartitionDown ? "DOWN" : "INACTIVE");
		break;
	case KIND(PARTITION_TIME):
	case KIND(PARTITION_NODES):
		print_partition_bound(o, out);
		break;
	case KIND(ACCESS):
		if (o->reason == REASON_InvalidQOS)
			mu_buf_printf(out, "Its association no longer allows QOS %s.", o->name);
		else
			mu_buf_printf(out, "Partition %s does not allow %s %s.", o->partition,
				      o->reason == REASON_AccountNotAllowed ? "account" : "QOS", o->name);
		break;
	case KIND(LIMIT):
		print_limit(o, out);
		break;
	case KIND(CONSTRAINTS):
		print_constraints(o, out);
		break;
	case KIND(NODES_DOWN):
		print_down(o, out);
		break;
	case KIND(RESERVATION):
		print_reservation(w, o, zone, out);
		break;
	case KIND(OWN_RESERVATION):
		print_own_reservation(o, zone, out);
		break;
	case KIND(LICENSES):
		mu_buf_printf(out, "It requests %" PRId64 " of license %s; %" PRId64 " of %" PRId64 " are in use.",
			      o->requested, o->name, o->used, o->allowed);
		break;
	case KIND(RESOURCES):
		print_busy(w, o, out);
		break;
	case KIND(SWITCHES):
	case KIND(KEPT_NODES):
		mu_buf_str(out, "It waits for ");
		(o->kind == KIND(SWITCHES) ? print_switches : print_kept)(o, out);
		print_until(w, o->until_usec, zone, out);
		mu_buf_str(out, ".");
		break;
	case KIND(PRIORITY):
		mu_buf_printf(out, "%u pending job%s first on the same nodes.", o->job_count, o->job_count == 1 ? " goes" : "s go");
		print_tier(o, out);
		break;
	default:
		mu_buf_str(out, mu_why_meaning(o->reason) ? mu_why_meaning(o->reason) : "The job is pending.");
	}
}

const char *mu_why_remedy(const Mu__WaitRow *w, const Mu__Obstacle *o)
{
	bool ends_in_time = o->from_usec > w->now_usec;
	switch (o->kind) {
	case KIND(LIMIT):
		return o->never ? "A request within the limit, another QOS or account, or a change of the limit."
				: mu_why_help(o->reason);
	case KIND(PRIORITY):
		if (is_behind_higher_tier(o))
			return "A partition with that PriorityTier, or a request small enough to backfill.";
		return mu_why_help(o->reason);
	case KIND(DEPENDENCY):
		if (o->never)
			return mu_why_help(REASON_DependencyNeverSatisfied);
		if (o->root && o->root->state == JOB_PENDING && is_hold(o->root->reason))
			return "scontrol release of the held job, or scontrol update Dependency= to remove the dependency.";
		return mu_why_help(o->reason);
	case KIND(SWITCHES):
		return "The end of that wait, or scontrol update Switches= with more switches.";
	case KIND(KEPT_NODES):
		return "The restart of that job, or the end of the time for which it keeps its nodes.";
	case KIND(RESOURCES):
		if (w->all_memory && o->resource && strcmp(o->resource, "mem") == 0)
			return "A --mem request for what it needs, or DefMemPerCPU in the configuration.";
		return mu_why_help(o->reason);
	case KIND(NODES_DOWN):
		return "The return of those nodes, or a request for other nodes.";
	case KIND(CONSTRAINTS):
		return mu_why_help(o->name || o->reason == REASON_Resources ? REASON_BadConstraints : o->reason);
	case KIND(RESERVATION):
		if (o->never)
			return "A shorter time limit, or other nodes.";
		return ends_in_time ? "A time limit that expires before the reservation starts, or its end."
				    : "The end of the reservation, or a request for other resources.";
	case KIND(OWN_RESERVATION):
		return o->never ? "A shorter time limit, or scontrol update ReservationName= to change or clear it."
				: "The start of the reservation, or scontrol update ReservationName= to clear it.";
	case KIND(LICENSES):
		return o->never ? "A request for fewer licenses." : mu_why_help(o->reason);
	default:
		return mu_why_help(o->reason);
	}
}

static void print_obstacle_head(const Mu__WaitRow *w, const Mu__Obstacle *o, bool names_component, struct mu_buf *out)
{
	mu_buf_printf(out, "  - %s", mu_job_reason_word(o->reason));
	if (names_component)
		mu_buf_printf(out, " of component %u", o->component);
	if (o->partition && w->partition_count > 1)
		mu_buf_printf(out, " in partition %s", o->partition);
	mu_buf_str(out, o->never ? " (never): " : ": ");
}

static void print_obstacle_details(const Mu__WaitRow *w, const Mu__Obstacle *o, size_t most, const struct mu_zone *zone,
				   struct mu_buf *out)
{
	print_nodes(o, most, zone, out);
	if (!o->item)
		print_jobs(o, most, zone, out);
	if (mu_why_remedy(w, o))
		mu_buf_printf(out, "      What helps: %s\n", mu_why_remedy(w, o));
}

static bool names_component(const Mu__Obstacle *o)
{
	bool of_all = o->kind == KIND(PRIORITY) || (o->kind == KIND(RESOURCES) && !o->resource);

	return o->has_component && !of_all;
}

static void print_obstacle(const Mu__WaitRow *w, const Mu__Obstacle *o, const struct mu_zone *zone, struct mu_buf *out)
{
	print_obstacle_head(w, o, names_component(o), out);
	mu_why_obstacle(w, o, zone, out);
	mu_buf_str(out, "\n");
	print_obstacle_details(w, o, SIZE_MAX, zone, out);
}

Mu__Obstacle mu_why_only_obstacle(const Mu__WaitRow *w)
{
	Mu__Obstacle o = MU__OBSTACLE__INIT;
	bool behind = w->reason == REASON_Priority;
	o.reason = w->reason;
	o.limit = w->limit;
	o.kind = w->limit ? KIND(LIMIT) : KIND(OTHER);
	o.never = w->limit && w->limit->of_job;
	if (w->limit || behind || w->reason == REASON_Resources) {
		o.job = behind ? w->ahead : w->holder;
		o.n_job = behind ? w->n_ahead : w->n_holder;
		o.job_count = behind ? w->ahead_count : w->holder_count;
	}
	return o;
}

/* ---- the whole explanation ---- */

/* True if WAIT's start_usec allows for all of its obstacles. */
static bool has_start(const Mu__WaitRow *w)
{
	return w->start_usec && !w->never && !w->start_unknown && (w->planned || w->reason == REASON_Resources || w->reason == REASON_Priority);
}

int64_t mu_why_start(const Mu__WaitRow *w, const char **ret_nodes)
{
	/* A plan counts from the decision, and a run from its launch, so the two differ a little. */
	enum { SAME_START_USEC = 5000000 };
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
	when(w->start_usec, zone, out);
	if (w->start_nodes)
		mu_buf_printf(out, " on %s", w->start_nodes);
	mu_buf_str(out, ".\n");
}

static void print_preemption(const Mu__WaitRow *w, const struct mu_zone *zone, struct mu_buf *out)
{
	if (w->preempted_by)
		mu_buf_printf(out, "Its last run was preempted by job %u.\n", w->preempted_by);
	for (size_t i = 0; i < w->n_victim; i++) {
		mu_buf_printf(out, i ? ", " : "Job%s ", plural(w->n_victim));
		print_id(w->victim[i], out);
	}
	if (w->n_victim)
		mu_buf_printf(out, " yield%s to it by preemption.\n", w->n_victim > 1 ? "" : "s");
	if (w->exempt_usec) {
		mu_buf_str(out, "The jobs it would preempt are exempt from preemption until ");
		when(w->exempt_usec, zone, out);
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
	print_lacking(w, o, out);
	mu_buf_str(out, ", held by ");
	print_ids(o, out);
	if (queue) { /* The end of the holders would be mistaken for its start. */
		mu_buf_str(out, ", and is behind ");
		print_ids(queue, out);
		mu_buf_str(out, ".");
		print_tier(queue, out);
		return;
	}
	print_until(w, o->until_usec, zone, out);
	if (o->n_job && o->n_job == o->job_count && o->job[o->n_job - 1]->in_grace)
		mu_buf_str(out, ", when the grace time of the preemption ends");
	if (w->exempt_usec && w->exempt_usec == o->until_usec)
		mu_buf_str(out, ", when the exemption from preemption ends");
	mu_buf_str(out, ".");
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
	print_ids(o, out);
	print_until(w, o->until_usec, zone, out);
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

/* Permanent obstacles come first, but may concern only one of its partitions. */
static const Mu__Obstacle *main_obstacle(const Mu__WaitRow *w)
{
	const Mu__Obstacle *first = NULL;

	for (size_t i = 0; i < w->n_obstacle; i++) {
		const Mu__Obstacle *o = w->obstacle[i];

		if (o->never != w->never)
			continue;
		if (o->reason == w->reason || (w->reason == REASON_Priority && o->reason == REASON_Resources))
			return o;
		first = first ? first : o;
	}
	return first;
}

/* The obstacle that the summary is about. ONLY is the result of mu_why_only_obstacle. */
static const Mu__Obstacle *cause_of(const Mu__WaitRow *w, const Mu__Obstacle *only)
{
	const Mu__Obstacle *o = main_obstacle(w);

	o = o ? held_longest(w, o) : only;
	return o->kind == KIND(RESOURCES) ? decisive_holders(w, o) : o;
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
		print_ids(o, out);
		mu_buf_printf(out, ", which need%s the same resources first.", o->job_count == 1 ? "s" : "");
		print_tier(o, out);
	} else {
		return false;
	}
	return true;
}

void mu_why_cause(const Mu__WaitRow *w, const struct mu_zone *zone, struct mu_buf *out)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf clause = {0};
	Mu__Obstacle only = mu_why_only_obstacle(w);
	const Mu__Obstacle *o = cause_of(w, &only);

	if (summarize(w, o, zone, &clause))
		mu_buf_printf(out, "It %s", (const char *)clause.data);
	else
		mu_why_obstacle(w, o, zone, out);
}

void mu_why_summary(const Mu__WaitRow *w, const struct mu_zone *zone, struct mu_buf *out)
{
	const char *nodes;
	int64_t start_usec = mu_why_start(w, &nodes);

	if (start_usec) {
		mu_buf_printf(out, "is expected to start %s", start_usec > w->now_usec ? "at " : "now");
		if (start_usec > w->now_usec)
			print_clock(w, start_usec, zone, out);
		if (nodes)
			mu_buf_printf(out, " on %s", nodes);
		mu_buf_str(out, ". ");
	} else {
		mu_buf_str(out, w->never ? "can never start as things are. " : "has no expected start. ");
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
	mu_span_print(factors->length_sec, 0, length);
	mu_buf_printf(out, "The responsive policy favors short jobs and long waits: it gets %" PRIu64 " of %" PRIu64
		      " priority points, and counts as %s long because of %s.",
		      (uint64_t)factors->responsive, (uint64_t)factors->responsive_weight, length, source);
}

/* Returns the number of obstacles. */
static size_t print_introduction(const Mu__WaitRow *w, struct mu_buf *out)
{
	size_t count = w->n_obstacle ? w->n_obstacle : 1;
	print_demand(w, out);
	if (w->last_failure)
		mu_buf_printf(out, "Its last launch failed: %s\n", w->last_failure);
	mu_buf_printf(out, "%s%zu obstacle%s:\n",
		      w->never ? "It can never start unless its request or the configuration changes. " : "", count,
		      plural(count));
	return count;
}

static void print_idle(const Mu__WaitRow *w, struct mu_buf *out)
{
	mu_why_idle(w, out);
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

static void print_fully(const Mu__WaitRow *w, const struct mu_zone *zone, struct mu_buf *out)
{
	Mu__Obstacle only = mu_why_only_obstacle(w);
	size_t count = print_introduction(w, out);

	for (size_t i = 0; i < count; i++)
		print_obstacle(w, w->n_obstacle ? w->obstacle[i] : &only, zone, out);
	print_idle(w, out);
	print_policy(w, out);
	print_preemption(w, zone, out);
	print_start(w, zone, out);
}

/* ---- the brief text ---- */

enum { BRIEF_ITEMS = 2, BRIEF_OBSTACLES = 6 };

/* True if the remedy removes O for certain. Whether a smaller request gets past other jobs takes a trial. */
static bool has_certain_remedy(const Mu__Obstacle *o)
{
	return o->kind == KIND(HOLD) || o->kind == KIND(PARTITION_STATE) || o->kind == KIND(ACCESS) ||
	       o->kind == KIND(BEGIN_TIME) || (o->kind == KIND(DEPENDENCY) && (o->never || (o->root && !o->root->priority)));
}

static void print_cause_details(const Mu__WaitRow *w, const Mu__Obstacle *o, const struct mu_zone *zone, struct mu_buf *out)
{
	print_nodes(o, BRIEF_ITEMS, zone, out);
	if (!o->item)
		print_jobs(o, BRIEF_ITEMS, zone, out);
	if (o->kind == KIND(RESOURCES) && o->name && o->nodes_free)
		mu_buf_printf(out, "The rules of %s limit which free resources it can get.\n", o->name);
	if (has_certain_remedy(o) && mu_why_remedy(w, o))
		mu_buf_printf(out, "What helps: %s\n", mu_why_remedy(w, o));
}

static void print_further_obstacle(const Mu__WaitRow *w, const Mu__Obstacle *o, const struct mu_zone *zone, struct mu_buf *out)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf clause = {0};

	mu_buf_str(out, "Also");
	if (names_component(o))
		mu_buf_printf(out, " for component %u", o->component);
	if (o->partition && w->partition_count > 1)
		mu_buf_printf(out, " in partition %s", o->partition);
	mu_buf_str(out, o->never ? ", permanently: " : ": ");
	if (summarize(w, o, zone, &clause))
		mu_buf_printf(out, "It %s", (const char *)clause.data);
	else
		mu_why_obstacle(w, o, zone, out);
	mu_buf_str(out, "\n");
}

static void print_briefly(const Mu__WaitRow *w, const struct mu_zone *zone, struct mu_buf *out)
{
	Mu__Obstacle only = mu_why_only_obstacle(w);
	const Mu__Obstacle *cause = cause_of(w, &only), *queue = queue_after(w, cause);
	size_t others = 0;
	const char *nodes;

	print_cause_details(w, cause, zone, out);
	if (queue)
		print_jobs(queue, BRIEF_ITEMS, zone, out);
	for (size_t i = 0; i < w->n_obstacle; i++) {
		const Mu__Obstacle *o = w->obstacle[i];
		bool told = o == cause || (i && queue_after(w, w->obstacle[i - 1]) == o);

		if (!told && others++ < BRIEF_OBSTACLES)
			print_further_obstacle(w, o, zone, out);
	}
	if (others > BRIEF_OBSTACLES)
		mu_buf_printf(out, "It has %zu more obstacle%s.\n", others - BRIEF_OBSTACLES, plural(others - BRIEF_OBSTACLES));
	print_demand(w, out);
	print_idle(w, out);
	if (w->last_failure)
		mu_buf_printf(out, "Its last launch failed: %s\n", w->last_failure);
	print_policy(w, out);
	print_preemption(w, zone, out);
	int64_t start_usec = mu_why_start(w, &nodes);

	if (start_usec && w->planned && has_start(w) && start_usec != w->start_usec) {
		mu_buf_str(out, "squeue --start shows the present plan, ");
		print_clock(w, w->start_usec, zone, out);
		mu_buf_str(out, ", which will change as other jobs end.\n");
	} else if (!start_usec && !w->simulated && !w->never && !w->start_unknown) {
		mu_buf_str(out, "The scheduler has not planned it yet, and its start is too far ahead to simulate.\n");
	}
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
		jobs[i]->in_grace = jobs[i]->higher_tier = false;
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
		      plural(o->node_count), o->nodes_free, o->nodes_free == 1 ? "has" : "have");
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
	o->restart_delay = false;
	if (o->limit)
		o->limit->unit = NULL;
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
	forget_job_details(w->victim, w->n_victim);
	size_t count = print_introduction(w, out);

	for (size_t i = 0; i < count; i++)
		print_obstacle_0_2(w, w->n_obstacle ? w->obstacle[i] : &only, zone, out);
	print_preemption(w, zone, out);
	if (has_start(w))
		print_start(w, zone, out);
}
