/* cli/history/interruptions.h: muster interruptions, the report of runs that faults, preemption and hangs ended. */
#ifndef CLI_HISTORY_INTERRUPTIONS_H
#define CLI_HISTORY_INTERRUPTIONS_H

#include "cli/client/cli.h"
#include "proto/value/json.h"

int muster_interruptions(struct cli *c, size_t count, char **words);

/* Writes the members of the command's JSON report for a period. It writes nothing if it fails. */
int interruptions_report(struct cli *c, int64_t from_usec, int64_t to_usec, struct mu_json *json,
			 struct mu_err *err);

#endif
