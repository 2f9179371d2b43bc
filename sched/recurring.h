/* sched/recurring.h: what the leader reads of scrontab tables and triggers. Rows are borrowed until the next event. */
#ifndef SCHED_RECURRING_H
#define SCHED_RECURRING_H

#include "sched/sched.h"

/* A trigger runs at most once in this time, and one that has run collects events for a successor as long. */
#define SCH_TRIGGER_INTERVAL_USEC (INT64_C(15) * 1000000)

/* Never NULL. */
const Mu__RecurringRow *sch_recurring(const struct sch_state *st);
bool sch_has_crontabs(const struct sch_state *st);

/* The trigger with the lowest ID from FROM on, or NULL. */
const Mu__TriggerRow *sch_next_trigger(const struct sch_state *st, uint64_t from);
/* The last argument of its program if TRIGGER is due at NOW_USEC, else NULL. Looking for idle nodes takes time
 * in proportion to the number of nodes, and is done only WITH_IDLE. */
const char *sch_trigger_due(const struct sch_state *st, const Mu__TriggerRow *trigger, int64_t now_usec,
			    bool with_idle, struct mu_arena *arena);

static inline bool sch_trigger_expired(const Mu__TriggerRow *trigger, int64_t now_usec)
{
	return trigger->spent && now_usec >= trigger->run_usec + SCH_TRIGGER_INTERVAL_USEC;
}

#endif
