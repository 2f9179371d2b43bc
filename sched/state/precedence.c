/* sched/state/precedence.c: the order of a queue: priority downwards, then the order of submission, which is
 * that of the ID cycles and of the IDs within each (job_ids.h).
 *
 * With preempt/qos whoever may preempt goes first (Slurm's page "Multifactor Priority Plugin"): else a job
 * would start only to give way, and its planned start would keep off the one that it has to give way to. The
 * rank of a QOS is the length of the longest chain of QOS that it preempts. */
#include "sched/state/account.h"
#include "sched/state/cluster.h"
#include "sched/state/fairshare.h"
#include "sched/state/precedence.h"
#include "sched/state/queue.h"
#include "sched/state/work.h"

enum { RANK_MAX = (1 << (32 - SCH_RANKED_ID_BITS)) - 1, ID_MASK = (1 << SCH_RANKED_ID_BITS) - 1 };

static uint32_t submission_order(const struct sch_state *st, const struct sch_job *j)
{
	enum { AGE_MAX = ID_MASK >> SCH_CYCLE_ID_BITS };
	uint32_t age = st->cluster->id_cycle - j->id_cycle;
	if (!st->cluster->id_cycle || age >= AGE_MAX)
		return j->id;
	return (AGE_MAX - age) << SCH_CYCLE_ID_BITS | j->id;
}

static uint64_t key_of(const struct sch_state *st, uint32_t rank, uint32_t priority, uint32_t id)
{
	uint64_t below = UINT32_MAX - priority;
	if (!st->accounts.ranked)
		return below << 32 | id;
	return ((uint64_t)(RANK_MAX - rank) << 32 | below) << SCH_RANKED_ID_BITS | (id & ID_MASK);
}

uint32_t sch__preempt_rank(const struct sch_state *st, const struct sch_job *j)
{
	const struct sch_qos *q = st->accounts.ranked ? sch__qos(st, sch__text(j->qos)) : NULL;
	return q ? q->rank : 0;
}

uint64_t sch__queue_key(const struct sch_state *st, const struct sch_job *j)
{
	return key_of(st, sch__preempt_rank(st, j), j->priority, submission_order(st, j));
}

uint64_t sch__first_key_of_rank(const struct sch_state *st, const struct sch_job *j)
{
	return key_of(st, sch__preempt_rank(st, j), UINT32_MAX, 0);
}

uint32_t sch__priority_in(const struct sch_state *st, const struct sch_job *j, const struct sch_part *part)
{
	const struct sch_part *first = j->shape->part_count > 1 ? sch__first_part(st, j) : NULL;
	if (!first || !j->priority || j->priority_fixed || first->points == part->points)
		return j->priority;
	int64_t priority = (int64_t)j->priority - first->points + part->points;
	return priority < 1 ? 1 : priority > UINT32_MAX - 2 ? UINT32_MAX - 2 : (uint32_t)priority;
}

uint64_t sch__queue_key_in(const struct sch_state *st, const struct sch_job *j, const struct sch_part *part)
{
	uint32_t priority = sch__priority_in(st, j, part);
	return priority == j->priority ? j->queue_key : key_of(st, sch__preempt_rank(st, j), priority, submission_order(st, j));
}

uint64_t sch__cursor_key(const struct sch_state *st)
{
	const Mu__ClusterRow *c = st->cluster;
	const struct sch_job *j = c->id_cycle ? sch__job(st, c->cursor) : NULL;
	return key_of(st, c->cursor_rank, c->cursor_priority, j ? submission_order(st, j) : c->cursor);
}

static uint32_t chain(const struct sch_state *st, const struct sch_qos *q, uint32_t most)
{
	uint32_t longest = 0;
	for (size_t i = 0; i < q->row->n_preempt && longest < most; i++) {
		const struct sch_qos *below = sch__qos(st, q->row->preempt[i]);
		uint32_t length = below ? 1 + chain(st, below, most - 1) : 0;
		longest = length > longest ? length : longest;
	}
	return longest;
}

