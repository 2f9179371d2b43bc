/* proto/config/conf_power.h: checks of the settings for power saving. Internal to the parser. */
#ifndef PROTO_CONFIG_CONF_POWER_H
#define PROTO_CONFIG_CONF_POWER_H

#include "proto/config/conf_impl.h"

/* If KEY is a partition's SuspendTime, SuspendTimeout, ResumeTimeout or PowerDownOnIdle, checks *VALUE and
 * gives it its standard spelling. */
int conf__power_word(struct conf *c, const char *key, const char **value);

/* Reports settings that cannot work together. Call it when nodes and partitions are complete. */
void conf__report_power(struct conf *c);

#endif
