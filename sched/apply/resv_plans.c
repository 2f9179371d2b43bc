/* sched/apply/resv_plans.c: see resv_plans.h. */
#include "sched/apply/resv_plans.h"

#include "sched/record/job_rare.h"
#include "sched/state/digest.h"
#include "sched/state/het_lookup.h"
#include "sched/state/plan.h"
#include "sched/state/resv.h"

static bool is_planned_inside(struct sch_ev *ev, const struct sch_job *job, const struct sch_resv *resv)
{
	if (!sch__resv_confines(ev->st, resv))
		return true;
	for (uint32_t i = 0; i < sch__plan_count(job); i++) {
		Mu__TaskPlan plan = sch__task_plan(job, i);
		struct sch_pick *pick = NULL;
		uint32_t count = sch__task_plan_picks(ev->st, &plan, ev->arena, &pick);

		for (uint32_t k = 0; k < count; k++)
			if (!mu_bits_test(&resv->nodes, pick[k].node->rank))
				return false;
	}
	return true;
}

/* NAMES is the job's --reservation. */
static bool is_planned_inside_any(struct sch_ev *ev, const struct sch_job *job, const char *names)
{
	for (const char *name = names; *name; name += strspn(name, ",")) {
		size_t len = strcspn(name, ",");
		const struct sch_resv *resv =
		    sch__resv(ev->st, mu_arena_printf(ev->arena, "%.*s", (int)len, name));

		if (resv && is_planned_inside(ev, job, resv))
			return true;
		name += len;
	}
	return false;
}

static void drop_plans_of(struct sch_state *st, struct sch_job *job)
{
	sch__plan_clear(st, job);
	sch__touch(st, &job->rec);
}

static void drop_plans_that_ask_for(struct sch_state *st, const char *names)
{
	uint64_t id = 0;

	for (struct sch_job *job; (job = mu_map_next_u64(&st->plans, id + 1, &id));) {
		if (!sch__same(sch__text(sch__rare(job)->resv_want), names))
			continue;
		drop_plans_of(st, job);
		sch__het_unplan(st, job);
	}
}

void sch__resv_drop_plans(struct sch_ev *ev)
{
	struct sch_state *st = ev->st;
	uint64_t id = 0;

	for (struct sch_job *job; (job = mu_map_next_u64(&st->plans, id + 1, &id));) {
		const char *names = sch__text(sch__rare(job)->resv_want);

		if (!sch__since(st, SCH_LEVEL_UNTOUCHED_PLANS))
			drop_plans_of(st, job);
		else if (sch__rare(job)->resv_want && !is_planned_inside_any(ev, job, names))
			drop_plans_that_ask_for(st, names);
	}
}
