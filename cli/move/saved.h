/* The jobs of a Slurm that --queue has stopped, on their way into this cluster.
 *
 * They wait in a file, so that an interrupted import can continue without Slurm. It has each SubmitAsk after its length in
 * 4 bytes, big-endian, and is emptied when all have arrived. It is written before Slurm's controller stops, so a second
 * file has the jobs' states until Slurm's database has confirmed that nobody has cancelled one since. */
#ifndef CLI_MOVE_SAVED_H
#define CLI_MOVE_SAVED_H

#include "cli/move/commands.h"

#define MOVE_SAVED_DIR "/var/lib/muster-import"

void move_saved_add(struct mu_buf *list, const Mu__SubmitAsk *ask);
/* Adds to RET the states that Slurm's database has of the jobs of LIST, and which tasks it has of each. */
int move_saved_states(const struct move *m, const struct mu_buf *list, struct mu_buf *ret,
		      struct mu_err *err);
/* Replaces both files, durably. */
int move_saved_write(const struct mu_buf *list, const struct mu_buf *states, struct mu_err *err);
bool move_saved_exists(void);
/* For when Slurm runs again, and so has the say over its jobs. */
int move_saved_discard(struct mu_err *err);
/* Confirms the list, stops Slurm's database daemon, and submits the jobs that this cluster lacks. Reports each, and
 * counts refusals in m->problems. */
int move_saved_submit(struct move *m, struct mu_err *err);
/* Prints the line of the report about ASK. */
void move_saved_report(const Mu__SubmitAsk *ask, const char *verdict);
bool move_slurm_answers(const struct move *m);

#endif
