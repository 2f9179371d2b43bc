/* sched/job/errand.c: errands of jobs: when they are due, who does them, what follows. */
#include "sched/job/errand.h"
#include "proto/config/keys.h"
#include "proto/schema/order_bounds.h"
#include "sched/job/mail.h"
#include "sched/record/handlers.h"
#include "sched/job/evolve_attempt.h"
#include "sched/job/evolve_job.h"
#include "sched/fault/released_policy.h"
#include "sched/node/power.h"
#include "sched/state/array.h"
#include "sched/state/cluster.h"
#include "sched/state/digest.h"
#include "sched/state/errand_index.h"
#include "sched/state/het_lookup.h"
#include "sched/record/intern.h"
#include "sched/record/job_rare.h"
#include "sched/state/queue.h"
#include "sched/state/tally.h"
#include "sched/state/room.h"

#include <assert.h>
#define SITE (SCH_ERRAND(PROLOG) | SCH_ERRAND(EPILOG))

/* ---- who ---- */

/* The first job from FROM on for which NODE (NULL: nobody) is to do something. */
static struct sch_job *next_of(const struct sch_state *st, const char *node, uint32_t from)
{
	uint8_t key[SCH_KEY_MAX + 5];
	const uint8_t *at = NULL;
	size_t len = sch__errand_key_of(key, node, from), at_len = 0;
	struct sch_job *j = mu_map_seek(&st->errands, key, len, 0, &at, &at_len);
	return j && at_len == len && memcmp(at, key, len - 4) == 0 ? j : NULL;
}

static bool can_go(const struct sch_node *n)
{
	return n && n->row->base_state == NODE_IDLE && !(n->row->flags & (NODE_FLAG_NO_RESPOND | MU_NODE_OFF));
}

/* Jobs that have no node of their own are spread by their ids. */
static const char *runner(const struct sch_state *st, const struct sch_job *j)
{
	const struct sch_node *n = j->run ? sch__node(st, sch__text(j->run->batch_host)) : NULL;
	if (can_go(n))
		return n->row->name;
	for (uint32_t i = 0; i < SCH_ERRAND_TRIES && i < st->node_count; i++) {
		n = st->node[(j->id + i) % st->node_count];
		if (can_go(n))
			return n->row->name;
	}
	n = sch__first_awake(st);
	return n ? n->row->name : NULL;
}

/* J has ERRANDS from now on. Who does those that it has already goes on. */
static void set_errands(struct sch_ev *ev, struct sch_job *j, uint32_t errands)
{
	struct sch_state *st = ev->st;
	bool fresh = !(j->errands & PROGRAMS) && (errands & PROGRAMS);
	if (errands == j->errands)
		return;
	sch__errand_index(st, j, false);
	if (fresh)
		sch__job_set_errand_node(st, j, runner(st, j));
	if ((j->errands ^ errands) & PROGRAMS && (sch__power_saves(st) || st->cluster->power_review_usec))
		sch__power_review_soon(st); /* It may need a node to wake up, or has kept one from its reboot. */
	j->errands = errands;
	sch__errand_index(st, j, true);
	sch__touch(st, &j->rec);
}

/* ---- before a job begins ---- */

static uint32_t prolog_errand(const struct sch_state *st)
{
	return sch__conf(st)->prolog_slurmctld && !st->imagined ? SCH_ERRAND(PROLOG) : 0;
}

/* A script that must not run twice starts only after its node has confirmed the order. Until then it is known not to have run. */
static uint32_t receipt_errand(const struct sch_state *st, const struct sch_job *j)
{
	const struct sch_node *host = j->run->alloc[0].node;
	if (st->imagined || j->het_offset || !host || !host->row->confirms_runs)
		return 0;
	struct sch_end_facts facts = sch__end_facts(st, j);
	return facts.batch && !facts.allowed ? SCH_ERRAND(RECEIPT) : 0;
}

bool sch__errand_awaits_receipt(const struct sch_state *st, const struct sch_job *j)
{
	const struct sch_job *first = sch__het_part(st, j, 0);
	return first && first->errands & SCH_ERRAND(RECEIPT);
}

