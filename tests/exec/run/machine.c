/* tests/exec/run/machine.c: takes a run through every event in every phase, with a crash after every action.
 *
 * A model of a node stands in for the agent. What outlives an agent is in struct node: the stored record, the
 * processes and the programs' statuses. The expected results follow from the event and the phase alone. */
#include <criterion/criterion.h>
#include <signal.h>
#include <stdio.h>

#include "exec/run/machine.h"
#include "exec/run/order.h"
#include "exec/run/released_record.h"
#include "proto/schema/pb.h"
#include "proto/value/states.h"

#define USEC INT64_C(1000000)
#define CHECK(n, condition) ((condition) ? (void)0 : fail((n), #condition))

enum { START_SEC = 1000, WORK_SEC = 3, SCRIPT_SEC = 20, KILL_SEC = 5, SECONDS_MAX = 200, CRASH_OFTEN = -1 };

enum event {
	NO_EVENT,
	CANCEL,
	REQUEUE,
	PREEMPT,
	PEER_LOST,
	UNORDERED,
	LIMIT_LOWERED,
	LIMIT_RAISED, /* from one that the script would exceed */
	SUSPEND,      /* for longer than the limit */
	SIGNAL,
	PROLOG_FAILS,
	LAUNCH_FAILS,
	EPILOG_FAILS,
	CHECK_FAILS,
	SCRIPT_LOST,
	REBOOT,
	EVENTS
};

struct trial {
	enum event event;
	Mu__RunPhase phase;   /* in which the event happens */
	bool ignores_sigterm; /* otherwise the script exits with 0 when it gets one */
	int crash_at;	      /* after this many stores and actions; 0: never */
};

struct node {
	struct trial trial;
	struct mu_arena arena;
	int64_t now_usec;
	int effects;
	bool has_happened, has_rebooted;
	/* The controllers. */
	Mu__JobSpec spec;
	Mu__AttemptOrder order;
	bool sends_order;
	int64_t resume_usec;
	/* What outlives the agent. */
	struct mu_buf stored;
	int64_t work_end_usec[RUN_PHASE(ENDED)]; /* 0: it was never begun */
	enum run_script script;
	Mu__StepEnd script_end;
	int64_t script_end_usec;
	int launches, signals;
	Mu__RunPhase last_phase;
	/* The agent. */
	Mu__AttemptRecord *record;
	struct run_facts facts;
	bool is_stored;
};

static void fail(const struct node *n, const char *what)
{
	const struct trial *t = &n->trial;

	cr_assert_fail("%s: event %d in phase %d, ignores SIGTERM %d, crash at %d; phase %d, cause %u", what,
		       t->event, t->phase, t->ignores_sigterm, t->crash_at, n->record->phase,
		       n->record->end_cause);
}

static bool struck(const struct node *n, enum event event)
{
	return n->has_happened && n->trial.event == event;
}

static Mu__AttemptRecord *read_record(struct node *n)
{
	return (Mu__AttemptRecord *)mu_pb_unpack(&mu__attempt_record__descriptor, n->stored.data,
						 n->stored.len, &n->arena);
}

static void store(struct node *n)
{
	CHECK(n, n->record->phase >= n->last_phase);
	n->last_phase = n->record->phase;
	mu_buf_reset(&n->stored);
	mu_pb_pack(&n->record->base, &n->stored);
	n->is_stored = true;
}

static void restart_agent(struct node *n)
{
	n->record = read_record(n);
	run_record_upgrade(n->record, n->script != RUN_SCRIPT_ABSENT, n->launches > 0);
	CHECK(n, n->record->phase == n->last_phase);
	n->facts = (struct run_facts){.order_is_new = true};
	n->is_stored = true;
}

static void count_effect(struct node *n)
{
	if (++n->effects == n->trial.crash_at)
		restart_agent(n);
}

static void end_script(struct node *n, uint32_t cause, int code, int signal_number)
{
	if (n->script != RUN_SCRIPT_RUNNING)
		return;
	n->script = RUN_SCRIPT_ENDED;
	n->script_end = (Mu__StepEnd){.cause = cause, .exit_code = code, .exit_signal = signal_number};
	n->script_end_usec = n->now_usec;
}

