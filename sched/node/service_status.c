/* sched/node/service_status.c: see sched/service_status.h. */
#include "sched/service_status.h"

#include <string.h>

#include "proto/value/power.h"
#include "sched/record/state.h"

enum { OUT_OF_SERVICE = NODE_FLAG_DRAIN | NODE_FLAG_FAIL | NODE_FLAG_INVALID_REG };

/* It can be powered up again as soon as it is off. */
static bool is_being_powered_down(const Mu__NodeRow *row)
{
	return row->base_state == NODE_IDLE && !(row->flags & OUT_OF_SERVICE) &&
	       row->flags & (NODE_FLAG_POWER_DOWN | NODE_FLAG_POWERING_DOWN);
}

static bool is_in_open_partition(const struct sch_state *st, const struct sch_node *n)
{
	for (uint32_t i = 0; i < st->part_count; i++)
		if (st->part[i]->state == SCH_PART_UP && mu_bits_test(&st->part[i]->nodes, n->rank))
			return true;
	return false;
}

static enum sch_unusable find_cause(const Mu__NodeRow *row)
{
	if (row->base_state == NODE_UNKNOWN)
		return SCH_UNUSABLE_UNREGISTERED;
	if (row->flags & NODE_FLAG_NO_RESPOND && !(row->flags & MU_NODE_OFF))
		return SCH_UNUSABLE_SILENT;
	if (row->flags & NODE_FLAG_INVALID_REG)
		return SCH_UNUSABLE_INVALID;
	if (row->base_state == NODE_DOWN)
		return SCH_UNUSABLE_DOWN;
	return row->flags & OUT_OF_SERVICE ? SCH_UNUSABLE_DRAINED : SCH_UNUSABLE_NOT_READY;
}

bool sch_has_usable_node(const struct sch_state *st, uint32_t ret_count[SCH_UNUSABLE_CAUSES])
{
	uint32_t count[SCH_UNUSABLE_CAUSES] = {0};

	for (uint32_t i = 0; i < st->node_count; i++) {
		const struct sch_node *n = st->node[i];

		if (n->row->base_state == NODE_FUTURE)
			continue;
		if (!n->usable && !is_being_powered_down(n->row))
			count[find_cause(n->row)]++;
		else if (is_in_open_partition(st, n))
			return true;
		else
			count[SCH_UNUSABLE_NO_PARTITION]++;
	}
	memcpy(ret_count, count, sizeof count);
	return false;
}
