/* sched/fault/end_record.c: see end_record.h. */
#include "sched/fault/end_record.h"

#include "proto/config/conf.h"
#include "sched/fault/resume.h"
#include "sched/record/intern.h"
#include "sched/state/digest.h"
#include "sched/state/het_lookup.h"
#include "sched/state/queue.h"
#include "sched/state/tally.h"

/* A component that was cancelled alone has ended for good, and the others cannot be retried without it. */
static bool has_retries(const struct sch_state *st, const struct sch_job *first, uint32_t retries)
{
	if (!first->run || first->run->recovery.retries_used >= retries)
		return false;
	for (uint32_t k = 0; k < first->het_count; k++) {
		const struct sch_job *part = sch__het_part(st, first, k);

		if (!part || part->has_canceller)
			return false;
	}
	return true;
}

/* RESUMES: see sch__resume_wanted. */
static bool spec_requeues(const struct sch_state *st, const Mu__JobSpec *spec, bool resumes)
{
	const Mu__Config *c = sch__conf(st);
	bool by_default = !c->has_job_requeue || c->job_requeue || resumes || spec->retries;

	return spec->batch && (spec->has_requeue ? spec->requeue : by_default);
}

struct sch_end_facts sch__end_facts(const struct sch_state *st, const struct sch_job *j)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const struct sch_job *leader = sch__het_leader(st, j);
	const struct sch_job *first = leader ? leader : j;
	const Mu__JobSpec *spec = sch__spec_open(first->spec, &arena);
	const Mu__Config *c = sch__conf(st);
	bool resumes = sch__resume_wanted(st, j);
	bool preempted = j->run && j->run->preempt_end_usec;

	return (struct sch_end_facts){
	    .batch = spec->batch,
	    .allowed = spec_requeues(st, spec, resumes) && !j->is_node_test,
	    .runs_once = j->is_node_test,
	    .forbidden = spec->has_requeue && !spec->requeue,
	    .has_partition = sch__first_part(st, j) != NULL,
	    .has_retries = has_retries(st, first, spec->retries),
	    .resumes = resumes && !preempted,
	    .prolog_holds = !mu_conf_SchedulerParameters_nohold_on_prolog_fail(c),
	};
}

bool sch__job_is_batch(const struct sch_state *st, const struct sch_job *j)
{
	return sch__end_facts(st, j).batch;
}

bool sch__job_requeues(const struct sch_state *st, const struct sch_job *j)
{
	const Mu__Config *c = sch__conf(st);

	if (j->spec->allows_requeue && !j->het_count && !j->is_node_test &&
	    (!c->has_job_requeue || c->job_requeue))
		return true;
	return sch__end_facts(st, j).allowed;
}

struct sch_run_end sch__end_decide(const struct sch_state *st, const struct sch_job *j,
				   enum sch_end_cause cause)
{
	struct sch_end_facts facts = sch__end_facts(st, j);

	return sch__run_end(cause, &facts);
}

bool sch__in_grace_time(const struct sch_state *st, const struct sch_job *j)
{
	return sch__lives(j) && j->run->preempt_end_usec && sch__since(st, SCH_LEVEL_FIRST_CAUSE);
}

enum sch_end_cause sch__prevailing_cause(const struct sch_state *st, const struct sch_job *j,
					 enum sch_end_cause cause)
{
	bool is_requested =
	    cause == SCH_END_CANCELLED || cause == SCH_END_REQUEST || cause == SCH_END_REQUEST_HOLD;

	if (!is_requested && sch__lives(j) && sch__rare(j)->replica && sch__rare(j)->replica->signal_usec)
		return SCH_END_CANCELLED;
	if (is_requested || !sch__in_grace_time(st, j))
		return cause;
	return j->run->preempt_how == SCH_PREEMPT_REQUEUE ? SCH_END_PREEMPT_REQUEUE : SCH_END_PREEMPT_CANCEL;
}

enum sch_end_cause sch__end_cause(const struct sch_job *j)
{
	return j->run && sch__end_cause_known(j->run->end_cause) ? j->run->end_cause : SCH_END_UNKNOWN;
}

static enum sch_end_cause requeue_cause(const struct sch_state *st, const struct sch_job *j)
{
	enum sch_end_cause first = j->state == JOB_COMPLETING ? sch__end_cause(j) : SCH_END_UNKNOWN;

	if (sch__in_grace_time(st, j) || first == SCH_END_PREEMPT_CANCEL)
		return SCH_END_PREEMPT_REQUEUE;
	if (first == SCH_END_UNKNOWN || !j->requeue_after)
		return SCH_END_REQUEST;
	struct sch_run_end end = sch__end_decide(st, j, first);

	return end.requeue && end.delay == SCH_DELAY_BACKOFF ? first : SCH_END_REQUEST;
}

struct sch_run_end sch__requested_requeue(const struct sch_state *st, const struct sch_job *j)
{
	if (!sch__since(st, SCH_LEVEL_REQUEUE_IN_GRACE))
		return sch__end_decide(st, j, SCH_END_REQUEST);
	return sch__end_decide(st, j, requeue_cause(st, j));
}

static void set_requeue(struct sch_state *st, struct sch_job *j, bool requeue)
{
	if (j->state == JOB_COMPLETING)
		sch__count_submit(st, j, -1);
	j->requeue_after = requeue;
	if (j->state == JOB_COMPLETING)
		sch__count_submit(st, j, 1);
	sch__touch(st, &j->rec);
}

void sch__end_store(struct sch_state *st, struct sch_job *j, struct sch_run_end end)
{
	j->end_state = (uint8_t)end.state;
	j->hold_after = end.hold == SCH_HOLD_USER;
	set_requeue(st, j, end.requeue);
	if (j->run && end.cause != SCH_END_UNKNOWN && sch__since(st, SCH_LEVEL_END_CAUSE)) {
		j->run->end_cause = end.cause;
		j->run->requeue_cause = 0;
	}
}

struct sch_run_end sch__end_stored(const struct sch_job *j)
{
	return (struct sch_run_end){.cause = sch__end_cause(j),
				    .state = j->end_state,
				    .requeue = j->requeue_after,
				    .hold = j->hold_after ? SCH_HOLD_USER : SCH_HOLD_NONE};
}

void sch__end_clear_requeue(struct sch_state *st, struct sch_job *j)
{
	set_requeue(st, j, false);
}

void sch__job_hold(struct sch_state *st, struct sch_job *j, bool by_admin, uint32_t reason,
		   const char *detail)
{
	j->priority = 0;
	j->held_by_admin = by_admin;
	sch__set_eligible(st, j, 0);
	sch__reason(st, j, reason, detail);
}
