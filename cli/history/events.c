/* cli/history/events.c: muster events: what happens, as the log has it, one line each; muster wait: until jobs are in
 * a state.
 *
 * A line of JSON has its version in "v". Within one version members are only added; a reader passes over those that it
 * does not know. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>
#include <time.h>

#include "cli/args/words.h"
#include "cli/client/ask.h"
#include "cli/client/message.h"
#include "cli/client/pages.h"
#include "cli/client/people.h"
#include "cli/format/array.h"
#include "cli/format/dump.h"
#include "cli/args/filter.h"
#include "cli/client/failure.h"
#include "cli/client/query.h"
#include "cli/history/event_jobs.h"
#include "cli/history/event_stream.h"
#include "cli/history/event_text.h"
#include "cli/history/events.h"
#include "cli/history/life.h"
#include "cli/history/node_events.h"
#include "cli/format/model.h"
#include "proto/base/map.h"
#include "proto/base/printable.h"
#include "proto/schema/event.pb-c.h"
#include "proto/schema/event_type.h"
#include "proto/schema/pb.h"
#include "proto/schema/reply.h"
#include "proto/value/moment.h"
#include "proto/value/states.h"

enum { FOLLOW_MSEC = 20000, WAIT_TRIES_SEC = 60, WAIT_ERROR = -1 };

struct events {
	struct cli *cli;
	uint64_t from, to;
	const char *kinds, *users, *node;
	struct node_events *nodes;
	struct event_jobs jobs;
	struct mu_map cause; /* position and part of the moments of those jobs, whose events may not name them */
	bool json, follow;
	uint64_t left; /* lines still to be printed; 0: no bound */
	bool bounded;
};

static void events_done(struct events *v)
{
	mu_map_clear(&v->cause);
}

/* ---- filters ---- */

static bool is_cause(const struct events *v, const Mu__EventRow *row)
{
	const uint64_t key[] = {row->pos, row->part};

	return mu_map_get(&v->cause, key, sizeof key) != NULL;
}

/* With --job, drops the changes of other jobs. False if the event is not wanted. */
static bool select_changes(const struct events *v, const Mu__EventRow *row, struct event_changes *changes)
{
	if (node_events_match(v->nodes, row)) {
		node_events_describe(v->nodes, row, &v->cli->arena, changes);
		return true;
	}
	if (!v->jobs.count)
		return !v->node;
	return event_jobs_select(&v->jobs, &v->cli->arena, changes) || (changes->count && is_cause(v, row));
}

/* ---- lines ---- */

static void put_text(const Mu__EventRow *row, const struct event_changes *changes, struct mu_buf *out)
{
	const Mu__Author *author = row->event->author;
	char when[32];

	mu_date_print(row->time_usec, &cli_zone, when);
	mu_buf_printf(out, "@%" PRIu64 ".%u %s.%06d ", row->pos, row->part, when, (int)(row->time_usec % 1000000));
	if (author && (author->user || author->node))
		mu_buf_printf(out, "%s ", author->user ? author->user : author->node);
	if (row->code)
		mu_buf_printf(out, "(refused: %s) ", row->text && *row->text ? row->text : mu_strerror(row->code));
	mu_buf_printf(out, "%s: ", event_kind_name(row->event));
	event_changes_print(changes, out);
	out->len = mu_mask_unprintable(out->data, out->len, false);
	mu_buf_str(out, "\n");
}

static int print_event(void *arg, const Mu__EventRow *row, struct mu_err *err)
{
	struct mu_buf out MU_CLEANUP(mu_buf_free) = {0};
	struct events *v = arg;
	const Mu__Event *e = row->event;

	if ((v->kinds && !cli_in_list(v->kinds, event_kind_name(e))) ||
	    (v->users && (!e->author || !e->author->user || !cli_in_list(v->users, e->author->user))))
		return 0;
	bool skipped = (v->jobs.count || v->node) && e->kind_case == MU__EVENT__KIND_CONFIG_SET &&
		       !row->n_job_state && !is_cause(v, row) &&
		       !node_events_match(v->nodes, row); /* Its changes would cost a query. */
	struct event_changes changes = skipped ? (struct event_changes){0} : event_changes_with_states(v->cli, row);

	if (!select_changes(v, row, &changes))
		return 0;
	if (v->json)
		event_json_line(row, &changes, &out);
	else
		put_text(row, &changes, &out);
	fwrite(out.data, 1, out.len, v->cli->out);
	return v->bounded && !--v->left ? EVENT_STREAM_STOP : 0;
}

