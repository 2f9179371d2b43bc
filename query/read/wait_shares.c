/* query/read/wait_shares.c: see wait_shares.h. */
#include "query/read/wait_shares.h"

#include <stdlib.h>

#include "proto/base/min_max.h"
#include "proto/schema/pb.h"
#include "proto/value/states.h"
#include "proto/value/why.h"
#include "query/store/ckpt.h"

#define CAUSE(name) MU__WAIT_CAUSE__CAUSE_##name
#define KIND(name) MU__OBSTACLE_KIND__OBSTACLE_##name

enum { SLICES = 100, CAUSES = CAUSE(SCHEDULER) + 1, DETAILS_MAX = 2, DETAIL_PERCENT_MIN = 10 };
/* After an election, nodes need some time to report what has ended meanwhile. */
enum { CATCH_UP_USEC = 30000000 };

struct slice {
	Mu__WaitPart *subject; /* one for each cause and obstacle */
	int64_t from_usec, usec;
	uint64_t pos;
	int64_t elected_usec; /* the next entry is an election at that time; else 0 */
};

struct division {
	struct story *s;
	struct sch_state *st;	/* moves forward through the wait */
	struct mu_map subjects; /* by a text that tells them apart */
	struct mu_buf slices;
	int64_t usec_left;
	int64_t slice_steps; /* what the last slice has cost */
};

static void division_done(struct division *d)
{
	sch_state_free(d->st);
	mu_map_clear(&d->subjects);
	mu_buf_free(&d->slices);
}

static Mu__WaitPart *new_part(struct division *d, Mu__WaitCause cause, const struct slice *first)
{
	Mu__WaitPart part = MU__WAIT_PART__INIT;

	part.has_cause = part.has_usec = part.has_from_usec = part.has_pos = true;
	part.cause = cause;
	part.from_usec = first->from_usec;
	part.pos = first->pos;
	return mu_arena_dup(d->s->a->arena, &part, sizeof part);
}

/* O may be NULL, and is copied. */
static void set_subject(struct division *d, Mu__WaitCause cause, const Mu__Obstacle *o, struct slice *slice)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf key = {0}, packed MU_CLEANUP(mu_buf_free) = {0};

	mu_buf_printf(&key, "%d", cause);
	if (o && (o->kind == KIND(RESOURCES) || o->kind == KIND(PRIORITY)) && o->n_job) {
		mu_buf_printf(&key, " job %u %d", o->job[0]->job, o->job[0]->state == JOB_COMPLETING);
	} else if (o) {
		uint32_t job_or_reason = o->item ? o->item->job : o->reason;
		const char *name = o->name ? o->name : "";
		const char *node = o->n_node ? o->node[0]->name : "";

		mu_buf_printf(&key, " %d %d %u %s %s", o->kind, o->never, job_or_reason, name, node);
	}
	slice->subject = mu_map_get(&d->subjects, key.data, key.len);
	if (slice->subject)
		return;
	slice->subject = new_part(d, cause, slice);
	mu_map_put(&d->subjects, key.data, key.len, slice->subject);
	if (!o || cause == CAUSE(SCHEDULER))
		return;
	mu_pb_pack(&o->base, &packed);
	slice->subject->obstacle =
	    (Mu__Obstacle *)mu_pb_unpack(&mu__obstacle__descriptor, packed.data, packed.len, d->s->a->arena);
}

