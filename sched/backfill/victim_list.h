/* sched/backfill/victim_list.h: the running jobs that may be preempted, and what each would lose.
 *
 * A list is made for one search, from the jobs on some nodes. sch__may_take further bounds each search. See
 * sched/job/preempt.h for who may preempt whom by PreemptType. */
#ifndef SCHED_BACKFILL_VICTIM_LIST_H
#define SCHED_BACKFILL_VICTIM_LIST_H

#include "sched/backfill/cycle.h"

struct sch_held {
	struct sch_job *job;
	struct sch_alloc *alloc;
	uint32_t rank; /* of its node */
};

/* How far a running job is taken out of the slice's picture of the cluster. */
enum sch_removal {
	SCH_NOT_REMOVED,
	SCH_FROM_NODES,
	SCH_FROM_NODES_AND_LIMITS /* and from quotas and licenses */
};

/* A running job; of a heterogeneous one, all components. */
struct sch_victim {
	struct sch_job *job; /* the first */
	struct sch_held *held;
	uint32_t held_count;
	uint64_t rank; /* the lowest goes first */
	enum sch_preempt_how how;
	bool reclaims;
	bool is_idle;	 /* see idle_gpus.h */
	bool is_serving; /* see replica_victims.h */
	/* It is leaving by itself, and a claim that counted on its homes would borrow until then. */
	bool keeps_homes;
	int64_t grace_usec;
	int64_t not_before_usec;    /* of a reclaim: when its protection is over; 0: it is */
	int64_t limit_usec;	    /* when it would end by itself */
	int64_t gone_usec;	    /* when it would have left: after its grace time, or at that limit */
	int64_t unsaved_since_usec; /* earlier by the protection that earlier reclaims give it */
	int64_t lost_sec;
	uint64_t size;	    /* in parts of a GPU */
	uint64_t work;	    /* SIZE times LOST_SEC and that protection */
	uint64_t node_work; /* of all candidates on one of its nodes; the least such sum */
	enum sch_removal removal;
	bool is_off_claim;	 /* it is chosen for a limit, license or block, and not for its nodes */
	bool is_beyond_borrowed; /* it is reclaimed for a job that gets no homes */
	/* For victims.c: the last trial, attempt, reduction and search that marked it, by sch_victim_list.marks. */
	uint32_t wanted_in, excluded_in, needed_in, removed_in;
	const struct sch_quota_load *load; /* of a candidate; has no leaf if quotas do not apply */
};

enum sch_victim_order {
	SCH_BY_WORK,
	SCH_BY_AGE, /* which is the work for each resource that becomes free */
	SCH_BY_NODE_WORK,
	SCH_BY_PRIORITY, /* strict_order */
	SCH_BY_START,	 /* youngest_first; this does not begin with the rank */
	SCH_VICTIM_ORDERS
};

/* What the candidates hold of one node. */
struct sch_preemptable {
	struct sch_amounts amounts;
	uint64_t work;
	uint32_t jobs;
};

/* What a search reads of every candidate. It is apart from the large sch_victim, so that it stays in the CPU's cache. */
struct sch_victim_tag {
	uint32_t job_id;
	uint32_t only_node; /* its rank; UINT32_MAX: the candidate does not have exactly one */
	uint32_t useful_in; /* the last search that marked it */
};

struct sch_victim_list {
	struct sch_victim *v;
	uint32_t count;
	struct sch_victim **sorted[SCH_VICTIM_ORDERS];
	uint32_t marks;
	struct sch_victim_tag *tag; /* one for each candidate; these two are for victims.c */
	struct sch_victim **scratch;
};

/* Whether the last search that could use one of A and B could use both. */
static inline bool sch__equally_useful(const struct sch_victim_list *list, const struct sch_victim *a,
				       const struct sch_victim *b)
{
	return list->tag[a - list->v].useful_in == list->tag[b - list->v].useful_in;
}

