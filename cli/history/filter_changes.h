/* cli/history/filter_changes.h: what the submit filter changed in a request, for a job's history and its events. */
#ifndef CLI_HISTORY_FILTER_CHANGES_H
#define CLI_HISTORY_FILTER_CHANGES_H

#include "cli/client/cli.h"
#include "proto/schema/why.pb-c.h"

/* "partition: (unset) -> gpu", in ARENA. */
const char *filter_change_text(const Mu__FilterChange *change, struct mu_arena *arena);
/* Sets `filtered` in those of JOB's moments whose events have changes for it. Asks the controllers; a moment whose
 * event is no longer kept gets none. */
void filter_changes_load(struct cli *c, uint32_t job, void *const *moments, size_t count);

#endif
