/* Where all jobs have one priority and keep their time limits, a planned start never moves later, from slice to slice
 * and from cycle to cycle, and the job has started by then. It loses its plan only when the jobs ahead of it have come to
 * hold all that bf_max_job_test allows. Every job must have a time limit. */
#include "proto/value/states.h"
#include "tests/site/checks/check.h"

enum { IDS = 1024 };

struct promises {
	int64_t
	    start_usec[IDS]; /* the planned start that was last seen; of an array, its next task's. 0: none */
	uint32_t tasks[IDS]; /* that were waiting then */
};

static uint32_t tasks_of(const Mu__JobRow *job)
{
	uint32_t count = job->n_array_run ? 0 : 1;

	for (size_t i = 1; i < job->n_array_run; i += 2)
		count += job->array_run[i];
	return count;
}

/* A heterogeneous job has one place in the queue, that of its first component. The first of a partition is always planned. */
static bool is_beyond_bound(const struct story *s, const Mu__JobRow *job)
{
	const Mu__JobRow *first = job->het_job ? sch_job(s->h.st, job->het_job) : job;
	bool is_first_of_partition = true;
	uint32_t ahead = 0;

	for (uint32_t id = 1; id < first->id; id++) {
		const Mu__JobRow *other = sch_job(s->h.st, id);

		if (!other || other->state != JOB_PENDING || !other->plan_start_usec || other->het_offset)
			continue;
		ahead += tasks_of(other);
		is_first_of_partition =
		    is_first_of_partition && !sch__same(other->partition, first->partition);
	}
	return !is_first_of_partition && ahead >= s->h.st->config.bf_max_job;
}

static void check_job(struct story *s, struct promises *p, const Mu__JobRow *job)
{
	int64_t *promised_usec = &p->start_usec[job->id];
	bool has_started = job->state != JOB_PENDING || tasks_of(job) < p->tasks[job->id];

	p->tasks[job->id] = tasks_of(job);
	if (*promised_usec && s->h.now_usec > *promised_usec + SCH_USEC)
		check_fail(s, "a job waits beyond its planned start: job %u, by %lld s", job->id,
			   (long long)((s->h.now_usec - *promised_usec) / SCH_USEC));
	if (has_started) {
		check_count(s, "promises-kept", *promised_usec != 0);
		*promised_usec = 0;
	}
	if (job->state != JOB_PENDING)
		return;
	if (*promised_usec && !job->plan_start_usec && !is_beyond_bound(s, job))
		check_fail(s, "a job has lost its planned start: job %u", job->id);
	if (*promised_usec && job->plan_start_usec > *promised_usec)
		check_fail(s, "a planned start has moved later: job %u, by %lld s", job->id,
			   (long long)((job->plan_start_usec - *promised_usec) / SCH_USEC));
	*promised_usec = job->plan_start_usec;
}

static void after(struct story *s, void *self, const struct check_entry *entry)
{
	uint64_t id = 0;

	if (entry->event->kind_case != MU__EVENT__KIND_DECIDED)
		return;
	while (sch__job_from(s->h.st, id + 1, &id) && id < IDS)
		check_job(s, self, sch_job(s->h.st, (uint32_t)id));
}

const struct check promises_check = {
    .state_bytes = sizeof(struct promises), .after = after, .only_by_name = true};
