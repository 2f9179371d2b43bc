/* sched/explain/rivals.c: see rivals.h. */
#include "sched/explain/rivals.h"

#include "sched/explain/order.h"
#include "sched/explain/trial.h"
#include "sched/select/filter.h"
#include "sched/state/het_lookup.h"
#include "sched/state/plan.h"
#include "sched/state/precedence.h"
#include "sched/state/queue.h"

struct search {
	struct sch_obstacles *o;
	const struct mu_bits *nodes;
	struct mu_map removed;		   /* the candidates that have not proved harmless, by ID */
	struct mu_map proven;		   /* of those */
	struct mu_map holders, later_jobs; /* that every trial does without */
};

static void search_done(struct search *s)
{
	mu_map_clear(&s->removed);
	mu_map_clear(&s->proven);
	mu_map_clear(&s->holders);
	mu_map_clear(&s->later_jobs);
}

static Mu__QueueOrder *order_against(const struct sch_obstacles *o, const struct sch_job *other)
{
	struct sch_job first = *sch__het_leader(o->st, other);
	struct sch_job own = *sch__het_leader(o->st, o->job);

	if (!first.queued)
		first.queue_key = sch__queue_key(o->st, &first);
	if (!own.queued)
		own.queue_key = sch__queue_key(o->st, &own);
	Mu__QueueOrder *order =
	    sch__describe_order(o->cycle, (struct sch_contender){&first, sch__plan_part(o->st, &first)},
				(struct sch_contender){&own, o->part}, o->arena);

	order->first = other->id;
	if (order->factor == MU__ORDER_FACTOR__ORDER_EARLIER_PLAN) /* It is behind now. */
		order->factor =
		    o->cycle->ledger && sch__forecast_run(o->question->forecast, other, NULL)->is_within_quota
			? MU__ORDER_FACTOR__ORDER_LATER_QUOTA
			: MU__ORDER_FACTOR__ORDER_FITS_SOONER;
	return order;
}

static bool is_queued_for_nodes(const void *arg, const struct sch_job *other,
				const struct sch_forecast_run *run)
{
	const struct search *s = arg;

	return (sch__is_about_nodes(other->reason) || other->plan_start_usec) &&
	       mu_bits_intersects(&sch__plan_part(s->o->st, other)->nodes, s->nodes);
}

/* A job that has ended by the time when this one becomes eligible may be one that it depends on. */
static bool takes_nodes(const void *arg, const struct sch_job *other, const struct sch_forecast_run *run)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	const struct search *s = arg;
	const struct sch_obstacles *o = s->o;

	(void)sch__name_bits(o->st, run->plan.nodes, o->cycle->arena, &nodes, &(struct mu_err){0});
	return mu_bits_intersects(&nodes, s->nodes) &&
	       !(run->end_usec && run->end_usec <= o->run->eligible_usec);
}

/* Without backfill, a job that is ahead in the queue blocks it even if that one starts later. */
static void find_candidates(const struct search *s, struct mu_map *ret)
{
	struct sch_obstacles now = *s->o;

	now.run = sch__forecast_run(NULL, now.job, NULL);
	if (s->o->run->order)
		(void)sch__sort_rivals(s->o, takes_nodes, s, ret);
	if (!s->o->run->order || !s->o->st->config.backfill)
		(void)sch__sort_rivals(&now, is_queued_for_nodes, s, ret);
}

static void add_all(struct mu_map *to, const struct mu_map *jobs)
{
	const uint8_t *key = NULL;
	size_t len = 0;

	for (struct sch_job *job; (job = mu_map_seek(jobs, key, len, key != NULL, &key, &len));)
		mu_map_put_u64(to, job->id, job);
}

/* When the job starts without the removed jobs; 0 if not by UNTIL_USEC, and -1 if that is too much work. */
static int64_t start_without(const struct search *s, int64_t until_usec)
{
	MU_CLEANUP(mu_map_clear) struct mu_map held = {0};
	const struct sch_obstacles *o = s->o;

	add_all(&held, &s->removed);
	add_all(&held, &s->later_jobs);
	struct sch_trial_removal removal = {.pending_jobs = &held, .running_jobs = &s->holders};
	MU_CLEANUP(sch__trial_done)
	struct sch_trial trial = sch__trial_without(o->st, sch__job_task(o->job, o->question->task), &removal,
						    until_usec, o->trial_steps, o->arena);

	if (!trial.is_known)
		return -1;
	return trial.run->order ? trial.run->plan.start_usec : 0;
}

/* Puts back each candidate beside which the job still starts by START_USEC, until as many are proven as can be named. False
 * if the steps run out. */
