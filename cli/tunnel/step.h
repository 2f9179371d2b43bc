/* cli/tunnel/step.h: the step that is the node's end of a tunnel.
 *
 * An srun in a session of its own runs it, with all that the job has on that node. The step ends when its input is
 * closed and all processes that were started through it have ended, so it can outlast the command. A step for ssh also
 * outlasts its srun. */
#ifndef CLI_TUNNEL_STEP_H
#define CLI_TUNNEL_STEP_H

#include "cli/client/door.h"
#include "cli/tunnel/link.h"

struct tunnel_step {
	const char *node;
	uint16_t found_port; /* in the mode find */
	struct tunnel_link *link;
	int in, out, errors; /* srun's standard output, input and error */
};

/* Starts "muster tunnel-end MODE NUMBER" as a step, and waits until it is ready. NODE is one of JOB's, or
 * NULL for the first. The process's environment becomes the job's. */
int tunnel_step_start(struct cli *c, const struct cli_job *job, const char *node, const char *mode,
		      int64_t number, struct tunnel_step *ret, struct mu_err *err);
/* As tunnel_link_run_once for at most two OTHERS, and passes the step's messages on to standard error. */
bool tunnel_step_run_once(struct tunnel_step *step, struct pollfd *others, size_t count);
void tunnel_step_done(struct tunnel_step *step);

#endif
