/* cli/history/life.c: the lives of jobs and nodes, moment by moment, each with its cause and author. */
#include "cli/history/life.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "cli/args/words.h"
#include "cli/client/ask.h"
#include "cli/client/login_name.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/format/array.h"
#include "cli/format/dump.h"
#include "cli/args/filter.h"
#include "cli/client/failure.h"
#include "cli/client/query.h"
#include "cli/client/safe_text.h"
#include "cli/format/model.h"
#include "cli/history/event_stream.h"
#include "cli/history/event_text.h"
#include "log/client/progress.h"
#include "proto/schema/event.pb-c.h"
#include "proto/schema/event_type.h"
#include "proto/schema/pb.h"
#include "proto/value/gpu_drain.h"
#include "proto/value/states.h"
#include "cli/history/filter_changes.h"
#include "proto/base/credential.h"
#include "proto/value/moment.h"

void life_cause(const Mu__Moment *m, struct mu_buf *out)
{
	if (m->event == MU__EVENT__KIND_DECIDED)
		mu_buf_printf(out, "decided in scheduling cycle %" PRIu64, m->pass);
	else if (m->event == MU__EVENT__KIND_JOB_HOLD && m->job && m->job->state == JOB_PENDING &&
		 m->job->reason != REASON_JobHeldUser && m->job->reason != REASON_JobHeldAdmin)
		mu_buf_str(out, "released");
	else
		mu_buf_str(out, m->event ? mu_event_type(m->event).name : "a purged log entry");
	if (m->user && m->verifier && mu_credential_named(m->verifier) != MU_CREDENTIAL_CONTROLLER)
		mu_buf_printf(out, " by %s", m->user);
	if (m->host && m->event != MU__EVENT__KIND_DECIDED)
		mu_buf_printf(out, " from %s", m->host);
	mu_buf_printf(out, ", @%" PRIu64, m->pos);
}

int life_task(struct cli *c, const struct cli_job_id *id, bool alone, uint32_t *ret)
{
	uint32_t shared = 0;
	Mu__Query query = cli_query_for(MU__WHAT__WHAT_ACCT);
	struct mu_err err = {0};
	void **rows;
	size_t n = 0;
	char *end = NULL;
	unsigned long task = id->has_task && id->tasks ? strtoul(id->tasks, &end, 10) : 0;

	*ret = id->job;
	if (!id->has_task)
		return 0;
	cli_filter_job(c, &query, id->job);
	if (end && cli_query_all(c, &query, &mu__hist_row__descriptor, &rows, &n, &err) == 0)
		for (size_t i = 0; i < n; i++) {
			const Mu__JobRow *j = ((Mu__HistRow *)rows[i])->job;
			if (j && !*end && j->has_array_task && j->array_job == id->job && j->array_task == task) {
				*ret = j->id;
				return 0;
			}
			if (j && (j->state == JOB_PENDING || !alone) && cli_id_names(id, j))
				shared = j->id;
		}
	if (shared && !alone) {
		*ret = shared;
		return 0;
	}
	if (shared)
		cli_error(c,
			  "Task %s of array %u has no separate history while it is pending; specify the "
			  "array's job id",
			  id->tasks, id->job);
	else
		cli_error(c, "Invalid job id specified: %u_%s", id->job, id->tasks ? id->tasks : "?");
	return 1;
}

int life_id(struct cli *c, const char *word, bool alone, uint32_t *ret)
{
	struct cli_job_id id;

	if (cli_job_id_parse(&c->arena, word, &id, NULL)) {
		cli_error(c, "Invalid job id specified: %s", word);
		return 1;
	}
	if (id.has_component) {
		struct mu_err err = {0};

		if (cli_component(c, &id, ret, &err) == 0)
			return 0;
		cli_error(c, "%s: %s", word, err.text);
		return 1;
	}
	return life_task(c, &id, alone, ret);
}

static int ask(struct cli *c, Mu__Query *query, void ***ret, size_t *ret_count)
{
	struct mu_err err = {0};

	query->has_what = 1;
	query->what = MU__WHAT__WHAT_MOMENTS;
	if (cli_query_all(c, query, &mu__moment__descriptor, ret, ret_count, &err))
		return cli_failed(c, &err);
	return 0;
}

static void print_line(const Mu__Moment *m, const char *what, FILE *out)
{
	struct mu_buf by MU_CLEANUP(mu_buf_free) = {0};
	char when[32];

	mu_date_print(m->time_usec, &cli_zone, when);
	life_cause(m, &by);
	fprintf(out, "%s.%06d  %-40s  %s\n", when, (int)(m->time_usec % 1000000), what, (char *)by.data);
}

