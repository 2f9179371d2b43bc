/* Builds the request that submits a pending job of Slurm to this cluster. */
#ifndef CLI_MOVE_SUBMISSION_H
#define CLI_MOVE_SUBMISSION_H

#include "cli/move/queue.h"

/* Sets J->submission, without dependencies, in Q's arena. 0; MU_EIO if a command of Slurm failed; or another error
 * with the reason why J cannot move. */
int move_submission_make(const struct move *m, struct queue *q, struct queue_job *j, struct mu_err *err);

static inline Mu__JobSpec *move_component(const Mu__SubmitAsk *ask, size_t index)
{
	return index ? ask->component[index - 1] : ask->spec;
}

#endif
