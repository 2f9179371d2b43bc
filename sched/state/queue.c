/* sched/state/queue.c: where jobs wait, and the ordered indexes of what is due. All derived from job rows.
 *
 * A pending job is in the queue of each partition it names unless it is held (priority 0) or waits for its
 * begin time (its reason says so). The order is that of precedence.c. */

#include <assert.h>
#include <stdlib.h>

#include "proto/base/map_walk.h"
#include "sched/state/account.h"
#include "sched/state/account_quota.h"
#include "sched/state/array.h"
#include "sched/record/timeline_cache.h"
#include "sched/state/demand.h"
#include "sched/state/digest.h"
#include "sched/state/errand_index.h"
#include "sched/state/het_lookup.h"
#include "sched/record/intern.h"
#include "sched/state/idle_mark.h"
#include "sched/state/job_class.h"
#include "sched/state/job_ids.h"
#include "sched/state/launch_retry.h"
#include "sched/state/licence.h"
#include "sched/state/plan.h"
#include "sched/state/precedence.h"
#include "sched/state/queue.h"
#include "sched/state/recent_changes.h"
#include "sched/state/recovery.h"
#include "sched/state/resv.h"
#include "sched/state/service.h"
#include "sched/state/tally.h"
#include "sched/state/topology.h"
#include "sched/state/work.h"

enum { PURGE_PER_SUBMISSION = 16 };

struct sch_part *sch__first_part(const struct sch_state *st, const struct sch_job *j)
{
	return j->shape ? j->shape->first : NULL;
}

void sch__reason(struct sch_state *st, struct sch_job *j, uint32_t reason, const char *detail)
{
	assert(reason < SCH_REASONS);
	j->reason = (uint8_t)reason;
	j->reason_of = 0;
	sch__str_set(st, &j->reason_detail, detail);
}

_Static_assert(sizeof(uintptr_t) >= sizeof(uint64_t), "own_keys holds keys as pointers");

static void into_queues(struct sch_state *st, struct sch_job *j)
{
	j->queue_key = sch__queue_key(st, j);
	j->queued = true;
	j->is_array_retry = j->array && sch__awaits_launch_retry(j);
	if (j->is_array_retry)
		j->array->retries++;
	for (uint32_t i = 0; i < j->shape->part_count; i++) {
		struct sch_part *p = sch__part(st, j->shape->part[i]->text);
		if (!p)
			continue;
		uint64_t key = sch__queue_key_in(st, j, p);
		mu_map_put_u64(&p->queue, key, j);
		sch__class_add(p, j, key);
		if (key != j->queue_key)
			mu_map_put_u64(&p->own_keys, j->id, (void *)(uintptr_t)key);
	}
	if (j->reason == REASON_None && !j->plan_start_usec)
		sch__wake_for_new_job(st);
	else
		sch__wake(st);
}

/* When time alone may make J ready; 0: never. */
static int64_t begin_moment(const struct sch_job *j)
{
	if (j->state != JOB_PENDING || j->priority == 0 || j->reason_of)
		return 0;
	return j->reason == REASON_BeginTime	? j->eligible_usec
	       : j->reason == REASON_Dependency ? sch__rare(j)->depend_due_usec
						: 0;
}

/* A job that is not in the queues can still take or give up a place. */
static void wake_for_kept_place(struct sch_state *st, const struct sch_job *j)
{
	if (sch__keeps_places(st) && (st->ending.count || begin_moment(j)))
		sch__wake_for_job(st, j);
}

void sch__queue_in(struct sch_state *st, struct sch_job *j)
{
	uint8_t key[12];
	assert(!j->queued);
	if (sch__rare(j)->service) /* Also a held one gives up its surplus replicas. */
		sch__wake(st);
	if (sch__rare(j)->service && sch__ready(j))
		sch__reason(st, j, REASON_Service, NULL);
	if (!sch__ready(j)) {
		sch__plan_clear(st, j);
		sch__het_unplan(st, j);
		wake_for_kept_place(st, j);
		sch__het_tell(st, j);
		if (begin_moment(j) > 0) {
			sch__pair_key(key, begin_moment(j), j->id);
			mu_map_put(&st->begins, key, sizeof(key), j);
		}
		return;
	}
	sch__het_tell(st, j);
	struct sch_job *first = sch__het_leader(st, j);
	if (first && !first->queued && sch__het_ready(st, j))
		into_queues(st, first);
	if (j->shape->switches) {
		mu_map_put_u64(&st->switch_jobs, j->id, j);
		sch__switch_wait_in(st, j);
	}
}

