/* exec/stepd/shepherd_group.h: interface of shepherd_group.c. */
#ifndef EXEC_STEPD_SHEPHERD_GROUP_H
#define EXEC_STEPD_SHEPHERD_GROUP_H

#include "exec/stepd/shepherd_step.h"

/* Makes the step's group with its limits, and opens its door. 0, or a code with a sentence. */
int shep_group_make(struct shep_step *s, struct mu_err *err);
/* Whether each task has a cgroup of its own. */
bool shep_group_has_tasks(const Mu__StepOrder *o);
/* If so, creates that of the task at INDEX, and makes the step's door lead there. 0, or a code with a sentence. */
int shep_group_make_task(struct shep_step *s, size_t index, struct mu_err *err);
/* As exe_cgroup_open, for a process of the step that is no task. */
int shep_group_open(const struct exe_cgroup_host *host, const Mu__StepOrder *o, struct exe_cgroup_door *ret,
		    struct mu_err *err);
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
