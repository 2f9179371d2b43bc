/* proto/value/why_share.c: see why_share.h. */
#include "proto/value/why_share.h"

#include <inttypes.h>

#include "proto/value/states.h"
#include "proto/value/why_event.h"
#include "proto/value/why_factor.h"

#define CAUSE(name) MU__WAIT_CAUSE__CAUSE_##name
#define KIND(name) MU__OBSTACLE_KIND__OBSTACLE_##name

const char *mu_why_share_name(Mu__WaitCause cause)
{
	static const char *const names[] = {
	    [CAUSE(NOT_EXAMINED)] = "not examined",
	    [CAUSE(OWN_CONDITIONS)] = "its own conditions",
	    [CAUSE(OWN_TEAM)] = "its team's jobs and limits",
	    [CAUSE(OTHER_TEAMS)] = "other teams",
	    [CAUSE(RESERVATIONS)] = "reservations",
	    [CAUSE(OUT_OF_SERVICE)] = "nodes out of service",
	    [CAUSE(NO_CONTROLLER)] = "no controller",
	    [CAUSE(SCHEDULER)] = "the next scheduling cycle",
	};

	return names[(size_t)cause < sizeof names / sizeof *names ? cause : CAUSE(NOT_EXAMINED)];
}

/* PrivateData may have removed any name. */
static void print_if_known(const char *before, const char *name, struct mu_buf *out)
{
	if (name)
		mu_buf_printf(out, "%s%.100s", before, name);
}

static void print_job(const Mu__Obstacle *o, struct mu_buf *out)
{
	if (o->n_job && o->job[0]->state == JOB_COMPLETING)
		mu_buf_str(out, "the cleanup and Epilog of ");
	if (o->n_job)
		mu_why_job(o->job[0], out);
	else
		mu_buf_str(out, "another user's job");
	print_if_known(" on ", o->kind == KIND(RESOURCES) && o->n_job ? o->job[0]->node_list : NULL, out);
	if (o->kind != KIND(RESOURCES))
		mu_buf_str(out,
			   o->kind == KIND(KEPT_NODES) ? ", for which nodes were kept" : ", which was ahead");
	print_if_known(" by ", o->order ? why_factor_name(o->order->factor) : NULL, out);
	print_if_known(" under the limit ", o->other_limit ? o->other_limit->name : NULL, out);
}

static void print_outage(const Mu__Obstacle *o, struct mu_buf *out)
{
	print_if_known("", o->node_list ? o->node_list : "nodes that you cannot view", out);
	if (o->n_node && !o->node[0]->reason && o->node[0]->flags & NODE_FLAG_NO_RESPOND)
		mu_buf_str(out, " (not responding)");
	if (!o->n_node || !o->node[0]->reason)
		return;
	mu_buf_printf(out, " (\"%.100s\"", o->node[0]->reason);
	print_if_known(" on ", o->node_count > 1 ? o->node[0]->name : NULL, out);
	mu_buf_str(out, ")");
}

static void print_dependency(const Mu__Obstacle *o, struct mu_buf *out)
{
	mu_buf_printf(out, "the dependency %s", o->item->item);
	if (o->root && o->root->job != o->item->job) {
		mu_buf_str(out, ", which led to ");
		mu_why_job(o->root, out);
	}
	if (o->root && o->root->state == JOB_PENDING)
		mu_buf_printf(out, ", itself pending for %s", mu_job_reason_word(o->root->reason));
}

static void print_rule(const Mu__Obstacle *o, struct mu_buf *out)
{
	if (o->limit) {
		mu_buf_printf(out, "the limit %s", o->limit->name);
		print_if_known(" of ", o->limit->tres, out);
		mu_buf_printf(out, " of %s", o->limit->owner_kind);
		print_if_known(" ", o->limit->owner, out);
	} else if (o->n_quota && o->reason == REASON_AccountQuota) {
		mu_buf_str(out, "the quota");
	} else if (o->kind == KIND(LICENSES)) {
		print_if_known("license ", o->name, out);
	} else {
		mu_buf_str(out,
			   o->restart_delay ? "the delay after a requeue" : mu_job_reason_word(o->reason));
		print_if_known(" in partition ", o->partition, out);
		print_if_known(" on ", o->node_list, out);
	}
	print_if_known(" of account ", o->n_quota ? o->quota[0]->account : NULL, out);
	if (o->n_job) {
		mu_buf_str(out, o->job[0]->state == JOB_PENDING ? ", kept for " : ", used by ");
		mu_why_job(o->job[0], out);
	}
}

void mu_why_share_subject(const Mu__Obstacle *o, struct mu_buf *out)
{
	if (o->kind == KIND(RESOURCES) || o->kind == KIND(PRIORITY) || o->kind == KIND(KEPT_NODES)) {
		print_job(o, out);
	} else if (o->kind == KIND(NODES_DOWN)) {
		print_outage(o, out);
	} else if (o->kind == KIND(RESERVATION) || o->kind == KIND(OWN_RESERVATION)) {
		mu_buf_str(out, o->kind == KIND(RESERVATION) ? "" : "its reservation ");
		mu_buf_str(out, o->name ? o->name : "one that you cannot view");
		print_if_known(" on ", o->node_list, out);
	} else if (o->kind == KIND(SWITCHES)) {
		mu_buf_str(out, "--switches");
	} else if (o->item) {
		print_dependency(o, out);
	} else {
		print_rule(o, out);
	}
}