void sch__queue_out(struct sch_state *st, struct sch_job *j)
{
	uint8_t key[12];
	if (j->state == JOB_PENDING && begin_moment(j) > 0) {
		sch__pair_key(key, begin_moment(j), j->id);
		mu_map_del(&st->begins, key, sizeof(key));
	}
	wake_for_kept_place(st, j);
	sch__switch_wait_out(st, j);
	if (j->shape->switches)
		mu_map_del_u64(&st->switch_jobs, j->id);
	j = sch__het_leader(st, j);
	if (!j || !j->queued)
		return;
	for (uint32_t i = 0; i < j->shape->part_count; i++) {
		struct sch_part *p = sch__part(st, j->shape->part[i]->text);
		if (!p)
			continue;
		uint64_t own = p->own_keys.count ? (uintptr_t)mu_map_del_u64(&p->own_keys, j->id) : 0;
		mu_map_del_u64(&p->queue, own ? own : j->queue_key);
		sch__class_remove(p, j, own ? own : j->queue_key);
	}
	if (j->is_array_retry)
		j->array->retries--;
	j->is_array_retry = false;
	j->queued = false;
	sch__note_plan_change(st, j);
	sch__wake_for_job(st, j); /* Others may stand first now. */
}

uint32_t sch__over_time_sec(const struct sch_state *st, const struct sch_job *j)
{
	const struct sch_part *p = sch__part(st, sch__text(j->partition));

	return p && p->row->conf->has_over_time_limit_sec ? p->row->conf->over_time_limit_sec
							  : sch__conf(st)->over_time_limit_sec;
}

/* Running: the limit's backstop. Waiting with a deadline: the last moment at which a start still makes sense.
 */
static int64_t due_moment(const struct sch_state *st, const struct sch_job *j)
{
	const Mu__Config *c = sch__conf(st);
	if (j->is_node_test) /* The leader's review of its node ends it. */
		return 0;
	if (j->state == JOB_SUSPENDED) /* Its time limit stands still. */
		return j->run->resv_end_usec;
	if (j->state == JOB_RUNNING) {
		uint32_t over = sch__over_time_sec(st, j);
		int64_t last = sch__run_since(j) +
			       (j->time_limit_sec + c->kill_wait_sec + over + SCH_BACKSTOP_SEC) * SCH_USEC;
		if (sch__run_since(j) < st->cluster->clock_stepped_usec)
			last += st->cluster->clock_steps_usec;
		if (last < st->cluster->backstop_from_usec)
			last = st->cluster->backstop_from_usec;
		if (j->time_limit_sec < 0 || over == UINT32_MAX || j->errands & SCH_ERRAND(BOOT))
			last = 0;
		if (j->run->preempt_end_usec && (!last || j->run->preempt_end_usec < last))
			last = j->run->preempt_end_usec;
		return j->run->resv_end_usec && (!last || j->run->resv_end_usec < last) ? j->run->resv_end_usec : last;
	}
	if (j->state == JOB_PENDING && sch__rare(j)->service)
		return sch__rare(j)->service->review_usec;
	if (sch__awaits_launch_retry(j))
		return j->eligible_usec + SCH_LAUNCH_RETRY_SEC * SCH_USEC;
	if (j->state != JOB_PENDING || sch__rare(j)->deadline_usec <= 0)
		return 0;
	int64_t least = j->limit_given && j->time_limit_sec > 0 ? j->time_limit_sec : 0;
	if (sch__rare(j)->time_min_sec > 0 && (!least || sch__rare(j)->time_min_sec < least))
		least = sch__rare(j)->time_min_sec;
	int64_t last = sch__rare(j)->deadline_usec - least * SCH_USEC + 1;
	return last > 0 ? last : 1;
}

int64_t sch__job_end_usec(const struct sch_job *j)
{
	int64_t end = j->time_limit_sec < 0 ? INT64_MAX : sch__run_since(j) + j->time_limit_sec * SCH_USEC;
	return j->run && j->run->preempt_end_usec && j->run->preempt_end_usec < end ? j->run->preempt_end_usec
										    : end;
}

