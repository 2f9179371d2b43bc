/* query/read/wait_story.c: see wait_story.h. */
#include "query/read/wait_story.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/min_max.h"
#include "proto/schema/pb.h"
#include "proto/value/hostlist.h"
#include "proto/value/states.h"
#include "proto/value/why.h"
#include "query/read/wait_move.h"
#include "query/read/wait_origin.h"
#include "query/store/hist.h"
#include "sched/why.h"

enum { DELAYS_TOLD = 5, GAINS_TOLD = 2, MOVES_TRIED = 64, STEPS_SENT = 200 };
enum { LATER_NAMED = 3, LATER_EXAMINED = 1000, RUNS_EXAMINED = 16, MISSING_IDS_MAX = 32 };
enum { SMALLEST_MOVE_USEC = 5000000, REPLANNING_USEC = 1000000 };

/* Plans count a year for a job without a time limit, so a start so far ahead is none. */
static const int64_t OPEN_ENDED_USEC = INT64_C(180) * 24 * 3600 * 1000000;

/* ---- steps ---- */

static Mu__PlanStep step_at(const Mu__Moment *moment)
{
	Mu__PlanStep step = MU__PLAN_STEP__INIT;

	step.has_pos = step.has_time_usec = step.has_start_usec = step.has_reason = true;
	step.pos = moment->pos;
	step.time_usec = moment->time_usec;
	step.reason = moment->job->reason;
	step.has_started = step.started = moment->job->state == JOB_RUNNING;
	if (step.started)
		step.start_usec = step.time_usec;
	else if (moment->job->plan_start_usec - step.time_usec < OPEN_ENDED_USEC)
		step.start_usec = moment->job->plan_start_usec;
	return step;
}

/* Whether the job only waits for the scheduler to look at it again. NEXT may be NULL. */
static bool is_replanning(const Mu__PlanStep *step, const Mu__Moment *next)
{
	if (step->start_usec)
		return false;
	bool gets_start =
	    next && next->job && (next->job->plan_start_usec || next->job->state == JOB_RUNNING);

	return step->reason == REASON_None ||
	       (gets_start && next->time_usec - step->time_usec < REPLANNING_USEC);
}

static bool is_move(const Mu__PlanStep *from, const Mu__PlanStep *to)
{
	if (!from->start_usec && !to->start_usec)
		return !mu_why_same_wait(from->reason, to->reason);
	return llabs(to->start_usec - from->start_usec) >= SMALLEST_MOVE_USEC;
}

static void end_step(Mu__PlanStep *step, int64_t usec)
{
	if (!step->start_usec) {
		step->has_delay_usec = true;
		step->delay_usec = usec - step->time_usec;
	}
}

static void add_step(struct story *s, Mu__PlanStep step)
{
	Mu__WaitStory *row = s->row;
	Mu__PlanStep *last = step.first ? NULL : row->step[row->n_step - 1];

	if (last && !step.started && !is_move(last, &step))
		return;
	/* A plan that follows the clock is one move. */
	if (last && !last->first && story_is_overdue(last, &step) &&
	    story_is_overdue(row->step[row->n_step - 2], last)) {
		row->n_step--;
		last = row->step[row->n_step - 1];
	}
	if (last && last->start_usec && step.start_usec) {
		step.has_delay_usec = true;
		step.delay_usec = step.start_usec - last->start_usec;
	}
	row->step[row->n_step++] = mu_arena_dup(s->a->arena, &step, sizeof step);
}

static void make_steps(struct story *s, Mu__Moment *const *life, size_t count)
{
	Mu__WaitStory *row = s->row;
	bool waits = false;

	row->step = (Mu__PlanStep **)mu_arena_alloc(s->a->arena, (count + 1) * sizeof(void *));
	for (size_t i = 0; i < count; i++) {
		if (!life[i]->job)
			continue;
		Mu__PlanStep step = step_at(life[i]);
		bool is_pending = life[i]->job->state == JOB_PENDING;
		const Mu__Moment *next = i + 1 < count ? life[i + 1] : NULL;

		if (is_pending ? is_replanning(&step, next) : !waits)
			continue;
		if (waits)
			end_step(row->step[row->n_step - 1], step.time_usec);
		step.has_first = step.first = !waits;
		if (is_pending || step.started)
			add_step(s, step);
		waits = is_pending;
		s->end_pos = waits ? s->a->source.pos : step.pos;
		s->end_usec = waits ? s->a->source.now_usec : step.time_usec;
	}
	if (waits)
		end_step(row->step[row->n_step - 1], s->end_usec);
}

/* ---- the largest moves ---- */

struct ranked_step {
	size_t index;
	int64_t weight;
	bool is_gain;
};

