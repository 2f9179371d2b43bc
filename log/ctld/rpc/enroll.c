/* log/ctld/rpc/enroll.c: see enroll.h. */
#include "log/ctld/rpc/enroll.h"

#include <string.h>

#include "log/ctld/commit/own_event.h"
#include "log/ctld/rpc/peer_release.h"
#include "log/ctld/runtime/clock.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/runtime/repeat_limit.h"
#include "log/ctld/watch/silence.h"
#include "log/os/diag.h"
#include "proto/base/credential.h"
#include "proto/config/conf.h"
#include "proto/schema/message_new.h"
#include "proto/schema/reply.h"
#include "proto/schema/version.h"
#include "proto/value/states.h"
#include "sched/boot_status.h"

enum { LOG_EVERY_MSEC = 60000, RECORD_EVERY_MSEC = 4000 };

static struct ctl_repeat_limit unauthenticated_lines, refusal_lines, refusal_events, version_reports,
    munge_reports;

void ctl_enroll_reject(struct ctl *c, struct ctl_req *req, const struct mu_err *err)
{
	const char *line = mu_arena_printf(&req->arena, "A request from %s was refused: %s",
					   req->who.host[0] ? req->who.host : "a local process", err->text);
	Mu__Reply reply = MU__REPLY__INIT;

	if (ctl_repeat_limit_allows(&unauthenticated_lines, line, LOG_EVERY_MSEC))
		diag(DIAG_VERBOSE, "%s", line);
	mu_reply_set_error(&reply, err->code, err->cause, err->text);
	reply.has_now_usec = true;
	reply.now_usec = ctl_now_usec(c);
	ctl_req_answer(c, req, &reply);
}

static char *describe_version(const Mu__Request *request, struct mu_arena *arena)
{
	char *too_old = ctl_peer_release_refusal(request, "the node", arena);
	const char *version = ctl_peer_version(request, arena);

	if (too_old)
		return too_old;
	if (!version)
		return "Wrong version: install the controllers' version, muster " MU_VERSION ", on the node";
	return mu_arena_printf(arena,
			       "Wrong version: the node has muster %s and the controllers have " MU_VERSION
			       "; install their version on the node",
			       version);
}

/* Each text starts with the cause, which fits a narrow column, and is the same on every retry. */
static char *describe(const struct ctl *c, struct ctl_req *req, Mu__NodeProblem problem)
{
	const char *node = req->request->enroll->node;
	const char *key_dir = mu_conf_MusterKeyDir(sch_config(c->st));
	bool manual = mu_list_has(mu_conf_MusterNodeEnrollment(sch_config(c->st)), "manual");
	const char *enroll = mu_arena_printf(
	    &req->arena,
	    "copy %s/node.%s.pub to a controller and run there: muster node enroll %s node.%s.pub", key_dir,
	    node, node, node);

	switch (problem) {
	case MU__NODE_PROBLEM__PROBLEM_NOT_ENROLLED:
		return mu_arena_printf(&req->arena, "Not enrolled: %s", enroll);
	case MU__NODE_PROBLEM__PROBLEM_NODE_KEY:
		return mu_arena_printf(
		    &req->arena, "Wrong node key: restore node.%s.secret, or if the node was reinstalled, %s",
		    node,
		    manual
			? enroll
			: mu_arena_printf(&req->arena, "run on a controller: muster node remove %s", node));
	case MU__NODE_PROBLEM__PROBLEM_CLUSTER_KEY:
		return mu_arena_printf(
		    &req->arena, "Wrong cluster key: remove %s/cluster.pub on the node and restart slurmd",
		    key_dir);
	case MU__NODE_PROBLEM__PROBLEM_CLOCK:
		return mu_arena_printf(&req->arena,
				       "Wrong clock: it is more than %d s off; synchronize the node's clock",
				       AUTH_WINDOW_SEC);
	case MU__NODE_PROBLEM__PROBLEM_MUNGE_KEY:
		return mu_arena_printf(
		    &req->arena,
		    "Wrong MUNGE key, as reported from %s: copy /etc/munge/munge.key from a "
		    "controller to the node and restart munge there",
		    req->author->host ? req->author->host : "an unknown address");
	default:
		return describe_version(req->request, &req->arena);
	}
}

