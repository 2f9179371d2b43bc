/* sched/state/recovery.h: stores the fault of a job's run and the progress of its automatic resume.
 * The rules are in sched/fault/resume.h. */
#ifndef SCHED_STATE_RECOVERY_H
#define SCHED_STATE_RECOVERY_H

#include "sched/record/recovery_row.h"

/* Records a fault of the present run in all components of J. The first hardware fault stays, and replaces a hang.
 * NODE and DETAIL may be NULL. Below SCH_LEVEL_RESUME these do nothing. */
void sch__fault_note(struct sch_state *st, struct sch_job *j, Mu__FaultKind kind, const char *node,
		     const char *detail);
void sch__fault_note_gpu(struct sch_state *st, struct sch_job *j, const char *node, uint32_t gpu,
			 const char *detail);

static inline bool sch__fault_is(const struct sch_job *j, Mu__FaultKind kind)
{
	return j->run && j->run->recovery.fault && j->run->recovery.fault->kind == kind;
}

/* When the controllers ended the last run of J. That is after its End if they had waited for silent nodes. */
static inline int64_t sch__closed_usec(const struct sch_job *j)
{
	return j->end_usec + (j->run ? j->run->recovery.silent_usec : 0);
}

static inline bool sch__resume_is_checking(const struct sch_job *j)
{
	return j->run && j->run->recovery.phase == MU__RESUME_PHASE__RESUME_CHECKING;
}

static inline bool sch__resume_is_expediting(const struct sch_job *j)
{
	return j->run && j->run->recovery.phase == MU__RESUME_PHASE__RESUME_EXPEDITING;
}

/* J, which has run, keeps its healthy nodes until KEEP_UNTIL_USEC; 0: it keeps none. */
void sch__resume_set_phase(struct sch_state *st, struct sch_job *j, Mu__ResumePhase phase,
			   int64_t keep_until_usec);

/* The jobs that keep nodes, the earliest expiry first. AFTER is NULL for the first. */
struct sch_job *sch__keeper_next(const struct sch_state *st, const struct sch_job *after);

/* Whether the node of A was lost, killed tasks, or was named as the cause of the end of the run of J. */
bool sch__alloc_has_failed(const struct sch_job *j, const struct sch_alloc *a);

/* Adds the ranks of the nodes that the component J keeps to NODES. */
void sch__kept_nodes(const struct sch_state *st, const struct sch_job *j, struct mu_bits *nodes);

#endif
