/* exec/agent/absent_holder.c: see absent_holder.h. */
#include "exec/agent/absent_holder.h"

#include <string.h>

#include "exec/agent/runtime/attempt_record.h"
#include "exec/common/shepherd.h"
#include "exec/common/spool.h"
#include "log/os/diag.h"
#include "proto/value/export_mask.h"
#include "proto/value/states.h"

enum { STEP_LINE_MAX = 8192 }; /* srun cuts off a step's command line after that */

int64_t absent_holder_grace_usec(const struct agent *a)
{
	if (a->live->inactive_limit_sec)
		return a->live->inactive_limit_sec * INT64_C(1000000);
	return RUN_RECONNECT_USEC;
}

static bool is_made_by_srun(const Mu__JobSpec *spec)
{
	return !spec->batch && spec->submit_line && strncmp(spec->submit_line, "srun", strlen("srun")) == 0;
}

/* Agents up to 0.4.0 did not record whether salloc had --no-shell, which a variable can set too. So their allocations
 * count as held only if salloc had a command, or gave the job the default name for a shell. */
static bool was_held(const struct agent_attempt *t)
{
	const Mu__JobSpec *spec = t->order->spec;

	if (t->record->has_held)
		return t->record->held;
	if (!t->record->claimed || spec->batch || !spec->submit_line)
		return false;
	if (is_made_by_srun(spec))
		return true;
	if (strstr(spec->submit_line, " --no-s"))
		return false;
	return spec->n_argv > 0 || (spec->name && strcmp(spec->name, "interactive") == 0);
}

void absent_holder_expect(const struct agent *a, struct agent_attempt *t)
{
	if (t->record->ending || !was_held(t))
		return;
	t->facts.holder =
	    (struct run_holder){RUN_HOLDER_ABSENT, exe_boot_usec(), absent_holder_grace_usec(a)};
	diag_info("job %u: waiting for its salloc or srun to reconnect", t->order->job);
}

/* Of the controller and the agent that recorded two lines, only one may have masked its own. */
static const char *masked(const char *line, struct mu_arena *arena)
{
	return mu_export_mask_text(line ? line : "", MU_EXPORT_LINE, arena);
}

/* Other steps come from --bcast or srun --jobid. In a step's line, "?" replaces each byte that is not printable ASCII.
 * A job whose line is not ASCII has only the name of the command. */
static bool is_own_step(const Mu__JobSpec *job, const Mu__StepOrder *step)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char *job_line = masked(job->submit_line, &arena);
	const char *step_line = masked(step->submit_line, &arena);

	if (strcmp(job_line, "srun") == 0)
		return strchr(step_line, '?') != NULL;
	for (size_t i = 0; i < STEP_LINE_MAX && (job_line[i] || step_line[i]); i++) {
		if (strcmp(step_line + i, MU_EXPORT_CUT) == 0)
			return true;
		if (!job_line[i] || (step_line[i] != job_line[i] && step_line[i] != '?'))
			return false;
	}
	return true;
}

/* The code with which srun would release the allocation: that of STREAM_RELEASE. */
static uint32_t release_code(const Mu__StepEnd *end)
{
	if (end->cause == END_OOM)
		return EXE_OOM_SIGNAL << 8;
	if (end->exit_signal && 128 + end->exit_signal >= end->exit_code)
		return (uint32_t)end->exit_signal << 8;
	if (!end->exit_code && end->cause == END_LAUNCH_FAILED)
		return 1;
	return (uint32_t)end->exit_code;
}

/* The holder is then told to go before its step has ended, and so releases nothing. */
static bool is_ended_by_cluster(const struct agent_attempt *t)
{
	uint32_t cause = t->record->end_cause;

	return cause == END_CANCEL || cause == END_TIME_LIMIT || cause == END_PREEMPT ||
	       cause == END_DEADLINE;
}

void absent_holder_note_result(struct agent_attempt *t)
{
	Mu__AttemptRecord *record = t->record;
	bool runs = run_is_running(t->record);

	if (!(runs || is_ended_by_cluster(t)) || record->has_srun_code || !is_made_by_srun(t->order->spec))
		return;
	for (const struct agent_step *s = t->step; s; s = s->next) {
		if (!step_has_ended(&s->record) || s->order->is_part || s->end->srun_lost ||
		    (runs && s->end->cause == END_TIME_LIMIT) || !is_own_step(t->order->spec, s->order))
			continue;
		record->has_srun_code = true;
		record->srun_code = release_code(s->end);
		if (runs && s->end->span_usec) { /* srun would have released the allocation then. */
			record->has_end_boot_usec = true;
			record->end_boot_usec = s->order->start_boot_usec + s->end->span_usec;
		}
		agent_attempt_save(t, false);
		return;
	}
}

void absent_holder_describe_end(struct agent_attempt *t, Mu__AttemptEnded *ended)
{
	if (!is_ended_by_cluster(t))
		return;
	absent_holder_note_result(t);
	if (!t->record->has_srun_code)
		return;
	ended->exit_code = (int32_t)(t->record->srun_code & 0xff);
	ended->exit_signal = (int32_t)(t->record->srun_code >> 8);
}
