/* sched/backfill/services.c: see services.h. */
#include "sched/backfill/services.h"

#include <stdlib.h>

#include "proto/base/min_max.h"
#include "proto/value/service.h"
#include "sched/backfill/cycle.h"
#include "sched/backfill/limit_line.h"
#include "sched/job/preempt.h"
#include "sched/policy/quota_ledger.h"
#include "sched/record/intern.h"
#include "sched/state/gpu_drain.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"
#include "sched/state/service.h"

#define KIND(name) MU__SERVICE_ACTION__KIND__##name
#define EXIT(name) MU__REPLICA_EXIT__REPLICA_##name

enum {
	MARGIN_SEC = 2,	    /* for the delays of the log and the nodes */
	ROOM_WAIT_SEC = 10, /* a successor that is pending for so long has no room */
	TRIAL_MIN_SEC = 600,
	TRIES_MAX = 3, /* of a service that has never been ready */
	ADDS_MAX = 16, /* for one service in one cycle */
	STEPS_PER_REPLICA = 10
};

/* A replica that is in the list of addresses. */
struct ready {
	const struct sch_job *job;
	int64_t length_usec; /* of its whole run */
	int64_t leave_usec;  /* when it must leave the list, to be gone at its time limit */
	bool is_on_usable_nodes;
	Mu__ReplicaExit exit; /* why it needs a successor */
};

/* One service while it is decided on. */
struct review {
	struct sch_cycle *c;
	const struct sch_job *service; /* NULL: it has ended */
	const Mu__ServiceState *state;
	uint32_t wanted;
	struct sch_list ready;	  /* struct ready, by leave_usec */
	struct sch_list starting; /* jobs that are pending or not yet ready, oldest first */
	const struct sch_job *new_script;
	bool is_changing;      /* a replica has been withdrawn, and is not gone */
	uint32_t overdue;      /* ready ones whose successors cannot wait for their turn */
	int64_t in_place_usec; /* when the first must leave, if all are replaced in place in turn */
	int64_t next_usec;     /* the first time that has_come has found to lie ahead; 0: none */
	bool has_acted;
};

static bool has_come(struct review *r, int64_t usec)
{
	if (usec > r->c->now_usec && (!r->next_usec || usec < r->next_usec))
		r->next_usec = usec;
	return usec <= r->c->now_usec;
}

static Mu__ServiceAction *act(struct review *r, Mu__ServiceAction__Kind kind, const struct sch_job *job,
			      Mu__ReplicaExit exit)
{
	Mu__ServiceAction *action = mu_arena_reserve(r->c->arena, sizeof *action);

	mu__service_action__init(action);
	SCH_SET(action, kind, kind);
	SCH_SET(action, job, job->id);
	SCH_SET(action, exit, exit);
	sch__decision_add(r->c, &r->c->decision.services, action, sizeof *action, 1);
	r->has_acted = true;
	return action;
}

/* ---- taking stock ---- */

static int64_t run_length_usec(const struct sch_job *job)
{
	int64_t usec = sch__span(job->time_limit_sec);

	return job->run->resv_end_usec ? MU_MIN(usec, job->run->resv_end_usec - sch__run_since(job)) : usec;
}

/* From the signal of a replica that leaves until it is cancelled. 0: it gets no such signal. */
static int64_t grace_usec(const struct sch_cycle *c, const struct sch_job *job)
{
	const Mu__JobSpec *spec = sch__spec_open(job->spec, c->arena);

	if (spec->signal_number)
		return spec->signal_before_sec * SCH_USEC;
	return MU_MIN(sch__reclaim_terms(c->st, job).grace_usec, run_length_usec(job) / 4);
}

static void see_out(struct review *r, const struct sch_job *job)
{
	const Mu__Replica *replica = job->rare->replica;
	int64_t grace = grace_usec(r->c, job);
	int64_t due_usec = replica->signal_usec ? replica->signal_usec + grace
						: replica->withdrawn_usec + SCH_REPLICA_NOTICE_SEC * SCH_USEC;

	if (has_come(r, due_usec))
		act(r, grace && !replica->signal_usec ? KIND(SIGNAL) : KIND(STOP), job, replica->exit);
}

