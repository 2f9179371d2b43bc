/* sched/explain/cause_trial.c: see cause_trial.h. */
#include "sched/explain/cause_trial.h"

#include "sched/explain/trial.h"
#include "sched/select/filter.h"

enum { NO_START = 0, TOO_MUCH_WORK = -1 };

/* What a trial does without. */
struct causes {
	struct mu_bits outage;
	struct mu_map reservations, jobs, later_jobs;
	bool dependency, begin_time;
};

static void causes_done(struct causes *c)
{
	mu_bits_free(&c->outage);
	mu_map_clear(&c->reservations);
	mu_map_clear(&c->jobs);
	mu_map_clear(&c->later_jobs);
}

static void add_jobs(const struct sch_obstacles *o, Mu__WaitJob *const *jobs, size_t count, struct causes *c)
{
	for (size_t i = 0; i < count; i++)
		mu_map_put_u64(&c->jobs, jobs[i]->job, sch__job(o->st, jobs[i]->job));
}

/* False if ROW has more jobs than it names. What only a change of the configuration removes stays. */
static bool add_cause(const struct sch_obstacles *o, const Mu__Obstacle *row, struct causes *c)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};

	switch (row->kind) {
	case OBSTACLE(DEPENDENCY):
		c->dependency = true;
		return true;
	case OBSTACLE(BEGIN_TIME):
		c->begin_time = true;
		return true;
	case OBSTACLE(NODES_DOWN):
		(void)sch__name_bits(o->st, row->node_list, o->arena, &nodes, &(struct mu_err){0});
		mu_bits_or(&c->outage, &nodes);
		return true;
	case OBSTACLE(RESERVATION):
		mu_map_put_str(&c->reservations, row->name, row->name);
		return true;
	default:
		add_jobs(o, row->job, row->n_job, c);
		add_jobs(o, row->queued, row->n_queued, c);
		return row->n_job == row->job_count && row->n_queued < SCH_DESCRIBE_JOBS_MAX;
	}
}

/* Adds the obstacles in the partition of EXCEPT but that one, or all if it is NULL. False if a list is incomplete. */
static bool add_other_causes(const struct sch_obstacles *o, const Mu__Obstacle *except, struct causes *c)
{
	const Mu__WaitRow *wait = o->wait;

	for (size_t i = 0; i < wait->n_obstacle; i++) {
		const Mu__Obstacle *row = wait->obstacle[i];
		bool is_elsewhere = except && row->partition && !sch__same(row->partition, except->partition);

		if (row != except && !is_elsewhere && !add_cause(o, row, c))
			return false;
	}
	sch__later_jobs(o, &c->later_jobs);
	return true;
}

/* When the job starts without C, if that is before BEFORE_USEC or that is NO_START. */
static int64_t start_without(const struct sch_obstacles *o, const struct causes *c, int64_t before_usec)
{
	struct sch_trial_removal removal = {.outage = &c->outage,
					    .reservations = &c->reservations,
					    .pending_jobs = &c->later_jobs,
					    .running_jobs = &c->jobs,
					    .dependency = c->dependency,
					    .begin_time = c->begin_time};

	if (before_usec && before_usec <= o->st->cluster->now_usec)
		return NO_START;
	MU_CLEANUP(sch__trial_done)
	struct sch_trial trial =
	    sch__trial_without(o->st, sch__job_task(o->job, o->question->task), &removal,
			       before_usec ? before_usec - 1 : 0, o->trial_steps, o->arena);

	if (!trial.is_known) {
		if (o->run->order) /* Otherwise it needs what is named, whatever a trial shows. */
			SCH_SET(o->wait, search_cut, true);
		return TOO_MUCH_WORK;
	}
	return trial.run->order ? trial.run->plan.start_usec : NO_START;
}

/* ---- jobs that the obstacles hide ---- */

/* Puts back each of COUNT JOBS beside which the job still starts sooner, the last first. Whole ranges are tried before their
 * halves. False if that is too much work. */
static bool put_back_harmless(const struct sch_obstacles *o, struct sch_job **jobs, size_t count,
			      struct causes *c)
{
	for (size_t i = 0; i < count; i++)
		mu_map_del_u64(&c->jobs, jobs[i]->id);
	int64_t usec = start_without(o, c, o->run->plan.start_usec);

	if (usec != NO_START)
		return usec != TOO_MUCH_WORK;
	for (size_t i = 0; i < count; i++)
		mu_map_put_u64(&c->jobs, jobs[i]->id, jobs[i]);
	return count < 2 || (put_back_harmless(o, jobs + count / 2, count - count / 2, c) &&
			     put_back_harmless(o, jobs, count / 2, c));
}

