/* Moves the tables of scrontab, whole.
 *
 * A table is first installed at its destination and then disabled at its source, so an interrupted move loses none, and
 * repeating it completes it. Slurm keeps the text with a mark before each line, which shows that the table may return.
 * A table does not return while one of its jobs runs, since two runs of an entry must not overlap. */
#ifndef CLI_MOVE_CRONTABS_H
#define CLI_MOVE_CRONTABS_H

#include "cli/move/queue.h"

/* These report each table, and count a refusal in m->problems. The first two fill in m->cron_jobs. */
/* Moves the tables of the jobs of Q. With ONLY_CHECK, it changes nothing, and unless m->plan reports only refusals. */
void move_crontabs(struct move *m, const struct queue *q, bool only_check);
int return_crontabs(struct move *m, struct mu_err *err);
/* Enables the tables in Slurm again as they were when they moved, without asking this cluster. */
void restore_crontabs(struct move *m);

#endif
