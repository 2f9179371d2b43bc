/* sched/node/timeouts.c: see timeouts.h. */
#include "sched/node/timeouts.h"

#include "proto/config/conf_fields.h"
#include "proto/value/power.h"
#include "sched/node/power_settings.h"
#include "sched/state/cluster.h"
#include "sched/state/digest.h"
#include "sched/state/idle_mark.h"

enum { OUTAGE_NODES_MIN = 2 };

struct sch_power_timeout {
	const char *node;
	enum sch_power_time which;
	int64_t sec;
};

/* 0: silence never counts. */
static int64_t silence_timeout_usec(const struct sch_state *st)
{
	const Mu__Config *config = sch__conf(st);

	if (!config)
		return 0;
	return mu_config_slurmd_timeout_sec(config) * SCH_USEC;
}

/* Then the controllers or the network are the likelier cause. */
static bool most_nodes_are_silent(const struct sch_state *st)
{
	struct sch_silence nodes;

	sch_node_silence(st, &nodes);
	return nodes.working_silent >= OUTAGE_NODES_MIN && nodes.working_silent > nodes.working / 2;
}

void sch__timeouts_elected(struct sch_ev *ev)
{
	sch__idle_gpus_forget_all(ev); /* No node could report while there was no leader. */
	struct sch_state *st = ev->st;
	Mu__ClusterRow *cluster = st->cluster;
	int64_t start_usec = sch__silence_start(st);

	if (!sch__since(st, SCH_LEVEL_TIMEOUT_STARTS))
		return;
	bool follows_soon =
	    cluster->leader_since_usec && ev->now - cluster->leader_since_usec < silence_timeout_usec(st);

	if (!follows_soon || most_nodes_are_silent(st)) {
		SCH_SET(cluster, timeouts_from_usec, 0);
		return;
	}
	/* Only the time up to the last summary of heartbeats is witnessed. */
	for (uint32_t i = 0; i < st->node_count; i++) {
		struct sch_node *n = st->node[i];

		if (n->silent_key <= 0)
			continue;
		int64_t from_usec = n->row->heard_usec > start_usec ? n->row->heard_usec : start_usec;
		int64_t witnessed_usec =
		    cluster->heard_usec > from_usec ? cluster->heard_usec - from_usec : 0;

		n->row->heard_usec = ev->now - witnessed_usec;
		sch__node_moments_index(st, n);
		sch__touch(st, &n->rec);
	}
	cluster->heard_usec = ev->now;
	SCH_SET(cluster, timeouts_from_usec, start_usec);
}

struct sch_timeouts sch__timeouts_running(struct sch_ev *ev)
{
	const struct sch_state *st = ev->st;
	struct sch_timeouts running = {.silence_usec = silence_timeout_usec(st)};
	struct sch_power_settings settings;

	if (!sch__since(st, SCH_LEVEL_TIMEOUT_STARTS) || !st->node_count)
		return running;
	running.power = mu_arena_alloc(ev->arena, st->node_count * sizeof running.power[0]);
	sch__power_settings_init(&settings, st, ev->arena);
	for (uint32_t i = 0; i < st->node_count; i++) {
		const struct sch_node *n = st->node[i];
		bool boots =
		    n->row->flags & NODE_FLAG_POWERING_UP || n->row->power_marks & MU_POWER_REBOOTING;

		if (!boots && !(n->row->flags & NODE_FLAG_POWERING_DOWN))
			continue;
		struct sch_power_timeout *timeout = &running.power[running.power_count++];

		timeout->node = mu_arena_strdup(ev->arena, n->row->name);
		timeout->which = boots ? SCH_RESUME_TIMEOUT : SCH_SUSPEND_TIMEOUT;
		timeout->sec = sch__power_time_sec(&settings, n, timeout->which);
	}
	sch__power_settings_done(&settings);
	return running;
}

static void restart_power_timeouts(struct sch_ev *ev, const struct sch_timeouts *before)
{
	struct sch_power_settings settings;

	sch__power_settings_init(&settings, ev->st, ev->arena);
	for (size_t i = 0; i < before->power_count; i++) {
		const struct sch_power_timeout *timeout = &before->power[i];
		struct sch_node *n = sch__node(ev->st, timeout->node);

		if (!n || sch__power_time_sec(&settings, n, timeout->which) >= timeout->sec)
			continue;
		SCH_SET(n->row, power_usec, ev->now);
		sch__touch(ev->st, &n->rec);
	}
	sch__power_settings_done(&settings);
}

void sch__timeouts_restart_lowered(struct sch_ev *ev, const struct sch_timeouts *before)
{
	int64_t timeout_usec = silence_timeout_usec(ev->st);
	bool lowered = timeout_usec && (!before->silence_usec || timeout_usec < before->silence_usec);

	if (!sch__since(ev->st, SCH_LEVEL_TIMEOUT_STARTS) || ev->event->kind_case == MU__EVENT__KIND_FOUNDED)
		return;
	if (lowered)
		SCH_SET(ev->st->cluster, timeouts_from_usec, ev->now);
	if (before->power_count)
		restart_power_timeouts(ev, before);
}
