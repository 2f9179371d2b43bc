/* proto/config/conf_conditions.h: whether an ignored setting has an effect under Slurm; see ignored.def.
 * VALUE is the key's value, or the option as it is written in its list. Only proto/config may include this. */
#ifndef PROTO_CONFIG_CONF_CONDITIONS_H
#define PROTO_CONFIG_CONF_CONDITIONS_H

#include <stdbool.h>

#include "proto/schema/conf.pb-c.h"

bool conf__changes_allocation_unit(const Mu__Config *config, const char *value);
bool conf__has_node_programs(const Mu__Config *config, const char *value);
bool conf__has_plugins_and_containers(const Mu__Config *config, const char *value);
bool conf__is_above_zero(const Mu__Config *config, const char *value);
bool conf__lowers_frequency(const Mu__Config *config, const char *value);
bool conf__preempts(const Mu__Config *config, const char *value);
bool conf__reserves_cores(const Mu__Config *config, const char *value);
bool conf__saves_power(const Mu__Config *config, const char *value);
bool conf__turns_off_backfill(const Mu__Config *config, const char *value);
bool conf__weighs_fair_share(const Mu__Config *config, const char *value);

#endif
