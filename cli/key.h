/* cli/key.h: muster key rotate. */
#ifndef CLI_KEY_H
#define CLI_KEY_H

#include "cli/client/cli.h"

/* Replaces the cluster key in this host's MusterKeyDir, and prints the next steps. Returns the exit code. */
int muster_key_rotate(struct cli *c);

#endif
