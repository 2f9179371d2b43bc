/* Builds the request that submits a pending job of Slurm to this cluster. */
#ifndef CLI_MOVE_SUBMISSION_H
#define CLI_MOVE_SUBMISSION_H

#include "cli/move/queue.h"

/* Sets J->submission, without dependencies, in Q's arena. 0; MU_EIO if a command of Slurm failed; or another error
 * with the reason why J cannot move. */
int move_submission_make(const struct move *m, struct queue *q, struct queue_job *j, struct mu_err *err);

Mu__MovedJob move_owner(const struct queue_job *j);
/* Fills S with the resources that squeue shows in FIELD, a record of J. It has no script, and costs no call to Slurm. */
int move_spec_estimate(const struct queue_job *j, char *const *field, struct mu_arena *arena, Mu__JobSpec *s,
		       struct mu_err *err);
/* Returns 0 also if the cluster refuses ASK. An error means that the outcome is unknown. */
int move_submit(const struct move *m, Mu__SubmitAsk *ask, struct mu_err *ret_refusal, struct mu_err *err);

static inline Mu__JobSpec *move_component(const Mu__SubmitAsk *ask, size_t index)
{
	return index ? ask->component[index - 1] : ask->spec;
}

#endif
