/* sched/select/view.c: see view.h. */
#include "sched/select/view.h"

#include "sched/state/held_nodes.h"
#include "sched/state/het_lookup.h"
#include "sched/state/plan.h"
#include "sched/state/precedence.h"
#include "sched/state/queue.h"

struct sch_rank sch__rank(const struct sch_state *st, const struct sch_job *job, const struct sch_part *part)
{
	const struct sch_job *leader = job->het_offset ? sch__het_leader(st, job) : NULL;

	if (leader && sch__first_part(st, leader)) {
		job = leader;
		part = sch__first_part(st, leader);
	}
	struct sch_rank rank = {.tier = part ? sch__tier(part) : 0,
				.priority = job->priority,
				.arrival = job->id_offset + sch__job_kin(job),
				.weighted = st->accounts.policy.multifactor || job->priority_fixed};

	rank.key = job->queued ? job->queue_key : sch__queue_key(st, job);
	if (part && part != sch__first_part(st, job)) {
		rank.priority = sch__priority_in(st, job, part);
		if (rank.priority != job->priority)
			rank.key = sch__queue_key_in(st, job, part);
	}
	return rank;
}

int sch__by_queue_order(const void *a, const void *b)
{
	const struct sch_ranked_job *x = a, *y = b;

	if (x->rank.tier != y->rank.tier || x->rank.key != y->rank.key)
		return sch__is_ahead(&x->rank, &y->rank) ? -1 : 1;
	return x->job->id < y->job->id ? -1 : 1;
}

struct sch_view sch__view(const struct sch_state *st, const struct sch_job *job, const struct sch_part *part,
			  const struct sch_resv *resv)
{
	return (struct sch_view){.rank = sch__rank(st, job, part),
				 .group = sch__plan_group(job),
				 .uid = job->who->uid,
				 .resv = resv,
				 .stays = sch__would_stay(st, job, part),
				 .licenses = sch__text(sch__rare(job)->licenses)};
}
