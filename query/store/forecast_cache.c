/* query/store/forecast_cache.c: see forecast_cache.h. */
#include "query/store/forecast_cache.h"

#include <stdlib.h>
#include <time.h>

#include "proto/base/alloc.h"
#include "proto/base/min_max.h"

/* A step takes about 0.1 microseconds. The burst allows several full simulations in a row. */
enum { STEPS_ALLOWED_PER_MSEC = 1000, BURST_MSEC = 20000, DEBT_MSEC_MAX = 30000 };
enum { RECENT_MSEC = 15000 };

static int64_t monotonic_msec(void)
{
	struct timespec now;

	(void)clock_gettime(CLOCK_MONOTONIC, &now);
	return now.tv_sec * INT64_C(1000) + now.tv_nsec / 1000000;
}

bool cpu_share_is_spent(const struct cpu_share *share)
{
	return share->repaid_msec > monotonic_msec() + BURST_MSEC;
}

void cpu_share_charge(struct cpu_share *share, int64_t steps)
{
	int64_t now_msec = monotonic_msec(), repaid_msec = share->repaid_msec;

	repaid_msec = MU_MAX(repaid_msec, now_msec) + steps / STEPS_ALLOWED_PER_MSEC;
	share->repaid_msec = MU_MIN(repaid_msec, now_msec + DEBT_MSEC_MAX);
}

void forecast_release(struct shared_forecast *shared)
{
	if (!shared || --shared->users)
		return;
	sch_forecast_free(shared->forecast);
	free(shared);
}

static bool serves(const struct forecast_slot *slot, const struct forecast_request *request)
{
	if (!slot->last || slot->last->job != request->job)
		return false;
	if (!request->is_past && cpu_share_is_spent(&slot->share))
		return true;
	if (slot->last->days != request->days)
		return false;
	if (request->is_past)
		return slot->last->pos == request->pos;
	return slot->last->pos >= request->pos ||
	       (request->accepts_recent && monotonic_msec() < slot->recent_until_msec);
}

static int renew(struct forecast_slot *slot, const struct forecast_request *request)
{
	struct sch_forecast *forecast;
	int64_t steps;
	int code = request->simulate(request, &forecast, &steps);

	if (code)
		return code;
	forecast_release(slot->last);
	slot->last = mu_malloc(sizeof *slot->last);
	*slot->last =
	    (struct shared_forecast){forecast, request->pos, request->days, request->job, .users = 1};
	slot->recent_until_msec = steps >= SCH_FORECAST_STEPS ? monotonic_msec() + RECENT_MSEC : 0;
	cpu_share_charge(&slot->share, steps);
	return 0;
}

int forecast_get(struct forecast_slot *slot, const struct forecast_request *request,
		 struct shared_forecast **ret)
{
	pthread_mutex_lock(&slot->lock);
	int code = serves(slot, request) ? 0 : renew(slot, request);

	if (code == 0) {
		slot->last->users++;
		*ret = slot->last;
	}
	pthread_mutex_unlock(&slot->lock);
	return code;
}

void forecast_forget(struct forecast_slot *slot)
{
	pthread_mutex_lock(&slot->lock);
	forecast_release(slot->last);
	slot->last = NULL;
	pthread_mutex_unlock(&slot->lock);
}
