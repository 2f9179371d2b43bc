/* sched/recurring/shared_row.c: see shared_row.h. */
#include "sched/recurring/shared_row.h"

#include "sched/record/numbered.h"
#include "sched/record/require_level.h"
#include "sched/state/digest.h"

const Mu__RecurringRow *sch_recurring(const struct sch_state *st)
{
	static const Mu__RecurringRow none = MU__RECURRING_ROW__INIT;
	const Mu__RecurringRow *row = sch__numbered_row(st, SCH_ROW_RECURRING, 0);

	return row ? row : &none;
}

void sch__recurring_store(struct sch_state *st, const Mu__RecurringRow *row)
{
	sch__touch(st, sch__numbered_store(st, SCH_ROW_RECURRING, 0, &row->base));
}

int sch__recurring_check_level(const struct sch_state *st, const char *command, struct mu_err *err)
{
	if (sch__since(st, SCH_LEVEL_RECURRING))
		return 0;
	return sch__fail_for_level(MU_EDISABLED, SCH_LEVEL_RECURRING, command, err);
}
