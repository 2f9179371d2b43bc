/* sched/job/mail.c: see mail.h. */
#include "sched/job/mail.h"

#include "proto/config/conf.h"
#include "sched/record/intern.h"
#include "sched/state/array.h"
#include "sched/state/digest.h"
#include "sched/state/errand_index.h"
#include "sched/state/recovery.h"

enum { SIGNAL_KILL = 9 };
enum { BEGIN = 1, END = 2, FAIL = 4, REQUEUE = 8, INVALID_DEPEND = 16, ARRAY_TASKS = 32 };

/* J's --mail-type. */
static unsigned types_of(const struct sch_state *st, const struct sch_job *j)
{
	static const char *const words[] = {"BEGIN",	      "END",	    "FAIL", "REQUEUE",
					    "INVALID_DEPEND", "ARRAY_TASKS"};
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};

	if (st->imagined || j->het_offset || !j->spec->has_mail_type)
		return 0;
	const char *list = sch__spec_open(j->spec, &arena)->mail_type;
	unsigned types = mu_list_has(list, "ALL") ? BEGIN | END | FAIL | REQUEUE | INVALID_DEPEND : 0;

	for (unsigned i = 0; i < sizeof words / sizeof *words; i++)
		if (mu_list_has(list, words[i]))
			types |= 1u << i;
	return types;
}

static bool is_whole(const struct sch_job *j)
{
	return !j->array || (j->tasks && j->tasks->total == j->array->tasks.total);
}

/* The types that apply to J itself. */
static unsigned own_types(const struct sch_state *st, const struct sch_job *j)
{
	unsigned types = types_of(st, j);

	return is_whole(j) || types & ARRAY_TASKS ? types : 0;
}

/* The types that apply to the array of which J is a part. */
static unsigned summary_types(const struct sch_state *st, const struct sch_job *j)
{
	unsigned types = !is_whole(j) && sch__since(st, SCH_LEVEL_SITE_PROGRAMS) ? types_of(st, j) : 0;

	return types & ARRAY_TASKS ? 0 : types;
}

uint32_t sch__mail_unstarted(struct sch_ev *ev, const struct sch_job *j, Mu__Errand errand)
{
	unsigned fitting = j->state == JOB_CANCELLED ? END : END | FAIL;

	if (errand == MU__ERRAND__ERRAND_MAIL_DEPEND)
		fitting = INVALID_DEPEND;
	if (!sch__conf(ev->st)->mail_waiting && !sch__since(ev->st, SCH_LEVEL_SITE_PROGRAMS))
		return 0;
	if (j->state == JOB_NODE_FAIL && j->errands & SCH_ERRAND(MAIL_NODE_FAIL))
		return 0;
	return own_types(ev->st, j) & fitting ? 1u << errand : 0;
}

uint32_t sch__mail_node_failure(struct sch_ev *ev, struct sch_job *j)
{
	/* A node that could not launch the job has sent the mail itself. */
	if (j->end_state != JOB_NODE_FAIL || j->reason == REASON_JobLaunchFailure ||
	    !sch__since(ev->st, SCH_LEVEL_SITE_PROGRAMS))
		return 0;
	unsigned types = own_types(ev->st, j);
	uint32_t errands = 0;
	/* Slurm reports a lost node as a failure even if the job is requeued. It has no mail for the other faults. */
	bool survives_fault =
	    sch__since(ev->st, SCH_LEVEL_END_CAUSE) && j->requeue_after &&
	    (sch__fault_is(j, MU__FAULT_KIND__FAULT_GPU) || sch__fault_is(j, MU__FAULT_KIND__FAULT_HEALTH) ||
	     sch__fault_is(j, MU__FAULT_KIND__FAULT_LINK));

	if (types & (END | FAIL))
		errands |= survives_fault ? SCH_ERRAND(MAIL_NODE_REQUEUE) : SCH_ERRAND(MAIL_NODE_FAIL);
	if (types & REQUEUE && j->requeue_after)
		errands |= SCH_ERRAND(MAIL_NODE_REQUEUE);
	if (errands)
		j->run->lost_run_usec = j->end_usec - j->start_usec;
	return errands;
}

uint32_t sch__mail_array_began(struct sch_ev *ev, const struct sch_job *j)
{
	return summary_types(ev->st, j) & BEGIN ? SCH_ERRAND(MAIL_ARRAY_BEGIN) : 0;
}

/* Of a task that did not complete; never 0. One that has no status of its own counts as killed. */
static uint32_t wait_status(const struct sch_job *j)
{
	uint32_t status = 0;

	if (j->run && j->state != JOB_CANCELLED)
		status = j->run->exit_signal ? j->run->exit_signal & 0x7f : (j->run->exit_code & 0xff) << 8;
	return status ? status : SIGNAL_KILL;
}

static void add_to_summary(struct sch_array *a, const struct sch_job *j)
{
	a->task_requeued |= j->restarts > 0;
	if (j->state == JOB_COMPLETED)
		return;
	uint32_t status = wait_status(j);

	a->task_failed |= j->state != JOB_CANCELLED;
	if (!a->min_status || status < a->min_status)
		a->min_status = status;
	if (status > a->max_status)
		a->max_status = status;
}

uint32_t sch__mail_array_ended(struct sch_ev *ev, const struct sch_job *j)
{
	unsigned types = summary_types(ev->st, j);
	struct sch_array *a = j->array;
	uint32_t errands = 0;

	if (!types)
		return 0;
	add_to_summary(a, j);
	sch__touch(ev->st, &a->rec);
	if (sch__array_ended(a) < a->tasks.total)
		return 0;
	if (types & END || (types & FAIL && a->task_failed))
		errands |= SCH_ERRAND(MAIL_ARRAY_END);
	if (types & REQUEUE && a->task_requeued)
		errands |= SCH_ERRAND(MAIL_ARRAY_REQUEUE);
	return errands;
}