/* The loss of a plan weighs as much as the job then went without one, or as the next plan was later. */
static struct ranked_step rank_step(const Mu__WaitStory *row, size_t index)
{
	const Mu__PlanStep *step = row->step[index];

	if (step->first)
		return (struct ranked_step){index, INT64_MAX, false};
	const Mu__PlanStep *last = row->step[index - 1];
	bool is_back_in_queue = !last->start_usec && mu_why_same_wait(step->reason, REASON_Resources);

	if (step->start_usec && last->start_usec)
		return (struct ranked_step){index, llabs(step->delay_usec), step->delay_usec < 0};
	if (step->start_usec || is_back_in_queue)
		return (struct ranked_step){index, last->delay_usec, true};
	if (index + 1 == row->n_step)
		return (struct ranked_step){index, INT64_MAX, false};
	int64_t shift_usec = last->start_usec ? row->step[index + 1]->start_usec - last->start_usec : 0;

	return (struct ranked_step){index, MU_MAX(step->delay_usec, shift_usec), false};
}

static int heaviest_first(const void *a, const void *b)
{
	const struct ranked_step *x = a, *y = b;

	if (x->weight != y->weight)
		return x->weight > y->weight ? -1 : 1;
	return x->index < y->index ? -1 : 1;
}

static int explain_largest(struct story *s, const struct ranked_step *ranked, bool gains, size_t most)
{
	int code = 0;

	for (size_t i = 0, tried = 0; i < s->row->n_step && most && tried < MOVES_TRIED && code == 0; i++) {
		Mu__PlanStep **step = &s->row->step[ranked[i].index];

		if (ranked[i].is_gain != gains || step[0]->first || !is_move(step[-1], step[0]))
			continue;
		code = story_explain_move(s, step[-1], step[0]);
		tried++;
		if (step[0]->cause)
			most--;
	}
	return code;
}

static void drop_small_steps(Mu__WaitStory *row, const struct ranked_step *ranked)
{
	row->has_step_count = true;
	row->step_count = (uint32_t)row->n_step;
	for (size_t i = STEPS_SENT; i < row->step_count; i++) {
		size_t index = ranked[i].index;

		if (!row->step[index]->cause && index + 1 < row->step_count)
			row->step[index] = NULL;
	}
	row->n_step = 0;
	for (size_t i = 0; i < row->step_count; i++)
		if (row->step[i])
			row->step[row->n_step++] = row->step[i];
}

static int explain_moves(struct story *s)
{
	struct ranked_step *ranked = mu_arena_alloc(s->a->arena, s->row->n_step * sizeof *ranked);
	size_t times = s->a->query->all_periods ? 2 : 1;

	for (size_t i = 0; i < s->row->n_step; i++)
		ranked[i] = rank_step(s->row, i);
	qsort(ranked, s->row->n_step, sizeof *ranked, heaviest_first);
	int code = explain_largest(s, ranked, false, times * DELAYS_TOLD);

	if (code == 0)
		code = explain_largest(s, ranked, true, times * GAINS_TOLD);
	drop_small_steps(s->row, ranked);
	return code;
}

/* ---- later jobs ---- */

/* LIST may be NULL. */
static size_t expand(const char *list, struct mu_arena *arena, char ***ret)
{
	size_t count = 0;

	return list && mu_hostlist_expand(list, ANSWER_HOSTS_MAX, arena, ret, &count, NULL) == 0 ? count : 0;
}

static bool is_rival(const Mu__JobRow *job, const struct mu_map *nodes, const Mu__JobRow *other)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	char **names;

	if (job->partition && other->partition && strcmp(job->partition, other->partition) == 0)
		return true;
	for (size_t i = expand(other->node_list, &arena, &names); i--;)
		if (mu_map_get_str(nodes, names[i]))
			return true;
	return false;
}

static bool started_during_wait(const struct story *s, uint64_t pos, int64_t usec)
{
	for (size_t i = 0; i < s->why->n_span && usec && pos <= s->end_pos; i++) {
		const Mu__WaitSpan *span = s->why->span[i];

		if (span->from_usec <= usec && (!span->has_to_usec || usec < span->to_usec))
			return true;
	}
	return false;
}

