/* cli/doctor/cluster.c: see cluster.h. */
#include "cli/doctor/cluster.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "cli/client/quorum.h"
#include "cli/doctor/config.h"
#include "cli/history/suspects.h"
#include "proto/config/conf_net.h"
#include "proto/schema/version.h"
#include "proto/value/condition.h"
#include "proto/value/handover.h"
#include "proto/value/hostlist.h"
#include "proto/value/power.h"
#include "proto/value/repair.h"
#include "proto/value/states.h"

/* A controller whose clock is 5 s from the others' cannot lead. */
enum { CLOCK_WARNING_USEC = 1000000, CLOCK_FAULT_USEC = 5000000, NAMES_SHOWN = 200, GROUPS_SHOWN = 10 };

const char *doctor_join_remedy(struct doctor *d, const char *name)
{
	return mu_arena_printf(
	    d->arena, "run muster controller token on a controller, then muster controller join TOKEN on %s",
	    name);
}

bool doctor_node_responds(const Mu__NodeRow *node)
{
	return node->base_state != NODE_UNKNOWN && node->base_state != NODE_DOWN &&
	       node->base_state != NODE_FUTURE && !(node->flags & (NODE_FLAG_NO_RESPOND | MU_NODE_OFF));
}

const char *doctor_fold_names(struct doctor *d, const char *const *names, size_t count)
{
	struct mu_buf list MU_CLEANUP(mu_buf_free) = {0};

	mu_buf_add(&list, "", 0);
	mu_hostlist_fold(names, count, &list);
	if (list.len > NAMES_SHOWN)
		return mu_arena_printf(d->arena, "%.*s... (%zu nodes)", NAMES_SHOWN, (char *)list.data,
				       count);
	return mu_arena_strdup(d->arena, (char *)list.data);
}

/* ---- quorum ---- */

static bool is_up(const Mu__ControllerState *member)
{
	return member->role && strcmp(member->role, "down") != 0;
}

/* The members, and those of the file that have not joined. */
static size_t count_controllers(const struct doctor *d)
{
	size_t count = d->members->n_controller;

	for (size_t i = 0; i < d->controllers; i++)
		count += !cli_member(d->members, d->controller[i].name);
	return count;
}

static void check_membership(struct doctor *d)
{
	for (size_t i = 0; i < d->controllers; i++) {
		const struct doctor_controller *c = &d->controller[i];
		const Mu__ControllerState *member = cli_member(d->members, c->name);

		if (!member) {
			report_fault(&d->report, CHECK_QUORUM,
				     "controller %s has not joined the cluster, so it cannot take over",
				     c->name);
			report_fix(&d->report, "%s", doctor_join_remedy(d, c->name));
		} else if (c->joining || (!member->voter && d->members->n_controller > 2)) {
			/* With three members, the leader promotes each that has caught up. */
			report_warning(&d->report, CHECK_QUORUM,
				       "controller %s is still joining, so it cannot take over yet", c->name);
			report_fix(&d->report, "keep it running until it has copied the cluster's data");
		} else if (!member->voter && count_controllers(d) > 2) {
			report_fault(&d->report, CHECK_QUORUM,
				     "controller %s has no vote, so it cannot take over", c->name);
			report_fix(&d->report, "muster controller promote %s", c->name);
		}
		if (c->ping && c->ping->cluster && strcasecmp(c->ping->cluster, d->cli->conf.cluster) != 0) {
			report_fault(&d->report, CHECK_CONFIG,
				     "ClusterName is %s here, but %s on controller %s", d->cli->conf.cluster,
				     c->ping->cluster, c->name);
			report_fix(&d->report, "use one slurm.conf on all hosts");
		}
	}
}

static bool answered(const struct doctor *d, const char *name)
{
	for (size_t i = 0; name && i < d->controllers; i++)
		if ((d->controller[i].ping || d->controller[i].joining) &&
		    strcmp(d->controller[i].name, name) == 0)
			return true;
	return false;
}

