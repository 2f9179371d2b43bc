/* exec/agent/job_signals.c: see job_signals.h. */
#include "exec/agent/job_signals.h"

#include <signal.h>

#include "exec/agent/launch/agent_launch.h"
#include "exec/agent/runtime/attempt_record.h"
#include "exec/agent/runtime/herd.h"
#include "exec/agent/step_lead.h"
#include "log/os/diag.h"
#include "proto/value/signals.h"
#include "proto/value/states.h"

static bool is_meant(const struct agent_attempt *t, const struct agent_step *s, const Mu__RunSignal *sent)
{
	bool batch = s->order->step == MU_STEP_BATCH;
	if (!agent_step_has_daemon(s))
		return false;
	if (sent->has_step)
		return s->order->step == sent->step;
	if (!(sent->flags & MU_SIGNAL_FULL))
		return (sent->flags & MU_SIGNAL_BATCH_ONLY) ? batch : !batch;
	/* As in Slurm, the script's srun is among the recipients, and decides what its tasks get. The later components
	 * of a heterogeneous job do not know whether it has a script. */
	bool may_have_script = t->order->spec->batch || t->order->n_het;
	bool goes_through_srun = sent->number && may_have_script;

	return batch || !goes_through_srun;
}

static bool is_for_script_alone(const struct agent_step *s, const Mu__RunSignal *sent)
{
	if (s->order->step != MU_STEP_BATCH)
		return false;
	return (sent->flags & MU_SIGNAL_BATCH_ONLY) || (sent->has_step && s->order->spares_children);
}

/* Sends SIGCONT and then NUMBER to the batch script alone, or else to the other steps. */
static void warn_steps(struct agent_attempt *t, uint32_t number, bool batch)
{
	bool preempts = t->order->preempted && !batch;

	for (struct agent_step *s = t->step; s; s = s->next)
		if (agent_step_has_daemon(s) && (s->order->step == MU_STEP_BATCH) == batch) {
			exe_herd_put_signal_for(&s->out, SIGCONT, batch, preempts ? END_PREEMPT : END_NONE,
						0);
			exe_herd_put_signal(&s->out, number, batch);
			agent_step_flush(s);
		}
}

void job_signals_warn(struct agent_attempt *t)
{
	const Mu__JobSpec *spec = t->order->spec;
	warn_steps(t, spec->signal_number, spec->signal_batch);
	diag_info("job %u: signal %u, as requested with --signal", t->order->job, spec->signal_number);
	t->record->has_warned = 1;
	t->record->warned = true;
	agent_attempt_save(t, false);
}

bool job_signals_owes_warning(const struct agent *a, const struct agent_attempt *t)
{
	return mu_conf_PreemptParameters_send_user_signal(a->live) && t->order->spec->signal_number &&
	       !t->record->warned;
}

void job_signals_begin_grace(const struct agent *a, struct agent_attempt *t)
{
	if (job_signals_owes_warning(a, t))
		job_signals_warn(t);
	else
		warn_steps(t, SIGTERM, false);
}

void job_signals_deliver(struct agent_attempt *t, const Mu__RunSignal *sent)
{
	struct agent_step *lead = sent->has_step && !sent->number ? step_lead_find(t, sent->step) : NULL;

	if (lead && lead->srun_awaited_usec) /* Its srun may have given the result to the controllers. */
		step_lead_abandon(t, lead);
	for (struct agent_step *s = t->step; s; s = s->next) {
		if (!is_meant(t, s, sent))
			continue;
		/* Without a signal's number a step is to end: at once, as in Slurm, if it alone is named. */
		if (sent->number == 0 && sent->has_step)
			exe_herd_put_signal_for(&s->out, SIGKILL, false, END_CANCEL, sent->uid);
		if (sent->number == 0)
			exe_herd_put_end(&s->out, END_CANCEL, sent->uid, sent->has_step);
		else
			exe_herd_put_signal(&s->out, sent->number, is_for_script_alone(s, sent));
		agent_step_flush(s);
	}
	diag_info("job %u: signal %u delivered", t->order->job, sent->number);
}
