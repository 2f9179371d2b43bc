/* sched/job/next_run.c: see next_run.h. */
#include "sched/job/next_run.h"

#include "sched/needs/shape.h"
#include "sched/record/intern.h"
#include "sched/state/partition.h"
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

void sch__job_copy_request(struct sch_state *st, struct sch_job *to, const struct sch_job *from)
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
	sch__job_copy_request(st, next, j);
	return next;
}

void sch__next_run_close(struct sch_state *st, struct sch_job *j)
{
	sch__named_part_refs(st, j->run->next, 1);
	sch__count_submit(st, j, 1);
}
