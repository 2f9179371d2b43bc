/* sched/backfill/quota_preview.c: see quota_preview.h. */
#include "sched/backfill/quota_preview.h"

#include "sched/backfill/lower_jobs.h"
#include "sched/backfill/visit.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"

uint32_t sch__partitions_by_tier(const struct sch_state *st, const struct sch_job *job,
				 const struct sch_part *ret[SCH_PARTS_PER_JOB])
{
	uint32_t count = 0;

	if (job->shape->part_count == 1) {
		ret[0] = sch__first_part(st, job);
		return ret[0] ? 1 : 0;
	}
	for (uint32_t i = 0; i < job->shape->part_count; i++) {
		const struct sch_part *part = sch__part(st, job->shape->part[i]->text);
		uint32_t at = count;

		if (!part)
			continue;
		for (; at > 0 && sch__tier(ret[at - 1]) < sch__tier(part); at--)
			ret[at] = ret[at - 1];
		ret[at] = part;
		count++;
	}
	return count;
}

struct sch_rights sch__best_rights(struct sch_cycle *c, const struct sch_job *job,
				   const struct sch_part *part)
{
	struct sch_rights best = sch__job_rights(c->st, c->ledger, job, part, NULL);
	struct sch_quota_option option[SCH_QUOTA_OPTIONS_MAX];
	bool has_quotas = c->ledger && !sch__rare(job)->resv_want;
	size_t count = has_quotas ? sch__ledger_options(c->ledger, job, part, option) : 0;

	for (size_t i = 0; i < count; i++) {
		struct sch_rights rights = sch__job_rights(c->st, c->ledger, job, part, &option[i]);

		if (rights.standing.kind > SCH_IN_PLACE_OF_LOWER &&
		    sch__fits_in_place_of_lower(c, job, part, &option[i])) {
			rights = sch__rights_in_place_of_lower(&option[i], SCH_BORROWING_AND_LOWER_JOBS);
			rights.standing.kind = SCH_IN_PLACE_OF_LOWER;
		}
		if (rights.standing.kind < best.standing.kind)
			best = rights;
	}
	return best;
}

struct sch_preview sch__preview_within_quota(struct sch_cycle *c, const struct sch_job *job,
					     const struct sch_part *part)
{
	struct sch_quota_option option[SCH_QUOTA_OPTIONS_MAX];
	size_t count = sch__ledger_options(c->ledger, job, part, option);
	struct sch_preview preview = {0};

	for (size_t k = 0; k < count && !preview.start_usec; k++) {
		struct sch_rights rights = sch__job_rights(c->st, c->ledger, job, part, &option[k]);

		if (rights.goes_first)
			preview = sch__preview_start(c, sch__queue_of(c, part), &rights, job);
	}
	for (size_t k = 0; k < count && !preview.start_usec; k++) {
		if (!sch__fits_in_place_of_lower(c, job, part, &option[k]))
			continue;
		struct sch_rights alone = sch__rights_in_place_of_lower(&option[k], SCH_LOWER_JOBS);
		struct sch_rights both =
		    sch__rights_in_place_of_lower(&option[k], SCH_BORROWING_AND_LOWER_JOBS);

		preview = sch__preview_start(c, sch__queue_of(c, part), &alone, job);
		if (!preview.start_usec)
			preview = sch__preview_start(c, sch__queue_of(c, part), &both, job);
	}
	return preview;
}
