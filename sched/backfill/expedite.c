/* sched/backfill/expedite.c: see expedite.h. */
#include "sched/backfill/expedite.h"

#include "sched/state/demand.h"
#include "sched/state/het_lookup.h"
#include "sched/state/queue.h"
#include "sched/state/recovery.h"
#include "sched/state/tally.h"

static void count_request(struct sch_cycle *c, const struct sch_job *j, int sign)
{
	const struct sch_part *part = sch__first_part(c->st, j);
	struct sch_demand demand;

	if (!part || !c->st->accounts.policy.limits || !j->run || !j->run->recovery.keep_until_usec)
		return;
	sch__demand_waiting(c->st, j, part, &demand);
	sch__limit_note(c->st, j, part, &demand, j->time_limit_sec, sign, &c->extra);
}

void sch__expedite_set_aside(struct sch_cycle *c)
{
	for (const struct sch_job *j = sch__keeper_next(c->st, NULL); j; j = sch__keeper_next(c->st, j)) {
		sch__kept_nodes(c->st, j, &c->set_aside);
		count_request(c, j, 1);
		c->steps += j->run->alloc_count;
	}
	mu_bits_and(&c->set_aside, &c->available);
	mu_bits_andnot(&c->available, &c->set_aside);
}

static void find_kept_nodes(const struct sch_cycle *c, const struct sch_job *j, struct mu_bits *ret)
{
	sch__kept_nodes(c->st, j, ret);
	mu_bits_and(ret, &c->set_aside);
}

void sch__expedite_enter(struct sch_cycle *c, const struct sch_job *j, struct mu_bits *ret_nodes)
{
	for (uint32_t k = 0; k < sch__het_size(j); k++) {
		const struct sch_job *component = sch__het_part(c->st, j, k);

		find_kept_nodes(c, component, ret_nodes);
		if (!sch__tasks_started(c, j))
			count_request(c, component, -1);
	}
	mu_bits_or(ret_nodes, &c->available);
}

void sch__expedite_leave(struct sch_cycle *c, const struct sch_job *j)
{
	for (uint32_t k = 0; k < sch__het_size(j) && !sch__tasks_started(c, j); k++)
		count_request(c, sch__het_part(c->st, j, k), 1);
}

const struct sch_request *sch__expedite_request(struct sch_cycle *c, const struct sch_scope *scope,
						const struct sch_job *j, const struct sch_part *part)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits kept = {0};
	const struct sch_request *request = sch__cycle_request(c, j, part);

	if (!scope->same_nodes)
		return request;
	struct sch_request *own = sch__cycle_copy_request(c, request);

	find_kept_nodes(c, j, &kept);
	mu_bits_and(&kept, &own->nodes);
	mu_bits_or(&own->required, &kept);
	return own;
}
