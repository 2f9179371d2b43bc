/* exec/stepd/shepherd_control.h: interface of shepherd_control.c. */
#ifndef EXEC_STEPD_SHEPHERD_CONTROL_H
#define EXEC_STEPD_SHEPHERD_CONTROL_H

#include "exec/stepd/shepherd_step.h"

int shep_control_listen(struct shep_step *s, struct mu_err *err);
void shep_control_accept(struct shep_step *s);
void shep_control_add(struct shep_step *s, int fd);
void shep_control_read(struct shep_step *s, struct shep_peer *p);
/* Acts on the frames that have been read from P already. */
void shep_control_take_frames(struct shep_step *s, struct shep_peer *p);
/* Waits for the agent's NEXT frame, whose descriptors are then in P->passed. False when the agent is gone or wants no
 * further step. */
bool shep_control_next(struct shep_peer *p, struct stream_frame *ret);
void shep_signal_owed(struct shep_task *t);
/* A task's launch pipe has closed. If the tasks run their program at start_check_boot_usec, the timer tells the agents. */
void shep_control_launch_over(struct shep_step *s);
void shep_control_timer(struct shep_step *s, int64_t now_boot_usec);

#endif
