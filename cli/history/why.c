/* cli/history/why.c: muster why: what keeps a job from starting, now and over its life, in words. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "cli/args/words.h"
#include "cli/client/ask.h"
#include "cli/client/failure.h"
#include "cli/format/job_lookup.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/history/forecast.h"
#include "cli/history/life.h"
#include "cli/format/model.h"
#include "cli/history/runs.h"
#include "cli/history/suspects.h"
#include "cli/history/trace.h"
#include "cli/history/why.h"
#include "cli/history/why_array.h"
#include "cli/history/why_json.h"
#include "cli/history/why_phases.h"
#include "cli/history/why_service.h"
#include "cli/history/why_story.h"
#include "cli/format/array.h"
#include "proto/value/states.h"
#include "proto/value/why.h"
#include "proto/value/why_order.h"
#include "proto/value/why_quota.h"

/* Of the default answer, and of the runs in it. */
enum { BRIEF_LINES = 8, BRIEF_RUNS = 4, BRIEF_RUNS_OF_PENDING = 1 };

static void print_reason(const struct cli *c, const char *reason, const char *detail)
{
	fputs(reason, c->out);
	if (detail)
		fprintf(c->out, " (%s)", detail);
}

static void print_span(const struct cli *c, const Mu__WaitSpan *s, int64_t now)
{
	struct mu_buf by MU_CLEANUP(mu_buf_free) = {0};
	char from[32], to[32], length[32];
	int64_t end = s->has_to_usec ? s->to_usec : now;

	mu_date_print(s->from_usec, &cli_zone, from);
	mu_date_print(end, &cli_zone, to);
	mu_span_print((end - s->from_usec) / 1000000, 0, length);
	if (s->by)
		life_cause(s->by, &by);
	fprintf(c->out, "  %s  %-19s  %11s  ", from, s->has_to_usec ? to : "now", length);
	print_reason(c, mu_job_reason_word(s->reason), s->detail);
	fprintf(c->out, "  %s\n", by.data ? (char *)by.data : "");
}

static void print_details(const struct cli *c, const Mu__WaitRow *wait, bool verbose)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

	mu_why_print(wait, &cli_zone, verbose, &text);
	fputs((char *)text.data, c->out);
}

static void print_summary(const struct cli *c, const Mu__JobRow *job, const Mu__WaitRow *wait)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

	why_summary(job, wait, &text);
	fprintf(c->out, "%s\n", (char *)text.data);
}

/* Prints PREFIX and the main cause of a wait in the past. */
static void print_cause(const struct cli *c, const char *prefix, const Mu__WaitRow *wait)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

	mu_why_cause(wait, &cli_zone, &text);
	fprintf(c->out, "%s%s\n", prefix, (char *)text.data);
}

/* Lists the periods with one pending reason, and explains those that the controller has examined. */
static void print_periods(const struct cli *c, const Mu__WhyRow *why)
{
	char when[32];

	fprintf(c->out, "\nIts pending reasons:\n");
	for (size_t i = 0; i < why->n_span; i++)
		print_span(c, why->span[i], c->now_usec);
	for (size_t i = 0; i < why->n_span; i++) {
		if (!why->span[i]->wait)
			continue;
		mu_date_print(why->span[i]->from_usec, &cli_zone, when);
		fprintf(c->out, "\nAt %s:\n", when);
		print_summary(c, why->job, why->span[i]->wait);
		print_details(c, why->span[i]->wait, true);
	}
}

/* True if the line of the last run says who cancelled the job. */
static bool run_names_canceller(const Mu__JobRow *j, const struct job_run *runs, size_t count)
{
	const struct job_run *last = count ? &runs[count - 1] : NULL;

	return last && last->number == j->restarts + 1 && last->cause == MU_RUN_CANCELLED &&
	       last->record->job->has_canceller;
}

static void print_borrowing(const struct cli *c, const Mu__JobRow *job)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

	mu_why_borrowing(job, &cli_zone, &text);
	if (text.len)
		fputs((char *)text.data, c->out);
}

