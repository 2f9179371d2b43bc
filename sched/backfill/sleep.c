/* sched/backfill/sleep.c: see sleep.h. */
#include "sched/backfill/sleep.h"

#include "sched/backfill/changes.h"
#include "sched/backfill/free_nodes.h"
#include "sched/backfill/idle_trial.h"
#include "sched/backfill/memo.h"
#include "sched/backfill/plan_bounds.h"
#include "sched/backfill/planning.h"
#include "sched/backfill/quota_first.h"
#include "sched/backfill/waiting.h"
#include "sched/backfill/witness.h"
#include "sched/gres/gpu_shares.h"
#include "sched/state/job_class.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"
#include "sched/state/recent_changes.h"
#include "sched/state/resv_index.h"

/* ---- settled cycles ---- */

static bool only_jobs_have_come(const struct sch_state *st)
{
	const Mu__ClusterRow *cluster = st->cluster;

	if (!st->config.backfill || cluster->cursor || !cluster->examined_pos ||
	    sch__review_is_due(st, cluster->now_usec))
		return false;
	/* A new job also brings the limits of minutes up to date. They count whole seconds. */
	if (st->accounts.timed && cluster->limits_usec / SCH_USEC != cluster->examined_usec / SCH_USEC)
		return false;
	/* A plan on shared GPUs can be good when it is made, and have to move in the next cycle. */
	return cluster->change_pos <= cluster->examined_pos && !sch__has_shared_gpus(st);
}

/* With share_idle, an account's first pending job changes all shares, and so who may start and who may be preempted. */
static bool new_jobs_change_shares(const struct sch_cycle *c)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits with_new_jobs = {0};
	MU_CLEANUP(mu_bits_free) struct mu_bits with_old_jobs = {0};
	struct mu_map_walk walk;
	uint64_t key = 0;

	if (!c->ledger || !c->ledger->has_shares)
		return false;
	for (const struct sch_queue *q = c->queue; q < c->queue + c->queue_count; q++) {
		mu_map_walk_from_u64(&walk, &q->part->classes, 0);
		for (const struct sch_job_class *class; (class = mu_map_walk_next_u64(&walk, &key));)
			mu_bits_set(class->key.reason == REASON_None ? &with_new_jobs : &with_old_jobs,
				    sch__ledger_leaf(c->ledger, class->first)->index);
	}
	mu_bits_andnot(&with_new_jobs, &with_old_jobs);
	return mu_bits_count(&with_new_jobs) > 0;
}

void sch__find_new_jobs(struct sch_cycle *c)
{
	struct mu_map_walk walk;
	uint64_t key = 0;

	if (sch__is_idle_trial(c)) /* The last trial is not in the state. */
		return;
	c->settled = sch__takes_shortcuts(c->st) && !c->decision.bytes && only_jobs_have_come(c->st) &&
		     !new_jobs_change_shares(c);
	c->was_settled = c->settled;
	for (struct sch_queue *q = c->queue; q < c->queue + c->queue_count; q++) {
		if (!c->settled && !(c->changes.are_known && c->ledger))
			return;
		mu_map_walk_from_u64(&walk, &q->part->classes, 0);
		for (const struct sch_job_class *class; (class = mu_map_walk_next_u64(&walk, &key));) {
			if (class->key.reason != REASON_None)
				continue;
			q->new_jobs += c->settled ? (uint32_t) class->jobs.count : 0;
			sch__list_add(c, &c->new_classes, class->first);
		}
		c->new_jobs_left += q->new_jobs;
	}
}

bool sch__new_jobs_may_go_first(struct sch_cycle *c)
{
	for (size_t i = 0; i < c->new_classes.count; i++)
		if (sch__may_go_first(c, c->new_classes.v[i]))
			return true;
	return false;
}

static bool plans_depend_on_age(const struct sch_cycle *c)
{
	return c->min_age_usec || c->st->accounts.policy.responsive;
}

/* Whether a job that the last cycle left without a plan may get one, although nothing has been freed. It may have waited long
 * enough. Or it had free nodes and waited for a limit or quota, and a plan behind it has since taken those nodes. */
static bool old_jobs_may_gain_plans(const struct sch_cycle *c)
{
	return plans_depend_on_age(c) || c->st->accounts.policy.limits || c->ledger;
}

bool sch__all_sleep(const struct sch_cycle *c)
{
	return c->settled && !c->new_jobs_left && !old_jobs_may_gain_plans(c);
}

static bool may_gain_plan(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job)
{
	struct sch_plan_summary plans = sch__cycle_plans(c, job);

	if (plans.count && (plans.part != q->part || plans.count >= sch__plans_wanted(c, job)))
		return false;
	if (!sch__plans_in(c, q, job) || !sch__may_add_plan(c, q, job, NULL))
		return false;
	return plans_depend_on_age(c) || sch__may_have_free_nodes(c, q, job);
}