static void order_end(struct node *n, uint32_t cause)
{
	n->order.phase = MU__PHASE__PHASE_END;
	n->order.has_end_cause = n->sends_order = true;
	n->order.end_cause = cause;
}

static void happen(struct node *n)
{
	static const uint32_t ordered[EVENTS] = {[CANCEL] = END_CANCEL,
						 [REQUEUE] = END_REQUEUE,
						 [PREEMPT] = END_PREEMPT,
						 [PEER_LOST] = END_NODE_FAIL};
	enum event event = n->trial.event;

	n->has_happened = n->sends_order = true;
	if (ordered[event])
		order_end(n, ordered[event]);
	if (event == LIMIT_LOWERED)
		n->order.time_limit_sec = SCRIPT_SEC / 2;
	if (event == LIMIT_RAISED)
		n->order.time_limit_sec = SECONDS_MAX;
	if (event == SUSPEND) {
		n->order.has_suspended = n->order.suspended = true;
		n->resume_usec = n->now_usec + 2 * n->order.time_limit_sec * USEC;
	}
	if (event == SIGNAL) {
		n->order.has_signal_seq = n->order.has_signal_number = true;
		n->order.signal_seq = 1;
		n->order.signal_number = SIGUSR1;
	}
	if (event == SCRIPT_LOST && n->script == RUN_SCRIPT_RUNNING)
		n->script = RUN_SCRIPT_ABSENT;
	if (event == REBOOT) {
		n->has_rebooted = true;
		end_script(n, END_NONE, 0, SIGTERM);
		restart_agent(n);
	}
}

static void observe(struct node *n)
{
	if (!n->has_happened && n->is_stored && n->record->phase == n->trial.phase)
		happen(n);
	if (n->sends_order && run_order_update(n->record->order, &n->order, &n->arena)) {
		n->facts.order_is_new = true;
		store(n);
	}
	n->sends_order = false;
	if (struck(n, UNORDERED))
		n->facts.request = (struct run_cause){.is_set = true, .cause = END_NO_SUCH_ATTEMPT};
	n->facts.has_prolog = n->facts.has_epilog = n->facts.has_health_check = true;
	n->facts.has_rebooted = n->has_rebooted;
	n->facts.script = n->script;
	n->facts.script_end = &n->script_end;
	n->facts.has_live_steps = n->script == RUN_SCRIPT_RUNNING;
}

/* Begins or continues work that takes time, and returns whether it has succeeded. */
static bool work(struct node *n, Mu__RunPhase phase, bool fails)
{
	CHECK(n, n->last_phase == phase && n->script != RUN_SCRIPT_RUNNING);
	if (phase > RUN_PHASE(PROLOG) && !n->has_rebooted)
		CHECK(n, n->now_usec >= n->work_end_usec[RUN_PHASE(PROLOG)]);
	if (phase > RUN_PHASE(EPILOG))
		CHECK(n, n->now_usec >= n->work_end_usec[RUN_PHASE(EPILOG)]);
	if (!n->work_end_usec[phase])
		n->work_end_usec[phase] = n->now_usec + WORK_SEC * USEC;
	n->facts.work = (struct run_work){RUN_WORK_BUSY, n->work_end_usec[phase]};
	if (n->now_usec >= n->work_end_usec[phase])
		n->facts.work.state = fails ? RUN_WORK_FAILED : RUN_WORK_DONE;
	return n->facts.work.state == RUN_WORK_DONE;
}

static void launch(struct node *n)
{
	CHECK(n, n->work_end_usec[RUN_PHASE(PROLOG)] && n->order.phase == MU__PHASE__PHASE_RUN &&
		     !n->has_rebooted);
	if (!work(n, RUN_PHASE(WAITING), false))
		return;
	if (struck(n, LAUNCH_FAILS)) {
		n->facts.request = (struct run_cause){.is_set = true, .cause = END_LAUNCH_FAILED};
		return;
	}
	n->launches++;
	n->script = RUN_SCRIPT_RUNNING;
	n->script_end_usec = n->now_usec + SCRIPT_SEC * USEC;
}

