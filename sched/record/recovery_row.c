/* sched/record/recovery_row.c: see recovery_row.h. */
#include "sched/record/recovery_row.h"

#include "sched/record/intern.h"

void sch__fault_forget(struct sch_recovery *recovery)
{
	if (recovery->fault)
		mu__run_fault__free_unpacked(recovery->fault, NULL);
	recovery->fault = NULL;
}

void sch__recovery_keep_until(struct sch_state *st, struct sch_job *j, int64_t usec)
{
	uint8_t key[12];

	if (j->run->recovery.keep_until_usec > 0) {
		sch__pair_key(key, j->run->recovery.keep_until_usec, j->id);
		mu_map_del(&st->keepers, key, sizeof key);
	}
	j->run->recovery.keep_until_usec = usec;
	if (usec > 0) {
		sch__pair_key(key, usec, j->id);
		mu_map_put(&st->keepers, key, sizeof key, j);
	}
}

void sch__recovery_verdict_at(struct sch_state *st, struct sch_job *j, int64_t usec)
{
	uint8_t key[12];

	if (j->run->recovery.verdict_usec > 0) {
		sch__pair_key(key, j->run->recovery.verdict_usec, j->id);
		mu_map_del(&st->verdicts, key, sizeof key);
	}
	j->run->recovery.verdict_usec = usec;
	if (usec > 0) {
		sch__pair_key(key, usec, j->id);
		mu_map_put(&st->verdicts, key, sizeof key, j);
	}
}

void sch__recovery_set_trials(struct sch_recovery *recovery, const Mu__NodeTrials *trials)
{
	Mu__NodeTrials *copy = trials && trials->n_trial ? sch__copy_message(&trials->base) : NULL;

	if (recovery->trials)
		mu__node_trials__free_unpacked(recovery->trials, NULL);
	recovery->trials = copy;
}

void sch__recovery_set_xids(struct sch_recovery *recovery, const Mu__RunXids *xids)
{
	Mu__RunXids *copy = xids ? sch__copy_message(&xids->base) : NULL;

	if (recovery->xids)
		mu__run_xids__free_unpacked(recovery->xids, NULL);
	recovery->xids = copy;
}

void sch__recovery_row(const struct sch_recovery *recovery, Mu__JobRow *row)
{
	row->fault = recovery->fault;
	row->xids = recovery->xids;
	SCH_SET(row, resume_phase, recovery->phase);
	SCH_SET(row, keep_until_usec, recovery->keep_until_usec);
	SCH_SET(row, expedited_requeues, recovery->expedited_requeues);
	SCH_SET(row, hang_requeues, recovery->hang_requeues);
	SCH_SET(row, retries_used, recovery->retries_used);
	SCH_SET(row, forgiven_failures, recovery->forgiven_failures);
	SCH_SET(row, step_requeues, recovery->step_requeues);
	SCH_SET(row, reclaims, recovery->reclaims);
	SCH_SET(row, verdict_usec, recovery->verdict_usec);
	SCH_SET(row, unlaunched, recovery->unlaunched);
	row->trials = recovery->trials;
	row->restart_cause = (char *)sch__text(recovery->restart_cause);
	row->batch_host_name = (char *)sch__text(recovery->batch_host_name);
	row->name_at_start = (char *)sch__text(recovery->name_at_start);
	SCH_SET(row, earlier_run_usec, recovery->earlier_run_usec);
	SCH_SET(row, requeue_usec, recovery->requeue_usec);
	SCH_SET(row, silent_usec, recovery->silent_usec);
}

void sch__recovery_load(struct sch_state *st, struct sch_job *j, const Mu__JobRow *row)
{
	j->run->recovery = (struct sch_recovery){
	    .fault = row->fault ? sch__copy_message(&row->fault->base) : NULL,
	    .phase = row->resume_phase,
	    .expedited_requeues = row->expedited_requeues,
	    .hang_requeues = row->hang_requeues,
	    .retries_used = row->retries_used,
	    .forgiven_failures = row->forgiven_failures,
	    .step_requeues = row->step_requeues,
	    .reclaims = row->reclaims,
	    .unlaunched = row->unlaunched,
	    .restart_cause = sch__str(st, row->restart_cause),
	    .batch_host_name = sch__str(st, row->batch_host_name),
	    .name_at_start = sch__str(st, row->name_at_start),
	    .earlier_run_usec = row->earlier_run_usec,
	    .requeue_usec = row->requeue_usec,
	    .silent_usec = row->silent_usec,
	};
	sch__recovery_keep_until(st, j, mu_job_state_ended(row->state) ? 0 : row->keep_until_usec);
	sch__recovery_verdict_at(st, j, row->state == JOB_COMPLETING ? row->verdict_usec : 0);
	sch__recovery_set_trials(&j->run->recovery, row->trials);
	sch__recovery_set_xids(&j->run->recovery, row->xids);
}

void sch__recovery_done(struct sch_state *st, struct sch_recovery *recovery)
{
	sch__fault_forget(recovery);
	sch__recovery_set_trials(recovery, NULL);
	sch__recovery_set_xids(recovery, NULL);
	sch__str_drop(st, &recovery->restart_cause);
	sch__str_drop(st, &recovery->batch_host_name);
	sch__str_drop(st, &recovery->name_at_start);
}