static int print_events(struct events *v, struct mu_err *err)
{
	struct event_stream s = {.cli = v->cli, .from = v->from, .to = v->to, .jobs = v->jobs.number, .job_count = v->jobs.count,
				 .only_jobs = v->jobs.count && !v->node, .with_job_states = true, .event = print_event, .arg = v};

	return event_stream_read(&s, v->follow, err);
}

/* The position that a query of that moment shows; 0 where it lies before the first that is kept. */
static int pos_at(struct cli *c, char *at, uint64_t *ret, struct mu_err *err)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__Query ask = cli_query_for(MU__WHAT__WHAT_CLUSTER);
	Mu__Reply *reply;

	ask.at = at;
	request.ask_case = MU__REQUEST__ASK_QUERY;
	request.query = &ask;
	int rc = cli_ask(c, &request, &reply, err);
	if (rc)
		return rc;
	if (reply->code && reply->code != MU_ENOENT)
		return mu_reply_error(reply, err);
	*ret = reply->code || reply->answer_case != MU__REPLY__ANSWER_ROWS ? 0 : reply->rows->pos;
	return 0;
}

static int pos_of(struct cli *c, int64_t usec, uint64_t *ret, struct mu_err *err)
{
	return pos_at(c, mu_arena_printf(&c->arena, "=%" PRId64, usec), ret, err);
}

int muster_current_position(struct cli *c, uint64_t *ret, struct mu_err *err)
{
	return pos_at(c, NULL, ret, err);
}

int muster_place_at(struct cli *c, int64_t usec, uint64_t *ret, struct mu_err *err)
{
	int rc = pos_of(c, usec - 1, ret, err);

	*ret += 1;
	return rc;
}

int muster_place(struct cli *c, const char *option, const char *text, bool first, uint64_t *ret,
		 struct mu_err *err)
{
	const char *digits = text + (*text == '@');
	int64_t n = 0;

	if (*text == '@' || !digits[strspn(digits, "0123456789")]) {
		int rc = mu_number_parse(option, digits, 1, INT64_MAX, &n, err);
		*ret = (uint64_t)n;
		return rc;
	}
	if (mu_moment_parse(text, cli_now_usec(), &cli_zone, &n, NULL))
		return mu_fail(err, MU_EINVAL, "Invalid time specification: \"%s\" for %s", text, option);
	int rc = pos_of(c, first ? n - 1 : n, ret, err);
	*ret += first;
	return rc;
}

static int read_from(struct events *v, const char *from, struct mu_err *err)
{
	if (!from) {
		int rc = v->follow ? muster_current_position(v->cli, &v->from, err) : 0;
		v->from = v->follow ? v->from + 1 : MAX(v->jobs.submit_pos, 1);
		return rc;
	}
	return muster_place(v->cli, "--from", from, true, &v->from, err);
}

static int read_jobs(struct events *v, const char *const *words, size_t count)
{
	struct mu_err err = {0};

	if (event_jobs_parse(v->cli, words, count, &v->jobs, &err) || event_jobs_find(v->cli, &v->jobs, &err))
		return cli_failed(v->cli, &err);
	for (size_t i = 0; i < v->jobs.count; i++) {
		void **rows;
		size_t moments;
		uint32_t id;

		if (life_id(v->cli, v->jobs.word[i], false, &id) || life_moments(v->cli, id, &rows, &moments))
			return 1;
		for (size_t k = 0; k < moments; k++) {
			const Mu__Moment *moment = rows[k];
			const uint64_t key[] = {moment->pos, moment->part};

			mu_map_put(&v->cause, key, sizeof key, rows[k]);
		}
	}
	return 0;
}

