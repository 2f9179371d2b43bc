/* tests/runs/node.c: an agent. The real state machine decides; this file does its actions on the model of processes.c,
 * and carries orders and reports over a bad network. A crash loses all but the stored record. */
#include <signal.h>
#include <string.h>
#include <sys/param.h>

#include "exec/run/order.h"
#include "exec/run/released_record.h"
#include "proto/schema/pb.h"
#include "proto/value/step_state.h"
#include "tests/runs/world.h"

enum { NETWORK_SEC = 4, RESTART_SEC = 8, DECISIONS_MAX = 64, CRASH_ONE_IN = 25, LOSS_ONE_IN = 12 };

static bool is_connected(const struct node *node)
{
	return !node->is_cut_off && !node->agent_is_down;
}

static bool is_first(const struct part *part)
{
	return part == part->run->part;
}

static struct part *part_on(struct run *run, const struct node *node)
{
	struct part *part = run->part;

	while (part->node != node)
		part++;
	return part;
}

static bool message_is_lost(struct world *w)
{
	if (!w->current || !w->current->losses_left || draw(w, LOSS_ONE_IN))
		return false;
	w->current->losses_left--;
	w->totals->lost++;
	return true;
}

/* ---- reports ---- */

struct message {
	struct node *node;
	Mu__Event *event;
};

static void transmit(struct world *w, void *arg)
{
	struct message *message = arg;
	bool is_lost = !is_connected(message->node) || message_is_lost(w);

	if (!is_lost)
		after(w, draw_delay(w, NETWORK_SEC), controller_receive, message->event);
	if (!is_lost && !draw(w, LOSS_ONE_IN)) {
		w->totals->repeated++;
		after(w, draw_delay(w, 10 * NETWORK_SEC), controller_receive, message->event);
	}
	/* The state machine itself repeats the report of a time limit. */
	if (is_lost && is_connected(message->node) &&
	    message->event->kind_case != MU__EVENT__KIND_TIME_LIMIT_REACHED)
		after(w, SEC, transmit, message);
}

static void send_event(struct world *w, struct node *node, Mu__Event *event)
{
	struct message message = {node, event};

	transmit(w, mu_arena_dup(&w->arena, &message, sizeof message));
}

static Mu__StepRow *step_row(struct world *w, uint32_t number, uint32_t state)
{
	Mu__StepRow *row = NEW(w, Mu__StepRow, mu__step_row__init);

	SET(row, step, number);
	SET(row, state, state);
	return row;
}

static bool has_script(const struct part *part)
{
	return is_first(part) && part->run->kind != INTERACTIVE;
}

/* The states are what the step daemons knew. It is left to the controllers to correct them. */
static void describe_script(struct world *w, const struct part *part, Mu__AttemptEnded *report)
{
	const struct run *run = part->run;
	const Mu__StepEnd *end = &run->script_end;
	Mu__StepRow *rows[] = {step_row(w, MU_STEP_BATCH, mu_step_end_state(end->cause, end->exit_code)),
			       step_row(w, 0, mu_step_end_state(run->step_cause, run->step_failed))};

	SET(report, exit_code, end->exit_code);
	SET(report, exit_signal, end->exit_signal);
	SET(report, launch_usec,
	    end->start_usec - part->record.begin_mono_usec + run_order_age_usec(&part->record));
	SET(report, span_usec, end->end_usec - end->start_usec);
	SET(rows[0], exit_code, end->exit_code);
	SET(rows[0], end_usec, end->end_usec);
	SET(rows[1], exit_code, run->step_failed);
	rows[1]->node_list = part->record.order->node_list;
	report->step = mu_arena_dup(&w->arena, rows, sizeof rows);
	report->n_step = run->step == DEAD ? 2 : 1;
}

static Mu__Event *describe_end(struct world *w, const struct part *part)
{
	Mu__Event *event = controller_event(w, MU__EVENT__KIND_ATTEMPT_ENDED, part->node);
	Mu__AttemptEnded *report = event->attempt_ended;

	SET(report, job, part->job);
	SET(report, attempt, part->run->attempt);
	SET(report, batch, part->record.order->batch_host);
	SET(report, cause, part->record.end_cause);
	SET(report, failure, part->record.failure);
	SET(report, released, run_has_ended(&part->record));
	report->node = part->node->name;
	report->drain = part->record.drain;
	if (has_script(part) && part->run->script == DEAD)
		describe_script(w, part, report);
	else if (is_first(part))
		SET(report, exit_code, run_exit_status(&part->record, &part->facts).code);
	return event;
}

