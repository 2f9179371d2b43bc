/* sched/fault/resume.c: see resume.h. */
#include "sched/fault/resume.h"

#include "proto/config/conf.h"
#include "proto/config/line_keys.h"
#include "sched/record/intern.h"
#include "sched/state/het_lookup.h"
#include "sched/state/recovery.h"

enum { KEEP_MAX_SEC = 86400 };

static bool is_enabled(const struct sch_state *st)
{
	return sch__since(st, SCH_LEVEL_RESUME) &&
	       mu_conf_SlurmctldParameters_enable_expedited_requeue(sch__conf(st));
}

int sch__resume_check(const struct sch_state *st, const Mu__JobSpec *spec, struct mu_err *err)
{
	if (!spec->expedite || !spec->requeue || is_enabled(st))
		return 0;
	return mu_fail(err, MU_EINVAL,
		       "--requeue=expedite is not enabled; use --requeue, or ask an administrator to set "
		       "SlurmctldParameters=enable_expedited_requeue");
}

static bool is_partition_default(const struct sch_part *part)
{
	return part && mu_partition_ExpeditedRequeue(part->row->conf);
}

bool sch__resume_wanted(const struct sch_state *st, const struct sch_job *j)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const struct sch_job *first = sch__het_leader(st, j);

	if (!first)
		return false;
	bool is_asked =
	    first->spec->expedite || is_partition_default(sch__part(st, sch__text(first->partition)));

	if (!is_asked || !is_enabled(st))
		return false;
	const Mu__JobSpec *spec = sch__spec_open(first->spec, &arena);

	return spec->batch && (!spec->has_requeue || spec->requeue);
}

static void enter(struct sch_state *st, struct sch_job *j, Mu__ResumePhase phase)
{
	int64_t sec = mu_conf_SlurmctldParameters_expedited_keep_time(sch__conf(st));

	if (sec > KEEP_MAX_SEC)
		sec = KEEP_MAX_SEC;
	sch__resume_set_phase(st, j, phase, sec > 0 ? st->cluster->now_usec + sec * SCH_USEC : 0);
}

/* A script can exit with 0 although its srun failed. The nodes of a preempted job belong to the other job. */
static bool may_be_hardware(const struct sch_job *j)
{
	if (j->run->preempt_end_usec)
		return false;
	if (j->end_state == JOB_COMPLETED)
		return j->run->derived_code || j->run->derived_signal;
	return j->end_state == JOB_FAILED || j->end_state == JOB_NODE_FAIL;
}

void sch__resume_follow_state(struct sch_state *st, struct sch_job *j)
{
	if (j->state == JOB_COMPLETING && may_be_hardware(j) && sch__resume_wanted(st, j))
		enter(st, j, MU__RESUME_PHASE__RESUME_CHECKING);
	else if (j->run)
		sch__resume_set_phase(st, j, MU__RESUME_PHASE__RESUME_NONE, 0);
}

void sch__resume_expedite(struct sch_state *st, struct sch_job *j)
{
	for (uint32_t k = 0; k < j->het_count; k++) {
		const struct sch_job *part = sch__het_part(st, j, k);

		if (!part || !part->priority) /* One that is held holds them all. */
			return;
	}
	enter(st, j, MU__RESUME_PHASE__RESUME_EXPEDITING);
}

void sch__resume_give_up(struct sch_state *st, const struct sch_job *j)
{
	for (uint32_t k = 0; k < sch__het_size(j); k++) {
		struct sch_job *part = sch__het_part(st, j, k);

		if (part && part->run)
			sch__resume_set_phase(st, part, MU__RESUME_PHASE__RESUME_NONE, 0);
	}
}

void sch__resume_expire(struct sch_ev *ev)
{
	for (uint32_t i = 0; i < SCH_BEGIN_PER_TICK; i++) {
		struct sch_job *j = sch__keeper_next(ev->st, NULL);

		if (!j || j->run->recovery.keep_until_usec > ev->now)
			return;
		sch__resume_set_phase(ev->st, j, j->run->recovery.phase, 0);
	}
}

void sch__resume_order(const struct sch_state *st, const struct sch_job *j, Mu__AttemptOrder *order)
{
	SCH_SET(order, check_after_failure, sch__resume_wanted(st, j));
	order->restart_cause = (char *)sch__text(j->run->recovery.restart_cause);
	/* The node needs the retries that are left, for its mail. */
	uint32_t used = j->run->recovery.retries_used;

	order->spec->retries = order->spec->retries > used ? order->spec->retries - used : 0;
}
