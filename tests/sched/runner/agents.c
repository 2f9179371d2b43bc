/* See agents.h. */
#include "tests/sched/runner/agents.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "proto/value/hostlist.h"
#include "proto/value/service.h"
#include "proto/value/states.h"
#include "tests/sched/runner/faults.h"
#include "tests/sched/runner/labels.h"
#include "tests/sched/runner/repair_words.h"
#include "tests/site/checks/check.h"

#define SECOND INT64_C(1000000)
#define NEVER INT64_MAX

enum {
	DEFAULT_RUN_SEC = 3600,
	ENTRIES_AT_ONCE_MAX = 100000,
	TICKS_IN_A_ROW_MAX = 300, /* one second apart, and with no other entry between them */
};

struct agent {
	const char *name;
	bool stale;	       /* its orders may have changed */
	int64_t next_end_usec; /* of a script that it runs */
	uint32_t boots;
	struct mu_buf held; /* struct held_run */
	/* Its present outage: it is silent, or with a failure it fails every launch. */
	int64_t outage_end_usec;
	bool reboots;
	bool fails;
};

struct held_run {
	uint32_t job, attempt;
};

struct agents {
	struct agent *agent; /* of the nodes n1, n2 and so on */
	uint32_t count;
	const char **names; /* room for the nodes of one job */
	int64_t heartbeat_usec;
	uint32_t ticks_in_a_row;
	struct faults faults;
	bool to_limits;
};

static struct agents *agents_of(struct story *s)
{
	if (s->agents)
		return s->agents;
	struct agents *all = s->agents = mu_arena_alloc(&s->arena, sizeof *all);

	all->count = s->nodes;
	all->agent = mu_arena_alloc(&s->arena, all->count * sizeof *all->agent);
	all->names = mu_arena_alloc(&s->arena, 2 * (size_t)all->count * sizeof *all->names);
	for (uint32_t i = 0; i < all->count; i++)
		all->agent[i] = (struct agent){.name = mu_arena_printf(&s->arena, "n%u", i + 1),
					       .stale = true,
					       .next_end_usec = NEVER,
					       .boots = 1};
	return all;
}

static struct agent *find_agent(const struct agents *all, const char *name)
{
	unsigned long number = name && name[0] == 'n' ? strtoul(name + 1, NULL, 10) : 0;

	return number >= 1 && number <= all->count ? &all->agent[number - 1] : NULL;
}

static void mark_stale(const struct agents *all, const char *name)
{
	struct agent *agent = find_agent(all, name);

	if (agent)
		agent->stale = true;
}

static void show_end(const struct story *s, const struct sch_job *job)
{
	if (s->shows_ends && job && job->run && mu_job_state_ended(job->state))
		printf("ended %u %s %s %s %lld %lld %lld\n", job->id, job->is_node_test ? "test" : "job",
		       job->state == JOB_COMPLETED ? "completed" : "other", sch__text(job->run->node_list),
		       (long long)((job->submit_usec - s->start_usec) / SECOND),
		       (long long)((job->start_usec - s->start_usec) / SECOND),
		       (long long)((job->end_usec - s->start_usec) / SECOND));
}

void agents_note_changes(struct story *s)
{
	struct agents *all = s->agents;

	for (size_t i = 0; all && i < s->h.changes.count; i++) {
		const struct sch_key *key = &s->h.changes.v[i].key;
		char name[SCH_KEY_MAX + 1];

		if (key->kind == SCH_ROW_NODE) {
			snprintf(name, sizeof name, "%.*s", key->len, key->bytes);
			mark_stale(all, name);
		} else if (key->kind == SCH_ROW_JOB) {
			uint32_t job = mu_get_be32(key->bytes);
			size_t count = sch_job_nodes(s->h.st, job, all->names, 2 * (size_t)all->count);

			for (size_t k = 0; k < count; k++)
				mark_stale(all, all->names[k]);
			mark_stale(all, sch_errand_node(s->h.st, job));
			show_end(s, sch__job(s->h.st, job));
		}
	}
}

