/* The PBS_ and LSB_ variables of jobs from qsub and bsub, and the file of hosts that they name. Pure. */
#ifndef EXEC_AGENT_LAUNCH_FOREIGN_ENV_H
#define EXEC_AGENT_LAUNCH_FOREIGN_ENV_H

#include <stdbool.h>

#include "proto/base/buf.h"
#include "proto/schema/orders.pb-c.h"

/* SENT is the job's environment, with a NUL after each NAME=VALUE. If it asks for these variables, this returns
 * true, and writes it with them to OUT_ENV. The caller must store OUT_HOSTS as HOSTS_PATH. PACK is CR_Pack_Nodes. */
bool foreign_env_build(const Mu__AttemptOrder *job, struct mu_view sent, bool pack, const char *hosts_path,
		       struct mu_buf *out_env, struct mu_buf *out_hosts);

#endif
