/* cli/web/events.c: see events.h. */
#include "cli/web/events.h"

#include <inttypes.h>
#include <string.h>

#include "cli/format/array.h"
#include "cli/history/event_jobs.h"
#include "cli/history/event_stream.h"
#include "cli/history/event_text.h"
#include "cli/history/events.h"
#include "cli/client/pages.h"
#include "log/os/clock.h"
#include "proto/value/json.h"

enum {
	WAIT_MSEC = 2000, /* also how soon a client that has left is noticed */
	PACE_MSEC = 50,	  /* on a busy cluster, entries are read in batches */
	RETRY_MSEC = 1000
};

struct follower {
	struct event_stream stream;
	struct event_jobs jobs;
	struct mu_buf *out;
	uint64_t resume_pos; /* of this position, parts up to RESUME_PART were sent before */
	int64_t resume_part;
	bool ended;
};

/* An ID is POSITION[.PART][-GENERATION]. Generations that earlier releases counted up are left out, as they did. */
static uint64_t id_generation(const struct cli *c)
{
	return c->generation > UINT32_MAX ? c->generation : 0;
}

static void end_id(const struct follower *f, const char *next)
{
	if (id_generation(f->stream.cli))
		mu_buf_printf(f->out, "-%" PRIu64, id_generation(f->stream.cli));
	mu_buf_printf(f->out, "\n%s", next);
}

static int write_event(void *arg, const Mu__EventRow *row, struct mu_err *err)
{
	struct follower *f = arg;

	if (row->pos == f->resume_pos && row->part <= f->resume_part)
		return 0;
	struct event_changes changes = event_changes_with_states(f->stream.cli, row);

	if (f->jobs.count && !event_jobs_select(&f->jobs, &f->stream.cli->arena, &changes))
		return 0;
	mu_buf_printf(f->out, "id: %" PRIu64 ".%u", row->pos, row->part);
	end_id(f, "data: ");
	event_json_line(row, &changes, f->out);
	mu_buf_str(f->out, "\n");
	return 0;
}

static int read_page(struct follower *f, struct mu_buf *out, struct mu_err *err)
{
	f->out = out;
	int code = event_stream_page(&f->stream, err);
	if (code)
		return code;
	if (f->stream.from > f->resume_pos) {
		mu_buf_printf(out, "id: %" PRIu64, f->stream.from - 1);
		end_id(f, "\n");
	} else { /* this controller is behind the client, whose ID must not go back */
		mu_buf_str(out, ":\n\n");
	}
	f->ended = f->stream.to && f->stream.at_end;
	return 0;
}

static bool is_transient(int code)
{
	return code == MU_ECONNECT || code == MU_ETIMEOUT || code == MU_EBUSY || code == MU_ENOTREADY ||
	       code == MU_ENOTLEADER || code == MU_ENOQUORUM;
}

static void write_error(const struct mu_err *err, struct mu_buf *out)
{
	mu_buf_str(out, "event: error\ndata: ");
	struct mu_json j = json_line(out);
	json_text(&j, "description", err->text);
	json_number(&j, "error_number", mu_error_slurm_number(err->code));
	json_text(&j, "error", mu_strerror(err->code));
	json_line_end(&j);
	mu_buf_str(out, "\n");
}

static bool next_piece(struct web_request *r, struct mu_buf *out)
{
	struct follower *f = r->stream_state;
	struct mu_err err = {0};
	int code = 0;

	mu_buf_reset(&r->result.messages);
	if (r->out.len) { /* the first page */
		mu_buf_add(out, r->out.data, r->out.len);
		mu_buf_free(&r->out);
		return true;
	}
	if (f->ended)
		return false;
	if (f->stream.at_end) {
		clock_sleep_msec(PACE_MSEC);
		code = event_stream_wait(&f->stream, WAIT_MSEC, &err);
	}
	if (!code)
		code = read_page(f, out, &err);
	if (is_transient(code)) {
		mu_buf_printf(out, ": %s; retrying\n\n", mu_strerror(code));
		clock_sleep_msec(RETRY_MSEC);
	} else if (code) {
		write_error(&err, out);
		f->ended = true;
	}
	return true;
}

static int resume(struct web_request *r, struct follower *f)
{
	char *suffix = mu_arena_strdup(&r->arena, r->last_event_id);
	char *part = strsep(&suffix, "-");
	const char *pos_text = strsep(&part, ".");
	int64_t pos = 0, generation = 0;
	uint64_t end = 0;

	if (mu_number_parse("position", pos_text, 0, INT64_MAX - 1, &pos, NULL) ||
	    (suffix && mu_number_parse("generation", suffix, 1, INT64_MAX, &generation, NULL)) ||
	    (part && mu_number_parse("part", part, 0, UINT32_MAX, &f->resume_part, NULL)))
		return mu_fail(&r->err, MU_EINVAL,
			       "Invalid Last-Event-ID: \"%.64s\"; send the last id of the stream",
			       r->last_event_id);
	if (muster_log_end(&r->cli, &end, &r->err))
		return r->err.code;
	if (r->cli.generation && (uint64_t)generation != id_generation(&r->cli))
		return mu_fail(&r->err, MU_EINVAL,
			       "Last-Event-ID \"%.64s\" is from before a restore; start a new stream",
			       r->last_event_id);
	f->resume_pos = part ? (uint64_t)pos : 0;
	f->stream.from = (uint64_t)pos + (!part || !pos);
	return 0;
}

static int find_start(struct web_request *r, struct follower *f)
{
	const char *from = web_query_time(r, "from");

	if (r->last_event_id)
		return resume(r, f);
	if (from)
		return muster_place(&r->cli, "from", from, true, &f->stream.from, &r->err);
	if (f->jobs.submit_pos) {
		f->stream.from = f->jobs.submit_pos;
		return 0;
	}
	int code = f->stream.to ? 0 : muster_current_position(&r->cli, &f->stream.from, &r->err);
	f->stream.from++;
	return code;
}

/* ?at= is where the stream ends. */
static int find_end(struct web_request *r, struct follower *f)
{
	const char *at = r->cli.at;

	r->cli.at = NULL;
	if (!at)
		return 0;
	if (muster_place(&r->cli, "at", at[0] == '@' ? at : web_query_time(r, "at"), false, &f->stream.to,
			 &r->err))
		return r->err.code;
	return f->stream.to
		   ? 0
		   : mu_fail(&r->err, MU_ENOENT, "The log has no events up to %s", web_query(r, "at"));
}

static int find_jobs(struct web_request *r, struct follower *f)
{
	const char *list = web_query(r, "job");

	if (!list)
		return 0;
	/* Names are not accepted, because one could mean another job when the stream is resumed. */
	f->jobs.word = (const char **)cli_split_ids(&r->arena, list, &f->jobs.count);
	if (!f->jobs.count)
		return mu_fail(&r->err, MU_EINVAL, "Invalid job list: \"%.64s\"; give IDs, as in job=42,43",
			       list);
	if (event_jobs_find(&r->cli, &f->jobs, &r->err))
		return r->err.code;
	f->stream.jobs = f->jobs.number;
	f->stream.job_count = f->jobs.count;
	return 0;
}

int web_events(struct web_request *r)
{
	struct follower *f = mu_arena_alloc(&r->arena, sizeof *f);

	f->stream =
	    (struct event_stream){.cli = &r->cli, .with_job_states = true, .event = write_event, .arg = f};
	if (find_end(r, f) || find_jobs(r, f) || find_start(r, f) || read_page(f, &r->out, &r->err))
		return r->err.code;
	r->stream_state = f;
	r->stream_next = next_piece;
	return 0;
}
