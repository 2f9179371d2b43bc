/* sched/backfill/lower_jobs.c: see lower_jobs.h. */
#include "sched/backfill/lower_jobs.h"

#include "sched/backfill/memo.h"
#include "sched/backfill/victim_list.h"

/* Of one list of lower jobs. */
struct sums {
	struct sch_quota_load *by_leaf; /* of the safe jobs; it has no leaf if there are none */
	bool has_unprotected;		/* a job that no quota covers, and that may not be reclaimed */
};

/* NULL if JOB may preempt nobody in PART. */
static const struct sums *sums_for(struct sch_cycle *c, const struct sch_job *job,
				   const struct sch_part *part)
{
	if (c->st->config.preempt_by == SCH_BY_NOTHING)
		return NULL;
	const struct sch_victim_list *list = sch__victim_list(c, job, part, SCH_LOWER_JOBS);
	struct sums *sums = list ? SCH_MEMO(c, struct sums, SCH_ASK_LOWER_LOADS, (uintptr_t)list) : NULL;

	if (!sums || sums->by_leaf)
		return sums;
	sums->by_leaf = mu_arena_alloc(c->arena, c->ledger->tree->holder_count * sizeof(*sums->by_leaf));
	for (const struct sch_victim *v = list->v; v < list->v + list->count; v++) {
		const struct sch_quota_holder *leaf = sch__ledger_leaf(c->ledger, v->job);

		if (sch__yields_beside_borrowers(c, v, NULL)) {
			sums->has_unprotected = true;
		} else if (sch__yields_beside_borrowers(c, v, leaf)) {
			sch__load_merge(c->ledger, &sums->by_leaf[leaf->index], v->load);
			sums->by_leaf[leaf->index].leaf = c->ledger->tree->holder[leaf->index];
		}
	}
	return sums;
}

bool sch__has_lower_jobs(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part)
{
	const struct sums *sums = sums_for(c, job, part);
	const struct sch_quota_holder *leaf = sums ? sch__ledger_leaf(c->ledger, job) : NULL;

	if (!leaf || !leaf->guarantees)
		return false;
	return sums->has_unprotected || sums->by_leaf[leaf->index].leaf;
}

bool sch__fits_in_place_of_lower(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part,
				 const struct sch_quota_option *option)
{
	if (!sch__has_lower_jobs(c, job, part) || option->load.leaf != sch__ledger_leaf(c->ledger, job))
		return false;
	const struct sch_quota_load *lower = &sums_for(c, job, part)->by_leaf[option->load.leaf->index];
	struct sch_quota_load more = option->load;

	for (uint32_t t = 0; t < c->ledger->tree->tres_count; t++)
		more.amount[t] -= lower->amount[t];
	return sch__ledger_has_room(c->ledger, more.leaf, &more);
}
