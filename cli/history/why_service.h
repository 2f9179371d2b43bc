/* cli/history/why_service.h: what muster why says about a service and about a replica. */
#ifndef CLI_HISTORY_WHY_SERVICE_H
#define CLI_HISTORY_WHY_SERVICE_H

#include "cli/client/cli.h"

/* The lines about the service JOB, in C's arena. NULL if JOB is none, has ended, or waits for its begin time or a
 * dependency like any job. Blocks. */
const char *why_service_text(struct cli *c, const Mu__JobRow *job);

/* Prints a line if JOB is a replica. */
void why_print_replica(const struct cli *c, const Mu__JobRow *job);

#endif
