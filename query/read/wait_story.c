/* query/read/wait_story.c: see wait_story.h. */
#include "query/read/wait_story.h"

#include <string.h>

#include "proto/schema/pb.h"
#include "proto/value/states.h"
#include "query/read/wait_origin.h"
#include "query/read/wait_shares.h"
#include "query/store/hist.h"
#include "sched/why.h"

enum { LATER_NAMED = 3, LATER_EXAMINED = 1000, RUNS_EXAMINED = 16, MISSING_IDS_MAX = 32 };

/* ---- later jobs ---- */

static bool is_rival(const Mu__JobRow *job, const struct mu_map *nodes, const Mu__JobRow *other)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	char **names;

	if (job->partition && other->partition && strcmp(job->partition, other->partition) == 0)
		return true;
	for (size_t i = story_expand_nodes(other->node_list, &arena, &names); i--;)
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

/* IDs grow with the time of submission, except that a task of an array gets its own when it starts. */
static int find_later_jobs(struct story *s)
{
	MU_CLEANUP(mu_map_clear) struct mu_map nodes = {0};
	const Mu__JobRow *job = s->why->job;
	uint32_t own_id = job->array_job ? job->array_job : job->id, offset = 1;
	const char *node_list = s->why->wait ? job->plan_nodes : job->node_list;
	char **names;

	s->row->later_job = (Mu__WaitJob **)mu_arena_alloc(s->a->arena, LATER_NAMED * sizeof(void *));
	for (size_t i = story_expand_nodes(node_list, s->a->arena, &names); i--;)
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
		if (!run || !is_rival(job, &nodes, run))
			continue;
		s->row->has_later_count = s->row->has_later_backfilled = true;
		s->row->later_backfilled += run->backfilled;
		if (s->row->later_count++ < LATER_NAMED)
			s->row->later_job[s->row->n_later_job++] = story_describe_job(s->a, run);
	}
	s->row->has_later_cut = s->row->later_cut = offset > LATER_EXAMINED;
	return 0;
}

/* Many users ask about pending jobs, and often. */
static int64_t allowed_steps(const struct answer *a, const Mu__WhyRow *why)
{
	enum { PENDING = 4, PAST = 16, THOROUGH = 32 };

	if (a->query->all_periods)
		return (int64_t)THOROUGH * SCH_WHY_STEPS;
	if (why->wait && cpu_share_is_spent(&a->source.v->pending_stories))
		return SCH_WHY_STEPS;
	return (int64_t)(why->wait ? PENDING : PAST) * SCH_WHY_STEPS;
}

int answer_wait_story(struct answer *a, Mu__Moment *const *life, size_t count, uint64_t own_pos,
		      Mu__WhyRow *why)
{
	int64_t steps = allowed_steps(a, why);
	struct story s = {.a = a, .why = why, .own_pos = own_pos, .steps_left = steps};

	if (!why->n_span)
		return 0;
	const Mu__WaitSpan *last = why->span[why->n_span - 1];

	s.end_usec = last->has_to_usec ? last->to_usec : a->source.now_usec;
	s.end_pos = a->source.pos;
	for (size_t i = count; last->has_to_usec && i > 0 && life[i - 1]->time_usec >= s.end_usec; i--)
		s.end_pos = life[i - 1]->pos;
	s.row = why->story = mu_arena_alloc(a->arena, sizeof *s.row);
	mu__wait_story__init(s.row);
	int code = story_divide(&s);

	if (why->wait && !a->query->all_periods)
		cpu_share_charge(&a->source.v->pending_stories, steps - s.steps_left);
	if (code == 0)
		code = story_find_origins(&s);
	return code || a->query->no_periods ? code : find_later_jobs(&s);
}
