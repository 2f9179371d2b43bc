/* proto/value/why.c: see why.h. */
#include "proto/value/why.h"

#include <ctype.h>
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
	if (j->devices)
		mu_buf_printf(out, ", %" PRIu64 " device%s", j->devices, plural(j->devices));
	if (j->node_list)
		mu_buf_printf(out, " on %s", j->node_list);
}

static void print_job(const Mu__WaitJob *j, const struct mu_zone *zone, struct mu_buf *out)
{
	mu_buf_str(out, "      job ");
	print_id(j, out);
	mu_buf_printf(out, " (%s, ", j->user ? j->user : "?");
	if (j->state == JOB_PENDING) {
		mu_buf_printf(out, "priority %u%s", j->priority, j->plan_usec ? ", expected at " : "");
		if (j->plan_usec)
			when(j->plan_usec, zone, out);
	} else {
		print_holding(j, out);
		mu_buf_str(out, j->in_grace ? ", preempted and in its grace time" : "");
		mu_buf_str(out, j->state == JOB_COMPLETING  ? ", completing"
				: j->state == JOB_SUSPENDED ? ", suspended"
				: j->until_usec		    ? ", until "
							    : ", without a time limit");
		if (j->state == JOB_RUNNING && j->until_usec)
			when(j->until_usec, zone, out);
	}
	mu_buf_str(out, ")\n");
}

