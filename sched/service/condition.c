/* sched/service/condition.c: see condition.h. */
#include "sched/service/condition.h"

#include "proto/base/min_max.h"
#include "sched/state/service.h"

enum { START_SLACK_SEC = 60, MAIL_EVERY_SEC = 900 };

static bool is_handing_over(const struct sch_review *r)
{
	static const enum sch_stage stages[] = {SCH_STAGE_PENDING, SCH_STAGE_STARTING, SCH_STAGE_TRIAL};

	SCH_EACH_REPLICA (replica, r, SCH_STAGE_LEAVING)
		if (replica->row->in_place)
			return true;
	for (size_t i = 0; i < sizeof stages / sizeof *stages; i++)
		SCH_EACH_REPLICA (replica, r, stages[i])
			if (replica->row->got_room)
				return true;
	return false;
}

/* For a service without a ready replica: whether that is as planned. */
static bool is_starting(struct sch_review *r)
{
	const Mu__ServiceState *state = r->state;

	if (!state->condition_usec || state->condition == MU_CONDITION(IDLE))
		return true;
	if (state->condition == MU_CONDITION(DOWN))
		return false;
	if (state->condition != MU_CONDITION(STARTING))
		return is_handing_over(r);
	if (state->failed_usec > state->condition_usec)
		return false;
	if (r->service->reason !=
	    REASON_Service) /* It is held, or waits for its begin time or a dependency. */
		return !state->start_sec;
	int64_t allowed_sec = r->terms->ready_timeout_sec;

	if (state->start_sec)
		allowed_sec = INT64_C(2) * state->start_sec + r->terms->drain_sec + START_SLACK_SEC;
	return !sch__has_come(r, MU_MAX(state->condition_usec, r->service->eligible_usec) +
				     allowed_sec * SCH_USEC);
}

static Mu__ServiceCondition condition_of(struct sch_review *r)
{
	const struct sch_replica *trial = sch__trial_of(r);
	size_t ready = r->in[SCH_STAGE_LISTED].count;

	if (trial && sch__replica_is_listed(trial->job))
		ready++;
	if (ready || !r->wanted)
		return mu_service_condition(r->state, r->wanted, (uint32_t)ready);
	return is_starting(r) ? MU_CONDITION(STARTING) : MU_CONDITION(DOWN);
}

void sch__judge_condition(struct sch_review *r)
{
	const Mu__ServiceState *state = r->state;
	Mu__ServiceCondition condition = condition_of(r);
	bool is_new = condition != state->condition || !state->condition_usec;
	bool is_untold = is_new || state->mailed_usec < state->condition_usec;
	bool mails = condition == MU_CONDITION(DOWN) && r->service->spec->has_mail_type && is_untold &&
		     (!state->mails || sch__has_come(r, state->mailed_usec + MAIL_EVERY_SEC * SCH_USEC));

	if (!is_new && !mails)
		return;
	Mu__ServiceAction *action = sch__act(r, SCH_ACTION(SET_CONDITION), r->service);

	action->has_condition = true;
	action->condition = condition;
	SCH_SET(action, mails, mails);
}
