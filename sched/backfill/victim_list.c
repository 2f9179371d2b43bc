/* sched/backfill/victim_list.c: see victim_list.h. */
#include "sched/backfill/victim_list.h"

#include <stdlib.h>

#include "sched/backfill/charges.h"
#include "sched/backfill/idle_gpus.h"
#include "sched/backfill/memo.h"
#include "sched/job/preempt.h"
#include "sched/policy/borrowing.h"
#include "sched/policy/homes.h"
#include "sched/state/account.h"
#include "sched/state/checkpoint.h"
#include "sched/state/het_lookup.h"
#include "sched/state/launch_retry.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"
#include "sched/state/room.h"

/* A job without GPUs counts with its share of the node's GPUs, or on a node without any, with an eighth for each CPU. */
enum { GPU_SIZE = 1024, CPU_SIZE = GPU_SIZE / 8 };

enum { STEPS_PER_CANDIDATE = 2, STEPS_PER_CREDIT = 3 };

/* ---- one candidate ---- */

struct sch_amounts sch__alloc_amounts(const struct sch_alloc *a)
{
	struct sch_amounts held = {.cpus = a->cpus, .mem_mib = (int64_t)a->mem_mib};

	for (uint32_t i = 0; i < a->got_count; i++)
		if (a->node->gpu_entries >> a->got[i].entry & 1)
			held.gpus += (int64_t)a->got[i].count;
	return held;
}

static uint64_t size_of(const struct sch_alloc *a)
{
	const struct sch_node *n = a->node;
	uint64_t gpus = (uint64_t)sch__alloc_amounts(a).gpus;

	if (gpus)
		return gpus * GPU_SIZE;
	return n->gpus ? 1 + (uint64_t)a->cpus * n->gpus * GPU_SIZE / n->row->cpus
		       : (uint64_t)a->cpus * CPU_SIZE;
}

