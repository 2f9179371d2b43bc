/* proto/value/why_obstacle.c: see why_obstacle.h. */
#include "proto/value/why_obstacle.h"

#include <inttypes.h>
#include <string.h>

#include "proto/base/credential.h"
#include "proto/schema/event_type.h"
#include "proto/value/states.h"
#include "proto/value/why_order.h"
#include "proto/value/why_phrases.h"
#include "proto/value/why_quota.h"

#define KIND(name) MU__OBSTACLE_KIND__OBSTACLE_##name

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
	return word && (strncmp(word, "Assoc", 5) == 0 || strncmp(word, "QOS", 3) == 0 ||
			strstr(word, "PerAccount") || strstr(word, "PerUser"));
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

/* ---- nodes ---- */

static void print_busy(const Mu__WaitRow *w, const Mu__Obstacle *o, struct mu_buf *out)
{
	mu_buf_str(out, "It needs ");
	why_print_lacking(w, o, out);
	why_print_holders(o, out);
	mu_buf_str(out, ".");
	if (o->name && o->nodes_free && !w->blocks)
		mu_buf_printf(out, " The rules of %s limit which free resources it can get.", o->name);
}

static void print_down(const Mu__Obstacle *o, struct mu_buf *out)
{
	if (o->resource)
		mu_buf_printf(out, "GPUs that it needs are drained on %s.",
			      o->node_list ? o->node_list : "its nodes");
	else if (!o->node_list)
		mu_buf_str(out, "Nodes that it needs are out of service.");
	else if (o->allowed == 1)
		mu_buf_printf(out, "The only node that it may use is out of service: %s.", o->node_list);
	else
		mu_buf_printf(out, "Of %" PRId64 " nodes that it may use, %u %s out of service: %s.",
			      o->allowed, o->node_count, o->node_count == 1 ? "is" : "are", o->node_list);
}

static void print_jobs_ahead(const Mu__Obstacle *o, struct mu_buf *out)
{
	const char *where = o->for_limit ? "under the same limit" : "on the same nodes";

	mu_buf_printf(out, "%u pending job%s first %s.", o->job_count, o->job_count == 1 ? " goes" : "s go",
		      o->for_quota ? "under the same quota" : where);
	mu_why_shared_limit(o, out);
	why_print_order(o, out);
}

/* See sched/explain/cause_trial.h. */
static bool names_hidden_jobs(const Mu__Obstacle *o)
{
	return o->kind == KIND(OTHER) && !o->reason && o->job_count;
}

static void print_hidden_jobs(const Mu__Obstacle *o, struct mu_buf *out)
{
	mu_buf_str(out, "Without its other obstacles it would start no sooner, because ");
	why_print_ids(o, out);
	mu_buf_str(out, " would then be in its way.");
}

static void print_kept(const Mu__Obstacle *o, struct mu_buf *out)
{
	if (o->resource) {
		mu_buf_str(out, "the resources of ");
		why_print_ids(o, out);
		mu_buf_str(out, ", which a service keeps by replacing each replica that ends");
		return;
	}
	mu_buf_printf(out, "%s, kept for %s", o->node_list ? o->node_list : "nodes",
		      o->for_quota || o->for_plan ? "" : "the restart of ");
	why_print_ids(o, out);
	if (o->for_quota)
		mu_buf_str(out, ", whose next run is within a quota and about to become eligible");
}

static void print_switches(const Mu__Obstacle *o, struct mu_buf *out)
{
	mu_buf_printf(out, "nodes below at most %" PRId64 " switch%s (--switches)", o->requested,
		      o->requested == 1 ? "" : "es");
}

static void print_constraints(const Mu__Obstacle *o, struct mu_buf *out)
{
	const char *place = o->name ? "reservation" : "partition", *name = o->name ? o->name : o->partition;
	if (o->reason == REASON_Resources)
		mu_buf_str(out,
			   "The available nodes cannot hold all of its components at once, even when idle.");
	else if (o->arrangement && o->has_node_count)
		mu_buf_printf(out,
			      "The %u suitable nodes of %s %s would be enough, but are not in the places "
			      "that %s needs.",
			      o->node_count, place, name, o->arrangement);
	else if (!o->has_node_count)
		mu_buf_printf(out, "The nodes of %s %s cannot run it, even when idle.", place, name);
	else if (!o->node_count)
		mu_buf_printf(out, "No node in %s %s can run it, even when idle.", place, name);
	else
		mu_buf_printf(out, "The %u suitable node%s of %s %s cannot hold it, even when idle.",
			      o->node_count, why_plural(o->node_count), place, name);
}

