/* log/ctld/upgrade_actions.h: tells an administrator which rows of upgrade_actions.def apply to a cluster. */
#ifndef LOG_CTLD_UPGRADE_ACTIONS_H
#define LOG_CTLD_UPGRADE_ACTIONS_H

#include <stdio.h>

#include "proto/schema/conf.pb-c.h"

/* Reads the feature version from the StateSaveLocation of controller NAME (NULL: the one on this host), which may be
 * running. If it is that of an earlier release, prints the actions that apply with CONFIG to OUT. Prints nothing if the
 * host has no cluster's data, and the reason if they cannot be read. Changes no file, and blocks on the disk. */
void upgrade_actions_print(const Mu__Config *config, const char *name, FILE *out);

#endif
