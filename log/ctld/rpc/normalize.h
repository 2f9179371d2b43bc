/* log/ctld/rpc/normalize.h: gives a job's request the form in which it is admitted and logged. */
#ifndef LOG_CTLD_RPC_NORMALIZE_H
#define LOG_CTLD_RPC_NORMALIZE_H

#include "log/ctld/runtime/ctld.h"

/* Call it after the submit filter, on the core thread. A second call changes nothing. What it cannot read, it leaves for
 * admission to refuse. With IS_UPDATE, SPEC has only the fields that change. New values are in ARENA. */
void ctl_normalize(Mu__JobSpec *spec, bool is_update, struct mu_arena *arena);

#endif