/* One object a line. */
static int print_json(void **rows, size_t n, FILE *out)
{
	for (size_t i = 0; i < n; i++) {
		struct mu_buf text MU_CLEANUP(mu_buf_free) = {0};
		struct mu_json j = {.out = &text};
		cli_dump_json(&j, NULL, rows[i]);
		for (size_t k = 0; k < text.len; k++)
			text.data[k] = text.data[k] == '\n' ? ' ' : text.data[k];
		fprintf(out, "%.*s\n", (int)text.len, (char *)text.data);
	}
	return 0;
}

/* What the moment says that the one before did not. */
static void job_words(const Mu__JobRow *j, const Mu__JobRow *before, struct mu_buf *out)
{
	char when[32];

	mu_buf_str(out, mu_job_state_long(j->state));
	if (j->state == JOB_PENDING && j->reason)
		mu_buf_printf(out, " (%s%s%s)", mu_job_reason_word(j->reason), j->reason_detail ? ", " : "",
			      j->reason_detail ? j->reason_detail : "");
	if (j->state == JOB_PENDING && j->plan_start_usec) {
		mu_date_print(j->plan_start_usec, &cli_zone, when);
		mu_buf_printf(out, " expected %s", when);
	}
	/* A requeued job that ends while it waits still has the nodes of its last run. */
	if (j->state != JOB_PENDING && j->node_list &&
	    (!before || (before->state == JOB_PENDING && !mu_job_state_ended(j->state))))
		mu_buf_printf(out, " on %s", j->node_list);
	if (j->signal_seq && (!before || before->signal_seq != j->signal_seq))
		mu_buf_printf(out, " signal=%u", j->pending_signal);
	if (j->system_comment &&
	    (!before || !before->system_comment || strcmp(before->system_comment, j->system_comment) != 0))
		mu_buf_printf(out, ", %s", j->system_comment);
	if (j->restarts && before && before->restarts != j->restarts)
		mu_buf_printf(out, " restarts=%u", j->restarts);
	if (mu_job_state_ended(j->state))
		mu_buf_printf(out, " exit=%d:%d", j->exit_code, j->exit_signal);
	if (j->end_detail && (!before || !before->end_detail))
		mu_buf_printf(out, " %s", j->end_detail);
	if (before && before->time_limit_sec != j->time_limit_sec) {
		mu_span_print(j->time_limit_sec, 0, when);
		mu_buf_printf(out, " TimeLimit=%s", when);
	}
	if (before && before->partition && j->partition && strcmp(before->partition, j->partition) != 0)
		mu_buf_printf(out, " Partition=%s", j->partition);
}

int life_moments(struct cli *c, uint32_t job, void ***ret, size_t *ret_count)
{
	Mu__Query query = MU__QUERY__INIT, acct = MU__QUERY__INIT;
	struct mu_err err = {0};
	uint32_t array = 0;
	void **rows;
	size_t n = 0, before = 0;

	query.job = acct.job = &job;
	query.n_job = acct.n_job = 1;
	if (ask(c, &query, ret, ret_count))
		return 1;
	if (!*ret_count || ((Mu__Moment *)**ret)->event == MU__EVENT__KIND_SUBMITTED ||
	    ((Mu__Moment *)**ret)->event == MU__EVENT__KIND_CRON_TABLE_SET)
		return 0;
	acct.has_what = 1;
	acct.what = MU__WHAT__WHAT_ACCT;
	if (!cli_query_all(c, &acct, &mu__hist_row__descriptor, &rows, &n, &err) && n &&
	    ((Mu__HistRow *)*rows)->job)
		array = ((Mu__HistRow *)*rows)->job->array_job;
	if (!array || array == job)
		return 0;
	query = (Mu__Query)MU__QUERY__INIT;
	query.job = &array;
	query.n_job = 1;
	if (ask(c, &query, &rows, &n))
		return 1;
	while (before < n && ((Mu__Moment *)rows[before])->pos < ((Mu__Moment *)**ret)->pos)
		before++;
	void **all = mu_arena_alloc(&c->arena, (before + *ret_count) * sizeof *all);
	for (size_t i = 0; i < before + *ret_count; i++)
		all[i] = i < before ? rows[i] : (*ret)[i - before];
	*ret = all;
	*ret_count += before;
	return 0;
}

