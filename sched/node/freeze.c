/* sched/node/freeze.c: see freeze.h. */
#include "sched/node/freeze.h"

#include <string.h>

#include "proto/base/min_max.h"
#include "proto/config/conf_fields.h"
#include "proto/value/freeze_rule.h"
#include "proto/value/power.h"
#include "sched/node/contact.h"
#include "sched/node/timeouts.h"
#include "sched/state/cluster.h"
#include "sched/state/digest.h"
#include "sched/watchdog_status.h"

enum { TOLD_HEARTBEATS = 3 }; /* a node that is heard so long after a change has been told of it */

static uint32_t timeout_sec(const struct sch_state *st)
{
	return mu_config_slurmd_timeout_sec(sch__conf(st));
}

static int64_t heartbeat_usec(const struct sch_state *st)
{
	return mu_conf_heartbeat_msec(sch__conf(st)) * INT64_C(1000);
}

static int64_t clock_usec(const struct sch_state *st)
{
	const Mu__ClusterRow *cluster = st->cluster;
	int64_t passed_usec = MU_MAX(cluster->now_usec - cluster->heard_usec, 0);

	return cluster->listened_usec + MU_MIN(passed_usec, heartbeat_usec(st) * 3 / 2);
}

static struct mu_freeze_node facts_of(const Mu__NodeRow *row)
{
	return (struct mu_freeze_node){row->returned_usec, row->silent_since_usec, row->members};
}

static bool is_member(const struct sch_state *st, const Mu__NodeRow *row)
{
	struct mu_freeze_node node = facts_of(row);

	return row->freezes_runs && !(row->flags & MU_NODE_OFF) &&
	       mu_freeze_is_member(timeout_sec(st) * SCH_USEC, &node, st->cluster->listened_usec);
}

static struct mu_freeze_census take_census(const struct sch_state *st)
{
	struct mu_freeze_census census = mu_freeze_census_new(st->cluster->heard_usec, heartbeat_usec(st));

	for (uint32_t i = 0; i < st->node_count; i++)
		if (is_member(st, st->node[i]->row))
			mu_freeze_census_add(&census, st->node[i]->row->joined_usec);
	return census;
}

/* No run on N began before this time. A requeued job has lost its start time. */
static int64_t oldest_run_usec(const struct sch_state *st, const struct sch_node *n)
{
	int64_t oldest_usec = st->cluster->now_usec;

	for (uint32_t i = 0; i < n->hold_count; i++)
		oldest_usec =
		    MU_MIN(oldest_usec, MU_MAX(n->hold[i].job->start_usec, n->hold[i].job->submit_usec));
	return oldest_usec;
}

static void end_silence(struct sch_state *st, struct sch_node *n)
{
	if (!n->row->silent_since_usec)
		return;
	if (!is_member(st, n->row))
		SCH_SET(n->row, joined_usec, st->cluster->now_usec);
	SCH_SET(n->row, silent_since_usec, 0);
	SCH_SET(n->row, frozen, false);
	sch__touch(st, &n->rec);
}

void sch__freeze_registered(struct sch_ev *ev, struct sch_node *n, const Mu__NodeRow *said)
{
	struct sch_state *st = ev->st;

	if (!sch__since(st, SCH_LEVEL_FROZEN_RUNS))
		return;
	if (said->freezes_runs && !is_member(st, n->row))
		SCH_SET(n->row, joined_usec, ev->now);
	end_silence(st, n);
	SCH_SET(n->row, freezes_runs, said->freezes_runs);
	if (!said->freezes_runs) {
		SCH_SET(n->row, returned_usec, 0);
		SCH_SET(n->row, watchdog_sec, 0);
		return;
	}
	if (!st->cluster->listened_usec)
		SCH_SET(st->cluster, listened_usec, ev->now);
	SCH_SET(n->row, returned_usec, clock_usec(st));
	SCH_SET(n->row, watchdog_sec, timeout_sec(st) ? MU_MAX(n->row->watchdog_sec, timeout_sec(st)) : 0);
}

/* The row never has a shorter time-out than the watchdog: it is raised before the node is told, and lowered afterwards. */
static void follow_timeout(struct sch_ev *ev, struct sch_node *n)
{
	uint32_t wanted_sec = timeout_sec(ev->st), stored_sec = n->row->watchdog_sec;
	bool is_shorter = wanted_sec && (!stored_sec || wanted_sec < stored_sec);
	bool was_told = ev->now - sch__silence_start(ev->st) >= TOLD_HEARTBEATS * heartbeat_usec(ev->st);

	if (wanted_sec == stored_sec || (is_shorter && !was_told))
		return;
	SCH_SET(n->row, watchdog_sec, wanted_sec);
	sch__touch(ev->st, &n->rec);
}

uint32_t sch_watchdog_sec(const struct sch_state *st, const Mu__NodeRow *row)
{
	return row->watchdog_sec ? MU_MIN(row->watchdog_sec, timeout_sec(st)) : timeout_sec(st);
}

static void note_heard(struct sch_ev *ev, struct sch_node *n)
{
	struct mu_freeze_node node = facts_of(n->row);
	uint32_t members =
	    mu_freeze_members_if_heard(&node, ev->st->cluster->listened_usec, heartbeat_usec(ev->st));

	if (members != node.members) {
		SCH_SET(n->row, members, members);
		sch__touch(ev->st, &n->rec);
	}
	end_silence(ev->st, n);
	follow_timeout(ev, n);
}

