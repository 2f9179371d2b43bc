/* cli/doctor/gpu_probe.h: the task that muster doctor --gpu-test runs. It prints one line:
 *
 *   gpu-probe JOB INDEX OPENED COUNT BUS ERROR HELD REACHED LISTED
 *
 * INDEX is the GPU that the task was given, or -1. OPENED has y or n for each device file. COUNT is the number of
 * GPUs that CUDA or HIP shows, or -1 without either library; BUS is the first one's PCI address, or "-". ERROR is the
 * library's code. HELD has y or n for each device file that the agent's GPU monitor has open or not. It is "-" if
 * there is no monitor, or the task may not look at it. REACHED is the number of GPUs that the library opens when no
 * variable hides any, or -1 if that was not tried. LISTED is the number of GPUs that those variables name. */
#ifndef CLI_DOCTOR_GPU_PROBE_H
#define CLI_DOCTOR_GPU_PROBE_H

#include <stdbool.h>
#include <stddef.h>

#define GPU_PROBE_WORD "gpu-probe"
enum { GPU_PROBE_MIB = 256 };

/* Tries to open FILES, and works for a few seconds on GPU_PROBE_MIB of its GPU. Returns the exit code. */
int gpu_probe_run(size_t count, char **files);

/* Whether the PCI address that a probe REPORTED is the KNOWN one of the GPU with the device file FILE. */
bool gpu_probe_same_card(const char *file, const char *known, const char *reported);

#endif
