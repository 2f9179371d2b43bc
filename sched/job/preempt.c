/* sched/job/preempt.c: who gives way to whom, and how. See preempt.h. */
#include "sched/job/preempt.h"

#include <assert.h>

#include "proto/base/map_walk.h"
#include "proto/base/min_max.h"
#include "proto/config/conf.h"
#include "proto/value/service.h"
#include "proto/value/signals.h"
#include "sched/job/evolve_attempt.h"
#include "sched/job/evolve_job.h"
#include "sched/job/suspend.h"
#include "sched/policy/released_reclaim.h"
#include "sched/policy/released_victims.h"
#include "sched/record/signals.h"
#include "sched/state/account.h"
#include "sched/state/cluster.h"
#include "sched/state/digest.h"
#include "sched/state/het_lookup.h"
#include "sched/record/intern.h"
#include "sched/state/idle_brake.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"
#include "sched/state/recent_changes.h"
#include "sched/state/work.h"

enum { PROTECTED_RECLAIMS_MAX = 7 };

static bool named(const struct sch_qos *q, const char *name)
{
	for (size_t i = 0; i < q->row->n_preempt; i++)
		if (strcmp(q->row->preempt[i], name) == 0)
			return true;
	return false;
}

bool sch__preempt_within(const struct sch_state *st, const struct sch_qos *q)
{
	if (!q)
		return false;
	return q->row->preempt_mode ? mu_list_has(q->row->preempt_mode, "WITHIN")
				    : st->config.preempt_within;
}

bool sch__qos_may_preempt(const struct sch_state *st, const struct sch_qos *q, const char *other)
{
	return named(q, other) || (sch__preempt_within(st, q) && strcmp(q->row->name, other) == 0);
}

bool sch__may_be_preempted(const struct sch_job *v)
{
	return v->state == JOB_RUNNING && !sch__rare(v)->resv && !v->run->preempt_end_usec && !v->run->reclaim.due_usec;
}

enum sch_preempt_how sch__preempt_way(const struct sch_state *st, const struct sch_job *v,
				      const struct sch_job *j, const struct sch_part *p, uint32_t *ret_rank)
{
	enum sch_preempt_how how = st->config.preempt_mode;
	if (!sch__may_be_preempted(v) ||
	    (st->config.min_exempt_priority && v->priority >= st->config.min_exempt_priority))
		return SCH_PREEMPT_OFF;
	if (st->config.preempt_by == SCH_BY_PARTITION) {
		const struct sch_part *mine = sch__part(st, sch__text(v->partition));
		if (!mine || sch__tier(mine) >= sch__tier(p))
			return SCH_PREEMPT_OFF;
		how = sch__preempt_mode(mine->row->conf->preempt_mode, how);
		*ret_rank = sch__tier(mine);
	} else if (st->config.preempt_by == SCH_BY_QOS) {
		const struct sch_qos *mine = sch__qos(st, sch__text(v->qos)),
				     *theirs = sch__qos(st, sch__text(j->qos));
		bool same = mine == theirs && sch__preempt_within(st, theirs) && v->priority < j->priority &&
			    j->priority != SCH_PRIORITY_FIRST;
		if (!mine || !theirs || !(same || named(theirs, mine->row->name)))
			return SCH_PREEMPT_OFF;
		how = sch__preempt_mode(mine->row->preempt_mode, how);
		*ret_rank = mine->row->priority;
	} else {
		return SCH_PREEMPT_OFF;
	}
	if (how == SCH_PREEMPT_REQUEUE && !sch__job_requeues(st, v))
		how = SCH_PREEMPT_CANCEL;
	return how;
}

bool sch__gives_way_at_once(const struct sch_state *st, const struct sch_job *v, const struct sch_part *part)
{
	const struct sch_qos *q = st->config.preempt_by == SCH_BY_QOS ? sch__qos(st, sch__text(v->qos)) : NULL;
	enum sch_preempt_how by_default = st->config.preempt_mode;
	if (st->config.min_exempt_priority && v->priority >= st->config.min_exempt_priority)
		return false;
	if (st->config.preempt_by == SCH_BY_PARTITION)
		return !part->row->conf->grace_time_sec &&
		       sch__preempt_mode(part->row->conf->preempt_mode, by_default) == SCH_PREEMPT_REQUEUE;
	return q && !q->row->grace_sec && sch__preempt_mode(q->row->preempt_mode, by_default) == SCH_PREEMPT_REQUEUE;
}