/* True if the line of the last run says how the job ended. */
static bool run_tells_end(const Mu__JobRow *j, const struct job_run *runs, size_t count)
{
	return count && runs[count - 1].number == j->restarts + 1 && runs[count - 1].cause != MU_RUN_ACTIVE;
}

static void print_head(struct cli *c, const Mu__WhyRow *why, bool verbose, bool stop_is_told,
		       bool end_is_told)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf stop = {0};
	struct mu_buf id MU_CLEANUP(mu_buf_free) = {0}, by MU_CLEANUP(mu_buf_free) = {0};
	const Mu__JobRow *j = why->job;
	char when[32];

	cli_job_name(j, &id);
	mu_date_print(j->submit_usec, &cli_zone, when);
	fprintf(c->out, "Job %s of %s, submitted %s, ", (char *)id.data, j->user ? j->user : "?", when);
	if (j->state == JOB_PENDING) {
		fputs("is pending: ", c->out);
		print_reason(c, mu_job_reason_word(j->reason), j->reason_detail);
		fputs(".\n", c->out);
		return;
	}
	mu_date_print(j->start_usec, &cli_zone, when);
	fprintf(c->out, "is %s", mu_job_state_long(j->state));
	if (j->start_usec)
		fprintf(c->out, ", started %s%s%s", when, j->node_list ? " on " : "",
			j->node_list ? j->node_list : "");
	fprintf(c->out, "%s.\n", j->start_usec && j->backfilled ? ", by backfill" : "");
	why_print_phases(c, why);
	why_print_progress(c, j);
	print_borrowing(c, j);
	if (j->het_count)
		fprintf(c->out,
			"It is one of the %u components of heterogeneous job %u; muster why %u+%u shows "
			"another.\n",
			j->het_count, j->het_job, j->het_job, (j->het_offset + 1) % j->het_count);
	if (j->state == JOB_RUNNING && j->system_comment && !j->fault)
		fprintf(c->out, "Note: %s\n", j->system_comment);
	why_stop(why, &stop);
	if (stop.len && !stop_is_told)
		fprintf(c->out, "%s\n", (char *)stop.data);
	if (why->start && j->start_usec && verbose) {
		life_cause(why->start, &by);
		fprintf(c->out, "Its start was %s.\n", (char *)by.data);
	}
	bool run_tells_more = j->fault || (j->attempt && !j->start_usec);
	bool stop_tells_all = stop.len && (j->has_canceller || why->failed_dependency);
	if (run_tells_more || stop_tells_all || end_is_told)
		return;
	bool launch = j->reason == REASON_JobLaunchFailure || j->reason == REASON_Prolog;
	if (j->end_detail || launch)
		fprintf(c->out, "%s: %s\n", launch ? "It failed to launch" : "Cause of its end",
			j->end_detail ? j->end_detail : "see the agent's log on its node");
	else if (mu_job_state_ended(j->state) && (j->exit_code || j->exit_signal))
		fprintf(c->out, "It ended with exit code %d and signal %d.\n", j->exit_code, j->exit_signal);
}

/* The first run of a job needs no line until something happens to it. */
static void print_runs(const struct cli *c, const struct job_run *runs, size_t count, size_t most)
{
	if (!count)
		return;
	const Mu__JobRow *first = runs->record->job;

	if (runs->number == 1 && runs->cause == MU_RUN_ACTIVE && !first->fault && !first->checkpoint_sec &&
	    !runs->gpu_lag)
		return;
	if (count > most)
		fprintf(c->out, "--verbose has its %zu earlier run%s. ", count - most,
			count - most == 1 ? "" : "s");
	for (size_t i = count > most ? count - most : 0; i < count; i++)
		run_print(&runs[i], c->out);
}

static void put_runs(struct mu_json *json, const struct job_run *runs, size_t count)
{
	json_array(json, "runs");
	for (size_t i = 0; i < count; i++) {
		json_object(json, NULL);
		run_json(json, &runs[i]);
		json_object_end(json);
	}
	json_array_end(json);
}