void agents_run_to_limits(struct story *s)
{
	struct agents *all = agents_of(s);

	all->to_limits = true;
	for (uint32_t i = 0; i < all->count; i++)
		all->agent[i].stale = true;
}

bool agents_have_outage(const struct story *s)
{
	for (uint32_t i = 0; s->agents && i < s->agents->count; i++)
		if (s->agents->agent[i].outage_end_usec)
			return true;
	return false;
}

struct faults *agents_faults(struct story *s)
{
	return &agents_of(s)->faults;
}

void agents_close(struct story *s)
{
	if (s->agents)
		faults_close(&s->agents->faults);
	for (uint32_t i = 0; s->agents && i < s->agents->count; i++)
		mu_buf_free(&s->agents->agent[i].held);
}

/* ---- one agent ---- */

static bool is_silent(const struct agent *agent)
{
	return agent->outage_end_usec && !agent->fails;
}

static bool holds(const struct agent *agent, const Mu__AttemptOrder *order)
{
	const struct held_run *run = (const struct held_run *)agent->held.data;

	for (size_t i = 0; i < agent->held.len / sizeof *run; i++)
		if (run[i].job == order->job && run[i].attempt == order->attempt)
			return true;
	return false;
}

static Mu__Event *agent_event(struct story *s, const struct agent *agent, Mu__Event__KindCase kind)
{
	char *no_words[] = {NULL};
	Mu__Event *event = story_event(s, kind);

	event->request = NULL;
	event->author = story_author(s, no_words);
	event->author->node = (char *)agent->name;
	return event;
}

static bool register_node(struct story *s, const struct agent *agent)
{
	const Mu__NodeRow *row = sch_node(s->h.st, agent->name);
	const struct held_run *run = (const struct held_run *)agent->held.data;
	char *boot = mu_arena_printf(&s->arena, "boot %u", agent->boots);
	Mu__Event *event = agent_event(s, agent, MU__EVENT__KIND_NODE_REGISTERED);
	Mu__NodeRegistered *r = event->node_registered =
	    NEW(s, Mu__NodeRegistered, mu__node_registered__init);

	if (!row)
		return true;
	r->inventory = make_inventory(&s->arena, row);
	r->inventory->boot_id = (ProtobufCBinaryData){strlen(boot), (uint8_t *)boot};
	r->n_held = agent->held.len / sizeof *run;
	r->held = mu_arena_alloc(&s->arena, (r->n_held + 1) * sizeof(Mu__HeldAttempt *));
	for (size_t i = 0; i < r->n_held; i++) {
		r->held[i] = NEW(s, Mu__HeldAttempt, mu__held_attempt__init);
		SET(r->held[i], job, run[i].job);
		SET(r->held[i], attempt, run[i].attempt);
	}
	return story_ask(s, event);
}

/* The option --server=READY[/FAIL[/ANSWER]] is stored in the spec, so that it follows a service to its replicas. */
struct server {
	int ready_sec; /* negative: never */
	int fail_sec;
	int answer_sec; /* how long its last connection stays open */
};

static struct server server_of(const struct story *s, const Mu__AttemptOrder *order)
{
	const char *text = sch_job(s->h.st, order->job)->spec->submit_line;
	struct server server = {.fail_sec = INT32_MAX};

	if (text)
		(void)sscanf(text, "%d/%d/%d", &server.ready_sec, &server.fail_sec, &server.answer_sec);
	return server;
}

static bool awaits_drain(const struct story *s, const Mu__AttemptOrder *order)
{
	return order->is_withdrawn && !sch_job(s->h.st, order->job)->replica->is_drained &&
	       sch_level(s->h.st) >= SCH_LEVEL_SERVICE_OBJECTS;
}