bool sch__always_preempts(const struct sch_state *st, const struct sch_job *j, const struct sch_part *p,
			  const struct sch_job *v, const struct sch_part *part)
{
	if (st->config.preempt_by == SCH_BY_PARTITION)
		return sch__tier(p) > sch__tier(part);
	const struct sch_qos *q = st->config.preempt_by == SCH_BY_QOS ? sch__qos(st, sch__text(j->qos)) : NULL;
	return q && v->qos && named(q, v->qos->text);
}

bool sch__preempt_exempt(const struct sch_state *st, const struct sch_job *v)
{
	return v->run->preempt_eligible_usec > st->cluster->last_tick_usec;
}

int64_t sch__preempt_exempt_sec(const struct sch_state *st, const struct sch_job *v)
{
	const struct sch_qos *q = sch__qos(st, sch__text(v->qos));
	if (st->config.preempt_by == SCH_BY_NOTHING)
		return 0;
	return q && q->row->has_exempt_sec ? q->row->exempt_sec : st->config.preempt_exempt_sec;
}

int64_t sch__preempt_grace_sec(const struct sch_state *st, const struct sch_job *v)
{
	const struct sch_part *p = sch__part(st, sch__text(v->partition));
	const struct sch_qos *q = sch__qos(st, sch__text(v->qos));
	if (st->config.preempt_by == SCH_BY_QOS)
		return q ? q->row->grace_sec : 0;
	return p ? p->row->conf->grace_time_sec : 0;
}

int64_t sch__reclaim_least_run_usec(const struct sch_state *st, const struct sch_qos *q)
{
	int64_t run_sec = q && q->row->has_exempt_sec ? q->row->exempt_sec : st->config.preempt_exempt_sec;

	return MU_MIN(run_sec, (int64_t)INT32_MAX) * SCH_USEC;
}

int64_t sch__reclaim_protection_usec(uint32_t reclaims, int64_t least_run_usec)
{
	return MU_MIN(reclaims, (uint32_t)PROTECTED_RECLAIMS_MAX) * least_run_usec;
}

struct sch_reclaim_terms sch__reclaim_terms(const struct sch_state *st, const struct sch_job *v)
{
	const struct sch_part *p = sch__part(st, sch__text(v->partition));
	const struct sch_qos *q = sch__qos(st, sch__text(v->qos));
	int64_t grace_sec = p ? p->row->conf->grace_time_sec : 0;
	int64_t run_usec = sch__reclaim_least_run_usec(st, q);

	if (q && q->row->grace_sec > grace_sec)
		grace_sec = q->row->grace_sec;
	return (struct sch_reclaim_terms){.grace_usec = (grace_sec < INT32_MAX ? grace_sec : INT32_MAX) * SCH_USEC,
					  .not_before_usec = v->start_usec + run_usec,
					  .protection_usec = sch__reclaim_protection_usec(v->run->recovery.reclaims, run_usec)};
}

/* ---- folding ---- */

/* SIGCONT and SIGTERM to its tasks, or the signal that it asked for itself. */
static void warn(struct sch_ev *ev, struct sch_job *j)
{
	const Mu__JobSpec *spec = sch__spec_open(j->spec, ev->arena);
	bool own = ev->st->config.send_user_signal && spec->signal_number;
	uint32_t flags = MU_SIGNAL_CONTINUE | (own && spec->signal_batch ? MU_SIGNAL_BATCH_ONLY : 0);
	sch__signal_send(ev, j->run, own ? spec->signal_number : 15, flags, NULL);
}

void sch__preempt_end(struct sch_ev *ev, struct sch_job *j)
{
	bool requeue = j->run->preempt_how == SCH_PREEMPT_REQUEUE;
	sch__job_ending(ev, j, requeue ? SCH_END_PREEMPT_REQUEUE : SCH_END_PREEMPT_CANCEL);
	sch__job_settle(ev, j);
}

