/* sched/policy/limit.h: interface of limit.c. */
#ifndef SCHED_POLICY_LIMIT_H
#define SCHED_POLICY_LIMIT_H

#include "sched/record/state.h"
#include "sched/record/need_types.h"
#include "sched/state/tally.h"

/* REASON_None, or why J, wanting D for LIMIT_SEC in P, may not start now. EXTRA may be NULL. */
uint32_t sch__limit_start(const struct sch_state *st, const struct sch_job *j, const struct sch_part *p,
			  const struct sch_demand *d, int64_t limit_sec, const struct sch_extra *extra);
/* Where the first limit that holds the waiting J is one on the nodes of a group: sets RET to the nodes that
 * the group has already, which cost nothing, and gives how many more it may have. Else -1. */
int64_t sch__limit_nodes(const struct sch_state *st, const struct sch_job *j, const struct sch_part *p,
			 const struct sch_extra *extra, struct mu_bits *ret);
/* A limit on running jobs or on what they hold, which comes back when they end. */
struct sch_headroom {
	const struct sch_tally *tally; /* of the group; never NULL */
	uint32_t tres;		       /* SCH_TRES_MAX: jobs */
	uint32_t reason;	       /* of a job that waits for it */
	int64_t cap, left;
	bool of_assoc; /* else of a QOS */
	bool of_user;  /* only one user's jobs count */
};
/* All such limits, up to MAX, that apply to the pending J in P. EXTRA may be NULL. Returns their number. */
size_t sch__limit_headroom(const struct sch_state *st, const struct sch_job *j, const struct sch_part *p,
			   const struct sch_extra *extra, struct sch_headroom *ret, size_t max);
/* The QOS whose own LIMIT takes the place of that at S, which is one of a job's SPOTS; or NULL. TRES is SCH_TRES_MAX
 * for a limit that names no resource. */
const struct sch_qos *sch__overruling_qos(const struct sch_spot *spots, const struct sch_spot *s,
					  uint32_t limit, uint32_t tres);
/* The MaxTRESPerNode that applies to J in P. */
struct sch_node_limit sch__limit_per_node(const struct sch_state *st, const struct sch_job *j,
					  const struct sch_part *p);
/* Gives the waiting J a place among the jobs whose age counts, or takes it away, as the limits on those say.
 */
void sch__limit_accrue(struct sch_state *st, struct sch_job *j);
/* A limit that keeps a job from starting. Texts are State's. */
struct sch_blame {
	char kind;   /* A association, Q QOS, U user in a QOS, C account in a QOS */
	uint32_t id; /* of the association or QOS */
	const char *name, *owner, *whose, *tres; /* name: sacctmgr's words for it, the first is to be shown */
	int64_t limit, used, wanted;
	int64_t set_aside; /* of used: what running jobs may still use */
	uint32_t reason;
	bool of_job, seconds;
	bool never; /* the job would exceed it even if nothing else ran */
};
/* All limits, up to MAX, that keep J with demand D from starting in P, in the order in which sch__limit_start checks
 * them. Returns their number. */
size_t sch__limit_blame(const struct sch_state *st, const struct sch_job *j, const struct sch_part *p,
			const struct sch_demand *d, struct sch_blame *ret, size_t max);
bool sch__limit_counts(const struct sch_state *st, const struct sch_job *j,
		       const struct sch_blame *b); /* does the running J count under it? */
/* The longest that a job without a limit of its own may run by accounts and QOS; -1: no limit. */
int64_t sch__limit_wall(const struct sch_state *st, uint32_t assoc, const char *qos,
			const struct sch_part *p);
/* Whether J's priority in P is below the MinPrioThreshold that applies to it, or else below bf_min_prio_reserve. */
bool sch__below_reserve_priority(const struct sch_state *st, const struct sch_job *j,
				 const struct sch_part *p);
void sch__limits_time(struct sch_state *st, int64_t before_usec);
int64_t sch__limits_due(const struct sch_state *st);
/* Refuses a submission beyond a submit limit, or one that could never run where QOS says DenyOnLimit. */
int sch__limit_submit(const struct sch_state *st, const Mu__JobSpec *spec, const struct sch_want *w,
		      const Mu__Author *a, struct mu_err *err);
/* Shortens the time of a job that names none to what MaxWall and MaxTRESMins allow it. */
void sch__limit_time(const struct sch_state *st, const Mu__JobSpec *spec, struct sch_want *w);
/* Whether GrpTRESMins are used up anywhere under running jobs, and under J. With "safe" nobody is ended. */
bool sch__limits_spent(const struct sch_state *st);
bool sch__limit_spent(const struct sch_state *st, const struct sch_job *j);
/* REASON_None, or what J was allowed when it came, and is no more in P. */
uint32_t sch__access_lost(const struct sch_state *st, const struct sch_job *j, const struct sch_part *p);
/* Whether J's fair-share factor is below what its QOS insists on. */
bool sch__below_threshold(const struct sch_state *st, const struct sch_job *j);
bool sch__want_flag(const struct sch_state *st, const struct sch_want *w,
		    enum sch_qos_flag flag); /* of its QOS */
/* Account, association and QOS of a submission; defaults filled in. */
int sch__account_resolve(const struct sch_state *st, const Mu__JobSpec *spec, const Mu__Author *a,
			 struct sch_want *w, struct mu_err *err);
/* Whether the limits of QOS on submitted jobs leave room for J, which is in another. */
bool sch__limit_may_join(const struct sch_state *st, const struct sch_job *j, const char *qos);

#endif
