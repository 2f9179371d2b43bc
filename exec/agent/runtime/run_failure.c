/* exec/agent/runtime/run_failure.c: see run_failure.h. */
#include "exec/agent/runtime/run_failure.h"

#include <string.h>

#include "exec/agent/runtime/attempt_record.h"
#include "exec/common/spool.h"
#include "proto/value/states.h"

enum {
	SERIES_GAP_USEC = 30000000,
	QUICK_FAILURES = 16,
	/* As batch_sched_delay does in Slurm, this keeps a bad node from failing the whole queue in a moment. */
	LAUNCH_PERIOD_USEC = 3000000,
	PAUSE_USEC = 5000000,
	PARTS_MAX = 64,
};

void run_failure_set(struct agent_attempt *t, enum mu_failure failure)
{
	t->record->has_failure = failure != MU_FAILURE_NONE;
	t->record->failure = failure;
}

void run_failure_step_begins(struct agent_attempt *t, const char *node)
{
	Mu__AttemptRecord *record = t->record;
	bool was_blamed = record->unreachable_node && strcmp(record->unreachable_node, node) == 0;
	bool failed_here =
	    record->failure == MU_FAILURE_STEP_START && strcmp(t->order->here->node, node) == 0;

	if (was_blamed)
		record->unreachable_node = NULL;
	if (failed_here)
		run_failure_set(t, MU_FAILURE_NONE);
	if (was_blamed || failed_here)
		agent_attempt_save(t, false);
}

/* Whether S has come to its own end after another step found the spool full. A new agent finds the ends in any order. */
static bool has_outlived_failure(const struct agent *a, const struct agent_attempt *t,
				 const struct agent_step *s)
{
	if (t->record->failure != MU_FAILURE_SPOOL || t->record->ending || !a->has_recovered)
		return false;
	return s->order->step != MU_STEP_BATCH && s->end->cause == END_NONE && !s->end->failure;
}

void run_failure_step_ended(const struct agent *a, struct agent_attempt *t, const struct agent_step *s)
{
	const Mu__StepEnd *end = s->end;

	if (s->order->is_side_step)
		return;
	if (has_outlived_failure(a, t, s)) {
		run_failure_set(t, MU_FAILURE_NONE);
		agent_attempt_save(t, false);
	}
	/* The end of the script can be heard before that of the step that made it fail. */
	bool explains_end = end->failure == MU_FAILURE_STEP_START && t->record->ending &&
			    t->record->end_cause == END_NONE && !t->record->failure;

	if (explains_end) {
		run_failure_set(t, end->failure);
		run_failure_pace(t);
	}
	/* The agent itself kills step daemons that outlast the job's end. */
	if (!end->failure || (t->record->ending && end->failure != MU_FAILURE_SHUTDOWN))
		return;
	run_failure_set(t, end->failure);
	agent_attempt_save(t, false);
}

void run_failure_part_ended(struct agent_attempt *t, uint32_t step, const Mu__StepEnd *end)
{
	Mu__AttemptRecord *record = t->record;

	if (end->cause == END_NONE && !end->exit_code && !end->exit_signal)
		return;
	Mu__StepRow *row;

	if (record->n_part >= PARTS_MAX) { /* The oldest makes room. */
		row = record->part[0];
		memmove(record->part, record->part + 1, --record->n_part * sizeof(Mu__StepRow *));
	} else {
		Mu__StepRow **list = mu_arena_alloc(&t->arena, (record->n_part + 1) * sizeof(Mu__StepRow *));

		for (size_t i = 0; i < record->n_part; i++)
			list[i] = record->part[i];
		record->part = list;
		row = mu_arena_alloc(&t->arena, sizeof *row);
	}
	mu__step_row__init(row);
	row->has_step = row->has_exit_code = row->has_exit_signal = true;
	row->has_end_usec = end->has_end_usec;
	row->end_usec = end->end_usec;
	row->step = step;
	row->exit_code = end->exit_code;
	row->exit_signal = end->exit_signal;
	row->has_srun_lost = row->srun_lost = end->srun_lost;
	record->part[record->n_part++] = row;
	if (end->srun_lost || t->parts_unreported)
		t->parts_unreported++;
}

void run_failure_pace(struct agent_attempt *t)
{
	static struct {
		int64_t last_usec;
		uint32_t count;
	} series;
	int64_t now = exe_boot_usec();
	enum mu_blame blame = mu_failure_blame(t->record->failure);
	bool may_be_either = blame == MU_BLAME_JOB_OR_NODE || t->record->failure == MU_FAILURE_PLUGIN;
	/* An empty mount point gives Permission denied too. */
	bool fails_jobs = may_be_either || t->record->failure == MU_FAILURE_FILE;

	if (blame == MU_BLAME_JOB && !fails_jobs)
		return;
	if (now - series.last_usec > SERIES_GAP_USEC)
		series.count = 0;
	series.last_usec = now;
	series.count++;
	if (fails_jobs && series.count > 1)
		t->facts.hold_usec = t->record->begin_mono_usec + LAUNCH_PERIOD_USEC;
	else if (series.count > QUICK_FAILURES)
		t->facts.hold_usec = now + PAUSE_USEC;
}

void run_failure_describe(const struct agent_attempt *t, const Mu__StepEnd *batch, Mu__AttemptEnded *report)
{
	enum mu_blame blame = mu_failure_blame(t->record->failure);

	report->has_failure = t->record->has_failure;
	report->failure = t->record->failure;
	report->has_unstarted = report->unstarted =
	    t->record->failure == MU_FAILURE_PLUGIN && (batch ? batch->unstarted : !t->step);
	report->has_drain_passes = report->drain_passes = t->record->drain_passes;
	report->unreachable_node = t->record->unreachable_node;
	report->has_port_unreachable = report->port_unreachable =
	    t->record->unreachable_node && t->record->port_unreachable;
	report->has_epilog_failed = report->epilog_failed = t->record->epilog_failed;
	report->part = t->record->part;
	report->n_part = t->record->n_part;
	if (t->record->failure == MU_FAILURE_SITE_TIMEOUT && report->cause == END_LAUNCH_FAILED &&
	    t->record->ended) {
		/* The script has no status, even if the agent had to kill its step daemon. */
		report->exit_signal = 0;
		report->detail = t->record->ended->detail;
	}
	if (batch) {
		report->has_failure_path = batch->has_failure_path;
		report->failure_path = batch->failure_path;
		report->has_launch_usec = 1;
		report->launch_usec = batch->start_usec - t->record->begin_usec;
		report->launch_usec += run_order_age_usec(t->record);
	} else if (t->record->has_end_boot_usec) {
		report->has_launch_usec = 1;
		report->launch_usec = run_order_age_usec(t->record);
		report->span_usec = t->record->end_boot_usec - t->record->begin_mono_usec;
	}
	/* Without an exit status, the controllers would take this node for the cause of the job's failure. */
	if (report->cause == END_LAUNCH_FAILED && (blame == MU_BLAME_JOB || blame == MU_BLAME_JOB_OR_NODE) &&
	    !report->exit_code && !report->exit_signal)
		report->exit_code = 1;
}