void sch__victim_add_allocs(struct sch_victim *v, struct sch_job *component)
{
	for (struct sch_alloc *a = component->run->alloc;
	     a < component->run->alloc + component->run->alloc_count; a++) {
		if (a->released || a->lost || a->parked || sch__is_overlapped(a))
			continue;
		v->held[v->held_count++] = (struct sch_held){component, a, a->node->rank};
		v->size += size_of(a);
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
	for (uint32_t i = 0; c->ledger && v->how != SCH_PREEMPT_SUSPEND && i < v->held_count; i++) {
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
		int64_t end_usec = 0;

		if (job->state == JOB_RUNNING) {
			sch__credit_running(c, job, is_removed ? 1 : -1);
			c->steps += STEPS_PER_CREDIT;
			end_usec = sch__line_end_usec(job);
		}
		for (struct sch_line_lic *l = sch__rare(job)->licenses ? c->line->lic : NULL; l; l = l->next)
			if (l->job == job && !l->plan)
				l->until_usec = is_removed ? 0 : sch__after_now(c, end_usec);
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

/* By tier, QOS priority and nice value. */
static struct terms reclaim_terms(const struct sch_cycle *c, const struct sch_job *running)
{
	enum { NICE_BITS = 15, QOS_BITS = 32, NICE_MAX = (1 << (NICE_BITS - 1)) - 1 };
	const struct sch_part *part = sch__part(c->st, sch__text(running->partition));
	const struct sch_qos *qos = sch__qos(c->st, sch__text(running->qos));
	struct sch_reclaim_terms terms = sch__reclaim_terms(c->st, running);
	int32_t nice = running->spec->nice;
	uint64_t rank = part ? (uint16_t)sch__tier(part) : 0;

	if (!sch__may_be_preempted(running))
		return (struct terms){SCH_PREEMPT_OFF};
	if (nice > NICE_MAX || nice < -NICE_MAX)
		nice = nice > 0 ? NICE_MAX : -NICE_MAX;
	rank = rank << QOS_BITS | (qos ? qos->row->priority : 0);
	rank = rank << NICE_BITS | (uint64_t)(NICE_MAX - nice);
	return (struct terms){SCH_PREEMPT_REQUEUE, rank, terms.grace_usec,
			      terms.not_before_usec > c->now_usec ? terms.not_before_usec : 0};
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

	/* It reaches its time limit first, or it has no work to lose. */
	if (v->not_before_usec > v->limit_usec || sch__rare(v->job)->replica)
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
	c->steps += v->held_count;
}

static void add_up_nodes(struct sch_victim_list *list)
{
	for (const struct sch_victim *v = list->v; v < list->v + list->count; v++)
		for (uint32_t i = 0; i < v->held_count; i++) {
			const struct sch_alloc *a = v->held[i].alloc;
			struct sch_preemptable *on_node = &list->by_node[a->node->rank];
			struct sch_amounts held = sch__alloc_amounts(a);

			sch__amounts_add(&on_node->amounts, &held, 1);
			on_node->work += v->work;
			on_node->jobs++;
		}
	for (struct sch_victim *v = list->v; v < list->v + list->count; v++) {
		v->node_work = UINT64_MAX;
		for (uint32_t i = 0; i < v->held_count; i++) {
			uint64_t work = list->by_node[v->held[i].rank].work;

			v->node_work = work < v->node_work ? work : v->node_work;
		}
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

/* Whether a quota promises the running JOB anything. */
static bool has_quota(const struct sch_cycle *c, const struct sch_job *job)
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

	if (v->is_idle || !c->ledger || !has_quota(c, v->job))
		return true;
	bool is_teammate = sch__ledger_leaf(c->ledger, v->job) == taker;

	if (is_teammate && !v->reclaims) /* PreemptType acts freely within an account. */
		return true;
	if (sch__is_safe_from(c->ledger->homes, v->job, rights->takes_held_nodes ? NULL : taker))
		return false;
	if (rights->homes || !c->ledger->has_shares)
		return true;
	/* What it took of a share would be reclaimed at once, again and again. */
	if (rights->standing.kind == SCH_WITHIN_SHARE && (is_teammate || !v->load->leaf))
		return false;
	return sch__is_above_share(c->ledger, v->load, taker);
}

/* False if PreemptType rules RUNNING out by its QOS alone. */
static bool may_be_lower(const struct sch_cycle *c, const struct sch_job *running, const struct sch_qos *by)
{
	return !by || !running->qos || sch__qos_may_preempt(c->st, by, running->qos->text);
}

static void find_candidates(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part,
			    const struct sch_qos *qos, enum sch_victim_kind kind,
			    struct sch_victim_list *list)
{
	struct mu_map_walk walk;
	uint64_t end = 0;

	list->v = mu_arena_reserve(c->arena, (c->st->running.count + 1) * sizeof(list->v[0]));
	list->by_node = mu_arena_alloc(c->arena, (c->st->node_count + 1) * sizeof(*list->by_node));
	mu_map_walk_from_u64(&walk, &c->st->running, 0);
	c->steps += c->st->running.count * STEPS_PER_CANDIDATE;
	if (sch__cycle_is_abandoned(c))
		return;
	for (struct sch_job *running; (running = mu_map_walk_next_u64(&walk, &end));) {
		struct sch_victim *v = &list->v[list->count];
		bool is_idle = sch__is_idle_victim(c, running, job);
		bool reclaims = kind == SCH_BORROWING_JOBS && !is_idle;

		if (running->het_offset || (kind == SCH_IDLE_JOBS && !is_idle))
			continue;
		if (!reclaims && !is_idle && !may_be_lower(c, running, qos))
			continue;
		if (reclaims && !sch__is_borrowing(c->ledger->homes, running))
			continue;
		*v = (struct sch_victim){.job = running,
					 .is_idle = is_idle,
					 .reclaims = reclaims,
					 .load = load_of_run(c, running)};
		uint32_t nodes = find_terms(c, job, part, v);

		if (!nodes)
			continue;
		find_loss(c, v, nodes);
		list->count++;
	}
	add_up_nodes(list);
}

bool sch__may_have_lower_jobs(const struct sch_state *st, const struct sch_part *part)
{
	for (uint32_t i = 0; st->config.preempt_by == SCH_BY_PARTITION && i < st->part_count; i++)
		if (sch__tier(st->part[i]) < sch__tier(part))
			return true;
	return st->config.preempt_by == SCH_BY_QOS;
}

static struct sch_victim_list *empty_list(struct sch_cycle *c)
{
	struct sch_victim_list *list =
	    SCH_MEMO(c, struct sch_victim_list, SCH_ASK_CANDIDATES, SCH_NO_VICTIMS);

	if (!list->v) {
		list->v = mu_arena_alloc(c->arena, sizeof(list->v[0]));
		list->by_node = mu_arena_alloc(c->arena, (c->st->node_count + 1) * sizeof(*list->by_node));
	}
	return list;
}

static struct sch_victim_list *plain_list(struct sch_cycle *c, const struct sch_job *job,
					  const struct sch_part *part, enum sch_victim_kind kind)
{
	bool reclaims = kind == SCH_BORROWING_JOBS,
	     by_qos = kind == SCH_LOWER_JOBS && c->st->config.preempt_by == SCH_BY_QOS;
	const struct sch_qos *qos = by_qos ? sch__qos(c->st, sch__text(job->qos)) : NULL;
	bool by_priority = sch__preempt_within(c->st, qos);
	bool depends_on_tier = kind == SCH_LOWER_JOBS && !by_qos;
	uint64_t steps_before = c->steps;
	bool has_lower_jobs = by_qos ? by_priority || (qos && qos->row->n_preempt)
				     : depends_on_tier && sch__may_have_lower_jobs(c->st, part);

	if (kind == SCH_NO_VICTIMS || !(reclaims || has_lower_jobs || c->has_idle_victims))
		return NULL;
	if (sch__awaits_launch_retry(job))
		return reclaims ? empty_list(c) : NULL;
	struct sch_victim_list *list = SCH_MEMO(
	    c, struct sch_victim_list, SCH_ASK_CANDIDATES, kind, depends_on_tier ? sch__tier(part) : 0,
	    (uintptr_t)qos, by_priority ? job->priority : 0, sch__idle_victims_key(c, job));

	if (!list->v)
		find_candidates(c, job, part, qos, kind, list);
	if (!by_priority) /* Every slice makes these lists again. */
		c->setup += c->steps - steps_before;
	return list->count || reclaims ? list : NULL;
}

bool sch__yields_beside_borrowers(const struct sch_cycle *c, const struct sch_victim *v,
				  const struct sch_quota_holder *leaf)
{
	/* An idle job is in the list of borrowing jobs. A suspended one would keep its GPUs and its part of the quota. */
	if (v->is_idle || v->how == SCH_PREEMPT_SUSPEND)
		return false;
	if (sch__is_borrowing(c->ledger->homes, v->job))
		return false;
	return !has_quota(c, v->job) || sch__ledger_leaf(c->ledger, v->job) == leaf;
}

static struct sch_victim *add_copy(struct sch_victim_list *list, const struct sch_victim *v)
{
	struct sch_victim *copy = &list->v[list->count++];

	*copy = *v;
	copy->removal = SCH_NOT_REMOVED;
	copy->wanted_in = copy->excluded_in = copy->needed_in = copy->removed_in = 0;
	return copy;
}

/* Both kinds are ranked as for a reclaim. */
static struct sch_victim_list *merged_list(struct sch_cycle *c, const struct sch_job *job,
					   const struct sch_part *part)
{
	MU_CLEANUP(mu_map_clear) struct mu_map listed = {0};
	const struct sch_quota_holder *leaf = sch__ledger_leaf(c->ledger, job);
	const struct sch_victim_list *lower = plain_list(c, job, part, SCH_LOWER_JOBS);
	struct sch_victim_list *borrowing = plain_list(c, job, part, SCH_BORROWING_JOBS);

	if (!lower)
		return borrowing;
	struct sch_victim_list *list =
	    SCH_MEMO(c, struct sch_victim_list, SCH_ASK_MERGED_CANDIDATES, (uintptr_t)lower, leaf->index);

	if (list->v)
		return list;
	list->v = mu_arena_reserve(c->arena, (lower->count + borrowing->count) * sizeof(list->v[0]));
	list->by_node = mu_arena_alloc(c->arena, (c->st->node_count + 1) * sizeof(*list->by_node));
	for (const struct sch_victim *v = lower->v; v < lower->v + lower->count; v++) {
		if (!sch__yields_beside_borrowers(c, v, leaf))
			continue;
		add_copy(list, v)->rank = reclaim_terms(c, v->job).rank + 1; /* as in terms_of */
		mu_map_put_u64(&listed, v->job->id, list);
	}
	for (const struct sch_victim *v = borrowing->v; v < borrowing->v + borrowing->count; v++)
		if (!mu_map_get_u64(&listed, v->job->id))
			add_copy(list, v);
	add_up_nodes(list);
	c->steps += list->count;
	c->setup += list->count;
	return list;
}

struct sch_victim_list *sch__victim_list(struct sch_cycle *c, const struct sch_job *job,
					 const struct sch_part *part, enum sch_victim_kind kind)
{
	return kind == SCH_BORROWING_AND_LOWER_JOBS ? merged_list(c, job, part)
						    : plain_list(c, job, part, kind);
}

static void add_nodes_of_run(const struct sch_job *job, struct mu_bits *nodes)
{
	for (uint32_t i = 0; i < job->run->alloc_count; i++)
		if (job->run->alloc[i].node)
			mu_bits_set(nodes, job->run->alloc[i].node->rank);
}

const struct mu_bits *sch__nodes_of_candidates(struct sch_cycle *c, const struct sch_victim_list *list)
{
	struct mu_bits *nodes = SCH_MEMO(c, struct mu_bits, SCH_ASK_VICTIM_NODES, (uintptr_t)list);
	struct mu_map_walk walk;
	uint64_t key = 0;

	if (nodes->word)
		return nodes;
	*nodes = sch__cycle_bits(c);
	for (uint32_t i = 0; list && i < list->count; i++)
		add_nodes_of_run(list->v[i].job, nodes);
	mu_map_walk_from_u64(&walk, &c->st->exempts, 0);
	for (const struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &key));)
		add_nodes_of_run(job, nodes);
	return nodes;
}

bool sch__free_without(const struct sch_cycle *c, const struct sch_victim_list *list,
		       const struct sch_minimum *least, const struct sch_node *n, struct sch_amounts *ret)
{
	const struct sch_preemptable *held = list ? &list->by_node[n->rank] : NULL;
	const struct sch_room *room = sch__overlay_see(&c->overlay, n);
	bool has_enough = sch__free_in_room(c->st, least, n, room, ret);

	if (!held || !held->jobs)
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
	c->setup += list->count;
	sch__sort_victims(list->sorted[order], list->count, order);
	return list->sorted[order];
}