static void print_expediting(const struct cli *c, const Mu__JobRow *j)
{
	char until[32];

	if (j->resume_phase != MU__RESUME_PHASE__RESUME_EXPEDITING)
		return;
	mu_date_print(j->keep_until_usec, &cli_zone, until);
	if (j->keep_until_usec)
		fprintf(c->out, "It is ahead of the queue, and keeps its healthy nodes until %s.\n", until);
	else
		fprintf(c->out, "It is ahead of the queue, but no longer keeps its nodes.\n");
}

static void print_crontab_note(const struct cli *c, const Mu__JobRow *j)
{
	if (j->spec && j->spec->cron)
		fprintf(c->out,
			"It is a scrontab job: change it with scrontab -e, not with scontrol update.\n");
}

/* ---- before ---- */

static void print_factors(const struct cli *c, const char *name, const Mu__PriorityRow *p)
{
	if (!p) {
		fprintf(c->out, "  %-10s was not pending at that time\n", name);
		return;
	}
	fprintf(c->out, "  %-10s priority %u", name, p->priority);
	if (!p->basic)
		fprintf(c->out,
			" = age %" PRIu64 " + assoc %" PRIu64 " + fairshare %" PRIu64 " + size %" PRIu64
			" + partition %" PRIu64 " + QOS %" PRIu64 " + TRES %" PRId64 " - nice %" PRId64
			" + site %" PRId64,
			p->age, p->assoc, p->fair, p->size, p->part, p->qos_part, (int64_t)p->tres, p->nice,
			(int64_t)p->site - (int64_t)p->responsive);
	if (p->responsive_weight)
		fprintf(c->out, " + responsive %" PRIu64, (uint64_t)p->responsive);
	fprintf(c->out, "\n");
}

static void print_backfill(const struct cli *c, uint32_t id, const Mu__Before *b)
{
	char ends[32];

	fprintf(c->out, "It was behind job %u in the queue but was backfilled: ", id);
	if (!b->ends_usec) {
		fprintf(c->out, "it uses no resources reserved for that job.\n");
		return;
	}
	mu_date_print(b->ends_usec, &cli_zone, ends);
	fprintf(c->out, "its time limit expires at %s%s.\n", ends,
		b->wait && b->wait->start_usec ? ", so it does not delay the planned start" : "");
}

static void print_order(struct cli *c, uint32_t id, const Mu__Before *b)
{
	bool equal = b->mine && b->theirs && b->mine->priority == b->theirs->priority;

	fprintf(c->out, "It was ahead of job %u in the queue: %s", id,
		equal ? "at equal priority, the lower job id goes first" : "its priority was higher");
	if (!equal && b->order && b->order->first != id && b->order->factor)
		fprintf(c->out, ", mainly by %s", why_factor_name(b->order->factor));
	fprintf(c->out, ".\n");
}

/* For two jobs that are both pending. */
static void print_pending_order(const struct cli *c, uint32_t id, uint32_t other, const Mu__QueueOrder *order)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf because = {0};

	why_print_because(order, &because);
	fprintf(c->out, "Job %u is pending too. Job %u goes before job %u %s.\n", other, order->first,
		order->first == id ? other : id, (const char *)because.data);
}

static void print_rule(struct cli *c, uint32_t id, const Mu__Before *b)
{
	switch (b->rule) {
	case MU__BEFORE_RULE__BEFORE_ABSENT:
		fprintf(c->out, "Job %u was not pending at that time.\n", id);
		break;
	case MU__BEFORE_RULE__BEFORE_NOT_ELIGIBLE:
		fprintf(c->out, "Job %u was not eligible to start at that time.\n", id);
		break;
	case MU__BEFORE_RULE__BEFORE_GAP:
		print_backfill(c, id, b);
		break;
	case MU__BEFORE_RULE__BEFORE_PRECEDENCE:
		fprintf(c->out,
			"It was ahead of job %u regardless of priority, because of its partition's "
			"PriorityTier or because it may preempt.\n",
			id);
		break;
	default:
		print_order(c, id, b);
	}
}

