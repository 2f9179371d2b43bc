/* cli/step/srun_exclude.h: the nodes that a step in an existing job leaves out, by --exclude or --constraint. */
#ifndef CLI_STEP_SRUN_EXCLUDE_H
#define CLI_STEP_SRUN_EXCLUDE_H

#include "cli/step/srun.h"

/* Returns MU_ENODENAME if ASK excludes a name that is no node of the cluster, and 0 otherwise.
 *
 * Only a name outside the job's own nodes costs a request, which blocks. If no controller answers it, the result is 0,
 * because steps must start without the controllers. */
int srun_check_excluded(struct srun *s, const Mu__StepAsk *ask, struct mu_err *err);

/* Adds the job's nodes that lack the feature of --constraint to those that ASK excludes. Only a step with that option
 * needs the controllers. MU_EFEATURE if the option is no single feature, or no node of the job has it. */
int srun_apply_constraint(struct srun *s, Mu__StepAsk *ask, struct mu_err *err);

#endif