void sch__errand_received(struct sch_ev *ev, struct sch_job *j, uint32_t attempt, const char *node)
{
	if (sch__lives(j) && attempt == j->attempt && sch__same(sch__text(j->run->batch_host), node))
		set_errands(ev, j, j->errands & ~SCH_ERRAND(RECEIPT));
}

/* The components of a heterogeneous job wait together until the nodes of all have booted. */
static bool must_boot(const struct sch_state *st, const struct sch_job *j)
{
	for (uint32_t k = 0; k < sch__het_size(j); k++) {
		const struct sch_job *m = sch__het_part(st, j, k);
		if (m && sch__lives(m) && !sch__power_job_can_begin(st, m))
			return true;
	}
	return false;
}

void sch__errand_begin(struct sch_ev *ev, struct sch_job *j)
{
	uint32_t errands = j->errands & PROGRAMS;
	bool boots = must_boot(ev->st, j);
	if (j->wait_nodes && j->run->alloc_count > 1)
		errands |= SCH_ERRAND(READY);
	set_errands(ev, j, errands | (boots ? SCH_ERRAND(BOOT) : prolog_errand(ev->st) | receipt_errand(ev->st, j)));
	for (uint32_t k = 0; boots && k < j->het_offset; k++) { /* These were started just before it. */
		struct sch_job *m = sch__het_part(ev->st, j, k);
		sch__due_clear(ev->st, m);
		set_errands(ev, m, (m->errands & ~(SCH_ERRAND(PROLOG) | SCH_ERRAND(RECEIPT))) | SCH_ERRAND(BOOT));
		sch__due_set(ev->st, m);
	}
}

bool sch__errand_hides(const struct sch_state *st, const struct sch_job *j)
{
	bool hides = false;
	for (uint32_t k = 0; k < sch__het_size(j) && !hides; k++) {
		const struct sch_job *m = sch__het_part(st, j, k);
		hides = m && (m->errands & (SCH_ERRAND(PROLOG) | SCH_ERRAND(BOOT)));
	}
	return hides;
}

/* It begins now, and so does its time limit: until now no node knew of it. */
static void begins(struct sch_ev *ev, struct sch_job *j)
{
	struct sch_state *st = ev->st;
	if (!sch__lives(j))
		return;
	int64_t counted_until_usec = j->state == JOB_SUSPENDED ? j->run->suspend_usec : ev->now;

	sch__due_clear(st, j);
	sch__count_span(st, j, sch__run_since(j), counted_until_usec, -1);
	j->start_usec = ev->now;
	j->run->start_late_usec = j->run->start_moved_usec = 0;
	j->run->suspended_usec = 0;
	j->run->suspend_usec = j->run->suspend_usec ? ev->now : 0;
	sch__due_set(st, j);
	sch__touch(st, &j->rec);
	if (st->plans.count)
		sch__wake(st); /* Plans counted on an earlier end. */
}

void sch__errand_booted(struct sch_ev *ev, struct sch_job *j)
{
	if (must_boot(ev->st, j))
		return;
	for (uint32_t k = 0; k < sch__het_size(j); k++) {
		struct sch_job *m = sch__het_part(ev->st, j, k);
		if (!m || !sch__lives(m) || !(m->errands & SCH_ERRAND(BOOT)))
			continue;
		set_errands(ev, m, (m->errands & ~SCH_ERRAND(BOOT)) | prolog_errand(ev->st) | receipt_errand(ev->st, m));
		begins(ev, m);
	}
}

void sch__errand_boot_ended(struct sch_ev *ev, struct sch_job *j)
{
	set_errands(ev, j, j->errands & PROGRAMS);
	for (uint32_t i = 0; i < j->run->alloc_count; i++) {
		struct sch_alloc *a = &j->run->alloc[i];
		struct sch_node *n = a->node;
		if (a->released)
			continue;
		j->run->open -= !a->lost;
		sch__hold_end(ev->st, j, a);
		sch__node_completing(ev->st, n);
	}
	sch__job_over(ev, j);
	if (mu_job_state_ended(j->state))
		sch__errand_mail(ev, j, MU__ERRAND__ERRAND_MAIL_END);
	const struct sch_job *first = j->het_offset ? sch__het_part(ev->st, j, 0) : NULL;
	if (first && sch__lives(first)) /* It was cancelled alone, and the others go on. */
		sch__errand_booted(ev, j);
}

