/* cli/history/why_story.c: see why_story.h. */
#include "cli/history/why_story.h"

#include <inttypes.h>
#include <stdlib.h>

#include "cli/client/people.h"
#include "cli/history/event_stream.h"
#include "cli/history/event_text.h"
#include "proto/base/printable.h"
#include "proto/value/states.h"
#include "proto/value/why.h"
#include "proto/value/why_event.h"
#include "proto/value/why_phrases.h"

enum { SETTINGS_MAX = 6, CHANGES_MAX = 2, BRIEF_MOVES = 3, BRIEF_EVENTS = 5, SECOND_USEC = 1000000 };

/* ---- sentences ---- */

struct request {
	struct cli *cli;
	uint32_t part;
	struct mu_buf *out;
};

static int print_request(void *arg, const Mu__EventRow *row, struct mu_err *err)
{
	const struct request *r = arg;

	if (row->part != r->part || !row->event->kind_case)
		return 0;
	struct event_changes changes = event_changes(r->cli, row);

	if (changes.count != 1 || row->event->kind_case == MU__EVENT__KIND_ACCOUNTS_CHANGED ||
	    !changes.item->settings.count) {
		bool has_more = changes.count > CHANGES_MAX;

		if (has_more)
			changes.count = CHANGES_MAX;
		mu_buf_str(r->out, " (");
		event_changes_print(&changes, r->out);
		mu_buf_str(r->out, has_more ? "; ...)" : ")");
		return 0;
	}
	const struct settings *settings = &changes.item->settings;

	for (size_t i = 0; i < settings->count && i < SETTINGS_MAX; i++) {
		mu_buf_str(r->out, i ? ", " : " (");
		setting_print(settings, &settings->item[i], r->out);
	}
	mu_buf_str(r->out, settings->count > SETTINGS_MAX ? ", ...)" : ")");
	return 0;
}

/* An error only leaves the settings out. */
static void print_settings(struct cli *c, const Mu__WaitEvent *event, struct mu_buf *out)
{
	struct request request = {c, event->by->part, out};
	struct event_stream stream = {
	    .cli = c, .from = event->by->pos, .to = event->by->pos, .event = print_request, .arg = &request};
	int64_t now_usec = c->now_usec;
	uint64_t pos = c->pos;

	if (event->job) {
		stream.jobs = &event->job->job;
		stream.job_count = 1;
	}
	(void)event_stream_page(&stream, &(struct mu_err){0});
	c->now_usec = now_usec;
	c->pos = pos;
}

static const char *masked(struct cli *c, struct mu_buf *text)
{
	text->data[mu_mask_unprintable(text->data, text->len, false)] = 0;
	return mu_arena_strdup(&c->arena, (char *)text->data);
}

static const char *event_text(struct cli *c, const Mu__WhyRow *why, const Mu__WaitEvent *event)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

	mu_why_event(why->job, event, &text);
	if (mu_wait_event_type(event->kind)->has_settings)
		print_settings(c, event, &text);
	if (event->overtaker && event->job && event->overtaker->job == event->job->job) {
		mu_buf_str(&text, ", and that job went ahead");
	} else if (event->overtaker) {
		mu_buf_str(&text, ", and ");
		mu_why_job(event->overtaker, &text);
		mu_buf_str(&text, " went ahead");
	}
	return masked(c, &text);
}

static const char *date_text(struct cli *c, int64_t usec)
{
	char text[32];

	mu_date_print(usec, &cli_zone, text);
	return mu_arena_strdup(&c->arena, text);
}

/* How much later the plan after step INDEX, which has none, was than the one before. */
static const char *slip_text(struct cli *c, const Mu__WaitStory *story, size_t index)
{
	Mu__PlanStep *const *step = &story->step[index];
	char span[32];

	if (!index || step[0]->first || index + 1 == story->n_step || !step[-1]->start_usec)
		return "";
	int64_t sec = (step[1]->start_usec - step[-1]->start_usec) / SECOND_USEC;

	if (sec <= 0)
		return "";
	mu_span_print(sec, 0, span);
	return mu_arena_printf(&c->arena, ", then %s later", span);
}

