/* cli/client/query_fields.h: tells a controller which fields of the job rows a listing reads.
 *
 * A controller may send more. The lists are allocated in ARENA. */
#ifndef CLI_CLIENT_QUERY_FIELDS_H
#define CLI_CLIENT_QUERY_FIELDS_H

#include "proto/base/arena.h"
#include "proto/schema/wire.pb-c.h"

/* Limits QUERY to what identifies a job (cli/format/array.h), its owner's ID, its state, and the fields in NAMES.
 * NAMES are separated by blanks: "qos spec.name". Each call adds to the earlier ones. */
void cli_job_fields_add(Mu__Query *query, const char *names, struct mu_arena *arena);

#endif
