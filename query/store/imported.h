/* Job records that come from a JobsImported event (sched/import/import.h) and not from rows of the state.
 *
 * Their record numbers are VIEW_RECORD_IMPORTED plus the count of imported runs that the job had before, so they never
 * replace a record of the cluster's own. JobRow.attempt repeats the number. Of a job's imported runs, all but the
 * latest are superseded, in whichever order they arrive. */
#ifndef QUERY_STORE_IMPORTED_H
#define QUERY_STORE_IMPORTED_H

#include "query/store/store.h"

#define VIEW_RECORD_IMPORTED 0x10000000u

/* Writes the records of the import that ENTRY applied, if there is one. Repeating it changes nothing. */
int view__imported(struct view_batch *b, const struct view_entry *entry, struct mu_err *err);

#endif
