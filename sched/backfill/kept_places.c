/* sched/backfill/kept_places.c: see kept_places.h. */
#include "sched/backfill/kept_places.h"

#include "proto/base/min_max.h"
#include "sched/backfill/charges.h"
#include "sched/backfill/memo.h"
#include "sched/backfill/quota_preview.h"
#include "sched/backfill/upcoming.h"
#include "sched/state/array.h"
#include "sched/state/het_lookup.h"
#include "sched/state/plan.h"
#include "sched/state/precedence.h"

/* For places, in one slice and for one array. */
enum { SEARCHES_MAX = 128, TASKS_MAX = 16 };

void sch__kept_places_init(struct sch_cycle *c, struct sch_kept_places *ret)
{
	*ret = (struct sch_kept_places){0};
	if (sch__keeps_places(c->st))
		c->steps += sch__find_upcoming_jobs(c->st, &ret->jobs);
}

void sch__kept_places_done(struct sch_kept_places *kept)
{
	mu_map_clear(&kept->jobs);
}

/* One task or component of JOB, as a pending job by itself. Its ID is no job's, so it respects all claims. */
static struct sch_job as_eligible(const struct sch_job *job, uint64_t key)
{
	struct sch_job copy = *job;

	copy.id = UINT32_MAX;
	copy.state = JOB_PENDING;
	copy.queue_key = key;
	copy.run = NULL;
	copy.array = NULL;
	copy.tasks = NULL;
	copy.het_first = copy.het_offset = copy.het_count = 0;
	return copy;
}

static bool is_on_claimed_node(const struct sch_line *line, const struct sch_preview *place)
{
	for (uint32_t i = 0; i < place->count; i++)
		for (const struct sch_line_span *s = line->spans[place->pick[i].node->rank]; s; s = s->next)
			if (s->plan && s->plan->claim && !s->plan->dropped && s->plan->job->plan_claim)
				return true;
	return false;
}

static bool keep_place_in(struct sch_cycle *c, struct sch_kept_places *kept, const struct sch_job *job,
			  uint64_t key, const struct sch_part *part)
{
	struct sch_job copy = as_eligible(job, key);

	if (!sch__queue_is_open(sch__queue_of(c, part)) ||
	    sch__best_rights(c, &copy, part).standing.kind != SCH_WITHIN_OWN_QUOTA)
		return false;
	struct sch_job *owner = mu_arena_dup(c->arena, &copy, sizeof copy);
	struct sch_preview place = sch__preview_within_quota(c, owner, part, SCH_WITHIN_OWN_QUOTA);

	kept->searches++;
	/* The victims of a place stay in the timeline, so another job's claim on that node would seem not to fit. */
	if (!place.start_usec || (place.preempts && is_on_claimed_node(sch__cycle_line(c), &place)))
		return false;
	owner->id = job->id;
	struct sch_plan_draft draft = {.job = owner,
				       .need = &sch__cycle_request(c, owner, part)->need,
				       .start_usec = sch__after_now(c, place.start_usec),
				       .length_usec = sch__length(sch__job_limit_in(owner, part)),
				       .pick = place.pick,
				       .count = place.count,
				       .claim = true};

	sch__list_add(c, &kept->claims, sch__line_plan(sch__cycle_line(c), &draft));
	c->has_claims = true;
	if (job->submit_pos > c->st->cluster->examined_pos)
		c->settled = false;
	sch__charge_claims(c, owner);
	return true;
}

static void keep_place(struct sch_cycle *c, struct sch_kept_places *kept, const struct sch_job *job,
		       uint64_t key)
{
	const struct sch_part *part[SCH_PARTS_PER_JOB];
	uint32_t part_count = sch__partitions_by_tier(c->st, job, part);
	uint32_t tasks = MU_MIN(sch__job_size(job), (uint32_t)TASKS_MAX);

	/* A job that resumes after a fault keeps its own nodes already. */
	if (sch__rare(job)->resv_want || (job->run && job->run->recovery.keep_until_usec))
		return;
	if (job->array && job->array->throttle)
		tasks = MU_MIN(tasks, job->array->throttle);
	for (uint32_t i = 0; i < part_count; i++)
		while (tasks && kept->searches < SEARCHES_MAX && keep_place_in(c, kept, job, key, part[i]))
			tasks--;
}

void sch__keep_places(struct sch_cycle *c, struct sch_kept_places *kept, uint64_t before_key)
{
	uint64_t key = 0, budgeted = c->steps - c->setup;

	for (const struct sch_job *job;
	     (job = mu_map_next_u64(&kept->jobs, key, &key)) && key < before_key;) {
		mu_map_del_u64(&kept->jobs, key);
		keep_place(c, kept, job, key);
	}
	c->setup = c->steps - budgeted; /* The next slice does that again. */
}

struct sch_list sch__keep_places_from(struct sch_cycle *c, const struct sch_job *job,
				      const struct sch_part *part)
{
	MU_CLEANUP(sch__kept_places_done) struct sch_kept_places kept;
	uint64_t key = 0;

	sch__kept_places_init(c, &kept);
	for (const struct sch_job *other; (other = mu_map_next_u64(&kept.jobs, key + 1, &key));)
		if (other->id == job->id || sch__het_same(other, job) ||
		    (job->array && other->array == job->array))
			mu_map_del_u64(&kept.jobs, key);
	if (kept.jobs.count) {
		bool is_owner = sch__best_rights(c, job, part).standing.kind == SCH_WITHIN_OWN_QUOTA;

		sch__keep_places(c, &kept, is_owner ? sch__queue_key(c->st, job) : UINT64_MAX);
	}
	return kept.claims;
}
