/* log/ctld/rpc/output.h: gives a job's owner a ticket for a piece of its output (log/client/output_ticket.h).
 * The output itself never passes through a controller. */
#ifndef LOG_CTLD_RPC_OUTPUT_H
#define LOG_CTLD_RPC_OUTPUT_H

#include "log/ctld/runtime/req.h"

/* Takes REQ, an OutputAsk, and answers it later. Core thread. */
void ctl_output_ask(struct ctl *c, struct ctl_req *req);

#endif
