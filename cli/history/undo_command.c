/* cli/history/undo_command.c: see undo_command.h. */
#include "cli/history/undo_command.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "cli/client/account_request.h"
#include "cli/client/caller.h"
#include "cli/client/people.h"
#include "cli/history/events.h"
#include "log/client/restore.h"
#include "proto/base/credential.h"
#include "proto/schema/pb.h"
#include "proto/value/signals.h"

/* After a part, scancel waits for the controller. That is usually short, and reading less of the log costs less. */
enum { NEXT_PART_USEC = 15000000, SHORT_LOOK_USEC = 250000 };

bool undo_is_cancellation(const Mu__Event *e)
{
	return e->kind_case == MU__EVENT__KIND_JOB_SIGNAL && !e->job_signal->signal &&
	       !e->job_signal->has_step && e->author;
}

static bool is_marked(const Mu__JobSignal *request)
{
	return request->flags & (MU_SIGNAL_FIRST_PART | MU_SIGNAL_LATER_PART);
}

int64_t undo_command_gap_usec(const Mu__JobSignal *last)
{
	if (is_marked(last) || last->n_job + last->n_some == MU_SIGNAL_IDS_PER_PART)
		return NEXT_PART_USEC;
	return UNDO_BURST_USEC;
}

bool undo_continues_command(const Mu__JobSignal *last, const Mu__JobSignal *next)
{
	size_t count = last->n_job + last->n_some;

	if (is_marked(last) || is_marked(next))
		return is_marked(last) && next->flags & MU_SIGNAL_LATER_PART;
	/* One scancel sends whole jobs first and then array tasks, each in as many requests as it takes. */
	return count == MU_SIGNAL_IDS_MAX || count == MU_SIGNAL_IDS_PER_PART ||
	       (!last->n_some && !next->n_job);
}

/* Reads the events of STREAM from the time FROM_USEC on. */
static int read_since(struct event_stream *stream, int64_t from_usec, struct mu_err *err)
{
	int rc = muster_place_at(stream->cli, from_usec, &stream->from, err);

	return rc ? rc : event_stream_read(stream, false, err);
}

void undo_select_signals(struct event_stream *stream)
{
	static const uint32_t kind = MU__EVENT__KIND_JOB_SIGNAL;

	stream->kinds = &kind;
	stream->kind_count = 1;
	stream->without_names = true;
}

static int note_restoration(void *found, const Mu__EventRow *row, struct mu_err *err)
{
	if (row->event->kind_case != MU__EVENT__KIND_SUBMITTED ||
	    !mu_restored_from(row->event->submitted->spec))
		return 0;
	*(bool *)found = true;
	return EVENT_STREAM_STOP;
}

int undo_has_restored_since(struct undo *u, uint64_t pos, bool *ret, struct mu_err *err)
{
	static const uint32_t kind = MU__EVENT__KIND_SUBMITTED;
	struct event_stream stream = {.cli = u->c,
				      .from = pos,
				      .kinds = &kind,
				      .kind_count = 1,
				      .without_names = true,
				      .event = note_restoration,
				      .arg = ret};

	*ret = false;
	return event_stream_read(&stream, false, err);
}

/* ---- the first request of a scancel ---- */

struct request {
	uint64_t pos;
	uint32_t part;
	int64_t time_usec;
	Mu__JobSignal counts; /* its arrays are not valid */
};

struct look_back {
	uint32_t uid;
	struct request target, first, previous; /* FIRST begins the command of PREVIOUS */
};

static int take_cancellation(void *arg, const Mu__EventRow *row, struct mu_err *err)
{
	struct look_back *l = arg;

	if (!undo_is_cancellation(row->event) || row->code || row->event->author->uid != l->uid)
		return 0;
	struct request next = {row->pos, row->part, row->time_usec, *row->event->job_signal};
	bool in_time = l->previous.pos &&
		       next.time_usec <= l->previous.time_usec + undo_command_gap_usec(&l->previous.counts);

	if (!in_time || !undo_continues_command(&l->previous.counts, &next.counts))
		l->first = next;
	l->previous = next;
	return next.pos == l->target.pos && next.part == l->target.part ? EVENT_STREAM_STOP : 0;
}

