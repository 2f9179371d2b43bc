/* exec/stepd/shepherd_children.h: finds the processes that a task has left behind, for srun --wait-for-children.
 *
 * Each task leads a session. A process of the step that is in no task's session could be anyone's child, so it counts
 * for every task. This works with both versions of cgroups, and without any. */
#ifndef EXEC_STEPD_SHEPHERD_CHILDREN_H
#define EXEC_STEPD_SHEPHERD_CHILDREN_H

#include "exec/stepd/shepherd_step.h"

/* Updates has_processes of each task, in one pass over the step's processes. */
void shep_children_find(struct shep_step *s);

#endif
