/* sched/job/depend.h: interface of depend.c. */
#ifndef SCHED_APPLY_DEPEND_H
#define SCHED_APPLY_DEPEND_H

#include "sched/record/state.h"
#include "sched/state/depend_index.h"

/* Whether the dependency of S can no longer be satisfied. */
bool sch__depends_have_failed(const struct sch_state *st, const Mu__Submitted *s, struct mu_arena *arena);
/* Every job named is in State or among RESOLVED, and the kinds are known: 0 or MU_EDEPENDENCY. */
int sch__depends_check(const struct sch_state *st, const Mu__JobSpec *spec,
		       Mu__ResolvedParent *const *resolved, size_t count, struct mu_arena *arena,
		       struct mu_err *err);
/* J, in all indexes, has another name in its spec: singletons of both names are looked at. */
void sch__depend_renamed(struct sch_ev *ev, struct sch_job *j, uint64_t old_name_key);
void sch__depend_new(struct sch_ev *ev, struct sch_job *j, const Mu__JobSpec *spec,
		     Mu__ResolvedParent *const *resolved, size_t count);
/* sch__depend_new in two steps, for the next run of a completing job (next_run.h). The first gives that record its
 * letters. With the second, J takes them over when it is pending. */
void sch__depend_prepare(struct sch_ev *ev, const struct sch_job *j, const Mu__JobSpec *spec,
			 Mu__ResolvedParent *const *resolved, size_t count);
void sch__depend_adopt(struct sch_ev *ev, struct sch_job *j, const Mu__JobSpec *spec, const char *letters);
/* Of an array: tasks whose counterparts (aftercorr) have ended leave the others. J is in all indexes. */
void sch__depend_apart(struct sch_ev *ev, struct sch_job *j, Mu__ResolvedParent *const *resolved,
		       size_t count);
void sch__depend_again(struct sch_ev *ev, struct sch_job *j); /* looks at its open items */
/* A slice of WORK_DEPENDENTS; true after the last. */
bool sch__dependents_slice(struct sch_ev *ev, Mu__WorkRow *row);
/* P, which had ended as NODE_FAIL, has succeeded after all. Its dependents that have not started follow, in slices. */
void sch__depend_correct(struct sch_state *st, const struct sch_job *p);
void sch__depend_parent(struct sch_ev *ev, struct sch_job *p); /* P started or ended */
void sch__depend_kill(struct sch_ev *ev, struct sch_job *j);   /* where it never can and asked for it */
bool sch__depend_kills(const struct sch_state *st, const struct sch_job *j);

#endif
