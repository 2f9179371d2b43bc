/* exec/agent/agent_hold.c: what lives as long as a client's connection: an allocation that salloc or srun holds,
 * and a step on several nodes, whose tasks srun started through each node's agent. Owns: holders and leads.
 * Both come back by themselves to an agent that was restarted; until then what a lead gave to its step is
 * held by the record in the spool. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "exec/agent/runtime/agent.h"
#include "exec/agent/absent_holder.h"
#include "exec/agent/agent_hold.h"
#include "exec/agent/launch/job_notices.h"
#include "exec/agent/launch/agent_launch.h"
#include "exec/agent/runtime/attempt_record.h"
#include "exec/agent/runtime/client.h"
#include "exec/agent/runtime/run_request.h"
#include "exec/common/shepherd.h"
#include "exec/common/spool.h"
#include "log/os/diag.h"
#include "proto/schema/pb.h"
#include "proto/value/states.h"
#include "proto/value/task_failure.h"
#include "proto/value/usage.h"

int agent_hold_add(struct agent *a, struct agent_attempt *t, struct agent_client *c,
		   enum agent_client_kind kind, uint32_t step, struct mu_err *err)
{
	if (a->holder_count >= AGENT_HOLDERS_MAX)
		return mu_fail(err, MU_ELIMIT,
			       "%s has reached its limit of %zu interactive allocations and steps", a->node,
			       a->holder_count);
	c->kind = kind;
	c->job = t->order->job;
	c->attempt = t->order->attempt;
	c->step = step;
	a->holder_count++;
	a->client_count--;
	if (kind == AGENT_HOLDS)
		t->unheld_boot_usec = t->absent_until_boot_usec = 0;
	return 0;
}

static void tell_over(struct agent_client *c, uint32_t cause)
{
	stream_put_u32(&c->out, STREAM_OVER, 0, cause);
	agent_client_flush(c);
	c->dead = true;
}

void agent_hold_over(struct agent *a, struct agent_attempt *t, uint32_t cause)
{
	for (struct agent_client *c = a->client; c; c = c->next)
		if (c->kind == AGENT_HOLDS && !c->dead && c->job == t->order->job &&
		    c->attempt == t->order->attempt)
			tell_over(c, cause);
}

void agent_tell_preempted(struct agent_attempt *t)
{
	char text[80];

	(void)snprintf(text, sizeof text, "*** JOB %u PREEMPTED; ITS GRACE TIME HAS BEGUN ***", t->order->job);
	if (t->order->batch_host)
		agent_tell_job(t, text);
}

void agent_hold_notify(struct agent *a, struct agent_client *c)
{
	enum { TEXT_MAX = 900 };
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__StepGranted done = MU__STEP_GRANTED__INIT;
	const Mu__NotifyAsk *ask =
	    (Mu__NotifyAsk *)mu_pb_unpack(&mu__notify_ask__descriptor, c->ask.data, c->ask.len, &arena);
	struct agent_attempt *t = ask && ask->text ? agent_step_admit(a, c, ask->job, false) : NULL;

	if (!t)
		return;
	agent_notify_job(a, t, mu_arena_printf(&arena, "%.*s", TEXT_MAX, ask->text));
	agent_send(c, STREAM_GRANTED, &done.base);
}

/* ---- leads ---- */

struct agent_step *agent_lead_add(struct agent_attempt *t, Mu__StepOrder *order, struct mu_arena arena,
				  Mu__StepPart **part, size_t count)
{
	struct agent_step *s = agent_step_add(t, order, arena);
	s->lead = true;
	s->pid = 0;
	s->part = part;
	s->n_part = count;
	return s;
}

static void record_path(const struct agent_attempt *t, uint32_t step, const char *ending, char out[4200])
{
	char word[16];
	exe_step_word(step, word);
	snprintf(out, 4200, "%s/step_%s.%s", t->dir, word, ending);
}

