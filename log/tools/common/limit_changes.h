/* log/tools/common/limit_changes.h: --set account:NAME:LIMIT=VALUE and --set qos:NAME:LIMIT=VALUE.
 * An account's Fairshare counts as a limit here. */
#ifndef LOG_TOOLS_COMMON_LIMIT_CHANGES_H
#define LOG_TOOLS_COMMON_LIMIT_CHANGES_H

#include "sched/sim/whatif.h"

/* Whether the word of --set is meant as a limit, and not as a configuration key. */
bool limit_change_is(const char *word);
/* RET borrows WORD, and is otherwise in ARENA. */
int limit_change_parse(const char *word, struct mu_arena *arena, struct sch_whatif_limit *ret,
		       struct mu_err *err);
/* After a run: fails if one of CHANGE's limits never applied. */
int limit_changes_check(const struct sch_whatif_change *change, struct mu_err *err);

#endif
