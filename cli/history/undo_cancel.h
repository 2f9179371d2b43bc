/* cli/history/undo_cancel.h: muster undo of scancel. Cancelled batch jobs are submitted again as their owners, with
 * new job IDs, and dependencies on them are redirected to those. */
#ifndef CLI_HISTORY_UNDO_CANCEL_H
#define CLI_HISTORY_UNDO_CANCEL_H

#include "cli/history/undo.h"

/* Plans for u->event, and for the cancellations that belong to it. 0, or why rows could not be read. */
int undo_cancel(struct undo *u, struct mu_err *err);

#endif
