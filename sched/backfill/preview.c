/* sched/backfill/preview.c: see preview.h. */
#include "sched/backfill/preview.h"

#include "sched/backfill/charges.h"
#include "sched/backfill/kept_places.h"
#include "sched/backfill/leaving.h"
#include "sched/backfill/memo.h"
#include "sched/backfill/plan_bounds.h"
#include "sched/backfill/promotion.h"
#include "sched/backfill/quota_preview.h"
#include "sched/backfill/resume.h"
#include "sched/backfill/services.h"
#include "sched/backfill/setup.h"
#include "sched/backfill/visit.h"
#include "sched/backfill/waiting.h"
#include "sched/select/choose.h"
#include "sched/state/precedence.h"

void sch__preview_open(struct sch_cycle *c, const struct sch_state *st, struct mu_arena *arena)
{
	sch__cycle_open(c, st, UINT32_MAX, arena);
	sch__plan_bounds_open(c);
	sch__charge_resuming_jobs(c);
	sch__charge_all_claims(c);
	sch__claim_service_places(c);
	sch__find_jobs_left_to_finish(c);
	sch__promote_borrowers(c);
	sch__list_suspended(c);
	c->suspended.only_keep_cpus = true;
}

/* Passes the jobs that are ahead of JOB in Q, as a cycle does with those that have not changed. */
static void pass_jobs_ahead(struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job)
{
	c->at = (struct sch_rank){.key = sch__queue_key_in(c->st, job, q->part), .tier = q->tier};
	c->at_queue = (uint32_t)(q - c->queue);
	sch__resume_ahead_of(c, &c->at);
	for (struct sch_queue *other = c->queue; other < c->queue + c->queue_count; other++) {
		if (!sch__queue_is_open(other) || other->tier < q->tier)
			continue;
		if (!other->walk.part)
			sch__queue_seek(c, other, 0);
		for (struct sch_class_walk *walk = &other->walk;
		     walk->head && (other->tier > q->tier || walk->head_key < c->at.key); c->steps++) {
			if (walk->head->id == job->id)
				sch__walk_advance(walk);
			else
				sch__recall_head(c, other);
		}
	}
}

/* Whether only plans, or jobs ahead, keep JOB from the nodes of Q. */
static bool fits_beside_running(struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	const struct sch_request *request = sch__cycle_request(c, job, q->part);

	mu_bits_copy(&nodes, &request->nodes);
	mu_bits_and(&nodes, &c->st->open);
	sch__mask_reserved(c, NULL, c->now_usec + 1, &nodes);
	return sch__choose(&request->need, &c->overlay, &nodes, &request->required, NULL, &c->steps, c->pick);
}

static struct sch_preview preview_in(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job)
{
	struct sch_rights rights = sch__job_rights(c->st, c->ledger, job, q->part);
	struct sch_preview preview = {.reason = REASON_PartitionDown};

	if (!sch__queue_is_open(q))
		return preview;
	if (c->ledger && !sch__rare(job)->resv_want)
		preview = sch__preview_within_quota(c, job, q->part, SCH_WITHIN_SHARE);
	if (preview.start_usec)
		return preview;
	pass_jobs_ahead(c, q, job);
	preview = sch__preview_start(c, q, &rights, job);
	if (!preview.start_usec && !preview.reason)
		preview.reason = fits_beside_running(c, q, job) ? REASON_Priority : REASON_Resources;
	return preview;
}

struct sch_preview sch__preview(struct sch_cycle *c, const struct sch_job *job)
{
	const struct sch_part *part[SCH_PARTS_PER_JOB];
	uint32_t count = sch__partitions_by_tier(c->st, job, part);
	struct sch_preview best = {0};

	if (count)
		sch__keep_places_from(c, job, part[0]);
	for (uint32_t i = 0; i < count && best.start_usec != c->now_usec; i++) {
		struct sch_preview preview = preview_in(c, sch__queue_of(c, part[i]), job);

		if (i == 0 ||
		    (preview.start_usec && (!best.start_usec || preview.start_usec < best.start_usec)))
			best = preview;
	}
	return best;
}
