/* cli/step/srun_exclude.h: checks the names that --exclude gives for a step in an existing job. */
#ifndef CLI_STEP_SRUN_EXCLUDE_H
#define CLI_STEP_SRUN_EXCLUDE_H

#include "cli/step/srun.h"

/* Returns MU_ENODENAME if ASK excludes a name that is no node of the cluster, and 0 otherwise.
 *
 * Only a name outside the job's own nodes costs a request, which blocks. If no controller answers it, the result is 0,
 * because steps must start without the controllers. */
int srun_check_excluded(struct srun *s, const Mu__StepAsk *ask, struct mu_err *err);

#endif
