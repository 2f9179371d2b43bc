/* sched/backfill/victim_list.c: see victim_list.h. */
#include "sched/backfill/victim_list.h"

#include <stdlib.h>

#include "proto/base/min_max.h"
#include "sched/backfill/charges.h"
#include "sched/backfill/idle_gpus.h"
#include "sched/backfill/replica_victims.h"
#include "sched/job/preempt.h"
#include "sched/policy/borrowing.h"
#include "sched/policy/homes.h"
#include "sched/select/license_line.h"
#include "sched/select/occupants.h"
#include "sched/state/account.h"
#include "sched/state/checkpoint.h"
#include "sched/state/cluster.h"
#include "sched/state/het_lookup.h"
#include "sched/state/launch_retry.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"
#include "sched/state/room.h"

enum { STEPS_PER_CANDIDATE = 2, STEPS_PER_CREDIT = 3 };

/* ---- one candidate ---- */

struct sch_amounts sch__alloc_amounts(const struct sch_alloc *a)
{
	return (struct sch_amounts){a->cpus, (int64_t)sch__alloc_gpus(a), .mem_mib = (int64_t)a->mem_mib};
}

void sch__victim_add_allocs(struct sch_victim *v, struct sch_job *component)
{
	for (struct sch_alloc *a = component->run->alloc;
	     a < component->run->alloc + component->run->alloc_count; a++) {
		if (a->released || a->lost || a->parked || sch__is_overlapped(a))
			continue;
		v->held[v->held_count++] = (struct sch_held){component, a, a->node->rank};
		v->size += sch__alloc_size(a);
	}
}

bool sch__victim_holds_any(const struct sch_victim *v, const struct mu_bits *nodes)
{
	for (uint32_t i = 0; i < v->held_count; i++)
		if (mu_bits_test(nodes, v->held[i].rank))
			return true;
	return false;
}

void sch__victim_nodes(const struct sch_victim *v, struct mu_bits *nodes)
{
	for (uint32_t i = 0; i < v->held_count; i++)
		mu_bits_set(nodes, v->held[i].rank);
}

/* ---- removal ---- */

struct removed {
	struct sch_cycle *c;
	struct sch_victim *v;
	enum sch_removal before;
};

static void put_back(void *arg)
{
	const struct removed *removed = arg;

	sch__remove_victim(removed->c, removed->v, removed->before);
}

static void set_on_nodes(struct sch_cycle *c, const struct sch_victim *v, bool is_removed)
{
	struct sch_line *line = sch__cycle_line(c);

	for (const struct sch_held *held = v->held; held < v->held + v->held_count; held++, c->steps++) {
		const struct sch_alloc *a = held->alloc;
		struct sch_room *room = sch__overlay_own(&c->overlay, a->node, c->arena);
		bool exclusive = held->job->exclusive;

		if (v->how == SCH_PREEMPT_SUSPEND && is_removed)
			sch__room_park(room, a->node, a, exclusive);
		else if (v->how == SCH_PREEMPT_SUSPEND)
			sch__room_unpark(room, a->node, a, exclusive);
		else if (is_removed)
			sch__room_give(room, a->node, a, exclusive);
		else
			sch__room_take(room, a->node, a, exclusive);
		sch__line_lift(line, a->node, held->job, is_removed);
	}
}

/* A suspended job keeps its homes. */
static void set_on_homes(struct sch_cycle *c, const struct sch_victim *v, bool is_removed)
{
	if (!c->ledger || v->how == SCH_PREEMPT_SUSPEND || v->keeps_homes)
		return;
	for (uint32_t i = 0; i < v->held_count; i++) {
		if (i && v->held[i - 1].job == v->held[i].job)
			continue;
		struct sch_tenant *tenant = sch__tenant_of(c->ledger->homes, v->held[i].job);

		if (tenant)
			sch__homes_add(c->ledger->homes, tenant, !is_removed);
	}
}

static void set_under_limits(struct sch_cycle *c, const struct sch_victim *v, bool is_removed)
{
	for (uint32_t i = 0; i < v->held_count; i++) {
		const struct sch_job *job = v->held[i].job;

		if (i && v->held[i - 1].job == job)
			continue;
		if (job->state == JOB_RUNNING) {
			sch__credit_running(c, job, is_removed ? 1 : -1);
			c->steps += STEPS_PER_CREDIT;
		}
		sch__line_lift_licenses(c->line, job, is_removed);
	}
}

