/* sched/job/resolve.h: interface of resolve.c. */
#ifndef SCHED_APPLY_RESOLVE_H
#define SCHED_APPLY_RESOLVE_H

#include "sched/record/state.h"

/* Leaves A only the names of groups that some AllowGroups has: the others would lie in the log for nothing.
 */
void sch__keep_allowed_groups(const struct sch_state *st, Mu__Author *a);
int sch__resolve(const struct sch_state *st, const Mu__JobSpec *spec, const Mu__Author *author,
		 struct mu_arena *arena, struct sch_want *ret, struct mu_err *err);
/* The same for a new job. With EnforcePartLimits=NO, it may wait for a partition to allow its account and QOS. */
int sch__resolve_submitted(const struct sch_state *st, const Mu__JobSpec *spec, const Mu__Author *author,
			   struct mu_arena *arena, struct sch_want *ret, struct mu_err *err);

/* What is checked of a request. The rest stays as the job has it. */
enum {
	SCH_CHECK_PARTITION =
	    1,		       /* whether the partitions take new jobs of its owner; needs SIZE and ACCOUNT */
	SCH_CHECK_ACCOUNT = 2, /* the association and the QOS */
	SCH_CHECK_SIZE = 4,    /* all that it asks of nodes */
	SCH_CHECK_TIME = 8,
	SCH_CHECK_DEADLINE = 16,
	SCH_CHECK_LICENSES = 32,
	SCH_CHECK_RESERVATION = 64,
	SCH_CHECK_ALL = 127
};
struct sch_scope {
	const struct sch_job *job; /* the one that is updated; NULL only with SCH_CHECK_ALL */
	unsigned checks;
	bool by_root;			 /* root acts for the owner */
	bool limit_granted, qos_granted; /* an operator has chosen them */
	bool may_be_barred;		 /* by its partitions' lists of accounts and QOS */
};
/* AUTHOR is the job's owner, but an operator if the one who asks is. */
int sch__resolve_within(const struct sch_state *st, const Mu__JobSpec *spec, const Mu__Author *author,
			const struct sch_scope *scope, struct mu_arena *arena, struct sch_want *ret,
			struct mu_err *err);
/* Sets the size in W to that with which J, whose options are SPEC, was admitted. */
void sch__want_size_of(const struct sch_state *st, const struct sch_job *j, const Mu__JobSpec *spec,
		       struct sch_want *w);

/* The code of what in P's limits, or in its nodes, the job can never meet; 0 when it fits. */
int sch__part_limits(const struct sch_state *st, const struct sch_part *p, const Mu__JobSpec *spec,
		     const struct sch_want *w, const Mu__Author *author);
int sch__part_size(const struct sch_state *st, const struct sch_part *p, const struct sch_shape *shape,
		   const struct sch_want *w, struct mu_arena *arena, struct mu_err *err);
/* Refuses what a submission may not ask of AUTHOR's job. */
int sch__rights(const Mu__JobSpec *spec, const Mu__Author *author, struct mu_err *err);
int64_t sch__part_limit(const struct sch_part *p, const Mu__JobSpec *spec); /* the limit a job gets there */
/* The same, lowered to MaxTime if --time-min allows that, the job has one partition, and not MAY_EXCEED. */
int64_t sch__allowed_limit(const struct sch_state *st, const struct sch_part *p, const Mu__JobSpec *spec,
			   bool may_exceed);

#endif
