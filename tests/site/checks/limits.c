/* A start exceeds no GrpJobs, no GrpTRES of CPUs or GPUs, no MaxJobsPerUser and no limit on the running tasks of an
 * array. The sums are taken from the rows of the jobs. It is meant for sites whose limits do not change. */
#include <string.h>

#include "proto/value/states.h"
#include "sched/state/account.h"
#include "tests/site/checks/check.h"

struct use {
	int64_t jobs, cpus, gpus;
};

static struct use use_of(const Mu__JobRow *job)
{
	struct use use = {.jobs = 1, .cpus = job->cpus_total};

	for (size_t n = 0; n < job->n_alloc; n++)
		for (size_t g = 0; g < job->alloc[n]->n_gres; g++)
			if (strcmp(job->alloc[n]->gres[g]->name, "gpu") == 0)
				use.gpus += (int64_t)job->alloc[n]->gres[g]->count;
	return use;
}

static bool is_below(const struct sch_assoc *assoc, const struct sch_assoc *top)
{
	while (assoc && assoc != top)
		assoc = assoc->parent;
	return assoc != NULL;
}

static const Mu__JobRow *next_running(struct story *s, uint64_t *id)
{
	for (const struct sch_job *job; (job = sch__job_from(s->h.st, *id + 1, id));)
		if (job->state == JOB_RUNNING)
			return sch_job(s->h.st, job->id);
	return NULL;
}

/* LIMIT is -1 if there is none. */
static void check_amount(struct story *s, const Mu__JobRow *started, const char *what, int64_t used,
			 int64_t limit)
{
	if (limit >= 0 && used > limit)
		check_fail(s, "a start exceeds %s: job %u makes it %lld of %lld", what, started->id,
			   (long long)used, (long long)limit);
	check_count(s, "starts-at-a-limit", used == limit);
}

/* LIMITS may be NULL. */
static int64_t group_limit(const Mu__Limits *limits, const char *tres)
{
	for (size_t i = 0; limits && i < limits->n_grp_tres; i++)
		if (strcmp(limits->grp_tres[i]->name, tres) == 0)
			return limits->grp_tres[i]->count;
	return -1;
}

/* A limit of the job's QOS takes the place of the same one of its associations. */
static bool qos_limits_gpus(const struct story *s, const Mu__JobRow *job)
{
	const struct sch_qos *qos = sch__qos(s->h.st, job->qos);

	return qos && group_limit(qos->row->limits, "gres/gpu") >= 0;
}

static void check_association(struct story *s, const Mu__JobRow *started, const struct sch_assoc *assoc)
{
	const Mu__Limits *limits = assoc->row->limits;
	struct use sum = {0};
	uint64_t id = 0;

	if (!limits)
		return;
	for (const Mu__JobRow *job; (job = next_running(s, &id));) {
		if (!is_below(sch__assoc(s->h.st, job->assoc), assoc))
			continue;
		struct use use = use_of(job);

		if (job->start_pos == started->start_pos &&
		    qos_limits_gpus(s, job)) /* It may have come second. */
			use.gpus = 0;
		sum = (struct use){sum.jobs + 1, sum.cpus + use.cpus, sum.gpus + use.gpus};
	}
	check_amount(s, started, "GrpJobs", sum.jobs, limits->has_grp_jobs ? limits->grp_jobs : -1);
	check_amount(s, started, "GrpTRES of CPUs", sum.cpus, group_limit(limits, "cpu"));
	if (use_of(started).gpus && !qos_limits_gpus(s, started))
		check_amount(s, started, "GrpTRES of GPUs", sum.gpus, group_limit(limits, "gres/gpu"));
}

static void check_start(struct story *s, const Mu__JobRow *started)
{
	const struct sch_qos *qos = sch__qos(s->h.st, started->qos);
	const Mu__Limits *of_qos = qos ? qos->row->limits : NULL;
	int64_t of_user = 0, of_array = 0;
	uint64_t id = 0;

	if (!s->h.st->accounts.policy.limits)
		return;
	for (const struct sch_assoc *a = sch__assoc(s->h.st, started->assoc); a; a = a->parent)
		check_association(s, started, a);
	for (const Mu__JobRow *job; (job = next_running(s, &id));) {
		of_user += job->uid == started->uid && sch__same(job->qos, started->qos);
		of_array += job->array_job == started->array_job;
	}
	if (of_qos && of_qos->has_max_jobs_user)
		check_amount(s, started, "MaxJobsPerUser", of_user, of_qos->max_jobs_user);
	if (started->array_throttle)
		check_amount(s, started, "the limit of its array", of_array, started->array_throttle);
}

static void after(struct story *s, void *self, const struct check_entry *entry)
{
	uint64_t id = 0;

	if (entry->event->kind_case != MU__EVENT__KIND_DECIDED || !entry->event->decided->n_start)
		return;
	for (const Mu__JobRow *job; (job = next_running(s, &id));)
		if (job->start_pos == sch_pos(s->h.st))
			check_start(s, job);
}

const struct check limits_check = {.after = after, .only_by_name = true};