static void print_before(struct cli *c, uint32_t id, const Mu__Before *b, bool verbose)
{
	struct mu_buf by MU_CLEANUP(mu_buf_free) = {0};
	const char *nodes = b->start->job->node_list;
	uint32_t other = b->other->id;
	char when[32];

	mu_date_print(b->start->time_usec, &cli_zone, when);
	fprintf(c->out, "Job %u started at %s%s%s", other, when, nodes ? " on " : "", nodes ? nodes : "");
	if (verbose) {
		life_cause(b->start, &by);
		fprintf(c->out, ", %s", (char *)by.data);
	}
	fprintf(c->out, ". ");
	bool by_quota = b->order && b->order->first == other &&
			b->order->factor == MU__ORDER_FACTOR__ORDER_QUOTA &&
			b->rule != MU__BEFORE_RULE__BEFORE_NOT_ELIGIBLE;

	if (by_quota)
		fprintf(c->out, "It was within a quota, and so ahead of job %u regardless of priority.\n",
			id);
	else
		print_rule(c, id, b);
	/* Under priority/basic, the numbers only encode the order of submission. */
	if (verbose || (b->theirs && !b->theirs->basic)) {
		print_factors(c, mu_arena_printf(&c->arena, "Job %u", other), b->theirs);
		print_factors(c, mu_arena_printf(&c->arena, "Job %u", id), b->mine);
	}
	if (b->wait)
		print_cause(c, mu_arena_printf(&c->arena, "Job %u at that time: ", id), b->wait);
	if (b->wait && verbose)
		print_details(c, b->wait, true);
}

/* ---- help ---- */

static const char *amount(struct cli *c, const char *what, const char *value)
{
	char text[32];

	if (!value)
		return "";
	if (strcmp(what, "TimeLimit") == 0) {
		mu_span_print(strtoll(value, NULL, 10) * 60, 0, text);
		return mu_arena_strdup(&c->arena, text);
	}
	if (strcmp(what, "StartTime") == 0 && strcmp(value, "now") != 0) {
		mu_date_print(strtoll(value, NULL, 10) * 1000000, &cli_zone, text);
		return mu_arena_strdup(&c->arena, text);
	}
	if (strncmp(what, "MinMemory", 9) == 0 || strcmp(what, "--mem-per-gpu") == 0) {
		mu_mem_print(strtoull(value, NULL, 10), 0, text);
		return mu_arena_strdup(&c->arena, text);
	}
	return value;
}

/* Why it waits, or waited last. */
static uint32_t last_reason(const Mu__WhyRow *why)
{
	if (why->job->state == JOB_PENDING)
		return why->job->reason;
	return why->n_span ? why->span[why->n_span - 1]->reason : REASON_None;
}

static bool is_over_unstarted(const Mu__WhyRow *why)
{
	return mu_job_state_ended(why->job->state) && !why->job->start_usec;
}

static bool is_release(const Mu__Help *h)
{
	return strcmp(h->what, "Hold") == 0;
}

/* The ID of an array would also change its running tasks. */
static const char *id_to_update(struct cli *c, const Mu__JobRow *job, const Mu__Help *h)
{
	if (job->array_job != job->id || strcmp(h->what, "ArrayTaskThrottle") == 0)
		return mu_arena_printf(&c->arena, "%u", h->job ? h->job : job->id);
	struct cli_job_id id = cli_job_id_of(&c->arena, job);
	const char *text = cli_job_id_text(&c->arena, &id);

	return strchr(text, '[') ? mu_arena_printf(&c->arena, "'%s'", text) : text;
}

