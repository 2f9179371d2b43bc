/* cli/queue/sdiag_rpc.h: sdiag's statistics of the whole cluster, and its tables of requests. */
#ifndef CLI_QUEUE_SDIAG_RPC_H
#define CLI_QUEUE_SDIAG_RPC_H

#include "cli/args/option.h"
#include "cli/client/cli.h"
#include "proto/value/json.h"

/* Asks every controller. DIAG, one controller's reply, then has the leader's metrics, and the request counts of
 * all that answered, in the order that ARGS asks for. */
void sdiag_gather(struct cli *c, const struct cli_args *args, Mu__DiagReply *diag);
void sdiag_print_rpcs(const struct cli *c, const Mu__DiagReply *diag);
void sdiag_json_rpcs(const struct cli *c, struct mu_json *j, const Mu__DiagReply *diag);

#endif
