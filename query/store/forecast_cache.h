/* query/store/forecast_cache.h: the last simulations of the queue, which all readers share. Any thread.
 *
 * A reader gets a forecast of its own position or a later one, unless simulations have lately used more than a tenth of a
 * CPU. Then it gets the last one, which is some seconds old. */
#ifndef QUERY_STORE_FORECAST_CACHE_H
#define QUERY_STORE_FORECAST_CACHE_H

#include <pthread.h>

#include "sched/forecast.h"

/* Keeps one kind of work to about a tenth of a CPU. Zero-initialize. */
struct cpu_share {
	_Atomic int64_t repaid_msec; /* monotonic: when the work so far is back within its share */
};

bool cpu_share_is_spent(const struct cpu_share *share);
/* Steps are those of sched/why.h. Of two charges at the same instant, one may be lost. */
void cpu_share_charge(struct cpu_share *share, int64_t steps);

struct shared_forecast {
	struct sch_forecast *forecast;
	uint64_t pos;
	uint32_t days; /* of history that its run times come from */
	uint32_t job;
	_Atomic unsigned users;
};

struct forecast_slot {
	pthread_mutex_t lock; /* held during a simulation, so that other readers wait for its result */
	struct shared_forecast *last;
	int64_t recent_until_msec; /* monotonic; 0 if LAST was cheap to make */
	struct cpu_share share;
};

enum forecast_kind { FORECAST_EXPECTED, FORECAST_LIKELY, FORECAST_EARLY, FORECAST_KINDS };

struct forecast_request {
	uint64_t pos;
	uint32_t days;
	uint32_t job;	     /* the only one that matters; 0: all */
	bool is_past;	     /* no other position will do */
	bool accepts_recent; /* a costly forecast of the last seconds will do */
			     /* Sets RET and what that has cost, or returns an error. */
	int (*simulate)(const struct forecast_request *request, struct sch_forecast **ret,
			int64_t *ret_steps);
};

/* 0 with *RET for forecast_release, or the error of the simulation. */
int forecast_get(struct forecast_slot *slot, const struct forecast_request *request,
		 struct shared_forecast **ret);
void forecast_release(struct shared_forecast *shared); /* accepts NULL */
void forecast_forget(struct forecast_slot *slot);

#endif
