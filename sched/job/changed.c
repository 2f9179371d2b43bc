/* sched/job/changed.c: see changed.h. */
#include "sched/job/changed.h"

#include "sched/record/job_rare.h"
#include "sched/state/digest.h"
#include "sched/state/het_lookup.h"

void sch__job_note_change(struct sch_ev *ev, struct sch_job *j)
{
	bool counts = !sch__lives(j) || ev->author->operator_;

	if (!counts || !sch__since(ev->st, SCH_LEVEL_CHANGED_JOBS))
		return;
	sch__rare_own(ev->st, j)->changed_pos = ev->at->pos;
	sch__touch(ev->st, &j->rec);
}

bool sch__job_changed_since(const struct sch_state *st, const struct sch_job *j, uint64_t pos)
{
	for (uint32_t k = 0; k < sch__het_size(j); k++) {
		const struct sch_job *component = sch__het_part(st, j, k);

		if (component && sch__rare(component)->changed_pos > pos)
			return true;
	}
	return false;
}
