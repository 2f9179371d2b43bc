/* log/ctld/runtime/revocations.h: a copy of the state's AccessRows that any thread may read. It is as recent as the
 * last entry that this controller has applied. */
#ifndef LOG_CTLD_RUNTIME_REVOCATIONS_H
#define LOG_CTLD_RUNTIME_REVOCATIONS_H

#include "log/auth/auth.h"
#include "sched/sched.h"

/* Takes over the rows in CHANGES, or all of them if that is NULL. Core thread. */
void ctl_revocations_follow(const struct sch_state *st, const struct sch_changes *changes);

/* All zeros for a user without a row. */
Mu__AccessRow ctl_revocations_of(uint32_t uid);

/* Whether the token of WHO, whose names have been looked up, is still good. 0 or MU_EAUTH. */
int ctl_revocations_check(const struct auth_who *who, struct mu_err *err);

#endif
