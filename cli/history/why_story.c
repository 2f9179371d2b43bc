/* cli/history/why_story.c: see why_story.h. */
#include "cli/history/why_story.h"

#include <inttypes.h>
#include <string.h>

#include "cli/client/people.h"
#include "cli/history/event_stream.h"
#include "cli/history/event_text.h"
#include "proto/base/min_max.h"
#include "proto/base/printable.h"
#include "proto/value/states.h"
#include "proto/value/why.h"
#include "proto/value/why_event.h"
#include "proto/value/why_phrases.h"
#include "proto/value/why_share.h"

enum { SETTINGS_MAX = 6, CHANGES_MAX = 2, SECOND_USEC = 1000000 };

int64_t why_extend_wait(Mu__WhyRow *why, int64_t now_usec)
{
	if (!why->n_span || why->span[why->n_span - 1]->has_to_usec || !why->story || !why->story->n_period)
		return now_usec;
	Mu__WaitPart *last = why->story->period[why->story->n_period - 1];
	int64_t usec = MU_MAX(now_usec - last->from_usec - last->usec, 0);

	why->waited_usec += usec;
	last->usec += usec;
	for (size_t i = 0; i < why->story->n_share; i++) {
		Mu__WaitPart *share = why->story->share[i];

		if (share->cause != last->cause)
			continue;
		if (share->n_detail == 1)
			share->detail[0]->usec += usec;
		share->usec += usec;
	}
	return last->from_usec + last->usec;
}

/* ---- sentences ---- */

struct request {
	struct cli *cli;
	const Mu__WaitEvent *origin;
	const char *user; /* of the job that waits */
	struct mu_buf *out;
};

static bool is_same(const char *a, const char *b)
{
	return a && b && strcmp(a, b) == 0;
}

static bool is_about_origin(const struct request *r, const Mu__AccountsChange *change)
{
	const char *name = r->origin->name;

	if (r->origin->kind == MU_WAIT_EVENT(QOS_CHANGED))
		return change->kind_case == MU__ACCOUNTS_CHANGE__KIND_QOS && is_same(change->qos->name, name);
	if (change->kind_case != MU__ACCOUNTS_CHANGE__KIND_ASSOC || !change->assoc->limits)
		return false;
	const char *user = change->assoc->user;

	return is_same(change->assoc->account, name) && (!user || !*user || is_same(user, r->user));
}

/* The changes of ROW, without those to other accounts, users and QOS. */
static struct event_changes changes_of_origin(const struct request *r, const Mu__EventRow *row)
{
	if (row->event->kind_case != MU__EVENT__KIND_ACCOUNTS_CHANGED)
		return event_changes(r->cli, row);
	struct mu_arena *arena = &r->cli->arena;
	const Mu__AccountsChanged *all = row->event->accounts_changed;
	Mu__EventRow *copy = mu_arena_dup(arena, row, sizeof *row);
	Mu__AccountsChanged *kept = mu_arena_dup(arena, all, sizeof *all);

	copy->event = mu_arena_dup(arena, row->event, sizeof *row->event);
	copy->event->accounts_changed = kept;
	kept->change = (Mu__AccountsChange **)mu_arena_alloc(arena, (all->n_change + 1) * sizeof(void *));
	kept->n_change = 0;
	for (size_t i = 0; i < all->n_change; i++)
		if (is_about_origin(r, all->change[i]))
			kept->change[kept->n_change++] = all->change[i];
	return kept->n_change ? event_changes(r->cli, copy) : (struct event_changes){0};
}