/* When this node has to report that the replica is ready, or that it has no connections left. */
static int64_t replica_report_time(const struct story *s, const Mu__AttemptOrder *order)
{
	if (!order->is_replica || !order->batch_host || order->suspended ||
	    order->phase != MU__PHASE__PHASE_RUN)
		return NEVER;
	const Mu__Replica *replica = sch_job(s->h.st, order->job)->replica;
	struct server server = server_of(s, order);

	if (awaits_drain(s, order))
		return replica->withdrawn_usec + server.answer_sec * SECOND;
	if ((replica->ready_usec && replica->lapse != MU_LAPSE(SILENT)) || server.ready_sec < 0)
		return NEVER;
	return order->start_usec + order->suspended_usec + server.ready_sec * SECOND;
}

static Mu__Event *replica_report(struct story *s, const struct agent *agent, const Mu__AttemptOrder *order)
{
	Mu__Event *event = agent_event(s, agent, MU__EVENT__KIND_STEPS_REPORTED);

	event->steps_reported = NEW(s, Mu__StepsReported, mu__steps_reported__init);
	SET(event->steps_reported, job, order->job);
	SET(event->steps_reported, attempt, order->attempt);
	if (awaits_drain(s, order))
		SET(event->steps_reported, is_drained, true);
	else
		SET(event->steps_reported, ready_port, 20000 + order->job % 10000);
	return event;
}

static bool is_test(const struct story *s, const Mu__AttemptOrder *order)
{
	return sch__job(s->h.st, order->job)->is_node_test;
}

/* When the node has cleaned up after a run that it is ordered to end. */
static int64_t end_of_cleanup(const struct story *s, const struct agent *agent, const Mu__AttemptOrder *order)
{
	if (!is_test(s, order))
		return 0;
	return sch__job(s->h.st, order->job)->end_usec + repairs_test_on(s, agent->name).cleanup_sec * SECOND;
}

static struct job_script script_of(const struct story *s, const Mu__AttemptOrder *order)
{
	const struct job_script *script = labels_script(s, order->array_job ? order->array_job : order->job);

	if (is_test(s, order)) {
		struct node_test test = repairs_test_on(s, order->alloc[0]->node);

		return (struct job_script){.run_sec = test.run_sec, .exit_code = test.exit_code};
	}
	if (order->is_replica && !s->agents->to_limits)
		return (struct job_script){.run_sec = server_of(s, order).fail_sec, .exit_code = 1};
	if (s->agents->to_limits)
		return (struct job_script){.run_sec =
					       order->time_limit_sec < 0 ? INT32_MAX : order->time_limit_sec};
	return script ? *script : (struct job_script){.run_sec = DEFAULT_RUN_SEC};
}

static bool exceeds_limit(const struct story *s, const Mu__AttemptOrder *order)
{
	return order->time_limit_sec >= 0 && script_of(s, order).run_sec > order->time_limit_sec;
}

/* When this node ends the run by itself. Only the batch host does: the others are then told to. */
static int64_t end_of_run(const struct story *s, const Mu__AttemptOrder *order)
{
	int64_t run_sec = exceeds_limit(s, order) ? order->time_limit_sec : script_of(s, order).run_sec;

	if (!order->batch_host || order->suspended)
		return NEVER;
	return order->start_usec + order->suspended_usec + run_sec * SECOND;
}