/* What step INDEX did to the plan. */
static const char *effect_text(struct cli *c, const Mu__WhyRow *why, size_t index)
{
	const Mu__PlanStep *step = why->story->step[index];
	bool lasts = why->wait && index + 1 == why->story->n_step;
	char span[32];

	/* A time that has passed is cut to seconds, as in the total. */
	mu_span_print((llabs(step->delay_usec) + (step->start_usec ? SECOND_USEC / 2 : 0)) / SECOND_USEC, 0,
		      span);
	if (!step->start_usec)
		return mu_arena_printf(&c->arena, "no plan for %s%s (%s)%s", span, lasts ? " so far" : "",
				       mu_job_reason_word(step->reason), slip_text(c, why->story, index));
	if (step->started && (!step->has_delay_usec || !step->cause))
		return "started";
	if (!step->has_delay_usec)
		return mu_arena_printf(&c->arena, "planned for %s", date_text(c, step->start_usec));
	return mu_arena_printf(&c->arena, "%s%s %s", step->started ? "started " : "", span,
			       step->delay_usec < 0 ? "sooner" : "later");
}

static const char *later_jobs_text(struct cli *c, const Mu__WaitStory *story)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

	if (!story->later_count)
		return NULL;
	mu_buf_printf(&text, "%s%u later job%s started first", story->later_cut ? "At least " : "",
		      story->later_count, why_plural(story->later_count));
	if (story->later_backfilled == story->later_count)
		mu_buf_str(&text, ", by backfill");
	else if (story->later_backfilled)
		mu_buf_printf(&text, ", %u of them by backfill", story->later_backfilled);
	return masked(c, &text);
}

/* ---- text ---- */

static bool is_event(const Mu__WaitEvent *event)
{
	return event && event->by;
}

/* Jobs come and go all the time, so a change by a person or of a node says more. */
static int news_value(const Mu__PlanStep *step)
{
	Mu__WaitEventKind kind = step->cause->kind;

	if (kind == MU_WAIT_EVENT(JOB_SUBMITTED) || kind == MU_WAIT_EVENT(JOB_ENDED) ||
	    mu_wait_event_type(kind)->topic == MU_TOPIC_NONE)
		return 0;
	return step->delay_usec > 0 || !step->start_usec ? 2 : 1;
}

static bool outranks(const Mu__PlanStep *a, const Mu__PlanStep *b)
{
	if (news_value(a) != news_value(b))
		return news_value(a) > news_value(b);
	return a->delay_usec != b->delay_usec ? a->delay_usec > b->delay_usec : a->pos > b->pos;
}

/* Whether step INDEX is among the MOST that say most. The loss of the plan that lasts always is. */
static bool is_shown(const Mu__WaitStory *story, size_t index, size_t most)
{
	size_t rank = 0;

	if (!is_event(story->step[index]->cause))
		return false;
	for (size_t i = 0; i < story->n_step; i++)
		if (is_event(story->step[i]->cause) && outranks(story->step[i], story->step[index]))
			rank++;
	return rank < most || (index + 1 == story->n_step && !story->step[index]->start_usec);
}

/* Returns the number of moves that it has printed. */
static size_t print_steps(struct cli *c, const Mu__WhyRow *why, size_t most)
{
	const Mu__WaitStory *story = why->story;
	size_t told = 0, moves = story->step_count - story->n_step;

	for (size_t i = 0; i < story->n_step; i++) {
		if (is_shown(story, i, most))
			told++;
		if (story->step[i]->cause || (!story->step[i]->first && !story->step[i]->started))
			moves++;
	}
	if (!told) {
		if (!why->wait && story->n_step && story->step[0]->start_usec)
			fprintf(c->out, "It was first %s.\n", effect_text(c, why, 0));
		return 0;
	}
	if (told < moves)
		fprintf(c->out, "Its planned start moved %zu times, mainly through these events:\n", moves);
	else
		fprintf(c->out, "How its planned start moved:\n");
	for (size_t i = 0, first = 0; i < story->n_step; i++) {
		const Mu__WaitEvent *cause = story->step[i]->cause;

		if (story->step[i]->first)
			first = i;
		if (!is_shown(story, i, most))
			continue;
		if (first <= i)
			fprintf(c->out, "  %s  %s %s\n", date_text(c, story->step[first]->time_usec),
				first ? "after a requeue," : "at first", effect_text(c, why, first));
		first = SIZE_MAX;
		const char *text = event_text(c, why, cause);

		fprintf(c->out, "  %s  %s: %s, @%" PRIu64 "\n", date_text(c, cause->by->time_usec),
			effect_text(c, why, i), text, cause->by->pos);
	}
	return told;
}