static void stop(struct node *n, bool by_sigkill)
{
	const Mu__AttemptRecord *stored = read_record(n);

	CHECK(n, stored->ending && stored->end_cause == n->record->end_cause);
	if (stored->end_cause == END_TIME_LIMIT)
		CHECK(n, n->order.phase == MU__PHASE__PHASE_END);
	n->facts.kill_usec = n->now_usec + KILL_SEC * USEC;
	if (by_sigkill)
		end_script(n, END_NONE, 0, SIGKILL);
	else if (n->trial.ignores_sigterm && n->script == RUN_SCRIPT_RUNNING)
		n->script_end_usec = RUN_NEVER / 2;
	else
		end_script(n, END_NONE, 0, 0);
}

static void act(struct node *n, enum run_action action)
{
	switch (action) {
	case RUN_DO_PROLOG:
		work(n, RUN_PHASE(PROLOG), struck(n, PROLOG_FAILS));
		break;
	case RUN_DO_LAUNCH:
		launch(n);
		break;
	case RUN_DO_ADOPT:
		n->facts.work.state = RUN_WORK_DONE;
		break;
	case RUN_DO_CLEAN:
		work(n, RUN_PHASE(CLEANING), false);
		break;
	case RUN_DO_EPILOG:
		work(n, RUN_PHASE(EPILOG), struck(n, EPILOG_FAILS));
		break;
	case RUN_DO_CHECK:
		work(n, RUN_PHASE(CHECKING), struck(n, CHECK_FAILS));
		break;
	case RUN_DO_REMOVE:
		if (work(n, RUN_PHASE(REMOVING), false)) {
			Mu__AttemptEnded report = MU__ATTEMPT_ENDED__INIT;

			report.has_released = report.released = true;
			n->record->ended = mu_arena_dup(&n->arena, &report, sizeof report);
		}
		break;
	case RUN_DO_FOLLOW:
		n->facts.order_is_new = false;
		break;
	case RUN_DO_SIGNAL:
		n->signals += n->script == RUN_SCRIPT_RUNNING;
		n->record->signal_seq = n->record->order->signal_seq;
		store(n);
		break;
	case RUN_DO_WARN:
		CHECK(n, !n->record->warned && n->script == RUN_SCRIPT_RUNNING);
		n->record->has_warned = n->record->warned = true;
		store(n);
		break;
	case RUN_DO_REPORT_LIMIT:
		CHECK(n, n->now_usec >= (START_SEC + n->order.time_limit_sec) * USEC);
		n->facts.limit_report_usec = n->now_usec;
		order_end(n, END_TIME_LIMIT);
		break;
	default:
		stop(n, action == RUN_DO_KILL);
	}
}

/* The loop that machine.h describes. */
static void advance(struct node *n)
{
	for (int i = 0; i < 100; i++) {
		struct run_plan plan;

		observe(n);
		run_next(n->record, &n->facts, n->now_usec, &plan);
		if (plan.has_changed) {
			if (plan.record.phase != n->record->phase)
				n->facts.work = (struct run_work){0};
			*n->record = plan.record;
			n->is_stored = false;
			continue;
		}
		if (n->is_stored && plan.action == RUN_DO_NOTHING) {
			CHECK(n, plan.wake_usec > n->now_usec);
			return;
		}
		if (n->is_stored)
			act(n, plan.action);
		else
			store(n);
		count_effect(n);
	}
	fail(n, "the run does not come to rest");
}

static void pass_second(struct node *n)
{
	n->now_usec += USEC;
	if (n->order.suspended) {
		n->order.has_suspended_usec = n->sends_order = true;
		n->order.suspended_usec += USEC;
		n->order.suspended = n->now_usec < n->resume_usec;
		n->script_end_usec += USEC;
	}
	if (n->now_usec >= n->script_end_usec)
		end_script(n, END_NONE, 0, 0);
	if (n->trial.crash_at == CRASH_OFTEN && n->now_usec / USEC % (KILL_SEC + 2) == 0)
		restart_agent(n);
}

