/* sched/sim/whatif_work.c: see whatif_work.h. */
#include "sched/sim/whatif_work.h"

#include "proto/base/min_max.h"
#include "proto/base/seed.h"

struct whatif_progress whatif__progress_after(const struct whatif_attempt *run)
{
	if (run->run_usec)
		return (struct whatif_progress){.stage = run->from.stage + 1};
	return (struct whatif_progress){run->from.stage, run->from.saved_usec + run->checkpoint_usec};
}

void whatif__take_recorded_progress(struct whatif_tale *t, const struct whatif_attempt *next)
{
	struct whatif_progress recorded = {0};

	if (next)
		recorded = next->from;
	for (const struct whatif_attempt *run = t->attempt; run && !next; run = run->next)
		recorded = whatif__progress_after(run);
	if (recorded.stage != t->progress.stage || recorded.saved_usec > t->progress.saved_usec)
		t->progress = recorded;
}

struct whatif_attempt *whatif__last_of_stage(const struct whatif_tale *t)
{
	for (struct whatif_attempt *run = t->attempt; run; run = run->next)
		if (run->run_usec && run->from.stage == t->progress.stage)
			return run;
	return NULL;
}

int64_t sch_whatif_perturb(uint64_t seed, const struct sch_whatif_job *job, int64_t usec)
{
	enum { PARTS = 100000, SPREAD = PARTS / 100 * SCH_WHATIF_PERTURB_PERCENT };
	struct mu_seed random;

	if (!seed)
		return usec;
	uint64_t family = job->array ? job->array : job->id;

	mu_seed_init(&random, seed);
	mu_seed_init(&random, mu_seed_next(&random) ^ (family << 32 | job->task));
	int64_t change = (int64_t)mu_seed_below(&random, 2 * SPREAD + 1) - SPREAD;

	return usec + usec / PARTS * change + usec % PARTS * change / PARTS;
}

int64_t whatif__extra_usec(const struct whatif_tale *t, const struct whatif_attempt *last, int64_t limit_usec,
			   uint64_t seed)
{
	if (last->timed_out) /* Its work is unknown, and it takes all the time that it gets. */
		return 0;
	int64_t work_usec = last->from.saved_usec + last->run_usec;
	int64_t length_usec = work_usec - t->progress.saved_usec;
	int64_t change_usec = sch_whatif_perturb(seed, &t->job, work_usec) - work_usec;

	if (limit_usec) {
		/* The limit bounds the perturbation both ways, so that runs are not shorter on average. */
		int64_t room_usec = MU_MAX(limit_usec - length_usec, 0);

		change_usec = MU_MAX(MU_MIN(change_usec, room_usec), -room_usec);
		length_usec = MU_MIN(length_usec, MU_MAX(limit_usec, last->run_usec));
	}
	return length_usec + change_usec - last->run_usec;
}
