/* exec/agent/launch/agent_errand.c: what this node does for jobs beside running them, which need not be jobs of its own:
 * PrologSlurmctld, EpilogSlurmctld, mails about jobs that never ran. Owns the errands from the order to the
 * report that a controller has taken. Until an errand is no longer ordered, its program's record keeps a restarted
 * agent from running it again. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "exec/agent/runtime/agent.h"
#include "exec/agent/launch/agent_errand.h"
#include "exec/agent/launch/agent_mail.h"
#include "exec/agent/launch/agent_prog.h"
#include "log/os/diag.h"
#include "proto/config/conf.h"
#include "proto/schema/order_bounds.h"
#include "proto/schema/pb.h"
#include "proto/value/states.h"

struct agent_errand {
	struct agent_errand *next;
	struct mu_arena arena;
	Mu__ErrandOrder *order; /* a copy */
	const char *name;	/* of its program's record */
	bool ordered;		/* in the last orders */
	bool running, done, sent, told;
	Mu__ErrandDone report;
};

static bool is_same(const Mu__ErrandOrder *a, const Mu__ErrandOrder *b)
{
	return a->errand == b->errand && a->job->job == b->job->job && a->job->attempt == b->job->attempt &&
	       a->job->restarts == b->job->restarts && a->job->submit_usec == b->job->submit_usec;
}

static struct agent_errand *add(struct agent *a, const Mu__ErrandOrder *order)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf copy = {0};
	struct agent_errand *e = calloc(1, sizeof *e);
	if (!e)
		abort();
	mu_pb_pack(&order->base, &copy);
	e->order =
	    (Mu__ErrandOrder *)mu_pb_unpack(&mu__errand_order__descriptor, copy.data, copy.len, &e->arena);
	if (!e->order || !e->order->job || !e->order->job->spec)
		abort(); /* It was packed from one that has them. */
	e->name = mu_arena_printf(&e->arena, "job_%u_%u_%u_%lld_%u", order->job->job, order->job->attempt, order->job->restarts,
				  (long long)order->job->submit_usec, (unsigned)order->errand);
	e->next = a->errand;
	a->errand = e;
	return e;
}

const char *agent_errand_name(const struct agent_errand *e)
{
	return e->name;
}

static void ended(struct agent *a, struct agent_errand *e, int exit_code, int exit_signal, const char *detail)
{
	Mu__ErrandDone *r = &e->report;
	mu__errand_done__init(r);
	r->has_job = r->has_attempt = r->has_restarts = r->has_errand = r->has_exit_code =
	    r->has_exit_signal = 1;
	r->job = e->order->job->job;
	r->attempt = e->order->job->attempt;
	r->restarts = e->order->job->restarts;
	r->errand = e->order->errand;
	r->node = a->node;
	r->exit_code = exit_code;
	r->exit_signal = exit_signal;
	r->detail = detail ? mu_arena_strdup(&e->arena, detail) : NULL;
	e->running = false;
	e->done = true;
}

void agent_errand_ended(struct agent *a, struct agent_errand *e, int exit_code, int exit_signal,
			const char *detail)
{
	ended(a, e, exit_code, exit_signal, detail);
}

static void begin(struct agent *a, struct agent_errand *e)
{
	struct mu_err err = {0};
	Mu__AttemptOrder *job = e->order->mail_job && e->order->mail_job->spec ? e->order->mail_job : e->order->job;
	struct agent_attempt shown = {.order = job, .errand = e};
	bool prolog = e->order->errand == MU__ERRAND__ERRAND_PROLOG;
	int code;
	job->het = e->order->het;
	job->n_het = e->order->n_het;
	if (prolog || e->order->errand == MU__ERRAND__ERRAND_EPILOG) {
		const char *program =
		    mu_conf_text(a->live, prolog ? MU_KEY_PrologSlurmctld : MU_KEY_EpilogSlurmctld);
		diag_info("job %u: %s", e->order->job->job, program);
		code = agent_prog_start(a, prolog ? AGENT_PROLOG_CTLD : AGENT_EPILOG_CTLD, &shown, program, &e->running, &err);
	} else {
		code = agent_mail_errand(a, &shown, e->order, &e->arena, &e->running, &err);
	}
	if (code)
		diag_error("job %u: %s", e->order->job->job, err.text);
	if (!e->running)
		ended(a, e, code ? 1 : 0, 0, code ? err.text : NULL);
}

