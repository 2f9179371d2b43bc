/* sched/backfill/qos_move.c: see qos_move.h. */
#include "sched/backfill/qos_move.h"

#include <string.h>

#include "sched/backfill/charges.h"
#include "sched/backfill/memo.h"
#include "sched/backfill/placement.h"
#include "sched/policy/limit.h"
#include "sched/policy/qos_choice.h"
#include "sched/record/intern.h"
#include "sched/select/choose.h"

static struct sch_qos_choice choice_of(struct sch_cycle *c, const struct sch_job *j)
{
	const Mu__JobSpec *spec = sch__spec_open(j->spec, c->arena);

	return sch__names_several_qos(c->st, spec) ? sch__qos_choice(c->st, spec)
						   : (struct sch_qos_choice){0};
}

/* A copy of J for the functions that check limits. They read only the text of its QOS. */
static struct sch_job with_qos(struct sch_cycle *c, const struct sch_job *j, const char *qos)
{
	struct sch_job copy = *j;
	size_t size = strlen(qos) + 1;

	copy.qos = mu_arena_alloc(c->arena, sizeof *copy.qos + size);
	memcpy(copy.qos->text, qos, size);
	c->steps++;
	return copy;
}

/* Limits count whole cores and nodes, which only a placement shows. This one ignores plans and the order of the
 * queue: they change with the QOS, and would move the job back and forth. True also if J does not fit now. */
static bool placement_allowed(struct sch_cycle *c, const struct sch_part *part, const struct sch_job *j)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	struct sch_scope any_order = {.rights = SCH_RIGHTS_OF_PROMISE};
	struct sch_placement p = {.job = j, .request = sch__cycle_request(c, j, part)};
	struct sch_need need = p.request->need;

	if (p.request->reason || !c->st->accounts.policy.limits)
		return !p.request->reason;
	if (j->shape->nodes_max)
		need.max_nodes = j->shape->nodes_min;
	mu_bits_copy(&nodes, &p.request->nodes);
	mu_bits_and(&nodes, &c->st->open);
	uint32_t count =
	    sch__choose(&need, &c->overlay, &nodes, &p.request->required, NULL, &c->steps, c->pick);

	return !count || sch__place_on_picks(c, &any_order, &p, count) == SCH_FITS;
}

static bool may_start_somewhere(struct sch_cycle *c, const struct sch_job *j)
{
	size_t trial = sch__begin_trial_for(c, j, true);
	bool may_start = false;

	for (uint32_t i = 0; i < j->shape->part_count && !may_start; i++) {
		const struct sch_part *part = sch__part(c->st, j->shape->part[i]->text);

		may_start = part && !sch__cycle_obstacle(c, j, part) && placement_allowed(c, part, j);
	}
	sch__journal_rollback(&c->journal, trial);
	return may_start;
}

static void move(struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *j, char *qos)
{
	Mu__ReasonSet *set = mu_arena_alloc(c->arena, sizeof *set);

	mu__reason_set__init(set);
	SCH_SET(set, job, j->id);
	set->qos = qos;
	sch__decision_add(c, &c->decision.reasons, set, 16 + strlen(qos), 1);
	if (q->blocked)
		return;
	/* J is first in line, so this cycle ends before the jobs behind it take its resources. */
	c->ends_early = true;
}

bool sch__move_to_best_qos(struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *j)
{
	if (!j->several_qos)
		return false;
	struct sch_qos_choice choice = choice_of(c, j);

	for (uint32_t i = 0; i < choice.count; i++) {
		char *qos = choice.qos[i]->row->name;
		struct sch_job moved = with_qos(c, j, qos);

		if (!may_start_somewhere(c, &moved))
			continue;
		if (sch__same(qos, sch__text(j->qos)))
			return false;
		if (sch__limit_may_join(c->st, j, qos)) {
			move(c, q, j, qos);
			return true;
		}
	}
	return false;
}
