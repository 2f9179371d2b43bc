/* sched/backfill/lower_jobs.c: see lower_jobs.h. */
#include "sched/backfill/lower_jobs.h"

#include "sched/backfill/memo.h"
#include "sched/backfill/victim_list.h"

/* Of one list of lower jobs. */
struct sums {
	struct sch_quota_load (*by_leaf)[2]; /* of the jobs that may borrow, and of those that refuse to */
	bool has_unprotected;		     /* a job that no quota covers, and that may not be reclaimed */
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
		if (sch__yields_beside_borrowers(c, v, NULL))
			sums->has_unprotected = true;
		else if (v->load->leaf && sch__yields_beside_borrowers(c, v, v->load->leaf))
			sch__load_merge(c->ledger, &sums->by_leaf[v->load->leaf->index][v->load->pinned],
					v->load);
	}
	return sums;
}

bool sch__has_lower_jobs(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part)
{
	const struct sums *sums = sums_for(c, job, part);
	const struct sch_quota_holder *home = sums ? sch__ledger_home(c->ledger, job) : NULL;

	if (!home || !home->guarantees)
		return false;
	return sums->has_unprotected || sums->by_leaf[home->index][false].leaf ||
	       sums->by_leaf[home->index][true].leaf;
}

static void count(struct sch_ledger *ledger, const struct sch_quota_load own[2], int sign)
{
	sch__ledger_add(ledger, &own[false], sign);
	sch__ledger_add(ledger, &own[true], sign);
}

bool sch__fits_in_place_of_lower(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part,
				 const struct sch_quota_option *option)
{
	if (!sch__has_lower_jobs(c, job, part) || option->load.leaf != sch__ledger_home(c->ledger, job))
		return false;
	const struct sch_quota_load *own = sums_for(c, job, part)->by_leaf[option->load.leaf->index];

	count(c->ledger, own, -1);
	bool fits = sch__ledger_standing(c->ledger, &option->load).kind == SCH_WITHIN_OWN_QUOTA;

	count(c->ledger, own, 1);
	return fits;
}

struct sch_rights sch__rights_in_place_of_lower(const struct sch_quota_option *option,
						enum sch_victim_kind victims)
{
	enum sch_standing_kind afterwards = sch__reclaims(victims) ? SCH_WITHIN_OWN_QUOTA : SCH_BEYOND_QUOTA;

	return (struct sch_rights){.goes_first = true,
				   .plans = SCH_SEE_CLAIMS,
				   .victims = victims,
				   .standing = {afterwards, option->load.leaf},
				   .nodes = option->nodes};
}