static void begin_silence(struct sch_state *st, struct sch_node *n, const struct mu_freeze_census *census,
			  int64_t last_usec)
{
	struct mu_freeze_node node = facts_of(n->row);
	uint32_t known = mu_freeze_census_known(census, n->row->joined_usec, oldest_run_usec(st, n));

	SCH_SET(n->row, silent_since_usec, MU_MAX(last_usec, node.returned_usec));
	SCH_SET(n->row, members, mu_freeze_members_if_missed(&node, known));
	sch__touch(st, &n->rec);
}

void sch__freeze_follow_summary(struct sch_ev *ev)
{
	struct sch_state *st = ev->st;
	int64_t last_usec = st->cluster->listened_usec;

	if (!last_usec)
		return;
	struct mu_freeze_census census = take_census(st);

	SCH_SET(st->cluster, listened_usec, clock_usec(st));
	bool has_paused = st->cluster->listened_usec - last_usec < ev->now - st->cluster->heard_usec;

	for (uint32_t i = 0; i < st->node_count; i++) {
		struct sch_node *n = st->node[i];

		if (!n->row->freezes_runs)
			continue;
		if (sch__summary_names(ev->event->nodes_heard, i))
			note_heard(ev, n);
		else if (!n->row->silent_since_usec)
			begin_silence(st, n, &census, last_usec);
		if (has_paused && mu_freeze_census_is_late(&census, n->row->joined_usec)) {
			SCH_SET(n->row, joined_usec, ev->now);
			sch__touch(st, &n->rec);
		}
	}
}

static uint32_t count_vouchers(const struct sch_state *st, const struct mu_freeze_moment *at,
			       const struct mu_freeze_node *node)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < st->node_count; i++) {
		const Mu__NodeRow *row = st->node[i]->row;
		struct mu_freeze_node other = facts_of(row);
		bool may_be_on = row->flags & NODE_FLAG_POWERING_UP || st->node[i]->hold_count;
		bool has_been_off = row->flags & NODE_FLAG_POWERED_DOWN && !may_be_on &&
				    st->cluster->now_usec - row->power_usec >= at->timeout_usec;

		count += row->freezes_runs && !has_been_off && mu_freeze_may_have_vouched(at, node, &other);
	}
	return count;
}

/* Nodes that fall silent together have the same count, which COUNTS keeps. */
static uint32_t vouchers_of(struct sch_ev *ev, struct mu_map *counts, const struct mu_freeze_moment *at,
			    const struct mu_freeze_node *node)
{
	const int64_t key[] = {node->silent_since_usec, at->timeout_usec};
	uint32_t *count = mu_map_get(counts, key, sizeof key);

	if (!count) {
		count = mu_arena_alloc(ev->arena, sizeof *count);
		*count = count_vouchers(ev->st, at, node);
		mu_map_put(counts, key, sizeof key, count);
	}
	return *count;
}

void sch__freeze_review(struct sch_ev *ev)
{
	struct sch_state *st = ev->st;
	MU_CLEANUP(mu_map_clear) struct mu_map counts = {0};

	if (!st->cluster->listened_usec)
		return;
	struct mu_freeze_moment at = {.now_usec = clock_usec(st),
				      .heartbeat_usec = heartbeat_usec(st),
				      .led_usec = ev->now - st->cluster->leader_since_usec};

	for (uint32_t i = 0; i < st->node_count; i++) {
		struct sch_node *n = st->node[i];
		struct mu_freeze_node node = facts_of(n->row);

		at.timeout_usec = n->row->watchdog_sec * SCH_USEC;
		if (!n->hold_count || n->row->frozen || !at.timeout_usec || !mu_freeze_is_due(&at, &node) ||
		    !mu_freeze_is_certain(&node, vouchers_of(ev, &counts, &at, &node)))
			continue;
		SCH_SET(n->row, frozen, true);
		sch__touch(st, &n->rec);
		sch__wake(st);
	}
}

static Mu__NodeAddr *copy_contact(const Mu__NodeRow *row, struct mu_arena *arena)
{
	Mu__NodeAddr contact = sch__node_contact(row);

	contact.node = mu_arena_strdup(arena, contact.node);
	contact.addr = contact.addr ? mu_arena_strdup(arena, contact.addr) : contact.node;
	return mu_arena_dup(arena, &contact, sizeof contact);
}

static char *list_controllers(const Mu__Config *config, struct mu_arena *arena)
{
	char *list = NULL;

	for (size_t i = 0; i < config->n_controller; i++) {
		const Mu__ControllerConf *c = config->controller[i];
		const char *host = c->addr && *c->addr ? c->addr : c->name;
		char *one = mu_arena_printf(arena, strchr(host, ':') ? "[%s]:%u" : "%s:%u", host, c->port);

		list = list ? mu_arena_printf(arena, "%s,%s", list, one) : one;
	}
	return list;
}

Mu__Witnesses *sch_witnesses(const struct sch_state *st, struct mu_arena *arena)
{
	Mu__Witnesses *list = mu_arena_alloc(arena, sizeof *list);
	uint32_t members = take_census(st).members, member = 0;

	mu__witnesses__init(list);
	list->node = mu_arena_alloc(arena, MU_WITNESSES_MAX * sizeof list->node[0]);
	list->controllers = list_controllers(sch__conf(st), arena);
	SCH_SET(list, is_sample, members > MU_WITNESSES_MAX);
	for (uint32_t i = 0; i < st->node_count && list->n_node < MU_WITNESSES_MAX; i++) {
		const Mu__NodeRow *row = st->node[i]->row;

		if (!is_member(st, row))
			continue;
		if (member == mu_freeze_witness(members, (uint32_t)list->n_node))
			list->node[list->n_node++] = copy_contact(row, arena);
		member++;
	}
	return list;
}
