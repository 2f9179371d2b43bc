/* sched/record/require_level.h: the refusal of an event that needs a later feature version. */
#ifndef SCHED_RECORD_REQUIRE_LEVEL_H
#define SCHED_RECORD_REQUIRE_LEVEL_H

#include "sched/record/state.h"

/* Fails with CODE and a message that begins with WHAT. The cluster state stores that message with some answers, so its
 * wording is fixed. */
static inline int sch__fail_for_level(int code, uint32_t needed, const char *what, struct mu_err *err)
{
	return mu_fail(err, code, "%s needs feature version %u; upgrade all controllers", what, needed);
}

static inline int sch__require_level(const struct sch_state *st, uint32_t needed, const char *what,
				     struct mu_err *err)
{
	return st->cluster->level >= needed ? 0 : sch__fail_for_level(MU_EINVAL, needed, what, err);
}

#endif