/* False if JOB in PART has no victims of that KIND, whatever runs. A job within its quota always may, because it also claims the
 * nodes of jobs that are leaving. */
bool sch__may_have_victims(const struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part,
			   enum sch_victim_kind kind);
/* Whether RUNNING, which is a first component, is such a victim. If so, RET has its terms and what it would lose. */
bool sch__find_candidate(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part,
			 enum sch_victim_kind kind, struct sch_job *running, struct sch_victim *ret);
/* The candidates on NODES, or with NULL all of them. */
struct sch_victim_list *sch__victim_list(struct sch_cycle *c, const struct sch_job *job,
					 const struct sch_part *part, enum sch_victim_kind kind,
					 const struct mu_bits *nodes);
/* Enters what the candidates of LIST hold in c->preemptable, and sets their node_work. With IS_COUNTED false, clears that again. */
void sch__count_preemptable(struct sch_cycle *c, struct sch_victim_list *list, bool is_counted);

/* What the QOS and the partition of a running job tell of its terms, for one preemptor. */
struct sch_class_terms {
	enum sch_preempt_how how; /* by PreemptType; SCH_PREEMPT_OFF: no such job gives way */
	bool needs_lower_priority;
	uint64_t lower_rank, reclaim_rank; /* the latter without the nice value */
	int64_t least_run_usec;		   /* before a reclaim */
};
struct sch_class_terms sch__class_terms(const struct sch_state *st, const struct sch_str *qos,
					const struct sch_str *partition, const struct sch_job *job,
					const struct sch_part *part);
uint64_t sch__rank_with_nice(uint64_t reclaim_rank, int32_t nice);

/* Whether a quota promises the running JOB anything. There must be quotas. */
bool sch__has_quota(const struct sch_cycle *c, const struct sch_job *job);
/* JOB reclaims only nodes from its own account: such a victim is ahead of it for the account's limits and licenses. */
bool sch__keeps_limits(const struct sch_cycle *c, const struct sch_victim *v, const struct sch_job *job);
/* Whether the quotas let a job with RIGHTS take V, beside the victims that it has so far (sch__repay_victim). */
bool sch__may_take(const struct sch_cycle *c, const struct sch_rights *rights, const struct sch_victim *v);
/* False if PreemptType lets JOB in PART preempt nobody. */
bool sch__may_have_lower_jobs(const struct sch_state *st, const struct sch_job *job,
			      const struct sch_part *part);
/* All candidates of LIST, the first to be preempted first. */
struct sch_victim **sch__victims_sorted(struct sch_cycle *c, struct sch_victim_list *list,
					enum sch_victim_order order);
void sch__sort_victims(struct sch_victim **v, uint32_t count, enum sch_victim_order order);
/* The order with which a search begins. */
enum sch_victim_order sch__victim_order(const struct sch_state *st, enum sch_victim_kind kind);
/* As sch__free_in_room for N now, if all that c->preemptable has were gone. */
bool sch__free_without(const struct sch_cycle *c, const struct sch_minimum *least, const struct sch_node *n,
		       struct sch_amounts *ret);
bool sch__has_room_now(const struct sch_cycle *c, const struct sch_minimum *least, const struct sch_node *n);

struct sch_amounts sch__alloc_amounts(const struct sch_alloc *a);
/* Appends what COMPONENT holds to V->held, which has room. */
void sch__victim_add_allocs(struct sch_victim *v, struct sch_job *component);
bool sch__victim_holds_any(const struct sch_victim *v, const struct mu_bits *nodes);
/* Adds the nodes of V to NODES. */
void sch__victim_nodes(const struct sch_victim *v, struct mu_bits *nodes);
/* Removes V that far, or puts it back. This is recorded in the journal. */
void sch__remove_victim(struct sch_cycle *c, struct sch_victim *v, enum sch_removal removal);
/* The same without a record, for a victim that has one in the present trial. Its undo is that of the first change. */
void sch__remove_victim_again(struct sch_cycle *c, struct sch_victim *v, enum sch_removal removal);

#endif
