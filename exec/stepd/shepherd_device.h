/* exec/stepd/shepherd_device.h: applies the step's device filter to files that the step daemon opens.
 *
 * The kernel checks the filter only when a device is opened, and against the cgroup of the process that opens it. The
 * step daemon is outside the step's cgroup, so a descriptor that it hands to a task would pass the filter. */
#ifndef EXEC_STEPD_SHEPHERD_DEVICE_H
#define EXEC_STEPD_SHEPHERD_DEVICE_H

#include "exec/stepd/shepherd_step.h"

/* The S_IFMT bits of the file of FD, or 0 if they cannot be found out. */
mode_t shep_file_type(int fd);

/* Whether a process in the step's cgroup may open the file of FD, which may be an O_PATH descriptor, with the access
 * mode of FLAGS. True for anything but a device, and false if it cannot be found out. For a device it forks and waits.
 * The caller has the step daemon's own rights. */
bool shep_device_allowed(const struct shep_step *s, int fd, int flags);

#endif
