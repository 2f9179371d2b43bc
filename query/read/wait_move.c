/* query/read/wait_move.c: see wait_move.h. */
#include "query/read/wait_move.h"

#include <stdlib.h>

#include "proto/base/min_max.h"
#include "proto/schema/event_type.h"
#include "proto/value/states.h"
#include "proto/value/why.h"
#include "proto/value/why_event.h"
#include "query/read/moment.h"
#include "query/read/phase_nodes.h"
#include "query/store/moment_index.h"
#include "query/store/past.h"
#include "sched/why.h"

/* The scheduler reacts to an event at once, so only the entries just before a move are searched. */
enum { WINDOW_ENTRIES = 256, WINDOW_EVENTS = 2048, WINDOW_USEC = 30000000 };
enum { ELECTION_ENTRIES = 3, SECOND_USEC = 1000000, OVERDUE_USEC = 60 * SECOND_USEC };

static int in_log_order(const void *a, const void *b)
{
	const struct sch_logged_event *x = a, *y = b;

	if (x->at.pos != y->at.pos)
		return x->at.pos < y->at.pos ? -1 : 1;
	return (int)x->part - (int)y->part;
}

/* Gives MOVE the events that its first step had not seen. They are in WINDOW. */
static int read_window(struct story *s, struct mu_buf *window, struct sch_plan_move *move)
{
	uint64_t seen_pos = move->from->pos - 1;

	for (uint64_t pos = move->to->pos;
	     pos > seen_pos && move->to->pos - pos < WINDOW_ENTRIES && move->event_count < WINDOW_EVENTS;
	     pos--) {
		size_t first = move->event_count;
		int code = story_read_entry(s, pos, NULL, window);
		size_t count = window->len / sizeof *move->event;

		move->event = (const void *)window->data;
		if (code)
			return code;
		if (first < count && move->to->time_usec - move->event[first].at.time_usec > WINDOW_USEC)
			break;
		move->event_count = count;
		for (size_t i = first; i < count && pos == move->from->pos; i++) {
			struct face face;

			view__moment_event_face(move->event[i].bytes, &face);
			if (face.kind == MU__EVENT__KIND_DECIDED)
				seen_pos = pick_number(face.body, PB_Decided_basis);
		}
	}
	if (move->event_count)
		qsort(window->data, move->event_count, sizeof *move->event, in_log_order);
	return 0;
}

static bool starts_task(struct story *s, const struct sch_plan_move *move)
{
	for (size_t i = move->event_count; i-- && move->event[i].at.pos == move->to->pos;) {
		const Mu__Event *e = story_decode(s, &move->event[i]);

		for (size_t k = 0; e && e->kind_case == MU__EVENT__KIND_DECIDED && k < e->decided->n_start;
		     k++)
			if (e->decided->start[k]->job == move->job)
				return true;
	}
	return false;
}

/* Of the jobs that EVENT names, the one that matters most here. */
static uint32_t subject_of(const struct story *s, const Mu__Event *event, const struct sch_move_cause *found)
{
	uint32_t best = story_job_of(event, 0), id;

	if (event->kind_case == MU__EVENT__KIND_SUBMITTED)
		return found->submitted;
	for (size_t i = 0; (id = story_job_of(event, i)); i++) {
		if (mu_why_is_same_job(s->why->job, id))
			return id;
		if (id == found->overtaker)
			best = id;
	}
	return best;
}

/* If a request after AFTER_POS ended the run whose end ROW tells, ROW becomes that request. */
static int name_request(struct story *s, uint64_t after_pos, Mu__WaitEvent *row)
{
	Mu__Moment **life, *end = NULL;
	size_t count = 0;
	int code = answer_life(s->a, row->job->job, NULL, after_pos, WINDOW_ENTRIES, &life, &count);

	for (size_t i = 0; i < count && life[i]->pos < row->by->pos; i++) {
		if (!life[i]->job || life[i]->job->state != JOB_COMPLETING)
			end = NULL;
		else if (!end)
			end = life[i];
	}
	if (code || !end)
		return code;
	code = answer_cause(s->a, end, row->job->job, NULL, false);
	if (end->event == MU__EVENT__KIND_JOB_SIGNAL || end->event == MU__EVENT__KIND_JOB_REQUEUE) {
		row->kind = end->event == MU__EVENT__KIND_JOB_SIGNAL ? MU_WAIT_EVENT(JOB_CANCELLED)
								     : MU_WAIT_EVENT(JOB_REQUEUED);
		end->job = NULL;
		row->by = end;
	}
	return code;
}

