/* sched/explain/run_times.c: see run_times.h. */
#include "sched/explain/run_times.h"

#include <stdlib.h>

#include "proto/base/alloc.h"
#include "proto/base/min_max.h"

enum { RUNS_KEPT = 256, RUNS_COMPARED = 20, RUNS_MIN = 5 };
enum owner { USER, ACCOUNT, CLUSTER, OWNERS };

/* The newest first. */
struct runs {
	size_t count;
	struct run {
		int64_t run_sec, limit_sec;
		uint32_t cpus;
	} run[RUNS_KEPT];
};

struct sch_run_times {
	struct mu_arena arena;
	struct mu_map by_name[OWNERS];
};

struct sch_run_times *sch_run_times_new(void)
{
	return mu_calloc(1, sizeof(struct sch_run_times));
}

void sch_run_times_free(struct sch_run_times *times)
{
	if (!times)
		return;
	for (int owner = 0; owner < OWNERS; owner++)
		mu_map_clear(&times->by_name[owner]);
	mu_arena_free(&times->arena);
	free(times);
}

void sch_run_times_add(struct sch_run_times *times, const struct sch_past_run *run)
{
	const struct mu_view names[OWNERS] = {run->user, run->account, {(const uint8_t *)"*", 1}};

	for (int owner = 0; owner < OWNERS; owner++) {
		struct mu_view name = names[owner];

		if (!name.len)
			continue;
		struct runs *runs = mu_map_get(&times->by_name[owner], name.data, name.len);

		if (!runs) {
			runs = mu_arena_alloc(&times->arena, sizeof *runs);
			mu_map_put(&times->by_name[owner], name.data, name.len, runs);
		}
		if (runs->count < RUNS_KEPT)
			runs->run[runs->count++] = (struct run){run->run_sec, run->limit_sec, run->cpus};
	}
}

/* NULL if they are too few. */
static const struct runs *runs_of(const struct sch_run_times *times, const struct sch_job *job,
				  enum owner owner)
{
	const char *names[OWNERS] = {sch__text(job->who->user), sch__text(job->account), "*"};
	const struct runs *runs = names[owner] ? mu_map_get_str(&times->by_name[owner], names[owner]) : NULL;

	return runs && runs->count >= RUNS_MIN ? runs : NULL;
}

const char *sch__run_time_basis(const struct sch_run_times *times, const struct sch_job *job)
{
	static const char *const words[OWNERS] = {"user", "account", "cluster"};

	for (enum owner owner = USER; times && owner < OWNERS; owner++)
		if (runs_of(times, job, owner))
			return words[owner];
	return "limit";
}

/* Of the newest RUNS that outlasted RAN_SEC; 0 if there is none. Where both have a limit, the share of it counts. */
static int64_t percentile_of(const struct runs *runs, const struct sch_job *job, bool only_alike,
			     int64_t ran_sec, uint32_t percentile)
{
	int64_t sorted[RUNS_COMPARED];
	size_t count = 0;

	for (const struct run *run = runs->run; run < runs->run + runs->count && count < RUNS_COMPARED;
	     run++) {
		bool is_alike = run->limit_sec == job->time_limit_sec && run->cpus == job->cpus_total;
		int64_t sec = run->run_sec;

		if (run->limit_sec > 0 && job->time_limit_sec > 0 && job->time_limit_sec < INT32_MAX)
			sec = MU_MIN(sec, run->limit_sec) * job->time_limit_sec / run->limit_sec;
		if (sec <= ran_sec || (only_alike && !is_alike))
			continue;
		size_t at = count++;

		for (; at && sorted[at - 1] > sec; at--)
			sorted[at] = sorted[at - 1];
		sorted[at] = sec;
	}
	return count ? sorted[count * percentile / 100] : 0;
}

int64_t sch__likely_run_sec(const struct sch_run_times *times, const struct sch_job *job, int64_t ran_sec,
			    uint32_t percentile)
{
	int64_t sec = 0;

	for (enum owner owner = USER; owner < OWNERS && !sec; owner++) {
		const struct runs *runs = runs_of(times, job, owner);

		if (runs)
			sec = percentile_of(runs, job, true, ran_sec, percentile);
		if (runs && !sec)
			sec = percentile_of(runs, job, false, ran_sec, percentile);
	}
	if (job->time_limit_sec >= 0)
		return sec ? MU_MIN(sec, job->time_limit_sec) : job->time_limit_sec;
	if (sec)
		return sec;
	/* It has outlasted all known jobs, and is taken to be at a random point of its run. */
	return runs_of(times, job, CLUSTER) ? ran_sec * 100 / (100 - percentile) + 1 : -1;
}
