/* cli/history/suspects.h: muster suspects. */
#ifndef CLI_HISTORY_SUSPECTS_H
#define CLI_HISTORY_SUSPECTS_H

#include "cli/client/cli.h"
#include "proto/value/json.h"

/* Returns the exit code, which is 0 also if there are suspects. */
int muster_suspects(struct cli *c, size_t count, char **words);

/* Writes the members of the command's JSON report for a period. It writes nothing if it fails. */
int suspects_report(struct cli *c, int64_t from_usec, int64_t to_usec, struct mu_json *json,
		    struct mu_err *err);

#endif
