/* sched/explain/plan_move.c: see sched/plan_move.h. */
#include "sched/plan_move.h"

#include <stdlib.h>

#include "proto/value/states.h"
#include "proto/value/why.h"
#include "sched/explain/copy.h"
#include "sched/explain/describe.h"
#include "sched/explain/simulate.h"
#include "sched/record/intern.h"
#include "sched/state/plan.h"

enum { STEPS_PER_EVENT = 200 };

struct trial {
	struct sch_state *st; /* NULL: it was too much work */
	size_t count;	      /* of the events that it has applied */
	uint32_t last_job;    /* in the verdict of the last one */
};

static void trial_done(struct trial *trial)
{
	trial->st = sch_state_free(trial->st);
}

/* Applies the first COUNT events, and lets the scheduler rest at TIME_USEC, or for 0 at once. */
static struct trial run_trial(const struct sch_state *st, const struct sch_plan_move *move, size_t count,
			      int64_t time_usec, int64_t *steps_left)
{
	MU_CLEANUP(sch_changes_free) struct sch_changes changes = {0};
	struct trial trial = {.st = sch__copy_within(st, steps_left), .count = count};

	if (!trial.st)
		return trial;
	for (size_t i = 0; i < count; i++) {
		const struct sch_logged_event *e = &move->event[i];
		struct sch_verdict verdict = {0};

		while (sch_pos(trial.st) + 1 < e->at.pos) /* An entry may have no event. */
			sch_entry_done(trial.st, sch_pos(trial.st) + 1, sch_now_usec(trial.st), &changes);
		(void)sch_evolve(trial.st, &e->at, e->bytes.data, e->bytes.len, &verdict, &changes,
				 &(struct mu_err){0});
		trial.last_job = verdict.job;
		if (i + 1 == count || e[1].at.pos != e->at.pos) {
			sch_entry_done(trial.st, e->at.pos, e->at.time_usec, &changes);
			sch_changes_reset(&changes);
		}
	}
	*steps_left -= (int64_t)count * STEPS_PER_EVENT;
	sch__simulate_cycles(trial.st, time_usec, steps_left);
	if (*steps_left <= 0)
		trial_done(&trial);
	return trial;
}

/* The planned or real start; INT64_MAX if there is neither. JOB may be NULL. */
static int64_t start_of(const struct sch_state *st, const struct sch_job *job)
{
	if (!job)
		return INT64_MAX;
	int64_t usec = job->state == JOB_PENDING ? job->plan_start_usec : job->start_usec;

	return usec && !sch__is_open_ended(st, usec) ? usec : INT64_MAX;
}

static bool has_moved(const struct sch_state *st, const struct sch_plan_move *move)
{
	const struct sch_job *job = sch__job(st, move->job);
	int64_t start_usec = start_of(st, job);

	if (!job)
		return false;
	if (!move->to->start_usec)
		return start_usec == INT64_MAX && mu_why_same_wait(job->reason, move->to->reason);
	if (start_usec == INT64_MAX)
		return false;
	return !move->from->start_usec ||
	       llabs(start_usec - move->to->start_usec) < llabs(start_usec - move->from->start_usec);
}

/* ---- what the event changed ---- */

enum service { DOWN, TAKES_NO_JOBS, USABLE };

static enum service service_of(const struct sch_node *n)
{
	if (n->usable)
		return USABLE;
	return n->row->base_state == NODE_DOWN ? DOWN : TAKES_NO_JOBS;
}