static void add_ready(struct review *r, const struct sch_job *job)
{
	struct ready *ready = mu_arena_reserve(r->c->arena, sizeof *ready);
	int64_t length = run_length_usec(job);
	int64_t stopping_usec = grace_usec(r->c, job) + (SCH_REPLICA_NOTICE_SEC + MARGIN_SEC) * SCH_USEC;

	*ready =
	    (struct ready){.job = job,
			   .length_usec = length,
			   .leave_usec = sch__run_since(job) + MU_MAX(length - stopping_usec, length / 2),
			   .is_on_usable_nodes = !sch__job_has_drained_gpu(job)};
	for (uint32_t i = 0; i < job->run->alloc_count; i++)
		if (job->run->alloc[i].node && !job->run->alloc[i].node->usable)
			ready->is_on_usable_nodes = false;
	if (!ready->is_on_usable_nodes)
		ready->exit = EXIT(NODE);
	else if (job->rare->replica->version != r->state->version)
		ready->exit = EXIT(SCRIPT);
	sch__list_add(r->c, &r->ready, ready);
}

/* A replica that is suspended or being preempted counts for nothing, so another one is added in its place. */
static void take_stock(struct review *r, const struct sch_job *job)
{
	const Mu__Replica *replica = job->rare->replica;
	bool runs = job->state == JOB_RUNNING && !job->run->preempt_end_usec && !job->run->stopped;

	r->c->steps += STEPS_PER_REPLICA;
	if (replica->withdrawn_usec)
		r->is_changing = true;
	if (job->state == JOB_COMPLETING)
		return;
	if (!r->service) {
		act(r, KIND(STOP), job, EXIT(SERVICE_ENDED));
	} else if (replica->withdrawn_usec) {
		see_out(r, job);
	} else if (!replica->version) {
		if (r->new_script)
			act(r, KIND(STOP), r->new_script, EXIT(SCRIPT));
		r->new_script = job;
	} else if (runs && replica->ready_usec) {
		add_ready(r, job);
	} else if (!replica->ready_usec && replica->version != r->state->version) {
		act(r, KIND(STOP), job, EXIT(SCRIPT));
	} else if (runs || job->state == JOB_PENDING) {
		sch__list_add(r->c, &r->starting, (struct sch_job *)job);
	}
}

/* ---- time limits ---- */

static int by_leave_time(const void *a, const void *b)
{
	const struct ready *x = *(const struct ready *const *)a, *y = *(const struct ready *const *)b;

	if (x->leave_usec != y->leave_usec)
		return x->leave_usec < y->leave_usec ? -1 : 1;
	return x->job->id < y->job->id ? -1 : 1;
}

/* Whether USEC has come, and the replica has had a quarter of its time. */
static bool is_due(struct review *r, const struct ready *ready, int64_t usec)
{
	return has_come(r, MU_MAX(usec, sch__run_since(ready->job) + ready->length_usec / 4));
}

/* Replicas get their successors in turn, so the first turn must leave time for all the others. A replica whose turn would
 * come too late, or that is about to be reclaimed, is overdue. */
static void plan_turns(struct review *r)
{
	int64_t start_usec = r->state->start_sec * SCH_USEC, first_turn_usec = INT64_MAX;

	r->in_place_usec = INT64_MAX;
	for (size_t k = 0; k < r->ready.count; k++) {
		struct ready *ready = r->ready.v[k];
		int64_t end_usec = sch__run_since(ready->job) + ready->length_usec;
		int64_t turn_usec =
		    2 * start_usec + (end_usec - ready->leave_usec) + ROOM_WAIT_SEC * SCH_USEC;
		int64_t in_place_usec = ready->leave_usec - (int64_t)k * turn_usec;
		int64_t last_usec = ready->leave_usec - start_usec * 5 / 4 - MARGIN_SEC * SCH_USEC;

		r->in_place_usec = MU_MIN(r->in_place_usec, in_place_usec);
		/* The successor may also have to wait in the queue. */
		first_turn_usec =
		    MU_MIN(first_turn_usec, in_place_usec - turn_usec - ready->length_usec / 20);
		if (!ready->job->run->reclaim.due_usec && !is_due(r, ready, last_usec))
			continue;
		r->overdue++;
		if (!ready->exit)
			ready->exit = EXIT(TIME_LIMIT);
	}
	struct ready *first = r->ready.count ? r->ready.v[0] : NULL;

	if (first && !first->exit && is_due(r, first, first_turn_usec))
		first->exit = EXIT(TIME_LIMIT);
}

