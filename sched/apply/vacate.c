/* sched/apply/vacate.c: see vacate.h. */
#include "sched/apply/vacate.h"

#include "sched/apply/load.h"
#include "sched/job/changed.h"
#include "sched/job/evolve_update.h"
#include "sched/needs/shape.h"
#include "sched/record/intern.h"
#include "sched/state/digest.h"
#include "sched/state/het_lookup.h"
#include "sched/state/partition.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"
#include "sched/state/work.h"

enum { JOBS_MAX = SCH_WORK_PER_ENTRY / SCH_COST_CHANGE };

static bool lists(const struct sch_job *j, const char *name)
{
	for (uint32_t i = 0; i < j->shape->part_count; i++)
		if (sch__same(j->shape->part[i]->text, name))
			return true;
	return false;
}

static bool can_do_without(const struct sch_job *j, const char *name)
{
	if (j->shape->part_count == 1 || j->state == JOB_COMPLETING)
		return false;
	return j->state == JOB_PENDING || !sch__same(sch__text(j->partition), name);
}

static void remove_from_list(struct sch_ev *ev, struct sch_job *j, const char *name)
{
	struct sch_state *st = ev->st;
	Mu__JobSpec *spec = sch__spec_open(j->spec, ev->arena);
	struct sch_shape *old = j->shape;
	bool is_pending = j->state == JOB_PENDING;
	size_t kept = 0;

	for (size_t i = 0; i < spec->n_partition; i++)
		if (!sch__same(spec->partition[i], name))
			spec->partition[kept++] = spec->partition[i];
	spec->n_partition = kept;
	if (is_pending) {
		sch__queue_out(st, j);
		sch__plan_clear(st, j);
		sch__het_unplan(st, j);
		sch__job_note_change(ev, j);
	}
	sch__job_part_refs(st, j, -1);
	sch__job_swap_spec(st, j, spec);
	sch__load_shape(st, j);
	sch__shape_drop(st, &old);
	if (is_pending)
		sch__str_set(st, &j->partition, j->shape->part[0]->text);
	sch__job_part_refs(st, j, 1);
	if (is_pending)
		sch__queue_in(st, j);
	sch__touch(st, &j->rec);
	sch__work_spend(st, sch__job_cost(j));
}

/* Puts the jobs that list P into RET, which has room for all that refer to it. False if one of those needs P. */
static bool find_jobs(const struct sch_state *st, const struct sch_part *p, struct sch_job **ret)
{
	const char *name = p->row->conf->name;
	struct sch_packed_walk walk = {0};
	uint32_t count = 0;

	for (struct sch_job *j = sch__packed_seek(&st->jobs, NULL, 0, false, &walk); j && count < p->job_refs;
	     j = sch__packed_next(&walk)) {
		if (mu_job_state_ended(j->state) || !lists(j, name))
			continue;
		if (!can_do_without(j, name))
			return false;
		ret[count++] = j;
	}
	return count == p->job_refs; /* The others are next runs of completing jobs. */
}

int sch__partition_vacate(struct sch_ev *ev, const struct sch_part *p)
{
	const char *name = p->row->conf->name;
	uint32_t count = p->job_refs;
	struct sch_job *jobs[JOBS_MAX];

	if (!count)
		return 0;
	if (!sch__since(ev->st, SCH_LEVEL_LISTED_PARTITIONS) || count > JOBS_MAX ||
	    !find_jobs(ev->st, p, jobs))
		return mu_fail(&ev->err, MU_EBUSY, "Partition %s has jobs; it cannot be removed", name);
	for (uint32_t i = 0; i < count; i++)
		remove_from_list(ev, jobs[i], name);
	return 0;
}