void sch__remove_victim(struct sch_cycle *c, struct sch_victim *v, enum sch_removal removal)
{
	if (v->removal == removal)
		return;
	sch__journal_add(&c->journal, put_back, &(struct removed){c, v, v->removal}, sizeof(struct removed));
	sch__remove_victim_again(c, v, removal);
}

void sch__remove_victim_again(struct sch_cycle *c, struct sch_victim *v, enum sch_removal removal)
{
	if (v->removal == removal)
		return;
	if (removal == SCH_NOT_REMOVED || v->removal == SCH_NOT_REMOVED) {
		set_on_nodes(c, v, removal != SCH_NOT_REMOVED);
		set_on_homes(c, v, removal != SCH_NOT_REMOVED);
	}
	if (removal == SCH_FROM_NODES_AND_LIMITS || v->removal == SCH_FROM_NODES_AND_LIMITS)
		set_under_limits(c, v, removal == SCH_FROM_NODES_AND_LIMITS);
	v->removal = removal;
}

/* ---- the list ---- */

/* The terms on which one component gives way. */
struct terms {
	enum sch_preempt_how how; /* SCH_PREEMPT_OFF: it does not */
	uint64_t rank;
	int64_t grace_usec, not_before_usec;
};

static struct terms preemption_terms(const struct sch_state *st, const struct sch_job *running,
				     const struct sch_job *job, const struct sch_part *part)
{
	uint32_t rank = 0;
	enum sch_preempt_how how = sch__preempt_way(st, running, job, part, &rank);

	if (how == SCH_PREEMPT_OFF)
		return (struct terms){SCH_PREEMPT_OFF};
	return (struct terms){how, rank, .grace_usec = sch__preempt_grace_sec(st, running) * SCH_USEC};
}

/* By tier and QOS priority. */
static uint64_t reclaim_rank(const struct sch_part *part, const struct sch_qos *qos)
{
	enum { QOS_BITS = 32 };
	uint64_t tier = part ? (uint16_t)sch__tier(part) : 0;

	return tier << QOS_BITS | (qos ? qos->row->priority : 0);
}

uint64_t sch__rank_with_nice(uint64_t reclaim_rank, int32_t nice)
{
	enum { NICE_BITS = 15, NICE_MAX = (1 << (NICE_BITS - 1)) - 1 };

	return reclaim_rank << NICE_BITS | (uint64_t)(NICE_MAX - MU_MAX(MU_MIN(nice, NICE_MAX), -NICE_MAX));
}

struct sch_class_terms sch__class_terms(const struct sch_state *st, const struct sch_str *qos,
					const struct sch_str *partition, const struct sch_job *job,
					const struct sch_part *part)
{
	const struct sch_part *its_part = sch__part(st, sch__text(partition));
	const struct sch_qos *its_qos = sch__qos(st, sch__text(qos));
	const struct sch_qos *by = sch__qos(st, sch__text(job->qos));
	struct sch_class_terms terms = {SCH_PREEMPT_OFF, .reclaim_rank = reclaim_rank(its_part, its_qos),
					.least_run_usec = sch__reclaim_least_run_usec(st, its_qos)};

	if (st->config.preempt_by == SCH_BY_PARTITION && its_part && sch__tier(its_part) < sch__tier(part)) {
		terms.how = sch__preempt_mode(its_part->row->conf->preempt_mode, st->config.preempt_mode);
		terms.lower_rank = sch__tier(its_part);
	}
	if (st->config.preempt_by == SCH_BY_QOS && its_qos && by && sch__qos_may_preempt(st, by, qos->text)) {
		terms.how = sch__preempt_mode(its_qos->row->preempt_mode, st->config.preempt_mode);
		terms.needs_lower_priority = its_qos == by;
		terms.lower_rank = its_qos->row->priority;
	}
	return terms;
}