/* ---- reservations ---- */

static void print_period(const Mu__Obstacle *o, const struct mu_zone *zone, struct mu_buf *out)
{
	mu_buf_str(out, " from ");
	why_print_date(o->from_usec, zone, out);
	mu_buf_str(out, " to ");
	why_print_date(o->until_usec, zone, out);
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
	mu_buf_printf(out, "%s %s has %s%s", o->maintenance ? "Maintenance reservation" : "Reservation",
		      o->name, o->resource ? "some of the GPUs of " : "", what);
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
	if (o->resource) {
		mu_buf_printf(out, "Its reservation %s has fewer %s than it needs.", o->name ? o->name : "?",
			      strcmp(o->resource, "gpu") == 0 ? "GPUs" : "CPUs");
		return;
	}
	if (!o->from_usec) {
		mu_buf_printf(out,
			      o->never ? "It cannot use its reservation %s."
				       : "Its reservation %s is not open yet.",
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

/* "The limit GrpJobs of QOS long is 2 jobs" */
static void print_limit_value(const Mu__WaitLimit *l, struct mu_buf *out)
{
	mu_buf_printf(out, "The limit %s%s%s of %s %s", l->name, l->tres ? " of " : "",
		      l->tres ? l->tres : "", l->owner_kind, l->owner ? l->owner : "?");
	if (l->whose)
		mu_buf_printf(out, " for %s", l->whose);
	mu_buf_str(out, " is ");
	print_amount(l, l->limit, out);
	if (l->unit)
		mu_buf_printf(out, " %s%s", l->unit, why_plural((uint64_t)l->limit));
}

static void print_partition_qos(const Mu__WaitLimit *l, struct mu_buf *out)
{
	if (!l->partition)
		return;
	mu_buf_printf(out, " That is the QOS of partition %s", l->partition);
	if (l->overridden_qos)
		mu_buf_printf(out, ", whose limits override those of the job's QOS %s", l->overridden_qos);
	mu_buf_str(out, ".");
}

void mu_why_shared_limit(const Mu__Obstacle *o, struct mu_buf *out)
{
	if (!o->other_limit)
		return;
	mu_buf_str(out, " ");
	print_limit_value(o->other_limit, out);
	if (o->other_limit->has_used) {
		mu_buf_str(out, ", with ");
		print_amount(o->other_limit, o->other_limit->used, out);
		mu_buf_str(out, o->other_limit->set_aside ? " used or set aside" : " in use");
	}
	mu_buf_str(out, ", and both jobs count toward it.");
	print_partition_qos(o->other_limit, out);
}

static void print_limit_use(const Mu__WaitLimit *l, struct mu_buf *out)
{
	int64_t used = l->used - l->set_aside;

	print_amount(l, used, out);
	mu_buf_str(out, l->unit && used != 1 ? " are used" : " is used");
	if (l->set_aside) {
		mu_buf_str(out, ", ");
		print_amount(l, l->set_aside, out);
		mu_buf_printf(out, " %s set aside for the time limits of running jobs,",
			      l->unit && l->set_aside != 1 ? "are" : "is");
	}
	mu_buf_str(out, " and ");
}

static void print_limit(const Mu__WaitLimit *l, bool never, bool is_component, struct mu_buf *out)
{
	print_limit_value(l, out);
	bool alone =
	    l->of_job || (never && l->wanted > l->limit && !(l->used >= l->limit && strstr(l->name, "Mins")));
	mu_buf_str(out, "; ");
	if (!alone && l->has_used)
		print_limit_use(l, out);
	if (!alone)
		mu_buf_str(out, "this job would add ");
	else if (l->wanted >= 0 && l->wanted < l->limit)
		mu_buf_str(out, "that is a minimum, and this job requests only ");
	else
		mu_buf_str(out, "this job alone requests ");
	print_amount(l, l->wanted, out);
	if (is_component && !alone)
		mu_buf_str(out, " beside its other components");
	mu_buf_str(out, ".");
	print_partition_qos(l, out);
}

static bool is_hold(uint32_t reason)
{
	return reason == REASON_JobHeldUser || reason == REASON_JobHeldAdmin ||
	       reason == REASON_launch_failed_requeued_held || reason == REASON_ReservationDeleted;
}

static bool root_is_parent(const Mu__Obstacle *o)
{
	return o->root && o->root->job == (o->n_job ? o->job[0]->job : o->item->job);
}

static void print_root(const Mu__Obstacle *o, struct mu_buf *out)
{
	const Mu__WaitJob *root = o->root;
	bool is_parent = root_is_parent(o);

	mu_buf_str(out, is_parent ? ", and job " : " That job waits for job ");
	why_print_id(root, out);
	mu_buf_str(out, is_parent ? "" : ", which");
	if (root->reason == REASON_DependencyNeverSatisfied && o->failed) {
		mu_buf_str(out, " can never start, because job ");
		why_print_id(o->failed, out);
		mu_buf_printf(out, " is %s.", mu_job_state_long(o->failed->state));
	} else if (root->reason == REASON_DependencyNeverSatisfied) {
		mu_buf_str(out, " can never start, because its own dependency has failed.");
	} else if (root->state != JOB_PENDING) {
		mu_buf_printf(out, " is %s.", mu_job_state_long(root->state));
	} else if (!root->priority) {
		mu_buf_printf(out, " is held%s%s.", root->held_by ? " by " : "",
			      root->held_by ? root->held_by : "");
	} else if (o->root_never) {
		mu_buf_str(out, " can never start as things are.");
	} else {
		mu_buf_printf(out, " is pending with the reason %s", mu_job_reason_word(root->reason));
		if (!o->root_wait && mu_why_meaning(root->reason))
			mu_buf_printf(out, ", which means: %s", mu_why_meaning(root->reason));
		else
			mu_buf_str(out, ".");
	}
}

static void print_hold(const Mu__WaitRow *w, const Mu__Obstacle *o, const struct mu_zone *zone,
		       struct mu_buf *out)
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
	why_print_clock(w, by->time_usec, zone, out);
	if (w->detail)
		mu_buf_printf(out, " (%s)", w->detail);
	mu_buf_str(out, ".");
}

static void print_dependency(const Mu__Obstacle *o, struct mu_buf *out)
{
	mu_buf_printf(out, "It depends on %s%s", o->item->item, o->alternative ? " (or an alternative)" : "");
	if (o->whole_array)
		mu_buf_str(out, " (the whole array)");
	if (o->item->never)
		mu_buf_str(out, ", which can never be satisfied");
	if (root_is_parent(o)) {
		print_root(o, out);
		return;
	}
	if (o->n_job) {
		mu_buf_str(out, o->item->never ? ": " : ", and ");
		why_print_ids(o, out);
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
		mu_buf_printf(out, "Partition %s has MaxTime=%s; the job requests %s.", o->partition, allowed,
			      requested);
	else
		mu_buf_printf(out, "Partition %s has %s=%" PRId64 "; the job requests %" PRId64 ".",
			      o->partition, o->requested > o->allowed ? "MaxNodes" : "MinNodes", o->allowed,
			      o->requested);
}

/* ---- obstacles ---- */

bool mu_why_is_request(const Mu__Moment *m)
{
	return mu_event_type(m->event).author != MU_AUTHOR_NODE && m->verifier &&
	       mu_credential_named(m->verifier) != MU_CREDENTIAL_CONTROLLER;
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
	case KIND(QUOTA):
		return o->n_quota;
	case KIND(CLEANUP):
		return o->node_list;
	case KIND(ACCESS):
	case KIND(LICENSES):
		return o->name && o->partition;
	default:
		return true;
	}
}

void mu_why_obstacle(const Mu__WaitRow *w, const Mu__Obstacle *o, const struct mu_zone *zone,
		     struct mu_buf *out)
{
	switch (has_details(o) ? o->kind : KIND(OTHER)) {
	case KIND(HOLD):
		print_hold(w, o, zone, out);
		break;
	case KIND(BEGIN_TIME):
		mu_buf_str(out, "It may start from ");
		why_print_date(o->until_usec, zone, out);
		if (o->name)
			mu_buf_printf(out, " on, by its schedule %s.", o->name);
		else if (o->restart_delay)
			mu_buf_str(out, " on, after the delay that follows a requeue.");
		else
			mu_buf_str(out, " on.");
		break;
	case KIND(DEPENDENCY):
		print_dependency(o, out);
		if (o->lifted_usec > w->now_usec) {
			mu_buf_str(out,
				   o->until_usec ? " The delay after its start lasts" : " That job may run");
			why_print_until(w, o->lifted_usec, zone, out);
			mu_buf_str(out, ".");
		}
		why_print_queued(o, out);
		break;
	case KIND(CLEANUP):
		mu_buf_printf(out, "Its previous run has not been cleaned up on %s.", o->node_list);
		break;
	case KIND(ARRAY_THROTTLE):
		mu_buf_printf(out, "Its array may run %" PRId64 " task%s at a time.", o->allowed,
			      why_plural((uint64_t)o->allowed));
		if (o->n_job && o->job[o->n_job - 1]->state == JOB_PENDING) /* Such a task is listed last. */
			mu_buf_printf(out, " A task that waits for a further try of its launch counts too.");
		break;
	case KIND(PARTITION_STATE):
		mu_buf_printf(out, "Partition %s is %s.", o->partition,
			      o->reason == REASON_PartitionDown ? "DOWN" : "INACTIVE");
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
		print_limit(o->limit, o->never, o->has_component, out);
		why_print_queued(o, out);
		break;
	case KIND(QUOTA):
		why_print_quota_obstacle(o, out);
		why_print_queued(o, out);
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
		mu_buf_printf(out,
			      "It requests %" PRId64 " of license %s; %" PRId64 " of %" PRId64 " are in use.",
			      o->requested, o->name, o->used, o->allowed);
		break;
	case KIND(RESOURCES):
		print_busy(w, o, out);
		break;
	case KIND(SWITCHES):
	case KIND(KEPT_NODES):
		mu_buf_str(out, "It waits for ");
		(o->kind == KIND(SWITCHES) ? print_switches : print_kept)(o, out);
		why_print_until(w, o->until_usec, zone, out);
		mu_buf_str(out, ".");
		break;
	case KIND(PRIORITY):
		print_jobs_ahead(o, out);
		break;
	default:
		if (names_hidden_jobs(o)) {
			print_hidden_jobs(o, out);
			break;
		}
		mu_buf_str(out,
			   mu_why_meaning(o->reason) ? mu_why_meaning(o->reason) : "The job is pending.");
		why_print_queued(o, out);
	}
}

#define OR_NO_DEPENDENCY ", or removal of the dependency (scontrol update JobId={job} Dependency=)."
#define OR_NO_RESERVATION ", another reservation, or none (scontrol update JobId={job} ReservationName=)."

/* A dependency that has failed lists a job only if that is a task of an array. */
static bool awaits_failed_task(const Mu__Obstacle *o)
{
	if (!o->item || !o->item->never || !o->n_job)
		return false;
	uint32_t state = o->job[0]->state;

	return mu_job_state_ended(state) && state != JOB_COMPLETED && state != JOB_CANCELLED;
}

/* The text has the variables of why.def, and {array}. NULL if nothing is known. */
static const char *remedy_template(const Mu__WaitRow *w, const Mu__Obstacle *o)
{
	bool ends_in_time = o->from_usec > w->now_usec;
	switch (o->kind) {
	case KIND(BEGIN_TIME): /* scontrol cannot change a job that has a schedule. */
		return o->name ? "Another schedule (scrontab -e)." : mu_why_help(o->reason);
	case KIND(LIMIT):
		return o->never
			   ? "A request within the limit, another QOS or account, or a change of the limit."
			   : mu_why_help(o->reason);
	case KIND(PRIORITY):
		if (o->for_limit || o->for_quota)
			return "A time limit that expires before that job can start.";
		if (o->n_job && o->job[0]->higher_tier)
			return "A partition with that PriorityTier, or a request small enough to backfill.";
		return mu_why_help(o->reason);
	case KIND(DEPENDENCY):
		if (o->never && awaits_failed_task(o))
			return "muster rerun {array}, once all its tasks have ended, which runs the failed "
			       "ones "
			       "again and makes this job wait for them" OR_NO_DEPENDENCY;
		if (o->never)
			return mu_why_help(REASON_DependencyNeverSatisfied);
		if (o->root_never)
			return "A change of that job's request or of the configuration" OR_NO_DEPENDENCY;
		if (o->root && o->root->state == JOB_PENDING && o->root->reason == REASON_JobHeldAdmin)
			return "scontrol release {root} by an operator or administrator" OR_NO_DEPENDENCY;
		if (o->root && o->root->state == JOB_PENDING && is_hold(o->root->reason))
			return "scontrol release {root} by its owner" OR_NO_DEPENDENCY;
		return mu_why_help(o->reason);
	case KIND(KEPT_NODES):
		return o->resource ? "A request that fits beside the service, or fewer replicas."
				   : mu_why_help(o->reason);
	case KIND(SWITCHES):
		return "The end of that wait, or more switches: change the job's Switches with scontrol.";
	case KIND(RESOURCES):
		if (w->all_memory && o->resource && strcmp(o->resource, "mem") == 0)
			return "A --mem request for what it needs, or DefMemPerCPU in the configuration.";
		return mu_why_help(o->reason);
	case KIND(QUOTA):
		return why_quota_remedy(o) ? why_quota_remedy(o) : mu_why_help(o->reason);
	case KIND(NODES_DOWN):
		if (o->resource)
			return "The return of those GPUs, or a request for fewer.";
		return "The return of those nodes, or a request for other nodes.";
	case KIND(CONSTRAINTS):
		if (o->arrangement)
			return "Another number or arrangement of nodes, which muster why {job} "
			       "--what-would-help looks for.";
		return mu_why_help(o->name || o->reason == REASON_Resources ? REASON_BadConstraints
									    : o->reason);
	case KIND(RESERVATION):
		if (o->never)
			return "A shorter time limit, or other nodes.";
		return ends_in_time ? "A time limit that expires before the reservation starts, or its end."
				    : "The end of the reservation, or a request for other resources.";
	case KIND(OWN_RESERVATION):
		if (o->resource)
			return "A smaller request, or a larger reservation.";
		return o->never ? "A shorter time limit" OR_NO_RESERVATION
				: "The start of the reservation" OR_NO_RESERVATION;
	case KIND(LICENSES):
		return o->never ? "A request for fewer licenses." : mu_why_help(o->reason);
	default:
		return names_hidden_jobs(o) ? NULL : mu_why_help(o->reason);
	}
}

/* The job to change: W's own, or the component of its heterogeneous job that has the obstacle. */
static void print_obstructed_job(const Mu__WaitRow *w, const Mu__Obstacle *o, struct mu_buf *out)
{
	if (o->has_component && o->component < w->n_component)
		why_print_id(w->component[o->component], out);
	else
		mu_buf_printf(out, "%u", w->job);
}

static bool skip_prefix(const char **text, const char *prefix)
{
	if (strncmp(*text, prefix, strlen(prefix)) != 0)
		return false;
	*text += strlen(prefix);
	return true;
}

bool mu_why_remedy(const Mu__WaitRow *w, const Mu__Obstacle *o, struct mu_buf *out)
{
	const char *text = remedy_template(w, o);
	const char *partition = o->partition ? o->partition : w->partition;

	if (!text)
		return false;
	while (*text) {
		if (skip_prefix(&text, "{job}"))
			print_obstructed_job(w, o, out);
		else if (o->root && skip_prefix(&text, "{root}"))
			mu_buf_printf(out, "%u", o->root->job);
		else if (o->item && skip_prefix(&text, "{array}"))
			mu_buf_printf(out, "%u", o->item->job);
		else if (partition && skip_prefix(&text, "{partition}"))
			mu_buf_str(out, partition);
		else
			mu_buf_printf(out, "%c", *text++);
	}
	return true;
}
