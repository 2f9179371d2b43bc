/* The resources of a job record that came from Slurm, as Slurm recorded them. JOB->imported must be set. */
#ifndef CLI_FORMAT_IMPORTED_H
#define CLI_FORMAT_IMPORTED_H

#include <stdbool.h>

#include "proto/base/buf.h"
#include "proto/schema/rows.pb-c.h"

struct cli_cell;

/* How much of the resource NAME the job asked for. */
uint64_t cli_imported_request(const Mu__JobRow *job, const char *name);
/* As cli_job_tres. */
void cli_imported_tres(const Mu__JobRow *job, bool held, const struct cli_cell *acct, struct mu_buf *out);

#endif
