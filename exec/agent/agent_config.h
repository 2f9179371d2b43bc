/* exec/agent/agent_config.h: finding the agent's configuration and its own node in it, and following changes. */
#ifndef EXEC_AGENT_AGENT_CONFIG_H
#define EXEC_AGENT_AGENT_CONFIG_H

#include "exec/agent/runtime/agent.h"

/* Sets A's conf_path, config, conf and node. The sources, in the order of Slurm's configless guide: --conf-server,
 * -f, $SLURM_CONF, the default files, $SLURM_CONF_SERVER, DNS SRV records. While the agent is starting it waits for
 * a server or for the node's NodeName line; any other failure is fatal. */
void agent_config_load(struct agent *a);

/* Sets A's conf_path, config and node from the local or cached files, without waiting. Fails on any error in them. */
int agent_config_check(struct agent *a, struct mu_err *err);

/* Applies SlurmdParameters=config_overrides to A's inventory, or else reports hardware that is missing. */
void agent_config_check_hardware(struct agent *a);

/* ROW, which is borrowed, has become the active configuration: refreshes fetched files, and registers again if
 * the node's definition has changed. */
void agent_config_changed(struct agent *a, const Mu__ConfigRow *row);

/* This host's name without its domain. */
void agent_config_host_name(char ret_name[256]);

/* PATTERN with %n replaced by NODE and %h by the short host name, in ARENA. */
char *agent_config_path(const char *pattern, const char *node, struct mu_arena *arena);

#endif
