/* exec/stepd/shepherd_spawn.h: interface of shepherd_spawn.c. */
#ifndef EXEC_STEPD_SHEPHERD_SPAWN_H
#define EXEC_STEPD_SHEPHERD_SPAWN_H

#include "exec/stepd/shepherd_step.h"

/* Opens the files and starts every task. 0, or a code with the sentence for the job's owner. */
int shep_spawn(struct shep_step *s, struct mu_err *err);
/* Runs the task's epilogs as its user in its group; t->epilog_pid ends when they have. 0 or MU_EIO. */
int shep_epilog_start(struct shep_step *s, struct shep_task *t);
/* Reports what failed in them. Call it once t->epilog_pid has ended. */
void shep_epilog_ended(struct shep_step *s, struct shep_task *t);
/* The child's word on its launch, or the end of file that means success. */
void shep_launch_read(struct shep_step *s, struct shep_task *t);
/* Lets shep_say reach the error file of a batch script that has not started. shep_spawn reports any failure. */
void shep_open_batch_output(struct shep_step *s);

#endif
