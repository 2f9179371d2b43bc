/* exec/agent/launch/site_files.h: the files outside the spool that a launch needs: BasePath, oci.conf and the step
 * daemon's program. Any of them can be on a file server that hangs, so they are reached through log/os/offload.h. */
#ifndef EXEC_AGENT_LAUNCH_SITE_FILES_H
#define EXEC_AGENT_LAUNCH_SITE_FILES_H

#include "exec/agent/runtime/agent.h"
#include "exec/agent/runtime/run_failure.h"

/* Call just before starting a step, with its container or NULL. 0, or MU_EBUSY: call again later. */
int site_files_for_step(const struct agent *a, const char *container, struct mu_err *err);

/* Call just before T starts, with its batch step if it has one here. With MU_EBUSY, T's retry timer is set. Any other
 * error is final and sets RET_FAILURE. */
int site_files_for_job(struct agent *a, struct agent_attempt *t, enum mu_failure *ret_failure,
		       struct mu_err *err);

/* Says in BEAT if a job has waited for these files for seconds. */
void site_files_report_stall(const struct agent *a, Mu__NodeBeat *beat);

#endif