static struct terms reclaim_terms(const struct sch_cycle *c, const struct sch_job *running)
{
	const struct sch_part *part = sch__part(c->st, sch__text(running->partition));
	const struct sch_qos *qos = sch__qos(c->st, sch__text(running->qos));
	struct sch_reclaim_terms terms = sch__reclaim_terms(c->st, running);

	if (!sch__may_be_preempted(running))
		return (struct terms){SCH_PREEMPT_OFF};
	return (struct terms){
	    SCH_PREEMPT_REQUEUE, sch__rank_with_nice(reclaim_rank(part, qos), running->spec->nice),
	    terms.grace_usec, terms.not_before_usec > c->now_usec ? terms.not_before_usec : 0};
}

/* Only an idle job has the rank 0. */
static struct terms terms_of(const struct sch_cycle *c, const struct sch_victim *v,
			     const struct sch_job *running, const struct sch_job *job,
			     const struct sch_part *part)
{
	if (v->is_idle && sch__may_be_preempted(running))
		return (struct terms){sch__idle_victim_mode(c->st, running),
				      .grace_usec = sch__reclaim_terms(c->st, running).grace_usec};
	struct terms terms =
	    v->reclaims ? reclaim_terms(c, running) : preemption_terms(c->st, running, job, part);

	terms.rank++;
	return terms;
}

/* A heterogeneous job gives way as a whole: every component that runs has to, and in the way that all of them can. Returns
 * the number of their nodes; 0 if V may not be preempted by JOB in PART. */
static uint32_t find_terms(const struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part,
			   struct sch_victim *v)
{
	uint32_t nodes = 0;
	bool is_exempt = false;

	for (uint32_t k = 0; k < sch__het_size(v->job); k++) {
		const struct sch_job *m = sch__het_part(c->st, v->job, k);

		if (!m || !sch__lives(m))
			continue;
		struct terms terms = terms_of(c, v, m, job, part);

		if (terms.how == SCH_PREEMPT_OFF)
			return 0;
		is_exempt = is_exempt || (!v->reclaims && !v->is_idle && sch__preempt_exempt(c->st, m));
		if (terms.how > v->how)
			v->how = terms.how;
		if (terms.rank > v->rank)
			v->rank = terms.rank;
		if (terms.grace_usec > v->grace_usec)
			v->grace_usec = terms.grace_usec;
		if (terms.not_before_usec > v->not_before_usec)
			v->not_before_usec = terms.not_before_usec;
		if (sch__line_end_usec(m) > v->limit_usec)
			v->limit_usec = sch__line_end_usec(m);
		nodes += m->run->alloc_count;
	}
	return is_exempt && v->how != SCH_PREEMPT_SUSPEND ? 0 : nodes;
}

/* Completes V, which has its terms and at most NODES nodes. */
static void find_loss(struct sch_cycle *c, struct sch_victim *v, uint32_t nodes)
{
	int64_t signal_usec = v->not_before_usec ? v->not_before_usec : c->now_usec;

	v->unsaved_since_usec = sch__work_unsaved_since(v->job);
	int64_t lost_usec = signal_usec - v->unsaved_since_usec;

	if (sch__rare(v->job)->replica) {
		lost_usec = sch__replica_loss_usec(c->st, v->job);
		v->unsaved_since_usec = signal_usec - lost_usec;
	}
	v->is_serving = v->reclaims && sch__is_serving_within_quota(c, v->job);
	if (v->is_serving) /* above all tiers */
		v->rank |= UINT64_C(1) << 63;
	if (v->not_before_usec > v->limit_usec) /* It reaches its time limit first. */
		lost_usec = 0;
	v->gone_usec = signal_usec + v->grace_usec;
	v->gone_usec = sch__after_now(c, v->gone_usec < v->limit_usec ? v->gone_usec : v->limit_usec);
	v->held = mu_arena_reserve(c->arena, nodes * sizeof(v->held[0]));
	for (uint32_t k = 0; k < sch__het_size(v->job); k++) {
		struct sch_job *m = sch__het_part(c->st, v->job, k);

		if (m && m->state == JOB_RUNNING)
			sch__victim_add_allocs(v, m);
	}
	int64_t protection_usec =
	    v->reclaims && lost_usec ? sch__reclaim_terms(c->st, v->job).protection_usec : 0;

	/* Among jobs that have just started, the size still decides. */
	v->lost_sec = lost_usec > SCH_USEC ? lost_usec / SCH_USEC : 1;
	v->work = v->size * (uint64_t)(v->lost_sec + protection_usec / SCH_USEC);
	v->unsaved_since_usec -= protection_usec;
}

