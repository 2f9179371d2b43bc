/* sched/state/tally.h: what demand.c, tally.c and limit.c share. The rest of the room asks account.h. */
#ifndef SCHED_TALLY_H
#define SCHED_TALLY_H

#include "sched/record/state.h"
#include "sched/state/submit_groups.h"

/* What a job without a time limit counts for. */
#define SCH_UNLIMITED_SEC (INT64_C(365) * 86400)

/* One tally, with what limits and usage go with it. */
struct sch_spot {
	char kind; /* A association, Q QOS, U user in a QOS, C account in a QOS */
	uint32_t id;
	const char *name;
	struct sch_tally *tally; /* NULL: nothing counted yet */
	const struct sch_caps *caps;
	struct sch_usage *usage; /* of A and Q */
	struct sch_rec *rec;
	struct sch_qos *qos;
};
enum { SCH_SPOTS = SCH_TREE_DEPTH_MAX + 2 + 6 };

struct sch_spot sch__assoc_spot(struct sch_assoc *a);
struct sch_spot sch__qos_spot(struct sch_qos *q);
/* Fills V, of SCH_SPOTS places, with where such a job counts, in the order in which limits hold; returns how
 * many. Names may be NULL or nobody's. */
uint32_t sch__spots(const struct sch_state *st, uint32_t assoc, const char *qos, const char *part_qos,
		    const char *user, const char *account, struct sch_spot *v);
/* Those of J in P, for a look at their limits. It may leave out a QOS that has none. */
uint32_t sch__limit_spots(const struct sch_state *st, const struct sch_job *j, const struct sch_part *p, struct sch_spot *v);
/* The same for a job that runs or ran. */
uint32_t sch__run_spots(const struct sch_state *st, const struct sch_job *j, struct sch_spot *v);
/* What a pass has given at S; NULL: nothing. */
const struct sch_tally *sch__extra_of(const struct sch_extra *extra, const struct sch_spot *s);
/* A node counts once for a group, however many of its jobs run there. How many S would have with D, of which
 * all are new where they are not known yet; and which it has. EXTRA may be NULL. */
int64_t sch__nodes_with(const struct sch_extra *extra, const struct sch_spot *s, const struct sch_demand *d);
void sch__nodes_of(const struct sch_state *st, const struct sch_extra *extra, const struct sch_spot *s,
		   struct mu_bits *ret);

/* A pending job counts in each of its partitions, and one that has started only in the partition that it got. So the
 * caller counts J out before its state or its requeue_after changes, and in again afterwards. */
void sch__count_submit(struct sch_state *st, const struct sch_job *j, int sign);
/* The same for several jobs of one association at once. */
void sch__count_submit_group(struct sch_state *st, uint32_t assoc, const struct sch_submit_group *jobs, int sign);
void sch__count_running(struct sch_state *st, struct sch_job *j, int sign);
/* While J, which is counted, is suspended: what it holds counts for limits, and no usage grows of it. */
void sch__count_pause(struct sch_state *st, struct sch_job *j, int sign);
/* The record of J's last run gains (SIGN 1) or loses (-1) the time from FROM_USEC to TO_USEC, which is past. The usage
 * follows, as if that had been known all along. */
void sch__count_span(struct sch_state *st, const struct sch_job *j, int64_t from_usec, int64_t to_usec, int sign);
/* The usage of an association or QOS at NOW_USEC, in seconds of the resource. */
uint64_t sch__spot_used_sec(const struct sch_state *st, const struct sch_spot *s, uint32_t tres, int64_t now_usec);
/* Each of these is called with -1 before and with 1 after a change of where jobs count, or of what is counted of them.
 * No row changes, and no job may change in between. None visits a pending job. */
void sch__recount_running(struct sch_state *st, int sign);		/* the list of TRES */
void sch__recount_started(struct sch_state *st, int sign);		/* the feature version */
void sch__recount_partition_qos(struct sch_state *st, int sign);	/* the QOS of partitions */
void sch__recount_qos(struct sch_state *st, const char *qos, int sign); /* a new QOS, which may be named already */
/* Counts it as started within the pass. */
void sch__limit_note(const struct sch_state *st, const struct sch_job *j, const struct sch_part *p,
		     const struct sch_demand *d, int64_t limit_sec, int sign, struct sch_extra *extra);
/* Tally as it stands at NOW: what running jobs may still use until their limits, in seconds of the resource.
 */
int64_t sch__tally_ahead(const struct sch_tally *t, uint32_t tres, int64_t now_usec);
/* The same together with MORE, a tally of a cycle, which may also take running jobs out. */
__int128 sch__tally_ahead_with(const struct sch_tally *t, const struct sch_tally *more, uint32_t tres, int64_t now_usec);

#endif
