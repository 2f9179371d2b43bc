/* sched/backfill/quota_preview.c: see quota_preview.h. */
#include "sched/backfill/quota_preview.h"

#include "sched/backfill/lower_jobs.h"
#include "sched/backfill/memo.h"
#include "sched/backfill/visit.h"
#include "sched/policy/homes.h"
#include "sched/state/account.h"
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

static bool is_full(const struct sch_ledger *ledger, const struct sch_quota_holder *leaf)
{
	for (uint32_t t = 0; t < ledger->tree->tres_count; t++)
		if (sch__has_tres(leaf->names, t) &&
		    ledger->homes->of[leaf->index].safe_runs[t] < sch__ledger_at(ledger, leaf)[t].quota)
			return false;
	return true;
}

size_t sch__quota_options(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part,
			  struct sch_quota_option *ret)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits others = {0};
	const struct sch_homes *homes = c->ledger->homes;
	size_t count = sch__ledger_options(c->ledger, job, part, ret);

	if (ret->load.leaf || sch__gpus_of_any_type(job) ||
	    !mu_bits_intersects(&part->nodes, &homes->with_quota))
		return count;
	const struct mu_bits *nodes = &sch__cycle_request(c, job, part)->nodes;
	uint32_t first = mu_bits_next(nodes, 0);

	mu_bits_copy(&others, nodes);
	mu_bits_andnot(&others, &homes->with_quota);
	if (first == UINT32_MAX || mu_bits_count(&others))
		return count;
	struct sch_quota_holder *leaf =
	    sch__quota_leaf(c->ledger->tree, sch__assoc(c->st, job->assoc), homes->size_of[first]->tres);

	if (!is_full(c->ledger, leaf))
		ret->load.leaf = leaf;
	return count;
}

bool sch__rights_of_kind(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part,
			 const struct sch_quota_option *option, enum sch_standing_kind kind,
			 struct sch_rights *ret)
{
	struct sch_job_standing standing = sch__ledger_standing(c->ledger, &option->load, kind);

	if (kind == SCH_IN_PLACE_OF_LOWER && sch__fits_in_place_of_lower(c, job, part, option))
		standing = (struct sch_job_standing){kind, option->load.leaf};
	if (standing.kind != kind)
		return false;
	*ret = sch__quota_rights(standing, option);
	return true;
}

struct sch_rights sch__best_rights(struct sch_cycle *c, const struct sch_job *job,
				   const struct sch_part *part)
{
	struct sch_rights rights = sch__job_rights(c->st, c->ledger, job, part);
	struct sch_quota_option option[SCH_QUOTA_OPTIONS_MAX];
	bool has_quotas = c->ledger && !sch__rare(job)->resv_want;
	size_t count = has_quotas ? sch__quota_options(c, job, part, option) : 0;

	for (enum sch_standing_kind kind = SCH_WITHIN_OWN_QUOTA; kind < SCH_BEYOND_QUOTA; kind++)
		for (size_t i = 0; i < count; i++)
			if (sch__rights_of_kind(c, job, part, &option[i], kind, &rights))
				return rights;
	return rights;
}

struct sch_preview sch__preview_within_quota(struct sch_cycle *c, const struct sch_job *job,
					     const struct sch_part *part, enum sch_standing_kind last)
{
	struct sch_quota_option option[SCH_QUOTA_OPTIONS_MAX];
	size_t count = sch__quota_options(c, job, part, option);
	struct sch_preview preview = {0};
	struct sch_rights rights;

	for (enum sch_standing_kind kind = SCH_WITHIN_OWN_QUOTA; kind <= last; kind++)
		for (size_t i = 0; i < count && !preview.start_usec; i++)
			if (sch__rights_of_kind(c, job, part, &option[i], kind, &rights))
				preview = sch__preview_start(c, sch__queue_of(c, part), &rights, job);
	return preview;
}
