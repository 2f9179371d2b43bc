/* cli/scontrol/release_restored.h: scontrol release restored. */
#ifndef CLI_SCONTROL_RELEASE_RESTORED_H
#define CLI_SCONTROL_RELEASE_RESTORED_H

#include "cli/client/cli.h"

/* Ends the hold that a restore or recovery has put on jobs, and no other. Returns the exit status. */
int scontrol_release_restored(struct cli *c);

#endif
