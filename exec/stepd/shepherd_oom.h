/* exec/stepd/shepherd_oom.h: interface of shepherd_oom.c. */
#ifndef EXEC_STEPD_SHEPHERD_OOM_H
#define EXEC_STEPD_SHEPHERD_OOM_H

#include "exec/stepd/shepherd_step.h"

/* Names the last of the KILLS processes that the kernel killed for memory, and its task, in the step's detail, as
 * far as they can be known. That task becomes the step's first failure. Usage has been counted. */
void shep_oom_name(struct shep_step *s, uint32_t kills);

/* With OOMKillStep, kills the step once the kernel has killed one of its processes. */
void shep_oom_timer(struct shep_step *s, int64_t now_boot_usec);
/* When shep_oom_timer must next be called; INT64_MAX: never. */
int64_t shep_oom_due(const struct shep_step *s);

#endif