static void print_change(struct cli *c, const Mu__WhyRow *why, const Mu__Help *h)
{
	uint32_t id = h->job ? h->job : why->job->id;
	char start[32];

	if (is_release(h))
		fprintf(c->out, "  scontrol release %u%s", id,
			last_reason(why) == REASON_JobHeldAdmin ? " (by an operator or administrator)" : "");
	else if (h->update)
		fprintf(c->out, "  scontrol update JobId=%s %s (instead of %s)", id_to_update(c, why->job, h),
			h->update, h->from && *h->from ? amount(c, h->what, h->from) : "none");
	else if (h->to && strcmp(h->to, "yes") == 0 && h->what[0] == '-')
		fprintf(c->out, "  with %s", h->what);
	else if (h->to && !*h->to && h->from && strcmp(h->from, "yes") == 0)
		fprintf(c->out, "  without %s", h->what);
	else if (h->to && !*h->to)
		fprintf(c->out, "  without %s=%s", h->what, amount(c, h->what, h->from));
	else
		fprintf(c->out, "  %s=%s instead of %s", h->what, amount(c, h->what, h->to),
			amount(c, h->what, h->from));
	mu_date_print(h->start_usec, &cli_zone, start);
	fprintf(c->out, ": starts at %s%s%s%s", start, h->nodes ? " on " : "", h->nodes ? h->nodes : "",
		h->decided ? "" : " (estimated)");
	if (h->own_account_victims)
		fprintf(c->out, ", and preempts %u running job%s of its present account",
			h->own_account_victims, h->own_account_victims == 1 ? "" : "s");
	else if (h->preempts)
		fprintf(c->out, ", by preempting running jobs");
	mu_span_print(h->saved_usec / 1000000, 0, start);
	if (h->saved_usec)
		fprintf(c->out, "; saves %s", start);
	fprintf(c->out, "\n");
}

static void print_tried(const struct cli *c, const Mu__WhyRow *why)
{
	if (!why->n_help_tried_what)
		return;
	for (size_t i = 0; i < why->n_help_tried_what; i++)
		fprintf(c->out, "%s%s", i ? ", " : "Tried: ", why->help_tried_what[i]);
	fprintf(c->out, ". Options with -- were tried as a new submission, the others with scontrol.\n");
}

static void print_help(struct cli *c, const Mu__WhyRow *why, bool verbose)
{
	char by[32], start[32];
	uint32_t reason = last_reason(why);

	mu_date_print(why->help_by_usec, &cli_zone, by);
	if (why->n_help == 1 && !why->help[0]->from && !why->help[0]->to) {
		mu_date_print(why->help[0]->start_usec, &cli_zone, start);
		fprintf(c->out, "No change is needed to start by %s: it starts at %s.\n", by, start);
		return;
	}
	if (is_over_unstarted(why))
		fprintf(c->out,
			"The job has finished; the following applies to the time when it was pending.\n");
	bool is_held = reason == REASON_JobHeldUser || reason == REASON_JobHeldAdmin;
	bool advises_release = why->wait && why->n_help && is_release(why->help[0]);

	if (reason == REASON_JobHeldAdmin && !advises_release)
		fprintf(c->out,
			"The job cannot start while it is held: an operator or administrator must run "
			"scontrol release %u first.\n",
			why->job->id);
	else if (is_held && !advises_release)
		fprintf(c->out, "The job cannot start while it is held: run scontrol release %u first.\n",
			why->job->id);
	if (why->help_any_sooner)
		fprintf(c->out, "To start sooner");
	else
		fprintf(c->out, "To start by %s", by);
	if (verbose)
		fprintf(c->out, ", simulated from @%" PRIu64 " (%u trials)", why->help_pos, why->help_tried);
	if (why->n_help)
		fprintf(c->out, ":\n");
	else
		fprintf(c->out, ": no single change that was tried is enough.\n");
	for (size_t i = 0; i < why->n_help; i++)
		print_change(c, why, why->help[i]);
	print_tried(c, why);
	if (why->help_cut)
		fprintf(c->out, "Not every change could be tried in full, so others may help too.\n");
}

/* ---- the command ---- */

static void print_present(struct cli *c, const Mu__WhyRow *why, const struct job_run *runs, size_t run_count,
			  bool verbose)
{
	if (why->wait) {
		print_summary(c, why->job, why->wait);
		print_details(c, why->wait, verbose);
		print_crontab_note(c, why->job);
		print_expediting(c, why->job);
		print_runs(c, runs, run_count, verbose ? SIZE_MAX : BRIEF_RUNS_OF_PENDING);
	} else {
		print_runs(c, runs, run_count, verbose ? SIZE_MAX : BRIEF_RUNS);
		print_head(c, why, verbose, run_names_canceller(why->job, runs, run_count),
			   run_tells_end(why->job, runs, run_count));
		print_expediting(c, why->job);
	}
	why_print_replica(c, why->job);
	if (run_count) {
		why_print_slow_launch(c, why, &runs[run_count - 1]);
		why_print_busy_steps(c, why->job, &runs[run_count - 1]);
		suspects_print_for_run(c, runs[run_count - 1].record->job);
	}
}