static int print_request(void *arg, const Mu__EventRow *row, struct mu_err *err)
{
	const struct request *r = arg;

	if (row->part != r->origin->by->part || !row->event->kind_case)
		return 0;
	struct event_changes changes = changes_of_origin(r, row);

	if (!changes.count)
		return 0;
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
static void print_settings(struct cli *c, const Mu__JobRow *job, const Mu__WaitEvent *event,
			   struct mu_buf *out)
{
	struct request request = {c, event, job->user, out};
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
		print_settings(c, why->job, event, &text);
	return masked(c, &text);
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

static const char *span_text(struct cli *c, int64_t sec)
{
	char text[32];

	mu_span_print(sec, 0, text);
	return mu_arena_strdup(&c->arena, text);
}

/* The main jobs, nodes and authors of SHARE; NULL if it has none. */
static const char *details_text(struct cli *c, const Mu__WhyRow *why, const Mu__WaitPart *share)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

	for (size_t i = 0; i < share->n_detail && share->detail[i]->obstacle; i++) {
		const Mu__WaitPart *detail = share->detail[i];

		mu_buf_str(&text, i ? "; " : "");
		if (detail->usec / SECOND_USEC < share->usec / SECOND_USEC)
			mu_buf_printf(&text, "%s for ", span_text(c, detail->usec / SECOND_USEC));
		mu_why_share_subject(detail->obstacle, &text);
		if (!is_event(detail->origin))
			continue;
		Mu__WaitEvent origin = *detail->origin;

		origin.node_reason = NULL; /* The subject has it. */
		mu_buf_printf(&text, " [%s, @%" PRIu64 "]", event_text(c, why, &origin), origin.by->pos);
	}
	return text.len ? masked(c, &text) : NULL;
}

/* Whether the line of a share has named ORIGIN. */
static bool is_told(const Mu__WaitStory *story, size_t shares, const Mu__WaitEvent *origin)
{
	for (size_t i = 0; i < shares; i++)
		for (size_t k = 0; k < story->share[i]->n_detail; k++) {
			const Mu__WaitEvent *told = story->share[i]->detail[k]->origin;

			if (is_event(told) && told->by->pos == origin->by->pos)
				return true;
		}
	return false;
}

void why_print_story(struct cli *c, const Mu__WhyRow *why, size_t lines)
{
	static const Mu__WaitStory none = MU__WAIT_STORY__INIT;
	const Mu__WaitStory *story = why->story ? why->story : &none;
	int64_t rest_sec = why->waited_usec / SECOND_USEC;
	size_t count = 0;

	fprintf(c->out, "It %s %s in total", why->wait ? "has waited" : "waited", span_text(c, rest_sec));
	for (; count < story->n_share && story->share[count]->usec >= SECOND_USEC; count++)
		rest_sec -= story->share[count]->usec / SECOND_USEC;
	for (size_t i = 0; i < count; i++) {
		const char *details = details_text(c, why, story->share[i]);
		/* The largest part takes what the rounding has left, and the smallest ones share the last line. */
		int64_t sec = story->share[i]->usec / SECOND_USEC + (i ? 0 : rest_sec);

		fputs(i ? "." : ":", c->out);
		fputs(i + 1 < lines ? "\n  " : " ", c->out);
		fprintf(c->out, "%s %s", span_text(c, sec), mu_why_share_name(story->share[i]->cause));
		if (details)
			fprintf(c->out, ": %s", details);
	}
	fputs(".", c->out);
	for (size_t i = 0, told = 0; i < story->n_origin; i++) {
		if (!is_event(story->origin[i]) || is_told(story, count, story->origin[i]))
			continue;
		fputs(!told++ && count + 1 < lines ? "\n" : " ", c->out);
		fprintf(c->out, "Behind an obstacle: %s, @%" PRIu64 ".", event_text(c, why, story->origin[i]),
			story->origin[i]->by->pos);
	}
	fputs("\n", c->out);
	print_later_jobs(c, story, !why->before && !why->order);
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

static const char *job_label(struct cli *c, const Mu__WaitJob *job)
{
	return job->id ? job->id : mu_arena_printf(&c->arena, "%u", job->job);
}

static void put_parts(struct cli *c, struct mu_json *j, const char *name, const Mu__WhyRow *why,
		      Mu__WaitPart *const *parts, size_t count)
{
	json_array(j, name);
	for (size_t i = 0; i < count; i++) {
		const Mu__WaitPart *main_part = parts[i]->n_detail ? parts[i]->detail[0] : NULL;
		const Mu__Obstacle *o = main_part ? main_part->obstacle : NULL;

		json_object(j, NULL);
		why_put_enum(j, "cause", &mu__wait_cause__descriptor, (int)parts[i]->cause);
		json_text(j, "label", mu_why_share_name(parts[i]->cause));
		json_number(j, "from_usec", parts[i]->from_usec);
		json_number(j, "usec", parts[i]->usec);
		json_unsigned(j, "pos", parts[i]->pos);
		why_put_text(j, "text", details_text(c, why, parts[i]));
		why_put_number(j, "job_id", o && o->n_job, o && o->n_job ? o->job[0]->job : 0);
		why_put_text(j, "id", o && o->n_job ? job_label(c, o->job[0]) : NULL);
		put_cause(c, j, "origin", why, main_part ? main_part->origin : NULL);
		json_object_end(j);
	}
	json_array_end(j);
}

void why_put_story(struct cli *c, struct mu_json *json, const Mu__WhyRow *why)
{
	const Mu__WaitStory *story = why->story;

	if (!story) {
		json_null(json, "story");
		return;
	}
	json_object(json, "story");
	put_parts(c, json, "shares", why, story->share, story->n_share);
	put_parts(c, json, "timeline", why, story->period, story->n_period);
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