static void report_end(struct world *w, struct part *part)
{
	send_event(w, part->node, describe_end(w, part));
}

static Mu__Event *describe_start(struct world *w, struct part *part, uint32_t step)
{
	Mu__Event *event = controller_event(w, MU__EVENT__KIND_STEPS_REPORTED, part->node);
	Mu__StepRow *rows[] = {step_row(w, step, JOB_RUNNING)};

	rows[0]->node_list = part->node->name;
	SET(event->steps_reported, job, part->job);
	SET(event->steps_reported, attempt, part->run->attempt);
	event->steps_reported->step = mu_arena_dup(&w->arena, rows, sizeof rows);
	event->steps_reported->n_step = 1;
	return event;
}

void node_report_component_step(struct world *w, struct part *part)
{
	controller_receive(w, describe_start(w, part, 0));
}

static void report_limit(struct world *w, struct part *part)
{
	const Mu__AttemptOrder *order = part->record.order;
	Mu__Event *event = controller_event(w, MU__EVENT__KIND_TIME_LIMIT_REACHED, part->node);
	Mu__TimeLimitReached *report = event->time_limit_reached;

	SET(report, job, order->job);
	SET(report, attempt, order->attempt);
	SET(report, time_limit_sec, order->time_limit_sec);
	SET(report, over_time_sec, order->over_time_sec);
	SET(report, suspended_usec, order->suspended_usec);
	report->node = part->node->name;
	part->facts.limit_report_usec = w->now_usec;
	send_event(w, part->node, event);
}

/* ---- actions ---- */

static void signal_all(struct world *w, struct part *part, int number)
{
	part->facts.kill_usec = w->now_usec + KILL_WAIT_SEC * SEC;
	if (processes_live(part)) {
		require(w,
			part->stored.ending &&
			    (controller_has_cause(w, part->run) || part->run->holder_is_dead),
			"%s signals job %u before the cause is stored", part->node->name, part->run->job);
		step_end_on(w, part, part->record.end_cause, number == SIGKILL);
	}
	if (is_first(part))
		script_signal(w, part->run, part->record.end_cause, number);
	srun_try(w, part->run);
}

static void launch(struct world *w, struct part *part)
{
	bool prolog_passed = !w->has_prolog || (part->prolog.life == DEAD && !part->prolog.fails);

	require(w, prolog_passed && !part->has_cleaned, "%s launches a job that its Prolog has not prepared",
		part->node->name);
	part->has_launched = true;
	if (has_script(part)) {
		script_start(w, part->run);
		send_event(w, part->node, describe_start(w, part, MU_STEP_BATCH));
	}
	srun_try(w, part->run);
}

/* A program's status is kept for its own phase. If it is asked for in a later one, the program would run again. */
static void do_work(struct world *w, struct part *part, enum run_action action)
{
	part->facts.work.state = RUN_WORK_DONE;
	if (action == RUN_DO_PROLOG) {
		require(w, !part->has_launched && !part->has_cleaned, "a Prolog runs twice");
		program_start(w, &part->prolog);
	} else if (action == RUN_DO_LAUNCH) {
		launch(w, part);
	} else if (action == RUN_DO_ADOPT && is_first(part) && !has_script(part)) {
		holder_connect(w, part->run);
	} else if (action == RUN_DO_CLEAN) {
		require(w, !processes_live(part) && part->prolog.life != ALIVE, "a live run is cleaned up");
		require(w, part->epilog.life == UNBORN, "an Epilog runs twice");
		part->has_cleaned = true;
	} else if (action == RUN_DO_EPILOG) {
		program_start(w, &part->epilog);
		report_end(w, part);
	} else if (action == RUN_DO_REMOVE) {
		part->record.ended = NEW(w, Mu__AttemptEnded, mu__attempt_ended__init);
		SET(part->record.ended, released, true);
	}
}

static void act(struct world *w, struct part *part, enum run_action action)
{
	trace(w, "%s, job %u: action %d in phase %d, cause %u", part->node->name, part->run->job, action,
	      part->record.phase, part->record.end_cause);
	switch (action) {
	case RUN_DO_FOLLOW:
		part->facts.order_is_new = false;
		break;
	case RUN_DO_SIGNAL:
		require(w, controller_has_cause(w, part->run), "a grace time begins before it is stored");
		step_begin_grace_on(w, part);
		part->record.signal_seq = part->record.order->signal_seq;
		break;
	case RUN_DO_REPORT_LIMIT:
		report_limit(w, part);
		break;
	case RUN_DO_STOP:
		signal_all(w, part, part->record.end_at_once ? SIGKILL : SIGTERM);
		break;
	case RUN_DO_KILL:
		signal_all(w, part, SIGKILL);
		break;
	default:
		do_work(w, part, action);
	}
}

