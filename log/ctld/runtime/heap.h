#ifndef LOG_CTLD_RUNTIME_HEAP_H
#define LOG_CTLD_RUNTIME_HEAP_H

#include "sched/sched.h"

/* Returns free heap memory to the kernel from time to time. Call it regularly, from one thread. */
void ctl_heap_housekeeping(const struct sch_state *st);

#endif
