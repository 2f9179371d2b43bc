/* cli/step/srun_result.h: records the results that only srun knows: of a step on several nodes, and of its own job. */
#ifndef CLI_STEP_SRUN_RESULT_H
#define CLI_STEP_SRUN_RESULT_H

#include "cli/step/srun.h"

/* Sends the result WHOLE to the step managers of S and its components, or to the controllers in place of one that is away. Blocks
 * until it is recorded or STOP_FD is readable, but only briefly if a part of the step was lost. */
void srun_result_send(struct srun *s, Mu__StepEnded whole, int stop_fd);
void srun_result_end_job(struct srun *s, struct cli_allocation *allocation, int exit_code);

#endif
