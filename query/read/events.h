/* query/read/events.h: answers WHAT_EVENTS, the events of a range of the log with the names of their jobs.
 *
 * Operators get every event. Other callers get the events of their own jobs, or of the jobs that the query names
 * if they may see them, without the parts about other jobs. They also get their own changes to accounts. Coordinators get
 * the events of the jobs in their accounts, and the changes to those accounts. Scripts and environments are never included, and job keys
 * are included for nobody. A page covers a bounded number of entries, so it may be empty and still have a successor.
 *
 * A slim query that names jobs gets few entries that have nothing to do with them (job_entries.h).
 *
 * A caller who may see a job's events gets every change of its state. Where the cause is hidden, the event is empty. */
#ifndef QUERY_READ_EVENTS_H
#define QUERY_READ_EVENTS_H

#include "query/read/rows.h"

/* As query_rows. */
int query_events(struct view *v, const Mu__Query *query, const struct query_caller *caller,
		 struct mu_arena *arena, Mu__Rows *ret, struct mu_err *err);

#endif