static void print_later_jobs(struct cli *c, const Mu__WaitStory *story, bool with_hint)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

	if (!story->later_count)
		return;
	mu_buf_str(&text, later_jobs_text(c, story));
	for (size_t i = 0; i < story->n_later_job; i++) {
		mu_buf_str(&text, i ? ", " : ": ");
		mu_why_job(story->later_job[i], &text);
	}
	fprintf(c->out, "%s%s.%s\n", masked(c, &text),
		story->later_count > story->n_later_job ? " and others" : "",
		with_hint ? " --before JOB says why." : "");
}

void why_print_story(struct cli *c, const Mu__WhyRow *why, bool verbose)
{
	if (!why->story)
		return;
	bool is_brief = why->wait && !verbose;
	size_t count = print_steps(c, why, is_brief ? BRIEF_MOVES : SIZE_MAX) + why->story->n_origin;
	size_t skipped = is_brief && count > BRIEF_EVENTS ? count - BRIEF_EVENTS : 0;

	if (why->story->n_origin)
		fprintf(c->out, "Changes behind its obstacles%s:\n",
			skipped ? " (--verbose has earlier ones)" : "");
	for (size_t i = skipped; i < why->story->n_origin && is_event(why->story->origin[i]); i++) {
		const Mu__WaitEvent *origin = why->story->origin[i];
		const char *text = event_text(c, why, origin);

		fprintf(c->out, "  %s  %s, @%" PRIu64 "\n", date_text(c, origin->by->time_usec), text,
			origin->by->pos);
	}
	print_later_jobs(c, why->story, !why->before && !why->order);
}

/* ---- JSON ---- */

static void put_cause(struct cli *c, struct mu_json *j, const char *name, const Mu__WhyRow *why,
		      const Mu__WaitEvent *event)
{
	if (!is_event(event)) {
		json_null(j, name);
		return;
	}
	json_object(j, name);
	why_put_enum(j, "kind", &mu__wait_event_kind__descriptor, (int)event->kind);
	json_text(j, "text", event_text(c, why, event));
	why_put_text(j, "name", event->name);
	why_put_number(j, "job_id", event->job, event->job ? event->job->job : 0);
	why_put_number(j, "overtaken_by", event->overtaker, event->overtaker ? event->overtaker->job : 0);
	json_bool(j, "presumed", event->presumed);
	why_put_event(j, "event", event->by);
	json_object_end(j);
}

static void put_step(struct cli *c, struct mu_json *j, const Mu__WhyRow *why, size_t index)
{
	const Mu__PlanStep *step = why->story->step[index];

	json_object(j, NULL);
	json_unsigned(j, "pos", step->pos);
	json_number(j, "time_usec", step->time_usec);
	why_put_number(j, "start_usec", step->start_usec != 0, step->start_usec);
	json_text(j, "reason", mu_job_reason_word(step->reason));
	json_bool(j, "first", step->first);
	json_bool(j, "started", step->started);
	why_put_number(j, "delay_usec", step->has_delay_usec, step->delay_usec);
	put_cause(c, j, "cause", why, step->cause);
	json_object_end(j);
}

void why_put_story(struct cli *c, struct mu_json *json, const Mu__WhyRow *why)
{
	const Mu__WaitStory *story = why->story;

	if (!story) {
		json_null(json, "story");
		return;
	}
	json_object(json, "story");
	json_array(json, "steps");
	for (size_t i = 0; i < story->n_step; i++)
		put_step(c, json, why, i);
	json_array_end(json);
	json_number(json, "step_count", story->step_count);
	json_array(json, "origins");
	for (size_t i = 0; i < story->n_origin; i++)
		put_cause(c, json, NULL, why, story->origin[i]);
	json_array_end(json);
	json_array(json, "later_jobs");
	for (size_t i = 0; i < story->n_later_job; i++)
		json_number(json, NULL, story->later_job[i]->job);
	json_array_end(json);
	json_number(json, "later_job_count", story->later_count);
	why_put_text(json, "later_text", later_jobs_text(c, story));
	json_object_end(json);
}
