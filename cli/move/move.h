/* What the modes of muster import slurm check before they change a running Slurm or this cluster. */
#ifndef CLI_MOVE_MOVE_H
#define CLI_MOVE_MOVE_H

#include "cli/move/commands.h"

enum { MOVE_MAX_JOB_ID = 67043328 }; /* the default of MaxJobId */

/* Fills in the default paths. A SLURM_CONF that names Slurm's file, as from a site's profile, is removed. */
void move_set_paths(struct move *m);
/* Does that, and fills in what Slurm shows of its configuration. */
int move_read_config(struct move *m, struct mu_err *err);
/* A FirstJobId for Muster that leaves each scheduler about half of the IDs above NEXT_ID. */
uint32_t move_first_job_id(uint32_t next_id);
/* Calls move_read_config, and checks that a move is safe. Changes nothing. */
int move_check(struct move *m, struct mu_err *err);
/* After move_check. These print a line for each condition of --queue or --return that is not met, and then fail without a
 * change. With m->plan, the first only counts them in m->problems. Otherwise it discards an earlier saved queue. */
int move_check_switch(struct move *m, struct mu_err *err);
int move_check_return(struct move *m, struct mu_err *err);
/* Whether --queue has stopped Slurm, so that it continues without it, and without move_check. */
bool move_has_stopped_slurm(struct move *m);
/* Requires root, and keeps other imports out until the process ends. */
int move_lock(struct mu_err *err);
/* Fails if problems have been reported. */
int move_result(const struct move *m, struct mu_err *err);
void move_done(struct move *m);
/* Runs the script import-hand-over with one of its verbs. ACCOUNTS may be NULL. */
int move_hand_over(struct move *m, const char *verb, const char *accounts, struct mu_err *err);

#endif