static void print_text(struct cli *c, const Mu__WhyRow *why, const struct job_run *runs, size_t run_count,
		       bool verbose)
{
	size_t len = 0, lines_left = BRIEF_LINES;
	FILE *out = c->out;
	char *text = NULL;

	c->out = open_memstream(&text, &len);
	if (!c->out)
		abort();
	print_present(c, why, runs, run_count, verbose);
	fclose(c->out);
	c->out = out;
	fputs(text, out);
	for (size_t i = 0; i < len && lines_left > 1; i++)
		if (text[i] == '\n')
			lines_left--;
	free(text);
	if (why->n_span)
		why_print_story(c, why, verbose ? SIZE_MAX : lines_left);
	if (why->n_span && verbose)
		print_periods(c, why);
	if (why->before)
		print_before(c, why->job->id, why->before, verbose);
	if (why->has_help_tried)
		print_help(c, why, verbose);
}

static int read_by(struct cli *c, const char *text, Mu__Query *ask)
{
	struct mu_err err = {0};

	ask->has_help_by_usec = 1;
	if (!*text)
		return 0;
	if (mu_date_parse(text, cli_now_usec(), 1, &cli_zone, &ask->help_by_usec, &err)) {
		cli_error(c, "Invalid time specification: \"%s\" for --what-would-help", text);
		return 1;
	}
	return 0;
}

static bool job_exists(struct cli *c, uint32_t id)
{
	Mu__Query ask = MU__QUERY__INIT;
	const Mu__WhyRow *why;

	ask.has_slim = ask.slim = true;
	return why_fetch(c, id, &ask, &why, &(struct mu_err){0}) == 0;
}

/* Asks for the start of the task that WORD names, unless it is the next of its row anyway. */
static int fetch(struct cli *c, const char *word, uint32_t id, Mu__Query *ask, const Mu__WhyRow **ret,
		 struct mu_err *err)
{
	const char *underscore = strchr(word, '_');
	char *end = NULL;
	uint32_t task = underscore ? (uint32_t)strtoul(underscore + 1, &end, 10) : 0;
	Mu__Query first = *ask;
	int rc = why_fetch(c, id, &first, ret, err);

	if (rc == MU_EJOBID && ask->before && job_exists(c, id))
		return mu_fail(err, rc, "%s: %u", mu_strerror(rc), ask->before);
	if (rc == MU_EJOBID)
		return mu_fail(err, rc, "%s: %s", mu_strerror(rc), word);
	if (rc || !end || *end || !(*ret)->wait || !(*ret)->job->n_array_run ||
	    task == cli_job_first_task((*ret)->job))
		return rc;
	ask->has_task = true;
	ask->task = task;
	return why_fetch(c, id, ask, ret, err);
}

/* For an array whose last task has started: lists the tasks, and replaces *WHY by the first that has ended badly. */
static int choose_task(struct cli *c, uint32_t id, Mu__Query ask, const Mu__WhyRow **why, struct mu_err *err)
{
	uint32_t task_id = id;
	int rc = (*why)->job->array_job == id && !(*why)->wait
		     ? why_print_array(c, (*why)->job, &task_id, err)
		     : 0;

	return rc || task_id == id ? rc : why_fetch(c, task_id, &ask, why, err);
}

/* Names who held the first job that is held at the root of a dependency. An error only leaves the name out. */
static void name_root_holder(struct cli *c, const Mu__WaitRow *wait)
{
	for (size_t i = 0; wait && i < wait->n_obstacle; i++) {
		Mu__WaitJob *root = wait->obstacle[i]->root;
		Mu__Query ask = MU__QUERY__INIT;
		const Mu__WhyRow *why;

		ask.has_no_periods = ask.no_periods = true;
		if (!root || root->state != JOB_PENDING || root->priority)
			continue;
		if (!why_fetch(c, root->job, &ask, &why, &(struct mu_err){0}) && why->wait &&
		    why->wait->held_by && mu_why_is_request(why->wait->held_by))
			root->held_by = why->wait->held_by->user;
		return;
	}
}

