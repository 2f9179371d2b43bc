/* sched/apply/job_refusals.c: see sched/job_refusals.h. */
#include "sched/job_refusals.h"

#include "proto/schema/event_type.h"
#include "sched/apply/admit.h"
#include "sched/apply/answers.h"
#include "sched/job/evolve_job.h"
#include "sched/job/evolve_update.h"
#include "sched/record/handlers.h"
#include "sched/state/array.h"
#include "sched/state/work.h"

bool sch_event_lists_jobs(const Mu__Event *event)
{
	return event->kind_case == MU__EVENT__KIND_JOB_SIGNAL ||
	       event->kind_case == MU__EVENT__KIND_JOB_HOLD ||
	       event->kind_case == MU__EVENT__KIND_JOB_REQUEUE ||
	       event->kind_case == MU__EVENT__KIND_JOB_SUSPEND;
}

static int check_name(struct sch_ev *ev, uint32_t id, bool names_tasks, struct mu_err *err)
{
	const struct sch_array *array = sch__array(ev->st, id);

	if (array) {
		struct sch_array_at at = {0};
		const struct sch_job *task = sch__array_each(ev->st, array, &at);

		if (!task)
			return sch__refuse(err, MU_EJOBID);
		return sch__may_stop(ev->st, ev->author, task) ? 0 : sch__refuse(err, MU_EPERM);
	}
	struct sch_job *job = names_tasks ? NULL : sch__job(ev->st, id);

	return job ? sch__job_request_check(ev, job, err) : sch__refuse(err, MU_EJOBID);
}

size_t sch_job_refusals(const struct sch_state *st, const Mu__Event *event, struct mu_arena *arena,
			Mu__JobVerdict ***ret_verdicts)
{
	*ret_verdicts = NULL;
	bool is_update = event->kind_case == MU__EVENT__KIND_JOB_UPDATE;

	if (!is_update && !sch_event_lists_jobs(event))
		return 0;
	struct mu_event_jobs names = mu_event_jobs(event);
	size_t name_count = names.n_job + names.n_some, count = 0;

	if (!is_update && name_count < 2)
		return 0;
	/* A request that is sent again would be refused because of its own effect. */
	if (sch__answer_find(st, event->request) || sch__work_of_request(st, event->request))
		return 0;
	Mu__Author author = *event->author;

	author.operator_ = sch__operates(st, event);
	/* The checks share their argument with the handlers, but only read the state. */
	struct sch_ev ev = {.st = (struct sch_state *)st,
			    .now = sch_now_usec(st),
			    .event = event,
			    .author = &author,
			    .arena = arena};
	if (is_update)
		return sch__job_update_refusals(&ev, ret_verdicts);
	Mu__JobVerdict **verdicts = mu_arena_alloc(arena, name_count * sizeof(Mu__JobVerdict *));

	/* Plain jobs that accept a signal must not hide that no array task does. */
	struct mu_err tasks_refusal = {0};
	if (event->kind_case == MU__EVENT__KIND_JOB_SIGNAL && names.n_job && names.n_some)
		(void)sch__job_request_check_tasks(&ev, &tasks_refusal);

	for (size_t i = 0; i < name_count; i++) {
		bool names_tasks = i >= names.n_job;
		uint32_t id = names_tasks ? names.some[i - names.n_job]->job : names.job[i];
		Mu__JobVerdict verdict = MU__JOB_VERDICT__INIT;
		struct mu_err err = {0};

		if (!check_name(&ev, id, names_tasks, &err) && names_tasks)
			err = tasks_refusal;
		if (!err.code)
			continue;
		SCH_SET(&verdict, job, id);
		SCH_SET(&verdict, code, err.code);
		verdict.text = mu_arena_strdup(arena, err.text);
		verdicts[count++] = mu_arena_dup(arena, &verdict, sizeof verdict);
	}
	*ret_verdicts = verdicts;
	return count;
}