static bool put_back_harmless(struct search *s, const struct mu_map *in_order, int64_t start_usec)
{
	const uint8_t *key = NULL;
	size_t len = 0;

	for (struct sch_job *other; s->proven.count < SCH_DESCRIBE_JOBS_MAX &&
				    (other = mu_map_seek(in_order, key, len, key != NULL, &key, &len));) {
		mu_map_del_u64(&s->removed, other->id);
		int64_t usec = s->removed.count ? start_without(s, start_usec) : 0;

		if (usec <= 0)
			mu_map_put_u64(&s->removed, other->id, other);
		if (usec < 0)
			return false;
		if (!usec)
			mu_map_put_u64(&s->proven, other->id, other);
	}
	return true;
}

/* Leaves in the removed jobs those without which the job starts before START_USEC, or at all if that is 0. False if the
 * trials are too much work. */
static bool try_against(struct search *s, const struct mu_map *in_order, int64_t start_usec)
{
	bool starts_now = start_usec && start_usec <= s->o->st->cluster->now_usec;
	int64_t until_usec = start_usec ? start_usec - 1 : 0;

	add_all(&s->removed, in_order);
	int64_t usec = starts_now ? 0 : start_without(s, until_usec);

	if (!usec)
		mu_map_clear(&s->removed);
	return usec > 0 ? put_back_harmless(s, in_order, usec) : !usec;
}

/* From now on, trials do without HOLDERS, which may be NULL, and without the jobs that were to start later. */
static void remove_masking_jobs(struct search *s, const Mu__Obstacle *holders)
{
	const struct sch_obstacles *o = s->o;

	for (size_t i = 0; holders && i < holders->n_job; i++)
		mu_map_put_u64(&s->holders, holders->job[i]->job, sch__job(o->st, holders->job[i]->job));
	sch__later_jobs(o, &s->later_jobs);
}

/* Leaves in the removed jobs those that delay the job. False if the trials are too much work. */
static bool try_candidates(struct search *s, const struct mu_map *in_order, const Mu__Obstacle *holders)
{
	const struct sch_forecast_run *run = s->o->run;
	int64_t start_usec = run->order ? run->plan.start_usec : 0;

	if (run->is_rough || !try_against(s, in_order, start_usec))
		return false;
	bool is_explained = s->removed.count || (holders && holders->until_usec >= start_usec);

	if (is_explained || !run->order || !sch__is_about_nodes(run->last_reason))
		return true;
	remove_masking_jobs(s, holders);
	int64_t usec = start_without(s, start_usec);

	if (usec < 0) {
		add_all(&s->removed, in_order);
		return false;
	}
	return try_against(s, in_order, usec ? usec : start_usec);
}

static void describe_rivals(struct sch_obstacles *o, struct sch_job_list list)
{
	Mu__Obstacle *row = sch__obstacle_add(o, OBSTACLE(PRIORITY), REASON_Priority, false);

	sch__obstacle_set_jobs(row, list);
	SCH_SET(row, may_have_more, o->question->jobs_left_out > 0);
	for (size_t i = list.named; i-- > 0;) {
		const struct sch_job *other = sch__job(o->st, list.job[i]->job);

		row->order = order_against(o, other);
		if (row->order->factor == MU__ORDER_FACTOR__ORDER_FITS_SOONER && other->plan_start_usec &&
		    other->plan_start_usec < o->job->plan_start_usec)
			row->order->factor = MU__ORDER_FACTOR__ORDER_EARLIER_PLAN;
		list.job[i]->has_factor = true;
		list.job[i]->factor = row->order->factor;
		SCH_SET(list.job[i], higher_tier, row->order->factor == MU__ORDER_FACTOR__ORDER_TIER);
	}
}

/* Without a trial, only a job that is ahead in the queue counts. */
static bool is_named(const struct search *s, const struct sch_job *other)
{
	if (!mu_map_get_u64(&s->removed, other->id))
		return false;
	return !s->o->run->order || mu_map_get_u64(&s->proven, other->id) ||
	       order_against(s->o, other)->factor != MU__ORDER_FACTOR__ORDER_FITS_SOONER;
}

void sch__add_rivals(struct sch_obstacles *o, const struct mu_bits *nodes, const Mu__Obstacle *holders)
{
	MU_CLEANUP(search_done) struct search s = {.o = o, .nodes = nodes};
	MU_CLEANUP(mu_map_clear) struct mu_map in_order = {0};
	struct sch_job_list list = {0};
	const uint8_t *key = NULL;
	size_t len = 0;

	find_candidates(&s, &in_order);
	add_all(&s.removed, &in_order);
	/* An answer without a forecast says only who is ahead in the queue. */
	bool is_cut = in_order.count && o->run->was_pending && !try_candidates(&s, &in_order, holders);

	for (struct sch_job *other; (other = mu_map_seek(&in_order, key, len, key != NULL, &key, &len));)
		if (is_named(&s, other))
			sch__job_list_append(&list, other, o->arena);
	if (!list.count)
		return;
	describe_rivals(o, list);
	if (is_cut)
		SCH_SET(o->wait, search_cut, true);
}