/* The address of MEMBER's peer port in the configuration file, if the controllers have stored another; else NULL. */
static const char *changed_address(struct doctor *d, const Mu__ControllerState *member)
{
	const Mu__ControllerConf *listed =
	    d->config && member->name ? mu_conf_controller(d->config, member->name) : NULL;

	if (!listed || !member->address)
		return NULL;
	const char *host = listed->addr && *listed->addr ? listed->addr : listed->name;
	const char *address =
	    mu_arena_printf(d->arena, strchr(host, ':') ? "[%s]:%u" : "%s:%u", host, listed->peer_port);

	return strcmp(address, member->address) != 0 ? address : NULL;
}

static void check_quorum(struct doctor *d)
{
	const char *leader = NULL;
	unsigned voters = 0, up = 0;

	for (size_t i = 0; i < d->members->n_controller; i++) {
		const Mu__ControllerState *m = d->members->controller[i];

		voters += m->voter;
		up += m->voter && is_up(m);
		if (m->replica == d->members->leader && is_up(m))
			leader = m->name;
	}
	if (up <= voters / 2) {
		report_fault(&d->report, CHECK_QUORUM,
			     "no quorum: %u of %u controllers are up, %u are needed", up, voters,
			     voters / 2 + 1);
		report_fix(&d->report,
			   "start the others; if they are lost for good, see muster controller recover");
	} else if (!leader) {
		report_fault(&d->report, CHECK_QUORUM, "%u of %u controllers are up, but none leads", up,
			     voters);
		report_fix(&d->report,
			   "try again in a few seconds, then run muster doctor on each controller");
	}
	for (size_t i = 0; i < d->members->n_controller; i++) {
		const Mu__ControllerState *m = d->members->controller[i];

		if (is_up(m))
			continue;
		report_fault(&d->report, CHECK_QUORUM, "controller %s is down%s", m->name,
			     m->voter && up == voters / 2 + 1 ? "; one more failure stops the cluster" : "");
		const char *address = changed_address(d, m);

		if (address && answered(d, m->name))
			report_fix(
			    &d->report,
			    "it runs at %s, but the others dial the stored address %s; if it has moved, %s",
			    address, m->address,
			    up > voters / 2 ? "remove it and let it join again"
					    : "run muster controller recover on one controller, and let "
					      "the others join again");
		else if (answered(d, m->name))
			report_fix(&d->report,
				   "it runs, but the others cannot talk to it: check the peer port; after a "
				   "key rotation, copy the key to all controllers and restart them");
		else
			report_fix(&d->report, "run muster doctor on %s", m->name);
	}
	if (voters == 2 || (voters == 1 && count_controllers(d) > 1)) {
		report_fault(&d->report, CHECK_QUORUM,
			     "a backup controller cannot take over: that needs 3 voting controllers, and the "
			     "cluster has %u%s",
			     voters, voters == 2 ? ", so it stops if either fails" : "");
		report_fix(&d->report, "%s",
			   count_controllers(d) > 2
			       ? "join or promote the controllers that are named below"
			       : "run muster controller token on a controller, then muster controller join "
				 "--tie-breaker TOKEN on any third host");
	}
	check_membership(d);
	if (!leader)
		return;
	if (voters == 1)
		report_ok(&d->report, CHECK_QUORUM, "%s is the only controller; there is no backup", leader);
	else
		report_ok(&d->report, CHECK_QUORUM, "%u of %u controllers are up and %s leads; %u may fail",
			  up, voters, leader, (voters - 1) / 2);
}

/* ---- clocks and users ---- */

static void check_clocks(struct doctor *d)
{
	int64_t largest = -1;

	for (size_t i = 0; i < d->controllers; i++) {
		const struct doctor_controller *c = &d->controller[i];

		if (!c->ping)
			continue;
		int64_t certain = llabs(c->ahead_usec) - c->round_trip_usec / 2;
		largest = llabs(c->ahead_usec) > largest ? llabs(c->ahead_usec) : largest;
		if (certain < CLOCK_WARNING_USEC)
			continue;
		(certain < CLOCK_FAULT_USEC ? report_warning : report_fault)(
		    &d->report, CHECK_CLOCKS, "the clock of controller %s is %.0f s %s this host's", c->name,
		    (double)llabs(c->ahead_usec) / 1e6, c->ahead_usec > 0 ? "ahead of" : "behind");
		report_fix(&d->report, DOCTOR_CLOCK_REMEDY);
	}
	if (largest >= 0)
		report_ok(&d->report, CHECK_CLOCKS,
			  "the controllers' clocks are within %.2f s of this host's", (double)largest / 1e6);
}

