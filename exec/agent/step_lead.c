/* exec/agent/step_lead.c: see step_lead.h. */
#include "exec/agent/step_lead.h"

#include <assert.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "exec/agent/launch/agent_launch.h"
#include "exec/agent/runtime/attempt_record.h"
#include "exec/common/shepherd.h"
#include "exec/common/spool.h"
#include "log/os/diag.h"
#include "proto/schema/pb.h"
#include "proto/value/task_failure.h"
#include "proto/value/usage.h"

enum { PATH_BYTES = 4200, LATE_RESULT_USEC = 1000000 };

struct agent_step *step_lead_add(struct agent_attempt *t, Mu__StepOrder *order, struct mu_arena arena,
				 Mu__StepPart **part, size_t count)
{
	struct agent_step *s = agent_step_add(t, order, arena);

	assert(count > 0);
	s->pid = 0;
	s->part = part;
	s->n_part = count;
	return s;
}

static bool is_live_lead(const struct agent_step *s)
{
	return agent_step_is_lead(s) && !step_has_ended(&s->record);
}

struct agent_step *step_lead_find(struct agent_attempt *t, uint32_t step)
{
	for (struct agent_step *s = t->step; s; s = s->next)
		if (is_live_lead(s) && s->order->step == step)
			return s;
	return NULL;
}

/* ---- the spool ---- */

static char *record_path(const struct agent_attempt *t, const struct agent_step *s, const char *ending,
			 char ret[PATH_BYTES])
{
	char word[16];

	exe_step_word(s->order->step, word);
	(void)snprintf(ret, PATH_BYTES, "%s/step_%s.%s", t->dir, word, ending);
	return ret;
}

