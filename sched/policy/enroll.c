/* sched/policy/enroll.c: see enroll.h. */
#include "sched/policy/enroll.h"

#include <string.h>

#include "proto/base/credential.h"
#include "proto/config/conf.h"
#include "proto/config/conf_fields.h"
#include "proto/value/power.h"
#include "sched/boot_status.h"
#include "sched/state/digest.h"

/* A working node can miss one summary of heartbeats, and reaches the next through a follower. */
enum { SILENT_HEARTBEATS = 3, REFUSAL_BYTES_MAX = 512 };

static bool is_manual(const Mu__Config *config)
{
	return config && mu_list_has(mu_conf_MusterNodeEnrollment(config), "manual");
}

static bool is_stateless(const Mu__Config *config)
{
	return config && mu_list_has(mu_conf_MusterNodeEnrollment(config), "stateless");
}

bool sch_nodes_are_stateless(const struct sch_state *st)
{
	return sch__since(st, SCH_LEVEL_STATELESS_NODES) && is_stateless(sch__conf(st));
}

/* Silence from before the present leader does not count. */
static int64_t silence_usec(const struct sch_state *st, const Mu__NodeRow *row, int64_t now_usec)
{
	int64_t heard_usec = row->heard_usec ? row->heard_usec : st->cluster->heard_usec;

	if (heard_usec < st->cluster->leader_since_usec)
		heard_usec = st->cluster->leader_since_usec;
	return now_usec - heard_usec;
}

static bool is_on_controller(const Mu__Author *author)
{
	enum mu_credential credential = mu_credential_named(author ? author->verifier : NULL);

	return credential == MU_CREDENTIAL_SOCKET || credential == MU_CREDENTIAL_CONTROLLER;
}

static bool is_same_key(const Mu__NodeKeyRow *old, const Mu__NodeEnrolled *e)
{
	return old->public_key.len == e->public_key.len &&
	       memcmp(old->public_key.data, e->public_key.data, e->public_key.len) == 0;
}

bool sch_node_may_change_key(const struct sch_state *st, const char *name)
{
	const struct sch_node *n = sch__node(st, name);
	uint32_t replaceable = NODE_FLAG_CLOUD;

	if (sch__since(st, SCH_LEVEL_SITE_PROGRAMS))
		replaceable |= NODE_FLAG_DYNAMIC_NORM;
	return n && n->row->flags & replaceable &&
	       n->row->flags & (NODE_FLAG_POWERING_UP | NODE_FLAG_REBOOT_ISSUED) && !is_manual(sch__conf(st));
}

bool sch_node_awaits_freeze(const struct sch_state *st, const char *node, const char *from, int64_t now_usec)
{
	const struct sch_node *n = sch__node(st, node);
	const Mu__NodeRow *row = n->row;
	bool may_have_runs = n->hold_count && !row->frozen && !(row->flags & MU_NODE_OFF);
	/* An agent on a controller's host uses that controller's socket while it is up, and the network otherwise. */
	bool has_addresses = !sch__same(from, "localhost") && !sch__same(row->boot_host, "localhost");

	return row->watchdog_sec && may_have_runs && has_addresses && !sch__same(from, row->boot_host) &&
	       silence_usec(st, row, now_usec) < SCH_USEC * row->watchdog_sec;
}

bool sch_node_may_be_replaced(const struct sch_state *st, const char *name, const char *from,
			      int64_t now_usec)
{
	const struct sch_node *n = sch__node(st, name);

	if (!n || !sch_nodes_are_stateless(st))
		return false;
	const Mu__NodeRow *row = n->row;

	/* Heartbeats are not recorded in these states. */
	if (row->flags & MU_NODE_OFF || row->base_state == NODE_UNKNOWN || row->base_state == NODE_FUTURE)
		return true;
	if (sch__node_in_service(st, row, now_usec) || sch_node_awaits_freeze(st, name, from, now_usec))
		return false;
	bool keeps_address = !(row->flags & (NODE_FLAG_DYNAMIC_NORM | NODE_FLAG_DYNAMIC_FUTURE));
	bool is_other_host = keeps_address && !sch__same(from, row->boot_host);
	bool has_jobs = n->hold_count && row->base_state != NODE_DOWN;

	/* The registered host may only be cut off, so its jobs get the time that they get without a rival. */
	return !is_other_host || !has_jobs ||
	       silence_usec(st, row, now_usec) >= SCH_USEC * mu_conf_SlurmdTimeout(sch__conf(st));
}