/* Brings the state to POS in the cheaper way. MU_ENOENT if that is purged, or costs too much. */
static int move_to(struct division *d, uint64_t pos)
{
	struct answer *a = d->s->a;
	uint64_t rows = 0, entries = 0;
	int64_t replay_steps = d->st && sch_pos(d->st) <= pos
				   ? (int64_t)(pos - sch_pos(d->st)) * STEPS_PER_PAST_ENTRY
				   : INT64_MAX;
	int code = view__ckpt_distance(a->source.v, pos, &rows, &entries, a->err);
	int64_t load_steps = (int64_t)(rows * STEPS_PER_PAST_ROW + entries * STEPS_PER_PAST_ENTRY);
	/* A first state that takes most of the steps would explain only a hundredth of the wait. */
	int64_t affordable = d->st ? d->s->steps_left : d->s->steps_left / 2;

	if (code || MU_MIN(load_steps, replay_steps) > affordable)
		return code ? code : MU_ENOENT;
	d->s->steps_left -= MU_MIN(load_steps, replay_steps);
	if (replay_steps <= load_steps)
		return view__fold_unchecked(a->source.v, d->st, pos, NULL, a->err);
	d->st = sch_state_free(d->st);
	code = view_state_at(a->source.v, pos, &d->st, a->err);
	if (code == 0)
		sch_digest_on_demand(d->st);
	return code;
}

static int examine(struct division *d, struct slice *slice)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena scratch = {0};
	struct story *s = d->s;
	struct sch_wait_question question = story_question(s->a, s->why->job, slice->pos < s->own_pos);
	int64_t steps_before = s->steps_left;
	bool is_first = !d->st;
	struct logged_event next;
	Mu__Obstacle *obstacle = NULL;
	int code = move_to(d, slice->pos);

	if (code == 0)
		code = story_read_event(s, slice->pos + 1, 0, &next);
	if (code)
		return code;
	if (next.event && next.event->kind_case == MU__EVENT__KIND_LEADER_ELECTED)
		slice->elected_usec = next.time_usec;
	if (is_first) /* The first load does not recur. */
		steps_before = s->steps_left;
	question.nodes = s->why->job->start_usec && !s->why->job->restarts ? s->why->job->node_list : NULL;
	Mu__WaitCause cause = sch_explain_cause(d->st, &question, &s->steps_left, &scratch, &obstacle);

	set_subject(d, cause, obstacle, slice);
	d->slice_steps = steps_before - s->steps_left;
	return 0;
}

/* The part of the wait from FROM_USEC to TO_USEC has one pending reason. */
static int slice_period(struct division *d, int64_t from_usec, int64_t to_usec, uint32_t reason)
{
	struct slice last = {0};

	/* The present reason may have begun with the last event, and then gets a slice without a length. */
	while (from_usec < to_usec || (!last.subject && d->s->why->wait && to_usec == d->s->end_usec)) {
		int64_t affordable = MU_MAX(d->s->steps_left / (2 * d->slice_steps + 1), 1);
		int64_t usec = MU_MAX(d->s->why->waited_usec / SLICES, d->usec_left / affordable) + 1;
		struct slice slice = {.from_usec = from_usec, .usec = MU_MIN(usec, to_usec - from_usec)};
		int code =
		    view_pos_at(d->s->a->source.v, from_usec + slice.usec / 2, &slice.pos, d->s->a->err);

		if (code == 0 && last.subject && slice.pos == last.pos) {
			slice.subject = last.subject;
			slice.elected_usec = last.elected_usec;
		} else if (code == 0 && reason == REASON_None && slice.usec < usec) {
			set_subject(d, CAUSE(SCHEDULER), NULL, &slice);
		} else if (code == 0) {
			code = examine(d, &slice);
		}
		if (code == MU_ENOENT || code == MU_ENOTREADY)
			set_subject(d, CAUSE(NOT_EXAMINED), NULL, &slice);
		else if (code)
			return code;
		mu_buf_add(&d->slices, &slice, sizeof slice);
		from_usec += slice.usec;
		d->usec_left -= slice.usec;
		last = slice;
	}
	return 0;
}

/* When the obstacle O ended by itself, as far as that is known; else 0. Nodes report the true end of a job afterwards. */
static int64_t own_end_usec(const struct division *d, const Mu__Obstacle *o)
{
	Mu__JobRow *holder = NULL;

	if (!o || !o->n_job)
		return o ? o->until_usec : 0;
	if (o->job[0]->state != JOB_RUNNING ||
	    answer_find_job_at(d->s->a, o->job[0]->job, d->s->end_pos, &holder) || !holder)
		return 0;
	return holder->state == JOB_RUNNING ? 0 : holder->end_usec;
}

