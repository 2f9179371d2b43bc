/* cli/submit/nearest_request.h: advice after a refused submission. */
#ifndef CLI_SUBMIT_NEAREST_REQUEST_H
#define CLI_SUBMIT_NEAREST_REQUEST_H

#include "cli/submit/het.h"

/* If standard error is a terminal, prints one line with the nearest options that the controllers would accept for the
 * job of COUNT PARTS. SUBMISSION has the script of a batch job, or is NULL. Takes a few seconds at most, and prints
 * nothing if the request's resources, names and limits were not the cause. */
void cli_print_nearest_request(struct cli *c, const struct cli_part *parts, size_t count,
			       const Mu__SubmitAsk *submission);

#endif
