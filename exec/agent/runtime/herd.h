/* exec/agent/runtime/herd.h: the agent's hand on shepherds: start one, find those of an earlier agent, tell them things.
 * Owns: descriptors at their start, the lock that says "a shepherd lives". Leaves to others: what a step does
 * (StepOrder in the spool), what its end means. A shepherd belongs to no agent: losing the connection changes
 * nothing. */
#ifndef EXEC_HERD_H
#define EXEC_HERD_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "proto/base/buf.h"
#include "proto/base/err.h"

/* Starts PROGRAM for STEP of the attempt folder DIR, whose step_<s>.order is there already. STREAM_FD (or -1)
 * is srun's connection; it stays the caller's to close. On success *RET_CONTROL (non-blocking, close-on-exec)
 * is the control connection and *RET_PID a child of the caller. 0, MU_EBUSY when a shepherd has the step's
 * lock, MU_EIO. */
int exe_herd_start(const char *program, const char *dir, uint32_t step, int stream_fd, pid_t *ret_pid,
		   int *ret_control, struct mu_err *err);

/* Gives STEP of DIR, whose order is there already, to the shepherd at CONTROL, which has said that it waits.
 * STREAM_FD is srun's connection; it stays the caller's to close. 0, MU_EBUSY when a shepherd has the step's
 * lock, MU_EIO when that shepherd is gone: another may be started. */
int exe_herd_next(int control, const char *dir, uint32_t step, int stream_fd, struct mu_err *err);
/* The same for the batch script of DIR, which is open as DIR_FD, and a step daemon that waits for another job. */
int exe_herd_next_job(int control, const char *dir, int dir_fd, struct mu_err *err);

/* Whether a shepherd of STEP lives. Then *RET_CONTROL is a connection to it, or -1 while it does not listen
 * yet (ask again). */
bool exe_herd_find(const char *dir, uint32_t step, int *ret_control);

/* Frames for the control connection (exec/common/shepherd.h), appended to OUT. */
void exe_herd_put_signal(struct mu_buf *out, uint32_t signal_number, bool tasks_only);
/* Unless CAUSE is END_NONE, it becomes the step's result, however its tasks react. */
void exe_herd_put_signal_for(struct mu_buf *out, uint32_t signal_number, bool tasks_only, uint32_t cause, uint32_t by_uid);
void exe_herd_put_end(struct mu_buf *out, uint32_t cause, uint32_t by_uid, bool at_once);
void exe_herd_put_limit(struct mu_buf *out, int64_t seconds); /* 0 or less: none */

#endif