/* The report on ORDER that is due at this time, or NULL if the run goes on. */
static Mu__Event *end_report(struct story *s, const struct agent *agent, const Mu__AttemptOrder *order)
{
	bool ordered = order->phase == MU__PHASE__PHASE_END;
	Mu__AttemptEnded failed = MU__ATTEMPT_ENDED__INIT;
	bool fails = !ordered && !holds(agent, order) && faults_launch(s, agent->name, order, &failed);

	if (!ordered && !fails && end_of_run(s, order) > s->h.now_usec)
		return NULL;
	if (ordered && end_of_cleanup(s, agent, order) > s->h.now_usec)
		return NULL;
	Mu__Event *event = agent_event(s, agent, MU__EVENT__KIND_ATTEMPT_ENDED);
	Mu__AttemptEnded *report = event->attempt_ended = mu_arena_dup(&s->arena, &failed, sizeof failed);

	report->node = (char *)agent->name;
	SET(report, job, order->job);
	SET(report, attempt, order->attempt);
	SET(report, batch, order->batch_host);
	SET(report, released, true);
	faults_epilog(s, agent->name, order, report);
	if (fails)
		return event;
	if (order->batch_host)
		SET(report, span_usec, s->h.now_usec - order->start_usec);
	if (ordered) {
		SET(report, cause, order->end_cause);
		SET(report, exit_signal, order->batch_host ? 15 : 0);
	} else if (exceeds_limit(s, order)) {
		SET(report, cause, END_TIME_LIMIT);
		SET(report, exit_signal, 15);
	} else {
		SET(report, exit_code, script_of(s, order).exit_code);
	}
	return event;
}

static Mu__Event *start_report(struct story *s, const struct agent *agent, const Mu__AttemptOrder *order)
{
	Mu__Event *event = agent_event(s, agent, MU__EVENT__KIND_STEPS_REPORTED);
	Mu__StepsReported *report = event->steps_reported =
	    NEW(s, Mu__StepsReported, mu__steps_reported__init);
	Mu__StepRow *step = NEW(s, Mu__StepRow, mu__step_row__init);

	SET(step, step, MU_STEP_BATCH);
	SET(step, state, JOB_RUNNING);
	SET(step, tasks_started, true);
	SET(step, start_usec, order->start_usec);
	SET(report, job, order->job);
	SET(report, attempt, order->attempt);
	report->step = mu_arena_dup(&s->arena, &step, sizeof(Mu__StepRow *));
	report->n_step = 1;
	return event;
}

static Mu__Event *errand_report(struct story *s, const struct agent *agent, const Mu__ErrandOrder *order)
{
	Mu__Event *event = agent_event(s, agent, MU__EVENT__KIND_ERRAND_DONE);
	Mu__ErrandDone *done = event->errand_done = NEW(s, Mu__ErrandDone, mu__errand_done__init);

	done->node = (char *)agent->name;
	SET(done, job, order->job->job);
	SET(done, attempt, order->job->attempt);
	SET(done, restarts, order->job->restarts);
	SET(done, errand, order->errand);
	return event;
}

static bool follow_orders(struct story *s, struct agent *agent)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct mu_buf held = {0};
	Mu__OrderSet *orders;
	size_t count = 0;

	agent->stale = false;
	agent->next_end_usec = NEVER;
	if (sch_orders(s->h.st, agent->name, &arena, &orders))
		return true; /* The node has left the configuration. */
	/* The orders borrow from the state, so every report is built before the first is applied. */
	Mu__Event **reports =
	    mu_arena_alloc(&arena, (orders->n_attempt + orders->n_errand + 1) * sizeof(Mu__Event *));
	bool registers = orders->register_;

	for (size_t i = 0; i < orders->n_attempt; i++) {
		const Mu__AttemptOrder *order = orders->attempt[i];
		struct held_run run = {order->job, order->attempt};
		Mu__Event *report = end_report(s, agent, order);

		for (size_t k = 0; k < orders->n_attempt && is_test(s, order); k++)
			if (k != i && orders->attempt[k]->phase == MU__PHASE__PHASE_RUN)
				(void)wrong(s, "job %u runs beside a test on %s", orders->attempt[k]->job,
					    agent->name);
		if (report) {
			reports[count++] = report;
		} else if (order->phase == MU__PHASE__PHASE_END) {
			agent->next_end_usec = MIN(agent->next_end_usec, end_of_cleanup(s, agent, order));
			mu_buf_add(&held, &run, sizeof run);
		} else {
			agent->next_end_usec = MIN(agent->next_end_usec, end_of_run(s, order));
			mu_buf_add(&held, &run, sizeof run);
			if (faults_want_start_report(s, order))
				reports[count++] = start_report(s, agent, order);
			else if (replica_report_time(s, order) <= s->h.now_usec)
				reports[count++] = replica_report(s, agent, order);
			agent->next_end_usec = MIN(agent->next_end_usec, replica_report_time(s, order));
		}
	}
	for (size_t i = 0; i < orders->n_errand; i++)
		reports[count++] = errand_report(s, agent, orders->errand[i]);
	mu_buf_free(&agent->held);
	agent->held = held;
	for (size_t i = 0; i < count; i++)
		if (!story_ask(s, reports[i]))
			return false;
	return !registers || register_node(s, agent);
}

