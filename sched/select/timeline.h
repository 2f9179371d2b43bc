/* sched/select/timeline.h: what will be free when, and the planned starts of waiting jobs that lie on it. Internal
 * to the room. */
#ifndef SCHED_TIMELINE_H
#define SCHED_TIMELINE_H

#include "sched/state/resv.h"
#include "sched/record/state.h"
#include "sched/select/timeline_update.h"

struct sch_overlay;

/* What will be free when: running jobs end at their limits, planned jobs take their places. */
struct sch_line_span { /* a planned job on one node */
	struct sch_line_span *next;
	const struct sch_job *job;
	const struct sch_resv *resv; /* or what a reservation keeps */
	int64_t from_usec, until_usec;
	bool dead;
	struct sch_use use;
};
struct sch_line_delta;
struct sch_line_order { /* of one node: made again when the heads of its lists have changed */
	const struct sch_line_end *ends;
	const struct sch_line_span *spans;
	struct sch_line_delta *v;
	uint32_t count, cap;
};
struct sch_line_lic { /* a running or planned job that has licences */
	struct sch_line_lic *next;
	const struct sch_job *job;
	int64_t from_usec, until_usec;
	bool plan, dead;
};
struct sch_line {
	const struct sch_state *st;
	struct mu_arena *arena;
	const struct sch_overlay *rooms; /* what is taken now */
	int64_t now_usec;
	struct sch_line_end **ends;   /* by rank */
	struct sch_line_span **spans; /* by rank */
	struct sch_line_order *order; /* by rank */
	uint32_t span_count;
	const struct sch_timeline_cache *cache; /* of State, without ROOMS */
	const int64_t *times; /* moments at which something becomes free, ascending; NULL until needed */
	int64_t *new_times;   /* not yet merged into TIMES */
	uint32_t time_count, new_count, new_cap;
	uint64_t *steps;
	uint64_t *setup_steps; /* if not NULL, also counts the first sorting of each node, which every line repeats */
	/* Whose eyes look: */
	const struct sch_job *me;	 /* its own plan, and its components', do not count; may be NULL */
	bool siblings;			 /* but those do: they are being planned with it */
	bool above_only;		 /* nor do those of jobs behind it */
	const struct sch_part *me_in;	 /* the partition that says who is behind; NULL: its first */
	bool no_spans, claims_only;	 /* nor does any; nor any but a claim */
	bool veiled;			 /* the rooms show already which CPUs are kept by reservations */
	const struct sch_resv *in;	 /* the reservation it would run in */
	const char *licenses;		 /* what it needs of them; NULL: none */
	struct sch_line_lic *lic;	 /* who has licences when */
	const char *share;		 /* the partition with whose jobs it would share CPUs; NULL: none */
	uint32_t share_most, share_full; /* as of struct sch_need */
	uint32_t share_cpus;		 /* of a node it has no more */
	bool sharing;			 /* plans share CPUs */
	uint16_t *share_times;		 /* share.c's memory */
	uint32_t times_cap;
	struct sch_room peak; /* the answer's memory */
	struct sch_gres_room gres[SCH_GRES_PER_NODE];
	struct sch_gpu_load *load; /* SCH_SHARED_GPUS_MAX of them, once a node with sharing was looked at */
};
/* Builds the line over ROOMS from the running jobs and the plans in State. It is valid until State changes or
 * ARENA is reset. */
void sch__line_init(struct sch_line *line, const struct sch_overlay *rooms, struct mu_arena *arena,
		    uint64_t *steps);
bool sch__line_sees(const struct sch_line *line, const struct sch_line_span *s, const struct sch_node *n);
const struct mu_bits *sch__row_cpus(const Mu__AllocNode *row, struct mu_arena *arena);
void sch__line_ends(struct sch_line *line, const struct sch_node *n, const struct sch_job *j,
		    const struct sch_part *p, const Mu__AllocNode *row, bool exclusive,
		    int64_t at_usec); /* a start made meanwhile */
/* Replaces N's cached ends by copies that may be changed, and returns the list. */
struct sch_line_end *sch__line_own_ends(struct sch_line *line, const struct sch_node *n);
/* A job that is completing or overdue ends right after now. */
static inline int64_t sch__end_time(const struct sch_line *line, const struct sch_line_end *e)
{
	return e->at_usec > line->now_usec ? e->at_usec : line->now_usec + 1;
}
/* False if nothing in the list from E on ends by AT. */
static inline bool sch__any_end_by(const struct sch_line_end *e, int64_t at_usec)
{
	return e && (!e->cached || e->at_usec <= at_usec);
}
/* J was taken OUT of the rooms, or put back: its end on N gives nothing, or does again. */
void sch__line_lift(struct sch_line *line, const struct sch_node *n, const struct sch_job *j, bool out);
/* Sets gpu_set in PICK. */
void sch__line_plan(struct sch_line *line, const struct sch_job *j, const struct sch_need *need,
		    int64_t from_usec, int64_t until_usec, struct sch_pick *pick, uint32_t count);
/* J has its licences for the span. */
void sch__line_lic(struct sch_line *line, const struct sch_job *j, int64_t from_usec, int64_t until_usec,
		   bool plan);
bool sch__line_licences(struct sch_line *line, int64_t from_usec,
			int64_t until_usec); /* of whose eyes look */
void sch__line_unplan(struct sch_line *line, const struct sch_job *j, const struct sch_pick *pick,
		      uint32_t count); /* its places on the nodes of PICK */
/* The most that is taken of N at any moment from FROM to before UNTIL; valid until the next call. */
const struct sch_room *sch__line_room(struct sch_line *line, const struct sch_node *n, int64_t from_usec,
				      int64_t until_usec);
/* An upper bound of the CPUs that are free on a set of nodes, at each moment at which something becomes free.
 * It stays one when starts and plans are added to the line. */
struct sch_cpu_profile {
	const int64_t *at_usec; /* ascending */
	const int64_t *free_cpus;
	uint32_t count;
};
/* The profile of the usable NODES, with the plans that the line is set to see. Its memory is the line's. */
struct sch_cpu_profile sch__line_profile(struct sch_line *line, const struct mu_bits *nodes);
/* The first index from FROM on at which CPUS stay free for LENGTH; profile->count if there is none. */
uint32_t sch__profile_fit(const struct sch_cpu_profile *profile, uint32_t from, uint64_t cpus, int64_t length_usec);
/* The fewest CPUs on which a job of SHAPE can run. */
uint64_t sch__least_cpus(const struct sch_shape *shape);
/* The next moment after AT at which something becomes free; 0: none. */
int64_t sch__line_after(struct sch_line *line, int64_t at_usec);

#endif
