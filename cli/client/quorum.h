/* cli/client/quorum.h: what commands say about a missing quorum and a backup that cannot take over.
 * Texts are allocated in C's arena. */
#ifndef CLI_CLIENT_QUORUM_H
#define CLI_CLIENT_QUORUM_H

#include "cli/client/cli.h"

/* "no quorum: 1 of 3 voting controllers reachable, 2 needed". */
char *cli_quorum_text(struct cli *c, const Mu__Quorum *quorum);

/* The member called NAME, or NULL. PING may be NULL. */
const Mu__ControllerState *cli_member(const Mu__PingReply *ping, const char *name);

/* If the cluster has several controllers, as members or in C->conf, but too few voters to survive the loss of
 * any one: a sentence with the consequence and the command to run. Otherwise NULL. */
const char *cli_takeover_warning(struct cli *c, const Mu__PingReply *ping);
/* The faults that PING lists, as one line; NULL if there is none. */
const char *cli_faults_text(struct cli *c, const Mu__PingReply *ping);

#endif
