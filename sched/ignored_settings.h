/* sched/ignored_settings.h: keeps the settings that a release ignored from beginning to act unasked. Pure.
 *
 * Such settings act only in a configuration for which mu_conf_is_current holds. This module decides that before a
 * reconfiguration is logged, so applying the event needs no rule of its own. */
#ifndef SCHED_IGNORED_SETTINGS_H
#define SCHED_IGNORED_SETTINGS_H

#include "sched/sched.h"

/* Adjusts CONFIG, which is about to replace the configuration of ST at feature version LEVEL. If the cluster has
 * settings that have never acted, and CONFIG keeps some, all such settings stay without effect. Adoption ends that, and
 * so does enable_ignored_settings. Values that the cluster's release read differently keep their meaning too.
 *
 * WITHOUT_YAML has the topology to use in place of that of topology.yaml; with NULL, the active one stays. Only CONFIG
 * itself is written to. It then borrows from ARENA, ST and WITHOUT_YAML.
 * Returns the names of the settings that held CONFIG back, as a list in ARENA, or NULL. */
const char *sch_keep_ignored_settings(const struct sch_state *st, uint32_t level, Mu__Config *config,
				      const Mu__Config *without_yaml, struct mu_arena *arena);

/* The settings of the active configuration that have never acted, as a list in ARENA, or NULL. */
const char *sch_ignored_settings(const struct sch_state *st, struct mu_arena *arena);

#endif
