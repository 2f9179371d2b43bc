/* exec/stepd/shepherd_pam.h: UsePAM: the tasks get the resource limits of a PAM session. */
#ifndef EXEC_STEPD_SHEPHERD_PAM_H
#define EXEC_STEPD_SHEPHERD_PAM_H

#include "exec/stepd/shepherd_step.h"

/* If the order asks for it, has muster-pam open a session, which lasts until the step daemon exits. Blocks for up
 * to a minute. 0 or MU_EIO. */
int shep_pam_open(struct shep_step *s, struct mu_err *err);

/* In a task that is still root: sets the session's soft and hard limits. */
void shep_pam_set_limits(const struct shep_step *s);

#endif
