/* sched/backfill/pass_qos.c: see pass_qos.h. */
#include "sched/backfill/pass_qos.h"

#include <string.h>

#include "sched/backfill/pass_start.h"
#include "sched/policy/limit.h"
#include "sched/policy/qos_choice.h"
#include "sched/record/intern.h"
#include "sched/select/choose.h"
#include "sched/state/queue.h"

static struct sch_qos_choice choice_of(struct sch_pass *p, const struct sch_job *j)
{
	const Mu__JobSpec *spec = sch__spec_open(j->spec, p->arena);

	return sch__names_several_qos(p->st, spec) ? sch__qos_choice(p->st, spec)
						   : (struct sch_qos_choice){0};
}

/* A copy of J for the functions that check limits. They read only the text of its QOS. */
static struct sch_job with_qos(struct sch_pass *p, const struct sch_job *j, const char *qos)
{
	struct sch_job copy = *j;
	size_t size = strlen(qos) + 1;

	copy.qos = mu_arena_alloc(p->arena, sizeof *copy.qos + size);
	memcpy(copy.qos->text, qos, size);
	p->steps++;
	return copy;
}

/* Limits count whole cores and nodes, which only a placement shows. This one ignores plans and the order of the
 * queue: they change with the QOS, and would move the job back and forth. True also if J does not fit now. */
static bool placement_allowed(struct sch_pass *p, const struct sch_part *part, const struct sch_job *j)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	const struct sch_attempt *a = sch__pass_attempt(p, j, part);
	struct sch_need need = a->need;

	if (a->reason || !p->st->accounts.policy.limits)
		return !a->reason;
	if (j->shape->nodes_max)
		need.max_nodes = j->shape->nodes_min;
	mu_bits_copy(&nodes, &a->nodes);
	mu_bits_and(&nodes, &p->st->open);
	uint32_t count = sch__choose(&need, &p->overlay, &nodes, &a->required, NULL, &p->steps, p->pick);

	return !count || sch__pass_allowed(p, a, j, count);
}

static bool may_start_somewhere(struct sch_pass *p, const struct sch_job *j)
{
	for (uint32_t i = 0; i < j->shape->part_count; i++) {
		const struct sch_part *part = sch__part(p->st, j->shape->part[i]->text);

		if (part && !sch__pass_never(p, part, j) && placement_allowed(p, part, j))
			return true;
	}
	return false;
}

static void move(struct sch_pass *p, const struct sch_lane *l, const struct sch_job *j, char *qos)
{
	Mu__ReasonSet *set = mu_arena_alloc(p->arena, sizeof *set);

	mu__reason_set__init(set);
	SCH_SET(set, job, j->id);
	set->qos = qos;
	sch__pass_add(p, &p->reason, set, 16 + strlen(qos));
	if (l->blocked)
		return;
	/* J is first in line, so this cycle ends before the jobs behind it take its resources. */
	for (uint32_t i = 0; i < p->lane_count; i++)
		p->lane[i].head = NULL;
}

bool sch__pass_move_to_best_qos(struct sch_pass *p, const struct sch_lane *l, const struct sch_job *j)
{
	if (!j->several_qos)
		return false;
	struct sch_qos_choice choice = choice_of(p, j);

	for (uint32_t i = 0; i < choice.count; i++) {
		char *qos = choice.qos[i]->row->name;
		struct sch_job moved = with_qos(p, j, qos);

		if (!may_start_somewhere(p, &moved))
			continue;
		if (sch__same(qos, sch__text(j->qos)))
			return false;
		if (sch__limit_may_join(p->st, j, qos)) {
			move(p, l, j, qos);
			return true;
		}
	}
	return false;
}
