/* cli/submit/x11.h: --x11 of srun and salloc.
 *
 * The command connects to the chosen nodes and leaves the connections to a background process, which relays
 * their X11 clients to the local display until the job ends. The controllers know nothing of it, and the
 * display's cookie stays in that process. */
#ifndef CLI_SUBMIT_X11_H
#define CLI_SUBMIT_X11_H

#include "cli/args/option.h"
#include "cli/client/cli.h"

/* Before a submission: checks the value of --x11, the display and PrologFlags. 0 without the option. */
int cli_x11_check(struct cli *c, const struct cli_args *args, struct mu_err *err);

/* Forwards the display to the nodes of the running JOB that --x11 selects, and waits until they are ready. A node
 * that already forwards one for the job keeps it. Does nothing without the option. */
int cli_x11_forward(struct cli *c, const struct cli_args *args, uint32_t job, struct mu_err *err);

#endif