static void exempt_in(struct sch_state *st, struct sch_job *j)
{
	uint8_t key[12];
	if (j->run->reclaim.due_usec)
		j->run->exempt_key = j->run->reclaim.due_usec;
	else if (j->run->preempt_eligible_usec > st->cluster->last_tick_usec)
		j->run->exempt_key = j->run->preempt_eligible_usec;
	else
		return;
	sch__pair_key(key, j->run->exempt_key, j->id);
	mu_map_put(&st->exempts, key, sizeof(key), j);
}

void sch__exempt_out(struct sch_state *st, struct sch_job *j)
{
	uint8_t key[12];
	if (!j->run->exempt_key)
		return;
	sch__pair_key(key, j->run->exempt_key, j->id);
	mu_map_del(&st->exempts, key, sizeof(key));
	j->run->exempt_key = 0;
}

void sch__count_under_quota(struct sch_state *st, struct sch_job *j)
{
	struct sch_demand demand;

	sch__demand_running(st, j, &demand);
	sch__quota_hold(st, j, sch__assoc(st, j->assoc), &demand, sch__line_end_usec(j));
}

void sch__due_clear(struct sch_state *st, struct sch_job *j)
{
	uint8_t key[12];
	if (j->is_node_test)
		return;
	if (j->due_key > 0) {
		sch__pair_key(key, j->due_key, j->id);
		mu_map_del(&st->due, key, sizeof(key));
		j->due_key = 0;
	}
	if (j->state == JOB_SUSPENDED) {
		sch__count_pause(st, j, -1);
		mu_map_del_u64(&st->stopped, j->id);
	}
	if (sch__lives(j)) {
		sch__count_running(st, j, -1);
		mu_map_del_u64(&st->idle_gpus, j->id);
	}
	if (sch__lives(j) && st->accounts.quotas) {
		sch__quota_release(st, j);
		sch__wake_for_job(st, j); /* A quota is free before the nodes are. */
	}
	if (j->state == JOB_RUNNING) {
		sch__exempt_out(st, j);
		sch__pair_key(key, sch__line_end_usec(j), j->id);
		mu_map_del(&st->running, key, sizeof(key));
		mu_map_del(&st->licensed, key, sizeof(key));
	}
}

void sch__due_set(struct sch_state *st, struct sch_job *j)
{
	uint8_t key[12];
	if (j->is_node_test)
		return;
	int64_t moment = due_moment(st, j);
	if (moment > 0) {
		j->due_key = moment;
		sch__pair_key(key, moment, j->id);
		mu_map_put(&st->due, key, sizeof(key), j);
	}
	if (sch__lives(j)) {
		sch__count_running(st, j, 1);
		sch__idle_gpus_index(st, j);
	}
	if (sch__lives(j) && st->accounts.quotas)
		sch__count_under_quota(st, j);
	if (j->state == JOB_SUSPENDED)
		sch__count_pause(st, j, 1);
	if (j->state == JOB_SUSPENDED && j->run->preempted_by)
		mu_map_put_u64(&st->stopped, j->id, j);
	if (j->state == JOB_RUNNING) {
		exempt_in(st, j);
		sch__timeline_cache_mark(st, &j->rec);
		sch__pair_key(key, sch__line_end_usec(j), j->id);
		mu_map_put(&st->running, key, sizeof(key), j);
		if (sch__rare(j)->licenses)
			mu_map_put(&st->licensed, key, sizeof(key), j);
	}
}

static bool holds_array_id(const struct sch_job *j)
{
	return j->array && j->array->id == j->id;
}

/* The record that has an array's ID is purged after the array's others. */
static void keep_array_record(struct sch_state *st, uint32_t id)
{
	struct sch_job *j = sch__job(st, id);
	uint8_t key[12];
	if (!j || !holds_array_id(j) || !sch__since(st, SCH_LEVEL_COMMANDS))
		return;
	sch__pair_key(key, sch__closed_usec(j), j->id);
	if (j->array->refs > 1 && mu_map_del(&st->tombs, key, sizeof(key))) {
		j->outlives_tasks = true;
	} else if (j->array->refs == 1 && j->outlives_tasks) {
		j->outlives_tasks = false;
		mu_map_put(&st->tombs, key, sizeof(key), j);
	}
}

