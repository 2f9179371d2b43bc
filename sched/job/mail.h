/* sched/job/mail.h: the mails that only the controllers can know to be due: about jobs that never ran, about failed
 * nodes, and about whole arrays. A job's first node sends the others by itself.
 *
 * The functions that return uint32_t give the errands to add to the job, as bits of JobRow.errands. */
#ifndef SCHED_JOB_MAIL_H
#define SCHED_JOB_MAIL_H

#include "sched/record/state.h"

/* J ended without having run (ERRAND_MAIL_END), or can never run (ERRAND_MAIL_DEPEND). */
uint32_t sch__mail_unstarted(struct sch_ev *ev, const struct sch_job *j, Mu__Errand errand);

/* J's run is over, and J is about to wait again or to reach its final state. Stores the run's length. */
uint32_t sch__mail_node_failure(struct sch_ev *ev, struct sch_job *j);

/* J is the first task of its array to start. */
uint32_t sch__mail_array_began(struct sch_ev *ev, const struct sch_job *j);

/* J has reached its final state. Adds it to the summary of its array, if it has one. */
uint32_t sch__mail_array_ended(struct sch_ev *ev, const struct sch_job *j);

#endif
