/* exec/stepd/shepherd_overrun.h: enforces the memory budget of shepherd_budget.h. */
#ifndef EXEC_STEPD_SHEPHERD_OVERRUN_H
#define EXEC_STEPD_SHEPHERD_OVERRUN_H

#include "exec/stepd/shepherd_step.h"

/* Call it once in each turn of the loop. Explains the first refused request to the user. Kills a step that has
 * exceeded its budget, and frees its PMI and PMIx data. Disconnects srun and sattach if buffers still grow then. */
void shep_overrun_check(struct shep_step *s);

#endif
