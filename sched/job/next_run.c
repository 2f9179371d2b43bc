/* sched/job/next_run.c: see next_run.h. */
#include "sched/job/next_run.h"

#include "sched/fault/end_record.h"
#include "sched/fault/resume.h"
#include "sched/job/depend.h"
#include "sched/job/evolve_update.h"
#include "sched/needs/shape.h"
#include "sched/policy/priority.h"
#include "sched/job/evolve_job.h"
#include "sched/record/intern.h"
#include "sched/record/job_rare.h"
#include "sched/state/depend_index.h"
#include "sched/state/digest.h"
#include "sched/state/partition.h"
#include "sched/state/queue.h"
#include "sched/state/resv.h"
#include "sched/state/rows_job.h"
#include "sched/state/tally.h"

bool sch__awaits_next_run(const struct sch_state *st, const struct sch_job *j)
{
	return j->state == JOB_COMPLETING && j->requeue_after && sch__since(st, SCH_LEVEL_NEXT_RUN_UPDATES);
}

/* Takes no references. */
static void assign_request(struct sch_job *to, const struct sch_job *from)
{
	to->spec = from->spec;
	to->shape = from->shape;
	to->partition = from->shape->part[0];
	to->account = from->account;
	to->qos = from->qos;
	to->assoc = from->assoc;
	to->time_limit_sec = from->time_limit_sec;
	to->nodes_min = from->nodes_min;
	to->nodes_max = from->nodes_max;
	to->nodes_estimate = from->nodes_estimate;
	to->ntasks = from->shape->ntasks;
	to->cpus_per_task = from->cpus_per_task;
	to->cpus_total = from->cpus_total;
	to->mem_node_mib = from->mem_node_mib;
	to->mem_cpu_mib = from->mem_cpu_mib;
	to->limit_given = from->limit_given;
	to->limit_granted = from->limit_granted;
	to->qos_granted = from->qos_granted;
	to->several_qos = from->several_qos;
	to->borrow_choice = from->borrow_choice;
	to->wait_nodes = from->wait_nodes;
}

static void copy_request(struct sch_state *st, struct sch_job *to, const struct sch_job *from)
{
	sch__spec_drop(st, &to->spec);
	sch__shape_drop(st, &to->shape);
	sch__str_drop(st, &to->partition);
	sch__str_drop(st, &to->account);
	sch__str_drop(st, &to->qos);
	assign_request(to, from);
	to->spec->refs++;
	to->shape->refs++;
	to->partition = sch__str(st, sch__text(to->partition));
	to->account = sch__str(st, sch__text(to->account));
	to->qos = sch__str(st, sch__text(to->qos));
}

struct sch_job sch__next_run_view(const struct sch_job *j)
{
	struct sch_job view = *j;

	assign_request(&view, j->run->next ? j->run->next : j);
	view.state = JOB_PENDING;
	view.accrue_usec = 0;
	if (j->hold_after)
		view.priority = 0;
	return view;
}

struct sch_job *sch__next_run_open(struct sch_state *st, struct sch_job *j)
{
	sch__count_submit(st, j, -1);
	if (j->run->next) {
		sch__named_part_refs(st, j->run->next, -1);
		return j->run->next;
	}
	struct sch_job *next = j->run->next = mu_pool_get(&st->job_pool);

	next->who = j->who;
	next->who->refs++;
	copy_request(st, next, j);
	return next;
}

void sch__next_run_close(struct sch_state *st, struct sch_job *j)
{
	sch__named_part_refs(st, j->run->next, 1);
	sch__count_submit(st, j, 1);
}

/* A reservation that only the next run names does not know of it, and may have been deleted. */
static void hold_if_reservation_is_gone(struct sch_state *st, struct sch_job *j, Mu__JobSpec *spec)
{
	struct sch_resv_asker who;
	struct mu_err err = {0};

	sch__resv_asker(j, &who);
	if (sch__resv_check(st, spec->reservation, &who, &err) != MU_ERESERVATION)
		return;
	spec->reservation = NULL;
	sch__job_swap_spec(st, j, spec);
	sch__job_hold(st, j, true, REASON_ReservationDeleted, NULL);
}

static void take_request(struct sch_ev *ev, struct sch_job *j, const struct sch_job *next,
			 int64_t last_limit_sec)
{
	struct sch_state *st = ev->st;
	const Mu__JobSpec *old = sch__spec_open(j->spec, ev->arena);
	Mu__JobSpec *spec = sch__spec_open(next->spec, ev->arena);
	/* The requeue may have changed the limit, as for --time-left. That stands unless an update has done so too. */
	int64_t requeue_limit_sec = j->time_limit_sec;
	bool has_new_limit =
	    next->time_limit_sec != last_limit_sec || spec->time_limit_sec != old->time_limit_sec;
	bool has_new_dependency = sch__rare(next)->depend || !sch__same(spec->dependency, old->dependency);

	sch__queue_out(st, j);
	sch__due_clear(st, j);
	sch__depend_index(st, j, false);
	sch__name_index(st, j, false);
	sch__job_part_refs(st, j, -1);
	copy_request(st, j, next);
	if (!has_new_limit)
		j->time_limit_sec = requeue_limit_sec;
	sch__job_set_time_bounds(st, j, spec);
	sch__job_set_wishes(st, j, spec);
	hold_if_reservation_is_gone(st, j, spec);
	sch__job_part_refs(st, j, 1);
	sch__name_index(st, j, true);
	if (has_new_dependency)
		sch__depend_adopt(ev, j, spec, sch__rare(next)->depend);
	j->priority = sch__job_priority_again(st, j, spec);
	if (next->eligible_usec > ev->now)
		sch__set_eligible(st, j, next->eligible_usec);
	else if (next->eligible_usec && j->priority)
		sch__set_eligible(st, j, ev->now);
	if (j->priority && (next->eligible_usec || has_new_dependency))
		sch__waiting_reason(ev, j);
	sch__queue_in(st, j);
	sch__due_set(st, j);
}

void sch__next_run_settle(struct sch_ev *ev, struct sch_job *j, int64_t last_limit_sec)
{
	struct sch_job *next = j->run->next;
	uint64_t name_key = j->name_key;

	if (!next)
		return;
	j->run->next = NULL;
	sch__named_part_refs(ev->st, next, -1);
	if (j->state == JOB_PENDING) {
		if (next->shape != j->shape || next->time_limit_sec > last_limit_sec ||
		    next->eligible_usec > ev->now)
			sch__leave_head_of_queue(ev, j);
		take_request(ev, j, next, last_limit_sec);
		if (j->name_key != name_key)
			sch__depend_renamed(ev, j, name_key);
		sch__depend_kill(ev, j);
	}
	sch__job_free(ev->st, next);
}