/* ---- leaving ---- */

static const struct sch_job *pending_successor(const struct review *r)
{
	for (size_t i = 0; i < r->starting.count; i++) {
		const struct sch_job *job = r->starting.v[i];

		if (job->state == JOB_PENDING && !job->rare->replica->got_room)
			return job;
	}
	return NULL;
}

static bool is_refused_by_limit(const struct review *r)
{
	return r->state->refused_by_limit && mu_service_is_refused(r->state, r->c->now_usec);
}

/* SUCCESSOR may be NULL. */
static void withdraw_in_place(struct review *r, const struct ready *ready, Mu__ReplicaExit exit,
			      const struct sch_job *successor)
{
	Mu__ServiceAction *action = act(r, KIND(WITHDRAW), ready->job, exit);

	SCH_SET(action, in_place, successor || is_refused_by_limit(r));
	SCH_SET(action, successor, successor ? successor->id : 0);
}

/* Those go first that need a successor. */
static void withdraw_surplus(struct review *r)
{
	size_t count = r->ready.count;

	for (int needs_successor = 1; needs_successor >= 0; needs_successor--)
		for (size_t k = 0; k < r->ready.count && count > r->wanted; k++) {
			const struct ready *ready = r->ready.v[k];

			if ((ready->exit != EXIT(STAYS)) != needs_successor)
				continue;
			act(r, KIND(WITHDRAW), ready->job, ready->exit ? ready->exit : EXIT(SURPLUS));
			count--;
		}
}

/* After a step of the clock, only its nodes know how long a replica has left. */
static void withdraw_expired(struct review *r)
{
	const struct ready *first = r->ready.count ? r->ready.v[0] : NULL;

	if (first && sch__run_since(first->job) >= r->c->st->cluster->clock_stepped_usec &&
	    has_come(r, first->leave_usec))
		withdraw_in_place(r, first, EXIT(TIME_LIMIT), pending_successor(r));
}

/* Whether the pending JOB waits for something that other jobs hold on any node. */
static bool waits_for_limit(const struct sch_state *st, const struct sch_job *job)
{
	const struct sch_part *part = sch__first_part(st, job);
	struct sch_limit_needs needs = {0};

	if (part)
		sch__limit_needs(st, job, part, NULL, &needs);
	for (size_t i = 0; i < needs.count; i++)
		if (needs.limit[i].reason == job->reason && needs.amount[i] <= needs.limit[i].cap)
			return true;
	return sch__is_quota_reason(job->reason) || job->reason == REASON_Licenses;
}

static bool has_node_for(const struct sch_state *st, const struct sch_job *job,
			 const struct sch_job *successor)
{
	const struct sch_node *node = job->run->alloc[0].node;

	for (uint32_t i = 0; node && i < successor->shape->part_count; i++) {
		const struct sch_part *part = sch__part(st, successor->shape->part[i]->text);

		if (part && mu_bits_test(&part->nodes, node->rank))
			return true;
	}
	return false;
}

/* Withdraws one replica before its successor is ready, if that frees what the successor waits for. */
static void make_room(struct review *r)
{
	const struct sch_job *trial = r->new_script, *successor = pending_successor(r);
	bool any_helps = is_refused_by_limit(r), nodes_help = false;

	if (trial && trial->state == JOB_PENDING && !trial->rare->replica->got_room)
		successor = trial;
	if (r->is_changing || r->ready.count < r->wanted)
		return;
	if (successor && successor->queued && !successor->plan_claim &&
	    has_come(r, successor->eligible_usec + ROOM_WAIT_SEC * SCH_USEC)) {
		any_helps = waits_for_limit(r->c->st, successor);
		nodes_help = successor->reason == REASON_Resources || successor->reason == REASON_Priority;
	}
	for (size_t k = 0; k < r->ready.count && !r->has_acted; k++) {
		const struct ready *ready = r->ready.v[k];
		Mu__ReplicaExit exit = successor && successor == trial ? EXIT(SCRIPT) : ready->exit;
		bool helps = any_helps || (nodes_help && ready->is_on_usable_nodes &&
					   has_node_for(r->c->st, ready->job, successor));

		if (exit && helps && (exit != EXIT(TIME_LIMIT) || has_come(r, r->in_place_usec)))
			withdraw_in_place(r, ready, exit, successor);
	}
}