int life_job(struct cli *c, uint32_t job, bool json, FILE *out)
{
	const Mu__JobRow *before = NULL;
	void **rows;
	size_t n;

	if (life_moments(c, job, &rows, &n))
		return 1;
	if (!n) {
		cli_message(c, "slurm_load_jobs error: %s\n", mu_strerror(MU_EJOBID));
		return 1;
	}
	filter_changes_load(c, job, rows, n);
	if (json)
		return print_json(rows, n, out);
	fprintf(out, "JobId=%u\n", job);
	for (size_t i = 0; i < n; i++) {
		const Mu__Moment *m = rows[i];
		struct mu_buf what MU_CLEANUP(mu_buf_free) = {0};
		if (!m->job)
			continue;
		job_words(m->job, before, &what);
		print_line(m, (char *)what.data, out);
		for (size_t k = 0; m->filtered && k < m->filtered->n_change; k++)
			fprintf(out, "%28ssubmit filter: %s\n", "", filter_change_text(m->filtered->change[k], &c->arena));
		before = m->job;
	}
	return 0;
}

void life_node_state(const Mu__NodeRow *node, char *out)
{
	static const char in_service[] = "IN_SERVICE";

	mu_node_state_scontrol(node->base_state, node->flags, 0, 1, out);
	if (node->base_state != NODE_IDLE)
		return;
	const char *plus = strchr(out, '+');
	const char *state = plus ? plus + 1 : in_service;

	memmove(out, state, strlen(state) + 1);
}

int life_node(struct cli *c, const char *node, bool json, FILE *out)
{
	Mu__Query query = MU__QUERY__INIT;
	char *name = (char *)node, state[128];
	void **rows;
	size_t n;

	query.node = &name;
	query.n_node = 1;
	if (ask(c, &query, &rows, &n))
		return 1;
	if (!n) {
		cli_message(c, "Node %s not found\n", node);
		return 1;
	}
	if (json)
		return print_json(rows, n, out);
	fprintf(out, "NodeName=%s\n", node);
	for (size_t i = 0; i < n; i++) {
		const Mu__Moment *m = rows[i];
		struct mu_buf what MU_CLEANUP(mu_buf_free) = {0};
		if (!m->node)
			continue;
		life_node_state(m->node, state);
		mu_buf_str(&what, state);
		mu_gpu_drains_show(m->node, &c->arena);
		if (m->node->reason)
			mu_buf_printf(&what, " Reason=%s", m->node->reason);
		print_line(m, (char *)what.data, out);
	}
	return 0;
}

/* ---- acts ---- */

struct act {
	struct cli *cli;
	const Mu__Moment *moment;
	bool json;
	struct mu_buf line;
};

/* Of an act that is no event of its own, only the request is recorded. */
static const char *outcome_of(const Mu__Moment *m)
{
	if (m->code)
		return "denied";
	return m->event == MU__EVENT__KIND_ASKED ? "asked" : "done";
}

static void describe_act(struct act *a, const Mu__EventRow *row)
{
	const Mu__Moment *m = a->moment;
	struct event_change purged = {.action = "details", .object = "purged", .name = ""};
	struct event_changes changes = m->has_body ? event_changes(a->cli, row) : (struct event_changes){.item = &purged, .count = 1};
	bool asked = m->has_body && m->event == MU__EVENT__KIND_ASKED;
	char when[32];

	if (a->json) {
		struct mu_json j = json_line(&a->line);

		event_json(&j, row, &changes);
		json_text(&j, "outcome", outcome_of(m));
		json_line_end(&j);
		return;
	}
	mu_date_print(m->time_usec, &cli_zone, when);
	mu_buf_printf(&a->line, "@%" PRIu64 ".%u  %s  %-10s  %-9s  ", m->pos, m->part, when, m->user ? m->user : "?",
		      outcome_of(m));
	mu_buf_printf(&a->line, asked ? "%s" : "%s: ", asked ? changes.item[0].name : mu_event_type(m->event).name);
	if (!asked)
		event_changes_print(&changes, &a->line);
	if (row->event->undoes)
		mu_buf_printf(&a->line, " (undo of @%" PRIu64 ")", row->event->undoes);
	mu_buf_printf(&a->line, "%s%s\n", m->text ? ": " : "", m->text ? m->text : "");
}

static int describe_named_act(void *arg, const Mu__EventRow *row, struct mu_err *err)
{
	struct act *a = arg;

	if (row->part == a->moment->part)
		describe_act(a, row);
	return 0;
}

