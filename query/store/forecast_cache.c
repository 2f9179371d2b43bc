/* query/store/forecast_cache.c: see forecast_cache.h. */
#include "query/store/forecast_cache.h"

#include <stdlib.h>
#include <time.h>

#include "proto/base/min_max.h"

/* A step takes about 0.1 microseconds. The burst allows several full simulations in a row. */
enum { STEPS_ALLOWED_PER_MSEC = 1000, BURST_MSEC = 20000 };

void forecast_release(struct shared_forecast *shared)
{
	if (!shared || --shared->users)
		return;
	sch_forecast_free(shared->forecast);
	free(shared);
}

static bool serves(const struct forecast_slot *slot, const struct forecast_request *request, int64_t now_msec)
{
	if (!slot->last || slot->last->days != request->days || slot->last->job != request->job)
		return false;
	if (request->is_past)
		return slot->last->pos == request->pos;
	return slot->last->pos >= request->pos || slot->repaid_msec > now_msec + BURST_MSEC;
}

static int renew(struct forecast_slot *slot, const struct forecast_request *request, int64_t now_msec)
{
	struct sch_forecast *forecast;
	int64_t steps;
	int code = request->simulate(request, &forecast, &steps);

	if (code)
		return code;
	forecast_release(slot->last);
	slot->last = malloc(sizeof *slot->last);
	if (!slot->last)
		abort();
	*slot->last =
	    (struct shared_forecast){forecast, request->pos, request->days, request->job, .users = 1};
	slot->repaid_msec = MU_MIN(MU_MAX(slot->repaid_msec, now_msec), now_msec + BURST_MSEC) +
			    steps / STEPS_ALLOWED_PER_MSEC;
	return 0;
}

int forecast_get(struct forecast_slot *slot, const struct forecast_request *request,
		 struct shared_forecast **ret)
{
	struct timespec now;

	pthread_mutex_lock(&slot->lock);
	(void)clock_gettime(CLOCK_MONOTONIC, &now);
	int64_t now_msec = now.tv_sec * INT64_C(1000) + now.tv_nsec / 1000000;
	int code = serves(slot, request, now_msec) ? 0 : renew(slot, request, now_msec);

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