static bool end_outage(struct story *s, struct agent *agent)
{
	bool reboots = agent->reboots;

	agent->outage_end_usec = 0;
	agent->reboots = false;
	agent->fails = false;
	agent->stale = true;
	if (!reboots)
		return true;
	agent->boots++;
	mu_buf_reset(&agent->held);
	return register_node(s, agent);
}

static bool run_agent(struct story *s, struct agent *agent)
{
	if (agent->outage_end_usec && agent->outage_end_usec <= s->h.now_usec && !end_outage(s, agent))
		return false;
	if (is_silent(agent) || (!agent->stale && agent->next_end_usec > s->h.now_usec))
		return true;
	return follow_orders(s, agent);
}

/* ---- the leader ---- */

static bool log_as_leader(struct story *s, Mu__Event *event)
{
	event->request = NULL;
	event->author = NEW(s, Mu__Author, mu__author__init);
	event->author->verifier = (char *)"controller";
	return story_ask(s, event);
}

static bool log_tick(struct story *s)
{
	Mu__Event *event = story_event(s, MU__EVENT__KIND_TICK);
	bool follows_tick = sch_now_usec(s->h.st) == sch_cluster(s->h.st)->last_tick_usec;
	bool in_a_row = follows_tick && s->h.now_usec - sch_now_usec(s->h.st) == SECOND;

	s->agents->ticks_in_a_row = in_a_row ? s->agents->ticks_in_a_row + 1 : 0;
	if (s->agents->ticks_in_a_row > TICKS_IN_A_ROW_MAX)
		return wrong(s, "a tick is due every second, without end");
	event->tick = NEW(s, Mu__Tick, mu__tick__init);
	return log_as_leader(s, event);
}

/* A real leader logs heartbeats more often. This is just enough to keep nodes responding. */
static bool log_heartbeats(struct story *s)
{
	struct agents *all = s->agents;
	int64_t timeout_usec = sch_config(s->h.st)->slurmd_timeout_sec * SECOND;
	Mu__Event *event = story_event(s, MU__EVENT__KIND_NODES_HEARD);
	Mu__NodesHeard *heard = event->nodes_heard = NEW(s, Mu__NodesHeard, mu__nodes_heard__init);
	struct sch_counts counts;

	all->heartbeat_usec = timeout_usec ? s->h.now_usec + timeout_usec / 2 : NEVER;
	sch_counts(s->h.st, &counts);
	heard->has_heard = true;
	heard->heard.len = MAX(counts.nodes_total, all->count) / 8 + 1;
	heard->heard.data = mu_arena_alloc(&s->arena, heard->heard.len);
	for (uint32_t i = 0; i < all->count; i++) {
		const Mu__NodeRow *row = sch_node(s->h.st, all->agent[i].name);

		if (row && row->order / 8 < heard->heard.len && !is_silent(&all->agent[i]))
			heard->heard.data[row->order / 8] |= (uint8_t)(1 << row->order % 8);
	}
	return log_as_leader(s, event);
}

