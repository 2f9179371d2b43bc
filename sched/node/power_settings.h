/* sched/node/power_settings.h: the times and exclusions of power saving, and scontrol update SuspendExc*. */
#ifndef SCHED_NODE_POWER_SETTINGS_H
#define SCHED_NODE_POWER_SETTINGS_H

#include "sched/record/state.h"

enum sch_power_time { SCH_SUSPEND_TIME, SCH_SUSPEND_TIMEOUT, SCH_RESUME_TIMEOUT, SCH_POWER_TIMES };
#define SCH_POWER_NEVER INT64_MAX

/* The settings, read once for a pass over all nodes. */
struct sch_power_settings {
	const struct sch_state *st;
	int64_t cluster_sec[SCH_POWER_TIMES];
	struct sch_power_partition *part; /* those that set a time */
	uint32_t part_count;
	struct mu_bits excluded; /* by rank: SuspendExcNodes and SuspendExcParts */
	uint32_t excluded_flags; /* SuspendExcStates */
	bool excludes_down;
};

void sch__power_settings_init(struct sch_power_settings *s, const struct sch_state *st,
			      struct mu_arena *arena);
void sch__power_settings_done(struct sch_power_settings *s);

/* The highest value among the node's partitions that set one, else the cluster's. May be SCH_POWER_NEVER. */
int64_t sch__power_time_sec(const struct sch_power_settings *s, const struct sch_node *n,
			    enum sch_power_time which);

bool sch__power_down_on_idle(const struct sch_part *p);

/* Checks and applies the event, a PowerExclusions. */
int sch__power_update_exclusions(struct sch_ev *ev);

/* ReconfigFlags=KeepPowerSaveSettings: gives CONFIG the exclusions in force. It borrows them from the state. */
void sch__power_keep_exclusions(const struct sch_state *st, Mu__Config *config);

#endif