static void move_due(struct sch_state *st, struct sch_job *j)
{
	uint8_t key[12];
	int64_t moment = due_moment(st, j);
	bool stands = j->due_key > 0;
	if (moment == j->due_key || (!stands && j->state != JOB_RUNNING))
		return;
	sch__pair_key(key, j->due_key, j->id);
	if (stands)
		mu_map_del(&st->due, key, sizeof(key));
	j->due_key = moment > 0 ? moment : 0;
	sch__pair_key(key, moment, j->id);
	if (moment > 0)
		mu_map_put(&st->due, key, sizeof(key), j);
}

void sch__set_eligible(struct sch_state *st, struct sch_job *j, int64_t usec)
{
	bool is_retry = j->state == JOB_PENDING && j->run && j->run->end_cause == SCH_CAUSE_WITH_RETRY;

	j->eligible_usec = usec;
	if (!is_retry)
		return;
	sch__due_clear(st, j);
	j->run->end_cause = SCH_CAUSE_WITH_WAIT;
	sch__due_set(st, j);
}

void sch__due_again(struct sch_state *st)
{
	struct mu_map_walk walk;
	uint64_t id = 0;
	mu_map_walk_from_u64(&walk, &st->living, 0);
	for (struct sch_job *j; (j = mu_map_walk_next_u64(&walk, &id));)
		move_due(st, j);
}

void sch__due_follow_level(struct sch_state *st)
{
	uint64_t id = 0;
	for (struct sch_job *j = sch__job_from(st, 0, &id); j;
	     j = sch__job_from(st, id + 1, &id)) {
		if (holds_array_id(j))
			keep_array_record(st, j->id);
		move_due(st, j);
	}
}

static bool is_gone(const struct sch_job *j)
{
	if (!mu_job_state_ended(j->state))
		return false;
	for (uint32_t i = 0; j->run && i < j->run->alloc_count; i++)
		if (!j->run->alloc[i].released)
			return false;
	return !j->run || !j->run->left_count;
}

/* An ended job may be purged MinJobAge after its end, when no node holds anything of it, nor of its other
 * components: the job may yet wait again as a whole. */
void sch__tomb_in(struct sch_state *st, struct sch_job *j)
{
	uint8_t key[12];
	for (uint32_t k = 0; k < sch__het_size(j); k++) {
		const struct sch_job *m = sch__het_part(st, j, k);
		if (m && !is_gone(m))
			return;
	}
	for (uint32_t k = 0; k < sch__het_size(j); k++) {
		struct sch_job *m = sch__het_part(st, j, k);
		if (!m)
			continue;
		sch__pair_key(key, sch__closed_usec(m), m->id);
		if (!mu_map_get(&st->tombs, key, sizeof(key)) && !(holds_array_id(m) && m->outlives_tasks))
			st->tomb_tasks += sch__job_size(m);
		mu_map_put(&st->tombs, key, sizeof(key), m);
	}
	if (j->array)
		keep_array_record(st, j->array->id);
}

/* Out of the tombs, wherever it was. */
void sch__tomb_out(struct sch_state *st, struct sch_job *j)
{
	uint8_t key[12];
	sch__pair_key(key, sch__closed_usec(j), j->id);
	if (!mu_map_del(&st->tombs, key, sizeof(key)) && !(holds_array_id(j) && j->outlives_tasks))
		return;
	j->outlives_tasks = false;
	st->tomb_tasks -= sch__job_size(j);
}

void sch__tomb_shrink(struct sch_state *st, const struct sch_job *j, uint32_t tasks)
{
	uint8_t key[12];

	if (!mu_job_state_ended(j->state) || !sch__since(st, SCH_LEVEL_ENDED_SPLIT))
		return;
	sch__pair_key(key, sch__closed_usec(j), j->id);
	if (mu_map_get(&st->tombs, key, sizeof(key)) || (holds_array_id(j) && j->outlives_tasks))
		st->tomb_tasks -= tasks;
}

