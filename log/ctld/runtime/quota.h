/* log/ctld/runtime/quota.h: each user's share of what users have in common in a controller. quota.def lists the quotas.
 *
 * An amount is either held, until it is released, or spent. What is spent returns evenly over the quota's period. An owner
 * may begin something while the sum of both is below the limit. So one request can pass the limit, and none is too large.
 *
 * The limit is the configured one, or less if the quota's room is scarce:
 *   without a period  all users hold from the room, and none holds more than is left of it, so some is always left
 *   with a period     no user has more than the room
 *
 * A user's cancellations are counted apart, with the same limit and an additional eighth of a room that is held from.
 * Callers do not count nodes and administrators, whose reserve is what lies outside the room.
 *
 * One table serves the process, and is not replicated. Any thread. Times are monotonic. */
#ifndef LOG_CTLD_RUNTIME_QUOTA_H
#define LOG_CTLD_RUNTIME_QUOTA_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/err.h"
#include "proto/schema/conf.pb-c.h"

enum ctl_quota {
#define MU_QUOTA(NAME, ...) CTL_QUOTA_##NAME,
#include "log/ctld/runtime/quota.def"
#undef MU_QUOTA
	CTL_QUOTA_COUNT
};

#define CTL_QUOTA_AMPLE (INT64_MAX / 2)

/* For whom an amount is counted. */
static inline uint64_t ctl_quota_owner(uint32_t uid, bool is_cancellation)
{
	return is_cancellation ? UINT64_C(1) << 32 | uid : uid;
}

/* Takes the limits from CONFIG. Until then there are none. */
void ctl_quota_configure(const Mu__Config *config);
/* At first the room is CTL_QUOTA_AMPLE. */
void ctl_quota_set_room(enum ctl_quota quota, int64_t room);

/* 0 if OWNER is below the limit; otherwise the milliseconds after which it is worth asking again. */
unsigned ctl_quota_wait_msec(enum ctl_quota quota, uint64_t owner, int64_t now_msec);
/* Holds AMOUNT if OWNER is below the limit. */
bool ctl_quota_try_hold(enum ctl_quota quota, uint64_t owner, int64_t amount, int64_t now_msec);
/* These count whatever the limit is. */
void ctl_quota_hold(enum ctl_quota quota, uint64_t owner, int64_t amount);
void ctl_quota_release(enum ctl_quota quota, uint64_t owner, int64_t amount);
void ctl_quota_spend(enum ctl_quota quota, uint64_t owner, int64_t amount, int64_t now_msec);

/* Counts a refusal, describes it in ERR (which may be NULL) and returns its code. Logs it at most once a minute for each
 * quota. */
int ctl_quota_refuse(enum ctl_quota quota, uint64_t owner, int64_t now_msec, struct mu_err *err);
uint64_t ctl_quota_refusals(enum ctl_quota quota);
/* The name of its option. Static. */
const char *ctl_quota_name(enum ctl_quota quota);

#endif