static int find_first_cancellation(struct undo *u, struct mu_err *err)
{
	struct request first = {u->pos, u->n, u->time_usec, *u->event->job_signal};
	int64_t span_usec = SHORT_LOOK_USEC;

	while (!(first.counts.flags & MU_SIGNAL_FIRST_PART)) {
		struct look_back l = {.uid = u->event->author->uid, .target = first, .first = first};
		struct event_stream stream = {
		    .cli = u->c, .to = first.pos, .event = take_cancellation, .arg = &l};

		undo_select_signals(&stream);
		int rc = read_since(&stream, first.time_usec - span_usec, err);

		if (rc)
			return rc;
		if (l.first.pos != first.pos || l.first.part != first.part)
			first = l.first;
		else if (span_usec < NEXT_PART_USEC)
			span_usec = NEXT_PART_USEC;
		else
			break;
	}
	u->pos = first.pos;
	u->n = first.part;
	u->time_usec = first.time_usec;
	return 0;
}

/* ---- scontrol update of several jobs, and sacctmgr ----
 *
 * Events do not name their command. A series of them counts as one if a user sends the same change from one host
 * without a pause, and no job in it was submitted or updated earlier in the series. */

struct series {
	const struct undo *u;
	struct mu_arena arena;
	struct mu_buf events; /* pointers into ARENA */
	struct mu_buf change; /* what they have in common */
	struct mu_map jobs;   /* "ID TASKS" of the jobs submitted or updated since FIRST */
	struct request first, last;
	const Mu__Event *latest;      /* the event at LAST */
	size_t others, others_within; /* events of this kind from elsewhere since FIRST; those before LAST */
	bool has_target;
};

static void series_clear(struct series *s)
{
	mu_buf_free(&s->events);
	mu_buf_free(&s->change);
	mu_map_clear(&s->jobs);
	mu_arena_free(&s->arena);
	*s = (struct series){.u = s->u};
}

static bool is_by_person(const Mu__Event *e)
{
	return e->author && !e->author->node &&
	       mu_credential_named(e->author->verifier) != MU_CREDENTIAL_CONTROLLER;
}

/* NULL if it exceeds the decoder's bound on memory. */
static Mu__Event *copy_event(const Mu__Event *e, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};

	mu_pb_pack(&e->base, &bytes);
	return (Mu__Event *)mu_pb_unpack(&mu__event__descriptor, bytes.data, bytes.len, arena);
}

/* Appends what all events of E's command have in common; nothing if that is unknown. */
static void describe_change(const Mu__Event *e, struct mu_buf *out)
{
	if (e->undoes) {
		mu_buf_printf(out, "undo %" PRIu64, e->undoes);
	} else if (e->kind_case == MU__EVENT__KIND_JOB_UPDATE) {
		Mu__JobUpdate update = *e->job_update;

		update.has_job = update.has_component = 0;
		update.tasks = NULL;
		update.filtered = NULL;
		update.n_resolved = 0;
		mu_pb_pack(&update.base, out);
	} else if (e->accounts_changed->line) {
		mu_buf_str(out, e->accounts_changed->line);
	}
}

static const char *job_key(struct series *s, uint32_t job, const char *tasks)
{
	return mu_arena_printf(&s->arena, "%u %s", job, tasks ? tasks : "");
}

/* Whether sacctmgr may have had to leave further changes of the command to another request. */
static bool is_full_request(const Mu__AccountsChanged *changed)
{
	for (size_t i = 0; i < changed->n_change; i++)
		if (mgr_moves_account(changed->change[i]))
			return true;
	return changed->n_change >= MGR_CHANGES_PER_REQUEST - 1 ||
	       mu__accounts_changed__get_packed_size(changed) > MGR_REQUEST_BYTES_MAX / 2;
}

static bool continues_series(struct series *s, const Mu__EventRow *row, const struct mu_buf *change)
{
	const Mu__JobUpdate *update = row->event->job_update;

	if (!change->len || change->len != s->change.len ||
	    memcmp(change->data, s->change.data, change->len) != 0)
		return false;
	if (row->event->kind_case == MU__EVENT__KIND_ACCOUNTS_CHANGED)
		return is_full_request(s->latest->accounts_changed);
	return !mu_map_get_str(&s->jobs, job_key(s, update->job, update->tasks));
}

static int extend_series(struct series *s, const Mu__EventRow *row, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf change = {0};

	describe_change(row->event, &change);
	if (!continues_series(s, row, &change)) {
		if (s->has_target)
			return EVENT_STREAM_STOP;
		series_clear(s);
		describe_change(row->event, &s->change);
	}
	Mu__Event *copy = copy_event(row->event, &s->arena);

	if (!copy)
		return mu_fail(err, MU_EPROTO, "the event at @%" PRIu64 " is too large", row->pos);
	s->last = (struct request){.pos = row->pos, .part = row->part, .time_usec = row->time_usec};
	if (!s->events.len)
		s->first = s->last;
	s->latest = copy;
	mu_buf_add(&s->events, &copy, sizeof(void *));
	s->others_within = s->others;
	s->has_target = s->has_target || (row->pos == s->u->pos && row->part == s->u->n);
	return 0;
}

