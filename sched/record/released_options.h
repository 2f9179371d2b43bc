/* sched/record/released_options.h: the words of SlurmctldParameters that brought back an older behavior up to 0.7.0.
 *
 * The parser no longer knows them, but a stored configuration keeps their text, and old logs need their effect. They act
 * only below SCH_LEVEL_NO_COMPAT_OPTIONS. */
#ifndef SCHED_RECORD_RELEASED_OPTIONS_H
#define SCHED_RECORD_RELEASED_OPTIONS_H

#include "sched/record/state.h"

enum sch_released_option {
	SCH_COMPAT_CORE_SPEC,	    /* CoreSpecCount takes its cores from the last socket */
	SCH_COMPAT_DRAIN_REASON,    /* a GPU's drain reason has its UUID before its fault */
	SCH_COMPAT_MEMORY_CPUS,	    /* memory bounds add no CPUs for implied memory, and exempt the default */
	SCH_COMPAT_PARTITION_LISTS, /* a job may name partitions for which its user has associations */
	SCH_COMPAT_POWER_DOWN,	    /* power_down_force clears DOWN, and a failed boot loses the address */
	SCH_COMPAT_RESUME_BUSY,	    /* a job cannot resume until its CPUs are free */
};

bool sch__released_option_acts(const struct sch_state *st, enum sch_released_option option);

#endif
