/* sched/repair/review.c: see sched/repair.h. One function for each phase finds the node's next step, if one is due. */
#include "sched/repair.h"

#include <assert.h>
#include <stdlib.h>

#include "proto/base/min_max.h"
#include "proto/config/conf_fields.h"
#include "proto/schema/message_new.h"
#include "proto/value/power.h"
#include "proto/value/repair.h"
#include "sched/job/node_test.h"
#include "sched/node/timeouts.h"
#include "sched/repair/readiness.h"
#include "sched/repair/test_job.h"
#include "sched/state/conditions.h"
#include "sched/state/gpu_hold.h"

enum {
	CALM_HEARTBEATS = 6,
	TESTS_MAX = 3, /* that give no result, before the node counts as having failed */
	FORGET_TRIES_SEC = 86400,
	LATE_REPORT_SEC = 300, /* nodes and controllers enforce MusterNodeTimeout themselves */
};

struct review {
	const struct sch_state *st;
	struct mu_repair_settings settings;
	int64_t now_usec;
	int64_t calm_sec; /* in which the reports of other nodes arrive, and a silent node is noticed */
	uint32_t limit;
	uint32_t counted, checking, repairing; /* nodes, with the steps so far */
	struct mu_bits taken;		       /* by the tests of these steps */
	struct mu_arena *arena;
	Mu__RepairsDecided *decided;
};

/* ---- the share of the cluster ---- */

static uint32_t node_limit(const struct sch_state *st, const struct mu_repair_settings *settings)
{
	return MU_MAX((uint32_t)((uint64_t)st->node_count * settings->percent / 100), 1);
}

static bool counts(const Mu__NodeRow *row)
{
	return mu_repair_of(row)->is_counted && !sch__repair_is_taken_over(row);
}

static void take_stock(struct review *r)
{
	for (uint32_t i = 0; i < r->st->node_count; i++) {
		const Mu__NodeRow *row = r->st->node[i]->row;

		r->counted += counts(row);
		r->checking += mu_repair_of(row)->phase == MU_PHASE(CHECKING);
		r->repairing += mu_repair_of(row)->phase == MU_PHASE(REPAIRING);
	}
}

/* ---- steps ---- */

/* STATUS ends the node's reason, if it is out of service afterwards. */
static Mu__RepairStep *make_step(const Mu__NodeRow *row, Mu__NodeRepair__Cause cause, const char *detail,
				 const char *status, struct mu_arena *arena)
{
	Mu__RepairStep *step = mu_message_new(&mu__repair_step__descriptor, arena);
	Mu__NodeRepair *next = step->next = mu_arena_alloc(arena, sizeof *next);
	bool moves = sch__repair_next(row, cause, next);

	assert(moves);
	step->node = row->name;
	step->has_serial = true;
	step->serial = mu_repair_of(row)->serial;
	next->detail = (char *)detail;
	if (mu_repair_takes_jobs(next->phase))
		return step;
	if (!next->origin)
		next->origin = (char *)detail;
	next->reason = mu_arena_printf(arena, "%s; %s", next->origin, status);
	return step;
}

/* Returns the next record, for the caller to complete. */
static Mu__NodeRepair *add_step(struct review *r, const struct sch_node *n, Mu__NodeRepair__Cause cause,
				const char *detail, const char *status)
{
	Mu__RepairStep *step = make_step(n->row, cause, detail, status, r->arena);

	assert(r->decided->n_step < SCH_REPAIR_STEPS_MAX);
	r->decided->step[r->decided->n_step++] = step;
	mu_bits_set(&r->taken, n->rank);
	return step->next;
}

static void give_up(struct review *r, const struct sch_node *n, const char *why)
{
	(void)add_step(r, n, MU_CAUSE(GIVE_UP), why, mu_arena_printf(r->arena, "given up: %s", why));
}

/* A node that was in service counts from its failure on, so a broken test takes no more nodes out than may be repaired. */
static void record_failure(struct review *r, const struct sch_node *n, Mu__NodeRepair__Cause cause,
			   const char *detail)
{
	bool was_in_service = mu_repair_takes_jobs(mu_repair_of(n->row)->phase);
	Mu__NodeRepair *next = add_step(r, n, cause, detail, was_in_service ? "to be repaired" : detail);

	SCH_SET(next, needs_repair, true);
	if (was_in_service)
		SCH_SET(next, is_counted, true);
}

static bool has_passed(const struct review *r, int64_t since_usec, int64_t sec)
{
	return r->now_usec - since_usec >= sec * SCH_USEC;
}

