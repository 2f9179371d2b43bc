/* sched/select/place.h: interface of place.c. */
#ifndef SCHED_SELECT_PLACE_H
#define SCHED_SELECT_PLACE_H

#include "sched/select/need.h"
#include "sched/select/timeline.h"
#include "sched/record/state.h"

bool sch__node_serves(const struct sch_need *need, struct sch_node *n); /* could ever, when empty */
/* What N could give of R at most; no tasks: it cannot serve. */
struct sch_pick sch__fit(const struct sch_need *need, struct sch_node *n, const struct sch_room *r);
/* With whom a job would share CPUs. */
struct sch_share_look {
	const char *part;    /* the partition with whose jobs it shares; NULL: none */
	uint32_t most, full; /* share and share_full of struct sch_need */
	uint32_t cpus;	     /* of a node it has no more */
};
/* Rooms seen by a placement: State's, with copies laid over where a pass has taken or given. */
struct sch_overlay {
	const struct sch_state *st;
	struct sch_room **room; /* by rank; NULL: State's own */
	uint32_t *used;
	uint32_t used_count;
	struct sch_line *line; /* not NULL: rooms are what the line leaves from FROM until UNTIL */
	const struct sch_view *view;
	struct sch_share_look share;
	int64_t from_usec, until_usec;
	uint32_t cpus;		      /* that who looks would have of the node, where that is known; else 0 */
	struct sch_guest **guest;     /* by rank: starts laid over; may be NULL */
	const struct sch_job *absent; /* does not count as company; may be NULL */
	struct sch_choice_notes *notes; /* see choose.h; NULL except in a trace */
};
/* The rooms that LINE leaves to VIEW throughout a span of time. */
static inline struct sch_overlay sch__line_window(struct sch_line *line, const struct sch_view *view,
						  int64_t from_usec, int64_t until_usec)
{
	return (struct sch_overlay){
	    .st = line->st, .line = line, .view = view, .from_usec = from_usec, .until_usec = until_usec};
}
struct sch_guest {
	struct sch_guest *next;
	const struct sch_job *job;
	const struct sch_part *part;
	uint32_t cpus;
	const struct mu_bits *cpu; /* which; borrowed */
};
/* False where N has too few CPUs for TASKS, whatever else it has: told of most nodes of a full cluster, and
 * cheaply. True promises nothing. */
bool sch__cpus_reach(const struct sch_need *need, const struct sch_overlay *o, const struct sch_node *n,
		     uint32_t tasks);
void sch__overlay_init(struct sch_overlay *o, const struct sch_state *st, struct mu_arena *arena);
void sch__overlay_free(struct sch_overlay *o);
const struct sch_room *sch__overlay_see(const struct sch_overlay *o, const struct sch_node *n);
struct sch_room *sch__overlay_own(struct sch_overlay *o, const struct sch_node *n, struct mu_arena *arena);
/* Which CPUs, how much memory, which devices of PICK's node: an AllocNode in ARENA. */
Mu__AllocNode *sch__cut(const struct sch_need *need, const struct sch_pick *pick, const struct sch_room *r,
			struct mu_arena *arena);
/* CPUs that are given out together: a CPU, a core or a socket. */
uint32_t sch__step_of(const struct sch_need *need, const struct sch_node *n);
uint32_t sch__socket_cpus(const struct sch_node *n); /* CPUs of one socket */
/* CPUs of N that the job may be charged for, if other jobs of its partition hold HELD; UINT32_MAX: any. */
uint32_t sch__cpu_cap(const struct sch_need *need, const struct sch_node *n, uint32_t held);
/* CPUs that sch__cut would take, and the most that it might of N, however the tasks are dealt out. */
uint32_t sch__use_cpus(const struct sch_need *need, const struct sch_pick *pick);
uint32_t sch__use_most(const struct sch_need *need, struct sch_node *n);
uint64_t sch__use_gpus(const struct sch_need *need, const struct sch_pick *pick);
uint64_t sch__use_mem(const struct sch_need *need, const struct sch_pick *pick, uint32_t cpus);
/* What sch__cut would take of R. RET->gres lies in ARENA. */
void sch__use(const struct sch_need *need, const struct sch_pick *pick, const struct sch_room *r,
	      struct mu_arena *arena, struct sch_use *ret);

/* The usable CPUs that come with one core of N; 1 unless whole cores are allocated. */
uint32_t sch__core_cpus(const struct sch_need *need, const struct sch_node *n);
/* The tasks that cover the CPUs which the job needs on N for its memory under MaxMemPerCPU; 0 if it needs none. */
uint64_t sch__tasks_for_memory(const struct sch_need *need, const struct sch_node *n);

#endif
