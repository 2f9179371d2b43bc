/* exec/agent/launch/agent_mail.c: what a job's owner is told by mail. The agent of the job's first node runs MailProg, for
 * what it sees of the job: that it began, how it ended, how much of its time is gone. Each mail is noted in
 * the attempt's record once its program runs, so a restarted agent sends what is still due; between the two, the
 * program's own record prevents a second mail. The controllers order the other mails (sched/job/mail.h) of
 * any node, as errands: agent_errand.c. */
#include <signal.h>
#include <string.h>

#include "exec/agent/runtime/agent.h"
#include "exec/agent/launch/agent_mail.h"
#include "exec/agent/launch/agent_prog.h"
#include "exec/agent/runtime/attempt_record.h"
#include "exec/common/spool.h"
#include "log/os/diag.h"
#include "proto/base/printable.h"
#include "proto/config/conf.h"
#include "proto/value/mail.h"
#include "proto/value/states.h"

static bool is_summarized(const Mu__AttemptOrder *job)
{
	return job->array_job && !(job->spec->mail_type && mu_list_has(job->spec->mail_type, "ARRAY_TASKS"));
}

/* Asked for, and not yet sent. */
static bool is_due(const struct agent_attempt *t, enum mail_kind kind)
{
	return mail_is_requested(t->order, kind) && t->order->batch_host && !t->order->het_offset &&
	       !is_summarized(t->order) && !(t->record->mailed >> kind & 1);
}

static enum mail_kind end_kind(const Mu__AttemptOrder *job, bool failed)
{
	return failed && mail_is_requested(job, MAIL_FAIL) ? MAIL_FAIL : MAIL_END;
}

/* NULL where nobody can be written to. */
static const char *address(const struct agent *a, const Mu__AttemptOrder *o, struct mu_arena *arena)
{
	const char *to = o->spec->mail_user, *domain = mu_conf_stored(a->live, MU_KEY_MailDomain);
	if (!to || !*to) {
		to = o->user;
		if (to && !strchr(to, '@') && domain && *domain)
			to = mu_arena_printf(arena, "%s@%s", to, domain);
	}
	if (to && !mu_mail_recipients_safe(to)) { /* accepted by an earlier version */
		diag_error("job %u: no mail is sent to the invalid recipient \"%s\"", o->job, to);
		return NULL;
	}
	return to && *to ? to : NULL;
}

static void send_if_due(struct agent *a, struct agent_attempt *t, enum mail_kind kind, struct mail mail)
{
	struct mu_err err = {0};
	bool running;
	if (!is_due(t, kind))
		return;
	const char *to = address(a, t->order, &t->arena);
	mail.kind = kind;
	mail.job = t->order;
	t->record->has_mailed = 1;
	t->record->mailed |= 1u << kind;
	if (to && agent_prog_mail(a, t, &mail, to, &running, &err))
		diag_error("job %u: mail: %s", t->order->job, err.text);
	agent_attempt_save(t, false);
}

void agent_mail_begin(struct agent *a, struct agent_attempt *t)
{
	send_if_due(a, t, MAIL_BEGIN, (struct mail){.state = JOB_RUNNING});
}

void agent_mail_idle_gpus(struct agent *a, struct agent_attempt *t, const char *warning)
{
	int64_t run_usec = exe_boot_usec() - t->record->start_boot_usec - t->order->suspended_usec;

	send_if_due(a, t, MAIL_IDLE_GPUS,
		    (struct mail){.state = JOB_RUNNING, .run_usec = run_usec, .warning = warning});
}

static char *describe_failure(struct agent_attempt *t, const struct agent_step *s, const char *when)
{
	const Mu__TaskFailure *task = s->end->first_failure;

	/* The node's name comes from the user's srun, and some mailers run commands that a line of the body names. */
	return mu_mask_string(mu_arena_printf(&t->arena, "Task %u of step %u failed %s, on %.64s%s.",
					      task->task, s->order->step, when, task->node ? task->node : "?",
					      s->end->cause == END_OOM ? " (out of memory)" : ""));
}

void agent_mail_note_steps(struct agent_attempt *t)
{
	const struct agent_step *first = NULL, *last = NULL;

	if (!t->order->spec->mail_type)
		return;
	for (const struct agent_step *s = t->step; s; s = s->next) {
		if (!step_has_ended(&s->record) || s->order->is_part || !s->end || !s->end->first_failure)
			continue;
		bool by_itself = s->end->cause == END_NONE || s->end->cause == END_OOM;

		if (!by_itself || s->end->end_usec <= t->failure_noted_usec)
			continue;
		if (!first || s->end->end_usec < first->end->end_usec)
			first = s;
		if (!last || s->end->end_usec > last->end->end_usec)
			last = s;
	}
	if (!last)
		return;
	/* The script may have tolerated the first failure, so the last one is named too. */
	if (t->failed_task || last != first)
		t->failed_later = describe_failure(t, last, "later");
	if (!t->failed_task)
		t->failed_task = describe_failure(t, first, "first");
	t->failure_noted_usec = last->end->end_usec;
}

