/* cli/step/srun_binding.h: how a step's tasks are bound, from its own options and from those of its job. */
#ifndef CLI_STEP_SRUN_BINDING_H
#define CLI_STEP_SRUN_BINDING_H

#include "cli/step/srun.h"

/* Whether the command line requests generic resources. That replaces the job's request. */
bool srun_asks_for_devices(const struct cli_args *args);

/* Sets the binding in ASK, and the variables that describe it in this process's environment, for the tasks. */
int srun_fill_binding(struct srun *s, Mu__StepAsk *ask, const Mu__JobSpec *spec, struct mu_err *err);

#endif
