/* tests/growth/node_rows.c: the rows of the events about nodes and reservations. */
#include <string.h>

#include "proto/value/power.h"
#include "tests/growth/growth.h"

/* ---- what nodes report ---- */

static void enroll(struct site *s)
{
	site_measure(s, request_enroll(s, NODE_FREE));
}

const struct growth_row growth_node_enrolled[] = {
    {"replace a key", enroll, SCH_ROW_NODE_KEY, FLAT, FLAT},
    {0},
};

static void restart_agent(struct site *s)
{
	site_measure(s, request_register(s, s->size[SIZE_NODES]));
}

static void boot_again(struct site *s)
{
	Mu__Event *event = request_register(s, NODE_OF_SMALL_JOB);

	event->node_registered->inventory->boot_id.data = (uint8_t *)"next";
	site_measure(s, event);
}

enum { NODES_PER_UNIT = 4 };

static char *unit_lines(struct site *s, const char *key)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf lines = {0};

	for (uint32_t i = 0; i < s->size[SIZE_NODES] / NODES_PER_UNIT; i++)
		mu_buf_printf(&lines, "%s=u%u Nodes=n%u\n", key, i, i + 1);
	return TEXT(s, "%s", (const char *)lines.data);
}

static Mu__Event *register_in_unit(struct site *s, uint32_t node)
{
	Mu__Event *event = request_register(s, node);

	event->node_registered->inventory->topology = TEXT(s, "default:u%u", (node - 1) / NODES_PER_UNIT);
	return event;
}

/* Adds LINES to the configuration. Half of the nodes, but not the last, then name their block or switch. */
static void boot_half(struct site *s, const char *lines)
{
	Mu__Event *event = request_new(s, MU__EVENT__KIND_CONFIG_SET, by_root(s));

	event->config_set->config = request_config(s, lines);
	site_apply(s, event);
	for (uint32_t node = s->size[SIZE_NODES] / 2; node < s->size[SIZE_NODES]; node++) {
		event = register_in_unit(s, node);
		site_log(s, &event, 1);
	}
}

static void enter_and_leave_unit(struct site *s)
{
	uint32_t node = s->size[SIZE_NODES];

	site_measure(s, register_in_unit(s, node));
	const Mu__NodeRow *row = sch_node(s->log.st, TEXT(s, "n%u", node));

	if (!row->topology || row->flags & NODE_FLAG_INVALID_REG)
		site_fail("the node is not in its block or switch");
	site_measure(s, request_register(s, node));
}

static void name_block(struct site *s)
{
	boot_half(s, TEXT(s, "TopologyPlugin=topology/block\n%s", unit_lines(s, "BlockName")));
	enter_and_leave_unit(s);
}

static void name_switch(struct site *s)
{
	uint32_t last = s->size[SIZE_NODES] / NODES_PER_UNIT - 1;
	char *top = TEXT(s, "SwitchName=top Switches=u[0-%u]\n", last);

	boot_half(s, TEXT(s, "TopologyPlugin=topology/tree\n%s%s", unit_lines(s, "SwitchName"), top));
	enter_and_leave_unit(s);
}

const struct growth_row growth_node_registered[] = {
    {"an agent of the wide job restarts", restart_agent, SCH_ROW_NODE, FLAT, FLAT},
    {"a reboot under a job", boot_again, SCH_ROW_JOB, FLAT, FLAT},
    {"a node names its block", name_block, SCH_ROW_NODE, FLAT, FLAT},
    {"a node names its switch", name_switch, SCH_ROW_NODE, FLAT, FLAT},
    {0},
};

static void hear_all(struct site *s)
{
	site_measure(s, request_heard(s));
}

static void hear_none(struct site *s)
{
	Mu__Event *event = request_heard(s);

	memset(event->nodes_heard->heard.data, 0, event->nodes_heard->heard.len);
	site_measure(s, event);
}

const struct growth_row growth_nodes_heard[] = {
    {"all", hear_all, SCH_ROW_CLUSTER, NODES, FLAT},
    {"none", hear_none, SCH_ROW_NODE, NODES, FLAT},
    {0},
};

static void fence(struct site *s)
{
	Mu__Event *decision = request_decision(s);
	Mu__NodeLost *lost = NEW(s, Mu__NodeLost, mu__node_lost__init);
	Mu__Event *event = request_new(s, MU__EVENT__KIND_NODE_FENCED, by_node(s, 1));

	lost->node = event->node_fenced->node = TEXT(s, "n%d", NODE_OF_SMALL_JOB);
	APPEND(s, decision->decided, lost, lost);
	site_apply(s, decision);
	SET(event->node_fenced, lost_usec, sch_node(s->log.st, lost->node)->reason_usec);
	site_measure(s, event);
}

const struct growth_row growth_node_fenced[] = {
    {"a node with a job", fence, SCH_ROW_JOB, FLAT, FLAT},
    {0},
};

