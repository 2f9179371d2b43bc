/* exec/stepd/shepherd_memory_limit.h: OverMemoryKill and VSizeFactor. A step whose processes on this node together exceed
 * a limit is killed. Only the use at the time of a sample counts, and no earlier peak. */
#ifndef EXEC_STEPD_SHEPHERD_MEMORY_LIMIT_H
#define EXEC_STEPD_SHEPHERD_MEMORY_LIMIT_H

#include "exec/stepd/shepherd_step.h"

/* PAYLOAD is that of EXE_SHEPHERD_MEMORY_LIMIT. */
void shep_memory_limit_set(struct shep_step *s, struct mu_view payload);
/* The time of the next sample on CLOCK_BOOTTIME, or INT64_MAX. */
int64_t shep_memory_limit_due(const struct shep_step *s);
void shep_memory_limit_timer(struct shep_step *s, int64_t now_boot_usec);

#endif
