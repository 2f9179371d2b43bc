/* cli/client/generation.h: keeps a command that runs across a restore from mistaking the positions and job IDs of the new
 * log for those that it knows. See log/ctld/runtime/generation.h. */
#ifndef CLI_CLIENT_GENERATION_H
#define CLI_CLIENT_GENERATION_H

#include "cli/client/cli.h"

/* The value of Request.seen, in the command's arena, or NULL. */
Mu__LogPosition *cli_generation_seen(struct cli *c, const Mu__Request *request);
/* Turns REPLY into a refusal if REQUEST continues from a position, or waits for a job, that a restore has discarded. */
void cli_generation_check(struct cli *c, const Mu__Request *request, Mu__Reply *reply);

#endif
