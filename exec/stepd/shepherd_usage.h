/* exec/stepd/shepherd_usage.h: interface of shepherd_usage.c. */
#ifndef EXEC_STEPD_SHEPHERD_USAGE_H
#define EXEC_STEPD_SHEPHERD_USAGE_H

#include "exec/stepd/shepherd_step.h"

/* The beginning of /proc/PID/FILE as a text; its length, 0 where the process is gone. */
size_t shep_read_proc(pid_t pid, const char *file, char *out, size_t cap);
/* Measures the living processes, into the field NOW of each task. */
void shep_usage_sample(struct shep_step *s);
/* What was used so far; RET borrows from S until the next call. */
void shep_usage(struct shep_step *s, Mu__Usage *ret);
/* Waits for one process that has ended, without blocking, and counts what it used. Its id, or 0. */
pid_t shep_usage_wait(struct shep_step *s, int *ret_status);
void shep_usage_gpus(struct shep_step *s, struct mu_view sample); /* the agent's Mu__GpuSample */
int64_t shep_usage_due(const struct shep_step *s);
void shep_usage_timer(struct shep_step *s, int64_t now_boot_usec);

#endif