static void give_way(struct sch_ev *ev, struct sch_job *j, const Mu__Preempt *p)
{
	sch__touch(ev->st, &j->rec);
	j->run->preempt_usec = ev->now;
	j->run->preempted_by = p->by;
	j->run->preempt_how = p->how;
	if (p->how == SCH_PREEMPT_SUSPEND) {
		sch__job_suspend(ev, j);
		return;
	}
	sch__wake_for_job(ev->st, j); /* It ends sooner than plans knew. */
	sch__due_clear(ev->st, j);
	j->run->preempt_end_usec = ev->now + p->grace_sec * SCH_USEC;
	sch__due_set(ev->st, j);
	const char *detail = mu_arena_printf(ev->arena, "preempted by job %u", p->by);
	if (j->run->reclaim.account && sch__since(ev->st, SCH_LEVEL_RECLAIM_BY_AMOUNT))
		j->run->recovery.reclaims++;
	if (j->run->reclaim.account)
		detail = mu_arena_printf(ev->arena, "%s, for the quota of account %s", detail,
					 j->run->reclaim.account->text);
	if (p->idle_gpus && j->run->idle_gpus.mark_usec) {
		SCH_SET(&j->run->idle_gpus, preempted, true);
		detail = mu_arena_printf(ev->arena, "%s, because its GPUs were idle", detail);
		sch__str_set(ev->st, &j->run->note, "preempted because its GPUs were idle");
	}
	sch__str_set(ev->st, &j->run->end_detail, detail);
	/* A replica has left the list, and finishes its answers. Many servers would abort those at the signal. */
	bool drains_quietly = sch__rare(j)->replica && !j->rare->service_terms->has_signal &&
			      sch__since(ev->st, SCH_LEVEL_SERVICE_OBJECTS);

	if (p->grace_sec && !drains_quietly)
		warn(ev, j);
}

static void give_way_as_whole(struct sch_ev *ev, struct sch_job *j, const Mu__Preempt *p)
{
	for (uint32_t k = 0; k < sch__het_size(j); k++) {
		struct sch_job *m = sch__het_part(ev->st, j, k);
		if (m && m->state == JOB_RUNNING && !m->run->preempt_end_usec)
			give_way(ev, m, p);
	}
	if (p->how != SCH_PREEMPT_SUSPEND && !p->grace_sec)
		sch__preempt_end(ev, j);
}

void sch__preempt_withdraw(struct sch_state *st, struct sch_job *j)
{
	for (uint32_t k = 0; k < sch__het_size(j); k++) {
		struct sch_job *part = sch__het_part(st, j, k);

		if (!part || !sch__lives(part) || !part->run->preempt_end_usec)
			continue;
		sch__due_clear(st, part);
		part->run->preempt_usec = part->run->preempt_end_usec = 0;
		part->run->preempted_by = part->run->preempt_how = 0;
		if (part->run->idle_gpus.preempted)
			sch__str_drop(st, &part->run->note);
		SCH_SET(&part->run->idle_gpus, preempted, false);
		sch__str_drop(st, &part->run->reclaim.account);
		sch__str_drop(st, &part->run->end_detail);
		sch__due_set(st, part);
		sch__touch(st, &part->rec);
	}
}

/* ---- reclaims ---- */

void sch__reclaim_withdraw(struct sch_state *st, struct sch_job *j)
{
	if (!j->run->reclaim.due_usec)
		return;
	sch__str_drop(st, &j->run->reclaim.account);
	j->run->reclaim = (struct sch_reclaim){0};
}

/* Gives all components of J the same RECLAIM. */
static void set_reclaim(struct sch_state *st, struct sch_job *j, struct sch_reclaim reclaim)
{
	for (uint32_t k = 0; k < sch__het_size(j); k++) {
		struct sch_job *m = sch__het_part(st, j, k);

		if (!m || !sch__lives(m))
			continue;
		struct sch_str *old = m->run->reclaim.account;

		sch__due_clear(st, m);
		m->run->reclaim = reclaim;
		sch__str_ref(reclaim.account);
		sch__str_drop(st, &old);
		sch__due_set(st, m);
		sch__touch(st, &m->rec);
	}
	sch__wake_for_job(st, j);
}