/* Time without a leader, and a step of the clock, do not count. */
static bool has_timed_out(const struct review *r, int64_t since_usec, int64_t sec)
{
	return has_passed(r, MU_MAX(since_usec, sch__silence_start(r->st)), sec);
}

/* ---- tests ---- */

static void start_test(struct review *r, const struct sch_node *n)
{
	const struct sch_part *part = sch__test_partition(r->st, n);

	if (!part || !sch__test_has_room(r->st))
		return;
	/* The last try has no partner whose next job could interrupt it. */
	bool wants_partner = r->settings.test_nodes > 1 && mu_repair_of(n->row)->tests + 1 < TESTS_MAX;
	const struct sch_node *partner = wants_partner ? sch__test_partner(r->st, n, part, &r->taken) : NULL;
	const char *detail = partner ? mu_arena_printf(r->arena, "with %s", partner->row->name) : NULL;
	Mu__NodeRepair *next = add_step(r, n, MU_CAUSE(TEST), detail, "being tested");

	next->partner = partner ? partner->row->name : NULL;
	if (partner)
		mu_bits_set(&r->taken, partner->rank);
	if (next->phase == MU_PHASE(TESTING))
		SCH_SET(next, tests, next->tests + 1);
	else
		r->checking++;
	r->decided->step[r->decided->n_step - 1]->test =
	    sch__test_job(r->st, &r->settings, n, next, r->arena);
}

/* A failure beside a partner that has a fault of its own says nothing of the node. */
static bool partner_is_sound(const struct review *r, const Mu__NodeRepair *record)
{
	const struct sch_node *partner = record->partner ? sch__node(r->st, record->partner) : NULL;

	return !record->partner || (partner && partner->usable && sch__repair_is_present(partner->row));
}

static void judge_test(struct review *r, const struct sch_node *n)
{
	const Mu__NodeRepair *record = n->row->repair;
	const struct sch_job *job = sch__job(r->st, record->job);
	Mu__NodeRepair__Cause result = record->result;
	const char *status = "to be tested";

	if (result == MU_CAUSE(FAILED) && partner_is_sound(r, record)) {
		record_failure(r, n, result, record->detail);
		return;
	}
	if (result == MU_CAUSE(UNRUNNABLE))
		status = mu_arena_printf(r->arena, "given up: %s", record->detail);
	else if (result != MU_CAUSE(PASSED))
		result = MU_CAUSE(INTERRUPTED);
	Mu__NodeRepair *next = add_step(r, n, result, record->detail, status);

	/* Whoever cancels a regular test does not want it back in a minute. */
	if (result != MU_CAUSE(INTERRUPTED) || (job && job->has_canceller))
		SCH_SET(next, tested_usec, r->now_usec);
	if (result == MU_CAUSE(PASSED))
		SCH_SET(next, is_good, true);
}

/* Why the running test of N is to end, or NULL. */
static const char *test_obstacle(const struct review *r, const struct sch_node *n)
{
	const Mu__NodeRepair *record = n->row->repair;

	if (sch__repair_is_taken_over(n->row))
		return "the node was drained";
	if (!sch__repair_is_present(n->row) || sch__repair_condition(n->row))
		return "the node is not ready";
	if (!partner_is_sound(r, record))
		return "its partner has left service";
	if (has_timed_out(r, record->since_usec, r->settings.timeout_sec + LATE_REPORT_SEC))
		return "the node has not reported its end";
	return NULL;
}

static void review_test(struct review *r, const struct sch_node *n)
{
	const char *obstacle = test_obstacle(r, n);

	if (n->row->repair->result)
		judge_test(r, n);
	else if (obstacle)
		(void)add_step(r, n, MU_CAUSE(INTERRUPTED), obstacle, "to be tested");
}

/* Whether a test has ended on N, but its processes cannot be expected to. */
static bool has_stuck_test(const struct review *r, const struct sch_node *n)
{
	const struct sch_job *test = n->test.job;
	int64_t cleanup_sec = sch__conf(r->st)->kill_wait_sec + r->settings.timeout_sec + LATE_REPORT_SEC;

	if (!test || sch__lives(test))
		return false;
	return n->row->survivors || has_timed_out(r, test->end_usec, cleanup_sec);
}

/* Adds a step if that is news. */
static bool finds_stuck_test(struct review *r, const struct sch_node *n)
{
	if (!has_stuck_test(r, n) || !sch__repair_is_present(n->row) || mu_repair_of(n->row)->needs_repair)
		return false;
	record_failure(r, n, MU_CAUSE(STUCK),
		       mu_arena_printf(r->arena, "test job %u cannot be killed", n->test.job->id));
	return true;
}