static bool is_unnamed(const void *arg, const struct sch_job *other, const struct sch_forecast_run *run)
{
	return !mu_map_get_u64(&((const struct causes *)arg)->jobs, other->id);
}

/* Appends to RET the jobs outside C that could take the room which C leaves: the pending ones that start first, and the
 * running ones of the job's account, which would move into its quota. */
static void list_candidates(const struct sch_obstacles *o, const struct causes *c, struct mu_buf *ret)
{
	MU_CLEANUP(mu_map_clear) struct mu_map in_order = {0};
	const uint8_t *key = NULL;
	size_t len = 0;
	uint64_t id = 0;

	(void)sch__sort_rivals(o, is_unnamed, c, &in_order);
	for (struct sch_job *job; (job = mu_map_seek(&in_order, key, len, key != NULL, &key, &len));)
		mu_buf_add(ret, (const void *)&job, sizeof(void *));
	if (!o->st->accounts.quotas)
		return;
	for (struct sch_job *job; (job = mu_map_next_u64(&o->st->living, id + 1, &id));)
		if (job->account == o->job->account && is_unnamed(c, job, NULL))
			mu_buf_add(ret, (const void *)&job, sizeof(void *));
}

/* True if it has added an obstacle. */
static bool add_hidden_jobs(struct sch_obstacles *o)
{
	MU_CLEANUP(causes_done) struct causes c = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf candidates = {0};
	struct sch_job_list list = {0};

	if (!add_other_causes(o, NULL, &c) || start_without(o, &c, o->run->plan.start_usec) != NO_START)
		return false;
	list_candidates(o, &c, &candidates);
	struct sch_job **jobs = (struct sch_job **)candidates.data;
	size_t count = candidates.len / sizeof(void *);

	for (size_t i = 0; i < count; i++)
		mu_map_put_u64(&c.jobs, jobs[i]->id, jobs[i]);
	if (!count || start_without(o, &c, o->run->plan.start_usec) <= NO_START ||
	    !put_back_harmless(o, jobs, count, &c))
		return false;
	for (size_t i = 0; i < count; i++) {
		if (!mu_map_get_u64(&c.jobs, jobs[i]->id))
			continue;
		sch__job_list_append(&list, jobs[i], o->arena);
		if (jobs[i]->state != JOB_PENDING && list.named == list.count)
			list.job[list.named - 1] = sch__describe_holder(o->st, jobs[i], NULL, o->arena);
	}
	sch__obstacle_set_jobs(sch__obstacle_add(o, OBSTACLE(OTHER), REASON_None, false), list);
	return true;
}

/* ---- outages and reservations ---- */

/* False also if the trials cannot tell. */
static bool is_harmless(const struct sch_obstacles *o, const Mu__Obstacle *row)
{
	MU_CLEANUP(causes_done) struct causes alone = {0};
	MU_CLEANUP(causes_done) struct causes others = {0};
	int64_t start_usec = o->run->order ? o->run->plan.start_usec : NO_START;

	(void)add_cause(o, row, &alone);
	if (start_without(o, &alone, start_usec) != NO_START || !add_other_causes(o, row, &others))
		return false;
	int64_t beside_usec = start_without(o, &others, start_usec);

	(void)add_cause(o, row, &others);
	return beside_usec > NO_START && start_without(o, &others, beside_usec) == NO_START;
}

/* True if it has dropped any. */
static bool drop_harmless(struct sch_obstacles *o)
{
	Mu__WaitRow *wait = o->wait;
	size_t before = wait->n_obstacle;

	for (size_t i = wait->n_obstacle; i-- > 0 && wait->n_obstacle > 1;) {
		const Mu__Obstacle *row = wait->obstacle[i];
		bool is_withheld = row->kind == OBSTACLE(NODES_DOWN) || row->kind == OBSTACLE(RESERVATION);

		if (!is_withheld || row->never || !is_harmless(o, row))
			continue;
		wait->n_obstacle--;
		memmove((void *)&wait->obstacle[i], (void *)&wait->obstacle[i + 1],
			(wait->n_obstacle - i) * sizeof(void *));
	}
	return wait->n_obstacle < before;
}

void sch__try_causes(struct sch_obstacles *o)
{
	const struct sch_forecast_run *run = o->run;

	if (!run->was_pending || run->is_rough || !o->job->priority || o->wait->never)
		return;
	bool starts_later = run->order && run->plan.start_usec > o->st->cluster->now_usec;

	for (;;) {
		bool has_hidden_jobs = starts_later && add_hidden_jobs(o);

		if (!drop_harmless(o) || !has_hidden_jobs || o->wait->n_obstacle == 1)
			return;
		/* What was dropped may keep those jobs away. They are the last obstacle, and are sought again. */
		o->wait->n_obstacle--;
	}
}
