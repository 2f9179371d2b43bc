/* log/ctld/rpc/edge.h: interface of edge.c. */
#ifndef LOG_CTLD_RPC_EDGE_H
#define LOG_CTLD_RPC_EDGE_H

#include "log/ctld/runtime/ctld.h"

int ctl_edge_open(struct ctl *c, struct mu_err *err);
int ctl_edge_listen(struct ctl *c, const char *const *addresses, size_t count, struct mu_err *err);
/* Takes the rules for admitting requests from CONFIG, and follows the limit on open files. */
void ctl_edge_configure(struct ctl *c, const Mu__Config *config);

#endif