int muster_why(struct cli *c, size_t count, char **words)
{
	const char *before = NULL, *help = NULL, *at = NULL, *json = NULL, *as_of = NULL, *verbose = NULL,
		   *quick = NULL;
	const struct muster_word list[] = {
	    {"before", MUSTER_VALUE, &before},	{"what-would-help", MUSTER_MAYBE, &help},
	    {"at", MUSTER_VALUE, &at},		{"as-of", MUSTER_FLAG, &as_of},
	    {"verbose", MUSTER_FLAG, &verbose}, {"quick", MUSTER_FLAG, &quick},
	    {"json", MUSTER_MAYBE, &json}};
	Mu__Query ask = MU__QUERY__INIT;
	struct mu_err err = {0};
	uint32_t id, other = 0;
	const Mu__WhyRow *why;

	for (size_t i = 0; i < count; i++)
		if (strcmp(words[i], "-v") == 0)
			words[i] = (char *)"--verbose";
	int left = muster_words(c, count, words, list, sizeof list / sizeof *list);

	if (left < 0 || muster_check_json(c, json))
		return 1;
	if (c->verbose)
		verbose = "";
	if (left == 2 && help && !*help)
		help = words[--left];
	if (left != 1) {
		cli_error(c, "usage: muster why JOB [--verbose] [--before OTHER] [--what-would-help[=TIME]] "
			     "[--at TIME] [--json [--quick]]");
		return 1;
	}
	if ((at && cli_set_at(c, at, &err)) || cli_job_lookup(c, words[0], (const char **)&words[0], &err) ||
	    (before && cli_job_lookup(c, before, &before, &err)))
		return cli_failed(c, &err);
	const char *moment = c->at;

	c->at = NULL; /* An array task may have got its own ID only later. */
	if (life_id(c, words[0], false, &id) || (before && life_id(c, before, true, &other)) ||
	    (help && read_by(c, help, &ask)))
		return 1;
	c->at = moment;
	c->as_of = c->pin = as_of && !json;
	if (before) {
		ask.has_before = 1;
		ask.before = other;
		ask.has_before_may_wait = ask.before_may_wait = true; /* Controllers of 0.7.0 read it. */
	}
	ask.has_all_periods = ask.all_periods = verbose || (json && !quick);
	ask.has_with_story = ask.with_story = true;
	ask.has_no_periods = ask.no_periods = !ask.all_periods && !json;
	ask.has_likely_days = true;
	ask.likely_days = CLI_FORECAST_DAYS;
	struct job_run *runs = NULL;
	size_t run_count = 0;
	bool may_be_array = !strchr(words[0], '_') && !json;

	if (fetch(c, words[0], id, &ask, &why, &err) ||
	    (may_be_array && choose_task(c, id, ask, &why, &err)) ||
	    (why->job->attempt && runs_fetch(c, why->job->id, &runs, &run_count, &err)))
		return cli_failed(c, &err);
	const char *service_text = why_service_text(c, why->job);

	if (service_text && !json) {
		fprintf(c->out, "%s\n", service_text);
		cli_as_of(c);
		return 0;
	}
	name_root_holder(c, why->wait);
	why_name_failed_tasks(c, why->job, why->wait);
	int64_t end_usec = why_extend_wait((Mu__WhyRow *)why, c->now_usec);

	for (size_t i = 0; i < why->n_run_end; i++)
		runs_name_author(runs, run_count, why->run_end[i], &c->arena);
	if (json) {
		struct cli_model m = {0};
		cli_model_begin(c, &m);
		why_json(&m.json, why, service_text, end_usec);
		put_runs(&m.json, runs, run_count);
		why_put_story(c, &m.json, why);
		why_put_phases(&m.json, why);
		why_put_progress(&m.json, why->job, c->now_usec);
		if (verbose)
			trace_put_job(c, why->job, &m.json);
		return cli_model_end(&m);
	}
	print_text(c, why, runs, run_count, verbose != NULL);
	if (why->order)
		print_pending_order(c, why->job->id, other, why->order);
	if (verbose)
		trace_print_job(c, why->job);
	cli_as_of(c);
	return 0;
}
