/* sched/select/timeline.h: what will be free when. Running jobs end at their limits; plans and reservations hold
 * resources for spans of time. Internal to the scheduler. */
#ifndef SCHED_TIMELINE_H
#define SCHED_TIMELINE_H

#include "sched/record/state.h"
#include "sched/select/timeline_update.h"
#include "sched/select/view.h"
#include "sched/state/resv.h"

struct sch_overlay;

/* What a plan or a reservation holds of one node. */
struct sch_line_span {
	struct sch_line_span *next;
	const struct sch_plan *plan; /* NULL for a reservation */
	const struct sch_resv *resv;
	bool merged; /* it stands for all further reservations of a node that has very many */
	int64_t from_usec, until_usec;
	struct sch_use use;
};

/* Something on one node is taken or given back. */
struct sch_line_delta {
	int64_t at_usec;
	const struct sch_plan *plan;
	const struct sch_line_span *span; /* NULL for a running job */
	const struct sch_line_end *end;
	const struct sch_use *use;
	/* By how much the free amounts change. Shared CPUs and reserved cores and GPUs count as free. */
	int64_t mem_mib;
	int32_t cpus, gpus;
	int8_t jobs, exclusive; /* and the numbers of such holders */
	bool take;
};

/* The deltas of one node in order of time, what is given back first. */
struct sch_line_order {
	const struct sch_line_end *ends; /* the heads of the node's lists when it was made */
	const struct sch_line_span *spans;
	struct sch_line_delta *v;
	uint32_t count, cap;
};

/* A running or planned job that has licenses. */
struct sch_line_lic {
	struct sch_line_lic *next;
	const struct sch_job *job;
	const struct sch_plan *plan;
	int64_t from_usec, until_usec; /* FROM_USEC is 0 for a job that runs in the state */
	bool is_out;		       /* it does not count, as in a trial without the job */
};

struct sch_line {
	const struct sch_state *st;
	struct mu_arena *arena;
	const struct sch_overlay *rooms; /* what is taken now */
	int64_t now_usec;
	struct sch_line_end **ends;   /* by rank */
	struct sch_line_span **spans; /* by rank */
	struct sch_line_order *order; /* by rank */
	struct sch_line_lic *lic; /* see license_line.h */
	const struct sch_timeline_cache *cache; /* of State, without ROOMS */
	uint64_t *steps;
	uint64_t *setup_steps; /* if not NULL, also counts the work that every new timeline repeats */
	uint32_t plan_count;   /* dropped ones too */
	uint32_t epoch;	       /* see sch__line_forget */
	bool sharing;	       /* plans share CPUs */
	struct mu_bits changed; /* nodes whose plans or ends differ from the rows, or did; in the arena */
	uint64_t changes;	/* to that set */
	uint64_t failed_selections; /* of sch__line_earliest, at times that had enough offers */

	struct sch_job_plans *by_job; /* a hash table that is never iterated */
	uint32_t job_count, job_cap;
	uint32_t resvs_loaded;	     /* entries of the reservation index */
	int64_t resvs_until_usec;    /* the start of the next entry */
	int64_t resvs_last_end_usec; /* 0 until needed */
	uint8_t *resv_spans;	     /* by rank: how many a node has */
	struct mu_bits resvs_merged; /* nodes that have a merged span; in the arena */
	const int64_t *times;	     /* moments at which something becomes free, ascending; NULL until needed */
	int64_t *new_times;	     /* not yet merged into TIMES */
	uint32_t time_count, new_count, new_cap;

	/* Memory for answers: */
	struct sch_availability *availability;
	struct sch_gap_trees *gaps;
	struct sch_sweep_memory *sweep;
	struct sch_license_profile *licenses;
	uint16_t *share_times;
	uint32_t times_cap;
	struct sch_room peak;
	struct sch_gres_room gres[SCH_GRES_PER_NODE];
	struct sch_gpu_load *load; /* SCH_SHARED_GPUS_MAX of them, once a node with sharing was looked at */
};

/* Builds the timeline over ROOMS from the running jobs; stored_plans.h adds the plans. It is valid until State changes or
 * ARENA is reset. */
void sch__line_init(struct sch_line *line, const struct sch_overlay *rooms, struct mu_arena *arena,
		    uint64_t *steps);
