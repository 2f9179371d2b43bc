/* cli/submit/wait_cause.h: tells the person at a terminal why a job waits, and until when. */
#ifndef CLI_SUBMIT_WAIT_CAUSE_H
#define CLI_SUBMIT_WAIT_CAUSE_H

#include "cli/client/cli.h"

/* Prints the first line of muster why for the pending JOB, unless *TOLD_REASON, which is REASON_None at first, shows that
 * it would say the same again. Does nothing with --quiet, if standard error is no terminal, or if the query fails. */
void cli_say_wait_cause(struct cli *c, const Mu__JobRow *job, uint32_t *told_reason);
/* Likewise for a job that was just accepted, but only if it can never start. */
void cli_warn_if_never(struct cli *c, uint32_t job);

#endif