void sch__count_preemptable(struct sch_cycle *c, struct sch_victim_list *list, bool is_counted)
{
	if (!c->preemptable)
		c->preemptable = mu_arena_alloc(c->arena, (c->st->node_count + 1) * sizeof(*c->preemptable));
	for (const struct sch_victim *v = list->v; v < list->v + list->count; v++)
		for (uint32_t i = 0; i < v->held_count; i++) {
			struct sch_preemptable *on_node = &c->preemptable[v->held[i].rank];

			if (!is_counted) {
				*on_node = (struct sch_preemptable){0};
				continue;
			}
			struct sch_amounts held = sch__alloc_amounts(v->held[i].alloc);

			sch__amounts_add(&on_node->amounts, &held, 1);
			on_node->work += v->work;
			on_node->jobs++;
		}
	for (struct sch_victim *v = list->v; is_counted && v < list->v + list->count; v++) {
		v->node_work = UINT64_MAX;
		for (uint32_t i = 0; i < v->held_count; i++)
			v->node_work = MU_MIN(v->node_work, c->preemptable[v->held[i].rank].work);
	}
}

static const struct sch_quota_load *load_of_run(struct sch_cycle *c, const struct sch_job *job)
{
	static const struct sch_quota_load none;

	if (!c->ledger)
		return &none;
	if (!job->het_count)
		return job->run->holding ? &job->run->holding->load : &none;
	struct sch_quota_load *load = mu_arena_reserve(c->arena, sizeof(*load));

	sch__running_load(c->ledger, job, load);
	return load;
}

bool sch__keeps_limits(const struct sch_cycle *c, const struct sch_victim *v, const struct sch_job *job)
{
	return v->reclaims && sch__ledger_leaf(c->ledger, v->job) == sch__ledger_leaf(c->ledger, job);
}

bool sch__has_quota(const struct sch_cycle *c, const struct sch_job *job)
{
	for (uint32_t k = 0; k < sch__het_size(job); k++) {
		const struct sch_tenant *tenant =
		    sch__tenant_of(c->ledger->homes, sch__het_part(c->st, job, k));

		if (tenant && tenant->leaf->guarantees)
			return true;
	}
	return false;
}

bool sch__may_take(const struct sch_cycle *c, const struct sch_rights *rights, const struct sch_victim *v)
{
	const struct sch_quota_holder *taker = rights->standing.holder;

	if (v->is_idle || !c->ledger || !sch__has_quota(c, v->job))
		return true;
	bool is_teammate = sch__ledger_leaf(c->ledger, v->job) == taker;

	/* A safe job that was requeued for a borrower would reclaim from it, and so on without end. */
	if (!rights->homes && sch__is_safe_from(c->ledger->homes, v->job, NULL))
		return is_teammate && !v->reclaims && v->how == SCH_PREEMPT_SUSPEND;
	if (is_teammate && !v->reclaims)
		return true;
	if (sch__is_safe_from(c->ledger->homes, v->job, taker))
		return false;
	if (rights->homes || !c->ledger->has_shares)
		return true;
	/* What it took of a share would be reclaimed at once, again and again. */
	if (rights->standing.kind == SCH_WITHIN_SHARE && (is_teammate || !v->load->leaf))
		return false;
	return sch__is_above_share(c->ledger, v->load, taker);
}

bool sch__may_have_lower_jobs(const struct sch_state *st, const struct sch_job *job,
			      const struct sch_part *part)
{
	if (st->config.preempt_by == SCH_BY_QOS) {
		const struct sch_qos *qos = sch__qos(st, sch__text(job->qos));

		return qos && (qos->row->n_preempt || sch__preempt_within(st, qos));
	}
	for (uint32_t i = 0; st->config.preempt_by == SCH_BY_PARTITION && i < st->part_count; i++)
		if (sch__tier(st->part[i]) < sch__tier(part))
			return true;
	return false;
}