/* ---- the loop of exec/run/machine.h ---- */

static void observe_program(const struct program *program, struct run_work *work)
{
	if (work->state == RUN_WORK_NOT_BEGUN)
		return;
	if (program->life == ALIVE)
		work->state = RUN_WORK_BUSY;
	else
		work->state = program->fails ? RUN_WORK_FAILED : RUN_WORK_DONE;
}

static void observe(const struct world *w, struct part *part)
{
	struct run_facts *facts = &part->facts;

	facts->has_prolog = w->has_prolog;
	facts->has_epilog = w->has_epilog;
	facts->has_rebooted = part->boot_id != part->node->boot_id;
	facts->has_live_steps = processes_live(part) || (is_first(part) && lead_lives(part->run));
	if (facts->has_live_steps)
		facts->live_step_usec = w->now_usec;
	if (part->record.phase == RUN_PHASE(PROLOG))
		observe_program(&part->prolog, &facts->work);
	if (part->record.phase == RUN_PHASE(EPILOG))
		observe_program(&part->epilog, &facts->work);
	if (!has_script(part) || part->run->script == UNBORN)
		return;
	facts->script = part->run->script == ALIVE ? RUN_SCRIPT_RUNNING : RUN_SCRIPT_ENDED;
	facts->script_end = &part->run->script_end;
}

static bool crashes(struct world *w, struct part *part)
{
	if (!part->run->crashes_left || draw(w, CRASH_ONE_IN))
		return false;
	trace(w, "%s: the agent crashes", part->node->name);
	part->run->crashes_left--;
	w->totals->crashes++;
	part->node->agent_is_down = true;
	after(w, draw_delay(w, RESTART_SEC), node_start_agent, part->node);
	return true;
}

static void wake(struct world *w, void *arg)
{
	struct part *part = arg;

	if (part->wake_usec == w->now_usec)
		node_advance(w, part);
}

static void rest(struct world *w, struct part *part, int64_t wake_usec)
{
	if (run_has_ended(&part->record))
		report_end(w, part);
	if (wake_usec != RUN_NEVER && wake_usec != part->wake_usec)
		after(w, wake_usec - w->now_usec, wake, part);
	part->wake_usec = wake_usec;
}

void node_advance(struct world *w, struct part *part)
{
	if (part->life != ALIVE || part->node->agent_is_down || run_has_ended(&part->record))
		return;
	for (unsigned i = 0; i < DECISIONS_MAX; i++) {
		int64_t lead_usec = is_first(part) ? lead_advance(w, part->run) : RUN_NEVER;
		struct run_plan plan;

		observe(w, part);
		run_next(&part->record, &part->facts, w->now_usec, &plan);
		if (plan.record.phase != part->record.phase)
			part->facts.work = (struct run_work){0};
		if (plan.has_changed) {
			part->record = plan.record;
			continue;
		}
		part->stored = part->record;
		if (plan.action == RUN_DO_NOTHING) {
			rest(w, part, MIN(plan.wake_usec, lead_usec));
			return;
		}
		if (crashes(w, part))
			return;
		act(w, part, plan.action);
		if (crashes(w, part))
			return;
	}
	require(w, false, "the state machine does not come to rest");
}

void node_report_without_agent(struct world *w, void *arg)
{
	struct part part = *((struct run *)arg)->part, *first = ((struct run *)arg)->part;
	struct run_plan plan;

	if (!part.node->agent_is_down || part.node->is_cut_off || part.stored.ending)
		return;
	observe(w, first);
	run_next(&first->stored, &first->facts, w->now_usec, &plan);
	first->record = plan.record;
	if (plan.record.end_cause == END_NONE)
		controller_receive(w, describe_end(w, first));
	*first = part;
}

/* ---- orders ---- */

static void accept_order(struct world *w, struct part *part, Mu__AttemptOrder *order)
{
	mu__attempt_record__init(&part->record);
	part->record.order = order;
	if (order->phase == MU__PHASE__PHASE_END) {
		SET(&part->record, ending, true);
		SET(&part->record, end_cause, END_NO_SUCH_ATTEMPT);
	}
	run_accept(&part->record, w->now_usec - order->start_usec, w->now_usec);
	part->stored = part->record;
	part->boot_id = part->node->boot_id;
	part->life = ALIVE;
	if (is_first(part) && !has_script(part))
		holder_expect(w, part->run);
}

