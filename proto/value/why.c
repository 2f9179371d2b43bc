/* proto/value/why.c: see why.h. */
#include "proto/value/why.h"

#include <inttypes.h>
#include <string.h>

#include "proto/value/states.h"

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

/* ---- jobs ---- */

static void print_holding(const Mu__WaitJob *j, struct mu_buf *out)
{
	char mem[24];
	mu_buf_printf(out, "%u CPU%s", j->cpus, plural(j->cpus));
	if (j->mem_mib) {
		mu_mem_print(j->mem_mib, 0, mem);
		mu_buf_printf(out, ", %s", mem);
	}
	if (j->devices)
		mu_buf_printf(out, ", %" PRIu64 " device%s", j->devices, plural(j->devices));
	if (j->node_list)
		mu_buf_printf(out, " on %s", j->node_list);
}

static void print_job(const Mu__WaitJob *j, const struct mu_zone *zone, struct mu_buf *out)
{
	mu_buf_printf(out, "      job %u (%s, ", j->job, j->user ? j->user : "?");
	if (j->state == JOB_PENDING) {
		mu_buf_printf(out, "priority %u%s", j->priority, j->plan_usec ? ", expected at " : "");
		if (j->plan_usec)
			when(j->plan_usec, zone, out);
	} else {
		print_holding(j, out);
		mu_buf_str(out, j->state == JOB_COMPLETING  ? ", completing"
				: j->state == JOB_SUSPENDED ? ", suspended"
				: j->until_usec		    ? ", until "
							    : ", without a time limit");
		if (j->state == JOB_RUNNING && j->until_usec)
			when(j->until_usec, zone, out);
	}
	mu_buf_str(out, ")\n");
}

