/* sched/explain/wait_cause.c: charges one moment of a wait to one cause; see sch_explain_cause in sched/why.h.
 *
 * The first of these that applies counts:
 * 1. The job's pending reason, unless it waits for nodes or for a reservation of others.
 * 2. Nodes that are out of service or reserved, or reserved licenses, if a trial (trial.h) with them starts the job at once.
 *    If they are its pending reason and outlast the jobs in its way, the trial also does without those and all pending jobs.
 * 3. Its team's jobs, if they fill its quota, and a trial without them starts it at once.
 * 4. The team of the job in its way.
 * An outage or reservation that fails its trial never counts; if no job is in the way either, the moment is not examined.
 * A job for which others begin to give way counts as started. */
#include "proto/base/min_max.h"
#include "sched/explain/obstacle_list.h"
#include "sched/explain/trial.h"
#include "sched/select/filter.h"
#include "sched/state/het_lookup.h"
#include "sched/state/queue.h"

#define CAUSE(name) MU__WAIT_CAUSE__CAUSE_##name

struct moment {
	const struct sch_state *st;
	const struct sch_job *job;
	const uint32_t *task;
	int64_t *steps_left;
	struct mu_arena *arena;
};

/* Whether the job starts at once without REMOVAL. If so, RET_NODES gets its nodes. The trial may overdraw the steps. */
static bool starts_without(const struct moment *m, const struct sch_trial_removal *removal,
			   struct mu_bits *ret_nodes)
{
	int64_t allowed = MU_MAX(3 * sch_load_steps(m->st), SCH_WHY_STEPS), steps_left = allowed;
	MU_CLEANUP(sch__trial_done)
	struct sch_trial trial =
	    sch__trial_without(m->st, sch__job_task(sch__het_leader(m->st, m->job), m->task), removal,
			       m->st->cluster->now_usec, &steps_left, m->arena);
	const char *nodes = trial.run->order ? trial.run->plan.nodes : NULL;

	*m->steps_left -= allowed - steps_left;
	if (!nodes && !m->job->plan_claim)
		nodes = trial.claimed_nodes;
	if (nodes)
		(void)sch__name_bits(m->st, nodes, m->arena, ret_nodes, &(struct mu_err){0});
	return nodes != NULL;
}

/* Keeps those of NODES that the job has got. If it has none of them, the jobs ahead have taken them. */
static void narrow_to_own(struct mu_bits *nodes, const struct mu_bits *own)
{
	if (mu_bits_intersects(nodes, own))
		mu_bits_and(nodes, own);
}

/* Names those of NODES that are wholly out of service, or else the drained GPUs. */
static Mu__Obstacle *describe_outage(const struct moment *m, const struct mu_bits *nodes)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits whole = {0};
	Mu__Obstacle outage = MU__OBSTACLE__INIT;

	mu_bits_copy(&whole, nodes);
	mu_bits_andnot(&whole, &m->st->usable);
	SCH_SET(&outage, kind, OBSTACLE(NODES_DOWN));
	SCH_SET(&outage, reason, REASON_ReqNodeNotAvail);
	outage.resource = mu_bits_count(&whole) ? NULL : (char *)"gpu";
	sch__describe_outage(m->st, outage.resource ? nodes : &whole, m->arena, &outage);
	return mu_arena_dup(m->arena, &outage, sizeof outage);
}

/* The outage or reservation without which the job would start now; else NULL. Each is tried alone, and then both. */
static Mu__Obstacle *find_withheld_nodes(const struct moment *m)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits down = {0}, reserved MU_CLEANUP(mu_bits_free) = {0};
	MU_CLEANUP(mu_bits_free) struct mu_bits own = {0};
	const struct sch_state *st = m->st;
	const struct sch_job *job = sch__het_leader(st, m->job);
	struct sch_refusal refusal;

	if (!st->resvs.count && mu_bits_count(&st->usable) == st->node_count &&
	    !mu_bits_count(&st->gpu_drained))
		return NULL;
	sch__refusal_init(st, job, sch__first_part(st, job), m->arena, &refusal);
	sch__refusal_done(&refusal);
	for (uint32_t r = 0; r < st->node_count; r++) {
		enum mu_trace_cause cause = refusal.node[r].cause;
		bool lacks_gpus = cause == TRACE_GPU_DRAINED || cause == TRACE_NO_FREE_GRES;

		if ((lacks_gpus && mu_bits_test(&st->gpu_drained, r)) ||
		    (cause == TRACE_OUT_OF_SERVICE && st->by_rank[r]->row->base_state != NODE_FUTURE))
			mu_bits_set(&down, r);
		if ((cause == TRACE_RESERVED || cause == TRACE_RESERVED_PART) && refusal.node[r].resv)
			mu_bits_set(&reserved, r);
	}
	bool has_outage = mu_bits_count(&down) > 0;

	if (has_outage && starts_without(m, &(struct sch_trial_removal){.outage = &down}, &own)) {
		narrow_to_own(&down, &own);
		return describe_outage(m, &down);
	}
	if (!mu_bits_count(&reserved))
		return NULL;
	if (!starts_without(m, &(struct sch_trial_removal){.reserved = &reserved}, &own) &&
	    !(has_outage &&
	      starts_without(m, &(struct sch_trial_removal){.outage = &down, .reserved = &reserved}, &own)))
		return NULL;
	narrow_to_own(&reserved, &own);
	const struct sch_resv *resv = refusal.node[mu_bits_next(&reserved, 0)].resv;

	return sch__describe_reservation(st, resv, job, &resv->nodes, st->cluster->now_usec, m->arena);
}

