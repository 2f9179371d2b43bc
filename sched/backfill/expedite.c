/* sched/backfill/expedite.c: see expedite.h. */
#include "sched/backfill/expedite.h"

#include "sched/backfill/pass_start.h"
#include "sched/state/demand.h"
#include "sched/state/het_lookup.h"
#include "sched/state/queue.h"
#include "sched/state/recovery.h"
#include "sched/state/tally.h"

static void count_request(struct sch_pass *p, const struct sch_job *j, int sign)
{
	const struct sch_part *part = sch__first_part(p->st, j);
	struct sch_demand demand;

	if (!part || !p->st->accounts.policy.limits || !j->run || !j->run->recovery.keep_until_usec)
		return;
	sch__demand_waiting(p->st, j, part, &demand);
	sch__limit_note(p->st, j, part, &demand, j->time_limit_sec, sign, &p->extra);
}

void sch__expedite_set_aside(struct sch_pass *p)
{
	for (const struct sch_job *j = sch__keeper_next(p->st, NULL); j; j = sch__keeper_next(p->st, j)) {
		sch__kept_nodes(p->st, j, &p->set_aside);
		count_request(p, j, 1);
		p->steps += j->run->alloc_count;
	}
	mu_bits_and(&p->set_aside, &p->avail);
	mu_bits_andnot(&p->avail, &p->set_aside);
}

/* What the slice has learned about a shape holds only for the nodes that were available then. */
static void forget_shapes(struct sch_pass *p, const struct sch_job *j)
{
	for (uint32_t k = 0; k < sch__het_size(j); k++)
		p->attempt[sch__het_part(p->st, j, k)->shape->id] = NULL;
}

/* Components of one shape share their list of required nodes. */
static bool has_twin(const struct sch_state *st, const struct sch_job *j)
{
	for (uint32_t k = 0; k < j->het_count; k++)
		if (k != j->het_offset && sch__het_part(st, j, k)->shape == j->shape)
			return true;
	return false;
}

static void require(struct sch_pass *p, const struct sch_job *j, const struct sch_part *part,
		    const struct mu_bits *nodes)
{
	if (!part || has_twin(p->st, j))
		return;
	struct sch_attempt *a = sch__pass_attempt(p, j, part);

	for (uint32_t rank = mu_bits_next(nodes, 0); rank != UINT32_MAX; rank = mu_bits_next(nodes, rank + 1))
		if (mu_bits_test(&a->nodes, rank))
			mu_bits_set(&a->required, rank);
}

void sch__expedite_enter(struct sch_pass *p, const struct sch_job *j, const struct sch_part *part,
			 bool same_nodes)
{
	forget_shapes(p, j);
	for (uint32_t k = 0; k < sch__het_size(j); k++) {
		const struct sch_job *component = sch__het_part(p->st, j, k);
		struct mu_bits own = {0};

		sch__kept_nodes(p->st, component, &own);
		mu_bits_and(&own, &p->set_aside);
		mu_bits_or(&p->avail, &own);
		if (same_nodes)
			require(p, component, k ? sch__first_part(p->st, component) : part, &own);
		mu_bits_free(&own);
		count_request(p, component, -1);
	}
}

void sch__expedite_leave(struct sch_pass *p, const struct sch_job *j)
{
	forget_shapes(p, j);
	mu_bits_andnot(&p->avail, &p->set_aside);
	for (uint32_t k = 0; k < sch__het_size(j) && !sch__pass_taken(p, j); k++)
		count_request(p, sch__het_part(p->st, j, k), 1);
}
