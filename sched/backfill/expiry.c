/* sched/backfill/expiry.c: see expiry.h. */
#include "sched/backfill/expiry.h"

#include "proto/config/conf_fields.h"
#include "sched/node/timeouts.h"
#include "sched/policy/limit.h"
#include "sched/state/launch_retry.h"

/* Applying the loss of a node or the end of a job takes far longer than deciding it. */
enum { STEPS_PER_CHANGED_ROW = 50 };

/* Ends are applied before preemptions. An ending job cannot be suspended any more, and would keep its CPUs. */
static void exclude_from_preemption(struct sch_cycle *c, const struct sch_job *job)
{
	sch__notes(c, sch__plan_group(job))->is_taken = true;
}

static void lose_node(struct sch_cycle *c, const struct sch_node *n)
{
	Mu__NodeLost *lost = mu_arena_reserve(c->arena, sizeof(*lost));

	mu__node_lost__init(lost);
	lost->node = n->row->name;
	lost->reason = (char *)SCH_NOT_RESPONDING;
	sch__decision_add(c, &c->decision.lost, lost, strlen(lost->node) + 24, 1);
	mu_bits_clear(&c->available, n->rank);
	for (uint32_t i = 0; i < n->hold_count; i++)
		exclude_from_preemption(c, n->hold[i].job);
	c->steps += (uint64_t)(1 + n->hold_count) * STEPS_PER_CHANGED_ROW;
}

static void lose_silent_nodes(struct sch_cycle *c)
{
	const struct sch_state *st = c->st;
	int64_t timeout_sec = mu_config_slurmd_timeout_sec(sch__conf(st));

	if (!sch_node_loss_is_due(st))
		return;
	for (uint32_t i = 0; i < st->node_count && !sch__cycle_exhausted(c); i++) {
		const struct sch_node *n = st->node[i];
		int64_t heard = n->silent_key > 0 ? n->silent_key : st->cluster->heard_usec;

		if (!n->silent_key)
			continue;
		if (heard < sch__silence_start(st))
			heard = sch__silence_start(st);
		c->steps++;
		if (heard + timeout_sec * SCH_USEC <= c->now_usec)
			lose_node(c, n);
	}
}

static void stop(struct sch_cycle *c, const struct sch_job *job, uint32_t cause)
{
	Mu__Stop *row = mu_arena_reserve(c->arena, sizeof(*row));

	mu__stop__init(row);
	SCH_SET(row, job, job->id);
	SCH_SET(row, cause, cause);
	sch__decision_add(c, &c->decision.stops, row, 10, 1);
	exclude_from_preemption(c, job);
	c->steps += STEPS_PER_CHANGED_ROW;
}

static uint32_t cause_of(const struct sch_job *job)
{
	if (sch__awaits_launch_retry(job))
		return END_LAUNCH_FAILED;
	if (job->state == JOB_PENDING)
		return END_DEADLINE;
	return job->run && job->run->preempt_end_usec == job->due_key ? END_PREEMPT : END_TIME_LIMIT;
}

static void stop_due_jobs(struct sch_cycle *c)
{
	struct mu_map_walk walk;
	uint64_t due = 0;

	mu_map_walk_from_u64(&walk, &c->st->due, 0);
	for (const struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &due)) &&
					job->due_key <= c->now_usec && !sch__cycle_exhausted(c);)
		if (!sch__rare(job)->service)
			stop(c, job, cause_of(job));
}

/* Once in a cycle. Those that do not fit into the slice are stopped by the next cycle, which these ends make due. */
static void stop_jobs_without_minutes(struct sch_cycle *c)
{
	struct mu_map_walk walk;
	uint64_t end = 0;

	if (c->st->cluster->cursor || !sch__limits_spent(c->st))
		return;
	mu_map_walk_from_u64(&walk, &c->st->running, 0);
	for (const struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &end)) && !sch__cycle_is_full(c);
	     c->steps++)
		if (sch__limit_spent(c->st, job))
			stop(c, job, END_TIME_LIMIT);
}

void sch__decide_expiries(struct sch_cycle *c)
{
	lose_silent_nodes(c);
	stop_due_jobs(c);
	stop_jobs_without_minutes(c);
}
