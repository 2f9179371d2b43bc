/* sched/job/step_parts.c: see step_parts.h. */
#include "sched/job/step_parts.h"

#include "proto/base/min_max.h"
#include "proto/schema/pb.h"
#include "proto/value/states.h"
#include "sched/job/evolve_attempt.h"
#include "sched/state/queue.h"

Mu__StepRow *sch__step_row(const struct sch_state *st, const struct sch_job *j, uint32_t attempt,
			   uint32_t step, struct mu_arena *arena)
{
	uint8_t key[12];

	sch__step_key(key, j->id, attempt, step);
	const struct sch_step *s = mu_map_get(&st->steps, key, sizeof key);

	return s ? (Mu__StepRow *)mu_pb_unpack(&mu__step_row__descriptor, s->bytes, s->len, arena) : NULL;
}

/* The job's first node has ended the step with its own tasks. A node's clock may be ahead. */
void sch__step_enclose_part(struct sch_ev *ev, struct sch_job *j, uint32_t attempt, const Mu__StepRow *part)
{
	if (!part->srun_lost || !sch__since(ev->st, SCH_LEVEL_LAST_PART))
		return;
	Mu__StepRow *row = sch__step_row(ev->st, j, attempt, part->step, ev->arena);
	int64_t end_usec = MU_MIN(part->end_usec, ev->now);

	if (!row || !mu_job_state_ended(row->state) || row->srun_lost || end_usec <= row->end_usec)
		return;
	SCH_SET(row, end_usec, end_usec);
	sch__step_put(ev->st, j, attempt, row);
}

/* When PART of REPORT ended, as it counts for its step; 0: the step keeps its end. A node that was given up may have
 * run on for long, so it lengthens neither the step in ROW nor the job. The first node's report can still change the
 * job's End. */
static int64_t counted_end_usec(const struct sch_ev *ev, const struct sch_job *j,
				const Mu__AttemptEnded *report, const Mu__StepRow *part,
				const Mu__StepRow *row)
{
	const Mu__RunOutcome *outcome = report->outcome;

	if (!outcome)
		return 0;
	if (!sch__since(ev->st, SCH_LEVEL_ENCLOSED_STEPS))
		return outcome->steps_end_usec ? part->end_usec : 0;
	if (!outcome->basis->allocated || (outcome->basis->lost && report->batch))
		return 0;
	if (!outcome->basis->lost)
		return MU_MIN(part->end_usec, ev->now);
	int64_t latest_usec = sch__lives(j) ? row->end_usec : MU_MIN(row->end_usec, j->end_usec);

	return MU_MIN(part->end_usec, latest_usec);
}

static void merge_part(struct sch_ev *ev, struct sch_job *j, const Mu__AttemptEnded *report,
		       const Mu__StepRow *part)
{
	uint32_t attempt = report->attempt;
	Mu__StepRow *row = sch__step_row(ev->st, j, attempt, part->step, ev->arena);

	if (!row || !row->srun_lost)
		return;
	int64_t end_usec = counted_end_usec(ev, j, report, part, row);

	if (end_usec && (!row->result_of_parts || end_usec > row->end_usec))
		SCH_SET(row, end_usec, MU_MAX(end_usec, row->start_usec));
	if (!row->result_of_parts) {
		SCH_SET(row, result_of_parts, true);
		SCH_SET(row, exit_code, 0);
		SCH_SET(row, exit_signal, 0);
	}
	if (part->exit_code > row->exit_code)
		SCH_SET(row, exit_code, part->exit_code);
	if (part->exit_signal > row->exit_signal)
		SCH_SET(row, exit_signal, part->exit_signal);
	if (row->state == JOB_CANCELLED || row->state == JOB_COMPLETED)
		SCH_SET(row, state, row->exit_code || row->exit_signal ? JOB_CANCELLED : JOB_COMPLETED);
	sch__step_put(ev->st, j, attempt, row);
}

void sch__steps_store(struct sch_ev *ev, struct sch_job *j, const Mu__AttemptEnded *report)
{
	for (size_t i = 0; i < report->n_step; i++) {
		const Mu__StepRow *row = report->step[i];
		/* A node repeats the rows of an early report. */
		const Mu__StepRow *old =
		    row->srun_lost ? sch__step_row(ev->st, j, report->attempt, row->step, ev->arena) : NULL;

		if (!old || !old->result_of_parts)
			sch__step_put(ev->st, j, report->attempt, row);
	}
	for (size_t i = 0; i < report->n_part; i++) {
		merge_part(ev, j, report, report->part[i]);
		sch__step_enclose_part(ev, j, report->attempt, report->part[i]);
	}
}

/* Steps outlast the signal that ends their job by up to KillWait. The first node does not repeat those that it has
 * already reported. */
int64_t sch__steps_end_usec(const struct sch_state *st, const struct sch_job *j,
			    const Mu__AttemptEnded *report, const Mu__RunBasis *basis)
{
	/* Until the script's end is judged, the job's End must stay the time of the signal. */
	if (!basis->allocated || basis->lost || !(report->batch || j->run->alloc[0].confirmed))
		return 0;
	int64_t usec = report->batch ? sch__steps_last_usec(st, j) : 0;

	for (size_t i = 0; i < report->n_step; i++)
		if (report->step[i]->step != MU_STEP_EXTERN && !report->step[i]->srun_lost)
			usec = MU_MAX(usec, report->step[i]->end_usec);
	for (size_t i = 0; i < report->n_part; i++)
		usec = MU_MAX(usec, report->part[i]->end_usec);
	return report->batch && !usec ? j->start_usec : usec;
}