/* ---- adding ---- */

static bool may_add(struct review *r)
{
	const Mu__ServiceState *state = r->state;

	if (r->service->reason != REASON_Service)
		return false;
	if (!state->start_sec && state->failures >= TRIES_MAX) {
		if (!r->starting.count)
			act(r, KIND(HOLD), r->service, EXIT(STAYS));
		return false;
	}
	return has_come(r, state->failed_usec + mu_service_delay_sec(state) * SCH_USEC) &&
	       has_come(r, state->refused_usec + MU_SERVICE_RETRY_SEC * SCH_USEC);
}

/* Beside the wanted replicas there is one successor, or else one for each overdue replica. */
static void adjust_count(struct review *r)
{
	size_t have = r->ready.count + r->starting.count, most = r->wanted + r->overdue;

	for (size_t k = 0; k < r->ready.count && most == r->wanted; k++)
		if (((const struct ready *)r->ready.v[k])->exit)
			most++;
	for (size_t i = r->starting.count; i > 0 && have > most; i--, have--)
		act(r, KIND(STOP), r->starting.v[i - 1], EXIT(SURPLUS));
	if (r->is_changing && !r->overdue) /* The next turn begins when the last one is over. */
		most = r->wanted;
	if (have >= most || !may_add(r))
		return;
	for (size_t i = 0; i < MU_MIN(most - have, ADDS_MAX); i++)
		act(r, KIND(ADD), r->service, EXIT(STAYS));
}

/* A new script that has taken the place of a replica gets only so long to become ready. */
static void judge_new_script(struct review *r)
{
	const struct sch_job *trial = r->new_script;
	int64_t allowed_sec = MU_MAX(TRIAL_MIN_SEC, INT64_C(4) * r->state->start_sec);

	if (!trial || trial->state != JOB_RUNNING)
		return;
	if (trial->rare->replica->ready_usec)
		act(r, KIND(ADOPT), trial, EXIT(STAYS));
	else if (trial->rare->replica->got_room &&
		 has_come(r, sch__run_since(trial) + allowed_sec * SCH_USEC))
		act(r, KIND(STOP), trial, EXIT(STAYS));
}

/* Takes the first step that is due. */
static void review_service(struct review *r)
{
	static void (*const steps[])(struct review *) = {judge_new_script, plan_turns,	 withdraw_surplus,
							 withdraw_expired, adjust_count, make_room};

	if (r->ready.count)
		qsort((void *)r->ready.v, r->ready.count, sizeof *r->ready.v, by_leave_time);
	for (size_t i = 0; i < sizeof steps / sizeof *steps && !r->has_acted; i++)
		steps[i](r);
	if (r->has_acted || r->next_usec == r->state->review_usec)
		return;
	Mu__ServiceAction *action = act(r, KIND(REVIEW), r->service, EXIT(STAYS));

	SCH_SET(action, review_usec, r->next_usec);
}

void sch__decide_services(struct sch_cycle *c)
{
	struct mu_map_walk walk;
	uint64_t key = 0;

	if (c->st->cluster->cursor)
		return;
	mu_map_walk_from_u64(&walk, &c->st->services, 0);
	const struct sch_job *job = mu_map_walk_next_u64(&walk, &key);

	while (job && !sch__cycle_is_full(c)) {
		uint64_t id = key >> 32;
		struct review r = {.c = c, .service = sch__service(c->st, (uint32_t)id)};

		if (r.service) {
			r.state = r.service->rare->service;
			r.wanted = sch__spec_open(r.service->spec, c->arena)->replicas;
		}
		/* An excerpt may lack the service and its pending replicas. */
		for (; job && key >> 32 == id; job = mu_map_walk_next_u64(&walk, &key))
			if (job != r.service && (r.service || !c->st->is_excerpt))
				take_stock(&r, job);
		if (r.service)
			review_service(&r);
	}
}
