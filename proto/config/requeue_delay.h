/* proto/config/requeue_delay.h: how long a requeued job waits (slurm.conf(5), AuthInfo, cred_expire). Pure. */
#ifndef PROTO_CONFIG_REQUEUE_DELAY_H
#define PROTO_CONFIG_REQUEUE_DELAY_H

#include <stdbool.h>
#include <stdint.h>

enum { MU_REQUEUE_DELAY_SEC = 120 };

/* The cred_expire of AUTH_INFO, which can only shorten the default: releases up to 0.2.0 ignored it, and sites
 * raise it for slow prologs. Sets *RET_IGNORED, which may be NULL, if the value is larger or no number. */
int64_t mu_requeue_delay_sec(const char *auth_info, bool *ret_ignored);

#endif