/* The time without a leader has cost nothing while the obstacle from before it lasted. */
static void charge_elections(struct division *d, struct slice *slice, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		size_t last = i;

		if (!slice[i].elected_usec)
			continue;
		while (last + 1 < count && slice[last + 1].subject == slice[i].subject)
			last++;
		bool lasts = last + 1 == count && d->s->why->wait;

		/* A slice is examined at its middle. */
		if (!lasts &&
		    slice[last].from_usec + slice[last].usec / 2 < slice[i].elected_usec + CATCH_UP_USEC &&
		    slice[i].from_usec + slice[i].usec / 2 >= own_end_usec(d, slice[i].subject->obstacle))
			set_subject(d, CAUSE(NO_CONTROLLER), NULL, &slice[i]);
	}
}

static int longest_first(const void *a, const void *b)
{
	const Mu__WaitPart *x = *(Mu__WaitPart *const *)a, *y = *(Mu__WaitPart *const *)b;

	if (x->usec != y->usec)
		return x->usec > y->usec ? -1 : 1;
	return x->from_usec < y->from_usec ? -1 : 1;
}

static void add_up(struct division *d, const struct slice *slices, size_t count)
{
	struct mu_arena *arena = d->s->a->arena;
	Mu__WaitStory *row = d->s->row;
	Mu__WaitPart *shares[CAUSES] = {0}, *period = NULL;

	row->period = mu_arena_alloc(arena, (count + 1) * sizeof(void *));
	row->share = mu_arena_alloc(arena, sizeof shares);
	for (size_t i = 0; i < count; i++) {
		const struct slice *slice = &slices[i];
		Mu__WaitCause cause = slice->subject->cause;

		if (!period || period->cause != cause || period->from_usec + period->usec != slice->from_usec)
			period = row->period[row->n_period++] = new_part(d, cause, slice);
		if (!shares[cause]) {
			shares[cause] = row->share[row->n_share++] = new_part(d, cause, slice);
			shares[cause]->detail = mu_arena_alloc(arena, d->subjects.count * sizeof(void *));
		}
		if (!slice->subject->usec && slice->subject->obstacle && (slice->usec || i + 1 == count))
			shares[cause]->detail[shares[cause]->n_detail++] = slice->subject;
		period->usec += slice->usec;
		shares[cause]->usec += slice->usec;
		slice->subject->usec += slice->usec;
	}
	qsort((void *)row->share, row->n_share, sizeof(void *), longest_first);
	for (size_t i = 0; i < row->n_share; i++) {
		Mu__WaitPart *share = row->share[i];

		qsort((void *)share->detail, share->n_detail, sizeof(void *), longest_first);
		share->n_detail = MU_MIN(share->n_detail, DETAILS_MAX);
		while (share->n_detail > 1 &&
		       share->detail[share->n_detail - 1]->usec < share->usec / 100 * DETAIL_PERCENT_MIN)
			share->n_detail--;
	}
}

int story_divide(struct story *s)
{
	MU_CLEANUP(division_done) struct division d = {.s = s, .usec_left = s->why->waited_usec};
	Mu__WaitSpan *const *span = s->why->span;

	for (size_t first = 0, last = 0; first < s->why->n_span; first = ++last) {
		while (last + 1 < s->why->n_span && span[last + 1]->from_usec == span[last]->to_usec &&
		       mu_why_same_wait(span[last + 1]->reason, span[first]->reason))
			last++;
		int code = slice_period(&d, span[first]->from_usec,
					span[last]->has_to_usec ? span[last]->to_usec : s->end_usec,
					span[first]->reason);

		if (code)
			return code;
	}
	charge_elections(&d, (void *)d.slices.data, d.slices.len / sizeof(struct slice));
	add_up(&d, (void *)d.slices.data, d.slices.len / sizeof(struct slice));
	return 0;
}
