/* log/tools/sim/demo.h: muster sim --demo: simulates the week up to now, and stores it as a controller's state. */
#ifndef LOG_TOOLS_SIM_DEMO_H
#define LOG_TOOLS_SIM_DEMO_H

#include <stdint.h>

#include "proto/base/err.h"

/* Makes DIR the StateSaveLocation of the only controller in CONF_PATH. Either may be NULL, which is an error.
 * DIR/simulated is for muster-stand-in. The caller becomes an administrator. 0, or a code with ERR set. */
int sim_demo(const char *conf_path, const char *dir, uint64_t seed, struct mu_err *err);

#endif
