/* exec/spank/step.h: the remote context of a batch script or of an srun's step.
 *
 * The worker is the step daemon. If a plugin ends it, the supervisor goes on as a step daemon whose launch has
 * failed: it kills the step's processes, and tells the user and the agent why. */
#ifndef EXEC_SPANK_STEP_H
#define EXEC_SPANK_STEP_H

#include "exec/stepd/shepherd_hooks.h"

extern const struct shep_hooks step_plugin_hooks;

#endif
