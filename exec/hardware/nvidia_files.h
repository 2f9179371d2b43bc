/* exec/hardware/nvidia_files.h: device files that NVIDIA's driver leaves to the administrator to create. */
#ifndef EXEC_HARDWARE_NVIDIA_FILES_H
#define EXEC_HARDWARE_NVIDIA_FILES_H

#include <stdint.h>

#include "proto/base/arena.h"
#include "proto/base/err.h"

/* The major number of IMEX channels; 0 if the driver has none. */
uint32_t exe_imex_major(void);
/* Creates the file of CHANNEL unless it exists. It stays, since cgroups decide who may open it. */
int exe_imex_make(uint32_t channel, struct mu_err *err);
/* Removes the files of all channels but OWN from PATHS; returns the new count. */
size_t exe_imex_filter(char **paths, size_t count, uint32_t own, struct mu_arena *arena);
/* Creates /dev/nvidia-uvm and its companion if their module is loaded. CUDA cannot in a rootless container. */
int exe_uvm_make(struct mu_err *err);

#endif
