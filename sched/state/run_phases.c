/* sched/state/run_phases.c: see run_phases.h. */
#include "sched/state/run_phases.h"

#include <stdlib.h>

#include "proto/base/min_max.h"

/* The length of the list if the run is not in it. */
static size_t find_index(const Mu__NodeRow *row, uint32_t job, uint32_t attempt)
{
	for (size_t i = 0; i < row->n_run_phase; i++)
		if (row->run_phase[i]->job == job && row->run_phase[i]->attempt == attempt)
			return i;
	return row->n_run_phase;
}

static void append_run(Mu__NodeRow *row, uint32_t job, uint32_t attempt)
{
	Mu__NodeRunPhase run = MU__NODE_RUN_PHASE__INIT;
	void *list = realloc((void *)row->run_phase, (row->n_run_phase + 1) * sizeof(Mu__NodeRunPhase *));

	if (!list)
		abort();
	SCH_SET(&run, job, job);
	SCH_SET(&run, attempt, attempt);
	row->run_phase = (Mu__NodeRunPhase **)list;
	row->run_phase[row->n_run_phase++] = sch__copy_message(&run.base);
}

bool sch__run_phase_record(struct sch_node *n, const struct sch_job *j, const Mu__StepsReported *report,
			   int64_t now_usec)
{
	size_t at = find_index(n->row, j->id, report->attempt);

	if (at == n->row->n_run_phase)
		append_run(n->row, j->id, report->attempt);
	Mu__NodeRunPhase *run = n->row->run_phase[at];

	if (report->run_phase <= run->phase)
		return false;
	/* The node's clock may be wrong. */
	int64_t earliest_usec = MU_MAX(run->since_usec, j->start_usec);
	int64_t since_usec = MU_MAX(report->run_phase_since_usec, earliest_usec);

	SCH_SET(run, phase, report->run_phase);
	SCH_SET(run, since_usec, MU_MIN(since_usec, now_usec));
	return true;
}

void sch__run_phase_forget(struct sch_node *n, uint32_t job, uint32_t attempt)
{
	Mu__NodeRow *row = n->row;
	size_t at = find_index(row, job, attempt);

	if (at == row->n_run_phase)
		return;
	mu__node_run_phase__free_unpacked(row->run_phase[at], NULL);
	row->run_phase[at] = row->run_phase[--row->n_run_phase];
}
