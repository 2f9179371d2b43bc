/* sched/policy/config_history.h: what the configuration's row records for sched/config_source.h. */
#ifndef SCHED_POLICY_CONFIG_HISTORY_H
#define SCHED_POLICY_CONFIG_HISTORY_H

#include "sched/record/state.h"

/* The hash of the text of CONFIG and of the COUNT files that configless hosts get with it. */
void sch__config_hash_files(const Mu__Config *config, Mu__ConfFile *const *files, size_t count,
			    struct mu_hash *ret);

/* Fills in the origin and the predecessors of ROW, which the event is about to make the active configuration. ROW
 * borrows from the event and from the active row. */
void sch__config_history_extend(const struct sch_ev *ev, Mu__ConfigRow *row);

#endif