static void refuse_node(struct ctl *c, struct ctl_req *req, Mu__NodeProblem problem)
{
	const Mu__EnrollAsk *ask = req->request->enroll;
	Mu__NodeRefused refusal = MU__NODE_REFUSED__INIT;
	Mu__Event event = MU__EVENT__INIT;

	refusal.node = ask->node;
	refusal.reason = describe(c, req, problem);
	refusal.has_last_start_usec = ask->has_last_start_usec;
	refusal.last_start_usec = ask->last_start_usec;
	const char *line =
	    mu_arena_printf(&req->arena, "The agent of node %s at %s is refused. %s", ask->node,
			    req->author->host ? req->author->host : "an unknown address", refusal.reason);

	if (ctl_repeat_limit_allows(&refusal_lines, line, LOG_EVERY_MSEC))
		diag_error("%s", line);
	if (!c->disk_low && sch_refusal_applies(c->st, &refusal, ctl_now_usec(c)) &&
	    ctl_repeat_limit_allows(&refusal_events, line, RECORD_EVERY_MSEC)) {
		event.kind_case = MU__EVENT__KIND_NODE_REFUSED;
		event.node_refused = &refusal;
		ctl_propose_observed(c, &event);
	}
	ctl_req_fail(c, req, MU_EPERM, refusal.reason);
}

/* Nothing is recorded, because the registered agent may well be working. */
static void refuse_taken_name(struct ctl *c, struct ctl_req *req)
{
	const char *node = req->request->enroll->node;
	const char *line =
	    mu_arena_printf(&req->arena, "An agent at %s waits for node %s, whose agent has another key.",
			    req->author->host ? req->author->host : "an unknown address", node);
	Mu__Reply reply = MU__REPLY__INIT;

	if (ctl_repeat_limit_allows(&refusal_lines, line, LOG_EVERY_MSEC))
		diag_info("%s", line);
	mu_reply_set_error(
	    &reply, MU_EPERM, MU_CAUSE_KEY_TAKEN,
	    "an agent with another key was heard a short while ago; this one takes over when that "
	    "one stays silent");
	ctl_req_answer(c, req, &reply);
}

static bool may_replace_key(struct ctl *c, const struct ctl_req *req)
{
	const char *node = req->request->enroll->node;

	if (sch_node_may_change_key(c->st, node))
		return true;
	/* Right after a pause of this controller, every node seems silent. */
	return ctl_silence_is_current(c) &&
	       sch_node_may_be_replaced(c->st, node, req->author->host, ctl_now_usec(c));
}

static Mu__NodeEnrolled *new_enrollment(const struct ctl *c, struct ctl_req *req)
{
	const Mu__EnrollAsk *ask = req->request->enroll;
	Mu__NodeEnrolled *enrollment = mu_message_new(&mu__node_enrolled__descriptor, &req->arena);

	enrollment->node = ask->node;
	enrollment->has_public_key = enrollment->has_automatic = enrollment->automatic = true;
	enrollment->public_key = ask->public_key;
	if (ask->create && sch_nodes_are_stateless(c->st)) {
		ask->create->name = ask->node;
		enrollment->definition = ask->create;
	}
	return enrollment;
}

bool ctl_enroll_munge_report_applies(const struct ctl *c, const struct ctl_req *req)
{
	const char *name = req->request->enroll->node;
	const Mu__NodeRow *node = sch_node(c->st, name);

	if (!node || node->refusal)
		return false;
	return node->base_state == NODE_DOWN || !sch_node_key(c->st, name);
}

