/* Moves the tables of scrontab, whole.
 *
 * A table is first installed at its destination and then disabled at its source, so an interrupted move loses none, and
 * repeating it completes it. Slurm keeps the text with a mark before each line, which shows that the table may return.
 * A table waits while one of its jobs runs, since two runs of an entry must not overlap. */
#ifndef CLI_MOVE_CRONTABS_H
#define CLI_MOVE_CRONTABS_H

#include "cli/move/commands.h"

/* Both report each table, and fill in m->cron_jobs. A refusal is counted in m->problems. */
int move_crontabs(struct move *m, struct mu_err *err);
int return_crontabs(struct move *m, struct mu_err *err);

#endif
