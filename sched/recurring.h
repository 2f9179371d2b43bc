/* sched/recurring.h: what the leader reads of scrontab tables and triggers. Rows are borrowed until the next event. */
#ifndef SCHED_RECURRING_H
#define SCHED_RECURRING_H

#include "sched/sched.h"

/* A trigger runs at most once in this time, and one that has run collects events for a successor as long. */
#define SCH_TRIGGER_INTERVAL_USEC (INT64_C(15) * 1000000)

/* Never NULL. */
const Mu__RecurringRow *sch_recurring(const struct sch_state *st);
/* Whether a scrontab table or a reservation repeats by local time. */
bool sch_needs_time_zone(const struct sch_state *st);

/* A scrontab job or a service runs again and again, so its owner's groups at the installation cannot decide for ever. The leader
 * looks them up, and holds or releases the job with JobHold.lost_access.
 *
 * Finds the lowest user ID from FROM on that has a table or a service. False if there is none. */
bool sch_next_crontab(const struct sch_state *st, uint64_t from, uint32_t *ret_uid);
/* Lists the pending jobs of OWNER's table that are to be held or, with RELEASE, released, given OWNER's present groups.
 * RET has room for MU_CRON_ENTRIES_MAX. Returns their number. */
size_t sch_cron_access_changes(const struct sch_state *st, const Mu__Author *owner, bool release,
			       uint32_t *ret);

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