/* ORDER is NULL if the node is to have nothing of the run. */
static void follow_order(struct world *w, struct part *part, Mu__AttemptOrder *order)
{
	require(w, !order || part->life != DEAD, "a run that is over is ordered again");
	if (order && part->life == UNBORN)
		accept_order(w, part, run_order_copy(order, &w->arena));
	else if (part->life != ALIVE)
		return;
	else if (run_has_ended(&part->record))
		part->life = !order && part->end_is_logged ? DEAD : ALIVE;
	else if (!order)
		part->facts.request =
		    (struct run_cause){.is_set = true, .cause = END_NO_SUCH_ATTEMPT, .at_once = true};
	else if (run_order_update(part->record.order, order, &w->arena))
		part->facts.order_is_new = true;
	node_advance(w, part);
}

static void receive_orders(struct world *w, void *arg)
{
	struct node *node = arg;
	Mu__OrderSet *set = node->orders_in_flight;

	node->is_polling = false;
	if (set && is_connected(node) && !message_is_lost(w)) {
		node->orders = set;
		node->orders_pos = set->pos;
		for (unsigned i = 0; i < w->run_count && !node->agent_is_down; i++) {
			struct run *run = w->run[i];
			bool is_ordered = set->n_attempt && set->attempt[0]->job == part_on(run, node)->job &&
					  set->attempt[0]->attempt == run->attempt;

			follow_order(w, part_on(run, node), is_ordered ? set->attempt[0] : NULL);
		}
	}
	node_poll(w, node);
}

static void fetch_orders(struct world *w, void *arg)
{
	struct node *node = arg;
	Mu__OrderSet *set = NULL;

	if (sch_orders(w->st, node->name, &w->arena, &set) || set->n_attempt > 1) {
		require(w, false, "%s has no orders, or two runs", node->name);
		return;
	}
	if (node->orders && memcmp(node->orders->digest.data, set->digest.data, set->digest.len) == 0) {
		node->orders_pos = set->pos;
		node->is_polling = false;
		return;
	}
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};

	mu_pb_pack(&set->base, &bytes);
	node->orders_in_flight =
	    (Mu__OrderSet *)mu_pb_unpack(&mu__order_set__descriptor, bytes.data, bytes.len, &w->arena);
	after(w, draw_delay(w, NETWORK_SEC), receive_orders, node);
}

void node_poll(struct world *w, struct node *node)
{
	bool is_behind = node->orders_pos < w->orders_pos || (!node->orders && w->orders_pos);

	if (node->is_polling || !is_behind || !is_connected(node))
		return;
	node->is_polling = true;
	after(w, draw_delay(w, NETWORK_SEC), fetch_orders, node);
}

void node_register(struct world *w, struct node *node)
{
	Mu__Event *event = controller_event(w, MU__EVENT__KIND_NODE_REGISTERED, node);
	Mu__NodeRegistered *registration = event->node_registered;

	registration->inventory = NEW(w, Mu__NodeRow, mu__node_row__init);
	registration->inventory->name = node->name;
	SET(registration->inventory, cpus, 1);
	SET(registration->inventory, boot_id, ((ProtobufCBinaryData){1, &node->boot_id}));
	SET(registration, seen_pos, sch_pos(w->st));
	registration->held = mu_arena_alloc(&w->arena, RUNS_MAX * sizeof(Mu__HeldAttempt *));
	for (unsigned i = 0; i < w->run_count; i++) {
		if (part_on(w->run[i], node)->life != ALIVE)
			continue;
		Mu__HeldAttempt *held = NEW(w, Mu__HeldAttempt, mu__held_attempt__init);

		SET(held, job, part_on(w->run[i], node)->job);
		SET(held, attempt, w->run[i]->attempt);
		registration->held[registration->n_held++] = held;
	}
	controller_request(w, event);
}

void node_start_agent(struct world *w, void *arg)
{
	struct node *node = arg;

	if (node->is_off || node->agent_is_stopped)
		return;
	node->agent_is_down = false;
	node->orders = node->orders_in_flight = NULL;
	for (unsigned i = 0; i < w->run_count; i++) {
		struct part *part = part_on(w->run[i], node);

		if (part->life != ALIVE)
			continue;
		part->record = part->stored;
		part->facts = (struct run_facts){0};
		if (is_first(part))
			lead_recover(w, part->run);
		if (is_first(part) && !has_script(part))
			holder_expect(w, part->run);
		run_record_upgrade(&part->record, is_first(part) && part->has_launched,
				   part->has_launched && !part->has_cleaned);
		if (run_has_ended(&part->record))
			report_end(w, part);
		node_advance(w, part);
	}
	if (is_connected(node))
		node_register(w, node);
}