void step_lead_save(const struct agent_attempt *t, const struct agent_step *s)
{
	Mu__LeadRecord stored = MU__LEAD_RECORD__INIT;
	Mu__StepRecord record = s->record;
	struct mu_err err = {0};
	char path[PATH_BYTES];
	int dir = open(t->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	stored.order = s->order;
	stored.part = s->part;
	stored.n_part = s->n_part;
	stored.end = s->end;
	stored.record = &record;
	record_path(t, s, s->end ? "done" : "lead", path);
	/* Without it a restarted agent knows less; the step runs all the same. */
	if (exe_spool_write_pb(dir, strrchr(path, '/') + 1, &stored.base, false, &err))
		diag_error("job %u step %u: %s", t->order->job, s->order->step, err.text);
	if (dir >= 0)
		close(dir);
}

void step_lead_forget(const struct agent_attempt *t, const struct agent_step *s)
{
	char path[PATH_BYTES];

	unlink(record_path(t, s, "lead", path));
	unlink(record_path(t, s, "done", path));
}

void step_lead_recover(struct agent_attempt *t, int dir, const char *name)
{
	struct mu_arena arena = {0};
	struct mu_err err = {0};
	ProtobufCMessage *message = NULL;
	int code = exe_spool_read_pb(dir, name, &mu__lead_record__descriptor, &arena, &message, &err);
	const Mu__LeadRecord *stored = (Mu__LeadRecord *)message;

	if (code || !stored->order || !stored->n_part) {
		diag_error("%s: %s: %s", t->name, name,
			   code ? err.text : "the record has no step specification");
		mu_arena_free(&arena);
		return;
	}
	struct agent_step *s = step_lead_add(t, stored->order, arena, stored->part, stored->n_part);

	if (!mu_step_name(s->order->step) && s->order->step >= t->record->next_step) {
		t->record->has_next_step = true;
		t->record->next_step = s->order->step + 1;
	}
	if (stored->record && (uint32_t)stored->record->phase < STEP_PHASE(ENDED))
		s->record = *stored->record;
	s->end = stored->end;
	if (s->end) {
		if (s->record.phase != STEP_PHASE(KILLING))
			agent_step_set_ended(t, s);
		return;
	}
	s->srun_awaited_usec = exe_boot_usec();
	diag_info("job %u step %u recovered; waiting for srun to reconnect", t->order->job, s->order->step);
}

/* ---- the end ---- */

static Mu__StepEnd *new_end(struct agent_step *s)
{
	Mu__StepEnd end = MU__STEP_END__INIT;

	end.has_exit_code = end.has_exit_signal = end.has_cause = end.has_by_uid = true;
	end.has_start_usec = end.has_end_usec = end.has_span_usec = true;
	end.start_usec = s->order->start_usec;
	end.end_usec = exe_wall_usec();
	end.span_usec = agent_step_age_usec(s->order);
	return mu_arena_dup(&s->arena, &end, sizeof end);
}

/* A step is cancelled if its srun dies, unless the end of the job or of the batch script has killed that srun. */
static bool is_cancelled_with_srun(const struct agent_attempt *t, const struct agent_step *s)
{
	bool ends_with_job = t->record->ending && t->facts.holder.state != RUN_HOLDER_LOST;

	if (s->srun_awaited_usec || ends_with_job)
		return false;
	int dir = open(t->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	bool ends_with_script = exe_spool_script_is_over(dir);

	if (dir >= 0)
		close(dir);
	return !ends_with_script;
}

static void end_without_srun(const struct agent_attempt *t, struct agent_step *s)
{
	s->end = new_end(s);
	/* With srun_lost, the signal is a guess until the step's nodes report their parts. */
	s->end->has_srun_lost = s->end->srun_lost = !is_cancelled_with_srun(t, s);
	bool gets_sigterm = s->end->srun_lost && t->record->ending && !s->record.kill_boot_usec;

	s->end->exit_signal = gets_sigterm ? SIGTERM : SIGKILL;
	s->end->cause = s->record.cause;
	s->end->by_uid = s->record.by_uid;
	agent_end_with_job(t, s->order, s->end);
}

static const struct agent_step *find_local_part(const struct agent_attempt *t, const struct agent_step *lead)
{
	for (const struct agent_step *s = t->step; s; s = s->next)
		if (!agent_step_is_lead(s) && s->order->step == lead->order->step)
			return s;
	return NULL;
}

static bool local_part_runs(const struct agent_attempt *t, const struct agent_step *lead)
{
	const struct agent_step *part = find_local_part(t, lead);

	return part && !step_has_ended(&part->record);
}

static void end_with_local_part(const struct agent_attempt *t, struct agent_step *s)
{
	const struct agent_step *part = find_local_part(t, s);
	int64_t later_usec = MAX((part ? part->end->end_usec : exe_wall_usec()) - s->end->end_usec, 0);

	s->end->end_usec += later_usec;
	s->end->span_usec += later_usec;
}

/* The end is saved, because srun does not repeat it once it is acknowledged. */
static void finish(struct agent_attempt *t, struct agent_step *s)
{
	char path[PATH_BYTES];

	agent_step_set_ended(t, s);
	agent_attempt_save_step(t, s->order->step);
	step_lead_save(t, s);
	unlink(record_path(t, s, "lead", path));
}

/* The step daemons signal and kill, so all that a lead does is to finish. One that is cancelled with its srun has its
 * result at once, but stays in KILLING while its tasks on this node use their KillWait. */
static struct step_facts observe(const struct agent_attempt *t, const struct agent_step *s)
{
	struct step_facts facts = {
	    .kill_wait_usec = s->order->kill_wait_sec * INT64_C(1000000) + EXE_LAST_WORDS_USEC,
	    .srun_awaited_usec = s->srun_awaited_usec,
	    .owner_uid = t->order->uid,
	    .has_tasks = !s->end,
	    .was_terminated = true,
	    .is_empty = s->end && !(s->record.phase == STEP_PHASE(KILLING) && local_part_runs(t, s)),
	};

	if (t->record->ending)
		facts.request = step_request_of_run(t->record, &t->facts, !s->srun_awaited_usec);
	return facts;
}

static void advance(struct agent_attempt *t, struct agent_step *s, struct step_facts facts)
{
	Mu__StepPhase phase_before = s->record.phase;
	struct step_plan plan;

	do {
		step_next(&s->record, &facts, exe_boot_usec(), &plan);
		s->record = plan.record;
		if (plan.action == STEP_DO_KILL && !s->end) {
			end_without_srun(t, s);
			facts.is_empty = s->end->srun_lost || !local_part_runs(t, s);
		}
	} while (plan.has_changed || (plan.action == STEP_DO_KILL && facts.is_empty));
	if (plan.action == STEP_DO_FINISH && phase_before == STEP_PHASE(KILLING))
		end_with_local_part(t, s);
	if (plan.action == STEP_DO_FINISH)
		finish(t, s);
	else if (s->record.phase != phase_before)
		step_lead_save(t, s);
}

void step_leads_advance(struct agent_attempt *t)
{
	for (struct agent_step *s = t->step; s; s = s->next)
		if (is_live_lead(s))
			advance(t, s, observe(t, s));
}

int64_t step_leads_due(const struct agent_attempt *t)
{
	int64_t due_usec = RUN_NEVER;

	for (const struct agent_step *s = t->step; s; s = s->next) {
		if (!is_live_lead(s))
			continue;
		struct step_facts facts = observe(t, s);
		struct step_plan plan;
		int64_t now_usec = exe_boot_usec();

		step_next(&s->record, &facts, now_usec, &plan);
		due_usec = MIN(due_usec, plan.has_changed ? now_usec : plan.wake_usec);
	}
	return due_usec;
}

void step_lead_abandon(struct agent_attempt *t, struct agent_step *s)
{
	struct step_facts facts = observe(t, s);

	facts.request =
	    (struct run_cause){.is_set = true, .cause = END_CANCEL, .by_uid = t->order->uid, .at_once = true};
	advance(t, s, facts);
}

static void copy_details(struct agent_step *s, const Mu__StepEnded *result)
{
	const Mu__TaskFailure *first = result->first_failure;
	Mu__StepEnd *end = s->end;

	if (result->usage) {
		end->usage = mu_arena_alloc(&s->arena, sizeof *end->usage);
		mu__usage__init(end->usage);
		mu_usage_merge(end->usage, result->usage, NULL, &s->arena);
		mu_usage_sum_up(end->usage, (uint32_t)s->order->n_task);
	}
	if (first)
		mu_task_failure_note(&end->first_failure, first->task, first->node, first->exit_code & 0xff,
				     first->exit_signal & 0x7f, &s->arena);
	end->has_node_shut_down = end->node_shut_down = result->node_shut_down;
	if (result->detail)
		end->detail = mu_arena_printf(&s->arena, "%.*s", MU_ERR_TEXT, result->detail);
	for (char *p = end->detail; p && *p; p++)
		if (*p < ' ' || *p > '~')
			*p = '?';
}

void step_lead_take_result(struct agent_attempt *t, struct agent_step *s, struct mu_view message)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const Mu__StepEnded *result =
	    (Mu__StepEnded *)mu_pb_unpack(&mu__step_ended__descriptor, message.data, message.len, &arena);

	if (!result)
		return;
	Mu__StepEnd *end = s->end = new_end(s);

	end->exit_code = result->exit_code & 0xff;
	end->exit_signal = result->exit_signal & 0x7f;
	/* This is the user's word, so it blames no node and no other person. */
	if (result->cause == END_OOM || exe_cause_is_everywhere(result->cause))
		end->cause = result->cause;
	end->by_uid = t->order->uid;
	if (result->span_usec > 0 && result->span_usec < end->span_usec - LATE_RESULT_USEC) {
		end->end_usec -= end->span_usec - result->span_usec;
		end->span_usec = result->span_usec;
	}
	copy_details(s, result);
	agent_end_with_job(t, s->order, end);
	advance(t, s, observe(t, s));
}
