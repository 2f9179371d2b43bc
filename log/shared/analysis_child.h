/* log/shared/analysis_child.h: muster-history as the child of a controller (log/ctld/rpc/analysis.h). */
#ifndef LOG_SHARED_ANALYSIS_CHILD_H
#define LOG_SHARED_ANALYSIS_CHILD_H

#include <stdbool.h>

#include "proto/base/arena.h"
#include "proto/base/err.h"
#include "proto/schema/conf.pb-c.h"

/* The controller sets this variable to its process ID, and passes two descriptors beyond the standard ones. Standard
 * input holds the packed configuration of --conf. */
#define ANALYSIS_PARENT_VARIABLE "MUSTER_ANALYSIS_PARENT"
/* If the caller is no operator but a coordinator, this variable has that user's name. */
#define ANALYSIS_COORDINATOR_VARIABLE "MUSTER_ANALYSIS_COORDINATOR"
enum { ANALYSIS_FD_PICTURE = 3, ANALYSIS_FD_PROGRESS = 4, ANALYSIS_FDS = 5 };

bool analysis_is_child(void);
/* In such a child: yields CPU, disk and memory to the controller, and dies with it. Otherwise it does nothing. */
void analysis_child_begin(void);
/* Reads the configuration from standard input, into ARENA. */
int analysis_child_config(struct mu_arena *arena, Mu__Config **ret, struct mu_err *err);

#endif