static int check_kinds(struct cli *c, const char *list, struct mu_err *err)
{
	size_t n;
	char **kind = cli_split(&c->arena, list, &n);

	for (size_t i = 0; i < n; i++)
		if (strcmp(kind[i], EVENT_KIND_HIDDEN) != 0 &&
		    !protobuf_c_message_descriptor_get_field_by_name(&mu__event__descriptor, kind[i]))
			return mu_fail(
			    err, MU_EINVAL,
			    "Unknown event type \"%s\" (examples: submitted, decided, node_update)", kind[i]);
	return 0;
}

/* LIST with "me" and UIDs as names. An unknown name stays, because it may be a former user's. */
static const char *user_names(struct cli *c, const char *list)
{
	size_t count;
	char **words = cli_split(&c->arena, list, &count);

	for (size_t i = 0; i < count; i++) {
		uint32_t uid;

		if (cli_user_id(words[i], &uid, &(struct mu_err){0})) {
			if (strcmp(words[i], "me") != 0) {
				if (!cli_has_generated_users(c))
					cli_say(c, "warning: there is no user %s on this host", words[i]);
				continue;
			}
			uid = getuid();
		}
		list = mu_arena_printf(&c->arena, "%s,%s", list, cli_user_name(&c->arena, uid));
	}
	return list;
}

int muster_events(struct cli *c, size_t count, char **words)
{
	const char *from = NULL, *to = NULL, *kind = NULL, *user = NULL, *job = NULL, *node = NULL,
		   *follow = NULL, *json = NULL, *limit = NULL;
	const struct muster_word list[] = {
	    {"from", MUSTER_VALUE, &from},   {"to", MUSTER_VALUE, &to},	       {"kind", MUSTER_VALUE, &kind},
	    {"user", MUSTER_VALUE, &user},   {"job", MUSTER_VALUE, &job},      {"node", MUSTER_VALUE, &node},
	    {"count", MUSTER_VALUE, &limit}, {"follow", MUSTER_FLAG, &follow}, {"json", MUSTER_MAYBE, &json}};
	MU_CLEANUP(node_events_done) struct node_events nodes = {0};
	MU_CLEANUP(events_done) struct events v = {.cli = c, .nodes = &nodes};
	struct mu_err err = {0};
	int left = muster_words(c, count, words, list, sizeof list / sizeof *list);

	if (left < 0 || muster_check_json(c, json))
		return 1;
	if (left && job) {
		cli_error(
		    c,
		    "usage: muster events [JOB...] [--from @POS|TIME] [--to @POS|TIME] [--kind KINDS] [--user "
		    "USERS] [--job JOBS] "
		    "[--node NODES] [--count N] [--follow] [--json]");
		return 1;
	}
	v.kinds = kind;
	v.users = user ? user_names(c, user) : NULL;
	v.node = node;
	v.json = json != NULL;
	v.follow = follow != NULL;
	if (job ? read_jobs(&v, &job, 1) : read_jobs(&v, (const char *const *)words, (size_t)left))
		return 1;
	v.bounded = limit != NULL;
	int64_t most = 0;
	int rc = limit ? mu_number_parse("--count", limit, 0, INT64_MAX, &most, &err) : 0;
	v.left = (uint64_t)most;
	if (!rc && kind)
		rc = check_kinds(c, kind, &err);
	if (!rc)
		rc = cli_open(c, &err);
	if (!rc && node)
		rc = node_events_open(&nodes, c, node, &err);
	if (!rc)
		rc = read_from(&v, from, &err);
	if (!rc && to)
		rc = muster_place(c, "--to", to, false, &v.to, &err);
	if (!rc && to && v.to < v.from)
		rc = mu_fail(&err, MU_EINVAL, "--to is earlier than --from or than the first log entry");
	if (!node)
		v.from = MAX(v.from, v.jobs.submit_pos);
	if (!rc && !(v.bounded && !v.left))
		rc = print_events(&v, &err);
	if (rc)
		cli_error(c, "%s", err.text);
	return rc != 0;
}

