/* sched/state/job_ids.c: see job_ids.h. */
#include "sched/state/job_ids.h"

#include <assert.h>

#include "sched/state/precedence.h"

enum {
	/* Run numbers are not tracked in the first cycle. A job that runs every minute takes 19 years to reach this. */
	FIRST_RUN_BASE = 10000000,
	RUN_BASE_MAX = 250000000 /* the keys of job records have 28 bits for the run */
};

static uint32_t larger(uint32_t a, uint32_t b)
{
	return a > b ? a : b;
}

static uint32_t first_id(const struct sch_state *st)
{
	return larger(sch__conf(st)->first_job_id, 1);
}

static uint32_t last_id(const struct sch_state *st)
{
	uint32_t max = sch__conf(st)->max_job_id;

	return max && max < UINT32_MAX ? max : UINT32_MAX - 1;
}

static bool may_wrap(const struct sch_state *st)
{
	return sch__since(st, SCH_LEVEL_ID_WRAP) && last_id(st) < 1U << SCH_CYCLE_ID_BITS &&
	       st->cluster->next_job_id <= 1U << SCH_CYCLE_ID_BITS &&
	       st->cluster->next_run_base < RUN_BASE_MAX;
}

/* Costs one step of a walk for each ID that is skipped. */
static uint32_t find_from(const struct sch_state *st, uint32_t from, uint32_t count)
{
	struct sch_packed_walk walk;
	uint8_t key[4];

	mu_put_be32(key, from);
	bool more_jobs = sch__packed_seek(&st->jobs, key, sizeof(key), false, &walk) != NULL;

	for (uint32_t id = from; id <= last_id(st); id++) {
		bool is_job = more_jobs && mu_get_be32(walk.key) == id;

		if (is_job)
			more_jobs = sch__packed_next(&walk) != NULL;
		if (is_job || mu_map_get_u64(&st->arrays, id))
			from = id + 1;
		else if (id - from + 1 == count)
			return from;
	}
	return 0;
}

uint32_t sch__job_ids_find(const struct sch_state *st, uint32_t count)
{
	uint32_t id = find_from(st, st->cluster->next_job_id, count);

	return id || !may_wrap(st) ? id : find_from(st, first_id(st), count);
}

int sch__job_ids_check(const struct sch_state *st, uint32_t count, struct mu_err *err)
{
	if (!count || sch__job_ids_find(st, count))
		return 0;
	if (!may_wrap(st))
		return mu_fail(err, MU_ELIMIT, "All job ids up to MaxJobId are used; raise it");
	return mu_fail(
	    err, MU_ELIMIT,
	    "Too few job IDs from %u to %u are free; an ID is reused MinJobAge after its job has ended. "
	    "Try again later, or raise MaxJobId",
	    first_id(st), last_id(st));
}

/* A lower bound: an array's ID may count twice, and jobs outside the range count too. */
static int64_t free_in_range(const struct sch_state *st)
{
	return (int64_t)last_id(st) - first_id(st) + 1 - (int64_t)(st->jobs.count + st->arrays.count);
}

uint32_t sch__job_ids_left(const struct sch_state *st)
{
	uint32_t last = last_id(st), next = st->cluster->next_job_id;

	if (may_wrap(st) && free_in_range(st) > 0)
		return (uint32_t)free_in_range(st);
	if (may_wrap(st) || st->cluster->id_cycle)
		return sch__job_ids_find(st, 1) != 0;
	if (st->accounts.ranked && last > (1U << SCH_RANKED_ID_BITS) - 2)
		last = (1U << SCH_RANKED_ID_BITS) - 2;
	return next > last ? 0 : last - next + 1;
}

static void begin_cycle(struct sch_state *st)
{
	Mu__ClusterRow *c = st->cluster;

	SCH_SET(c, id_cycle, c->id_cycle + 1);
	SCH_SET(c, id_offset, c->id_offset + (c->next_job_id - first_id(st)));
	SCH_SET(c, run_base, larger(c->next_run_base, FIRST_RUN_BASE));
}

uint32_t sch__job_ids_seek(struct sch_state *st, uint32_t count)
{
	uint32_t id = sch__job_ids_find(st, count);

	assert(id);
	if (id < st->cluster->next_job_id)
		begin_cycle(st);
	st->cluster->next_job_id = id;
	return id;
}

/* An array's next task needs an ID, so the last free one matters to the scheduler. */
static void wake_arrays(struct sch_state *st)
{
	if (may_wrap(st) && st->arrays.count && free_in_range(st) <= 1)
		sch__wake(st);
}

void sch__job_id_take(struct sch_state *st, struct sch_job *j)
{
	Mu__ClusterRow *c = st->cluster;

	j->id = sch__job_ids_seek(st, 1);
	c->next_job_id++;
	wake_arrays(st);
	j->run_base = c->run_base;
	j->id_pos = c->id_cycle ? c->entries + 1 : 0;
	if (j->array)
		return; /* It is split off, and keeps its array's place. */
	j->id_cycle = c->id_cycle;
	j->id_offset = c->id_offset;
}

void sch__job_id_release(struct sch_state *st, const struct sch_job *j)
{
	Mu__ClusterRow *c = st->cluster;
	uint32_t resizes = j->run ? j->run->resizes : 0;
	uint32_t above = j->run_base + larger(j->restarts, resizes) + 1;

	wake_arrays(st);
	if (!c->id_cycle)
		return;
	above = larger(above, j->attempt);
	SCH_SET(c, next_run_base, larger(c->next_run_base, above));
	if (j->id >= c->next_job_id)
		SCH_SET(c, run_base, larger(c->run_base, above));
}

uint32_t sch__next_attempt(const struct sch_job *j)
{
	return larger(j->attempt, j->run_base) + 1;
}

bool sch_job_id_is_past(const struct sch_state *st, uint32_t id)
{
	int64_t range = (int64_t)last_id(st) - first_id(st) + 1,
		behind = (int64_t)st->cluster->next_job_id - id;

	if (!may_wrap(st) || id < first_id(st) || id > last_id(st))
		return behind > 0;
	if (behind <= 0 && st->cluster->id_cycle)
		behind += range;
	return behind > 0 && behind <= range / 2;
}
