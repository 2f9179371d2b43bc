/* cli/step/sbcast.h: interface of sbcast.c. */
#ifndef CLI_SUBMIT_SBCAST_H
#define CLI_SUBMIT_SBCAST_H

#include "cli/args/option.h"
#include "cli/client/cli.h"

int cli_sbcast(struct cli *c, int argc, char **argv);
/* Whether GIVEN, a --send-libs option or NULL, says yes. */
bool cli_sends_libraries(const struct cli_given *given);

#endif
