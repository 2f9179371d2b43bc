/* cli/web/views/entry.c: see entry.h. */
#include "cli/web/views/entry.h"

#include <stdlib.h>
#include <strings.h>

#include "cli/client/ask.h"
#include "cli/history/event_stream.h"
#include "cli/history/event_text.h"
#include "cli/web/views/common.h"
#include "proto/schema/event_type.h"

/* A search reads ranges of doubling length, and gives up after so many entries. */
enum { RANGE_FIRST = 8, SEARCH_MAX = 1 << 18, EVENTS_MAX = 200, CHANGES_MAX = 200 };

struct search {
	struct web_request *request;
	uint32_t job;
	bool wants_last; /* of the entries of a range, and not the first */
	uint64_t pos;	 /* of the entry found; 0: none */
	int64_t time_usec;
	size_t event_count, omitted;
	struct mu_buf events;
};

static void search_done(struct search *s)
{
	mu_buf_free(&s->events);
}

static int take_event(void *arg, const Mu__EventRow *row, struct mu_err *err)
{
	struct search *s = arg;

	if (mu_event_type(row->event->kind_case).subject == MU_SUBJECT_ROUTINE)
		return 0;
	if (s->pos && row->pos != s->pos && !s->wants_last)
		return EVENT_STREAM_STOP;
	struct event_changes changes = event_changes(&s->request->cli, row);
	if (!changes.count)
		return 0;
	if (row->pos != s->pos) {
		mu_buf_reset(&s->events);
		s->event_count = s->omitted = 0;
	}
	s->pos = row->pos;
	s->time_usec = row->time_usec;
	size_t kept = s->event_count == EVENTS_MAX  ? 0
		      : changes.count < CHANGES_MAX ? changes.count
						    : CHANGES_MAX;
	s->omitted += changes.count - kept;
	changes.count = kept;
	if (kept) {
		mu_buf_str(&s->events, s->event_count++ ? "," : "");
		event_json_line(row, &changes, &s->events);
	}
	return 0;
}

static int read_range(struct search *s, uint64_t from, uint64_t to)
{
	struct web_request *r = s->request;
	struct event_stream stream = {
	    &r->cli, from, to, .jobs = &s->job, .job_count = s->job != 0, .event = take_event, .arg = s};

	return event_stream_read(&stream, false, &r->err);
}

static int search_backward(struct search *s, uint64_t to)
{
	int code = 0;

	s->wants_last = true;
	for (uint64_t length = RANGE_FIRST; !code && !s->pos && to && length <= SEARCH_MAX; length *= 2) {
		uint64_t from = to > length ? to - length + 1 : 1;

		code = read_range(s, from, to);
		to = from - 1;
	}
	return code;
}

static int search_forward(struct search *s, uint64_t from)
{
	int code = 0;

	for (uint64_t length = RANGE_FIRST; !code && !s->pos && length <= SEARCH_MAX; length *= 2) {
		code = read_range(s, from, from + length - 1);
		from += length;
	}
	return code;
}

static void ignore_row(void *arg, struct mu_view row)
{
}

int view_entry(struct web_request *r)
{
	MU_CLEANUP(search_done) struct search s = {.request = r};
	Mu__Query query = view_query(MU__WHAT__WHAT_CLUSTER);
	const char *seek = web_query(r, "seek");
	bool forward = seek && strcasecmp(seek, "next") == 0;
	int64_t job = 0;

	if (seek && !forward && strcasecmp(seek, "previous") != 0)
		return mu_fail(&r->err, MU_EINVAL, "Invalid seek: \"%.64s\"; expected next or previous",
			       seek);
	if (view_number(r, "job", 1, UINT32_MAX, &job) ||
	    cli_query(&r->cli, &query, ignore_row, NULL, &r->err))
		return r->err.code;
	s.job = (uint32_t)job;
	uint64_t pos = r->cli.pos;
	int64_t now_usec = r->cli.now_usec;
	/* The last entry before a time of day precedes that moment; the entry of a position is the moment. */
	bool is_position = r->cli.at && *r->cli.at == '@';
	int code = !seek     ? read_range(&s, pos, pos)
		   : forward ? search_forward(&s, pos + 1)
			     : search_backward(&s, pos - is_position);
	if (code)
		return code;
	r->cli.pos = pos; /* describing a change of configuration asks about other moments */
	r->cli.now_usec = now_usec;
	struct mu_json j = view_reply(r);
	view_json_time(&j, "position", (int64_t)s.pos);
	view_json_time(&j, "time_usec", s.time_usec);
	json_unsigned(&j, "omitted_changes", s.omitted);
	view_json_elements(&j, "events", &s.events);
	return 0;
}