/* True when keys are others than they were. */
static bool give_ranks(struct sch_state *st)
{
	bool count = st->config.preempt_by == SCH_BY_QOS && st->cluster->next_job_id <= ID_MASK;
	bool was = st->accounts.ranked, moved = false;
	const uint8_t *key = NULL;
	size_t len = 0;
	st->accounts.ranked = false;
	for (struct sch_qos *q = mu_map_seek(&st->accounts.qos, NULL, 0, 0, &key, &len); q;
	     q = mu_map_seek(&st->accounts.qos, key, len, 1, &key, &len)) {
		uint32_t rank = count ? chain(st, q, RANK_MAX) : 0;
		moved = moved || rank != q->rank;
		q->rank = rank;
		st->accounts.ranked = st->accounts.ranked || rank;
	}
	return moved || was != st->accounts.ranked;
}

static uint32_t points_of(const struct sch_state *st, const struct sch_part *part)
{
	const struct sch_policy *p = &st->accounts.policy;
	if (!p->multifactor || !sch__since(st, SCH_LEVEL_PRIORITIES))
		return 0;
	uint64_t points = sch__weigh(p->weight[SCH_W_PART], sch__partition_factor(st, part));
	return points < UINT32_MAX ? (uint32_t)points : UINT32_MAX;
}

/* True when the keys of jobs in several partitions may be others than they were. */
static bool give_points(struct sch_state *st)
{
	bool moved = false;
	for (uint32_t i = 0; i < st->part_count; i++) {
		moved = moved || st->part[i]->points != points_of(st, st->part[i]);
		st->part[i]->points = points_of(st, st->part[i]);
	}
	return moved;
}

static void rebuild_at_once(struct sch_state *st)
{
	struct mu_map out = {0}; /* All leave before any comes back: a new key may be another's old one. */
	uint64_t id = 0;
	for (uint32_t i = 0; i < st->part_count; i++)
		for (uint64_t key = 0; key < UINT64_MAX; key++) {
			struct sch_job *j = mu_map_next_u64(&st->part[i]->queue, key, &key);
			if (!j)
				break;
			sch__queue_out(st, j);
			mu_map_put_u64(&out, j->id, j);
		}
	for (struct sch_job *j = mu_map_next_u64(&out, 0, &id); j; j = mu_map_next_u64(&out, id + 1, &id))
		sch__queue_in(st, j);
	mu_map_clear(&out);
}

/* Old and new keys do not collide, because both end with the bits that tell the job IDs apart. */
static void requeue(struct sch_state *st, struct sch_job *j)
{
	if (!j->queued)
		return;
	sch__queue_out(st, j);
	sch__queue_in(st, j);
	sch__work_spend(st, (uint64_t)j->shape->part_count * SCH_COST_INDEX);
}

/* A state that was loaded meanwhile has the new keys already. That makes no difference, since nothing depends on the
 * order while starts are paused. */
bool sch__queues_reorder_slice(struct sch_ev *ev, Mu__WorkRow *row)
{
	sch__pass_restart(ev->st);
	return sch__work_each_job(ev->st, row, requeue);
}

void sch__queues_rebuild(struct sch_state *st)
{
	uint64_t cost = 0;
	for (uint32_t i = 0; i < st->part_count; i++)
		cost += st->part[i]->queue.count * SCH_COST_INDEX;
	if (cost <= sch__work_left(st)) {
		rebuild_at_once(st);
		sch__work_spend(st, cost);
	} else {
		Mu__WorkRow row = sch__work_of_cluster(MU__WORK_KIND__WORK_REORDER);
		SCH_SET(&row, left, (uint32_t)st->jobs.count);
		sch__work_add(st, &row);
	}
	sch__pass_restart(st);
}

void sch__order_again(struct sch_state *st)
{
	bool points_moved = give_points(st);
	if ((give_ranks(st) || points_moved) && !st->loading)
		sch__queues_rebuild(st);
}
