/* sched/state/het_lookup.c: finds the components of a heterogeneous job and keeps their queue state in step. */
#include "sched/state/array.h"
#include "sched/state/digest.h"
#include "sched/state/het_lookup.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"

uint32_t sch__het_size(const struct sch_job *j)
{
	return j->het_count ? j->het_count : 1;
}

struct sch_job *sch__het_part(const struct sch_state *st, const struct sch_job *j, uint32_t offset)
{
	if (!j->het_count) /* Asked often: no look-up for jobs by themselves. */
		return (struct sch_job *)j;
	struct sch_job *m = sch__job(st, j->het_first + offset);
	return m && m->het_first == j->het_first ? m : NULL;
}

struct sch_job *sch__het_leader(const struct sch_state *st, const struct sch_job *j)
{
	return sch__het_part(st, j, 0);
}

uint32_t sch__job_kin(const struct sch_job *j)
{
	return j->het_first ? j->het_first : sch__job_family(j);
}

bool sch__het_same(const struct sch_job *a, const struct sch_job *b)
{
	return a == b || (a && b && a->het_first && a->het_first == b->het_first);
}

bool sch__ready(const struct sch_job *j)
{
	bool waits = j->reason == REASON_Dependency || j->reason == REASON_DependencyNeverSatisfied ||
		     j->reason == REASON_BeginTime || j->reason == REASON_Service;
	return j->state == JOB_PENDING && j->priority && (!waits || j->reason_of);
}

bool sch__het_ready(const struct sch_state *st, const struct sch_job *j)
{
	bool ready = true;
	for (uint32_t k = 0; k < sch__het_size(j) && ready; k++) {
		const struct sch_job *m = sch__het_part(st, j, k);
		ready = m && sch__ready(m);
	}
	return ready;
}

bool sch__waits(const struct sch_state *st, const struct sch_job *j)
{
	const struct sch_job *first = sch__het_leader(st, j);
	return first && first->queued;
}

void sch__het_unplan(struct sch_state *st, const struct sch_job *j)
{
	for (uint32_t k = 0; k < j->het_count; k++) {
		struct sch_job *m = sch__het_part(st, j, k);
		if (!m || !m->plan_start_usec)
			continue;
		sch__plan_clear(st, m);
		sch__touch(st, &m->rec);
	}
}

void sch__het_tell(struct sch_state *st, const struct sch_job *j)
{
	struct sch_job *first = sch__het_leader(st, j), *cause = NULL;
	if (!j->het_count || !first || !sch__ready(first))
		return;
	for (uint32_t k = 1; k < j->het_count && !cause; k++) {
		struct sch_job *m = sch__het_part(st, j, k);
		cause = m && m->state == JOB_PENDING && !sch__ready(m) ? m : NULL;
	}
	uint32_t id = cause ? cause->id : 0;
	if (first->reason_of == id && (!cause || first->reason == cause->reason))
		return;
	sch__reason(st, first, cause ? cause->reason : REASON_None,
		    cause ? sch__text(cause->reason_detail) : NULL);
	first->reason_of = id;
	sch__touch(st, &first->rec);
}
