/* cli/history/services_command.h: `muster services`. */
#ifndef CLI_HISTORY_SERVICES_COMMAND_H
#define CLI_HISTORY_SERVICES_COMMAND_H

#include "cli/client/cli.h"

int muster_services(struct cli *c, size_t count, char **words);

#endif
