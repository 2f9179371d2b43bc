/* sched/state/checkpoint.c: see checkpoint.h. */
#include "sched/state/checkpoint.h"

#include "proto/base/map_walk.h"
#include "sched/state/digest.h"
#include "sched/state/het_lookup.h"
#include "sched/state/plan.h"

/* A job that reports a checkpoint in every run and then fails must still end some day. */
enum { FORGIVEN_FAILURES_MAX = 1000 };

static void forgive_failures(const struct sch_state *st, struct sch_job *j)
{
	struct sch_recovery *recovery = &j->run->recovery;
	bool may_run_again = sch__lives(j) || j->requeue_after;

	if (!sch__since(st, SCH_LEVEL_PROGRESS_COUNTS) || !may_run_again ||
	    recovery->forgiven_failures >= FORGIVEN_FAILURES_MAX)
		return;
	recovery->forgiven_failures += recovery->retries_used + recovery->hang_requeues;
	recovery->retries_used = recovery->hang_requeues = 0;
}

/* A job that waits for held nodes may be able to reclaim a run that has less to lose now. */
static void wake_for_held_nodes(struct sch_state *st)
{
	struct mu_map_walk walk;
	uint64_t id = 0;

	mu_map_walk_from_u64(&walk, &st->plans, 0);
	for (const struct sch_job *job; st->accounts.quotas && (job = mu_map_walk_next_u64(&walk, &id));) {
		if (sch__is_open_ended(st, job->plan_start_usec) &&
		    sch__plan_binds(st, job, job->plan_start_usec)) {
			sch__wake(st);
			return;
		}
	}
}

void sch__checkpoint_record(struct sch_state *st, const struct sch_job *j, uint32_t sec, int64_t now_usec)
{
	for (uint32_t k = 0; sec && k < sch__het_size(j); k++) {
		struct sch_job *part = sch__het_part(st, j, k);

		if (!part || !(sch__lives(part) || part->state == JOB_COMPLETING))
			continue;
		int64_t until_usec = part->state == JOB_SUSPENDED ? part->run->suspend_usec : now_usec;
		int64_t ran_sec = (until_usec - sch__run_since(part)) / SCH_USEC;
		int64_t saved_sec = sec < ran_sec ? sec : ran_sec;

		if (saved_sec < 1) /* It was made in the first second, and 0 stands for none. */
			saved_sec = 1;
		if (saved_sec <= part->run->checkpoint_sec)
			continue;
		part->run->checkpoint_sec = (uint32_t)saved_sec;
		forgive_failures(st, part);
		sch__touch(st, &part->rec);
		if (!part->run->homes && sch__since(st, SCH_LEVEL_HOME_NODES))
			wake_for_held_nodes(st);
	}
}
