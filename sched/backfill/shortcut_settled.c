/* sched/backfill/shortcut_settled.c: see shortcut_settled.h. */
#include "sched/backfill/shortcut_settled.h"

#include "proto/base/min_max.h"
#include "sched/backfill/idle_trial.h"
#include "sched/backfill/memo.h"
#include "sched/backfill/plan_bounds.h"
#include "sched/backfill/quota_first.h"
#include "sched/backfill/shortcut_totals.h"
#include "sched/gres/gpu_shares.h"
#include "sched/state/plan.h"
#include "sched/state/precedence.h"

/* With more new jobs than this, a cycle is an ordinary one. */
enum { NEW_JOBS_MAX = 1024, STOP_KEY = 12 };

static bool window_has_moved(const struct sch_state *st)
{
	int64_t resolution = MU_MAX(st->config.bf_resolution_usec, SCH_USEC);

	return st->cluster->now_usec / resolution != st->cluster->examined_usec / resolution;
}

static bool only_jobs_have_come(const struct sch_state *st)
{
	const Mu__ClusterRow *cluster = st->cluster;
	size_t unsettled = 0;

	if (!st->config.backfill || cluster->cursor || !cluster->examined_pos ||
	    cluster->change_pos > cluster->examined_pos || window_has_moved(st))
		return false;
	for (uint32_t i = 0; i < st->part_count; i++)
		unsettled += st->part[i]->unsettled.count;
	/* A plan on shared GPUs can be good when it is made, and have to move in the next cycle. */
	return unsettled <= NEW_JOBS_MAX && !sch__has_shared_gpus(st);
}

static void make_stop_key(const struct sch_cycle *c, const struct sch_queue *q, uint64_t place, uint8_t *ret)
{
	mu_put_be32(ret, (uint32_t)(q - c->queue));
	mu_put_be64(ret + 4, place);
}

/* Makes the walk through Q stop at JOB. False if it did so already. */
static bool add_stop(struct sch_cycle *c, const struct sch_queue *q, struct sch_job *job)
{
	uint8_t key[STOP_KEY];

	make_stop_key(c, q, sch__queue_key_in(c->st, job, q->part), key);
	return !mu_map_put(&c->memo->stops, key, sizeof key, job);
}

static void add_new_job(struct sch_cycle *c, struct sch_job *job, struct sch_new_jobs *found)
{
	for (uint32_t i = 0; i < job->shape->part_count; i++) {
		const struct sch_part *part = sch__part(c->st, job->shape->part[i]->text);
		struct sch_queue *q = part ? sch__queue_of(c, part) : NULL;

		if (!q || !add_stop(c, q, job))
			continue;
		q->new_jobs++;
		if (sch__queue_is_open(q))
			found->left++;
	}
	if (c->ledger && (c->ledger->has_shares || sch__may_go_first(c, job)))
		found->may_change_quotas = true;
}

static bool plans_depend_on_age(const struct sch_state *st)
{
	return sch__min_age_usec(st) || st->accounts.policy.responsive;
}

struct sch_new_jobs sch__find_new_jobs(struct sch_cycle *c)
{
	const struct sch_state *st = c->st;
	struct sch_new_jobs found = {.retries =
					 plans_depend_on_age(st) || st->accounts.policy.limits || c->ledger};
	struct mu_map_walk walk;
	uint64_t key = 0;

	if (sch__is_idle_trial(c)) /* The last trial is not in the state. */
		return found;
	c->settled = sch__takes_shortcuts(st) && !c->decision.bytes && only_jobs_have_come(st);
	if (!c->settled)
		return found;
	for (uint32_t i = 0; i < c->queue_count; i++) {
		mu_map_walk_from_u64(&walk, &c->queue[i].part->unsettled, 0);
		for (struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &key));)
			if (job->reason == REASON_None)
				add_new_job(c, job, &found);
	}
	mu_map_walk_from_u64(&walk, &st->plans, 0);
	for (struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &key));) {
		const struct sch_part *part = job->queued ? sch__plan_part(st, job) : NULL;

		if (part && part->queue.count > SCH_FULL_VISITS)
			add_stop(c, sch__queue_of(c, part), job);
	}
	return found;
}

static bool lacks_plan(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job)
{
	struct sch_plan_summary plans = sch__cycle_plans(c, job);

	if (plans.count && (plans.part != q->part || plans.count >= sch__plans_wanted(c, job)))
		return false;
	return sch__plans_in(c, q, job) && sch__may_add_plan(c, q, job, NULL);
}

/* Whether a job that the last cycle left without a plan may get one. It may have waited long enough. Or it had free nodes
 * and waited for a limit or quota, and a plan behind it has since taken those nodes. */
static bool may_gain_plan(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job)
{
	return lacks_plan(c, q, job) && (plans_depend_on_age(c->st) || sch__may_have_free_nodes(c, q, job));
}

bool sch__is_unchanged(struct sch_cycle *c, struct sch_new_jobs *new_jobs, struct sch_queue *q,
		       const struct sch_job *job)
{
	/* A row has the reason of one partition only. */
	if (job->reason != REASON_None)
		return c->settled && job->shape->part_count == 1 &&
		       !(new_jobs->retries && may_gain_plan(c, q, job));
	if (new_jobs->left)
		new_jobs->left--;
	return false;
}

void sch__skip_unchanged(struct sch_cycle *c, struct sch_queue *q)
{
	uint8_t key[STOP_KEY];
	const uint8_t *next = NULL;
	size_t len = 0;

	make_stop_key(c, q, q->head_key, key);
	q->head = NULL;
	if (mu_map_seek(&c->memo->stops, key, sizeof key, 1, &next, &len) &&
	    mu_get_be32(next) == mu_get_be32(key))
		sch__queue_seek(q, mu_get_be64(next + 4));
}
