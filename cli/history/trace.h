/* cli/history/trace.h: the traces of scheduling decisions, for muster audit replay, muster why and REST. */
#ifndef CLI_HISTORY_TRACE_H
#define CLI_HISTORY_TRACE_H

#include "cli/client/cli.h"
#include "proto/value/json.h"

/* Whether the words after "audit replay" name a decision or a job. */
bool trace_is_requested(size_t count, char **words);
/* Runs that command. Exit code: 1 also if a replay differs from the log. */
int muster_trace(struct cli *c, size_t count, char **words);

/* These two add the decisions about JOB to the answer of muster why. A failure is only a warning. */
void trace_print_job(struct cli *c, const Mu__JobRow *job);
void trace_put_job(struct cli *c, const Mu__JobRow *job, struct mu_json *json);

#endif