bool sch__may_have_victims(const struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part,
			   enum sch_victim_kind kind)
{
	if (sch__reclaims(kind))
		return true;
	if (kind == SCH_NO_VICTIMS || sch__awaits_launch_retry(job))
		return false;
	return c->has_idle_victims || (kind == SCH_LOWER_JOBS && sch__may_have_lower_jobs(c->st, job, part));
}

/* Whether a job of LEAF that reclaims may also preempt V by PreemptType. */
static bool yields_beside_borrowers(const struct sch_cycle *c, const struct sch_victim *v,
				    const struct sch_quota_holder *leaf)
{
	/* A suspended job would keep its GPUs and its part of the quota. */
	if (v->how == SCH_PREEMPT_SUSPEND)
		return false;
	return !sch__has_quota(c, v->job) || sch__ledger_leaf(c->ledger, v->job) == leaf;
}

bool sch__find_candidate(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part,
			 enum sch_victim_kind kind, struct sch_job *running, struct sch_victim *ret)
{
	bool is_idle = sch__is_idle_victim(c, running, job);
	bool reclaims = sch__reclaims(kind) && !is_idle && sch__is_borrowing(c->ledger->homes, running);
	bool is_lower = !is_idle && !reclaims;

	if (running->state != JOB_RUNNING || sch__awaits_launch_retry(job))
		return false;
	if (is_lower && kind != SCH_LOWER_JOBS && kind != SCH_BORROWING_AND_LOWER_JOBS)
		return false;
	*ret = (struct sch_victim){.job = running, .is_idle = is_idle, .reclaims = reclaims};
	uint32_t nodes = find_terms(c, job, part, ret);

	if (!nodes)
		return false;
	if (is_lower && kind == SCH_BORROWING_AND_LOWER_JOBS) {
		if (!yields_beside_borrowers(c, ret, sch__ledger_leaf(c->ledger, job)))
			return false;
		ret->rank = reclaim_terms(c, running).rank + 1; /* as in terms_of */
	}
	ret->load = load_of_run(c, running);
	find_loss(c, ret, nodes);
	return true;
}

/* Lists each job on NODES once, by its first component. */
static void list_jobs_on(struct sch_cycle *c, const struct mu_bits *nodes, struct sch_list *ret)
{
	MU_CLEANUP(mu_map_clear) struct mu_map listed = {0};

	for (uint32_t r = 0; (r = mu_bits_next(nodes, r)) != UINT32_MAX; r++) {
		const struct sch_node *n = c->st->by_rank[r];

		for (const struct sch_hold *hold = n->hold; hold < n->hold + n->hold_count; hold++) {
			struct sch_job *job = sch__het_leader(c->st, hold->job);

			if (!job || hold->attempt != hold->job->attempt || hold->job->state != JOB_RUNNING)
				continue;
			bool is_only_here =
			    !job->het_count && job->run->alloc_count + job->run->left_count == 1;

			if (is_only_here || !mu_map_put_u64(&listed, job->id, job))
				sch__list_add(c, ret, job);
		}
	}
}

static void list_all_jobs(struct sch_cycle *c, const struct mu_map *jobs, struct sch_list *ret)
{
	struct mu_map_walk walk;
	uint64_t key = 0;

	mu_map_walk_from_u64(&walk, jobs, 0);
	for (struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &key));)
		if (!job->het_offset)
			sch__list_add(c, ret, job);
}

struct sch_victim_list *sch__victim_list(struct sch_cycle *c, const struct sch_job *job,
					 const struct sch_part *part, enum sch_victim_kind kind,
					 const struct mu_bits *nodes)
{
	struct sch_victim_list *list = mu_arena_alloc(c->arena, sizeof(*list));
	struct sch_list jobs = {0};

	if (nodes)
		list_jobs_on(c, nodes, &jobs);
	else
		list_all_jobs(c, kind == SCH_IDLE_JOBS ? &c->st->idle_gpus : &c->st->running, &jobs);
	list->v = mu_arena_reserve(c->arena, (jobs.count + 1) * sizeof(list->v[0]));
	for (size_t i = 0; i < jobs.count; i++)
		if (sch__find_candidate(c, job, part, kind, jobs.v[i], &list->v[list->count]))
			c->steps += list->v[list->count++].held_count;
	c->steps += jobs.count * STEPS_PER_CANDIDATE;
	return list;
}