/* ---- repairs ---- */

/* A repair, the recovery and the test may each take MusterNodeTimeout before the day begins. */
static uint32_t recent_tries(const struct review *r, const Mu__NodeRepair *record)
{
	return has_passed(r, record->repaired_usec, FORGET_TRIES_SEC + 3 * r->settings.timeout_sec)
		   ? 0
		   : record->tries;
}

/* Whether a test has failed, or Muster has drained the node for a condition that is still there. */
static bool needs_repair(const Mu__NodeRow *row)
{
	const Mu__NodeRepair *record = mu_repair_of(row);

	if (record->needs_repair || record->tests >= TESTS_MAX)
		return true;
	return sch__drained_for(row) && sch__repair_condition(row);
}

static bool may_start_repair(const struct review *r, const struct sch_node *n)
{
	if (n->test.job && !has_stuck_test(r, n))
		return false;
	return (n->row->repair->is_counted || r->counted < r->limit) &&
	       r->repairing < SCH_REPAIR_PROGRAMS_MAX;
}

static void start_repair(struct review *r, const struct sch_node *n, uint32_t number)
{
	bool reboots = r->settings.reboots;
	const char *detail =
	    mu_arena_printf(r->arena, "%s %u of %d", reboots ? "reboot" : "repair", number, SCH_REPAIR_TRIES);
	Mu__NodeRepair *next = add_step(r, n, reboots ? MU_CAUSE(REBOOT) : MU_CAUSE(REPAIR), detail, detail);

	r->counted += !next->is_counted;
	r->repairing += !reboots;
	SCH_SET(next, is_counted, true);
	SCH_SET(next, tries, number);
	SCH_SET(next, tests, 0);
	SCH_SET(next, repaired_usec, r->now_usec);
}

static void repair_or_give_up(struct review *r, const struct sch_node *n)
{
	const Mu__NodeRepair *record = n->row->repair;
	uint32_t tries = recent_tries(r, record);
	bool has_failed = record->needs_repair || record->tests >= TESTS_MAX;

	/* The fault may yet turn out to be common. */
	if (!sch__repair_may_repair(n) || (has_failed && !has_passed(r, record->since_usec, r->calm_sec)))
		return;
	if (!mu_repair_is_configured(&r->settings)) {
		if (has_failed) /* A condition may still clear. */
			give_up(r, n, "MusterNodeRepair is not set");
	} else if (tries >= SCH_REPAIR_TRIES) {
		give_up(r, n,
			mu_arena_printf(r->arena, "%u repairs have not helped (last: %s)", tries,
					record->detail));
	} else if (may_start_repair(r, n)) {
		start_repair(r, n, tries + 1);
	}
}

static Mu__RepairStep *repair_failed(const Mu__NodeRow *row, const char *failure, struct mu_arena *arena)
{
	const char *detail = mu_arena_printf(arena, "MusterNodeRepair %s", failure);
	Mu__RepairStep *step = make_step(row, MU_CAUSE(UNREPAIRED), detail, detail, arena);

	SCH_SET(step->next, needs_repair, true);
	return step;
}

Mu__RepairStep *sch_repair_ended(const Mu__NodeRow *row, const char *failure, struct mu_arena *arena)
{
	if (failure)
		return repair_failed(row, failure, arena);
	Mu__RepairStep *step =
	    make_step(row, MU_CAUSE(REPAIRED), "MusterNodeRepair succeeded", "repaired", arena);

	SCH_SET(step->next, needs_repair, false);
	return step;
}

/* ---- the phases ---- */

static void review_in_service(struct review *r, const struct sch_node *n)
{
	const Mu__NodeRow *row = n->row;

	if (finds_stuck_test(r, n) || row->flags & MU_NODE_OFF)
		return;
	/* A registration has done this already, unless there is no test, or the fault has come in another way. */
	if (sch__drained_for(row))
		(void)add_step(r, n, MU_CAUSE(FAULT), row->reason ? row->reason : sch__drained_for(row),
			       "to be repaired");
	else if (r->settings.test && sch__repair_has_fault(row))
		(void)add_step(r, n, MU_CAUSE(FAULT), sch__gpu_hold(row), "to be tested");
}