static void check_slurm_uid(struct doctor *d)
{
	for (size_t i = 0; d->has_slurm_uid && i < d->controllers; i++) {
		const struct doctor_controller *c = &d->controller[i];

		if (!c->ping || !c->ping->has_slurm_uid || c->ping->slurm_uid == d->slurm_uid)
			continue;
		report_fault(&d->report, CHECK_USERS,
			     "SlurmUser has uid %u here, but uid %u on controller %s", (unsigned)d->slurm_uid,
			     c->ping->slurm_uid, c->name);
		report_fix(&d->report, "give it the same name and uid on every host");
	}
}

/* ---- versions ---- */

static void check_versions(struct doctor *d)
{
	for (size_t i = 0; i < d->controllers; i++) {
		const struct doctor_controller *c = &d->controller[i];
		const Mu__ControllerState *self = c->ping ? cli_member(c->ping, c->name) : NULL;

		if (!self || !self->version || strcmp(self->version, MU_VERSION) == 0)
			continue;
		report_warning(&d->report, CHECK_VERSIONS,
			       "musterd on %s is version %s (feature version %u), this command %s (%u)",
			       c->name, self->version, self->level, MU_VERSION, MU_LEVEL);
		report_fix(&d->report, DOCTOR_UPGRADE_REMEDY);
	}
	report_ok(&d->report, CHECK_VERSIONS,
		  "this host and the controllers that answer have version " MU_VERSION);
}

/* ---- node states ---- */

bool doctor_node_is_withheld(const Mu__NodeRow *node)
{
	if (mu_node_is_of_slurm(node))
		return true;
	return node->flags & NODE_FLAG_DRAIN && !node->boot_id.len && !node->registered_pos && !node->refusal;
}

const char *doctor_describe_state(struct doctor *d, const Mu__NodeRow *node)
{
	const char *state = NULL;

	if (node->base_state == NODE_FUTURE || doctor_node_is_withheld(node))
		return NULL;
	if (node->refusal)
		return mu_arena_printf(d->arena, "refused (%s)", node->refusal);
	if (node->flags & NODE_FLAG_INVALID_REG)
		state = "invalid";
	else if (node->base_state == NODE_UNKNOWN)
		state = "not registered";
	else if (node->flags & NODE_FLAG_NO_RESPOND)
		state = "not responding";
	else if (node->base_state == NODE_DOWN)
		state = "down";
	else if (node->flags & (NODE_FLAG_DRAIN | NODE_FLAG_FAIL))
		state = "drained";
	if (!state || !node->reason || strcasecmp(node->reason, state) == 0)
		return state;
	return mu_arena_printf(d->arena, "%s (%s)", state, node->reason);
}

