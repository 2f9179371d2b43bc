/* cli/client/adopted.h: which release the cluster has adopted. Until it adopts a new one, commands give the old results. */
#ifndef CLI_CLIENT_ADOPTED_H
#define CLI_CLIENT_ADOPTED_H

#include "cli/client/cli.h"
#include "proto/schema/level.h"

/* Whether the command must still behave as the release before the change RULE did.
 *
 * Every reply tells the feature version, so this costs a request only before the first one, or with a controller of
 * 0.4.0 or earlier. Call it only where the two behaviors differ. If no controller answers within MessageTimeout, the result is
 * false. */
bool cli_predates(struct cli *c, enum sch_level rule);

#endif
