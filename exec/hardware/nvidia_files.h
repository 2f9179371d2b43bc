/* exec/hardware/nvidia_files.h: device files that NVIDIA's driver leaves to the administrator to create. */
#ifndef EXEC_HARDWARE_NVIDIA_FILES_H
#define EXEC_HARDWARE_NVIDIA_FILES_H

#include <stdint.h>

#include "proto/base/arena.h"
#include "proto/base/err.h"

/* The major number of IMEX channels; 0 if the driver has none. */
uint32_t exe_imex_major(void);
char *exe_imex_dir(struct mu_arena *arena);
/* Removes the host's file of CHANNEL. */
void exe_imex_remove(uint32_t channel);
/* Replaces the files of channels in *PATHS with that of OWN, unless OWN is 0. Returns the new count. */
size_t exe_imex_select(char ***paths, size_t count, uint32_t own, struct mu_arena *arena);
/* Creates /dev/nvidia-uvm and its companion if their module is loaded. CUDA cannot in a rootless container. */
int exe_uvm_make(struct mu_err *err);

#endif