static void print_jobs(const Mu__Obstacle *o, size_t most, const struct mu_zone *zone, struct mu_buf *out)
{
	size_t named = o->n_job < most ? o->n_job : most;

	for (size_t i = 0; i < named; i++)
		print_job(o->job[i], zone, out);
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

/* " until 06:33", with the date unless that is today. */
static void print_until(const Mu__WaitRow *w, int64_t usec, const struct mu_zone *zone, struct mu_buf *out)
{
	enum { DATE_LEN = sizeof "2000-01-01T" - 1, TIME_LEN = sizeof "00:00" - 1 };
	char then[32], now[32];

	if (usec <= w->now_usec)
		return;
	mu_date_print(usec, zone, then);
	mu_date_print(w->now_usec, zone, now);
	then[DATE_LEN + TIME_LEN] = 0;
	mu_buf_printf(out, " until %s", strncmp(then, now, DATE_LEN) == 0 ? then + DATE_LEN : then);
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
	if (o->has_component && !alone)
		mu_buf_str(out, " beside its other components");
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
	case KIND(SWITCHES):
	case KIND(KEPT_NODES):
		mu_buf_str(out, "It waits for ");
		(o->kind == KIND(SWITCHES) ? print_switches : print_kept)(o, out);
		print_until(w, o->until_usec, zone, out);
		mu_buf_str(out, ".");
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

/* MOST bounds its lists; with 0 it takes one line. */
static void print_obstacle(const Mu__WaitRow *w, const Mu__Obstacle *o, size_t most, const struct mu_zone *zone, struct mu_buf *out)
{
	bool of_all = o->kind == KIND(PRIORITY) || (o->kind == KIND(RESOURCES) && !o->resource);

	print_obstacle_head(w, o, o->has_component && !of_all, out);
	mu_why_obstacle(w, o, zone, out);
	mu_buf_str(out, "\n");
	if (most)
		print_obstacle_details(w, o, most, zone, out);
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
	return w->start_usec && !w->never && !w->start_unknown && (w->planned || w->reason == REASON_Resources || w->reason == REASON_Priority);
}

static void print_start(const Mu__WaitRow *w, const struct mu_zone *zone, struct mu_buf *out)
{
	if (w->start_unknown && !w->never)
		mu_buf_str(out, "Its start time is unknown: a job in its way has no known end.\n");
	else if (!w->start_usec && !w->never && w->reason == REASON_Priority)
		mu_buf_str(out, "It has no planned start yet; muster forecast gives an estimate.\n");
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

static void summarize_holders(const Mu__WaitRow *w, const Mu__Obstacle *o, const struct mu_zone *zone, struct mu_buf *out)
{
	mu_buf_str(out, "waits for ");
	print_lacking(w, o, out);
	mu_buf_str(out, ", held by ");
	print_ids(o, out);
	print_until(w, o->until_usec, zone, out);
	if (o->n_job && o->n_job == o->job_count && o->job[o->n_job - 1]->in_grace)
		mu_buf_str(out, ", when the grace time of the preemption ends");
	if (w->exempt_usec && w->exempt_usec == o->until_usec)
		mu_buf_str(out, ", when the exemption from preemption ends");
	for (size_t i = 0; i + 1 < w->n_obstacle; i++)
		if (w->obstacle[i] == o && w->obstacle[i + 1]->kind == KIND(PRIORITY)) {
			mu_buf_str(out, ", and is behind ");
			print_ids(w->obstacle[i + 1], out);
		}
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

void mu_why_summary(const Mu__WaitRow *w, const struct mu_zone *zone, struct mu_buf *out)
{
	Mu__Obstacle only = mu_why_only_obstacle(w);
	const Mu__Obstacle *o = main_obstacle(w);

	o = o ? held_longest(w, o) : &only;
	if (o->kind == KIND(RESOURCES)) {
		summarize_holders(w, decisive_holders(w, o), zone, out);
	} else if (o->kind == KIND(LICENSES) && o->name && o->job_count && !o->never) {
		summarize_licenses(w, o, zone, out);
	} else if (o->kind == KIND(PRIORITY)) {
		mu_buf_str(out, "waits behind ");
		print_ids(o, out);
		mu_buf_printf(out, ", which need%s the same resources first", o->job_count == 1 ? "s" : "");
	} else if (o->kind == KIND(SWITCHES) || o->kind == KIND(KEPT_NODES)) {
		mu_buf_str(out, "waits for ");
		(o->kind == KIND(SWITCHES) ? print_switches : print_kept)(o, out);
		print_until(w, o->until_usec, zone, out);
	} else {
		mu_buf_str(out, w->never ? "cannot start: " : "waits: ");
		size_t start = out->len;

		mu_why_obstacle(w, o, zone, out);
		out->data[start] = (uint8_t)tolower(out->data[start]);
		return;
	}
	mu_buf_str(out, ".");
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

void mu_why_print(const Mu__WaitRow *w, const struct mu_zone *zone, bool verbose, struct mu_buf *out)
{
	enum { BRIEF_DETAILED = 2, BRIEF_ITEMS = 2, BRIEF_OBSTACLES = 8 };
	Mu__Obstacle only = mu_why_only_obstacle(w);
	size_t count = print_introduction(w, out);
	size_t items = count > BRIEF_DETAILED ? 0 : BRIEF_ITEMS;

	for (size_t i = 0; i < count && (verbose || i < BRIEF_OBSTACLES); i++)
		print_obstacle(w, w->n_obstacle ? w->obstacle[i] : &only, verbose ? SIZE_MAX : items, zone, out);
	if (!verbose && count > BRIEF_OBSTACLES)
		mu_buf_printf(out, "  and %zu more\n", count - BRIEF_OBSTACLES);
	if (w->factors && w->factors->responsive_weight) {
		mu_why_responsive(w->factors, out);
		mu_buf_str(out, "\n");
	}
	print_preemption(w, zone, out);
	print_start(w, zone, out);
}

/* ---- the text of version 0.2.0 ---- */

static void forget_job_details(Mu__WaitJob *const *jobs, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		jobs[i]->id = NULL;
		jobs[i]->in_grace = false;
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
	forget_job_details(w->victim, w->n_victim);
	size_t count = print_introduction(w, out);

	for (size_t i = 0; i < count; i++)
		print_obstacle_0_2(w, w->n_obstacle ? w->obstacle[i] : &only, zone, out);
	print_preemption(w, zone, out);
	if (mu_why_has_start(w))
		print_start(w, zone, out);
}