static void reclaim_now(struct sch_ev *ev, struct sch_job *j, struct sch_reclaim reclaim)
{
	Mu__Preempt order = {.by = reclaim.by,
			     .how = sch__job_requeues(ev->st, j) ? SCH_PREEMPT_REQUEUE : SCH_PREEMPT_CANCEL,
			     .grace_sec = reclaim.grace_sec};

	set_reclaim(ev->st, j, (struct sch_reclaim){.account = reclaim.account});
	give_way_as_whole(ev, j, &order);
}

static void add_claims_of(struct sch_ev *ev, const struct sch_job *job, struct mu_bits *nodes)
{
	for (uint32_t i = 0; job->plan_claim && i < sch__plan_count(job); i++) {
		Mu__TaskPlan plan = sch__task_plan(job, i);
		struct sch_pick *pick = NULL;
		uint32_t count = plan.claim ? sch__task_plan_picks(ev->st, &plan, ev->arena, &pick) : 0;

		for (uint32_t k = 0; k < count; k++)
			mu_bits_set(nodes, pick[k].node->rank);
	}
}

static void add_claimed_nodes(struct sch_ev *ev, struct mu_bits *nodes)
{
	struct mu_map_walk walk;
	uint64_t id = 0;

	mu_map_walk_from_u64(&walk, &ev->st->plans, 0);
	for (const struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &id));)
		add_claims_of(ev, job, nodes);
}

static void add_nodes_of(const struct sch_state *st, const struct sch_job *j, struct mu_bits *nodes)
{
	for (uint32_t k = 0; k < sch__het_size(j); k++) {
		const struct sch_job *m = sch__het_part(st, j, k);

		for (uint32_t i = 0; m && m->state == JOB_RUNNING && i < m->run->alloc_count; i++)
			if (m->run->alloc[i].node)
				mu_bits_set(nodes, m->run->alloc[i].node->rank);
	}
}

static void drop_claims_on(struct sch_ev *ev, const struct mu_bits *nodes)
{
	uint64_t id = 0;

	for (struct sch_job *job; (job = mu_map_next_u64(&ev->st->plans, id + 1, &id));) {
		MU_CLEANUP(mu_bits_free) struct mu_bits claimed = {0};

		add_claims_of(ev, job, &claimed);
		for (uint32_t k = 0; mu_bits_intersects(&claimed, nodes) && k < sch__het_size(job); k++) {
			struct sch_job *m = sch__het_part(ev->st, job, k);

			if (!m)
				continue;
			sch__plan_clear(ev->st, m);
			sch__touch(ev->st, &m->rec);
		}
	}
}

/* The victims go on, and the jobs that have claimed their nodes choose again. */
static void spare(struct sch_ev *ev, struct sch_job *const *victims, size_t count)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};

	for (size_t i = 0; i < count; i++) {
		add_nodes_of(ev->st, victims[i], &nodes);
		set_reclaim(ev->st, victims[i], (struct sch_reclaim){0});
	}
	if (count)
		drop_claims_on(ev, &nodes);
}

void sch__spare_for_suspension(struct sch_ev *ev, struct sch_job *j)
{
	const struct sch_run *run = j->run;

	if (!sch__since(ev->st, SCH_LEVEL_HOME_NODES) || !(run->reclaim.due_usec || run->preempt_end_usec))
		return;
	struct sch_job *by = sch__job(ev->st, run->reclaim.due_usec ? run->reclaim.by : run->preempted_by);
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};

	add_nodes_of(ev->st, j, &nodes);
	if (by) /* Its claim may be on other nodes, if it needs the victim's part of a limit. */
		add_claims_of(ev, by, &nodes);
	drop_claims_on(ev, &nodes);
	if (run->reclaim.due_usec)
		set_reclaim(ev->st, j, (struct sch_reclaim){0});
}

static void review_waiting_victims(struct sch_ev *ev)
{
	if (sch__since(ev->st, SCH_LEVEL_HOME_NODES)) /* The cycle drops the claims that have lost their homes. */
		return;
	struct sch_job **spared = NULL;
	size_t count = sch__since(ev->st, SCH_LEVEL_RECLAIM_BY_AMOUNT)
			   ? sch__victims_to_spare(ev->st, ev->arena, &spared)
			   : sch__released_victims_to_spare(ev->st, ev->arena, &spared);

	spare(ev, spared, count);
}