static void compare_nodes(const struct sch_state *before, const struct sch_state *after,
			  struct mu_arena *arena, struct sch_move_cause *cause)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits out = {0};
	MU_CLEANUP(mu_bits_free) struct mu_bits back = {0};

	for (uint32_t r = 0; r < after->node_count; r++) {
		const struct sch_node *n = after->by_rank[r], *old = sch__node(before, n->row->name);

		if (old && service_of(n) != service_of(old))
			mu_bits_set(service_of(n) < service_of(old) ? &out : &back, r);
	}
	if (mu_bits_count(&out)) {
		const Mu__WaitNode *first = sch__describe_node(after->by_rank[mu_bits_next(&out, 0)], arena);
		bool is_silent = first->flags & NODE_FLAG_NO_RESPOND && !first->reason;

		cause->node_change = is_silent ? MU_WAIT_EVENT(NODES_SILENT) : MU_WAIT_EVENT(NODES_OUT);
		cause->nodes = sch__describe_nodes(after, &out, arena);
		cause->node_reason = first->reason;
	} else if (mu_bits_count(&back)) {
		cause->node_change = MU_WAIT_EVENT(NODES_BACK);
		cause->nodes = sch__describe_nodes(after, &back, arena);
	}
}

/* Adds the planned or allocated nodes of JOB to NAMES. */
static void add_nodes(const struct sch_state *st, const struct sch_job *job, struct mu_arena *arena,
		      struct mu_map *names)
{
	struct sch_pick *pick = NULL;
	Mu__TaskPlan plan = sch__task_plan(job, 0);
	uint32_t count =
	    job->state == JOB_PENDING ? sch__task_plan_picks(st, &plan, arena, &pick) : job->run->alloc_count;

	for (uint32_t i = 0; i < count; i++) {
		const struct sch_node *n = pick ? pick[i].node : job->run->alloc[i].node;

		if (n)
			mu_map_put(names, n->row->name, strlen(n->row->name), n->row->name);
	}
}

static bool uses_any(const struct sch_state *st, const struct sch_job *job, const struct mu_map *names)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(mu_map_clear) struct mu_map own = {0};
	const uint8_t *key = NULL;
	size_t len = 0;

	add_nodes(st, job, &arena, &own);
	while (mu_map_seek(&own, key, len, key != NULL, &key, &len))
		if (mu_map_get(names, key, len))
			return true;
	return false;
}

static uint32_t find_overtaker(const struct sch_state *before, const struct sch_state *after, uint32_t id,
			       struct mu_arena *arena)
{
	MU_CLEANUP(mu_map_clear) struct mu_map nodes = {0};
	int64_t old_usec = start_of(before, sch__job(before, id)),
		new_usec = start_of(after, sch__job(after, id));
	uint64_t key = 0;

	if (new_usec <= old_usec)
		return 0;
	add_nodes(before, sch__job(before, id), arena, &nodes);
	for (const struct sch_job *j; (j = sch__job_from(after, key + 1, &key));) {
		bool went_ahead =
		    start_of(before, sch__job(before, j->id)) > old_usec && start_of(after, j) < new_usec;

		if (went_ahead && !mu_job_state_ended(j->state) && uses_any(after, j, &nodes))
			return j->id;
	}
	return 0;
}

bool sch_explain_move(const struct sch_state *st, const struct sch_plan_move *move, int64_t *steps_left,
		      struct mu_arena *arena, struct sch_move_cause *ret)
{
	MU_CLEANUP(trial_done) struct trial before = {0};
	MU_CLEANUP(trial_done) struct trial after = {0};

	/* The plan has not moved with fewer than LOW events, and has with HIGH. */
	for (size_t low = 0, high = move->event_count + 1; low < high;) {
		struct trial trial = run_trial(st, move, (low + high - 1) / 2, 0, steps_left);

		if (!trial.st)
			return false;
		if (has_moved(trial.st, move)) {
			trial_done(&after);
			after = trial;
			high = trial.count;
		} else {
			trial_done(&before);
			before = trial;
			low = trial.count + 1;
		}
	}
	if (!before.st || !after.st)
		return false;
	MU_CLEANUP(trial_done)
	struct trial without =
	    run_trial(st, move, before.count, move->event[before.count].at.time_usec, steps_left);

	if (!without.st)
		return false;
	*ret = (struct sch_move_cause){
	    .index = before.count, .is_time = has_moved(without.st, move), .submitted = after.last_job};
	const struct sch_state *result = ret->is_time ? without.st : after.st;

	ret->overtaker = find_overtaker(before.st, result, move->job, arena);
	compare_nodes(before.st, result, arena, ret);
	return true;
}
