/* sched/backfill/responsive_plans.c: see responsive_plans.h. */
#include "sched/backfill/responsive_plans.h"

#include "proto/base/map_walk.h"
#include "sched/policy/responsive.h"
#include "sched/state/plan.h"
#include "sched/state/precedence.h"

uint32_t sch__responsive_depth(const struct sch_state *st)
{
	return st->config.bf_max_part ? st->config.bf_max_part : 1;
}

/* The first key that a job with the QOS of JOB can have with PRIORITY. */
static uint64_t first_key(const struct sch_state *st, const struct sch_job *job, uint32_t priority)
{
	struct sch_job other = {
	    .qos = job->qos, .priority = priority, .id_cycle = st->cluster->id_cycle - UINT8_MAX};

	return sch__queue_key(st, &other);
}

/* From this key on, the jobs of its tier are clearly behind JOB. */
static uint64_t first_key_behind(const struct sch_state *st, const struct sch_job *job,
				 const struct sch_part *part)
{
	uint32_t weight = sch__responsive_weight(st), priority = sch__priority_in(st, job, part);

	return first_key(st, job, priority > weight ? priority - weight : 0);
}

bool sch__clearly_outranks_some(const struct sch_state *st, const struct sch_job *job,
				const struct sch_part *part)
{
	uint64_t key = first_key_behind(st, job, part);

	for (uint32_t i = 0; i < st->part_count; i++) {
		const struct sch_part *other = st->part[i];

		if (!other->queue.count || sch__tier(other) > sch__tier(part))
			continue;
		const struct sch_job *below =
		    mu_map_next_u64(&other->queue, sch__tier(other) < sch__tier(part) ? 0 : key, NULL);
		bool only_itself = below == job && other->queue.count == 1;

		if (below && !only_itself && mu_bits_intersects(&other->nodes, &part->nodes))
			return true;
	}
	return false;
}

static bool has_clearly_passed(const struct sch_state *st, const struct sch_job *running,
			       const struct sch_job *job, const struct sch_part *part, uint64_t key)
{
	const struct sch_part *other =
	    running->start_usec >= job->eligible_usec ? sch__part(st, sch__text(running->partition)) : NULL;

	if (!other || sch__tier(other) > sch__tier(part))
		return false;
	return (sch__tier(other) < sch__tier(part) || sch__queue_key(st, running) >= key) &&
	       mu_bits_intersects(&other->nodes, &part->nodes);
}

bool sch__was_clearly_passed(const struct sch_state *st, const struct sch_job *job,
			     const struct sch_part *part, const struct sch_job **passer)
{
	uint64_t key = first_key_behind(st, job, part), end = 0;
	struct mu_map_walk walk;

	if (*passer && has_clearly_passed(st, *passer, job, part, key))
		return true;
	mu_map_walk_from_u64(&walk, &st->running, 0);
	for (const struct sch_job *running; (running = mu_map_walk_next_u64(&walk, &end));)
		if (has_clearly_passed(st, running, job, part, key)) {
			*passer = running;
			return true;
		}
	return false;
}

/* Makes PLAN firm against jobs of similar priority: against those of a user who alone still runs on its nodes, with a
 * job that has passed the planned one, or against everyone's once the nodes are idle. */
static void mark_if_firm(const struct sch_state *st, struct sch_plan *plan)
{
	const struct sch_job *holder = NULL;
	bool was_passed = false;

	if (!st->accounts.policy.responsive)
		return;
	for (const struct sch_pick *pick = plan->pick; pick < plan->pick + plan->count; pick++)
		for (uint32_t i = 0; i < pick->node->hold_count; i++) {
			const struct sch_job *running = pick->node->hold[i].job;

			if (holder && holder->who->uid != running->who->uid)
				return;
			holder = running;
			was_passed = was_passed || running->submit_pos > plan->job->submit_pos;
		}
	if (holder && !was_passed)
		return;
	uint64_t above = (uint64_t)plan->rank.priority + sch__responsive_weight(st);

	plan->firm_key =
	    first_key(st, plan->job, above < SCH_PRIORITY_FIRST ? (uint32_t)above : SCH_PRIORITY_FIRST - 1);
	plan->firm_for_all = !holder;
	plan->firm_uid = holder ? holder->who->uid : 0;
}

void sch__mark_firm_plans(struct sch_line *line)
{
	struct mu_map_walk walk;
	uint64_t id = 0;

	if (!line->st->accounts.policy.responsive)
		return;
	mu_map_walk_from_u64(&walk, &line->st->plans, 0);
	for (const struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &id));)
		for (struct sch_plan *plan = sch__line_plans(line, job->id); plan; plan = plan->next)
			mark_if_firm(line->st, plan);
}