static void refuse(struct site *s)
{
	Mu__Event *event = request_new(s, MU__EVENT__KIND_NODE_REFUSED, by_leader(s));

	event->node_refused->node = TEXT(s, "n%d", NODE_FREE);
	event->node_refused->reason = "wrong key";
	SET(event->node_refused, last_start_usec,
	    sch_node(s->log.st, event->node_refused->node)->agent_start_usec);
	site_measure(s, event);
}

const struct growth_row growth_node_refused[] = {
    {"a node", refuse, SCH_ROW_NODE, FLAT, FLAT},
    {0},
};

/* ---- what administrators do with nodes ---- */

static Mu__Event *update(struct site *s, uint32_t first, uint32_t count, const char *state)
{
	Mu__Event *event = request_new(s, MU__EVENT__KIND_NODE_UPDATE, by_root(s));

	for (uint32_t node = first; node < first + count; node++)
		APPEND(s, event->node_update, node, TEXT(s, "n%u", node));
	event->node_update->state = (char *)state;
	if (state && strcmp(state, "RESUME") != 0)
		event->node_update->reason = "test";
	return event;
}

static void drain_one(struct site *s)
{
	site_measure(s, update(s, NODE_FREE, 1, "DRAIN"));
}

static void drain_and_resume_all(struct site *s)
{
	site_measure(s, update(s, 1, s->size[SIZE_NODES], "DRAIN"));
	site_measure(s, update(s, 1, s->size[SIZE_NODES], "RESUME"));
}

static void set_all_down(struct site *s)
{
	site_measure(s, update(s, 1, s->size[SIZE_NODES], "DOWN"));
}

static void drain_reserved(struct site *s)
{
	site_measure(s, update(s, NODE_CHOSEN, 1, "DRAIN"));
}

static void set_weight(struct site *s)
{
	Mu__Event *event = update(s, NODE_FREE, 1, NULL);

	SET(event->node_update, weight, 5);
	site_measure(s, event);
}

static void set_features(struct site *s)
{
	Mu__Event *event = update(s, 1, s->size[SIZE_NODES], NULL);

	APPEND(s, event->node_update, feature, "fast");
	SET(event->node_update, set_feature, true);
	site_measure(s, event);
}

static void reboot_all(struct site *s)
{
	site_measure(s, update(s, 1, s->size[SIZE_NODES], "REBOOT"));
}

const struct growth_row growth_node_update[] = {
    {"drain a node", drain_one, SCH_ROW_NODE, FLAT, FLAT},
    {"drain a node that reservations replace", drain_reserved, SCH_ROW_RESERVATION, RESERVATIONS | NODES,
     FLAT},
    {"drain and resume all", drain_and_resume_all, SCH_ROW_NODE, NODES | RESERVATIONS, FLAT},
    {"set all down", set_all_down, SCH_ROW_JOB, NODES | JOBS | RESERVATIONS, FLAT},
    /* Sets of nodes are stored by rank, which follows the weights. */
    {"weight of a node", set_weight, SCH_ROW_NODE, NODES | RESERVATIONS, FLAT},
    {"features of all", set_features, SCH_ROW_NODE, NODES, FLAT},
    {"reboot all", reboot_all, SCH_ROW_NODE, NODES | RESERVATIONS, FLAT},
    {0},
};

static Mu__Event *create_node(struct site *s)
{
	Mu__Event *event = request_new(s, MU__EVENT__KIND_NODES_CHANGED, by_root(s));
	Mu__NodeConf *node = NEW(s, Mu__NodeConf, mu__node_conf__init);

	node->name = "extra";
	node->state = "CLOUD";
	SET(node, cpus, NODE_CPUS);
	APPEND(s, event->nodes_changed, create, node);
	return event;
}

static void add_node(struct site *s)
{
	site_measure(s, create_node(s));
}

static void delete_node(struct site *s)
{
	Mu__Event *event = request_new(s, MU__EVENT__KIND_NODES_CHANGED, by_root(s));

	site_apply(s, create_node(s));
	event->nodes_changed->remove = "extra";
	site_measure(s, event);
}

/* The rows of partitions list their nodes. */
const struct growth_row growth_nodes_changed[] = {
    {"create a node", add_node, SCH_ROW_NODE, NODES | RESERVATIONS, FLAT},
    {"delete a node", delete_node, SCH_ROW_NODE, NODES | RESERVATIONS, FLAT},
    {0},
};

static void log_reboot(struct site *s)
{
	Mu__Event *event = request_new(s, MU__EVENT__KIND_POWER_PROGRAM_RUN, by_leader(s));

	site_apply(s, update(s, NODE_FREE, 1, "REBOOT"));
	SET(event->power_program_run, program, MU_POWER_RUN_REBOOT);
	SET(event->power_program_run, until_pos, sch_pos(s->log.st));
	site_measure(s, event);
}