/* A program that fails may leave the node off. */
static bool is_lost_in_repair(const struct review *r, const Mu__NodeRow *row)
{
	return row->repair->cause == MU_CAUSE(UNREPAIRED) && !sch__repair_is_present(row) &&
	       !sch__repair_is_taken_over(row) &&
	       has_timed_out(r, row->repair->since_usec, r->settings.timeout_sec);
}

static void review_waiting(struct review *r, const struct sch_node *n)
{
	const Mu__NodeRepair *record = n->row->repair;

	if (finds_stuck_test(r, n))
		return;
	/* Power saving spares a waiting node, so a person has ordered this, or the node has failed to boot. */
	if (sch__repair_is_off(n->row) && !(n->row->flags & NODE_FLAG_POWER_UP)) {
		give_up(r, n, "it is powered down");
	} else if (sch__condition_is_common(n->row) && (record->needs_repair || record->tests) &&
		   !n->test.job) {
		Mu__NodeRepair *next =
		    add_step(r, n, MU_CAUSE(EXCUSED), "many nodes have this fault", "to be tested");

		SCH_SET(next, needs_repair, false);
		SCH_SET(next, tests, 0);
	} else if (is_lost_in_repair(r, n->row)) {
		give_up(r, n, "it has not returned from its repair");
	} else if (needs_repair(n->row)) {
		repair_or_give_up(r, n);
	} else if (sch__repair_may_test(n) && r->settings.test) {
		start_test(r, n);
	} else if (sch__repair_may_test(n)) {
		(void)add_step(r, n, MU_CAUSE(CLEARED), "it reports no fault", NULL);
	}
}

static void review_repairing(struct review *r, const struct sch_node *n)
{
	/* A new leader may have started the program again. */
	if (!has_timed_out(r, n->row->repair->since_usec, r->settings.timeout_sec + LATE_REPORT_SEC))
		return;
	r->decided->step[r->decided->n_step++] = repair_failed(n->row, "has no result", r->arena);
}

static void review_rebooting(struct review *r, const struct sch_node *n)
{
	if (!(n->row->flags & (NODE_FLAG_REBOOT | NODE_FLAG_REBOOT_ISSUED)))
		give_up(r, n, "the reboot timed out or was cancelled");
}

static void review_recovering(struct review *r, const struct sch_node *n)
{
	const Mu__NodeRow *row = n->row;
	bool is_present = sch__repair_is_present(row);

	if (!has_timed_out(r, row->repair->since_usec, r->calm_sec))
		return;
	if (is_present && !sch__repair_condition(row)) {
		(void)add_step(r, n, MU_CAUSE(RECOVERED), "it reports no fault", "to be tested");
	} else if (!has_timed_out(r, row->repair->since_usec, r->settings.timeout_sec)) {
		return;
	} else if (is_present) {
		Mu__NodeRepair *next = add_step(r, n, MU_CAUSE(UNREPAIRED), sch__repair_condition(row),
						"the repair has not helped");

		SCH_SET(next, needs_repair, true);
	} else {
		give_up(r, n, "it has not returned from its repair");
	}
}

static void review_node(struct review *r, const struct sch_node *n)
{
	Mu__NodeRepair__Phase phase = mu_repair_of(n->row)->phase;

	if (!r->settings.test && !mu_repair_is_configured(&r->settings) && phase != MU_PHASE(REPAIRING)) {
		if (mu_repair_move(phase, MU_CAUSE(DISMISSED), &phase))
			(void)add_step(r, n, MU_CAUSE(DISMISSED), "neither a test nor a repair is configured",
				       NULL);
		return;
	}
	switch (phase) {
	case MU_PHASE(IN_SERVICE):
		review_in_service(r, n);
		break;
	case MU_PHASE(CHECKING):
	case MU_PHASE(TESTING):
		review_test(r, n);
		break;
	case MU_PHASE(WAITING):
		review_waiting(r, n);
		break;
	case MU_PHASE(REPAIRING):
		review_repairing(r, n);
		break;
	case MU_PHASE(REBOOTING):
		review_rebooting(r, n);
		break;
	case MU_PHASE(RECOVERING):
		review_recovering(r, n);
		break;
	default:
		break;
	}
}

/* ---- regular tests ---- */

static bool has_regular_tests(const struct mu_repair_settings *settings)
{
	return settings->test && settings->interval_sec;
}