void life_describe_act(struct cli *c, const Mu__Moment *m, bool json, struct mu_buf *out)
{
	struct act a = {.cli = c, .moment = m, .json = json};
	struct event_stream names = {.cli = c, .from = m->pos, .to = m->pos, .event = describe_named_act, .arg = &a};
	Mu__EventRow row = MU__EVENT_ROW__INIT;
	Mu__Event purged = MU__EVENT__INIT;
	Mu__Author author = MU__AUTHOR__INIT;
	Mu__Moment act = *m;

	/* The names of jobs take another query. Without it their IDs are shown. */
	if (mu_event_type(m->event).subject == MU_SUBJECT_JOBS)
		(void)event_stream_page(&names, &(struct mu_err){0});
	if (!a.line.len) {
		row.event = cli_unpack(c, &mu__event__descriptor, (struct mu_view){m->body.data, m->body.len}, &c->arena);
		act.has_body = row.event && row.event->kind_case == m->event;
		author.user = m->user;
		purged.author = &author;
		row = (Mu__EventRow){.pos = m->pos, .part = m->part, .time_usec = m->time_usec, .code = m->code,
				     .text = m->text, .event = act.has_body ? row.event : &purged};
		a.moment = &act;
		describe_act(&a, &row);
	}
	mu_buf_add(out, a.line.data, a.line.len);
	mu_buf_free(&a.line);
}

static void print_act(struct cli *c, const Mu__Moment *m, bool json)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf line = {0};

	life_describe_act(c, m, json, &line);
	progress_pause();
	fwrite(line.data, 1, line.len, c->out);
	progress_resume();
}

static int read_when(struct cli *c, const char *option, const char *text, int64_t *ret)
{
	if (!text || !mu_moment_parse(text, cli_now_usec(), &cli_zone, ret, NULL))
		return 0;
	cli_error(c, "Invalid time specification: \"%s\" for --%s", text, option);
	return 1;
}

int muster_acts(struct cli *c, size_t count, char **words)
{
	const char *who = NULL, *from = NULL, *to = NULL, *json = NULL;
	const struct muster_word list[] = {{"who", MUSTER_VALUE, &who},
					   {"from", MUSTER_VALUE, &from},
					   {"to", MUSTER_VALUE, &to},
					   {"json", MUSTER_MAYBE, &json}};
	Mu__Query query = cli_query_for(MU__WHAT__WHAT_ACTS);
	struct mu_err err = {0};
	void **rows;
	size_t n;
	int left = muster_words(c, count, words, list, sizeof list / sizeof *list);

	if (left < 0 || muster_check_json(c, json))
		return 1;
	if (left) {
		cli_error(c, "usage: muster audit acts [--who USERS] [--from TIME] [--to TIME] [--json]");
		return 1;
	}
	query.has_from_usec = query.has_to_usec = 1;
	if (read_when(c, "from", from, &query.from_usec) || read_when(c, "to", to, &query.to_usec))
		return 1;
	if (who)
		query.user = cli_split(&c->arena, cli_with_login_names(&c->arena, who), &query.n_user);
	if (cli_query_all(c, &query, &mu__moment__descriptor, &rows, &n, &err))
		return cli_failed(c, &err);
	progress_begin("Reading actions");
	for (size_t i = 0; i < n; i++) {
		progress_set(i, n);
		print_act(c, rows[i], json != NULL);
	}
	progress_end();
	return 0;
}

/* ---- plans ---- */

static void plan_words(uint32_t state, uint32_t reason, int64_t start, struct mu_buf *out)
{
	char when[32];

	mu_buf_str(out, mu_job_state_long(state));
	if (state == JOB_PENDING)
		mu_buf_printf(out, " (%s)", mu_job_reason_word(reason));
	if (start) {
		mu_date_print(start, &cli_zone, when);
		mu_buf_printf(out, " %s %s", state == JOB_PENDING ? "expected" : "started", when);
	}
}

int scontrol_plan(struct cli *c, Mu__Config *config, bool model)
{
	Mu__Query query = cli_query_for(MU__WHAT__WHAT_PLAN);
	struct mu_err err = {0};
	void **rows;
	size_t n;

	query.config = config;
	if (cli_query_all(c, &query, &mu__plan_row__descriptor, &rows, &n, &err)) {
		cli_message(c, "slurm_reconfigure error: %s\n", err.text);
		return 1;
	}
	if (model)
		return cli_model_messages(c, "jobs", rows, n);
	fprintf(c->out, n ? "%zu jobs would be scheduled differently:\n" : "Nothing would change in the queue.\n", n);
	for (size_t i = 0; i < n; i++) {
		const Mu__PlanRow *r = rows[i];
		struct mu_buf was MU_CLEANUP(mu_buf_free) = {0};
		struct mu_buf is MU_CLEANUP(mu_buf_free) = {0};
		plan_words(r->state, r->reason, r->start_usec, &was);
		plan_words(r->new_state, r->new_reason, r->new_start_usec, &is);
		fprintf(c->out, "%10u %-10s %s -> %s\n", r->job, r->user ? r->user : "", (char *)was.data,
		       (char *)is.data);
	}
	return 0;
}