static void begin(struct node *n, struct trial trial)
{
	*n = (struct node){.trial = trial, .now_usec = START_SEC * USEC};
	mu__job_spec__init(&n->spec);
	n->spec.has_batch = n->spec.batch = n->spec.has_signal_number = n->spec.has_signal_before_sec = true;
	n->spec.signal_number = SIGUSR2;
	n->spec.signal_before_sec = SCRIPT_SEC;
	mu__attempt_order__init(&n->order);
	n->order.spec = &n->spec;
	n->order.has_phase = n->order.has_time_limit_sec = n->order.has_batch_host = n->order.batch_host =
	    true;
	n->order.has_check_health = n->order.check_health = true;
	n->order.time_limit_sec = trial.event == LIMIT_RAISED ? SCRIPT_SEC : 2 * SCRIPT_SEC;
	n->record = mu_arena_alloc(&n->arena, sizeof *n->record);
	mu__attempt_record__init(n->record);
	n->record->order = run_order_copy(&n->order, &n->arena);
	run_accept(n->record, 0, n->now_usec);
	store(n);
}

/* The cause that an event gives a run, and the last phase in which it does. */
static const struct {
	uint32_t cause;
	Mu__RunPhase until;
	const char *drain;
} effects[EVENTS] = {
    [CANCEL] = {END_CANCEL, RUN_PHASE(RUNNING), NULL},
    [REQUEUE] = {END_REQUEUE, RUN_PHASE(RUNNING), NULL},
    [PREEMPT] = {END_PREEMPT, RUN_PHASE(RUNNING), NULL},
    [PEER_LOST] = {END_NODE_FAIL, RUN_PHASE(RUNNING), NULL},
    [UNORDERED] = {END_NO_SUCH_ATTEMPT, RUN_PHASE(RUNNING), NULL},
    [LIMIT_LOWERED] = {END_TIME_LIMIT, RUN_PHASE(RUNNING), NULL},
    [LIMIT_RAISED] = {END_NONE, RUN_PHASE(RUNNING), NULL},
    [SIGNAL] = {END_NONE, RUN_PHASE(RUNNING), NULL},
    [PROLOG_FAILS] = {END_LAUNCH_FAILED, RUN_PHASE(PROLOG), "Prolog error"},
    [LAUNCH_FAILS] = {END_LAUNCH_FAILED, RUN_PHASE(WAITING), NULL},
    [EPILOG_FAILS] = {END_NONE, RUN_PHASE(EPILOG), "Epilog error"},
    [CHECK_FAILS] = {END_NONE, RUN_PHASE(CHECKING), "HealthCheckProgram error"},
    [REBOOT] = {END_NODE_FAIL, RUN_PHASE(RUNNING), NULL},
};

static uint32_t expected_cause(const struct trial *trial)
{
	if (trial->event == SCRIPT_LOST && trial->phase == RUN_PHASE(RUNNING))
		return END_NODE_FAIL;
	if (trial->phase <= effects[trial->event].until)
		return effects[trial->event].cause;
	return trial->event == LIMIT_RAISED ? END_TIME_LIMIT : END_NONE;
}

static void judge(struct node *n)
{
	const struct trial *trial = &n->trial;
	const Mu__AttemptRecord *record = read_record(n);
	bool is_in_time = trial->phase <= effects[trial->event].until;
	const char *drain = is_in_time ? effects[trial->event].drain : NULL;
	uint32_t cause = expected_cause(trial);
	bool has_run = cause == END_NONE || cause == END_TIME_LIMIT || trial->phase >= RUN_PHASE(RUNNING);

	CHECK(n, n->has_happened && run_has_ended(record) && n->script != RUN_SCRIPT_RUNNING);
	CHECK(n, record->end_cause == cause);
	CHECK(n, n->launches == has_run);
	CHECK(n, n->signals == (trial->event == SIGNAL && is_in_time));
	CHECK(n, drain ? record->drain && strcmp(record->drain, drain) == 0 : !record->drain);
	CHECK(n, (n->work_end_usec[RUN_PHASE(EPILOG)] != 0) == (cause != END_NO_SUCH_ATTEMPT));
	if (trial->event == NO_EVENT)
		CHECK(n, record->warned);
}

