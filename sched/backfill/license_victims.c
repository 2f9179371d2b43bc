/* sched/backfill/license_victims.c: see license_victims.h. */
#include "sched/backfill/license_victims.h"

#include "sched/backfill/memo.h"
#include "sched/policy/homes.h"
#include "sched/select/license_line.h"
#include "sched/state/het_lookup.h"

enum { HOLDERS_PER_STEP = 8 };

/* A running job that has licenses. */
struct holder {
	struct sch_job *job; /* its first component */
	/* If it is safe under a quota, so that it gives way only to a job of this leaf: */
	const struct sch_quota_holder *safe_in;
};

struct holders {
	struct holder *v;
	size_t count;
};

static const struct sch_quota_holder *leaf_if_safe(const struct sch_cycle *c, const struct sch_job *job)
{
	if (!c->ledger || c->has_idle_victims || sch__is_borrowing(c->ledger->homes, job) ||
	    !sch__has_quota(c, job))
		return NULL;
	return sch__ledger_leaf(c->ledger, job);
}

static const struct holders *holders_of(struct sch_cycle *c)
{
	struct holders *holders = SCH_MEMO(c, struct holders, SCH_ASK_LICENSE_HOLDERS, c->has_promoted,
					   c->decision.preemptions.count);
	struct mu_map_walk walk;
	uint64_t key = 0;

	if (holders->v)
		return holders;
	holders->v = mu_arena_reserve(c->arena, (c->st->licensed.count + 1) * sizeof(*holders->v));
	mu_map_walk_from_u64(&walk, &c->st->licensed, 0);
	for (struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &key)); c->steps++) {
		struct sch_job *leader = sch__het_leader(c->st, job);

		if (leader)
			holders->v[holders->count++] = (struct holder){leader, leaf_if_safe(c, leader)};
	}
	return holders;
}

bool sch__find_license_victims(struct sch_cycle *c, const struct sch_victim_search *search,
			       struct mu_bits *nodes)
{
	const struct sch_job *job = search->who->job;
	const struct sch_part *part = search->who->request->need.part;
	const struct sch_rights *rights = &search->scope->rights;
	struct sch_view view = sch__rights_view(c->st, rights, job, part, NULL);
	bool has_any = false;

	if (sch__line_licences(c->line, &view, c->now_usec, c->now_usec + search->length_usec))
		return true;
	const struct holders *holders = holders_of(c);
	const struct sch_quota_holder *own_leaf =
	    rights->victims == SCH_BORROWING_AND_LOWER_JOBS ? sch__ledger_leaf(c->ledger, job) : NULL;

	c->steps += holders->count / HOLDERS_PER_STEP;
	for (const struct holder *holder = holders->v; holder < holders->v + holders->count; holder++) {
		struct sch_victim v;

		if (holder->safe_in && holder->safe_in != own_leaf)
			continue;
		c->steps++;
		if (!sch__find_candidate(c, job, part, rights->victims, holder->job, &v) ||
		    sch__keeps_limits(c, &v, job) || sch__read_notes(c, v.job->id)->is_taken)
			continue;
		has_any = true;
		if (v.held_count)
			mu_bits_set(nodes, v.held->rank);
	}
	return has_any;
}