void agent_mail_end(struct agent *a, struct agent_attempt *t, const Mu__AttemptEnded *e)
{
	const Mu__AttemptOrder *job = t->order;
	struct mail mail = {.codes = {e->exit_code, e->exit_signal, t->codes.derived},
			    .run_usec = e->span_usec};
	bool node_failed = e->cause == END_NODE_FAIL || e->cause == END_SHEPHERD_LOST;
	/* The controllers order the mail about a failed node. */
	if (e->cause == END_NO_SUCH_ATTEMPT || node_failed ||
	    t->record->mailed & (1u << MAIL_END | 1u << MAIL_FAIL))
		return;
	mail.state = program_end_state(job, e->cause, mail.codes);
	bool requeued = mail.state == JOB_REQUEUED || (mail.state == JOB_PREEMPTED && job->requeued);
	bool failed = !requeued && mail.state != JOB_COMPLETED && mail.state != JOB_CANCELLED;
	agent_mail_note_steps(t);
	mail.failed_task = t->failed_task;
	mail.failed_later = t->failed_later;
	mail.requeued = requeued || job->requeued;
	/* The order does not yet have the retries that this checkpoint gives back. */
	mail.omits_retries = t->record->progress && e->checkpoint_sec && !t->record->progress->logged_checkpoint_sec;
	if (mail.state == JOB_TIMEOUT) /* The controllers' clock may be ahead of the timer. */
		for (enum mail_kind kind = MAIL_PERCENT_50; kind <= MAIL_PERCENT_100; kind++)
			send_if_due(a, t, kind,
				    (struct mail){.state = JOB_RUNNING, .run_usec = e->span_usec});
	if (requeued)
		send_if_due(a, t, MAIL_REQUEUE, mail);
	if (mail.state != JOB_REQUEUED)
		send_if_due(a, t, end_kind(job, failed), mail);
}

/* When the next share of the time limit is gone; INT64_MAX where nobody wants to know. */
static int64_t next_percent(const struct agent_attempt *t, enum mail_kind *ret_kind)
{
	static const int64_t percent[] = {
	    [MAIL_PERCENT_50] = 50, [MAIL_PERCENT_80] = 80, [MAIL_PERCENT_90] = 90, [MAIL_PERCENT_100] = 100};
	int64_t limit = t->order->has_time_limit_sec && !t->order->suspended ? t->order->time_limit_sec : 0;
	for (enum mail_kind kind = MAIL_PERCENT_50; kind <= MAIL_PERCENT_100 && limit > 0; kind++)
		if (is_due(t, kind)) {
			*ret_kind = kind;
			return t->record->start_boot_usec + t->order->suspended_usec +
			       limit * 10000 * percent[kind];
		}
	return INT64_MAX;
}

int64_t agent_mail_due(const struct agent_attempt *t)
{
	enum mail_kind kind;
	return run_is_running(t->record) || run_is_ending(t->record) ? next_percent(t, &kind) : INT64_MAX;
}

void agent_mail_timer(struct agent *a, struct agent_attempt *t, int64_t now_boot_usec)
{
	int64_t run_usec = now_boot_usec - t->record->start_boot_usec - t->order->suspended_usec;
	enum mail_kind kind = MAIL_PERCENT_50;
	while (now_boot_usec >= next_percent(t, &kind))
		send_if_due(a, t, kind, (struct mail){.state = JOB_RUNNING, .run_usec = run_usec});
}

/* Sets MAIL's kind, and the state that the job had at the time. False for an errand of a later version. */
static bool choose_mail(Mu__Errand errand, struct mail *mail)
{
	switch (errand) {
	case MU__ERRAND__ERRAND_MAIL_DEPEND:
		mail->kind = MAIL_INVALID_DEPEND;
		mail->state = JOB_PENDING;
		return true;
	case MU__ERRAND__ERRAND_MAIL_SERVICE_DOWN:
		mail->kind = MAIL_SERVICE_DOWN;
		return mail_is_requested(mail->job, mail->kind);
	case MU__ERRAND__ERRAND_MAIL_END:
		mail->kind = end_kind(mail->job, mail->state != JOB_CANCELLED);
		return true;
	case MU__ERRAND__ERRAND_MAIL_NODE_FAIL:
		mail->kind = end_kind(mail->job, true);
		mail->state = JOB_NODE_FAIL;
		return true;
	case MU__ERRAND__ERRAND_MAIL_NODE_REQUEUE:
		mail->kind = MAIL_REQUEUE;
		mail->state = JOB_NODE_FAIL;
		return true;
	case MU__ERRAND__ERRAND_MAIL_ARRAY_BEGIN:
		mail->kind = MAIL_BEGIN;
		mail->state = JOB_PENDING;
		return true;
	case MU__ERRAND__ERRAND_MAIL_ARRAY_END:
		mail->kind = end_kind(mail->job, mail->array && mail->array->task_failed);
		return true;
	case MU__ERRAND__ERRAND_MAIL_ARRAY_REQUEUE:
		mail->kind = MAIL_REQUEUE;
		return true;
	default:
		return false;
	}
}

int agent_mail_errand(struct agent *a, const struct agent_attempt *shown, const Mu__ErrandOrder *order,
		      struct mu_arena *arena, bool *ret_running, struct mu_err *err)
{
	static const Mu__ArrayRow never_started = {.max_status = SIGKILL};
	const char *to = address(a, shown->order, arena);
	struct mail mail = {.job = shown->order,
			    .array = order->array,
			    .state = order->state,
			    .codes = {order->exit_code, order->exit_signal, order->derived_code},
			    .ended_waiting =
				order->errand == MU__ERRAND__ERRAND_MAIL_END && order->state == JOB_CANCELLED,
			    .requeued = shown->order->requeued || !mu_job_state_ended(order->state),
			    .run_usec = order->run_usec};
	*ret_running = false;
	if (!mail.array && is_summarized(mail.job))
		mail.array = &never_started;
	if (order->errand == MU__ERRAND__ERRAND_MAIL_ARRAY_BEGIN && order->mail_job)
		order->mail_job->has_array_task = false; /* Its last task may have started in the meantime. */
	return to && choose_mail(order->errand, &mail)
		   ? agent_prog_mail(a, shown, &mail, to, ret_running, err)
		   : 0;
}
