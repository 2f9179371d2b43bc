/* sched/state/job_ids.c: see job_ids.h. */
#include "sched/state/job_ids.h"

#include "sched/state/precedence.h"

uint32_t sch__job_ids_left(const struct sch_state *st)
{
	const Mu__Config *c = sch__conf(st);
	uint32_t last = c->max_job_id && c->max_job_id < UINT32_MAX - 1 ? c->max_job_id : UINT32_MAX - 1;

	if (st->accounts.ranked && last > (1u << SCH_RANKED_ID_BITS) - 2)
		last = (1u << SCH_RANKED_ID_BITS) - 2;
	return st->cluster->next_job_id > last ? 0 : last - st->cluster->next_job_id + 1;
}

void sch__job_id_take(struct sch_state *st, struct sch_job *j)
{
	j->id = st->cluster->next_job_id++;
}

uint32_t sch__next_attempt(const struct sch_job *j)
{
	return j->attempt + 1;
}
