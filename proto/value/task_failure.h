/* proto/value/task_failure.h: the first task of a step that failed. */
#ifndef PROTO_VALUE_TASK_FAILURE_H
#define PROTO_VALUE_TASK_FAILURE_H

#include "proto/base/arena.h"
#include "proto/base/printable.h"
#include "proto/schema/rows.pb-c.h"

/* Call for each task that ends. Sets *FIRST, in ARENA, for the first that failed. NODE may be any text, or NULL. */
static inline void mu_task_failure_note(Mu__TaskFailure **first, uint32_t task, const char *node,
					int exit_code, int exit_signal, struct mu_arena *arena)
{
	Mu__TaskFailure failure = MU__TASK_FAILURE__INIT;

	if (*first || !(exit_code || exit_signal))
		return;
	failure.has_task = failure.has_exit_code = failure.has_exit_signal = true;
	failure.task = task;
	failure.node = mu_mask_string(mu_arena_printf(arena, "%.64s", node ? node : "?"));
	failure.exit_code = exit_code;
	failure.exit_signal = exit_signal;
	*first = mu_arena_dup(arena, &failure, sizeof failure);
}

#endif