void agent_lead_save(const struct agent_attempt *t, const struct agent_step *s)
{
	Mu__StepOrder *order = s->order;
	Mu__LeadRecord r = MU__LEAD_RECORD__INIT;
	struct mu_err err = {0};
	char path[4200];
	r.order = order;
	r.part = s->part;
	r.n_part = s->n_part;
	r.end = s->end;
	/* Older agents would take a .lead file with an end for a step that still runs. */
	record_path(t, order->step, s->end ? "done" : "lead", path);
	int dir = open(t->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	/* Without it a restarted agent knows less; the step runs all the same. */
	if (exe_spool_write_pb(dir, strrchr(path, '/') + 1, &r.base, false, &err))
		diag_error("job %u step %u: %s", t->order->job, order->step, err.text);
	if (dir >= 0)
		close(dir);
}

static void unlink_record(const struct agent_attempt *t, const struct agent_step *s, const char *ending)
{
	char path[4200];
	record_path(t, s->order->step, ending, path);
	unlink(path);
}

void agent_lead_forget(const struct agent_attempt *t, const struct agent_step *s)
{
	unlink_record(t, s, "lead");
	unlink_record(t, s, "done");
}

static void set_ended(struct agent_attempt *t, struct agent_step *s, Mu__StepEnd *end)
{
	s->end = end;
	s->ended = true;
	s->unled_boot_usec = 0;
	t->steps_live--;
	t->steps_changed = true;
}

void agent_lead_recover(struct agent *a, struct agent_attempt *t, int dir, const char *name)
{
	struct mu_arena arena = {0};
	struct mu_err err = {0};
	ProtobufCMessage *m = NULL;
	int code = exe_spool_read_pb(dir, name, &mu__lead_record__descriptor, &arena, &m, &err);
	const Mu__LeadRecord *r = (Mu__LeadRecord *)m;
	if (code || !r->order) {
		diag_error("%s: %s: %s", t->name, name,
			   code ? err.text : "the record has no step specification");
		mu_arena_free(&arena);
		return;
	}
	struct agent_step *s = agent_lead_add(t, r->order, arena, r->part, r->n_part);
	s->unled_boot_usec = exe_boot_usec() + (t->record->ending || t->facts.has_rebooted ? 0 : AGENT_HOLD_GRACE_USEC);
	if (!mu_step_name(r->order->step) && r->order->step >= t->record->next_step) {
		t->record->has_next_step = 1;
		t->record->next_step = r->order->step + 1;
	}
	if (r->end)
		set_ended(t, s, r->end);
	else
		diag_info("job %u step %u recovered; waiting for srun to reconnect to %s", t->order->job,
			  r->order->step, a->node);
}

/* In the arena of S. */
static Mu__StepEnd *new_end(struct agent_step *s, int exit_code, int exit_signal, uint32_t cause, uint32_t by_uid)
{
	Mu__StepEnd *end = mu_arena_alloc(&s->arena, sizeof *end);
	mu__step_end__init(end);
	end->has_exit_code = end->has_exit_signal = end->has_cause = end->has_by_uid = true;
	end->has_start_usec = end->has_end_usec = end->has_span_usec = true;
	end->exit_code = exit_code;
	end->exit_signal = exit_signal;
	end->cause = cause;
	end->by_uid = by_uid;
	end->start_usec = s->order->start_usec;
	end->end_usec = exe_wall_usec();
	end->span_usec = agent_step_age_usec(s->order);
	return end;
}

/* The end is saved, because srun does not repeat it once it is acknowledged. */
static void end_lead(struct agent_attempt *t, struct agent_step *s, Mu__StepEnd *end)
{
	agent_end_with_job(t, s->order, end);
	set_ended(t, s, end);
	agent_attempt_save_step(t, s->order->step);
	agent_lead_save(t, s);
	unlink_record(t, s, "lead");
}

/* srun will not report how S ended, so SIGNAL is a guess until the step's nodes report their parts. */
static void end_without_srun(struct agent_attempt *t, struct agent_step *s, int signal, uint32_t cause,
			     uint32_t by_uid)
{
	Mu__StepEnd *end = new_end(s, 0, signal, cause, by_uid);
	end->has_srun_lost = end->srun_lost = true;
	end_lead(t, s, end);
}

void agent_leads_end(struct agent *a, struct agent_attempt *t, uint32_t cause, bool at_once)
{
	for (struct agent_step *s = t->step; s; s = s->next) {
		if (!s->lead || s->ended)
			continue;
		if (at_once || s->unled_boot_usec || !exe_cause_is_everywhere(cause))
			end_without_srun(t, s, 15, cause == END_NONE ? END_JOB_OVER : cause, t->record->end_by_uid);
		else
			s->unled_boot_usec =
			    exe_boot_usec() + (int64_t)a->kill_wait_sec * 1000000 + EXE_LAST_WORDS_USEC;
	}
}

static struct agent_step *lead_of(struct agent_attempt *t, uint32_t step)
{
	for (struct agent_step *s = t->step; s; s = s->next)
		if (s->lead && !s->ended && s->order->step == step)
			return s;
	return NULL;
}

bool agent_hold_lead(struct agent *a, struct agent_client *c)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct mu_err err = {0};
	Mu__StepGranted granted = MU__STEP_GRANTED__INIT;
	const Mu__AttachAsk *ask =
	    (Mu__AttachAsk *)mu_pb_unpack(&mu__attach_ask__descriptor, c->ask.data, c->ask.len, &arena);
	if (!ask)
		agent_refuse(c, MU_EPROTO, false, "malformed request to reconnect to a step");
	struct agent_attempt *t = ask ? agent_step_admit(a, c, ask->job, false) : NULL;
	struct agent_step *s = t ? lead_of(t, ask->step) : NULL;
	if (!t)
		return false;
	if (!s || !s->unled_boot_usec || run_is_ending(t->record)) {
		agent_refuse(c, MU_EJOBID, false,
			     "the step is not waiting for srun to reconnect on this node");
		return false;
	}
	if (agent_hold_add(a, t, c, AGENT_LEADS, ask->step, &err)) {
		agent_refuse(c, err.code, false, err.text);
		return false;
	}
	s->unled_boot_usec = 0;
	agent_send(c, STREAM_GRANTED, &granted.base);
	return true;
}