/* Searches remember upper bounds of what is free. Call this when a running job will end sooner than the timeline
 * knew, or a plan is dropped that is ahead of the last job that searched. */
static inline void sch__line_forget(struct sch_line *line)
{
	line->epoch++;
}

/* ---- running jobs ---- */

const struct mu_bits *sch__row_cpus(const Mu__AllocNode *row, struct mu_arena *arena);
/* Adds the end of a job that has started meanwhile. */
void sch__line_ends(struct sch_line *line, const struct sch_node *n, const struct sch_job *j,
		    const struct sch_part *p, const Mu__AllocNode *row, bool exclusive, int64_t at_usec);
/* Replaces N's cached ends by copies that may be changed, and returns the list. */
struct sch_line_end *sch__line_own_ends(struct sch_line *line, const struct sch_node *n);
/* J was taken OUT of the rooms, or put back: its end on N gives nothing, or does again. */
void sch__line_lift(struct sch_line *line, const struct sch_node *n, const struct sch_job *j, bool out);
/* Moves E, one of sch__line_own_ends of N, to another time. The caller then calls sch__line_forget. */
void sch__line_move_end(struct sch_line *line, const struct sch_node *n, struct sch_line_end *e, int64_t at_usec);
/* Removes J's end on N for good, so that another can take its place. */
void sch__line_drop_end(struct sch_line *line, const struct sch_node *n, const struct sch_job *j);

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

/* ---- plans ---- */

/* What a new plan consists of. PICK is copied. */
struct sch_plan_draft {
	const struct sch_job *job;
	const struct sch_need *need;
	int64_t start_usec, length_usec;
	const struct sch_pick *pick;
	uint32_t count;
	bool claim;
	bool is_kept;	 /* see sch_plan */
	const struct sch_use *use; /* what it holds of each node, if that is known */
	const struct sch_view *view; /* in which its place was found; NULL for a claim or a stored plan */
};

struct sch_plan *sch__line_plan(struct sch_line *line, const struct sch_plan_draft *draft);
/* The plan stays readable. */
void sch__line_unplan(struct sch_line *line, struct sch_plan *plan);
void sch__line_unplan_job(struct sch_line *line, const struct sch_job *job);
/* The first of the job's plans; NULL if it has none. */
struct sch_plan *sch__line_plans(const struct sch_line *line, uint32_t job_id);

/* ---- reservations ---- */

/* Adds the reservations that begin before UNTIL_USEC. The questions below do so themselves. */
void sch__line_load_resvs(struct sch_line *line, int64_t until_usec);

/* ---- questions ---- */

/* The whole GPUs that USE has of N. */
static inline uint64_t sch__gpus_in_use(const struct sch_node *n, const struct sch_use *use)
{
	uint64_t gpus = 0;

	for (uint64_t entries = use->gres ? n->gpu_entries : 0; entries; entries &= entries - 1)
		gpus += use->gres[__builtin_ctzll(entries)];
	return gpus;
}

bool sch__line_sees(const struct sch_view *view, const struct sch_line_span *s, const struct sch_node *n);

static inline bool sch__delta_counts(const struct sch_view *view, const struct sch_line_delta *d,
				     const struct sch_node *n)
{
	if (d->plan)
		return sch__respects(view, d->plan);
	return d->span ? sch__line_sees(view, d->span, n) : !d->end->out;
}

/* Valid until something is added to N. */
const struct sch_line_order *sch__line_order(struct sch_line *line, const struct sch_node *n);
/* The most that is taken of N at any moment of WINDOW (sch__line_window); valid until the next call. */
const struct sch_room *sch__line_room(const struct sch_overlay *window, const struct sch_node *n);
/* Whether it depends on the other jobs which of N's devices a job gets. */
bool sch__has_choice_of_devices(const struct sch_need *need, const struct sch_node *n);
/* Whether a plan without such a choice holds as much of B as of A. */
bool sch__uses_the_same(const struct sch_need *need, const struct sch_pick *a, const struct sch_pick *b);
/* All moments after now at which something becomes free, ascending. */
const int64_t *sch__line_moments(struct sch_line *line, uint32_t *ret_count);
/* The next of them after AT; 0: none. */
int64_t sch__line_after(struct sch_line *line, int64_t at_usec);

#endif
