/* sched/explain/describe.h: jobs and nodes as they appear in the explanation of a pending job. Results are in ARENA. */
#ifndef SCHED_EXPLAIN_DESCRIBE_H
#define SCHED_EXPLAIN_DESCRIBE_H

#include "proto/schema/why.pb-c.h"
#include "sched/record/state.h"
#include "sched/state/resv.h"

/* The most that one list names. Counts are always complete. */
enum { SCH_DESCRIBE_JOBS_MAX = 12, SCH_DESCRIBE_NODES_MAX = 8 };

/* Whether a job with that pending reason waits only for other jobs to leave it nodes. */
static inline bool sch__is_about_nodes(uint32_t reason)
{
	return reason == REASON_Resources || reason == REASON_Priority;
}

/* A copy of TEXT; NULL if it is NULL or empty. */
char *sch__describe_text(const char *text, struct mu_arena *arena);
/* NODES (by rank) as a host list; NULL if there are none. */
char *sch__describe_nodes(const struct sch_state *st, const struct mu_bits *nodes, struct mu_arena *arena);
Mu__WaitNode *sch__describe_node(const struct sch_node *n, struct mu_arena *arena);
/* Gives RET the count, the list and the first few of NODES. */
void sch__describe_outage(const struct sch_state *st, const struct mu_bits *nodes, struct mu_arena *arena,
			  Mu__Obstacle *ret);
Mu__WaitJob *sch__describe_job(const struct sch_job *j, struct mu_arena *arena);
/* R as an obstacle of J on NODES (NULL: on none), with its first period that ends after AFTER_USEC. */
Mu__Obstacle *sch__describe_reservation(const struct sch_state *st, const struct sch_resv *r,
					const struct sch_job *j, const struct mu_bits *nodes,
					int64_t after_usec, struct mu_arena *arena);
/* When J, which has an allocation, releases it at the latest; 0: unknown. */
int64_t sch__release_time(const struct sch_job *j, int64_t now_usec);
/* J, which has an allocation, with what it holds on the nodes ONLY (NULL: on all). */
Mu__WaitJob *sch__describe_holder(const struct sch_state *st, const struct sch_job *j,
				  const struct mu_bits *only, struct mu_arena *arena);

struct sch_job_list {
	Mu__WaitJob **job; /* those that end first */
	size_t named;
	uint32_t count;
};
void sch__job_list_append(struct sch_job_list *list, const struct sch_job *pending, struct mu_arena *arena);
/* Describes JOBS (values: struct sch_job with an allocation), and clears that map. */
struct sch_job_list sch__describe_holders(const struct sch_state *st, struct mu_map *jobs,
					  const struct mu_bits *only, struct mu_arena *arena);

#endif