bool sch__purge_oldest(struct sch_ev *ev, int64_t ended_until_usec)
{
	struct sch_state *st = ev->st;
	struct sch_job *j = mu_map_seek(&st->tombs, NULL, 0, 0, NULL, NULL);
	if (!j || sch__closed_usec(j) > ended_until_usec || !sch__work_left(st) ||
	    sch__work_about(st, MU__WORK_KIND__WORK_DEPENDENTS, j->id))
		return false;
	if (sch__interim_save(ev, &j->rec))
		sch__interim_save_unchanged_steps(ev, j->id);
	if (j->shape->own_blocks && sch__since(st, SCH_LEVEL_BLOCK_PURGE))
		sch__wake(st); /* No job fills a gap while the state has one with --exclusive=topo. */
	sch__tomb_out(st, j);
	sch__errand_index(st, j, false); /* A mail that no node could send so far is dropped. */
	sch__steps_drop(ev, j->id, UINT32_MAX);
	sch__job_id_release(st, j);
	sch__jobs_remove(st, j);
	st->job_tasks -= sch__job_size(j);
	uint32_t family = sch__job_family(j);
	sch__array_purge(st, j);
	keep_array_record(st, family);
	sch__gone(st, &j->rec);
	return true;
}

bool sch__jobs_full(const struct sch_state *st, uint32_t tasks)
{
	uint32_t max = sch__conf(st)->max_job_count;
	return max && (uint64_t)st->job_tasks - st->tomb_tasks + tasks > max;
}

void sch__jobs_make_room(struct sch_ev *ev)
{
	uint32_t max = sch__conf(ev->st)->max_job_count;
	/* A bounded number, so that one submission does not pay for all that a smaller MaxJobCount asks for.
	 * What ended just now may still be in this event's hands. */
	for (int i = 0; i < PURGE_PER_SUBMISSION && max && ev->st->job_tasks > max; i++)
		if (!sch__purge_oldest(ev, ev->now - 1))
			return;
}

void sch__job_count(struct sch_state *st, const struct sch_job *j, int sign)
{
	if (j->is_node_test)
		return;
	sch__resv_count(st, j, sign);
	sch__lic_count(st, j, sign);
	uint32_t *counter = j->state == JOB_PENDING	 ? &st->pending
			    : j->state == JOB_RUNNING	 ? &st->live_running
			    : j->state == JOB_COMPLETING ? &st->completing
							 : NULL;
	sch__array_count(j, sign);
	sch__service_index(st, j, sign);
	if (sch__lives(j) && sign > 0)
		mu_map_put_u64(&st->living, j->id, (struct sch_job *)j);
	else if (sch__lives(j))
		mu_map_del_u64(&st->living, j->id);
	if (j->state == JOB_COMPLETING && sign > 0)
		mu_map_put_u64(&st->ending, j->id, (struct sch_job *)j);
	else if (j->state == JOB_COMPLETING)
		mu_map_del_u64(&st->ending, j->id);
	if (!counter)
		return;
	uint32_t size = sch__job_size(j);
	assert(sign > 0 || *counter >= size);
	*counter = sign > 0 ? *counter + size : *counter - size;
}

void sch__step_key(uint8_t key[12], uint32_t job, uint32_t attempt, uint32_t step)
{
	mu_put_be32(key, job);
	mu_put_be32(key + 4, attempt);
	mu_put_be32(key + 8, step);
}

/* Forgets steps of attempts below ATTEMPT_BELOW. */
void sch__steps_drop(struct sch_ev *ev, uint32_t job, uint32_t attempt_below)
{
	struct sch_state *st = ev->st;
	uint8_t key[12];
	sch__step_key(key, job, 0, 0);
	for (;;) {
		struct sch_step *s = mu_map_seek(&st->steps, key, sizeof(key), 0, NULL, NULL);
		if (!s || s->job != job || s->attempt >= attempt_below)
			return;
		uint8_t own[12];
		sch__step_key(own, s->job, s->attempt, s->step);
		mu_map_del(&st->steps, own, sizeof(own));
		sch__interim_save(ev, &s->rec);
		sch__gone(st, &s->rec);
		sch__work_spend(st, SCH_COST_VISIT);
	}
}

/* Counted as the pass did that started it: the little that the log takes moves no plan. */
int64_t sch__line_end_usec(const struct sch_job *j)
{
	int64_t at = sch__run_since(j) - j->run->start_late_usec + sch__span(j->time_limit_sec);
	if (j->run && j->run->preempt_end_usec && j->run->preempt_end_usec < at)
		at = j->run->preempt_end_usec;
	int64_t reclaimed = j->run->reclaim.due_usec + j->run->reclaim.grace_sec * SCH_USEC;
	if (j->run->reclaim.due_usec && reclaimed < at)
		at = reclaimed;
	return j->run->resv_end_usec && j->run->resv_end_usec < at ? j->run->resv_end_usec : at;
}
