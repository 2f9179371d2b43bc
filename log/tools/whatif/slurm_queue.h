/* In a sandbox with Slurm's queue: the planned starts of the waiting jobs, without and with the change of a whatif. */
#ifndef LOG_TOOLS_WHATIF_SLURM_QUEUE_H
#define LOG_TOOLS_WHATIF_SLURM_QUEUE_H

#include "log/tools/whatif/whatif.h"

struct mu_json;

/* Writes the member "waiting_estimates" to JSON, or else a table to OUT. Writes nothing for any other cluster. */
void whatif_slurm_queue(const struct whatif_run *r, struct mu_json *json, FILE *out);

#endif
