/* Gives Slurm a held copy of each job that only this cluster has, after which it can return like a job that has moved. */
#ifndef CLI_MOVE_COPY_H
#define CLI_MOVE_COPY_H

#include "cli/move/queue.h"

/* Why such a job can have no copy, or NULL. */
const char *move_copy_obstacle(const Mu__JobSpec *spec);
/* Whether J is a copy that an interrupted return has not marked yet. */
bool move_copy_is_provisional(const struct queue_job *j);
/* Copies the jobs of Q that have no fields and no obstacle, and fills in m->refusals. Read Q again afterwards. */
int move_copies_make(struct move *m, struct queue *q, struct mu_err *err);

#endif