/* Whether the job that has chosen J needs it, whichever nodes are claimed. */
static bool is_wanted_anywhere(const struct sch_state *st, const struct sch_job *j)
{
	const struct sch_job *by = sch__job(st, j->run->reclaim.by);

	if (!by)
		return false;
	if (sch__since(st, SCH_LEVEL_RECLAIM_BY_AMOUNT))
		return j->run->reclaim.for_amount && by->plan_claim;
	return j->run->reclaim.for_amount ? !mu_job_state_ended(by->state) : by->plan_claim;
}

/* Other claims may count on what J frees beyond the needs of the job that chose it. */
static bool is_still_wanted(const struct sch_state *st, const struct sch_job *j,
			    const struct mu_bits *claimed)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};

	if (is_wanted_anywhere(st, j))
		return true;
	add_nodes_of(st, j, &nodes);
	return mu_bits_intersects(&nodes, claimed);
}

/* ---- events ---- */

/* Who is borrowing is not known until all running jobs are counted under their quotas. */
static bool holds_reclaims(const struct sch_state *st)
{
	return sch__work_pending(st, MU__WORK_KIND__WORK_REORDER);
}

void sch__preempted(struct sch_ev *ev, const Mu__Preempt *p)
{
	struct sch_job *j = sch__job(ev->st, p->job), *by = sch__job(ev->st, p->by);
	if (!j || !by || j->state != JOB_RUNNING || j->attempt != p->attempt || j->run->preempt_end_usec ||
	    j->run->reclaim.due_usec || p->grace_sec < 0 || p->grace_sec > INT32_MAX ||
	    (p->reclaims && holds_reclaims(ev->st)))
		return;
	if (p->idle_gpus && (!j->run->idle_gpus.warning_over || by->state != JOB_PENDING))
		return;
	struct sch_reclaim reclaim = {by->account,	      p->not_before_usec, p->by,
				      (uint32_t)p->grace_sec, p->for_amount,	  p->beyond_borrowed};

	if (p->idle_period_sec)
		sch__idle_rate_count(ev, p->idle_period_sec);
	if (!p->reclaims)
		give_way_as_whole(ev, j, p);
	else if (reclaim.due_usec <= ev->now)
		reclaim_now(ev, j, reclaim);
	else if (reclaim.due_usec < INT64_MAX / 2)
		set_reclaim(ev->st, j, reclaim);
}

void sch__preempt_exempts_end(struct sch_ev *ev)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits claimed = {0};
	uint8_t held[12] = {0}; /* the key of the last reclaim that has to wait */

	/* A loaded state lacks the plain exemptions that are overdue, so those must not decide which reclaims a tick reaches. */
	for (uint32_t ended = 0, reclaims = 0;
	     (ev->st->accounts.quotas ? reclaims : ended) < SCH_BEGIN_PER_TICK; ended++) {
		const uint8_t *key = NULL;
		size_t len = 0;
		struct sch_job *j = mu_map_seek(&ev->st->exempts, held, sizeof held, 1, &key, &len);
		if (!j || j->run->exempt_key > ev->now)
			return;
		if (j->run->reclaim.due_usec && holds_reclaims(ev->st)) {
			sch__pair_key(held, j->run->exempt_key, j->id);
			continue;
		}
		sch__wake(ev->st);
		if (j->run->reclaim.due_usec && ev->st->accounts.quotas && !reclaims++) {
			review_waiting_victims(ev); /* It finds some of them among the exemptions. */
			add_claimed_nodes(ev, &claimed);
		}
		if (j->run->exempt_key <= ev->now)
			sch__exempt_out(ev->st, j);
		if (!j->run->reclaim.due_usec)
			continue;
		if (!ev->st->accounts.quotas) { /* The last quota has been removed. */
			spare(ev, &j, 1);
			continue;
		}
		if (is_still_wanted(ev->st, j, &claimed))
			reclaim_now(ev, j, j->run->reclaim);
		else
			set_reclaim(ev->st, j, (struct sch_reclaim){0});
	}
}
