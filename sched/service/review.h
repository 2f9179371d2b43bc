/* sched/service/review.h: one service while the controller decides on it, with its replicas by their stages. */
#ifndef SCHED_SERVICE_REVIEW_H
#define SCHED_SERVICE_REVIEW_H

#include "proto/value/service.h"
#include "sched/service/controller.h"

#define SCH_ACTION(name) MU__SERVICE_ACTION__KIND__##name

enum { SCH_REPLICA_MARGIN_SEC = 2 }; /* for the delays of the log and the nodes */

/* A replica that is suspended, preempted or completing has none, so another one is added in its place. */
enum sch_stage {
	SCH_STAGE_PENDING,
	SCH_STAGE_STARTING, /* it runs, and has not been ready yet */
	SCH_STAGE_LISTED,
	SCH_STAGE_LAPSED,
	SCH_STAGE_LEAVING, /* it is withdrawn, and finishes its answers */
	SCH_STAGE_TRIAL,   /* it has a new script, and is pending or runs */
	SCH_STAGES
};

struct sch_replica {
	const struct sch_job *job;
	const Mu__Replica *row;
	enum sch_stage stage;
	Mu__ReplicaExit exit; /* why a listed one needs a successor */
	/* If it has started: */
	int64_t length_usec; /* of its whole run */
	int64_t drain_usec;  /* the longest time from its withdrawal to its signal */
	int64_t grace_usec;  /* from that signal until it is cancelled; 0: it gets no such signal */
	int64_t leave_usec;  /* when it must leave the list, to be gone at its time limit */
	bool ends_with_reservation;
};

struct sch_replicas {
	struct sch_replica *v;
	size_t count;
};

struct sch_review {
	const struct sch_service_cycle *cycle;
	const struct sch_state *st;
	int64_t now_usec;
	const struct sch_job *service;
	const Mu__ServiceState *state;
	const struct mu_service_terms *terms;
	uint32_t wanted;
	struct sch_replicas in[SCH_STAGES]; /* the listed ones by leave_usec, and the others by ID */
	uint32_t overdue;		    /* listed ones whose successors cannot wait for their turn */
	int64_t in_place_usec; /* when the first must leave, if all are replaced in place in turn */
	int64_t next_usec;     /* the first time that sch__has_come has found to lie ahead; 0: none */
	bool has_acted;
};

#define SCH_EACH_REPLICA(replica, r, stage)                     \
	for (struct sch_replica * (replica) = (r)->in[stage].v; \
	     (replica) && (replica) < (r)->in[stage].v + (r)->in[stage].count; (replica)++)

static inline bool sch__waits_for_reservation_end(const struct sch_replica *replica)
{
	return replica->ends_with_reservation && replica->row->exit == MU_REPLICA_EXIT(TIME_LIMIT);
}

/* Appends a struct sch_replica for JOB to ALL, if it has a stage. */
void sch__review_add(const struct sch_state *st, const struct sch_job *job, struct mu_buf *all);
/* Sorts ALL, which must outlive the result. */
struct sch_review sch__review_of(const struct sch_service_cycle *cycle, const struct sch_job *service,
				 struct mu_buf *all);

/* USEC / DIVISOR, rounded down to whole seconds like all other terms of a service. */
static inline int64_t sch__fraction_usec(int64_t usec, int64_t divisor)
{
	return usec / divisor / SCH_USEC * SCH_USEC;
}

/* Whether USEC has come. If not, the service is reviewed again by then. */
bool sch__has_come(struct sch_review *r, int64_t usec);
/* Adds an action to the decision, and returns it. */
Mu__ServiceAction *sch__act(struct sch_review *r, Mu__ServiceAction__Kind kind, const struct sch_job *job);
/* The same with WITHDRAW or STOP. */
Mu__ServiceAction *sch__act_to_end(struct sch_review *r, Mu__ServiceAction__Kind kind,
				   const struct sch_replica *replica, Mu__ReplicaExit exit);

/* The newest replica on trial, or NULL. */
const struct sch_replica *sch__trial_of(const struct sch_review *r);
/* How long REPLICA may wait for room with a new script, and then take to become ready. */
int64_t sch__ready_timeout_usec(const struct sch_review *r, const struct sch_replica *replica);

#endif