/* ---- wait ---- */

struct waiting {
	const char *word;
	struct cli_job_id id;
	Mu__WaitAsk ask;
	bool json, is_one_of_several;
};

/* What history has of it; of an array, a task that did not end well, if there is one. */
static int ended_state(struct cli *c, const struct waiting *w, const Mu__JobRow **ret, struct mu_err *err)
{
	Mu__Query ask = cli_query_for(MU__WHAT__WHAT_ACCT);
	void **rows;
	size_t n;

	cli_filter_job(c, &ask, w->ask.job);
	int rc = cli_query_all(c, &ask, &mu__hist_row__descriptor, &rows, &n, err);
	for (size_t i = 0; !rc && i < n; i++) {
		const Mu__JobRow *j = ((Mu__HistRow *)rows[i])->job;
		bool meant = j && (w->id.has_task ? cli_id_names(&w->id, j)
						  : j->id == w->ask.job || j->array_job == w->ask.job);
		if (meant && mu_job_state_ended(j->state) && (!*ret || (*ret)->state == JOB_COMPLETED))
			*ret = j;
	}
	return rc || *ret ? rc : mu_fail(err, MU_EJOBID, "%s; no such job exists", mu_strerror(MU_EJOBID));
}

static int wait_once(struct cli *c, const struct waiting *w, unsigned msec, const Mu__JobRow **ret,
		     struct mu_err *err)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__WaitAsk ask = w->ask;
	Mu__Reply *reply;

	*ret = NULL;
	ask.has_job = ask.has_wait_msec = ask.has_until = ask.has_state = 1;
	ask.wait_msec = msec;
	ask.until = 3;
	request.ask_case = MU__REQUEST__ASK_WAIT;
	request.wait = &ask;
	int rc = cli_ask_within(c, &request, msec + 10000, &reply, err);
	if (rc)
		return rc;
	if (reply->code == MU_EJOBID)
		return ended_state(c, w, ret, err);
	if (reply->code)
		return mu_reply_error(reply, err);
	*ret = reply->answer_case == MU__REPLY__ANSWER_JOB_ROW ? reply->job_row : NULL;
	/* Tasks that ended long before the last have left State. */
	return *ret && (*ret)->array_job && (*ret)->state == JOB_COMPLETED ? ended_state(c, w, ret, err) : 0;
}

/* Has it been there? A short job may have run between two looks. */
static bool reached(const Mu__JobRow *j, uint32_t state)
{
	if (state == JOB_PENDING)
		return true;
	if (state == JOB_RUNNING)
		return j->start_usec != 0 && j->state != JOB_PENDING;
	return j->state == state;
}

/* The exit status, or WAIT_ERROR. */
static int wait_for(struct cli *c, const struct waiting *w, int64_t until_usec, struct mu_err *ret_err)
{
	uint32_t state = w->ask.state;
	int64_t lost_usec = 0;

	for (;;) {
		const Mu__JobRow *row = NULL;
		struct mu_err err = {0};
		int64_t left = until_usec ? (until_usec - cli_now_usec()) / 1000 : FOLLOW_MSEC;
		unsigned msec = left > FOLLOW_MSEC ? FOLLOW_MSEC : left > 1 ? (unsigned)left : 1;
		int rc = wait_once(c, w, msec, &row, &err);
		bool away = rc == MU_ECONNECT || rc == MU_ETIMEOUT;
		lost_usec = !away ? 0 : lost_usec ? lost_usec : cli_now_usec();
		if (rc && (!away || cli_now_usec() - lost_usec > WAIT_TRIES_SEC * INT64_C(1000000))) {
			(void)mu_fail(ret_err, rc, "waiting for job %s: %s", w->word, err.text);
			return WAIT_ERROR;
		}
		if (row && (reached(row, state) || mu_job_state_ended(row->state))) {
			if (w->json)
				cli_model_job(cli_model_list_as(c, "jobs", "jobs_reply"), c, row);
			else if (w->is_one_of_several)
				fprintf(c->out, "%s %s\n", w->word, mu_job_state_long(row->state));
			else
				fprintf(c->out, "%s\n", mu_job_state_long(row->state));
			return !reached(row, state);
		}
		if (until_usec && cli_now_usec() >= until_usec) {
			cli_error(c, "job %s is not %s yet", w->word, mu_job_state_long(state));
			return 2;
		}
		if (!row) /* an answer without a row must not become a busy loop */
			nanosleep(&(struct timespec){.tv_nsec = 200000000}, NULL);
	}
}