/* A row has the reason of one partition only. A heterogeneous job may find a start at the end of any new plan. */
static bool is_unchanged(const struct sch_cycle *c, const struct sch_job *job)
{
	return c->settled && job->reason != REASON_None && job->shape->part_count == 1 && !job->het_count;
}

/* Whether the head of Q, which is unchanged, needs a closer look, or another job of its class does. */
static bool head_may_gain_plan(struct sch_cycle *c, struct sch_queue *q)
{
	const struct sch_class_turn *turn = q->walk.turn;

	if (!old_jobs_may_gain_plans(c))
		return false;
	if (q->walk.head->plan_start_usec || !turn || turn->class->key.only_job)
		return may_gain_plan(c, q, q->walk.head);
	struct sch_job witness = sch__witness(c, q, turn, SCH_LEAST_OF_FAMILY);

	return may_gain_plan(c, q, &witness);
}

/* ---- classes that are refused ---- */

static bool has_its_reason(const struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job,
			   struct sch_reason reason)
{
	if (sch__first_part(c->st, job) != q->part)
		return true;
	return job->reason == reason.code && sch__same(sch__text(job->reason_detail), reason.detail);
}

/* The usual case, in which one trial serves for many classes: nodes or licenses are lacking, even for the least of the family.
 * Returns the pending reason of the class of TURN; REASON_None if this does not tell it. */
static uint32_t reason_of_family(struct sch_cycle *c, struct sch_queue *q, const struct sch_class_turn *turn)
{
	const struct sch_class_key *key = &turn->class->key;

	if (!q->blocked || key->reservations || sch__resv_index(c->st)->has_active_magnetic)
		return REASON_None;
	struct sch_job most = sch__witness(c, q, turn, SCH_MOST_OF_FAMILY);

	if (sch__is_hindered(c, q, &most))
		return REASON_None;
	struct sch_job least = sch__witness(c, q, turn, SCH_LEAST_OF_FAMILY);
	struct sch_family_room *room = sch__family_room(c, q, &least, SCH_BEYOND_QUOTA, c->freed.anything);

	if (!room->is_lacking && room->tried_version != sch__decision_version(c)) {
		struct sch_outlook outlook = sch__foresee_visit(c, q, &least, true);

		room->reason = outlook.reason.code;
		room->is_lacking = outlook.prospect == SCH_LACKS_ROOM ||
				   (outlook.prospect == SCH_BARRED && room->reason == REASON_Licenses);
		if (room->is_lacking && key->licenses)
			room->is_lacking = sch__foresee_visit(c, q, &most, false).reason.code == room->reason;
		room->tried_version = sch__decision_version(c);
	}
	if (!room->is_lacking)
		return REASON_None;
	bool gets_plan = sch__may_add_plan(c, q, &least, NULL) &&
			 sch__would_get_plan(c, q, &least, sch__cycle_request(c, &least, q->part), NULL);

	return gets_plan ? REASON_None : room->reason;
}

/* What a visit would find for each further job of the class of TURN. SCH_MAY_START if they differ. */
static struct sch_outlook outlook_of_class(struct sch_cycle *c, struct sch_queue *q,
					   const struct sch_class_turn *turn)
{
	static const struct sch_outlook open = {.prospect = SCH_MAY_START};
	uint32_t reason = sch__queue_gives_turns(c, q) ? reason_of_family(c, q, turn) : REASON_None;

	if (reason)
		return (struct sch_outlook){SCH_LACKS_ROOM, {.code = reason}, .wants_plan = true};
	if (turn->class->jobs.count <= 2) /* Their visits cost no more. */
		return open;
	struct sch_job witness = sch__witness(c, q, turn, SCH_LEAST_OF_CLASS);
	struct sch_outlook least = sch__foresee_visit(c, q, &witness, true);

	if (!sch__rules_out_class(turn, least.prospect))
		return open;
	if (sch__is_same_size(&turn->class->least, &turn->class->most))
		return least;
	witness = sch__witness(c, q, turn, SCH_MOST_OF_CLASS);
	struct sch_outlook most = sch__foresee_visit(c, q, &witness, false);
	bool is_same =
	    most.reason.code == least.reason.code && sch__same(most.reason.detail, least.reason.detail);

	return is_same && sch__rules_out_class(turn, most.prospect) ? least : open;
}

static uint64_t version_for(const struct sch_cycle *c, const struct sch_class_turn *turn)
{
	return turn->waits_for_limit ? c->freed.limits : c->freed.anything;
}