static int take_series_event(void *arg, const Mu__EventRow *row, struct mu_err *err)
{
	struct series *s = arg;
	const Mu__Event *e = row->event, *own = s->u->event;
	int rc = 0;

	if (row->time_usec > s->last.time_usec + UNDO_BURST_USEC) {
		if (s->has_target)
			return EVENT_STREAM_STOP;
		series_clear(s);
	}
	if (row->submitted)
		mu_map_put_str(&s->jobs, job_key(s, row->submitted, NULL), s);
	if (row->code || e->kind_case != own->kind_case)
		return 0;
	if (e->author && e->author->uid == own->author->uid && undo_same(e->author->host, own->author->host))
		rc = extend_series(s, row, err);
	else
		s->others++;
	if (e->kind_case == MU__EVENT__KIND_JOB_UPDATE)
		mu_map_put_str(&s->jobs, job_key(s, e->job_update->job, e->job_update->tasks), s);
	return rc;
}

static int find_series(struct undo *u, struct mu_err *err)
{
	MU_CLEANUP(series_clear) struct series s = {.u = u};

	/* Read from further back until the pause before the series is in view. */
	for (int64_t span_usec = 2 * (int64_t)UNDO_BURST_USEC;; span_usec *= 4) {
		struct event_stream stream = {.cli = u->c, .event = take_series_event, .arg = &s};
		int64_t from_usec = u->time_usec - span_usec;

		series_clear(&s);
		int rc = read_since(&stream, from_usec, err);

		if (rc || !s.has_target)
			return rc;
		if (s.first.time_usec - from_usec > UNDO_BURST_USEC)
			break;
	}
	u->events = mu_arena_dup(&u->c->arena, s.events.data, s.events.len);
	u->event_count = s.events.len / sizeof(void *);
	for (size_t i = 0; i < u->event_count; i++)
		u->events[i] = copy_event(u->events[i], &u->c->arena);
	u->event = u->events[0];
	u->pos = s.first.pos;
	u->n = s.first.part;
	u->time_usec = s.first.time_usec;
	u->last_pos = s.last.pos;
	u->mixed_accounts = u->mixed_accounts || s.others_within;
	return 0;
}

int undo_find_command(struct undo *u, struct mu_err *err)
{
	Mu__Event__KindCase kind = u->event->kind_case;

	u->events = &u->event;
	u->event_count = 1;
	u->last_pos = u->pos;
	if (undo_is_cancellation(u->event))
		return find_first_cancellation(u, err);
	if (u->event->author &&
	    (kind == MU__EVENT__KIND_JOB_UPDATE || kind == MU__EVENT__KIND_ACCOUNTS_CHANGED))
		return find_series(u, err);
	return 0;
}

/* ---- the last action ---- */

/* --last must not pass over an action that undo refuses: it would revert an older one instead. Submissions are no
 * actions, but show that a cancellation was undone. They must come last. */
static const uint32_t kinds_read[] = {
    MU__EVENT__KIND_NODE_UPDATE,      MU__EVENT__KIND_PARTITION_UPDATE, MU__EVENT__KIND_CONFIG_SET,
    MU__EVENT__KIND_ACCOUNTS_CHANGED, MU__EVENT__KIND_JOB_UPDATE,	MU__EVENT__KIND_RESERVATION_CHANGED,
    MU__EVENT__KIND_JOB_HOLD,	      MU__EVENT__KIND_JOB_TOP,		MU__EVENT__KIND_JOB_REQUEUE,
    MU__EVENT__KIND_JOB_SUSPEND,      MU__EVENT__KIND_JOB_SIGNAL,	MU__EVENT__KIND_SUBMITTED};
enum { ACTION_KINDS = sizeof kinds_read / sizeof *kinds_read - 1 };

static bool is_action(const Mu__Event *e)
{
	if (e->kind_case == MU__EVENT__KIND_JOB_SIGNAL)
		return undo_is_cancellation(e);
	for (size_t i = 0; i < ACTION_KINDS; i++)
		if (kinds_read[i] == e->kind_case)
			return true;
	return false;
}

struct action {
	uint64_t pos;
	uint32_t part;
	int64_t time_usec;
	Mu__Event *event;
	bool undone;
	struct action *earlier;
};

struct actions {
	struct mu_arena arena;
	struct action *latest;
	uint64_t first_cancellation_pos; /* 0: there is none */
	struct mu_map by_pos;		 /* position -> struct action */
	struct mu_map cancelled;	 /* job or array ID -> the latest struct action that cancelled it */
};

