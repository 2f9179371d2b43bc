/* sched/backfill/unvisited.c: see unvisited.h. */
#include "sched/backfill/unvisited.h"

#include "sched/backfill/memo.h"
#include "sched/backfill/planning.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"

/* Behind a job that has stopped its partition, everyone waits for Priority. */
static bool explain_behind(struct sch_cycle *c, struct sch_queue *q)
{
	struct mu_map_walk walk;
	uint64_t key = q->seen_key;

	mu_map_walk_from_u64(&walk, &q->part->unsettled, key ? key + 1 : 0);
	for (const struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &key)); c->steps++) {
		if (sch__cycle_exhausted(c))
			return false;
		if (sch__all_started(c, job))
			continue;
		sch__cycle_reason(c, q, job, REASON_Priority, NULL);
		/* Without backfill only the first job has a plan, and this one was overtaken. */
		if (!c->st->config.backfill && !job->plan_claim)
			sch__drop_plans(c, q, job);
	}
	return true;
}

/* False if nothing is left that could have given JOB its reason. */
static bool has_own_obstacle(struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job)
{
	if (job->het_count || sch__rare(job)->resv_want || job->reason == REASON_Licenses ||
	    sch__cycle_obstacle(c, job, q->part))
		return true;
	const struct sch_request *r = sch__cycle_request(c, job, q->part);

	return r->reason || sch__reserved_text(c, r, NULL, sch__length(sch__job_limit_in(job, q->part)));
}

/* Of the first jobs behind the one that stops the partition, those whose limit, drained node or reservation is gone now
 * wait for Priority. */
static void renew_reasons_behind(struct sch_cycle *c, struct sch_queue *q)
{
	struct mu_map_walk walk;
	uint64_t key = q->seen_key;
	const struct sch_job *job;

	mu_map_walk_from_u64(&walk, &q->part->queue, key + 1);
	for (uint32_t n = 0;
	     n < SCH_FULL_VISITS && !sch__cycle_is_full(c) && (job = mu_map_walk_next_u64(&walk, &key));
	     n++) {
		if (job->reason == REASON_Priority || !sch__reason_settled(job->reason) || job->plan_claim)
			continue;
		if (sch__first_part(c->st, job) != q->part || sch__tasks_started(c, job) ||
		    has_own_obstacle(c, q, job))
			continue;
		sch__cycle_reason(c, q, job, REASON_Priority, NULL);
		sch__drop_plans(c, q, job);
	}
}

/* The next slice goes on behind q->seen_key. */
static bool explain_closed(struct sch_cycle *c, struct sch_queue *q)
{
	uint32_t reason = q->part->state == SCH_PART_DOWN ? REASON_PartitionDown : REASON_PartitionInactive;
	uint32_t missing = q->part->first_count - q->part->by_reason[reason];
	struct mu_map_walk walk;
	uint64_t key = 0;

	mu_map_walk_from_u64(&walk, &q->part->queue, q->seen_key ? q->seen_key + 1 : 0);
	for (const struct sch_job *job; missing && (job = mu_map_walk_next_u64(&walk, &key)); c->steps++) {
		if (sch__cycle_exhausted(c))
			return false;
		q->seen_key = key;
		if (job->reason == reason || sch__first_part(c->st, job) != q->part)
			continue;
		missing--;
		if (!sch__all_started(c, job))
			sch__cycle_reason(c, q, job, reason, NULL);
	}
	return true;
}

void sch__drop_closed_plans(struct sch_cycle *c)
{
	for (const struct sch_queue *q = c->queue; q < c->queue + c->queue_count; q++) {
		struct mu_map_walk walk;
		uint64_t id = 0;

		if (sch__queue_is_open(q) || !q->plans)
			continue;
		mu_map_walk_from_u64(&walk, &c->st->plans, 0);
		for (const struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &id));)
			if (job->queued)
				sch__drop_plans(c, q, job);
	}
}

bool sch__explain_unvisited(struct sch_cycle *c)
{
	for (struct sch_queue *q = c->queue; q < c->queue + c->queue_count; q++) {
		bool is_stopped = q->blocked && !c->settled;

		if (!sch__queue_is_open(q) ? !explain_closed(c, q) : is_stopped && !explain_behind(c, q))
			return false;
	}
	for (struct sch_queue *q = c->queue; q < c->queue + c->queue_count; q++)
		if (q->blocked && !c->st->config.backfill)
			renew_reasons_behind(c, q);
	return true;
}
