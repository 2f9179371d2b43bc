/* sched/backfill/pass.h: one slice of a pass while it is made. Internal to decide.c, pass.c, promise.c and together.c;
 * all memory is the slice's arena's, but for bit sets and maps, which decide.c opens and closes. */
#ifndef SCHED_PASS_H
#define SCHED_PASS_H

#include "proto/base/map_walk.h"
#include "sched/select/place.h"
#include "sched/select/timeline.h"
#include "sched/state/resv.h"

/* One shape in one partition, as far as this slice has found out. */
struct sch_attempt {
	struct sch_attempt *next;
	const struct sch_part *part;
	struct sch_need need;
	struct mu_bits nodes, required;
	uint32_t hint;
	uint32_t reason; /* never runs as things are: why; else REASON_None */
	const char *detail;
	bool failed; /* did not fit in this slice; will not, because rooms only shrink */
	int64_t
	    failed_usec; /* 0, or: nor does a job of this length fit between the plans as they were then */
	uint32_t failed_moves;
	/* Nobody can give way to such a job, of this QOS, with no higher priority, nor a shorter one. */
	bool hunted;
	const struct sch_str *hunted_qos;
	uint32_t hunted_priority;
	int64_t hunted_usec;
};
struct sch_pass_begun { /* one node of a start of this slice */
	const struct sch_node *node;
	const Mu__AllocNode *row;
	int64_t until_usec;
	bool exclusive;
	const struct sch_job *job;
	const struct sch_part *part;
};
enum { SCH_LANE_BATCH = 32 };
struct sch_lane {
	struct sch_part *part;
	uint32_t tier;
	struct sch_job *head;			  /* NULL: nothing left to visit */
	uint64_t head_key, blocked_key, seen_key; /* seen: visited last by this pass */
	bool blocked;
	struct sch_job *blocker;
	struct sch_job *batch[SCH_LANE_BATCH]; /* from BATCH_NEXT on, the jobs right behind HEAD */
	uint64_t batch_key[SCH_LANE_BATCH];
	uint32_t batch_next, batch_count;
	struct mu_map_walk queue; /* the jobs behind those */
};
struct sch_pass_list {
	void **v;
	size_t count, cap;
};
/* What this slice has started of a job: for an array's record, how many tasks, and which is next. */
struct sch_pass_taken {
	uint32_t count, next; /* next: ordinal from which on none was taken */
};
/* A running job that could give way, of a heterogeneous one all components. */
struct sch_held {
	struct sch_job *job;
	struct sch_alloc *alloc;
};
struct sch_victim {
	struct sch_job *job; /* the first */
	struct sch_held *held;
	uint32_t held_count;
	uint32_t rank, second; /* its place in the order */
	uint8_t how;	       /* enum sch_preempt_how */
	bool wanted, lifted;
	int64_t grace_usec, gone_usec; /* gone: when it is out, by its grace or by its own limit */
};
struct sch_pass {
	const struct sch_state *st;
	struct mu_arena *arena;
	uint64_t steps, budget;
	uint64_t setup; /* steps before the first job: a slice visits one at least */
	size_t bytes;
	Mu__Decided *d;
	struct sch_pass_list start, reason, plan, stop, lost, preempt, resume;
	struct sch_overlay overlay;
	struct mu_bits avail; /* open nodes that no blocked job keeps */
	struct mu_bits set_aside; /* open nodes that only jobs which resume may have; see expedite.h */
	struct mu_bits kept;  /* nodes kept for blocked jobs, of stopped partitions and others */
	struct mu_bits named; /* of those: required by jobs that stopped no partition */
	struct sch_lane *lane;
	uint32_t lane_count;
	struct sch_attempt **attempt; /* by shape id */
	struct sch_pass_list attempts;
	struct mu_map started;	/* struct sch_pass_taken by job id */
	struct mu_map families; /* struct sch_pass_taken by array id: all its tasks together */
	uint32_t ids;		/* new job ids that the starts will take */
	struct mu_bits arrays;	/* nodes for which more tasks of an array wait than have a plan */
	struct sch_extra extra; /* what this slice has started, as limits count it */
	struct sch_pick *pick;
	int64_t limit_sec; /* shorter than the job's own, with which it is about to start; 0: none */
	bool veiled;
	const struct sch_resv *in; /* the reservation that the job being visited would run in */
	struct sch_prey *prey;	   /* who could give way, by whose jobs ask */
	struct mu_map preempted;   /* jobs that give way, or go on again, by this slice */
	bool claims;		   /* plans stand for which others give way */
	bool claiming;		   /* their jobs start: where one comes late, the plans of others move */
	/* Backfill: */
	struct sch_line *line; /* NULL until a plan stands or is needed */
	bool line_due;	       /* plans stand: the line is made before the first job that could start or be planned */
	struct sch_pass_list begun;
	struct sch_capacity *capacity; /* by partition; see capacity.h */
	bool personal;	      /* it matters whose job is where: attempts are by user */
	uint32_t reserved;    /* jobs visited in this pass whose plan stands */
	uint32_t moves;	      /* plans of this slice that gave up a place */
	uint32_t made;	      /* first plans of this slice */
	uint32_t given_up;    /* plans in State whose jobs started in this slice or lost them */
	struct sch_job *last; /* of the jobs with plans, the one visited last */
};

/* Makes the next job of the queue the head; NULL at the end. */
void sch__lane_advance(struct sch_lane *l);

/* What a slice has said and taken so far */
void sch__pass_add(struct sch_pass *p, struct sch_pass_list *l, void *item, size_t bytes);
/* True when the slice has used up its steps or bytes. */
bool sch__pass_exhausted(const struct sch_pass *p);
/* What the slice has started of J; NULL: nothing. */
struct sch_pass_taken *sch__pass_taken(const struct sch_pass *p, const struct sch_job *j);
bool sch__pass_all_taken(const struct sch_pass *p,
			 const struct sch_job *j); /* nothing of J is left to visit */
uint32_t sch__pass_array_room(const struct sch_pass *p, const struct sch_job *j);
bool sch__pass_more_behind(const struct sch_pass *p, const struct sch_job *j);
/* Says in S which task of J starts, and notes that it does. */
void sch__pass_take_task(struct sch_pass *p, const struct sch_job *j, Mu__Start *s);

#endif