static int read_waited(struct cli *c, struct waiting *w, struct mu_err *err)
{
	int64_t task = 0;

	if (cli_job_id_parse(&c->arena, w->word, &w->id, NULL) ||
	    (w->id.has_task &&
	     (!w->id.tasks || mu_number_parse("task", w->id.tasks, 0, UINT32_MAX, &task, NULL))))
		return mu_fail(err, MU_EJOBID,
			       "Invalid job id specified: %s; expected a job, a job array or one array task",
			       w->word);
	w->ask.job = w->id.job;
	w->ask.has_task = w->id.has_task;
	w->ask.task = (uint32_t)task;
	return cli_component(c, &w->id, &w->ask.job, err);
}

/* Waits for each job in turn, as W says. Returns the highest exit status. */
static int wait_for_all(struct cli *c, const struct event_jobs *jobs, struct waiting w, int64_t until_usec)
{
	int worst = 0;

	w.is_one_of_several = jobs->count > 1;
	for (size_t i = 0; i < jobs->count; i++) {
		struct mu_err err = {0};

		w.word = jobs->word[i];
		int status = read_waited(c, &w, &err) ? WAIT_ERROR : wait_for(c, &w, until_usec, &err);

		if (status == WAIT_ERROR)
			return cli_failed(c, &err);
		worst = MAX(worst, status);
		fflush(c->out);
	}
	return worst;
}

int muster_wait(struct cli *c, size_t count, char **words)
{
	const char *state = NULL, *limit = NULL, *json = NULL;
	const struct muster_word list[] = {
	    {"state", MUSTER_VALUE, &state}, {"timeout", MUSTER_VALUE, &limit}, {"json", MUSTER_FLAG, &json}};
	struct mu_err err = {0};
	struct event_jobs jobs;
	int64_t sec = 0;
	int left = muster_words(c, count, words, list, sizeof list / sizeof *list);

	if (left < 0)
		return 1;
	if (!left) {
		cli_error(c, "usage: muster wait JOB... [--state STATE] [--timeout SECONDS] [--json]");
		return 1;
	}
	struct waiting w = {.ask = MU__WAIT_ASK__INIT, .json = json != NULL};
	if (mu_job_state_parse(state ? state : "COMPLETED", &w.ask.state)) {
		MU_CLEANUP(mu_buf_free) struct mu_buf known = {0};

#define MU_JOB_STATE(name, number, compact, word, ...) mu_buf_printf(&known, "%s" word, known.len ? ", " : "");
#include "proto/value/states.def"
#undef MU_JOB_STATE
		cli_error(c, "Invalid job state specified: %s; expected one of %s", state, (char *)known.data);
		return 1;
	}
	/* A mistake in a later ID is reported before the wait for the first job. */
	if ((limit && mu_number_parse("--timeout", limit, 0, INT32_MAX, &sec, &err)) ||
	    event_jobs_parse(c, (const char *const *)words, (size_t)left, &jobs, &err) ||
	    (jobs.count > 1 && event_jobs_find(c, &jobs, &err)))
		return cli_failed(c, &err);
	return cli_model_list_end(c, wait_for_all(c, &jobs, w, limit ? cli_now_usec() + sec * 1000000 : 0));
}
