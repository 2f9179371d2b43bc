/* proto/config/conf_fields.h: the keys that Config also has as fields. Pure.
 *
 * A configuration from an old log or a test can lack a field. These functions then give the default of confkeys.def. */
#ifndef PROTO_CONFIG_CONF_FIELDS_H
#define PROTO_CONFIG_CONF_FIELDS_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/arena.h"
#include "proto/schema/conf.pb-c.h"

uint32_t mu_config_slurmd_timeout_sec(const Mu__Config *config); /* 0: silence is never a failure */
uint32_t mu_config_min_job_age_sec(const Mu__Config *config);
uint32_t mu_config_kill_wait_sec(const Mu__Config *config);
uint32_t mu_config_max_array_size(const Mu__Config *config);
uint32_t mu_config_max_batch_requeue(const Mu__Config *config);
/* These three are never 0. */
uint32_t mu_config_max_step_count(const Mu__Config *config);
uint32_t mu_config_unkillable_timeout_sec(const Mu__Config *config);
uint32_t mu_config_heartbeat_sec(const Mu__Config *config);

/* The interval of node heartbeats, on which agents and controllers agree: MusterHeartbeat, or less if a node could
 * not change its controller within SlurmdTimeout. */
unsigned mu_conf_heartbeat_msec(const Mu__Config *config);

/* Sets the marks without which a setting that release 0.3.0 or an earlier one ignored has no effect. Returns whether one
 * was missing. Raising the feature version to 6 does this to the stored configuration, so later marks do not belong here. */
bool mu_config_enable_all_settings(Mu__Config *config);

/* A copy in ARENA that lacks the keys which an earlier release has stored and this one has removed. It borrows all else
 * from CONFIG. Use it to show a stored configuration, or to compare one with a file. */
Mu__Config *mu_config_without_removed_keys(const Mu__Config *config, struct mu_arena *arena);

/* Adds to CONFIG, which is to replace ACTIVE, what it lacks if it comes from the history of an earlier release: those
 * marks, and the extra keys, which it then borrows from ACTIVE. ACTIVE may be NULL. */
void mu_config_complete(Mu__Config *config, const Mu__Config *active);

#endif
