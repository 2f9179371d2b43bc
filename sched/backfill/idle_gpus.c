/* sched/backfill/idle_gpus.c: see idle_gpus.h. */
#include "sched/backfill/idle_gpus.h"

#include "proto/base/min_max.h"
#include "sched/backfill/leaving.h"
#include "sched/fault/end_record.h"
#include "sched/recurring/crontab.h"
#include "sched/state/het_lookup.h"
#include "sched/state/idle_mark.h"
#include "sched/state/idle_rule.h"

enum { DECISION_BYTES = 24, SHORT_QUEUE_JOBS = 256 };

/* ---- marks ---- */

/* The IdleGpuTime that JOB has reached; 0 if it is not idle. */
static uint32_t reached_sec(const struct sch_state *st, const struct sch_job *job)
{
	uint32_t sec = sch__idle_gpu_time_sec(st, job);

	return sch__idle_gpus_reported_sec(st, job) >= sec ? sec : 0;
}

static Mu__IdleGpuDecision *add_decision(struct sch_cycle *c, const struct sch_job *job,
					 Mu__IdleGpuDecision__Action action)
{
	Mu__IdleGpuDecision *decision = mu_arena_reserve(c->arena, sizeof(*decision));

	mu__idle_gpu_decision__init(decision);
	SCH_SET(decision, job, job->id);
	SCH_SET(decision, attempt, job->attempt);
	SCH_SET(decision, action, action);
	sch__decision_add(c, &c->decision.idle_gpus, decision, DECISION_BYTES, sch__het_size(job));
	return decision;
}

void sch__decide_idle_marks(struct sch_cycle *c)
{
	bool report_only = c->st->idle_gpus.count && sch__idle_gpus_report_only(c->st);
	struct mu_map_walk walk;
	uint64_t id = 0;

	mu_map_walk_from_u64(&walk, &c->st->idle_gpus, 0);
	for (const struct sch_job *job; !sch__cycle_is_full(c) && (job = mu_map_walk_next_u64(&walk, &id));) {
		const Mu__IdleGpus *idle = &job->run->idle_gpus;
		uint32_t sec = reached_sec(c->st, job);

		if (job->het_offset || job->run->preempt_end_usec)
			continue;
		if (!sec && idle->mark_usec) {
			add_decision(c, job, MU__IDLE_GPU_DECISION__ACTION__LIFT);
		} else if (sec && (!idle->mark_usec || (bool)idle->report_only != report_only)) {
			Mu__IdleGpuDecision *mark = add_decision(c, job, MU__IDLE_GPU_DECISION__ACTION__MARK);

			SCH_SET(mark, idle_sec, sec);
			SCH_SET(mark, report_only, report_only);
		}
	}
}

/* ---- victims ---- */

/* The settings may have changed since the mark. */
static bool is_past_warning(const struct sch_state *st, const struct sch_job *job)
{
	const Mu__IdleGpus *idle = &job->run->idle_gpus;

	return idle->warning_over && !job->run->preempt_end_usec &&
	       (bool)idle->report_only == sch__idle_gpus_report_only(st) && reached_sec(st, job);
}

bool sch__has_idle_victims(const struct sch_state *st, bool report_only)
{
	struct mu_map_walk walk;
	uint64_t id = 0;

	if (!st->idle_gpus.count || sch__idle_gpus_report_only(st) != report_only)
		return false;
	mu_map_walk_from_u64(&walk, &st->idle_gpus, 0);
	for (const struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &id));)
		if (is_past_warning(st, job))
			return true;
	return false;
}

bool sch__has_preemption(const struct sch_state *st)
{
	return st->config.preempt_by != SCH_BY_NOTHING || sch__has_idle_victims(st, false);
}

bool sch__is_idle_victim(const struct sch_cycle *c, const struct sch_job *job)
{
	return c->has_idle_victims && is_past_warning(c->st, job);
}

/* A requeued job is held, which would stop all later runs of a scrontab entry. */
enum sch_preempt_how sch__idle_victim_mode(const struct sch_state *st, const struct sch_job *job)
{
	return sch__job_requeues(st, job) && !sch__cron_recurs(st, job) ? SCH_PREEMPT_REQUEUE
									: SCH_PREEMPT_CANCEL;
}

/* ---- MusterIdleGpuMode=report ---- */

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

		if (!plan || plan->dropped || !span->use.gres || (!plan->claim && span->from_usec > at_usec))
			continue;
		for (uint64_t entries = n->gpu_entries; entries; entries &= entries - 1)
			gpus += span->use.gres[__builtin_ctzll(entries)];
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
			add_decision(trial, job, MU__IDLE_GPU_DECISION__ACTION__NOT_WANTED);
		} else if (v && (!idle->wanted_usec || idle->wanted_gpus != gpus)) {
			Mu__IdleGpuDecision *wanted =
			    add_decision(trial, job, MU__IDLE_GPU_DECISION__ACTION__WANTED);

			SCH_SET(wanted, wanted_gpus, gpus);
		}
	}
	/* The list begins with the same marks as that of the real cycle. */
	decision->idle_gpus = (Mu__IdleGpuDecision **)trial->decision.idle_gpus.v;
	decision->n_idle_gpus = trial->decision.idle_gpus.count;
}
