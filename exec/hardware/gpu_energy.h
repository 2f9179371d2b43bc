/* exec/hardware/gpu_energy.h: turns readings of the GPUs' energy counters into energy and power. Pure. */
#ifndef EXEC_HARDWARE_GPU_ENERGY_H
#define EXEC_HARDWARE_GPU_ENERGY_H

#include "exec/common/gpu.pb-c.h"
#include "exec/common/shepherd.pb-c.h"
#include "proto/base/buf.h"

/* Takes READING, and returns the millijoules that the card has surely consumed since the previous one.
 *
 * That is nothing for the first reading, for one that is older than the previous, and when the counter has fallen, as
 * after a reset or a wrap. A counter that returns from such a fall counts only from where it had been. */
uint64_t gpu_counter_advance(Mu__GpuCounter *counter, const Mu__GpuEnergy *reading);

/* The power of a node's cards. Zero-initialize, and free CARDS. */
struct gpu_power {
	struct mu_buf cards;
};

struct gpu_watts {
	uint32_t current, average; /* 0: not measured */
};

/* Takes a READING of the card at the address PCI, which all parts of a card share. */
void gpu_power_add(struct gpu_power *power, const char *pci, const Mu__GpuEnergy *reading);
/* The sum over the cards whose counters have lately risen. */
struct gpu_watts gpu_power_sum(const struct gpu_power *power, int64_t now_boot_usec);

#endif
