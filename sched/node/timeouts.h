/* sched/node/timeouts.h: when the nodes' time-outs start again.
 *
 * A time-out that is lowered starts again, because its new value may be less than the time that has passed. An election
 * restarts SlurmdTimeout too, unless it follows the previous one within that time. Then each silent node keeps the
 * silence that the previous leaders have witnessed, so changing leaders cannot keep a dead node's jobs for ever.
 * Below SCH_LEVEL_TIMEOUT_STARTS, every election restarts it and no reconfiguration does. */
#ifndef SCHED_NODE_TIMEOUTS_H
#define SCHED_NODE_TIMEOUTS_H

#include "sched/record/state.h"

/* No node's silence counts from before this moment. */
static inline int64_t sch__silence_start(const struct sch_state *st)
{
	const Mu__ClusterRow *cluster = st->cluster;

	return cluster->timeouts_from_usec ? cluster->timeouts_from_usec : cluster->leader_since_usec;
}

static inline bool sch__summary_names(const Mu__NodesHeard *summary, uint32_t order)
{
	return order / 8 < summary->heard.len && summary->heard.data[order / 8] >> (order % 8) & 1;
}

/* Call this before the cluster's row names the new leader. Visits every node once. */
void sch__timeouts_elected(struct sch_ev *ev);

/* The time-outs that are running, with their values; in the event's arena. */
struct sch_timeouts {
	int64_t silence_usec;
	struct sch_power_timeout *power;
	size_t power_count;
};

/* Call the first before a new configuration is applied, and the second afterwards. */
struct sch_timeouts sch__timeouts_running(struct sch_ev *ev);
void sch__timeouts_restart_lowered(struct sch_ev *ev, const struct sch_timeouts *before);

#endif