/* Errands of older jobs can push E out of a full set, to which it then returns. */
static bool may_be_left_out(const Mu__OrderSet *set, const struct agent_errand *e)
{
	if (set->n_errand < MU_ERRANDS_PER_SET)
		return false;
	const Mu__AttemptOrder *last = set->errand[set->n_errand - 1]->job;
	return last && e->order->job->job >= last->job;
}

/* What is over and no longer ordered is forgotten. What runs goes on to its end in any case. */
static void prune(struct agent *a, const Mu__OrderSet *set)
{
	for (struct agent_errand **at = &a->errand, *e; (e = *at);) {
		if (e->ordered || e->running || may_be_left_out(set, e)) {
			at = &e->next;
			continue;
		}
		*at = e->next;
		program_store_remove_of_node(a, e->name);
		mu_arena_free(&e->arena);
		free(e);
	}
}

void agent_errands_apply(struct agent *a, const Mu__OrderSet *set)
{
	for (struct agent_errand *e = a->errand; e; e = e->next)
		e->ordered = false;
	for (size_t i = 0; i < set->n_errand; i++) {
		const Mu__ErrandOrder *o = set->errand[i];
		struct agent_errand *e = a->errand;
		if (!o->job || !o->job->spec)
			continue;
		while (e && !is_same(e->order, o))
			e = e->next;
		if (!e)
			e = add(a, o);
		e->ordered = true;
		if (!e->running && !e->done)
			begin(a, e);
	}
	prune(a, set);
}

/* ---- reports ---- */

/* A job that begins on all its nodes at once waits for the word of all but the first. The first may owe a receipt. */
static bool is_ready(const struct agent_attempt *t)
{
	if (t->ready_delivery == AGENT_CONFIRMED)
		return false;
	if (t->order->batch_host)
		return t->order->asks_receipt && !run_is_ending(t->record);
	return run_is_running(t->record) && t->order->spec->wait_all_nodes;
}

void agent_errands_report(struct agent *a, Mu__ReportAsk *report, struct mu_arena *arena)
{
	size_t cap = 0;
	for (const struct agent_errand *e = a->errand; e; e = e->next)
		cap += e->done && !e->told;
	for (const struct agent_attempt *t = a->attempt; t; t = t->next)
		cap += is_ready(t);
	report->errand = mu_arena_alloc(arena, (cap + 1) * sizeof *report->errand);
	size_t left = AGENT_REPORT_BATCH - report->n_ended - report->n_steps;
	for (struct agent_errand *e = a->errand; e && report->n_errand < left; e = e->next)
		if (e->done && !e->told && e->ordered) {
			report->errand[report->n_errand++] = &e->report;
			e->sent = true;
		}
	for (struct agent_attempt *t = a->attempt; t && report->n_errand < left; t = t->next) {
		if (!is_ready(t))
			continue;
		Mu__ErrandDone *r = mu_arena_alloc(arena, sizeof *r);
		mu__errand_done__init(r);
		r->has_job = r->has_attempt = r->has_errand = 1;
		r->job = t->order->job;
		r->attempt = t->order->attempt;
		r->errand = t->order->batch_host ? MU__ERRAND__ERRAND_RECEIPT : MU__ERRAND__ERRAND_READY;
		r->node = a->node;
		report->errand[report->n_errand++] = r;
		t->ready_delivery = AGENT_SENT;
	}
}

void agent_errands_report_again(struct agent *a)
{
	for (struct agent_errand *e = a->errand; e; e = e->next)
		e->ordered = e->sent = e->told = false;
}

void agent_errands_told(struct agent *a, bool done)
{
	for (struct agent_errand *e = a->errand; e; e = e->next) {
		e->told = e->told || (e->sent && done);
		e->sent = false;
	}
	for (struct agent_attempt *t = a->attempt; t; t = t->next) {
		if (t->ready_delivery == AGENT_SENT)
			t->ready_delivery = done ? AGENT_CONFIRMED : AGENT_UNSENT;
	}
}

/* ---- what the programs are told beside the job's own variables ---- */

void agent_errand_env(const struct agent_errand *e, struct program_env *env)
{
	const Mu__ErrandOrder *o = e->order;
	struct agent_codes codes = {o->exit_code, o->exit_signal, o->derived_code};
	program_env_text(env, "SLURM_JOB_STATE", mu_job_state_long(o->state));
	program_env_end(env, o->job, program_exit_codes(codes, o->state));
}
