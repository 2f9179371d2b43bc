/* log/ctld/runtime/startup.h: interface of startup.c. */
#ifndef LOG_CTLD_RUNTIME_STARTUP_H
#define LOG_CTLD_RUNTIME_STARTUP_H

#include "log/ctld/runtime/ctld.h"

/* Reads the configuration and finds this controller's entry and paths in it. Creates nothing. */
int ctl_setup_paths(struct ctl *c, struct mu_err *err);
/* The same, and then prepares the directories and keys. */
int ctl_setup(struct ctl *c, struct mu_err *err);
/* Makes PATH, mode 0700, where it is not there; it must be SlurmUser's or ours, and nobody else's to write. */
int ctl_own_dir(const struct ctl *c, const char *path, struct mu_err *err);

#endif
