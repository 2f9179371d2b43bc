/* cli/history/undo_jobs.h: plans the undo of updates, holds and releases. Each job, component and group of array tasks
 * gets its own old values back. Both functions block, and return 0 or why rows could not be read. */
#ifndef CLI_HISTORY_UNDO_JOBS_H
#define CLI_HISTORY_UNDO_JOBS_H

#include "cli/history/undo.h"

int undo_job_updates(struct undo *u, struct mu_err *err);
int undo_job_hold(struct undo *u, struct mu_err *err);

#endif