static int describe_cause(struct story *s, const struct sch_plan_move *move,
			  const struct sch_move_cause *found, Mu__WaitEvent **ret)
{
	const struct sch_logged_event *logged = &move->event[found->index];
	const Mu__Event *event = found->is_time ? NULL : story_decode(s, logged);
	Mu__WaitEventKind by_time = found->overtaker ? MU_WAIT_EVENT(PRIORITIES) : MU_WAIT_EVENT(TIME);
	Mu__WaitEvent *row = event ? story_describe_event(s, logged, event)
				   : story_new_event(s, by_time, logged->at.pos, logged->at.time_usec);
	bool is_other_request = mu_why_is_request(row->by) && row->kind != MU_WAIT_EVENT(NODES_CHANGED);

	*ret = row;
	if (found->node_change && !is_other_request) {
		row->kind = found->node_change;
		row->name = found->nodes;
		row->node_reason = found->node_reason;
		return 0;
	}
	int code = event ? story_find_job(s, subject_of(s, event, found), &row->job) : 0;
	bool is_in_queue = move->to->start_usec || mu_why_same_wait(move->to->reason, move->from->reason);

	if (code == 0 && row->job && row->kind == MU_WAIT_EVENT(JOB_ENDED))
		code = name_request(s, move->from->pos, row);
	return code || !is_in_queue ? code : story_find_job(s, found->overtaker, &row->overtaker);
}

static void note_refusal(void *arg, uint64_t pos, uint32_t part, int32_t code, struct mu_view text)
{
	mu_map_put_u64(arg, part, arg);
}

/* Whether LOGGED changed the cluster, the job itself, or the time limit or priority of another. */
static int is_plausible(struct story *s, const struct sch_logged_event *logged, bool *ret)
{
	MU_CLEANUP(mu_map_clear) struct mu_map refused = {0};
	struct face face;

	view__moment_event_face(logged->bytes, &face);
	const Mu__Event *event =
	    mu_event_type(face.kind).subject == MU_SUBJECT_JOBS ? story_decode(s, logged) : NULL;

	*ret = mu_event_type(face.kind).bisect == MU_BISECT_YES;
	if (event) {
		Mu__WaitEventKind kind = story_describe_event(s, logged, event)->kind;

		*ret = kind == MU_WAIT_EVENT(JOB_TIME_LIMIT) || kind == MU_WAIT_EVENT(JOB_PRIORITY) ||
		       mu_why_is_same_job(s->why->job, subject_of(s, event, &(struct sch_move_cause){0}));
	}
	if (!*ret)
		return 0;
	int code =
	    view_refusals(s->a->source.v, logged->at.pos, logged->at.pos, note_refusal, &refused, s->a->err);

	*ret = !mu_map_get_u64(&refused, logged->part);
	return code;
}

/* Without the scheduler, the best guess is the last plausible change just before. */
static int presume_cause(struct story *s, const struct sch_plan_move *move, Mu__WaitEvent **ret)
{
	size_t index = move->event_count;
	bool is_found = false;
	int code = 0;

	*ret = story_new_event(s, MU_WAIT_EVENT(UNKNOWN), move->to->pos, move->to->time_usec);
	while (code == 0 && !is_found && index && move->event[index - 1].at.pos > move->from->pos)
		code = is_plausible(s, &move->event[--index], &is_found);
	if (code == 0 && is_found)
		code = describe_cause(s, move, &(struct sch_move_cause){.index = index}, ret);
	(*ret)->has_presumed = (*ret)->presumed = true;
	return code;
}

bool story_is_overdue(const Mu__PlanStep *from, const Mu__PlanStep *to)
{
	return from->start_usec && from->start_usec <= to->time_usec && to->start_usec &&
	       to->start_usec < to->time_usec + OVERDUE_USEC;
}

