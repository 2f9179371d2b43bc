/* sched/job/evolve_report.c: applies the nodes' reports of steps. */
#include "sched/job/evolve_report.h"

#include "proto/base/min_max.h"
#include "proto/config/conf_fields.h"
#include "sched/fault/released/evidence.h"
#include "sched/fault/released/launch.h"
#include "sched/job/evolve_attempt.h"
#include "sched/job/gpu_idle.h"
#include "sched/job/replica_report.h"
#include "sched/job/step_parts.h"
#include "sched/record/handlers.h"
#include "sched/state/checkpoint.h"
#include "sched/state/digest.h"
#include "sched/state/idle_mark.h"
#include "sched/state/queue.h"
#include "sched/state/room.h"
#include "sched/state/run_phases.h"

/* The steps with a number of at least FROM, but no more than STOP. */
static uint64_t count_steps(const struct sch_state *st, uint32_t job, uint32_t attempt, uint32_t from,
			    uint64_t stop)
{
	uint8_t key[12];
	uint64_t n = 0;
	sch__step_key(key, job, attempt, from);
	const struct sch_step *s = mu_map_seek(&st->steps, key, sizeof(key), 0, NULL, NULL);
	for (; s && s->job == job && s->attempt == attempt && n < stop; n++) {
		sch__step_key(key, job, attempt, s->step);
		s = mu_map_seek(&st->steps, key, sizeof(key), 1, NULL, NULL);
	}
	return n;
}

/* Steps are numbered from 0, apart from the batch and extern steps. So those below a number need no counting: there
 * are at most that many. */
static bool has_more_steps(const struct sch_state *st, uint32_t job, uint32_t attempt, uint32_t limit)
{
	enum { SPECIAL_STEPS = 2 };

	if (limit >= SPECIAL_STEPS &&
	    count_steps(st, job, attempt, limit - SPECIAL_STEPS, SPECIAL_STEPS + 1) <= SPECIAL_STEPS)
		return false;
	return count_steps(st, job, attempt, 0, limit + UINT64_C(1)) > limit;
}

int sch__steps_check(struct sch_ev *ev, const struct sch_job *j, uint32_t attempt, size_t count)
{
	uint32_t max = mu_config_max_step_count(sch__conf(ev->st));
	/* The agent enforces the limit. Here it bounds memory; rows may repeat, and two are not srun's. */
	bool too_many =
	    sch__since(ev->st, SCH_LEVEL_STEP_RECORDS)
		? count && has_more_steps(ev->st, j->id, attempt, max + 2)
		: count && (count > max || has_more_steps(ev->st, j->id, attempt, max - (uint32_t)count));
	if (too_many)
		return mu_fail(&ev->err, MU_ELIMIT, "Job %u has more than %u steps", j->id, max);
	return 0;
}

/* The job already runs again, while a node that was set down still ends the run before. The node does not repeat these
 * rows when it reports the end of that run. */
static int store_steps_of_earlier_run(struct sch_ev *ev, struct sch_job *j, const Mu__StepsReported *r)
{
	int rc = sch__steps_check(ev, j, r->attempt, r->n_step);
	for (size_t i = 0; i < r->n_step && !rc; i++)
		if (mu_job_state_ended(r->step[i]->state))
			sch__step_put(ev->st, j, r->attempt, r->step[i]);
	return rc;
}

/* The outcome of the run has decided the state of that step. */
static bool has_final_batch_step(struct sch_ev *ev, const struct sch_job *j)
{
	if (!sch__since(ev->st, SCH_LEVEL_FIRST_CAUSE) || !j->run->alloc_count)
		return false;
	return (j->run->alloc[0].confirmed || j->run->alloc[0].released) &&
	       sch__step_has_ended(ev, j->id, j->attempt, MU_STEP_BATCH);
}

/* For scontrol and muster why. Hang limits are timed on the nodes, and do not depend on this. */
static void store_progress(struct sch_ev *ev, struct sch_job *j, struct sch_alloc *a,
			   const Mu__StepsReported *r)
{
	if (!r->has_pause_left_sec || !sch__lives(j))
		return;
	if (r->has_progress_age_sec)
		a->progress_usec = MU_MAX(ev->now - r->progress_age_sec * SCH_USEC, j->start_usec);
	a->pause_end_usec = r->pause_left_sec ? ev->now + r->pause_left_sec * SCH_USEC : 0;
	sch__touch(ev->st, &j->rec);
}

int sch__evolve_steps_reported(struct sch_ev *ev)
{
	const Mu__StepsReported *r = ev->event->steps_reported;
	struct sch_job *j = sch__job(ev->st, r->job);
	struct sch_node *n = sch__node(ev->st, ev->author->node);
	ev->job = r->job;
	if (r->run_phase) {
		if (j && n && sch__alloc_on(j, r->attempt, n) && sch__run_phase_record(n, j, r, ev->now))
			sch__touch(ev->st, &n->rec);
		return 0;
	}
	if (j && n && r->n_step && r->attempt < j->attempt && sch__since(ev->st, SCH_LEVEL_STEP_ENDS) &&
	    sch__alloc_on(j, r->attempt, n))
		return store_steps_of_earlier_run(ev, j, r);
	if (!j || !r->attempt || r->attempt != j->attempt || !j->run)
		return sch__refuse(&ev->err, MU_EJOBID);
	if (r->n_part && n && sch__alloc_on(j, r->attempt, n)) {
		for (size_t i = 0; i < r->n_part; i++)
			sch__step_enclose_part(ev, j, r->attempt, r->part[i]);
		return 0;
	}
	bool is_about_run = r->checkpoint_sec || r->has_pause_left_sec || r->idle_gpus ||
			    sch__is_about_replica(r) ||
			    (r->gpu_usage && sch__since(ev->st, SCH_LEVEL_GPU_USAGE));
	struct sch_alloc *a = is_about_run && n ? sch__alloc_on(j, r->attempt, n) : NULL;
	if (a) {
		store_progress(ev, j, a, r);
		sch__replica_reported(ev, j, n, r);
		sch__idle_gpus_reported(ev, j, a, r->idle_gpus);
		sch__checkpoint_record(ev->st, j, r->checkpoint_sec, ev->now);
		sch__gpu_usage_reported(ev, j, n, r->gpu_usage);
		return 0;
	}
	if (!n || !j->run->batch_host || strcmp(j->run->batch_host->text, n->row->name) != 0)
		return sch__refuse(&ev->err, MU_EPERM);
	int rc = sch__steps_check(ev, j, r->attempt, r->n_step);
	if (rc)
		return rc;
	for (size_t i = 0; i < r->n_step; i++) {
		const Mu__StepRow *row = r->step[i];
		if (row->step == MU_STEP_BATCH && !sch__since(ev->st, SCH_LEVEL_NODE_VERDICTS) &&
		    sch__step_runs_program(ev->st, row))
			sch__launch_succeeded(ev, j, n, NULL);
		if (row->step == MU_STEP_BATCH && has_final_batch_step(ev, j))
			continue;
		/* A delayed report of its start must not reopen a step. */
		if (mu_job_state_ended(row->state) || !sch__since(ev->st, SCH_LEVEL_STEP_RECORDS) ||
		    !sch__step_has_ended(ev, j->id, r->attempt, row->step))
			sch__step_put(ev->st, j, r->attempt, row);
	}
	sch__steps_close(ev, j);
	return 0;
}
