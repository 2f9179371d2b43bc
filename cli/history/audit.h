/* cli/history/audit.h: muster audit. Chooses among the list of actions, a trace and the replay of a range. */
#ifndef CLI_HISTORY_AUDIT_H
#define CLI_HISTORY_AUDIT_H

#include "cli/client/cli.h"

int muster_audit(struct cli *c, size_t count, char **words);

#endif
