/* cli/history/event_stream.c: see event_stream.h. */
#include "cli/history/event_stream.h"

#include <time.h>

#include "cli/client/ask.h"
#include "cli/client/safe_text.h"
#include "log/client/progress.h"
#include "proto/base/map.h"
#include "proto/schema/field_numbers.h"
#include "proto/schema/pb.h"
#include "proto/schema/reply.h"

enum { FOLLOW_MSEC = 20000, LATE_MSEC = 10000, PACE_MSEC = 50 };

/* Jobs and their states are decoded one by one: thousands at once would exceed the decoder's bound on memory. */
static const Mu__EventRow *unpack_row(struct cli *c, struct mu_view bytes)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf rest = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf jobs = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf states = {0};
	struct mu_pb_field f;

	while (mu_pb_next(&bytes, &f)) {
		void *item = NULL;

		if (f.number == PB_EventRow_job)
			item = cli_unpack(c, &mu__job_row__descriptor, f.bytes, &c->arena);
		else if (f.number == PB_EventRow_job_state)
			item = cli_unpack(c, &mu__job_state_change__descriptor, f.bytes, &c->arena);
		if (item)
			mu_buf_add(f.number == PB_EventRow_job ? &jobs : &states, &item, sizeof item);
		else
			mu_buf_add(&rest, f.whole.data, f.whole.len);
	}
	Mu__EventRow *row =
	    bytes.len || !rest.len
		? NULL
		: cli_unpack(c, &mu__event_row__descriptor, (struct mu_view){rest.data, rest.len}, &c->arena);
	if (row && jobs.len) {
		row->job = mu_arena_dup(&c->arena, jobs.data, jobs.len);
		row->n_job = jobs.len / sizeof(void *);
	}
	if (row && states.len) {
		row->job_state = mu_arena_dup(&c->arena, states.data, states.len);
		row->n_job_state = states.len / sizeof(void *);
	}
	return row;
}

static int take_rows(struct event_stream *s, const Mu__Rows *rows, struct mu_err *err)
{
	uint64_t last = s->to && s->to < rows->pos ? s->to : rows->pos;
	int rc = 0;

	progress_pause();
	for (size_t i = 0; i < rows->n_row && !rc; i++) {
		const Mu__EventRow *row =
		    unpack_row(s->cli, (struct mu_view){rows->row[i].data, rows->row[i].len});

		rc = row && row->event ? s->event(s->arg, row, err)
				       : mu_fail(err, MU_EPROTO, "Malformed event in the controller's reply");
	}
	progress_resume();
	s->end = rows->pos;
	s->at_end = rows->next_key.len != 8;
	if (!rc)
		s->from = !s->at_end	    ? mu_get_be64(rows->next_key.data)
			  : last >= s->from ? last + 1
					    : s->from;
	return rc;
}

static int read_page(struct event_stream *s, struct mu_err *err)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__Query query = MU__QUERY__INIT;
	Mu__Reply *reply;

	query.has_what = query.has_from_pos = query.has_to_pos = 1;
	query.what = MU__WHAT__WHAT_EVENTS;
	query.from_pos = s->from;
	query.to_pos = s->to;
	query.job = s->jobs;
	query.n_job = s->job_count;
	query.has_with_job_states = query.with_job_states = s->with_job_states;
	query.event_kind = (uint32_t *)s->kinds;
	query.n_event_kind = s->kind_count;
	query.has_without_names = query.without_names = s->without_names;
	query.has_slim = query.slim = s->only_jobs;
	request.ask_case = MU__REQUEST__ASK_QUERY;
	request.query = &query;
	int rc = cli_ask(s->cli, &request, &reply, err);
	if (rc)
		return rc;
	if (reply->code)
		return mu_reply_error(reply, err);
	if (reply->answer_case != MU__REPLY__ANSWER_ROWS)
		return mu_fail(err, MU_EPROTO, "The controller's reply has no events");
	return take_rows(s, reply->rows, err);
}

static int wait_for_entry(struct event_stream *s, unsigned msec, struct mu_err *err)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__LogAsk ask = MU__LOG_ASK__INIT;
	Mu__Reply *reply;

	ask.has_from = ask.has_to = ask.has_max_bytes = 1;
	ask.from = s->from;
	ask.to = s->to;
	ask.has_wait_msec = ask.has_wait_only = ask.wait_only = 1;
	ask.wait_msec = msec;
	ask.max_bytes = 1;
	request.ask_case = MU__REQUEST__ASK_LOG;
	request.log = &ask;
	int rc = cli_ask_within(s->cli, &request, msec + LATE_MSEC, &reply, err);

	return rc ? rc : mu_reply_error(reply, err);
}

/* Replies go into an arena of their own, so that a year of events does not stay in memory. */
static int exchange(struct event_stream *s, unsigned wait_msec, struct mu_err *err)
{
	int rc = cli_open(s->cli, err);
	struct mu_arena lasting = s->cli->arena;

	if (rc)
		return rc;
	s->cli->arena = (struct mu_arena){0};
	rc = wait_msec ? wait_for_entry(s, wait_msec, err) : read_page(s, err);
	mu_arena_free(&s->cli->arena);
	s->cli->arena = lasting;
	return rc;
}

int event_stream_page(struct event_stream *s, struct mu_err *err)
{
	return exchange(s, 0, err);
}

int event_stream_wait(struct event_stream *s, unsigned msec, struct mu_err *err)
{
	return exchange(s, msec ? msec : 1, err);
}

int event_stream_read(struct event_stream *s, bool follow, struct mu_err *err)
{
	uint64_t first = s->from;
	int rc;

	progress_begin("Reading events");
	do {
		rc = event_stream_page(s, err);
		uint64_t last = s->to ? s->to : s->end;
		progress_set(s->from - first, last > first ? last - first : 0);
	} while (!rc && !s->at_end);
	progress_end();
	while (!rc && follow && (!s->to || s->from <= s->to) && !fflush(s->cli->out)) {
		/* On a busy cluster, ask for batches instead of for each entry. */
		if (s->at_end)
			nanosleep(&(struct timespec){.tv_nsec = PACE_MSEC * 1000000L}, NULL);
		rc = s->at_end ? event_stream_wait(s, FOLLOW_MSEC, err) : 0;
		if (!rc)
			rc = event_stream_page(s, err);
	}
	return rc == EVENT_STREAM_STOP ? 0 : rc;
}