/* A run of JOB that started during the wait, or NULL. The runs before a requeue are only in the history. */
static int find_run_during_wait(struct story *s, const Mu__JobRow *job, const Mu__JobRow **ret)
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};
	uint8_t from[4], to[4];

	*ret = started_during_wait(s, job->start_pos, job->start_usec) ? job : NULL;
	if (*ret || !job->restarts)
		return 0;
	mu_put_be32(from, job->id);
	mu_put_be32(to, job->id);
	view__scan(s->a->source.v, s->a->source.snapshot, VIEW_HIST, (struct mu_view){from, sizeof from},
		   (struct mu_view){to, view__after_prefix(to, sizeof to)}, &scan);
	for (size_t i = 0; i < RUNS_EXAMINED && !*ret && view__scan_valid(&scan);
	     i++, view__scan_next(&scan)) {
		struct mu_view record = view__scan_value(&scan);

		if (record.len <= VIEW_HIST_HEAD)
			continue;
		struct mu_view run = view__record_job(record);

		if (pick_number(run, PB_JobRow_id_pos) == job->id_pos &&
		    !pick_number(run, PB_JobRow_imported) &&
		    started_during_wait(s, pick_number(run, PB_JobRow_start_pos),
					(int64_t)pick_number(run, PB_JobRow_start_usec)))
			*ret = (Mu__JobRow *)mu_pb_unpack(&mu__job_row__descriptor, run.data, run.len,
							  s->a->arena);
	}
	return view__scan_end(&scan, "reading history", s->a->err);
}

/* Backfill delays no planned start, so the other jobs matter more. */
static bool matters_more(const Mu__JobRow *a, const Mu__JobRow *b)
{
	return a->backfilled != b->backfilled ? b->backfilled : a->cpus_total > b->cpus_total;
}

static void count_later_job(struct story *s, const Mu__JobRow *job, const Mu__JobRow *named[LATER_NAMED])
{
	s->row->has_later_count = s->row->has_later_backfilled = true;
	s->row->later_count++;
	if (job->backfilled)
		s->row->later_backfilled++;
	for (size_t i = 0; i < LATER_NAMED && job; i++) {
		const Mu__JobRow *old = named[i];

		if (!old || matters_more(job, old)) {
			named[i] = job;
			job = old;
		}
	}
}

/* IDs grow with the time of submission, except that a task of an array gets its own when it starts. */
static int find_later_jobs(struct story *s)
{
	MU_CLEANUP(mu_map_clear) struct mu_map nodes = {0};
	const Mu__JobRow *job = s->why->job, *named[LATER_NAMED] = {0};
	uint32_t own_id = job->array_job ? job->array_job : job->id, offset = 1;
	char **names;

	for (size_t i = expand(s->why->wait ? job->plan_nodes : job->node_list, s->a->arena, &names); i--;)
		mu_map_put(&nodes, names[i], strlen(names[i]), names[i]);
	for (uint32_t missing = 0; offset <= LATER_EXAMINED && missing < MISSING_IDS_MAX; offset++) {
		Mu__JobRow *other = NULL;
		int code = answer_find_job_at(s->a, own_id + offset, s->end_pos, &other);

		if (code)
			return code;
		missing = other ? 0 : missing + 1;
		if (other && other->submit_pos > s->end_pos)
			break;
		if (!other || other->submit_pos <= job->submit_pos ||
		    !answer_may_see(s->a, other->uid, other->account))
			continue;
		const Mu__JobRow *run;

		code = find_run_during_wait(s, other, &run);
		if (code)
			return code;
		if (run && is_rival(job, &nodes, run))
			count_later_job(s, run, named);
	}
	s->row->has_later_cut = s->row->later_cut = offset > LATER_EXAMINED;
	s->row->later_job = (Mu__WaitJob **)mu_arena_alloc(s->a->arena, LATER_NAMED * sizeof(void *));
	for (size_t i = 0; i < LATER_NAMED && named[i]; i++)
		s->row->later_job[s->row->n_later_job++] = story_describe_job(s->a, named[i]);
	return 0;
}

/* Many users ask about pending jobs, and often. */
static int64_t allowed_steps(const Mu__Query *query, const Mu__WhyRow *why)
{
	enum { PENDING = 4, PAST = 16, THOROUGH = 32 };

	if (query->all_periods)
		return (int64_t)THOROUGH * SCH_WHY_STEPS;
	return (int64_t)(why->wait ? PENDING : PAST) * SCH_WHY_STEPS;
}

int answer_wait_story(struct answer *a, Mu__Moment *const *life, size_t count, uint64_t own_pos,
		      Mu__WhyRow *why)
{
	struct story s = {.a = a, .why = why, .own_pos = own_pos, .steps_left = allowed_steps(a->query, why)};

	s.row = mu_arena_alloc(a->arena, sizeof *s.row);
	mu__wait_story__init(s.row);
	make_steps(&s, life, count);
	if (!s.row->n_step)
		return 0;
	why->story = s.row;
	int code = explain_moves(&s);

	if (code == 0)
		code = find_later_jobs(&s);
	return code ? code : story_find_origins(&s);
}
