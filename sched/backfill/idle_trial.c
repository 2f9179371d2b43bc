/* sched/backfill/idle_trial.c: see idle_trial.h. */
#include "sched/backfill/idle_trial.h"

#include "proto/base/min_max.h"
#include "sched/backfill/idle_gpus.h"
#include "sched/backfill/leaving.h"
#include "sched/state/idle_rule.h"

enum { SHORT_QUEUE_JOBS = 256 };

bool sch__needs_idle_trial(const struct sch_state *st)
{
	bool only_jobs_have_come = st->cluster->change_pos <= st->cluster->examined_pos;

	if (st->cluster->cursor || (only_jobs_have_come && st->pending > SHORT_QUEUE_JOBS))
		return false;
	return sch__has_idle_victims(st, true);
}

bool sch__is_idle_trial(const struct sch_cycle *c)
{
	return c->has_idle_victims && sch__idle_gpus_report_only(c->st);
}

/* The GPUs of N that claims have, and the plans that begin by AT_USEC. */
static uint32_t planned_gpus(const struct sch_line *line, const struct sch_node *n, int64_t at_usec)
{
	uint64_t gpus = 0;

	for (const struct sch_line_span *span = line->spans[n->rank]; span; span = span->next) {
		const struct sch_plan *plan = span->plan;

		if (plan && !plan->dropped && (plan->claim || span->from_usec <= at_usec))
			gpus += sch__gpus_in_use(n, &span->use);
	}
	return (uint32_t)gpus;
}

/* How many of V's GPUs waiting jobs get when it has left. COUNTED has, by node, those that other victims have given. */
static uint32_t gained_gpus(const struct sch_cycle *trial, const struct sch_victim *v, uint32_t *counted)
{
	uint32_t sum = 0;

	for (uint32_t i = 0; i < v->held_count; i++) {
		const struct sch_alloc *a = v->held[i].alloc;
		uint32_t planned = planned_gpus(trial->line, a->node, v->gone_usec);
		uint32_t left = planned - MU_MIN(planned, counted[a->node->rank]);
		uint32_t gained = MU_MIN(left, (uint32_t)sch__alloc_amounts(a).gpus);

		counted[a->node->rank] += gained;
		sum += gained;
	}
	return sum;
}

void sch__report_idle_victims(struct sch_cycle *trial, Mu__Decided *decision)
{
	MU_CLEANUP(mu_map_clear) struct mu_map victims = {0};
	uint32_t *counted = mu_arena_alloc(trial->arena, (trial->st->node_count + 1) * sizeof(*counted));
	const struct sch_list *leaving = sch__leaving(trial);
	struct mu_map_walk walk;
	uint64_t id = 0;

	for (size_t i = 0; i < leaving->count; i++) {
		struct sch_victim *v = leaving->v[i];

		if (v->is_idle)
			mu_map_put_u64(&victims, v->job->id, v);
	}
	mu_map_walk_from_u64(&walk, &trial->st->idle_gpus, 0);
	for (const struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &id));) {
		const Mu__IdleGpus *idle = &job->run->idle_gpus;
		const struct sch_victim *v = mu_map_get_u64(&victims, id);
		uint32_t gpus = v ? gained_gpus(trial, v, counted) : 0;

		if (!v && idle->wanted_usec && !job->run->preempt_end_usec) {
			sch__add_idle_decision(trial, job, MU__IDLE_GPU_DECISION__ACTION__NOT_WANTED);
		} else if (v && (!idle->wanted_usec || idle->wanted_gpus != gpus)) {
			Mu__IdleGpuDecision *wanted =
			    sch__add_idle_decision(trial, job, MU__IDLE_GPU_DECISION__ACTION__WANTED);

			SCH_SET(wanted, wanted_gpus, gpus);
		}
	}
	/* The list begins with the same marks as that of the real cycle. */
	decision->idle_gpus = (Mu__IdleGpuDecision **)trial->decision.idle_gpus.v;
	decision->n_idle_gpus = trial->decision.idle_gpus.count;
}
