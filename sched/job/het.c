/* sched/job/het.c: heterogeneous jobs. Each component is a job of its own, with its spec, allocation, steps and
 * accounts. Their ids follow one another, so that from any one all are found. What makes them one job:
 *
 * They wait in one place, that of the first, which is in the queues while every one of them is ready; the
 * others are in none. A pass starts all or none (together.c), and so does evolve. When one ends, all end the
 * same way, and none is forgotten or waits again without the others. The one exception is a person who ends a
 * component other than the first while it runs. */
#include "sched/job/depend.h"
#include "sched/fault/requeue.h"
#include "sched/fault/resume.h"
#include "sched/job/evolve_attempt.h"
#include "sched/job/service_request.h"
#include "sched/policy/gpu_idle_check.h"
#include "sched/job/het.h"
#include "sched/job/resolve.h"
#include "sched/policy/input_check.h"
#include "sched/policy/limit.h"
#include "sched/record/intern.h"
#include "sched/record/require_level.h"
#include "sched/state/array.h"
#include "sched/state/digest.h"
#include "sched/state/het_lookup.h"
#include "sched/state/queue.h"

/* ---- submission ---- */

/* The cluster never issues an ID below FirstJobId again, so those are free for jobs from Slurm. */
static int check_moved(const struct sch_state *st, const Mu__Submitted *s, struct mu_err *err)
{
	uint32_t first = s->moved->job;

	if (sch__require_level(st, SCH_LEVEL_MOVES, "Moving jobs", err))
		return MU_EINVAL;
	if (!first || s->moved->submit_usec <= 0)
		return mu_fail(err, MU_EINVAL, "A job from Slurm needs its ID and its submit time");
	if (s->moved->run_base > UINT16_MAX)
		return mu_fail(err, MU_EINVAL, "Job %u has moved or run too often to move again", first);
	if ((uint64_t)first + s->n_component >= sch__conf(st)->first_job_id)
		return mu_fail(err, MU_EINVAL, "Job ID %u is not below FirstJobId; raise that", first);
	for (uint32_t id = first; id <= first + s->n_component; id++)
		if (sch__job(st, id) || sch__array(st, id))
			return mu_fail(err, MU_EINVAL, "Job ID %u is in use%s", id,
				       s->moved->run_base ? " until MinJobAge after its return; repeat the import then" : "");
	return 0;
}

int sch__submission_resolve(const struct sch_state *st, const Mu__Submitted *s, const Mu__Author *author,
			    struct mu_arena *arena, struct sch_want **ret, struct mu_err *err)
{
	size_t count = 1 + s->n_component;
	int rc = s->moved ? check_moved(st, s, err) : 0;
	if (count > SCH_HET_MAX)
		return mu_fail(err, MU_ELIMIT, "A heterogeneous job has at most %u components", SCH_HET_MAX);
	if (s->filtered && s->filtered->skipped)
		return mu_fail(err, MU_EINVAL, "The --token has just expired; submit the job again");
	struct sch_want *want = mu_arena_alloc(arena, count * sizeof(want[0]));
	for (size_t i = 0; i < count && !rc; i++) {
		const Mu__JobSpec *spec = i ? s->component[i - 1] : s->spec;
		if (count > 1 && spec->array && *spec->array)
			return sch__refuse(err, MU_EARRAY);
		if (i && (spec->batch || spec->script_hash.len))
			return mu_fail(err, MU_EINVAL,
				       "Only the first component of a heterogeneous job has a script");
		bool restricted = (spec->site_factor && !sch__filter_changed(s, i, "site_factor")) ||
				  (!sch__same(spec->admin_comment, NULL) && !sch__filter_changed(s, i, "admin_comment"));
		if (restricted && !s->moved && !author->operator_)
			return sch__refuse(err, MU_EPERM);
		if (spec->reboot && !author->operator_ && sch__since(st, SCH_LEVEL_POWER))
			return mu_fail(err, MU_EPERM, "rebooting of nodes is only allowed for admins");
		rc = s->moved || sch__filter_changed(s, i, "nice") ? 0 : sch__rights(spec, author, err);
		if (!rc)
			rc = sch__resume_check(st, spec, err);
		if (!rc && i == 0) /* All components share the option. */
			rc = sch__gpu_idle_check(st, spec, err);
		if (!rc && i == 0)
			rc = sch__requeue_options_check(st, spec, err);
		if (!rc)
			rc = sch__depends_check(st, spec, s->resolved, s->n_resolved, arena, err);
		if (!rc)
			rc = sch__resolve_submitted(st, spec, author, arena, &want[i], err);
		if (!rc)
			rc = sch__service_check_submission(st, spec, author, count > 1, &want[i], err);
	}
	*ret = want;
	return rc;
}

