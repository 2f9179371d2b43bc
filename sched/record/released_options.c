/* sched/record/released_options.c: see released_options.h. */
#include "sched/record/released_options.h"

#include "proto/config/keys.h"

static const char *const option_names[] = {
    [SCH_COMPAT_CORE_SPEC] = "compat_core_spec",     [SCH_COMPAT_DRAIN_REASON] = "compat_drain_reason",
    [SCH_COMPAT_MEMORY_CPUS] = "compat_memory_cpus", [SCH_COMPAT_PARTITION_LISTS] = "compat_partition_lists",
    [SCH_COMPAT_POWER_DOWN] = "compat_power_down",   [SCH_COMPAT_RESUME_BUSY] = "compat_resume_busy",
};

/* As in 0.7.0, a word counts in any letter case, but not with a value or with blanks around it. */
bool sch__released_option_acts(const struct sch_state *st, enum sch_released_option option)
{
	if (sch__since(st, SCH_LEVEL_NO_COMPAT_OPTIONS))
		return false;
	return mu_list_has(mu_conf_stored(sch__conf(st), MU_KEY_SlurmctldParameters), option_names[option]);
}