/* The election that ended a silence of the log, if that accounts for most of the delay; else NULL. */
static Mu__WaitEvent *find_leaderless_time(struct story *s, const struct sch_plan_move *move)
{
	uint64_t middle_pos = 0;

	if (view_pos_at(s->a->source.v, move->from->start_usec + move->to->delay_usec / 2, &middle_pos,
			&(struct mu_err){0}))
		return NULL;
	for (size_t i = 0; i < move->event_count; i++) {
		const struct sch_logged_event *logged = &move->event[i];
		bool ends_silence =
		    logged->at.pos > middle_pos && logged->at.pos <= middle_pos + ELECTION_ENTRIES;
		const Mu__Event *event = ends_silence ? story_decode(s, logged) : NULL;

		if (event && event->kind_case == MU__EVENT__KIND_LEADER_ELECTED)
			return story_describe_event(s, logged, event);
	}
	return NULL;
}

/* Names what had the nodes just before the delay ended. Leaves *RET NULL if it finds nothing. */
static int explain_overdue(struct story *s, const struct sch_plan_move *move, Mu__WaitEvent **ret)
{
	struct view_past *past = NULL;
	Mu__WaitRow *wait = NULL;
	uint64_t pos = 0;

	*ret = find_leaderless_time(s, move);
	if (*ret)
		return 0;
	int code = view_pos_at(s->a->source.v, move->to->time_usec - SECOND_USEC, &pos, s->a->err);

	if (code == 0)
		code = story_past(s, MU_MAX(pos, move->from->pos), &past);
	if (!past)
		return code == MU_ENOTREADY ? 0 : code;
	if (sch_explain_wait(past->state, move->job, NULL, &s->steps_left, s->a->arena, &wait) == 0)
		code = answer_wait_stalls(s->a, past->state, wait);
	view__past_put(s->a->source.v, past);
	if (code || !wait)
		return code;
	uint32_t holder = wait->n_obstacle && wait->obstacle[0]->n_job ? wait->obstacle[0]->job[0]->job : 0;

	if (!holder && !wait->n_stall)
		return 0;
	*ret = story_new_event(s, MU_WAIT_EVENT(OVERDUE), move->to->pos, move->to->time_usec);
	(*ret)->stall = wait->stall;
	(*ret)->n_stall = wait->n_stall;
	return story_find_job(s, holder, &(*ret)->job);
}

/* A node is marked as not responding only after it has been silent for a while. */
static int find_start_of_silence(struct story *s, Mu__WaitEvent *event)
{
	struct view_past *past = NULL;
	int code = story_past(s, event->by->pos, &past);

	if (!past)
		return code;
	code = answer_node_stalls(s->a, past->state, event);
	view__past_put(s->a->source.v, past);
	return code;
}

int story_explain_move(struct story *s, const Mu__PlanStep *from, Mu__PlanStep *to)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf window = {0};
	const Mu__JobRow *job = s->why->job;
	struct sch_plan_move move = {
	    .job = from->pos < s->own_pos ? job->array_job : job->id, .from = from, .to = to};
	struct view_past *past = NULL;
	struct sch_move_cause found;
	int code = read_window(s, &window, &move);

	if (code == 0 && story_is_overdue(from, to))
		code = explain_overdue(s, &move, &to->cause);
	if (code || (!to->cause && move.job == job->array_job && from->start_usec && starts_task(s, &move)))
		return code;
	if (!to->cause && move.event_count)
		code = story_past(s, move.event->at.pos - 1, &past);
	if (past) {
		bool is_found = sch_explain_move(past->state, &move, &s->steps_left, s->a->arena, &found);

		view__past_put(s->a->source.v, past);
		if (is_found)
			code = describe_cause(s, &move, &found, &to->cause);
	}
	if (code == 0 && (!to->cause || to->cause->kind == MU_WAIT_EVENT(UNKNOWN)))
		code = presume_cause(s, &move, &to->cause);
	if (code == 0)
		(void)story_redact_event(s, to->cause);
	if (code == 0 && to->cause->kind == MU_WAIT_EVENT(NODES_SILENT) && to->cause->name)
		code = find_start_of_silence(s, to->cause);
	return code;
}
