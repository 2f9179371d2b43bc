/* cli/step/sattach.h: interface of sattach.c. */
#ifndef CLI_SUBMIT_SATTACH_H
#define CLI_SUBMIT_SATTACH_H

#include "cli/client/cli.h"

int cli_sattach(struct cli *c, int argc, char **argv);

#endif
