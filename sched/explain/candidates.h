/* sched/explain/candidates.h: the nodes that a pending job may use, and what it lacks on them. */
#ifndef SCHED_EXPLAIN_CANDIDATES_H
#define SCHED_EXPLAIN_CANDIDATES_H

#include "sched/backfill/request.h"
#include "sched/explain/describe.h"

/* How long J needs its nodes, at the least. */
int64_t sch__least_length(const struct sch_job *j, const struct sch_part *part);

/* The scheduler's request of a job in one partition, narrowed to the reservation that it would run in. */
struct sch_candidates {
	struct sch_request request;
	const struct sch_resv *resv; /* may be NULL */
	bool confined;		     /* the reservation has made the nodes fewer */
};
void sch__candidates_init(const struct sch_state *st, const struct sch_job *j, const struct sch_part *part,
			  struct mu_arena *arena, struct sch_candidates *ret);
void sch__candidates_done(struct sch_candidates *c);

/* NULL if J takes any type, or no GPUs. */
const char *sch__requested_gpu_type(const struct sch_job *j);
bool sch__has_gpu_type(const struct sch_node *n, const char *type);

/* The jobs that the scheduler visits before the queue key POSITION of PART, in that order, of the partitions that have
 * some of NODES, or with NULL of all. */
const struct sch_job **sch__jobs_ahead(const struct sch_state *st, const struct sch_part *part,
				       uint64_t position, const struct mu_bits *nodes, struct mu_arena *arena,
				       size_t *ret_count);
/* True if the scheduler has found nothing but other jobs in the way of the pending job J. */
bool sch__waits_for_nodes(const struct sch_job *j);
/* The same, or J waits for a limit that the end of other jobs relieves. */
bool sch__waits_for_other_jobs(const struct sch_state *st, const struct sch_job *j);

/* Where several are short, the last is reported. */
enum sch_shortage { SCH_SHORT_NOTHING, SCH_SHORT_MEMORY, SCH_SHORT_CPUS, SCH_SHORT_DEVICES };
/* What WANT lacks on its node, of which ROOM is taken. */
enum sch_shortage sch__shortage(const struct sch_need *need, const struct sch_pick *want,
				const struct sch_room *room);
/* Counts N in RET's nodes_free, or in the short_ field of the resource that it lacks for one task. */
void sch__count_shortage(const struct sch_need *need, struct sch_node *n, Mu__Obstacle *ret);

/* Sets RET's resource, requested and held_nodes to what the job lacks now for the COUNT places of PICK. False if
 * each of them is free by itself. */
bool sch__describe_shortage(const struct sch_state *st, const struct sch_need *need,
			    const struct sch_pick *pick, uint32_t count, struct mu_arena *arena,
			    Mu__Obstacle *ret);

#endif
