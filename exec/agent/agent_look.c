/* exec/agent/agent_look.c: what the steps of a job that run on this node use now. Their shepherds are asked, and
 * sstat gets its answer when all have spoken or two seconds are over. */
#include <stdio.h>
#include <string.h>

#include "exec/agent/runtime/agent.h"
#include "exec/agent/agent_extern.h"
#include "exec/agent/launch/agent_launch.h"
#include "exec/agent/agent_look.h"
#include "exec/agent/launch/run_gpus.h"
#include "exec/agent/runtime/attempt_record.h"
#include "exec/agent/runtime/client.h"
#include "exec/common/shepherd.h"
#include "exec/common/spool.h"
#include "proto/schema/pb.h"
#include "proto/value/states.h"

enum { LOOK_USEC = 2000000, LOOK_STEPS_MAX = 256 };

static void list_step(struct mu_buf *list, const struct agent_attempt *t, uint32_t step, bool with_identity,
		      struct mu_arena *arena)
{
	Mu__StepUsage *u = mu_arena_alloc(arena, sizeof *u);
	mu__step_usage__init(u);
	u->has_identity = with_identity;
	u->identity = t->order->identity;
	u->step = mu_arena_alloc(arena, sizeof *u->step);
	mu__step_row__init(u->step);
	u->step->has_job = u->step->has_step = true;
	u->step->job = t->order->job;
	u->step->step = step;
	mu_buf_add(list, &u, sizeof(Mu__StepUsage *));
}

/* Answers a request without a job: the IDs of all running steps, which any local user also sees in ps. */
static void list_steps(struct agent *a, struct agent_client *c, const Mu__UsageAsk *ask, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	Mu__UsageReply reply = MU__USAGE_REPLY__INIT;
	for (const struct agent_attempt *t = a->attempt; t; t = t->next) {
		if (run_has_ended(t->record))
			continue;
		bool with_identity = ask->with_identities && agent_client_is_owner(c, t);

		if (!run_is_ending(t->record) && agent_extern_usage(a, t, arena))
			list_step(&list, t, MU_STEP_EXTERN, with_identity, arena);
		for (const struct agent_step *s = t->step; s; s = s->next)
			if (agent_step_has_daemon(s))
				list_step(&list, t, s->order->step, with_identity, arena);
	}
	reply.step = (void *)list.data;
	reply.n_step = list.len / sizeof(Mu__StepUsage *);
	agent_send(c, STREAM_USAGE, &reply.base);
}

bool agent_look_take(struct agent *a, struct agent_client *c)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const Mu__UsageAsk *ask =
	    (Mu__UsageAsk *)mu_pb_unpack(&mu__usage_ask__descriptor, c->ask.data, c->ask.len, &arena);
	if (ask && !ask->has_job && !c->remote) {
		list_steps(a, c, ask, &arena);
		return false;
	}
	struct agent_attempt *t = ask ? agent_step_admit(a, c, ask->job, false) : NULL;
	if (!t)
		return false;
	c->job = t->order->job;
	c->attempt = t->order->attempt;
	c->look_until_usec = exe_boot_usec() + LOOK_USEC;
	for (struct agent_step *s = t->step; s; s = s->next)
		if (!step_has_ended(&s->record) && s->control >= 0 && !s->looked_at) {
			stream_put(&s->out, EXE_SHEPHERD_ASK, 0, NULL, 0);
			agent_step_flush(s);
			s->looked_at = true;
		}
	return true;
}

void agent_look_hear(struct agent_step *s, const struct stream_frame *f)
{
	mu_arena_free(&s->look_arena);
	s->look = (Mu__StepState *)mu_pb_unpack(&mu__step_state__descriptor, f->payload.data, f->payload.len,
						&s->look_arena);
	s->looked_at = false;
}

static void answer(struct agent *a, struct agent_client *c, const struct agent_attempt *t)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__UsageReply reply = MU__USAGE_REPLY__INIT;
	reply.step = mu_arena_alloc(&arena, LOOK_STEPS_MAX * sizeof *reply.step);
	reply.step[0] = t ? agent_extern_usage(a, t, &arena) : NULL;
	reply.n_step = reply.step[0] != NULL;
	reply.gpu_usage = t ? run_gpus_usage(t, &arena) : NULL;
	for (const struct agent_step *s = t ? t->step : NULL; s && reply.n_step < LOOK_STEPS_MAX;
	     s = s->next) {
		if (step_has_ended(&s->record) || (!s->look && !agent_step_is_lead(s)))
			continue;
		Mu__StepUsage *u = mu_arena_alloc(&arena, sizeof *u);
		mu__step_usage__init(u);
		u->step = mu_arena_alloc(&arena, sizeof *u->step);
		agent_step_row(a, s, u->step);
		u->step->submit_line = NULL;
		if (s->look) {
			u->step->usage = s->look->usage;
			u->process = s->look->process;
			u->n_process = s->look->n_process;
			u->task = s->order->task;
			u->task_pid = s->look->task_pid;
			u->n_task = u->n_task_pid = s->look->n_task_pid == s->order->n_task ? s->order->n_task : 0;
		}
		reply.step[reply.n_step++] = u;
	}
	agent_send(c, STREAM_USAGE, &reply.base);
	c->dead = true;
}

void agent_look_turn(struct agent *a)
{
	for (struct agent_client *c = a->client; c; c = c->next) {
		if (!c->look_until_usec || c->dead)
			continue;
		struct agent_attempt *t = agent_attempt_find(a, c->job, c->attempt);
		bool waits = false;
		for (const struct agent_step *s = t ? t->step : NULL; s; s = s->next)
			waits = waits || (s->looked_at && !step_has_ended(&s->record) && s->control >= 0);
		if (!waits || exe_boot_usec() >= c->look_until_usec)
			answer(a, c, t);
	}
}
