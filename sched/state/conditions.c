/* sched/state/conditions.c: see conditions.h. */
#include "sched/state/conditions.h"

#include <stdlib.h>

#include "proto/base/min_max.h"
#include "proto/value/condition.h"
#include "proto/value/power.h"

#define KIND_BIT(kind) (1U << (kind))
#define LINK_KINDS \
	(KIND_BIT(MU__CONDITION_KIND__CONDITION_HOST) | KIND_BIT(MU__CONDITION_KIND__CONDITION_FABRIC))
#define ALL_KINDS (LINK_KINDS | KIND_BIT(MU__CONDITION_KIND__CONDITION_GPU))

static bool is_among(Mu__ConditionKind kind, uint32_t kinds)
{
	return (uint32_t)kind <= MU__CONDITION_KIND__CONDITION_FABRIC && kinds & KIND_BIT(kind);
}

static const Mu__NodeCondition *find_oldest(const Mu__NodeRow *row, uint32_t kinds, bool must_last)
{
	const Mu__NodeCondition *oldest = NULL;

	if (row->flags & MU_NODE_OFF) /* It reports anew when it has booted. */
		return NULL;
	for (size_t i = 0; i < row->n_condition; i++) {
		const Mu__NodeCondition *c = row->condition[i];

		if (!c->holds || !is_among(c->kind, kinds) || (must_last && !c->drains))
			continue;
		if (!oldest || c->since_usec < oldest->since_usec)
			oldest = c;
	}
	return oldest;
}

const Mu__NodeCondition *sch__condition(const Mu__NodeRow *row)
{
	return find_oldest(row, ALL_KINDS, false);
}

const Mu__NodeCondition *sch__condition_of(const Mu__NodeRow *row, Mu__ConditionKind kind)
{
	return find_oldest(row, KIND_BIT(kind), false);
}

const Mu__NodeCondition *sch__lasting_condition(const Mu__NodeRow *row)
{
	return find_oldest(row, ALL_KINDS, true);
}

const Mu__NodeCondition *sch__lasting_link_condition(const Mu__NodeRow *row)
{
	return find_oldest(row, LINK_KINDS, true);
}

bool sch__condition_is_common(const Mu__NodeRow *row)
{
	return row->fabric_outage || row->gpu_fault_is_common;
}

const char *sch__drained_for(const Mu__NodeRow *row)
{
	return row->flags & NODE_FLAG_DRAIN && row->auto_drain_usec ? row->drained_for : NULL;
}

static int64_t start_of(const Mu__NodeRow *row, const Mu__NodeCondition *c, int64_t now)
{
	for (size_t i = 0; i < row->n_condition; i++)
		if (sch__same(row->condition[i]->name, c->name) &&
		    sch__same(row->condition[i]->device, c->device))
			return row->condition[i]->since_usec;
	return now;
}

static Mu__NodeCondition *copy_bounded(struct sch_ev *ev, const Mu__NodeRow *row,
				       const Mu__NodeCondition *from)
{
	Mu__NodeCondition c = MU__NODE_CONDITION__INIT;

	c.name = mu_arena_printf(ev->arena, "%.40s", from->name ? from->name : "UNKNOWN");
	c.device = mu_arena_printf(ev->arena, "%.80s", from->device ? from->device : "?");
	c.detail = mu_arena_printf(ev->arena, "%.300s", from->detail ? from->detail : "no details");
	SCH_SET(&c, kind, from->kind);
	SCH_SET(&c, holds, from->holds);
	SCH_SET(&c, drains, from->drains);
	SCH_SET(&c, since_usec, start_of(row, &c, ev->now));
	return sch__copy_message(&c.base);
}

void sch__conditions_set(struct sch_ev *ev, Mu__NodeRow *row, Mu__NodeCondition *const *reported,
			 size_t count)
{
	count = MU_MIN(count, (size_t)MU_NODE_CONDITIONS_MAX);
	Mu__NodeCondition **list = count ? (Mu__NodeCondition **)calloc(count, sizeof(void *)) : NULL;

	if (count && !list)
		abort();
	for (size_t i = 0; i < count; i++)
		list[i] = copy_bounded(ev, row, reported[i]);
	for (size_t i = 0; i < row->n_condition; i++)
		mu__node_condition__free_unpacked(row->condition[i], NULL);
	free((void *)row->condition);
	row->condition = list;
	row->n_condition = count;
}
