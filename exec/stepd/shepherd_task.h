/* exec/stepd/shepherd_task.h: interface of shepherd_task.c. */
#ifndef EXEC_STEPD_SHEPHERD_TASK_H
#define EXEC_STEPD_SHEPHERD_TASK_H

#include "exec/stepd/shepherd_step.h"

/* What a child says before exec when it cannot become what it should. */
struct launch_word {
	int stage, error; /* enum launch_stage, or STAGE_SITE_CODE */
};
enum { STAGE_SITE_CODE = -1 };

/* In a task's process: says that TaskProlog or a plugin has failed, and exits with CODE. */
_Noreturn void shep_task_give_up(const struct shep_plan *plan, int code);

/* Both in a child that is the user already */
/* Runs the prologs and lets their output change PLAN's environment. */
void shep_task_prologs(struct shep_step *s, struct shep_plan *plan);
/* Runs the epilogs, and reports their failures on standard error. The user's is killed after 5 seconds. */
void shep_task_epilogs(const struct shep_step *s, const struct shep_plan *plan);

#endif