static bool is_due(const struct review *r, const struct sch_node *n)
{
	const Mu__NodeRepair *record = mu_repair_of(n->row);
	int64_t interval_sec = r->settings.interval_sec;

	if (record->cause ==
	    MU_CAUSE(UNRUNNABLE)) /* The warning about that is to end soon after its cause. */
		interval_sec = MU_MIN(interval_sec, r->settings.timeout_sec);
	return has_passed(r, record->tested_usec, interval_sec) &&
	       has_passed(r, MU_MAX(n->row->last_busy_usec, record->since_usec), r->calm_sec) &&
	       sch__repair_is_spare(n);
}

static int by_last_test(const void *left, const void *right)
{
	const struct sch_node *a = *(const struct sch_node *const *)left,
			      *b = *(const struct sch_node *const *)right;
	int64_t a_usec = mu_repair_of(a->row)->tested_usec, b_usec = mu_repair_of(b->row)->tested_usec;

	if (a_usec != b_usec)
		return a_usec < b_usec ? -1 : 1;
	return a->order < b->order ? -1 : 1;
}

static bool may_check_more(const struct review *r)
{
	return r->counted + r->checking < r->limit && r->decided->n_step < SCH_REPAIR_STEPS_MAX;
}

static void start_regular_tests(struct review *r)
{
	if (!has_regular_tests(&r->settings) || !may_check_more(r))
		return;
	const struct sch_node **due =
	    mu_arena_reserve(r->arena, (r->st->node_count + 1) * sizeof(struct sch_node *));
	size_t count = 0;

	for (uint32_t i = 0; i < r->st->node_count; i++)
		if (is_due(r, r->st->node[i]))
			due[count++] = r->st->node[i];
	qsort(due, count, sizeof(struct sch_node *), by_last_test);
	for (size_t i = 0; i < count && may_check_more(r); i++)
		if (!mu_bits_test(&r->taken, due[i]->rank))
			start_test(r, due[i]);
}

/* ---- for the leader ---- */

Mu__RepairsDecided *sch_review_repairs(const struct sch_state *st, int64_t now_usec, struct mu_arena *arena)
{
	struct review r = {.st = st,
			   .settings = mu_repair_settings(sch__conf(st)),
			   .now_usec = now_usec,
			   .calm_sec = CALM_HEARTBEATS * (int64_t)mu_config_heartbeat_sec(sch__conf(st)),
			   .arena = arena,
			   .decided = mu_message_new(&mu__repairs_decided__descriptor, arena)};

	r.decided->step = mu_arena_alloc(arena, SCH_REPAIR_STEPS_MAX * sizeof(Mu__RepairStep *));
	r.limit = node_limit(st, &r.settings);
	take_stock(&r);
	for (uint32_t i = 0; i < st->node_count && r.decided->n_step < SCH_REPAIR_STEPS_MAX; i++)
		review_node(&r, st->node[i]);
	start_regular_tests(&r);
	mu_bits_free(&r.taken);
	return r.decided->n_step ? r.decided : NULL;
}

size_t sch_repairing_nodes(const struct sch_state *st, struct mu_arena *arena, const Mu__NodeRow ***ret_rows)
{
	const Mu__NodeRow **rows = mu_arena_alloc(arena, SCH_REPAIR_PROGRAMS_MAX * sizeof(Mu__NodeRow *));
	size_t count = 0;

	for (uint32_t i = 0; i < st->node_count && count < SCH_REPAIR_PROGRAMS_MAX; i++)
		if (mu_repair_of(st->node[i]->row)->phase == MU_PHASE(REPAIRING))
			rows[count++] = st->node[i]->row;
	*ret_rows = rows;
	return count;
}

struct sch_repair_status sch_repair_status(const struct sch_state *st)
{
	struct mu_repair_settings settings = mu_repair_settings(sch__conf(st));
	struct sch_repair_status status = {.limit = node_limit(st, &settings)};
	uint32_t counted = 0;

	for (uint32_t i = 0; i < st->node_count; i++) {
		const Mu__NodeRow *row = st->node[i]->row;
		const Mu__NodeRepair *record = row->repair;

		if (!record || sch__repair_is_taken_over(row))
			continue;
		counted += counts(row);
		if (record->phase == MU_PHASE(GIVEN_UP)) {
			status.given_up.count++;
			status.given_up.node = row;
		} else if (record->cause == MU_CAUSE(UNRUNNABLE) && has_regular_tests(&settings)) {
			status.unrunnable.count++;
			status.unrunnable.node = row;
		} else if (record->phase == MU_PHASE(WAITING) && !record->is_counted && needs_repair(row)) {
			status.held_back.count++;
			status.held_back.node = row;
		}
	}
	if (counted < status.limit || !mu_repair_is_configured(&settings))
		status.held_back.count = 0;
	return status;
}