static void actions_done(struct actions *a)
{
	mu_map_clear(&a->by_pos);
	mu_map_clear(&a->cancelled);
	mu_arena_free(&a->arena);
	*a = (struct actions){0};
}

/* The action that E reverts, or NULL. */
static struct action *reverted_by(const struct actions *all, const Mu__Event *e)
{
	if (e->kind_case == MU__EVENT__KIND_SUBMITTED) {
		const char *origin = mu_restored_from(e->submitted->spec);

		return origin ? mu_map_get_u64(&all->cancelled, strtoull(origin, NULL, 10)) : NULL;
	}
	struct action *a = e->undoes ? mu_map_get_u64(&all->by_pos, e->undoes) : NULL;

	return a && a->event->kind_case == e->kind_case ? a : NULL;
}

static int take_own_action(void *arg, const Mu__EventRow *row, struct mu_err *err)
{
	struct actions *all = arg;
	const Mu__Event *e = row->event;

	if (row->code)
		return 0;
	struct action *reverted = reverted_by(all, e);

	if (reverted)
		reverted->undone = true;
	if (!is_by_person(e) || e->author->uid != cli_uid() || e->undoes || !is_action(e))
		return 0;
	struct action a = {row->pos, row->part,	 row->time_usec, copy_event(e, &all->arena),
			   false,    all->latest};

	if (!a.event)
		return mu_fail(err, MU_EPROTO, "the event at @%" PRIu64 " is too large", row->pos);
	all->latest = mu_arena_dup(&all->arena, &a, sizeof a);
	mu_map_put_u64(&all->by_pos, row->pos, all->latest);
	if (undo_is_cancellation(e) && !all->first_cancellation_pos)
		all->first_cancellation_pos = row->pos;
	for (size_t i = 0; undo_is_cancellation(e) && i < row->n_job; i++)
		mu_map_put_u64(&all->cancelled, undo_job_family(row->job[i]), all->latest);
	return 0;
}

/* Reading submissions and the jobs of each cancellation is costly, and matters only if some job was restored. */
static int read_actions(struct undo *u, int64_t from_usec, struct actions *all, struct mu_err *err)
{
	struct event_stream stream = {.cli = u->c,
				      .kinds = kinds_read,
				      .kind_count = ACTION_KINDS,
				      .without_names = true,
				      .event = take_own_action,
				      .arg = all};
	bool has_restored = false;
	int rc = read_since(&stream, from_usec, err);

	if (!rc && all->first_cancellation_pos)
		rc = undo_has_restored_since(u, all->first_cancellation_pos, &has_restored, err);
	if (rc || !has_restored)
		return rc;
	actions_done(all);
	stream.kind_count++;
	stream.without_names = false;
	return read_since(&stream, from_usec, err);
}

/* Selects the latest command that began at FROM_USEC or later and was not undone. Leaves u->pos if there is none. */
static int find_last_since(struct undo *u, int64_t from_usec, struct mu_err *err)
{
	MU_CLEANUP(actions_done) struct actions all = {0};
	int rc = read_actions(u, from_usec, &all, err);

	for (const struct action *a = all.latest; a && !rc;) {
		struct undo command = {
		    .c = u->c, .pos = a->pos, .n = a->part, .time_usec = a->time_usec, .event = a->event};
		Mu__Event__KindCase kind = a->event->kind_case;
		bool undone = false;

		rc = undo_find_command(&command, err);
		if (rc || command.time_usec < from_usec)
			break;
		for (; a && (a->pos > command.pos || (a->pos == command.pos && a->part >= command.n));
		     a = a->earlier)
			undone = undone || (a->undone && a->event->kind_case == kind);
		if (!undone || (u->running && kind == MU__EVENT__KIND_JOB_SIGNAL)) {
			u->pos = command.pos;
			u->n = command.n;
			break;
		}
	}
	return rc;
}

int undo_find_last(struct undo *u, struct mu_err *err)
{
	static const int64_t spans_sec[] = {4, 15, 60, 600, 3600, 86400};
	int64_t now_usec = cli_now_usec();

	for (size_t i = 0; i < sizeof spans_sec / sizeof *spans_sec; i++) {
		int rc = find_last_since(u, now_usec - spans_sec[i] * 1000000, err);

		if (rc || u->pos)
			return rc;
	}
	return mu_fail(err, MU_ENOENT,
		       "you did nothing in the last 24 hours that can still be undone; muster events shows "
		       "earlier positions");
}
