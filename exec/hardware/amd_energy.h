/* exec/hardware/amd_energy.h: the energy counter of an AMD card, from sysfs. */
#ifndef EXEC_HARDWARE_AMD_ENERGY_H
#define EXEC_HARDWARE_AMD_ENERGY_H

#include <stdbool.h>
#include <stdint.h>

/* DEVICE is the card's directory below ROOT. Gives millijoules; false if the card shows no counter. May block. */
bool exe_amd_energy(const char *root, const char *device, uint64_t *ret_mj);

#endif
