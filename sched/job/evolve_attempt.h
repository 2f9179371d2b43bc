/* sched/job/evolve_attempt.h: interface of evolve_attempt.c. */
#ifndef SCHED_APPLY_EVOLVE_ATTEMPT_H
#define SCHED_APPLY_EVOLVE_ATTEMPT_H

#include "sched/fault/end_record.h"
#include "sched/state/resv.h"
#include "sched/record/state.h"

/* SHORTER_SEC: a limit below the one it asked for; 0: none. FROM: the moment from which it is counted. */
void sch__job_start(struct sch_ev *ev, struct sch_job *j, const struct sch_part *p, const struct sch_resv *in,
		    struct sch_alloc *alloc, uint32_t count, bool exclusive, int64_t shorter_sec,
		    int64_t from_usec);
void sch__alloc_released(struct sch_ev *ev, struct sch_job *j, struct sch_alloc *a);
void sch__run_name_nodes(struct sch_ev *ev, struct sch_run *run); /* after its allocation changed */
/* RUNNING or SUSPENDED -> COMPLETING, with all components of its job. CAUSE decides the rest; see run_ends.def. */
void sch__job_ending(struct sch_ev *ev, struct sch_job *j, enum sch_end_cause cause);
/* The same for an END that is already decided; alone: without the other components. */
void sch__job_ending_as(struct sch_ev *ev, struct sch_job *j, struct sch_run_end end);
void sch__job_ending_alone(struct sch_ev *ev, struct sch_job *j, struct sch_run_end end);
/* Corrects the End of J's last run, and with it the usage. */
void sch__job_move_end(struct sch_state *st, struct sch_job *j, int64_t end_usec);
/* Moves the End of a completing job and its components back, unless that would be before a start, resize or suspension. */
void sch__job_backdate_end(struct sch_ev *ev, struct sch_job *j, int64_t end_usec);
/* What sch__job_settle does in the end: J is COMPLETING and nothing has to happen any more. */
void sch__job_over(struct sch_ev *ev, struct sch_job *j);
void sch__job_settle(struct sch_ev *ev,
		     struct sch_job *j); /* COMPLETING with nothing open -> final, or waiting again */
/* The same for all components, which wait for each other while their end is provisional. */
void sch__job_settle_all(struct sch_ev *ev, struct sch_job *j);
void sch__job_end_waiting(struct sch_ev *ev, struct sch_job *j, uint32_t state); /* likewise */
void sch__job_end_waiting_alone(struct sch_ev *ev, struct sch_job *j, uint32_t state);
void sch__job_node_failed(struct sch_ev *ev, struct sch_job *j, const struct sch_node *n);
void sch__job_wait_again(struct sch_ev *ev, struct sch_job *j);
void sch__step_put(struct sch_state *st, struct sch_job *j, uint32_t attempt, const Mu__StepRow *row);
/* True if a node failure ended the last run of J, and nothing else has happened to J since. */
bool sch__job_interrupted(const struct sch_job *j);
/* That run had in fact finished at END_USEC, with END. The caller has recorded its exit code. */
void sch__job_finish_late(struct sch_ev *ev, struct sch_job *j, struct sch_run_end end, int64_t end_usec);
bool sch__step_has_ended(struct sch_ev *ev, uint32_t job, uint32_t attempt, uint32_t step);
/* Ends the open steps of the current run, if its batch host is lost or has released it. */
void sch__steps_close(struct sch_ev *ev, struct sch_job *j);
int sch__step_load(struct sch_state *st, const Mu__StepRow *row);
/* Asserts that sched/record/job_transitions.h allows the change. */
void sch__job_set_state(struct sch_ev *ev, struct sch_job *j, uint32_t state);
/* The latest time in the stored steps of J's run, apart from the extern step and guessed ends. 0: there is none.
 * It walks those steps, but unpacks none. */
int64_t sch__steps_last_usec(const struct sch_state *st, const struct sch_job *j);

#endif
