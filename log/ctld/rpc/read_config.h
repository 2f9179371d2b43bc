/* log/ctld/rpc/read_config.h: lets scontrol reconfigure on a configless host apply this controller's files. */
#ifndef LOG_CTLD_RPC_READ_CONFIG_H
#define LOG_CTLD_RPC_READ_CONFIG_H

#include "log/ctld/runtime/ctld.h"

/* Answers and frees REQUEST, a struct ctl_req with a ReadConfigAsk. Reads files: not for the core thread. */
void ctl_read_config(struct ctl *c, void *request);
/* Appends this controller's configuration files to OUT, which may be NULL, as a packed ReconfigureAsk. Blocks for at
 * most 3 s, and not at all while an earlier read hangs; both give MU_EIO. */
int ctl_read_config_files(const struct ctl *c, struct mu_buf *out, struct mu_err *err);

#endif