/* Returns the number of stores and actions. */
static int run_trial(struct trial trial)
{
	struct node n;

	begin(&n, trial);
	for (int second = 0; second < SECONDS_MAX && !run_has_ended(n.record); second++) {
		advance(&n);
		pass_second(&n);
	}
	judge(&n);
	mu_buf_free(&n.stored);
	mu_arena_free(&n.arena);
	return n.effects;
}

static int run_with_every_crash(struct trial trial)
{
	int count = run_trial(trial);

	for (trial.crash_at = CRASH_OFTEN; trial.crash_at <= count; trial.crash_at++)
		(void)run_trial(trial);
	return count + 2;
}

Test(machine, every_event_in_every_phase)
{
	int trials = 0;

	for (enum event event = NO_EVENT; event < EVENTS; event++)
		for (Mu__RunPhase phase = RUN_PHASE(ACCEPTED); phase <= RUN_PHASE(ENDED); phase++) {
			trials += run_with_every_crash((struct trial){event, phase, false, 0});
			trials += run_with_every_crash((struct trial){event, phase, true, 0});
		}
	printf("%d trials\n", trials);
}

Test(machine, a_late_order_has_the_same_deadline)
{
	static const struct {
		int64_t age_sec, left_sec;
	} rows[] = {{0, 40}, {12, 28}, {50, 10}, {-5, 40}, {7200, 10}};
	struct node n;

	begin(&n, (struct trial){0});
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		run_accept(n.record, rows[i].age_sec * USEC, n.now_usec);
		cr_expect_eq(run_deadline_usec(n.record) - n.now_usec, rows[i].left_sec * USEC, "row %zu", i);
	}
	mu_buf_free(&n.stored);
	mu_arena_free(&n.arena);
}

/* The flags are those that an agent of 0.5.0 writes. A phase beside them is left from before going back. */
Test(machine, released_records_get_their_phase)
{
	static const struct {
		Mu__AttemptRecord record;
		Mu__RunPhase phase;
		uint32_t cause;
	} rows[] = {
	    {{.prologed = false}, RUN_PHASE(ACCEPTED), END_NONE},
	    {{.prologed = true}, RUN_PHASE(WAITING), END_NONE},
	    {{.prologed = true, .drain = "Prolog error"}, RUN_PHASE(STOPPING), END_LAUNCH_FAILED},
	    {{.launched = true}, RUN_PHASE(RUNNING), END_NONE},
	    {{.launched = true, .ending = true, .end_cause = END_CANCEL}, RUN_PHASE(STOPPING), END_CANCEL},
	    {{.ending = true, .epiloged = true}, RUN_PHASE(CHECKING), END_NONE},
	    {{.has_phase = true, .phase = RUN_PHASE(PROLOG), .prologed = true, .launched = true},
	     RUN_PHASE(RUNNING),
	     END_NONE},
	    {{.has_phase = true, .phase = RUN_PHASE(EPILOG), .ending = true, .epiloged = true},
	     RUN_PHASE(CHECKING),
	     END_NONE},
	    {{.has_phase = true, .phase = 99, .launched = true}, RUN_PHASE(RUNNING), END_NONE},
	};
	Mu__JobSpec spec = {.batch = true};
	Mu__AttemptOrder order = {.spec = &spec, .batch_host = true};

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		Mu__AttemptRecord record = rows[i].record;

		record.order = &order;
		run_record_upgrade(&record, false, false);
		cr_expect(record.phase == rows[i].phase && record.end_cause == rows[i].cause, "row %zu", i);
		/* The next agent reads what this one has stored. */
		run_record_upgrade(&record, false, false);
		cr_expect(record.phase == rows[i].phase && record.end_cause == rows[i].cause, "row %zu", i);
	}
}