/* Leaves in TURN for which reason all its jobs are refused. */
static void judge_class(struct sch_cycle *c, struct sch_queue *q, struct sch_class_turn *turn)
{
	uint32_t exempt_priority = c->st->config.min_exempt_priority;

	/* A job behind the head may then be preemptible, and so fill a gap. */
	if (exempt_priority && turn->job->priority >= exempt_priority)
		return;
	turn->reason = REASON_None;
	struct sch_outlook outlook = outlook_of_class(c, q, turn);

	/* The first job that waits for Resources makes the next one wait for Priority. */
	if (outlook.prospect == SCH_MAY_START || outlook.reason.code == REASON_Resources ||
	    !has_its_reason(c, q, turn->job, outlook.reason))
		return;
	turn->reason = outlook.reason.code;
	turn->gets_plans = outlook.gets_plan;
	turn->waits_for_limit = outlook.prospect == SCH_BARRED && !outlook.wants_plan;
	turn->version = version_for(c, turn);
	sch__note_refusal(c, turn, outlook.prospect);
}

static bool is_refused(struct sch_cycle *c, struct sch_queue *q, struct sch_class_turn *turn)
{
	const struct sch_job *job = q->walk.head;

	if (!turn || !sch__takes_shortcuts(c->st) || job->plan_start_usec ||
	    sch__read_notes(c, job->id)->is_touched)
		return false;
	if (job->reason == REASON_None)
		return false;
	if (turn->version != version_for(c, turn) || sch__refusal_has_lapsed(c, turn)) {
		turn->depends_on_nodes = false;
		turn->version = version_for(c, turn);
		turn->reason = REASON_None;
		turn->is_judged = false;
	}
	if (sch__is_time_to_judge(turn) && !turn->is_judged)
		judge_class(c, q, turn);
	turn->is_judged = true;
	if (!turn->reason || !turn->gets_plans)
		return turn->reason != REASON_None;
	return !sch__plans_in(c, q, job) || !sch__may_add_plan(c, q, job, NULL);
}

/* ---- the walk ---- */

bool sch__pass_sleeping(struct sch_cycle *c, struct sch_queue *q)
{
	struct sch_class_turn *turn = q->walk.turn;
	const struct sch_job *job = q->walk.head;

	c->steps++;
	if (is_unchanged(c, job) && !head_may_gain_plan(c, q)) {
		sch__note_passed_asleep(c, job);
		sch__recall_head(c, q);
		return true;
	}
	if (!is_refused(c, q, turn) || sch__cycle_withholds(c, job))
		return false;
	if (sch__queue_gives_turns(c, q))
		sch__pass_waiting_job(c, q, job, turn->reason);
	sch__walk_pass_refused(&q->walk);
	return true;
}

void sch__pass_visited(struct sch_cycle *c, struct sch_queue *q)
{
	const struct sch_job *job = q->walk.head;
	struct sch_class_turn *turn = q->walk.turn;

	sch__note_passed(c, job, c->head_rests);
	c->head_rests = false;
	if (job->reason == REASON_None && c->new_jobs_left)
		c->new_jobs_left--;
	if (turn && !job->plan_start_usec) {
		turn->vain_visits =
		    sch__read_notes(c, job->id)->is_touched ? SCH_JUST_SERVED : turn->vain_visits + 1;
		turn->is_judged = false;
	}
	sch__walk_advance(&q->walk);
}

void sch__pass_rest_asleep(struct sch_cycle *c)
{
	struct mu_map_walk walk;
	uint64_t id = 0;

	if (!sch__all_sleep(c))
		return;
	mu_map_walk_from_u64(&walk, &c->st->plans, 0);
	for (const struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &id));)
		sch__note_passed_asleep(c, job);
}

/* The first key in Q that the cycle has not passed. */
static uint64_t first_key_left(const struct sch_cycle *c, const struct sch_queue *q)
{
	if (q->tier != c->at.tier)
		return q->tier > c->at.tier ? UINT64_MAX : 0;
	const struct sch_job *job = mu_map_get_u64(&q->part->queue, c->at.key);

	return job && sch__cycle_has_passed(c, q, job) ? c->at.key + 1 : c->at.key;
}

void sch__wake_classes(struct sch_cycle *c)
{
	if (c->was_settled && !c->settled)
		sch__note_freed(c, false);
	c->was_settled = c->settled;
	if (c->woken.anything == c->freed.anything && !c->has_new_stops)
		return;
	bool with_limits = c->woken.limits != c->freed.limits;

	for (struct sch_queue *q = c->queue; q < c->queue + c->queue_count; q++)
		if (q->walk.part)
			sch__walk_wake(&q->walk, first_key_left(c, q), with_limits);
	c->woken = c->freed;
	c->has_new_stops = false;
}
