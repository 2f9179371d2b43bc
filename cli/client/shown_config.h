/* Reads the output of scontrol show config and sacctmgr show config, whether Slurm's or Muster's. */
#ifndef CLI_CLIENT_SHOWN_CONFIG_H
#define CLI_CLIENT_SHOWN_CONFIG_H

#include "proto/base/arena.h"

/* The value of the first line KEY = VALUE that follows a newline in TEXT, or "". */
const char *shown_config_value(const char *text, const char *key, struct mu_arena *arena);

#endif
