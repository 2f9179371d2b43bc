/* cli/scontrol/power.h: scontrol reboot, cancel_reboot, power, and update SuspendExc*. Each returns the exit code. */
#ifndef CLI_SCONTROL_POWER_H
#define CLI_SCONTROL_POWER_H

#include "cli/scontrol/scontrol.h"

int scontrol_reboot(struct scontrol *s, char **words, size_t count);
int scontrol_cancel_reboot(struct scontrol *s, char **words, size_t count);
int scontrol_power(struct scontrol *s, char **words, size_t count);

/* The configuration key that KEY names, if it is SuspendExcNodes, SuspendExcParts or SuspendExcStates. */
const char *scontrol_exclusion_key(const char *key);
int scontrol_update_exclusions(struct scontrol *s, const struct scontrol_pair *pairs, size_t count);

#endif
