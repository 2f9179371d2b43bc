/* cli/history/undo_command.c: see undo_command.h. */
#include "cli/history/undo_command.h"

#include <inttypes.h>
#include <string.h>

#include "cli/client/caller.h"
#include "cli/client/people.h"
#include "cli/history/event_stream.h"
#include "cli/history/events.h"
#include "proto/schema/pb.h"
#include "proto/value/signals.h"

/* The requests of one command follow each other within this time. After a part, scancel waits for the controller. */
enum { SAME_COMMAND_USEC = 2000000, NEXT_PART_USEC = 15000000 };

bool undo_is_cancellation(const Mu__Event *e)
{
	return e->kind_case == MU__EVENT__KIND_JOB_SIGNAL && !e->job_signal->signal &&
	       !e->job_signal->has_step && e->author;
}

int64_t undo_command_gap_usec(const Mu__JobSignal *last)
{
	return last->n_job + last->n_some == MU_SIGNAL_IDS_PER_PART ? NEXT_PART_USEC : SAME_COMMAND_USEC;
}

/* One scancel sends whole jobs first and then array tasks, each in as many requests as it takes. */
bool undo_continues_command(const Mu__JobSignal *last, const Mu__JobSignal *next)
{
	size_t count = last->n_job + last->n_some;

	return count == MU_SIGNAL_IDS_MAX || count == MU_SIGNAL_IDS_PER_PART ||
	       (!last->n_some && !next->n_job);
}

/* Reads the events of STREAM from the time FROM_USEC on. */
static int read_since(struct event_stream *stream, int64_t from_usec, struct mu_err *err)
{
	int rc = muster_place_at(stream->cli, from_usec, &stream->from, err);

	return rc ? rc : event_stream_read(stream, false, err);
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

int undo_find_first_request(struct undo *u, struct mu_err *err)
{
	struct request first = {.pos = u->pos, .part = u->n, .time_usec = u->time_usec};

	for (;;) {
		struct look_back l = {.uid = u->event->author->uid, .target = first, .first = first};
		struct event_stream stream = {
		    .cli = u->c, .to = first.pos, .event = take_cancellation, .arg = &l};
		int rc = read_since(&stream, first.time_usec - NEXT_PART_USEC, err);

		if (rc)
			return rc;
		if (l.first.pos == first.pos && l.first.part == first.part)
			break;
		first = l.first;
	}
	u->pos = first.pos;
	u->n = first.part;
	return 0;
}

/* ---- the last action ---- */

static bool can_be_undone(const Mu__Event *e)
{
	switch (e->kind_case) {
	case MU__EVENT__KIND_NODE_UPDATE:
	case MU__EVENT__KIND_PARTITION_UPDATE:
	case MU__EVENT__KIND_CONFIG_SET:
	case MU__EVENT__KIND_ACCOUNTS_CHANGED:
	case MU__EVENT__KIND_JOB_UPDATE:
	case MU__EVENT__KIND_RESERVATION_CHANGED:
	case MU__EVENT__KIND_JOB_HOLD:
		return true;
	default:
		return undo_is_cancellation(e);
	}
}

static int take_own_action(void *arg, const Mu__EventRow *row, struct mu_err *err)
{
	struct undo *u = arg;
	const Mu__Author *author = row->event->author;
	bool own =
	    author && author->uid == cli_uid() && !author->node && !undo_same(author->verifier, "controller");

	if (own && !row->code && !row->event->undoes && can_be_undone(row->event)) {
		u->pos = row->pos;
		u->n = row->part;
	}
	return 0;
}

int undo_find_last(struct undo *u, struct mu_err *err)
{
	static const int64_t spans_sec[] = {60, 600, 3600, 86400};
	int64_t now_usec = cli_now_usec();

	for (size_t i = 0; i < sizeof spans_sec / sizeof *spans_sec; i++) {
		struct event_stream stream = {.cli = u->c, .event = take_own_action, .arg = u};
		int rc = read_since(&stream, now_usec - spans_sec[i] * 1000000, err);

		if (rc || u->pos)
			return rc;
	}
	return mu_fail(
	    err, MU_ENOENT,
	    "you did nothing in the last 24 hours that can be undone; muster events shows earlier positions");
}

/* ---- updates of several jobs ---- */

struct siblings {
	struct undo *u;
	struct mu_buf change; /* the packed spec of u->event */
	struct mu_buf text;
	size_t count;
};

static int take_update(void *arg, const Mu__EventRow *row, struct mu_err *err)
{
	enum { NAMED_MAX = 20 };
	MU_CLEANUP(mu_buf_free) struct mu_buf change = {0};
	struct siblings *s = arg;
	const Mu__Event *e = row->event, *own = s->u->event;

	if (row->time_usec > s->u->time_usec + SAME_COMMAND_USEC)
		return EVENT_STREAM_STOP;
	if (e->kind_case != MU__EVENT__KIND_JOB_UPDATE || row->code || e->undoes || !e->job_update->spec ||
	    !e->author || e->author->uid != own->author->uid || e->job_update->job == own->job_update->job)
		return 0;
	mu_pb_pack(&e->job_update->spec->base, &change);
	if (change.len != s->change.len || memcmp(change.data, s->change.data, change.len) != 0)
		return 0;
	if (s->count++ < NAMED_MAX)
		mu_buf_printf(&s->text, "%sjob %u (@%" PRIu64 ".%u)", s->text.len ? ", " : "",
			      e->job_update->job, row->pos, row->part);
	else if (s->count == NAMED_MAX + 1)
		mu_buf_str(&s->text, " and more");
	return 0;
}

int undo_name_other_updates(struct undo *u, struct mu_err *err)
{
	struct siblings s = {.u = u};
	struct event_stream stream = {.cli = u->c, .event = take_update, .arg = &s};
	int rc = 0;

	if (u->event->author && u->event->job_update->spec)
		mu_pb_pack(&u->event->job_update->spec->base, &s.change);
	if (s.change.len && u->steps)
		rc = read_since(&stream, u->time_usec - SAME_COMMAND_USEC, err);
	if (!rc && s.count)
		UNDO_CANNOT(u, "the same update of %s must be undone separately", (const char *)s.text.data);
	mu_buf_free(&s.change);
	mu_buf_free(&s.text);
	return rc;
}
