/* proto/value/handover.c: see handover.h. */
#include "proto/value/handover.h"

#include <string.h>

#include "proto/schema/released_text.h"
#include "proto/value/gpu_drain.h"
#include "proto/value/power.h"
#include "proto/value/states.h"

const char *mu_node_manager_name(Mu__NodeManager manager)
{
	if (manager == MU_MANAGER(SLURM))
		return "Slurm";
	if (manager == MU_MANAGER(MUSTER))
		return "Muster";
	return NULL;
}

static bool has_reason_kind(const Mu__NodeRow *node, Mu__ReasonKind kind)
{
	if (node->has_reason_kind)
		return node->reason_kind == kind;
	return mu_released_reason_is(node, kind);
}

/* Removes what packing has added to COPY (sched/state/gpu_hold.h). */
static void hide_hold(Mu__NodeRow *copy)
{
	if (!copy->gpu_hold_bytes || !copy->reason)
		return;
	copy->flags &= ~(uint32_t)NODE_FLAG_DRAIN;
	if (copy->gpu_hold_bytes < strlen(copy->reason))
		copy->reason += copy->gpu_hold_bytes;
	else
		copy->reason = NULL;
}

static bool has_lasting_reason(const Mu__NodeRow *node)
{
	bool is_drained = node->flags & (NODE_FLAG_DRAIN | NODE_FLAG_FAIL);

	if (!node->reason || mu_released_reason_is_move(node->reason) ||
	    mu_released_reason_is_return(node->reason))
		return false;
	if (node->resting || node->power_marks & MU_POWER_DRAINED ||
	    has_reason_kind(node, MU__REASON_KIND__INVALID))
		return false;
	if (is_drained)
		return true;
	return node->base_state == NODE_DOWN && !has_reason_kind(node, MU__REASON_KIND__NOT_RESPONDING);
}

char *mu_node_lasting_drain(const Mu__NodeRow *node, struct mu_arena *arena)
{
	Mu__NodeRow copy = *node;

	hide_hold(&copy);
	if (!has_lasting_reason(&copy))
		copy.reason = node->gpu_fault;
	/* Slurm cannot drain a single GPU. */
	mu_gpu_drains_show(&copy, arena);
	if (!copy.reason)
		return NULL;
	char *line = mu_arena_strdup(arena, copy.reason);

	for (char *at = line; *at; at++)
		if ((unsigned char)*at < ' ')
			*at = ' ';
	return line;
}