bool sch__enroll_replaces_agent(const struct sch_state *st, const Mu__NodeEnrolled *e)
{
	const Mu__NodeKeyRow *old = sch_node_key(st, e->node);

	return e->automatic && !e->remove && old && sch_nodes_are_stateless(st) && !is_same_key(old, e);
}

int sch__enroll_check_replacement(const struct sch_state *st, const Mu__Event *event, int64_t now_usec,
				  struct mu_err *err)
{
	const char *name = event->node_enrolled->node;

	if (sch_node_may_change_key(st, name) ||
	    sch_node_may_be_replaced(st, name, event->author->host, now_usec))
		return 0;
	return mu_fail(err, MU_EEXIST, "Node %s has an agent with another key", name);
}

int sch__enroll_check(const struct sch_state *st, const Mu__Event *event, struct mu_err *err)
{
	const Mu__NodeEnrolled *e = event->node_enrolled;
	const Mu__NodeKeyRow *old = e->node ? sch_node_key(st, e->node) : NULL;

	if (!e->node || (!e->automatic && is_on_controller(event->author)) || (e->remove && !old))
		return 0;
	if (e->remove)
		return mu_fail(
		    err, MU_EPERM,
		    "The key of node %s can be removed only on a controller's host: run the command there",
		    e->node);
	if (e->automatic && sch_node_may_change_key(st, e->node))
		return 0;
	if (sch__enroll_replaces_agent(st, e))
		return 0;
	if (old && !is_same_key(old, e))
		return mu_fail(
		    err, MU_EEXIST,
		    "Node %s has another key enrolled, which can be replaced only on a controller's host: "
		    "run the command there",
		    e->node);
	if (!old && is_manual(sch__conf(st)))
		return mu_fail(
		    err, MU_EPERM,
		    "With MusterNodeEnrollment=manual, node %s can be enrolled only on a controller's host: "
		    "run the command there",
		    e->node);
	return 0;
}

int sch__enroll_check_config(const struct sch_state *st, const Mu__Event *event, struct mu_err *err)
{
	const Mu__Config *config = event->config_set->config;

	if (!config || is_on_controller(event->author))
		return 0;
	if (is_stateless(config) && !is_stateless(sch__conf(st)) && sch__since(st, SCH_LEVEL_STATELESS_NODES))
		return mu_fail(
		    err, MU_EPERM,
		    "MusterNodeEnrollment=stateless can be turned on only on a controller's host: run "
		    "the command there");
	if (!is_manual(sch__conf(st)) || is_manual(config))
		return 0;
	return mu_fail(err, MU_EPERM,
		       "MusterNodeEnrollment=manual can be turned off only on a controller's host: run the "
		       "command there");
}

bool sch__node_in_service(const struct sch_state *st, const Mu__NodeRow *row, int64_t now_usec)
{
	uint32_t heartbeat_sec = mu_config_heartbeat_sec(sch__conf(st));

	if (!row->boot_id.len || row->flags & NODE_FLAG_NO_RESPOND)
		return false;
	return silence_usec(st, row, now_usec) < SCH_USEC * SILENT_HEARTBEATS * heartbeat_sec;
}

bool sch_refusal_applies(const struct sch_state *st, const Mu__NodeRefused *refusal, int64_t now_usec)
{
	const struct sch_node *n = sch__node(st, refusal->node);

	if (!n || !sch__since(st, SCH_LEVEL_ENROLL) || !refusal->reason || !*refusal->reason ||
	    strlen(refusal->reason) > REFUSAL_BYTES_MAX || sch__same(n->row->refusal, refusal->reason))
		return false;
	return (refusal->last_start_usec && refusal->last_start_usec == n->row->agent_start_usec) ||
	       !sch__node_in_service(st, n->row, now_usec);
}

void sch__refusal_clear(struct sch_state *st, struct sch_node *n)
{
	if (!n || !n->row->refusal)
		return;
	sch__replace(&n->row->refusal, NULL);
	SCH_SET(n->row, refusal_usec, 0);
	sch__touch(st, &n->rec);
}
