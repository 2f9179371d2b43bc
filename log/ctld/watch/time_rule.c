/* log/ctld/watch/time_rule.c: see time_rule.h. */
#include "log/ctld/watch/time_rule.h"

#include <stdlib.h>

#include "log/os/clock.h"
#include "proto/base/min_max.h"

/* A clock that is being slewed may gain or lose this part of the elapsed time. */
enum { SLEW_DIVISOR = 10 };

/* Hosts that have just booted may not be synchronized yet. */
static const int64_t boot_difference_usec = 300 * INT64_C(1000000);
/* The longest downtime that is believed on the controllers' clocks alone. */
static const int64_t downtime_max_usec = INT64_C(1000000) * 86400 * 35;

static struct ctl_time verified(int64_t usec)
{
	return (struct ctl_time){.usec = usec, .verified = true};
}

static struct ctl_time after_start(int64_t usec, const struct ctl_time_sources *s)
{
	if (s->peer_usec)
		return verified(s->peer_usec);
	if (!s->nodes_usec) {
		if (s->unwitnessed && s->wall_usec > usec && s->wall_usec - usec <= downtime_max_usec)
			return verified(s->wall_usec);
		return (struct ctl_time){.usec = usec};
	}
	if (llabs(s->nodes_usec - s->wall_usec) <=
	    (s->nodes_checked ? CLOCK_STEP_USEC : boot_difference_usec))
		return verified(s->wall_usec);
	if (s->nodes_checked)
		return verified(MU_MAX(usec, s->nodes_usec));
	return (struct ctl_time){.usec = MU_MAX(usec, MU_MIN(s->wall_usec, s->nodes_usec))};
}

struct ctl_time ctl_time_next(struct ctl_time now, const struct ctl_time_sources *s)
{
	int64_t reached_usec = MU_MAX(now.usec, s->log_usec);

	if (!now.verified)
		now.usec = reached_usec;
	/* A peer's message may be old, so it only moves the time forward, or onto the wall clock. */
	if (s->peer_usec > now.usec + CLOCK_STEP_USEC)
		return verified(s->peer_usec);
	if (s->peer_usec && llabs(s->peer_usec - s->wall_usec) <= CLOCK_STEP_USEC)
		return verified(s->wall_usec);
	int64_t slew_usec = s->elapsed_usec / SLEW_DIVISOR;
	int64_t step_usec = s->wall_usec - MU_MAX(now.usec, MU_MIN(s->wall_usec, reached_usec));

	now.drift_usec -= MU_MAX(-slew_usec, MU_MIN(now.drift_usec, slew_usec));
	if (llabs(now.drift_usec + step_usec) <= CLOCK_STEP_USEC)
		return (struct ctl_time){s->wall_usec, true, now.verified ? now.drift_usec + step_usec : 0};
	if (!now.verified)
		return after_start(now.usec, s);
	/* The monotonic clock has stood still, as it does in a suspended virtual machine. */
	int64_t agreed_usec = MU_MIN(s->wall_usec, s->nodes_usec);

	return s->nodes_checked && agreed_usec > now.usec + CLOCK_STEP_USEC / 2 ? verified(agreed_usec) : now;
}