/* PrologSlurmctld does not want it to begin. A script goes back to the queue, others are cancelled. */
static void prolog_failed(struct sch_ev *ev, struct sch_job *j, const Mu__ErrandDone *e)
{
	struct sch_state *st = ev->st;
	sch__str_set(st, &j->run->end_detail, e->detail && *e->detail ? e->detail : "PrologSlurmctld failed");
	sch__reason(st, j, REASON_JobLaunchFailure, NULL);
	j->launch_failures += j->launch_failures < UINT8_MAX;
	if (sch__job_requeues(st, j) && sch__since(st, SCH_LEVEL_BLAME)) {
		sch__v4_note_cause(st, j, SCH_END_CONTROLLER_PROLOG);
		j->run->system_requeues++;
	}
	sch__job_ending(ev, j, SCH_END_CONTROLLER_PROLOG);
	sch__job_settle(ev, j);
}

/* E is NULL where there is no such program any more. */
static void prolog_ended(struct sch_ev *ev, struct sch_job *j, const Mu__ErrandDone *e)
{
	if (j->state == JOB_COMPLETING) { /* It was ended meanwhile. */
		sch__job_settle(ev, j);
	} else if (sch__lives(j) && e && (e->exit_code || e->exit_signal)) {
		prolog_failed(ev, j, e);
	} else if (!sch__errand_hides(ev->st, j)) {
		for (uint32_t k = 0; k < sch__het_size(j); k++) {
			struct sch_job *m = sch__het_part(ev->st, j, k);
			if (m)
				begins(ev, m);
		}
	}
}

/* One of the nodes that the first one waits for. To say it again harms nobody. */
static int node_ready(struct sch_ev *ev, struct sch_job *j, const Mu__ErrandDone *e)
{
	const struct sch_node *n = sch__node(ev->st, e->node);
	struct sch_alloc *a = n ? sch__alloc_on(j, e->attempt, n) : NULL;
	if (!a || e->attempt != j->attempt)
		return mu_fail(&ev->err, MU_EVOID, "Job %u attempt %u holds nothing on %s", j->id, e->attempt,
			       e->node);
	if (a->ready || !(j->errands & SCH_ERRAND(READY)))
		return 0;
	a->ready = true;
	j->run->ready++;
	sch__touch(ev->st, &j->rec);
	if (j->run->ready + 1 >= j->run->alloc_count) /* The first one waits, it does not report. */
		set_errands(ev, j, j->errands & ~SCH_ERRAND(READY));
	return 0;
}

/* ---- when it has ended ---- */

bool sch__errand_holds(struct sch_ev *ev, struct sch_job *j)
{
	uint32_t errands = j->errands & PROGRAMS;
	if (ev->st->imagined)
		errands &= ~SITE;
	else if (!(errands & SITE) && sch__conf(ev->st)->epilog_slurmctld)
		errands |= SCH_ERRAND(EPILOG);
	set_errands(ev, j, errands);
	return errands & SITE;
}

void sch__errands_add(struct sch_ev *ev, struct sch_job *j, uint32_t errands)
{
	set_errands(ev, j, j->errands | errands);
}

void sch__errand_mail(struct sch_ev *ev, struct sch_job *j, Mu__Errand errand)
{
	sch__errands_add(ev, j, sch__mail_unstarted(ev, j, errand));
}

/* ---- what nodes say ---- */

