/* exec/stepd/shepherd_group.h: interface of shepherd_group.c. */
#ifndef EXEC_STEPD_SHEPHERD_GROUP_H
#define EXEC_STEPD_SHEPHERD_GROUP_H

#include "exec/stepd/shepherd_step.h"

/* Makes the step's group with its limits, and opens its door. 0, or a code with a sentence. */
int shep_group_make(struct shep_step *s, struct mu_err *err);
/* The tasks are inside: the door is shut, or put by for the next step's. */
void shep_group_full(struct shep_step *s);
/* What the kernel counted for this step; BRIEF as of exe_cgroup_usage. */
void shep_group_usage(const struct shep_step *s, bool brief, struct exe_cgroup_usage *ret);
/* Removes the empty group of a step without srun, except for what the agent wants to reuse. 0 or MU_EBUSY. */
int shep_group_remove(const struct shep_step *s, struct mu_err *err);
/* The step is over and its group empty: it is removed, or kept with its door open where the shepherd STAYS.
 */
void shep_group_over(struct shep_step *s, bool stays);

#endif