const struct growth_row growth_power_program_run[] = {
    {"a reboot", log_reboot, SCH_ROW_NODE, NODES, FLAT},
    {0},
};

static void exclude_nodes(struct site *s)
{
	Mu__Event *event = request_new(s, MU__EVENT__KIND_POWER_EXCLUSIONS, by_root(s));

	event->power_exclusions->key = "SuspendExcNodes";
	event->power_exclusions->value = TEXT(s, "n[1-%u]", s->size[SIZE_NODES]);
	SET(event->power_exclusions, add, true);
	site_measure(s, event);
}

const struct growth_row growth_power_exclusions[] = {
    {"exclude all nodes", exclude_nodes, SCH_ROW_CONFIG, NODES, FLAT},
    {0},
};

/* ---- reservations ---- */

static Mu__Event *reserve_free_nodes(struct site *s)
{
	Mu__Event *event = request_reserve(s, "new", s->now_usec);

	event->reservation_changed->row->nodes = TEXT(s, "n[%d-%d]", NODE_FREE, NODE_FREE + 3);
	return event;
}

static void reserve_named(struct site *s)
{
	site_measure(s, reserve_free_nodes(s));
}

static void reserve_all(struct site *s)
{
	Mu__Event *event = request_reserve(s, "new", s->now_usec + 2 * HOUR);

	event->reservation_changed->row->nodes = "ALL";
	site_measure(s, event);
}

static void reserve_half_daily(struct site *s)
{
	Mu__Event *event = request_reserve(s, "new", s->now_usec + 2 * HOUR);

	SET(event->reservation_changed->row, node_cnt, s->size[SIZE_NODES] / 2);
	SET(event->reservation_changed->row, flags, RESV_FLAG_DAILY);
	site_measure(s, event);
}

static void reserve_cores(struct site *s)
{
	Mu__Event *event = request_reserve(s, "new", s->now_usec + 2 * HOUR);

	SET(event->reservation_changed->row, node_cnt, s->size[SIZE_NODES] / 2);
	SET(event->reservation_changed->row, core_cnt, s->size[SIZE_NODES]);
	site_measure(s, event);
}

/* A change of a reservation in which one job runs and for which one waits. */
static Mu__Event *change_used_reservation(struct site *s)
{
	Mu__Event *event = request_new(s, MU__EVENT__KIND_RESERVATION_CHANGED, by_root(s));
	uint32_t job = 0;

	site_apply(s, reserve_free_nodes(s));
	for (int i = 0; i < 2; i++) {
		Mu__Event *submission = request_submit(s, USER_CALLER, "main");

		submission->submitted->spec->reservation = "new";
		submission->submitted->spec->time_limit_sec = 600;
		job = site_apply(s, submission);
	}
	Mu__Event *start = request_start(s, job, NODE_FREE, 1, 0);

	start->decided->start[0]->reservation = "new";
	site_apply(s, start);
	event->reservation_changed->row = NEW(s, Mu__ReservationRow, mu__reservation_row__init);
	event->reservation_changed->row->name = "new";
	return event;
}

static void extend_reservation(struct site *s)
{
	Mu__Event *event = change_used_reservation(s);

	SET(event->reservation_changed, duration_sec, 7200);
	site_measure(s, event);
}

static void add_reservation_user(struct site *s)
{
	Mu__Event *event = change_used_reservation(s);

	APPEND(s, event->reservation_changed->row, user, TEXT(s, "u%d", USER_CALLER));
	APPEND(s, event->reservation_changed->row, user, TEXT(s, "u%d", USER_IDLE));
	SET(event->reservation_changed, set_users, true);
	site_measure(s, event);
}

static void delete_reservation(struct site *s)
{
	Mu__Event *event = request_reserve(s, "r0", 0);

	event->reservation_changed->create = false;
	SET(event->reservation_changed, remove, true);
	site_measure(s, event);
}

/* Each change compares the reservation with the others, and sets the flags of the nodes again. */
const struct growth_row growth_reservation_changed[] = {
    {"create on four nodes", reserve_named, SCH_ROW_RESERVATION, RESERVATIONS | NODES, FLAT},
    {"create on all nodes", reserve_all, SCH_ROW_RESERVATION, RESERVATIONS | NODES, FLAT},
    {"create daily on half the nodes", reserve_half_daily, SCH_ROW_RESERVATION, RESERVATIONS | NODES, FLAT},
    {"create on cores of half the nodes", reserve_cores, SCH_ROW_RESERVATION, RESERVATIONS | NODES, FLAT},
    {"extend one that is in use", extend_reservation, SCH_ROW_JOB, RESERVATIONS | NODES, FLAT},
    {"add a user to one that is in use", add_reservation_user, SCH_ROW_RESERVATION, RESERVATIONS | NODES,
     FLAT},
    {"delete", delete_reservation, SCH_ROW_RESERVATION, RESERVATIONS | NODES, FLAT},
    {0},
};
