/* log/ctld/runtime/own_config.h: applies this controller's own configuration file, for musterd --reload and for
 * SlurmctldParameters=reconfig_on_restart. The request goes through the controller's socket, as that of scontrol does,
 * and the leader judges it by the rules of sched/config_source.h. */
#ifndef LOG_CTLD_RUNTIME_OWN_CONFIG_H
#define LOG_CTLD_RUNTIME_OWN_CONFIG_H

#include "log/ctld/runtime/ctld.h"

/* musterd --reload, in a process of its own. Blocks until the cluster has answered. Returns the exit code. */
int ctl_own_config_reload(struct ctl *c);

/* With reconfig_on_restart, reads the files. Call it before dropping privileges. */
void ctl_own_config_read(const struct ctl *c);

/* Offers those files once the cluster has a leader that serves. Returns whether that has begun. Core thread. */
bool ctl_own_config_offer(const struct ctl *c);

/* Whether the offer has begun a short while ago and has no answer yet. */
bool ctl_own_config_is_pending(void);

#endif
