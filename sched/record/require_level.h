/* sched/record/require_level.h: mu_require_level for the feature version of a cluster state. */
#ifndef SCHED_RECORD_REQUIRE_LEVEL_H
#define SCHED_RECORD_REQUIRE_LEVEL_H

#include "proto/schema/require_level.h"
#include "sched/record/state.h"

static inline int sch__require_level(const struct sch_state *st, uint32_t needed, const char *what,
				     struct mu_err *err)
{
	return mu_require_level(st->cluster->level, needed, what, err);
}

#endif
