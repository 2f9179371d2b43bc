/* Settings that are accepted but have no effect, or another one than under Slurm. Only proto/config may include this. */
#ifndef PROTO_CONFIG_CONF_EFFECT_H
#define PROTO_CONFIG_CONF_EFFECT_H

#include "proto/config/conf_impl.h"

/* Reports that KEY=VALUE is ignored: as a difference if users would notice, else with REASON, which may be empty. */
void conf__report_ignored(struct conf *c, const char *key, const char *value, const char *reason);

/* Reports the ignored KEY=VALUE only if users would notice or it is refused, and returns whether it did. */
bool conf__report_difference(struct conf *c, const char *key, const char *value);

/* Reports each word without effect in the lists that are otherwise used, and what differs in nodes and partitions.
 * Call it when the configuration is complete. */
void conf__report_effects(struct conf *c);

/* With a deleted option, the previous release confined cores and memory whatever TaskPlugin said. Fails if that would end. */
int conf__check_confinement(struct conf *c);

/* Reports the confinement that is on although Slurm would not apply it with these files. */
void conf__report_confinement(struct conf *c);

#endif