bool sch__has_room_now(const struct sch_cycle *c, const struct sch_minimum *least, const struct sch_node *n)
{
	return sch__free_in_room(c->st, least, n, sch__overlay_see(&c->overlay, n), &(struct sch_amounts){0});
}

bool sch__free_without(const struct sch_cycle *c, const struct sch_minimum *least, const struct sch_node *n,
		       struct sch_amounts *ret)
{
	const struct sch_preemptable *held = &c->preemptable[n->rank];
	const struct sch_room *room = sch__overlay_see(&c->overlay, n);
	bool has_enough = sch__free_in_room(c->st, least, n, room, ret);

	if (!held->jobs)
		return has_enough;
	sch__amounts_add(ret, &held->amounts, 1);
	ret->devices = least->node.devices;
	return !(least->idle && room->jobs > held->jobs) && sch__amounts_cover(ret, &least->node);
}

/* ---- orders ---- */

enum { KEY_WORDS = 7 };

/* A long list is sorted by copies of what it is compared by, which stay in the CPU's cache. */
struct keyed_victim {
	uint64_t key[KEY_WORDS];
	struct sch_victim *v;
};

/* Ties go by the job's own priority, and then the latest start and submission come first. */
static struct keyed_victim with_key(struct sch_victim *v, enum sch_victim_order order)
{
	const struct sch_job *job = v->job;
	const uint64_t first[SCH_VICTIM_ORDERS][3] = {
	    [SCH_BY_WORK] = {v->rank, v->work},
	    [SCH_BY_AGE] = {v->rank, ~(uint64_t)v->unsaved_since_usec},
	    [SCH_BY_NODE_WORK] = {v->rank, v->node_work, v->work},
	    [SCH_BY_PRIORITY] = {v->rank},
	};
	uint64_t priority = order == SCH_BY_START ? 0 : job->priority;
	/* The ID of a task says nothing about when it was submitted. */
	uint64_t submission = (uint64_t)sch__job_kin(job) << 32 | (job->array ? job->task : 0);

	return (struct keyed_victim){{first[order][0], first[order][1], first[order][2],
				      priority << 1 | !v->is_idle, ~(uint64_t)job->start_usec, ~submission,
				      ~job->id},
				     v};
}

static int by_key(const void *a, const void *b)
{
	const struct keyed_victim *x = a, *y = b;

	for (int i = 0; i < KEY_WORDS; i++)
		if (x->key[i] != y->key[i])
			return x->key[i] < y->key[i] ? -1 : 1;
	return 0;
}

enum sch_victim_order sch__victim_order(const struct sch_state *st, enum sch_victim_kind kind)
{
	if (sch__reclaims(kind))
		return SCH_BY_WORK;
	if (st->config.youngest_first)
		return SCH_BY_START;
	if (st->config.strict_order)
		return SCH_BY_PRIORITY;
	return SCH_BY_WORK;
}

void sch__sort_victims(struct sch_victim **v, uint32_t count, enum sch_victim_order order)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf memory = {0};

	if (count < 2)
		return;
	struct keyed_victim *keyed = (void *)mu_buf_grow(&memory, count * sizeof(*keyed));

	for (uint32_t i = 0; i < count; i++)
		keyed[i] = with_key(v[i], order);
	qsort(keyed, count, sizeof(*keyed), by_key);
	for (uint32_t i = 0; i < count; i++)
		v[i] = keyed[i].v;
}

struct sch_victim **sch__victims_sorted(struct sch_cycle *c, struct sch_victim_list *list,
					enum sch_victim_order order)
{
	if (list->sorted[order])
		return list->sorted[order];
	list->sorted[order] = mu_arena_reserve(c->arena, (list->count + 1) * sizeof(void *));
	for (uint32_t i = 0; i < list->count; i++)
		list->sorted[order][i] = &list->v[i];
	c->steps += list->count;
	sch__sort_victims(list->sorted[order], list->count, order);
	return list->sorted[order];
}