static Mu__NodeEnrolled *enrollment_of(struct ctl *c, struct ctl_req *req)
{
	const Mu__EnrollAsk *ask = req->request->enroll;
	const Mu__NodeKeyRow *enrolled = ask->node ? sch_node_key(c->st, ask->node) : NULL;
	Mu__Reply done = MU__REPLY__INIT;

	if (!ask->node || (!ask->has_problem && ask->public_key.len != 32))
		ctl_req_fail(c, req, MU_EPROTO, "The enrollment request lacks a node name or a key.");
	else if (req->author->node && strcmp(req->author->node, ask->node) != 0)
		ctl_req_fail(c, req, MU_EPERM, "A node can speak only for itself.");
	else if (!sch_node(c->st, ask->node))
		ctl_req_fail(c, req, MU_ENODENAME, NULL);
	else if (mu_credential_named(req->author->verifier) == MU_CREDENTIAL_NONE &&
		 !ctl_enroll_munge_report_applies(c, req))
		ctl_req_fail(c, req, MU_EPERM, NULL);
	else if (ask->has_problem)
		refuse_node(c, req, ask->problem);
	else if (enrolled && memcmp(enrolled->public_key.data, ask->public_key.data, 32) == 0)
		ctl_req_answer(c, req, &done);
	else if (enrolled && !may_replace_key(c, req) && sch_nodes_are_stateless(c->st))
		refuse_taken_name(c, req);
	else if (enrolled && !may_replace_key(c, req))
		refuse_node(c, req, MU__NODE_PROBLEM__PROBLEM_NODE_KEY);
	else if (req->author->node || mu_list_has(mu_conf_MusterNodeEnrollment(sch_config(c->st)), "manual"))
		refuse_node(c, req, MU__NODE_PROBLEM__PROBLEM_NOT_ENROLLED);
	else
		return new_enrollment(c, req);
	return NULL;
}

/* slurmd -Z for a node that does not exist, or slurmd -F. Admission decides whether the agent may. */
static Mu__NodesChanged *node_change_of(struct ctl *c, struct ctl_req *req)
{
	Mu__EnrollAsk *ask = req->request->enroll;
	bool creates = ask->create && ask->node && !ask->has_problem && !sch_node(c->st, ask->node);

	if (!creates && !ask->future)
		return NULL;
	Mu__NodesChanged *change = mu_message_new(&mu__nodes_changed__descriptor, &req->arena);

	change->future = ask->future;
	if (creates) {
		ask->create->name = ask->node;
		change->create = &ask->create;
		change->n_create = 1;
		change->has_public_key = true;
		change->public_key = ask->public_key;
	}
	return change;
}

bool ctl_enroll_lead(struct ctl *c, struct ctl_req *req, Mu__Event *ret_event)
{
	ret_event->kind_case = MU__EVENT__KIND_NODES_CHANGED;
	ret_event->nodes_changed = node_change_of(c, req);
	if (ret_event->nodes_changed)
		return true;
	ret_event->kind_case = MU__EVENT__KIND_NODE_ENROLLED;
	ret_event->node_enrolled = enrollment_of(c, req);
	return ret_event->node_enrolled != NULL;
}

/* REFUSED is the agent's own request, or NULL. The report carries its version. */
static struct ctl_req *new_report(struct ctl *c, const char *node, Mu__NodeProblem problem,
				  const Mu__Request *refused, enum mu_credential credential, const char *host)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__EnrollAsk ask = MU__ENROLL_ASK__INIT;

	ask.node = (char *)node;
	ask.has_problem = true;
	ask.problem = problem;
	if (refused) {
		request.client = refused->client;
		request.has_release = refused->has_release;
		request.release = refused->release;
	}
	request.ask_case = MU__REQUEST__ASK_ENROLL;
	request.enroll = &ask;
	return ctl_req_new_for_node(c, &request, node, credential, host);
}

struct ctl_req *ctl_enroll_version_report(struct ctl *c, const char *node, const Mu__Request *refused,
					  const struct auth_who *sender)
{
	if (c->follow || !ctl_repeat_limit_allows(&version_reports, node, RECORD_EVERY_MSEC))
		return NULL;
	return new_report(c, node, MU__NODE_PROBLEM__PROBLEM_VERSION, refused, sender->credential,
			  sender->host);
}

struct ctl_req *ctl_enroll_munge_report(struct ctl *c, const char *node, enum mu_cause cause,
					const char *address)
{
	if (c->follow || !atomic_load(&c->founded) ||
	    !ctl_repeat_limit_allows(&munge_reports, node, RECORD_EVERY_MSEC))
		return NULL;
	Mu__NodeProblem problem = cause == MU_CAUSE_MUNGE_TIME ? MU__NODE_PROBLEM__PROBLEM_CLOCK
							       : MU__NODE_PROBLEM__PROBLEM_MUNGE_KEY;

	return new_report(c, node, problem, NULL, MU_CREDENTIAL_NONE, address);
}