/* The quota of the job's account, if the job would start now without the running jobs that fill it; else NULL. */
static Mu__Obstacle *find_full_quota(const struct moment *m, const Mu__WaitRow *wait)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits own = {0};
	MU_CLEANUP(mu_map_clear) struct mu_map users = {0};
	Mu__Obstacle row = MU__OBSTACLE__INIT;
	uint64_t id = 0;

	for (size_t i = 0; i < wait->n_quota && wait->would_borrow; i++)
		if (wait->quota[i]->needed && wait->quota[i]->needed <= wait->quota[i]->effective &&
		    wait->quota[i]->needed + wait->quota[i]->used > wait->quota[i]->effective)
			row.quota = &wait->quota[i];
	if (!row.quota)
		return NULL;
	for (struct sch_job *other; (other = mu_map_next_u64(&m->st->living, id + 1, &id));)
		if (other->account == m->job->account && sch__quota_holding(m->st->accounts.quotas, other))
			mu_map_put_u64(&users, id, other);
	if (!starts_without(m, &(struct sch_trial_removal){.running_jobs = &users}, &own))
		return NULL;
	SCH_SET(&row, kind, OBSTACLE(QUOTA));
	SCH_SET(&row, reason, REASON_AccountQuota);
	row.n_quota = 1;
	sch__obstacle_set_jobs(&row, sch__describe_holders(m->st, &users, NULL, m->arena));
	return mu_arena_dup(m->arena, &row, sizeof row);
}

/* The first reservation of licenses in WAIT, if the job would start now without all of them; else NULL. */
static Mu__Obstacle *find_reserved_licenses(const struct moment *m, const Mu__WaitRow *wait)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits own = {0};
	MU_CLEANUP(mu_map_clear) struct mu_map names = {0};
	Mu__Obstacle *first = NULL;

	for (size_t i = wait->n_obstacle; i-- > 0;) {
		if (wait->obstacle[i]->kind != OBSTACLE(RESERVATION) ||
		    wait->obstacle[i]->reason != REASON_Licenses)
			continue;
		first = wait->obstacle[i];
		mu_map_put_str(&names, first->name, first->name);
	}
	if (!first || !starts_without(m, &(struct sch_trial_removal){.reservations = &names}, &own))
		return NULL;
	return first;
}

static bool is_withheld(const Mu__Obstacle *o)
{
	return o->kind == OBSTACLE(NODES_DOWN) || o->kind == OBSTACLE(RESERVATION);
}

/* Whether the outage or reservation O lasts longer than the jobs that WAIT names, and the job starts at once without both. */
static bool outlasts_jobs(const struct moment *m, const Mu__WaitRow *wait, const Mu__Obstacle *o)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits outage = {0}, own MU_CLEANUP(mu_bits_free) = {0};
	MU_CLEANUP(mu_map_clear) struct mu_map names = {0}, running MU_CLEANUP(mu_map_clear) = {0};
	MU_CLEANUP(mu_map_clear) struct mu_map pending = {0};

	for (size_t i = 0; i < wait->n_obstacle; i++) {
		const Mu__Obstacle *other = wait->obstacle[i];

		if (o->until_usec && other->kind == OBSTACLE(RESOURCES) && other->until_usec > o->until_usec)
			return false;
		for (size_t k = 0; k < other->n_job && !other->item; k++)
			mu_map_put_u64(&running, other->job[k]->job, sch__job(m->st, other->job[k]->job));
	}
	sch__later_jobs(&(struct sch_obstacles){.st = m->st,
						.question = &(struct sch_wait_question){0},
						.job = m->job,
						.run = sch__forecast_run(NULL, m->job, NULL)},
			&pending);
	if (o->kind == OBSTACLE(RESERVATION))
		mu_map_put_str(&names, o->name, o->name);
	else
		(void)sch__name_bits(m->st, o->node_list, m->arena, &outage, &(struct mu_err){0});
	struct sch_trial_removal removal = {
	    .outage = &outage, .reservations = &names, .pending_jobs = &pending, .running_jobs = &running};

	return starts_without(m, &removal, &own);
}

/* Steps 2 to 4, for a job whose answer WAIT has the main obstacle FIRST. NULL if FIRST fails its trial and no job is in the
 * way. */