/* Lets the agents and the scheduler act until neither has anything left to do at this time. */
static bool come_to_rest(struct story *s)
{
	size_t first = s->h.count, before;

	do {
		before = s->h.count;
		/* A real agent delays its report of a failed launch until the others have reported their starts. */
		for (int fails = 0; fails <= 1; fails++)
			for (uint32_t i = 0; i < s->agents->count; i++)
				if (s->agents->agent[i].fails == fails && !run_agent(s, &s->agents->agent[i]))
					return false;
		while (!s->h.failure[0] && s->h.count - first <= ENTRIES_AT_ONCE_MAX && h_decide(&s->h))
			continue;
		if (!repairs_review(s))
			return false;
		if (sch_work_count(s->h.st) && !log_tick(s)) /* Ticks continue work that goes on in slices. */
			return false;
		if (s->h.count - first > ENTRIES_AT_ONCE_MAX)
			return wrong(s, "the cluster does not come to rest");
	} while (s->h.count != before && !s->h.failure[0]);
	checks_at_rest(s);
	return !s->h.failure[0];
}

static int64_t next_moment(const struct story *s)
{
	int64_t tick_usec = sch_due_usec(s->h.st), next_usec = s->agents->heartbeat_usec;

	next_usec = MIN(next_usec, repairs_next_review_usec(s));
	if (tick_usec)
		next_usec = MIN(next_usec, tick_usec);
	for (uint32_t i = 0; i < s->agents->count; i++) {
		const struct agent *agent = &s->agents->agent[i];

		if (agent->outage_end_usec)
			next_usec = MIN(next_usec, agent->outage_end_usec);
		if (!is_silent(agent))
			next_usec = MIN(next_usec, agent->next_end_usec);
	}
	return next_usec;
}

bool act_elapse(struct story *s, char **word)
{
	struct agents *all = agents_of(s);
	int64_t until_usec = s->h.now_usec + (word[0] ? strtoll(word[0], NULL, 10) * SECOND : 0);

	s->refused = STORY_ANY_VERDICT; /* An agent's report may be out of date. */
	while (come_to_rest(s)) {
		if (s->h.now_usec >= until_usec)
			return true;
		int64_t wait_usec = MIN(next_moment(s), until_usec) - s->h.now_usec;
		int64_t tick_usec = sch_due_usec(s->h.st);

		s->h.now_usec += roundup(MAX(wait_usec, 1), SECOND);
		if (all->heartbeat_usec <= s->h.now_usec && !log_heartbeats(s))
			return false;
		if (tick_usec && tick_usec <= s->h.now_usec && !log_tick(s))
			return false;
	}
	return false;
}

bool act_outage(struct story *s, char **word)
{
	const char *failure = story_value(word, "failure");
	char **names;
	size_t count;

	if (word[0] && word[1] && (story_value(word, "of") || strcmp(word[0], "site") == 0)) {
		faults_break_user(s, story_value(word, "of"), failure ? failure : "PLUGIN",
				  s->h.now_usec + strtoll(word[1], NULL, 10) * SECOND);
		return true;
	}
	if (!word[0] || !word[1] || mu_hostlist_expand(word[0], s->nodes, &s->arena, &names, &count, NULL))
		return wrong(s, "outage needs nodes and a number of seconds");
	for (size_t i = 0; i < count; i++) {
		struct agent *agent = find_agent(agents_of(s), names[i]);

		if (!agent)
			return wrong(s, "no node %s", names[i]);
		agent->outage_end_usec = s->h.now_usec + strtoll(word[1], NULL, 10) * SECOND;
		agent->reboots = agent->reboots || (word[2] && strcmp(word[2], "reboot") == 0);
		agent->fails = failure && !agent->reboots;
		faults_break_node(s, agent->name, agent->fails ? failure : NULL, agent->outage_end_usec);
	}
	return true;
}
