/* sched/policy/jobcomp.c: see jobcomp.h. */
#include "sched/policy/jobcomp.h"

#include "proto/config/jobcomp.h"

static void set_cursor(Mu__ClusterRow *row, uint64_t pos, uint64_t key, const char *error)
{
	SCH_SET(row, completion_pos, pos);
	SCH_SET(row, completion_key, key);
	sch__replace(&row->completion_error, error);
}

void sch__jobcomp_configure(struct sch_ev *ev)
{
	Mu__ClusterRow *row = ev->st->cluster;

	if (!sch__since(ev->st, SCH_LEVEL_JOBCOMP) || mu_jobcomp_type(sch__conf(ev->st)) == MU_JOBCOMP_NONE)
		set_cursor(row, 0, 0, NULL);
	else if (!row->completion_pos)
		set_cursor(row, ev->at->pos, 0, NULL);
}

int sch__jobcomp_advance(struct sch_ev *ev)
{
	const Mu__CompletionsLogged *logged = ev->event->completions_logged;
	Mu__ClusterRow *row = ev->st->cluster;

	if (!row->completion_pos || logged->pos < row->completion_pos ||
	    (logged->pos == row->completion_pos && logged->key < row->completion_key))
		return mu_fail(&ev->err, MU_EVOID,
			       "JobCompType has changed since these records were delivered");
	set_cursor(row, logged->pos, logged->key, logged->error);
	return 0;
}