void agent_hold_timer(struct agent_attempt *t, int64_t now_boot_usec)
{
	for (struct agent_step *s = t->step; s; s = s->next)
		if (s->lead && !s->ended && s->unled_boot_usec && now_boot_usec >= s->unled_boot_usec)
			end_without_srun(t, s, 9, END_CANCEL, t->order->uid);
}

int64_t agent_hold_due(const struct agent_attempt *t)
{
	int64_t due = INT64_MAX;
	for (const struct agent_step *s = t->step; s; s = s->next)
		if (s->lead && !s->ended && s->unled_boot_usec)
			due = s->unled_boot_usec < due ? s->unled_boot_usec : due;
	return due;
}

/* ---- what holders say ---- */

static void release(struct agent_attempt *t, const struct stream_frame *f)
{
	uint32_t code;
	if (stream_get_u32(f, &code))
		return;
	if (run_is_running(t->record)) {
		t->record->has_release_code = 1;
		t->record->release_code = code & 0xffff;
	}
	run_request_end(t, END_NONE);
}

static void step_done(struct agent_attempt *t, struct agent_step *s, const struct stream_frame *f)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const Mu__StepEnded *m = (Mu__StepEnded *)mu_pb_unpack(&mu__step_ended__descriptor, f->payload.data,
							       f->payload.len, &arena);
	if (!m)
		return;
	/* This is the user's word: nothing in it is laid to a node or to another person. */
	bool known = m->cause == END_OOM || exe_cause_is_everywhere(m->cause);
	Mu__StepEnd *end =
	    new_end(s, m->exit_code & 0xff, m->exit_signal & 0x7f, known ? m->cause : END_NONE, t->order->uid);
	if (m->usage) {
		end->usage = mu_arena_alloc(&s->arena, sizeof *end->usage);
		mu__usage__init(end->usage);
		mu_usage_merge(end->usage, m->usage, NULL, &s->arena);
		mu_usage_sum_up(end->usage, (uint32_t)s->order->n_task);
	}
	const Mu__TaskFailure *first = m->first_failure;
	if (first)
		mu_task_failure_note(&end->first_failure, first->task, first->node, first->exit_code & 0xff,
				     first->exit_signal & 0x7f, &s->arena);
	if (m->detail)
		end->detail = mu_arena_printf(&s->arena, "%.*s", MU_ERR_TEXT, m->detail);
	for (char *p = end->detail; p && *p; p++)
		*p = *p < ' ' || *p > '~' ? '?' : *p;
	end_lead(t, s, end);
}

void agent_hold_frame(struct agent *a, struct agent_client *c, const struct stream_frame *f)
{
	struct agent_attempt *t = agent_attempt_find(a, c->job, c->attempt);
	struct agent_step *s = t && c->kind == AGENT_LEADS ? lead_of(t, c->step) : NULL;
	if (t && c->kind == AGENT_HOLDS && f->kind == STREAM_RELEASE)
		release(t, f);
	else if (s && f->kind == STREAM_STEP_DONE)
		step_done(t, s, f);
	if (c->kind == AGENT_LEADS && f->kind == STREAM_STEP_DONE)
		tell_over(c, END_NONE);
}

/* A holder may reconnect before its former connection is seen to be closed. */
static bool has_other_holder(const struct agent *a, const struct agent_client *lost)
{
	for (const struct agent_client *c = a->client; c; c = c->next)
		if (c != lost && c->kind == AGENT_HOLDS && !c->dead && c->job == lost->job && c->attempt == lost->attempt)
			return true;
	return false;
}

void agent_hold_lost(struct agent *a, struct agent_client *c)
{
	struct agent_attempt *t = agent_attempt_find(a, c->job, c->attempt);
	struct agent_step *s = t && c->kind == AGENT_LEADS ? lead_of(t, c->step) : NULL;
	if (s)
		end_without_srun(t, s, 9, END_CANCEL, t->order->uid);
	if (!t || c->kind != AGENT_HOLDS || !run_is_running(t->record) || has_other_holder(a, c))
		return;
	/* A process of this host is gone for good; a connection to another host may come again. */
	t->unheld_boot_usec = exe_boot_usec() + (c->remote ? absent_holder_grace_usec(a) : 0);
	diag_info("job %u: the salloc or srun that owns the allocation disconnected", c->job);
}
