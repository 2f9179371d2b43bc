/* sched/recurring/trigger_watch.h: keeps the triggers, and notes in them the events that they wait for.
 *
 * Changes of nodes and jobs are found in the records that an event has touched, so the code that makes them needs to
 * know nothing of triggers. While there is no trigger, this costs nothing. */
#ifndef SCHED_RECURRING_TRIGGER_WATCH_H
#define SCHED_RECURRING_TRIGGER_WATCH_H

#include "sched/record/state.h"

void sch__trigger_add(struct sch_ev *ev, const Mu__TriggerRow *trigger);
/* Replaces a trigger; its old row becomes invalid. */
void sch__trigger_store(struct sch_state *st, const Mu__TriggerRow *trigger);
/* The row stays valid until the end of the event. */
void sch__trigger_remove(struct sch_state *st, const Mu__TriggerRow *trigger);

/* The first trigger of JOB with an ID of at least FROM, or NULL. Job 0 has the triggers without a job. */
const Mu__TriggerRow *sch__next_job_trigger(const struct sch_state *st, uint32_t job, uint64_t from);
size_t sch__trigger_count(const struct sch_state *st, uint32_t uid, bool of_job);

/* NODES maps names to trigger types. Returns, folded, those that concern TRIGGER together with the list EARLIER,
 * which may be NULL; or NULL if none concerns it. */
const char *sch__trigger_nodes(const struct sch_state *st, const Mu__TriggerRow *trigger,
			       const struct mu_map *nodes, const char *earlier, struct mu_arena *arena);

/* Call after each event, before its records are flushed. ACCEPTED: it was not rejected. */
void sch__triggers_watch(struct sch_ev *ev, bool accepted);
/* Builds the indexes after all rows have been loaded. */
void sch__triggers_load_done(struct sch_state *st);

int sch__evolve_controllers_seen(struct sch_ev *ev);

#endif