int sch__evolve_errand_done(struct sch_ev *ev)
{
	const Mu__ErrandDone *e = ev->event->errand_done;
	struct sch_job *j = sch__job(ev->st, e->job);
	ev->job = e->job;
	if (!j)
		return sch__refuse(&ev->err, MU_EJOBID);
	if (!e->node || !sch__same(ev->author->node, e->node))
		return sch__refuse(&ev->err, MU_EPERM);
	if (e->errand == MU__ERRAND__ERRAND_READY)
		return node_ready(ev, j, e);
	if (e->errand == MU__ERRAND__ERRAND_RECEIPT && j->errands & SCH_ERRAND(RECEIPT)) {
		sch__errand_received(ev, j, e->attempt, e->node);
		return 0;
	}
	uint32_t bit = e->errand < 32 ? 1u << e->errand : 0;
	if (!(j->errands & bit) || !sch__same(sch__text(sch__rare(j)->errand_node), e->node) ||
	    ((bit & SITE) && e->attempt != j->attempt))
		return mu_fail(&ev->err, MU_EVOID, "Job %u has no errand %u for %s", j->id, e->errand,
			       e->node);
	set_errands(ev, j, j->errands & ~bit);
	if (e->errand == MU__ERRAND__ERRAND_PROLOG)
		prolog_ended(ev, j, e);
	else if (e->errand == MU__ERRAND__ERRAND_EPILOG)
		sch__job_over(ev, j);
	/* A task that is requeued with a delay lets the next one start, and nothing else says so. */
	if (e->errand == MU__ERRAND__ERRAND_EPILOG && j->array && sch__since(ev->st, SCH_LEVEL_ARRAY_EPILOG))
		sch__wake(ev->st);
	return 0;
}

/* ---- nodes and programs come and go ---- */

static void move(struct sch_ev *ev, struct sch_job *j)
{
	struct sch_state *st = ev->st;
	/* The job is over, and what prepared it went with the node. */
	bool moot = (j->errands & SCH_ERRAND(PROLOG)) && !sch__lives(j);
	const char *to = runner(st, j);
	if (!to && !sch__rare(j)->errand_node && !moot)
		return;
	sch__errand_index(st, j, false);
	sch__job_set_errand_node(st, j, to);
	sch__errand_index(st, j, true);
	sch__touch(st, &j->rec);
	if (!moot)
		return;
	set_errands(ev, j, j->errands & ~SCH_ERRAND(PROLOG));
	prolog_ended(ev, j, NULL);
}

void sch__errands_move(struct sch_ev *ev, const char *node)
{
	struct sch_job *j = next_of(ev->st, node, 0);
	for (uint32_t i = 0; j && (node || i < SCH_ERRANDS_PLACED); i++) {
		uint32_t id = j->id;
		move(ev, j);
		j = next_of(ev->st, node, id + 1);
	}
}

void sch__errands_config(struct sch_ev *ev)
{
	struct sch_state *st = ev->st;
	const Mu__Config *c = sch__conf(st);
	size_t count = 0, len = 0;
	const uint8_t *at = NULL;
	struct sch_job **list = mu_arena_alloc(ev->arena, (st->errands.count + 1) * sizeof(list[0]));
	for (struct sch_job *j = mu_map_seek(&st->errands, NULL, 0, 0, &at, &len); j;
	     j = mu_map_seek(&st->errands, at, len, 1, &at, &len))
		list[count++] = j;
	for (size_t i = 0; i < count; i++) {
		struct sch_job *j = list[i];
		bool prolog = (j->errands & SCH_ERRAND(PROLOG)) && !c->prolog_slurmctld;
		bool epilog = (j->errands & SCH_ERRAND(EPILOG)) && !c->epilog_slurmctld;
		if (!sch__node(st, sch__text(sch__rare(j)->errand_node)))
			move(ev, j);
		if (prolog && (j->errands & SCH_ERRAND(PROLOG))) {
			set_errands(ev, j, j->errands & ~SCH_ERRAND(PROLOG));
			prolog_ended(ev, j, NULL);
		} else if (epilog) {
			set_errands(ev, j, j->errands & ~SCH_ERRAND(EPILOG));
			sch__job_over(ev, j);
		}
	}
}

/* ---- orders ---- */

void sch__errand_orders(const struct sch_state *st, const struct sch_node *n, sch_errand_order make,
			struct mu_arena *arena, Mu__OrderSet *set)
{
	set->errand = mu_arena_alloc(arena, MU_ERRANDS_PER_SET * sizeof(set->errand[0]));
	for (const struct sch_job *j = next_of(st, n->row->name, 0); j;
	     j = next_of(st, n->row->name, j->id + 1)) {
		for (uint32_t e = 0; e < 32; e++) {
			if (!(j->errands & PROGRAMS & 1u << e))
				continue;
			if (set->n_errand == MU_ERRANDS_PER_SET)
				return;
			set->errand[set->n_errand++] = make(st, j, (Mu__Errand)e, arena);
		}
	}
}
