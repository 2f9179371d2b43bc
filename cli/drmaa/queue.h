/* cli/drmaa/queue.h: asks the controllers about jobs. All functions block. Results that they come across go to the
 * session, so that the tasks of an array are fetched together. */
#ifndef CLI_DRMAA_QUEUE_H
#define CLI_DRMAA_QUEUE_H

#include "cli/drmaa/session.h"

enum { DR_WAIT_MSEC_MAX = 20000 };

/* Calls FOUND for each member of the set IDS that is in the queue, with its row. Sets c->pos. */
int dr_queue_each(struct cli *c, const struct mu_map *ids, void (*found)(void *arg, const Mu__JobRow *row),
		  void *arg, struct mu_err *err);

/* A DRMAA_PS_ value, also for a job that has left the queue or is another user's. */
int dr_job_state(struct cli *c, dr_id id, int *ret_state, struct mu_err *err);

/* Waits up to WAIT_MSEC for the end of one job. DRMAA_ERRNO_EXIT_TIMEOUT, without a text, if it has not ended. */
int dr_job_await(struct cli *c, dr_id id, unsigned wait_msec, struct dr_result *ret, struct mu_err *err);

/* Gives the session the results of those of the set IDS that have ended. They are jobs of the session. *RET_POS is a
 * log position up to which the others have not ended. */
int dr_jobs_collect(struct cli *c, const struct mu_map *ids, uint64_t *ret_pos, struct mu_err *err);

/* Waits up to WAIT_MSEC for an entry behind POS. */
int dr_log_await(struct cli *c, uint64_t pos, unsigned wait_msec, struct mu_err *err);

#endif