/* The specs of one job are judged one by one, and what is counted is counted together. */
int sch__submission_check(const struct sch_state *st, const Mu__Submitted *s, const Mu__Author *author,
			  struct mu_arena *arena, struct sch_want **ret, struct mu_err *err)
{
	size_t count = 1 + s->n_component;
	uint64_t tasks = 0;
	struct sch_want *want = NULL;
	int rc = sch__submission_resolve(st, s, author, arena, &want, err);
	for (size_t i = 0; i < count && !rc; i++)
		tasks += want[i].tasks;
	if (!rc && sch__jobs_full(st, (uint32_t)tasks))
		rc = sch__refuse(err, MU_EMAXJOBS);
	for (size_t i = 0; i < count && !rc; i++) {
		struct sch_want all = want[i];
		for (size_t k = 0; k < i; k++) /* Where one limit counts them both. */
			all.tasks += sch__same(want[k].qos, want[i].qos) || want[k].assoc == want[i].assoc;
		rc = sch__limit_submit(st, i ? s->component[i - 1] : s->spec, &all, author, err);
	}
	*ret = want;
	return rc;
}

/* ---- ends ---- */

/* J has begun to end as a part of its job: so do the others. */
void sch__het_ending(struct sch_ev *ev, struct sch_job *j)
{
	for (uint32_t k = 0; k < j->het_count; k++) {
		struct sch_job *m = sch__het_part(ev->st, j, k);
		if (!m || m == j || m->state == JOB_PENDING)
			continue;
		struct sch_run_end end = sch__end_stored(j);
		if (sch__lives(m)) {
			m->run->exit_code = j->run->exit_code;
			m->run->exit_signal = j->run->exit_signal;
			sch__str_set(ev->st, &m->run->failed_node, sch__text(j->run->failed_node));
			m->has_canceller = j->has_canceller;
			m->cancelled_by = j->cancelled_by;
			sch__job_ending_alone(ev, m, end);
		} else if (end.requeue) {
			sch__interim_save(ev, &m->rec);
			end.state = m->end_state;
			sch__end_store(ev->st, m, end);
		} else {
			continue;
		}
		if (m->run)
			m->run->requeue_cause = j->run->requeue_cause;
		sch__touch(ev->st, &m->rec);
		if (mu_job_state_ended(m->state))
			sch__job_wait_again(ev, m);
		else
			sch__job_settle(ev, m);
	}
}

/* One that was to wait again with J, which has been ended instead, does not. */
void sch__het_end_waiting(struct sch_ev *ev, struct sch_job *j, uint32_t state)
{
	for (uint32_t k = 0; k < j->het_count; k++) {
		struct sch_job *m = sch__het_part(ev->st, j, k);
		bool coming = m && m->state == JOB_COMPLETING && m->requeue_after;
		if (!m || m == j || (m->state != JOB_PENDING && !coming))
			continue;
		m->has_canceller = j->has_canceller;
		m->cancelled_by = j->cancelled_by;
		sch__touch(ev->st, &m->rec);
		if (!coming) {
			sch__job_end_waiting_alone(ev, m, state);
			continue;
		}
		enum sch_end_cause cause = state == JOB_DEADLINE ? SCH_END_DEADLINE : SCH_END_CANCELLED;
		sch__end_store(ev->st, m, sch__end_decide(ev->st, m, cause));
	}
}
