/* exec/agent/agent_limit.c: time limits of steps that run. A step daemon enforces its step's own limit, and is
 * told it again when that changes or the job is suspended or resumed. The controllers enforce the job's limit. */
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "exec/agent/runtime/agent.h"
#include "exec/agent/step_lead.h"
#include "exec/agent/launch/agent_launch.h"
#include "exec/agent/agent_limit.h"
#include "exec/agent/runtime/client.h"
#include "exec/agent/runtime/herd.h"
#include "exec/common/shepherd.h"
#include "exec/common/spool.h"
#include "log/os/diag.h"

void agent_limit_steps(struct agent_attempt *t)
{
	for (struct agent_step *s = t->step; s; s = s->next) {
		const Mu__StepOrder *o = s->order;
		if (!agent_step_has_daemon(s))
			continue;
		int64_t limit = 0;
		if (o->own_limit_sec && !t->order->suspended)
			limit = o->own_limit_sec + (t->order->suspended_usec - o->suspended_before_usec) / 1000000;
		exe_herd_put_limit(&s->out, limit);
		agent_step_flush(s);
	}
}

static void save_order(const struct agent_attempt *t, const Mu__StepOrder *o)
{
	struct mu_err err = {0};
	char name[40], word[16];
	int dir = open(t->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	exe_step_word(o->step, word);
	snprintf(name, sizeof name, "step_%s.order", word);
	if (exe_spool_write_pb(dir, name, &o->base, false, &err))
		diag_error("job %u step %u: %s", o->job, o->step, err.text);
	if (dir >= 0)
		close(dir);
}

void agent_limit_take(struct agent *a, struct agent_client *c)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__StepGranted m = MU__STEP_GRANTED__INIT;
	const Mu__StepLimitAsk *ask = (Mu__StepLimitAsk *)mu_pb_unpack(&mu__step_limit_ask__descriptor,
								       c->ask.data, c->ask.len, &arena);
	struct agent_attempt *t = ask ? agent_step_admit(a, c, ask->job, false) : NULL;
	bool found = false;
	if (!t)
		return;
	for (struct agent_step *s = t->step; s; s = s->next) {
		if (step_has_ended(&s->record) || s->order->step != ask->step || !(agent_step_is_lead(s) || s->order->streamed))
			continue;
		found = true;
		agent_limit_own(s->order, ask->time_limit_sec);
		s->order->has_limit_was_updated = s->order->limit_was_updated = true;
		if (!s->order->is_part)
			s->logged = s->sent = STEP_ROW_NONE;
		if (agent_step_is_lead(s)) {
			m.part = s->part;
			m.n_part = s->n_part;
			step_lead_save(t, s);
		} else {
			save_order(t, s->order);
		}
	}
	if (!found) {
		agent_refuse(c, MU_EJOBID, false, mu_strerror(MU_EJOBID));
		return;
	}
	t->steps_changed = true;
	agent_limit_steps(t);
	agent_send(c, STREAM_GRANTED, &m.base);
}

void agent_limit_own(Mu__StepOrder *o, int64_t limit_sec)
{
	o->has_own_limit_sec = limit_sec > 0 && limit_sec <= INT32_MAX;
	o->own_limit_sec = o->has_own_limit_sec ? limit_sec : 0;
}
