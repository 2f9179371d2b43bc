/* Makes the steps of a sync in Muster, many in one request. */
#ifndef CLI_IMPORT_SYNC_REQUESTS_H
#define CLI_IMPORT_SYNC_REQUESTS_H

#include "cli/import/sync_records.h"
#include "cli/move/commands.h"

/* A step that is refused gets its error, and the others go on. Fails if the controllers do not answer. */
int sync_send_requests(const struct move *move, struct sync_step *steps, size_t count, struct mu_arena *arena,
		       struct mu_err *err);

#endif