static Mu__Obstacle *find_by_trial(const struct moment *m, const Mu__WaitRow *wait, Mu__Obstacle *first)
{
	bool is_its_reason = is_withheld(first) && !sch__is_about_nodes(m->job->reason);

	if (is_its_reason && outlasts_jobs(m, wait, first))
		return first;
	Mu__Obstacle *o = find_withheld_nodes(m);

	if (!o)
		o = find_reserved_licenses(m, wait);
	if (!o)
		o = find_full_quota(m, wait);
	if (o)
		return o;
	if (!is_withheld(first))
		return first;
	for (size_t i = 0; i < wait->n_obstacle; i++)
		if (wait->obstacle[i]->n_job && !wait->obstacle[i]->item)
			return wait->obstacle[i];
	return NULL;
}

static Mu__WaitCause cause_of(const struct sch_job *job, const Mu__Obstacle *o)
{
	switch (o->kind) {
	case OBSTACLE(NODES_DOWN):
	case OBSTACLE(PARTITION_STATE):
	case OBSTACLE(CLEANUP):
		return CAUSE(OUT_OF_SERVICE);
	case OBSTACLE(RESERVATION):
		return CAUSE(RESERVATIONS);
	case OBSTACLE(LIMIT): /* Other teams can fill that of a QOS or a parent account. */
		if (!o->n_job || o->limit->whose)
			return CAUSE(OWN_TEAM);
		break;
	case OBSTACLE(QUOTA):
		return o->reason == REASON_AccountLendLimit ? CAUSE(OTHER_TEAMS) : CAUSE(OWN_TEAM);
	case OBSTACLE(OTHER):
		if (sch__is_quota_reason(o->reason) || o->reason == REASON_QOSUsageThreshold)
			return CAUSE(OWN_TEAM);
		return o->reason == REASON_MaxPoweredUpNodes ? CAUSE(OUT_OF_SERVICE) : CAUSE(SCHEDULER);
	case OBSTACLE(LICENSES):
	case OBSTACLE(RESOURCES):
	case OBSTACLE(PRIORITY):
	case OBSTACLE(KEPT_NODES):
		break;
	default:
		return CAUSE(OWN_CONDITIONS);
	}
	if (!o->n_job)
		return o->never ? CAUSE(OWN_CONDITIONS) : CAUSE(OTHER_TEAMS);
	/* Without accounts, each user is a team. */
	bool is_own = job->account ? sch__same(o->job[0]->account, job->account->text)
				   : sch__same(o->job[0]->user, sch__text(job->who->user));

	return is_own ? CAUSE(OWN_TEAM) : CAUSE(OTHER_TEAMS);
}

/* NULL if the job is not pending. If the present alone does not show who has its nodes, a forecast does. */
static Mu__WaitRow *explain(const struct sch_state *st, struct sch_wait_question question,
			    int64_t *steps_left, struct mu_arena *arena)
{
	Mu__WaitRow *wait = NULL;

	if (sch_explain_wait(st, &question, steps_left, arena, &wait))
		return NULL;
	if (wait->obstacle[0]->kind != OBSTACLE(OTHER) || !sch__is_about_nodes(wait->reason) ||
	    question.forecast)
		return wait;
	struct sch_forecast_options options = {.job = question.job, .task = question.task};
	struct sch_forecast *forecast = sch_forecast_new(st, &options, steps_left);

	question.forecast = forecast;
	if (forecast)
		(void)sch_explain_wait(st, &question, steps_left, arena, &wait);
	sch_forecast_free(forecast);
	return wait;
}

Mu__WaitCause sch_explain_cause(const struct sch_state *st, const struct sch_wait_question *question,
				int64_t *steps_left, struct mu_arena *arena, Mu__Obstacle **ret_obstacle)
{
	const struct sch_job *job = sch__job(st, question->job);
	Mu__Obstacle *o = NULL;
	const Mu__WaitRow *wait = explain(st, *question, steps_left, arena);

	*ret_obstacle = NULL;
	for (size_t i = 0; wait && i < wait->n_obstacle; i++)
		if (!o || wait->obstacle[i]->is_main)
			o = wait->obstacle[i];
	if (!o)
		return CAUSE(NOT_EXAMINED);
	bool waits_for_nodes =
	    sch__is_about_nodes(job->reason) && o->kind != OBSTACLE(OTHER) && !o->for_limit;

	if ((waits_for_nodes || is_withheld(o)) && sch__first_part(st, job))
		o = find_by_trial(&(struct moment){st, job, question->task, steps_left, arena}, wait, o);
	if (!o)
		return CAUSE(NOT_EXAMINED);
	if (o->kind == OBSTACLE(RESOURCES)) /* It has to outwait the last of them. */
		o->job[0] = o->job[o->n_job - 1];
	if (o->n_job)
		o->n_job = o->job_count = 1;
	o->root_wait = NULL;
	o->other_gpus = NULL;
	o->n_queued = 0;
	*ret_obstacle = o;
	return cause_of(job, o);
}