static void print_jobs(const Mu__Obstacle *o, const struct mu_zone *zone, struct mu_buf *out)
{
	for (size_t i = 0; i < o->n_job; i++)
		print_job(o->job[i], zone, out);
	if (o->job_count <= o->n_job)
		return;
	if (o->n_job)
		mu_buf_printf(out, "      and %zu more\n", o->job_count - o->n_job);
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
	if (w->mem_mib) {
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
	mu_buf_str(out, ".\n");
}

static void print_short(uint32_t n, const char *what, bool *some, struct mu_buf *out)
{
	if (!n)
		return;
	mu_buf_printf(out, "%s%u lack%s %s", *some ? ", " : " (", n, n == 1 ? "s" : "", what);
	*some = true;
}

static void print_busy(const Mu__WaitRow *w, const Mu__Obstacle *o, struct mu_buf *out)
{
	bool some = false;
	if (!o->has_node_count) {
		mu_buf_str(out, "The resources it needs are allocated to other jobs.");
		return;
	}
	mu_buf_printf(out, "Of %u node%s that it may use, %u ha%s free resources for one of its tasks", o->node_count,
		      plural(o->node_count), o->nodes_free, o->nodes_free == 1 ? "s" : "ve");
	print_short(o->short_cpus, "CPUs", &some, out);
	print_short(o->short_mem, "memory", &some, out);
	print_short(o->short_devices, w->device ? w->device : "devices", &some, out);
	mu_buf_str(out, some ? ")." : ".");
	if (o->name && o->nodes_free)
		mu_buf_printf(out, " The rules of %s limit which of them it can get.", o->name);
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

static void print_nodes(const Mu__Obstacle *o, const struct mu_zone *zone, struct mu_buf *out)
{
	char state[128];
	for (size_t i = 0; i < o->n_node; i++) {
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

static void print_constraints(const Mu__Obstacle *o, struct mu_buf *out)
{
	const char *place = o->name ? "reservation" : "partition", *name = o->name ? o->name : o->partition;
	if (!o->has_node_count)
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
	const char *what = o->reason == REASON_Licenses ? "licenses" : o->node_list ? o->node_list : "nodes";
	if (!o->name) { /* PrivateData hides it. */
		mu_buf_printf(out, "A reservation that you cannot view has %s that it needs.", what);
		return;
	}
	mu_buf_printf(out, "%s %s has %s", o->maintenance ? "Maintenance reservation" : "Reservation", o->name, what);
	print_period(o, zone, out);
	mu_buf_str(out, o->never		     ? ", and always returns before the job could finish."
			: o->from_usec > w->now_usec ? ", and the job would not finish before that."
						     : ".");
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
	bool alone = l->of_job || (o->never && l->wanted > l->limit && !(l->used >= l->limit && strstr(l->name, "Mins")));
	mu_buf_str(out, alone ? "; this job alone requests " : l->has_used ? "; " : "; this job would add ");
	if (!alone && l->has_used) {
		print_amount(l, l->used, out);
		mu_buf_str(out, " is used and this job would add ");
	}
	print_amount(l, l->wanted, out);
	mu_buf_str(out, ".");
}

static void print_dependency(const Mu__Obstacle *o, struct mu_buf *out)
{
	mu_buf_printf(out, "It depends on %s%s", o->item->item, o->alternative ? " (or an alternative)" : "");
	if (o->item->never)
		mu_buf_str(out, ", which can never be satisfied");
	if (o->item->has_state)
		mu_buf_printf(out, "%s job %u is %s", o->item->never ? ":" : ", and", o->item->job,
			      mu_job_state_long(o->item->state));
	mu_buf_str(out, ".");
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
	case KIND(BEGIN_TIME):
		mu_buf_str(out, "It may start from ");
		when(o->until_usec, zone, out);
		mu_buf_str(out, " on.");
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
	case KIND(PRIORITY):
		mu_buf_printf(out, "%u pending job%s first on the same nodes.", o->job_count, o->job_count == 1 ? " goes" : "s go");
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
	case KIND(NODES_DOWN):
		return "The return of those nodes, or a request for other nodes.";
	case KIND(CONSTRAINTS):
		return mu_why_help(o->name ? REASON_BadConstraints : o->reason);
	case KIND(RESERVATION):
		return o->never	      ? "A shorter time limit, or other nodes."
		       : ends_in_time ? "A time limit that expires before the reservation starts, or its end."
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

static void print_obstacle(const Mu__WaitRow *w, const Mu__Obstacle *o, const struct mu_zone *zone, struct mu_buf *out)
{
	mu_buf_printf(out, "  - %s", mu_job_reason_word(o->reason));
	if (o->has_component)
		mu_buf_printf(out, " of component %u", o->component);
	if (o->partition && w->partition_count > 1)
		mu_buf_printf(out, " in partition %s", o->partition);
	mu_buf_str(out, o->never ? " (never): " : ": ");
	mu_why_obstacle(w, o, zone, out);
	mu_buf_str(out, "\n");
	print_nodes(o, zone, out);
	print_jobs(o, zone, out);
	if (mu_why_remedy(w, o))
		mu_buf_printf(out, "      What helps: %s\n", mu_why_remedy(w, o));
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

bool mu_why_has_start(const Mu__WaitRow *w)
{
	return w->start_usec && !w->never && (w->planned || w->reason == REASON_Resources || w->reason == REASON_Priority);
}

static void print_start(const Mu__WaitRow *w, const struct mu_zone *zone, struct mu_buf *out)
{
	if (!mu_why_has_start(w))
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
	for (size_t i = 0; i < w->n_victim; i++)
		mu_buf_printf(out, "%s %u", i ? "," : w->n_victim > 1 ? "Jobs" : "Job", w->victim[i]->job);
	if (w->n_victim)
		mu_buf_printf(out, " yield%s to it by preemption.\n", w->n_victim > 1 ? "" : "s");
	if (w->exempt_usec) {
		mu_buf_str(out, "The jobs it would preempt are exempt from preemption until ");
		when(w->exempt_usec, zone, out);
		mu_buf_str(out, ".\n");
	}
}

void mu_why_print(const Mu__WaitRow *w, const struct mu_zone *zone, struct mu_buf *out)
{
	Mu__Obstacle only = mu_why_only_obstacle(w);
	size_t count = w->n_obstacle ? w->n_obstacle : 1;
	print_demand(w, out);
	if (w->last_failure)
		mu_buf_printf(out, "Its last launch failed: %s\n", w->last_failure);
	mu_buf_printf(out, "%s%zu obstacle%s:\n",
		      w->never ? "It can never start unless its request or the configuration changes. " : "", count,
		      plural(count));
	for (size_t i = 0; i < count; i++)
		print_obstacle(w, w->n_obstacle ? w->obstacle[i] : &only, zone, out);
	print_preemption(w, zone, out);
	print_start(w, zone, out);
}
