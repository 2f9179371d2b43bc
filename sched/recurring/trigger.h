/* sched/recurring/trigger.h: setting, clearing and running the triggers of strigger.
 *
 * trigger_watch.h notes an event in the triggers that wait for it. The leader finds those that are due and logs
 * TriggersRun, which marks them as run. Only then does it start their programs, so none runs twice for an event. */
#ifndef SCHED_RECURRING_TRIGGER_H
#define SCHED_RECURRING_TRIGGER_H

#include "sched/record/state.h"

/* The checks of a TriggerSet or TriggerClear event. The leader has checked that the author may use triggers. */
int sch__trigger_check(const struct sch_state *st, const Mu__Event *event, struct mu_err *err);

int sch__evolve_trigger_set(struct sch_ev *ev);
int sch__evolve_trigger_clear(struct sch_ev *ev);
int sch__evolve_triggers_run(struct sch_ev *ev);

#endif