/* Nodes fail in any large cluster, so that is a warning; an invalid or refused node is set up wrongly. */
static void report_state(struct doctor *d, const char *names, const char *state, const Mu__NodeRow *first,
			 bool has_link_fault)
{
	bool invalid = first->refusal || (first->flags & NODE_FLAG_INVALID_REG);
	const char *caution = has_link_fault ? " (a link is still faulty, and a resume accepts it as it is: "
					       "a port that is down then counts as uncabled)"
					     : "";

	(invalid ? report_fault : report_warning)(&d->report, CHECK_NODES, "%s: %s", names, state);
	if (invalid || first->base_state == NODE_UNKNOWN || (first->flags & NODE_FLAG_NO_RESPOND))
		report_fix(&d->report,
			   doctor_find_role(d, first->name, true) ? "correct the faults of %s above"
								  : "run muster doctor on %s",
			   first->name);
	else if (mu_repair_of(first)->phase == MU_PHASE(GIVEN_UP))
		report_fix(
		    &d->report,
		    "when it is mended%s, have it tested again: scontrol update NodeName=%s State=RESUME",
		    caution, names);
	else if (mu_repair_hold(first) && (first->gpu_hold_bytes || first->drained_for))
		report_fix(&d->report,
			   "no resume is needed: they return to service when they are healthy and tested");
	else if (first->gpu_hold_bytes && (!first->gpu_fault || first->gpu_fault_is_common))
		report_fix(
		    &d->report,
		    "no resume is needed: they return to service when their GPUs and links are healthy");
	else if (first->resting)
		report_fix(&d->report, "no resume is needed: the drain ends by itself");
	else
		report_fix(&d->report, "when the cause is gone%s: scontrol update NodeName=%s State=RESUME",
			   caution, names);
}

/* Reports the first groups of nodes that share a state and reason. Returns the number of nodes in later groups. */
static size_t report_groups(struct doctor *d)
{
	const char **label = mu_arena_alloc(d->arena, (d->nodes + 1) * sizeof *label);
	const char **name = mu_arena_alloc(d->arena, (d->nodes + 1) * sizeof *name);
	size_t groups = 0, omitted = 0;

	for (size_t i = 0; i < d->nodes; i++)
		label[i] = doctor_describe_state(d, d->node[i]);
	for (size_t i = 0; i < d->nodes; i++) {
		const char *shared = label[i];
		size_t count = 0;
		bool has_link_fault = false;

		omitted += shared && groups == GROUPS_SHOWN;
		if (!shared || groups == GROUPS_SHOWN)
			continue;
		for (size_t k = i; k < d->nodes; k++) {
			if (label[k] && strcmp(label[k], shared) == 0) {
				name[count++] = d->node[k]->name;
				has_link_fault = has_link_fault || mu_node_has_link_fault(d->node[k]);
				label[k] = NULL;
			}
		}
		report_state(d, doctor_fold_names(d, name, count), shared, d->node[i], has_link_fault);
		groups++;
	}
	return omitted;
}

static void check_suspect_gpus(struct doctor *d)
{
	for (const struct gpu_suspicion *x = d->suspect_gpus; x; x = x->next)
		for (size_t i = 0; i < d->nodes; i++)
			if (suspicion_is_open(x, d->node[i])) {
				report_warning(&d->report, CHECK_NODES, "%s", x->text);
				report_fix(&d->report, "%s", x->command);
			}
}

static void check_nodes(struct doctor *d)
{
	size_t omitted = report_groups(d), in_service = 0;

	if (omitted) {
		report_warning(&d->report, CHECK_NODES, "%zu more nodes are out of service", omitted);
		report_fix(&d->report, "see sinfo -R");
	}
	check_suspect_gpus(d);
	for (size_t i = 0; i < d->nodes; i++)
		in_service += doctor_node_responds(d->node[i]);
	if (d->nodes || (d->config && !d->config->n_node))
		report_ok(&d->report, CHECK_NODES, "%zu of %zu nodes are in service", in_service, d->nodes);
	else
		report_skip(&d->report, CHECK_NODES, "the controller shows this user no nodes");
}

void doctor_check_cluster(struct doctor *d)
{
	static const enum doctor_check remote[] = {CHECK_QUORUM, CHECK_CLOCKS, CHECK_VERSIONS, CHECK_NODES};

	if (!d->members) {
		for (size_t i = 0; i < sizeof remote / sizeof *remote; i++)
			report_skip(&d->report, remote[i], "no controller answered");
		if (d->controllers == 2)
			report_skip(
			    &d->report, CHECK_QUORUM,
			    "whether there is a tie-breaker; without one the backup cannot take over");
		return;
	}
	check_quorum(d);
	check_clocks(d);
	check_slurm_uid(d);
	check_versions(d);
	if (d->has_nodes)
		check_nodes(d);
	else
		report_skip(&d->report, CHECK_NODES, "the controller did not list them");
}
