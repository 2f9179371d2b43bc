/* log/client/restore.h: the submission that brings back a cancelled job or failed tasks. Pure. */
#ifndef LOG_CLIENT_RESTORE_H
#define LOG_CLIENT_RESTORE_H

#include <stdbool.h>

#include "proto/base/arena.h"
#include "proto/schema/wire.pb-c.h"

/* JOB's options with ASK's tasks, dependency and hold, and a note of where they came from. Unless its owner is
 * PRIVILEGED, what only an operator can set is left out. The result is in ARENA and borrows from both. */
Mu__JobSpec *mu_restored_spec(const Mu__JobRow *job, const Mu__RestoreAsk *ask, bool privileged,
			      struct mu_arena *arena);
/* The ID of the job or array that SPEC (may be NULL) restores, as text; NULL if it is an ordinary submission. */
const char *mu_restored_from(const Mu__JobSpec *spec);

#endif
