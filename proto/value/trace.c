/* proto/value/trace.c: see trace.h. */
#include "proto/value/trace.h"

#include <inttypes.h>
#include <string.h>

#include "proto/base/compare.h"
#include "proto/base/printable.h"
#include "proto/value/why_phrases.h"

/* The text gives a longer list of nodes in part. */
enum { NODE_LIST_MAX = 100 };

static const struct mu_trace_row rows[] = {
#define MU_TRACE(name, number, section, private_data, text) \
	{#name, text, TRACE_##name, MU_TRACE_##section, MU_TRACE_PRIVATE_##private_data},
#include "proto/value/trace.def"
};
enum { ROWS = sizeof rows / sizeof *rows };

static const struct {
	const char *title, *member;
} sections[MU_TRACE_SECTIONS] = {
    [MU_TRACE_ORDER] = {"Why this job", "order"},
    [MU_TRACE_NODES] = {"Why these nodes", "placement"},
    [MU_TRACE_GPUS] = {"Why these GPUs", "gpus"},
    [MU_TRACE_VICTIMS] = {"Why these victims", "victims"},
};

const struct mu_trace_row *mu_trace_row(uint32_t cause)
{
	for (size_t i = 0; i < ROWS; i++)
		if (rows[i].cause == cause)
			return &rows[i];
	return NULL;
}

/* The facts of one section, in the order of the table. */
struct walk {
	const Mu__TracedAction *action;
	enum mu_trace_section section;
	size_t row, fact;
};

static const Mu__TraceFact *next_fact(struct walk *w)
{
	for (; w->row < ROWS; w->row++, w->fact = 0)
		while (rows[w->row].section == w->section && w->fact < w->action->n_fact) {
			const Mu__TraceFact *fact = w->action->fact[w->fact++];

			if (fact->cause == rows[w->row].cause)
				return fact;
		}
	return NULL;
}

/* ---- text ---- */

static void print_masked(const char *text, struct mu_buf *out)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf copy = {0};

	if (!text || !*text)
		return;
	mu_buf_str(&copy, text);
	mu_buf_add(out, copy.data, mu_mask_unprintable(copy.data, copy.len, false));
}

static void print_job(const Mu__TraceJob *job, struct mu_buf *out)
{
	print_masked(job->id, out);
	if (job->user)
		mu_buf_str(out, " of ");
	print_masked(job->user, out);
}

static void print_jobs(const Mu__TraceFact *fact, struct mu_buf *out)
{
	if (!fact->n_job) {
		if (fact->job_count)
			mu_buf_printf(out, "%u ", fact->job_count);
		mu_buf_printf(out, "other job%s", why_plural(fact->job_count));
		return;
	}
	mu_buf_printf(out, "job%s ", why_plural(fact->job_count));
	if (fact->job_count == 1) {
		print_job(fact->job[0], out);
		return;
	}
	for (size_t i = 0; i < fact->n_job; i++) {
		mu_buf_str(out, i ? ", " : "");
		print_masked(fact->job[i]->id, out);
	}
	if (fact->job_count > fact->n_job)
		mu_buf_printf(out, " and %zu more", fact->job_count - fact->n_job);
}

static void print_nodes(const Mu__TraceFact *fact, struct mu_buf *out)
{
	if (!fact->node_list)
		mu_buf_printf(out, "%u node%s", fact->node_count, why_plural(fact->node_count));
	else if (strlen(fact->node_list) > NODE_LIST_MAX)
		mu_buf_printf(out, "%.*s... (%u nodes)", NODE_LIST_MAX / 2, fact->node_list,
			      fact->node_count);
	else
		print_masked(fact->node_list, out);
}

/* Prints the member that is named in braces at AT. False if it is absent. */
static bool print_member(const Mu__TraceFact *fact, const char *at, const struct mu_zone *zone,
			 struct mu_buf *out)
{
	size_t len_before = out->len;

	if (mu_starts_with(at, "{name}"))
		print_masked(fact->name, out);
	else if (mu_starts_with(at, "{detail}"))
		print_masked(fact->detail, out);
	else if (mu_starts_with(at, "{jobs}"))
		print_jobs(fact, out);
	else if (mu_starts_with(at, "{value}") && fact->has_value)
		mu_buf_printf(out, "%" PRId64, fact->value);
	else if (mu_starts_with(at, "{chosen}") && fact->has_chosen_value)
		mu_buf_printf(out, "%" PRId64, fact->chosen_value);
	else if (mu_starts_with(at, "{time}") && fact->has_time_usec)
		why_print_date(fact->time_usec, zone, out);
	return out->len > len_before;
}

static void print_cause(const Mu__TraceFact *fact, const struct mu_zone *zone, struct mu_buf *out)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf optional = {0};
	struct mu_buf *to = out;
	bool is_complete = true;

	for (const char *at = mu_trace_row(fact->cause)->text; *at; at++) {
		if (*at == '[') {
			mu_buf_reset(&optional);
			to = &optional;
			is_complete = true;
		} else if (*at == ']') {
			to = out;
			if (is_complete)
				mu_buf_add(out, optional.data, optional.len);
		} else if (*at == '{') {
			is_complete = print_member(fact, at, zone, to) && is_complete;
			at += strcspn(at, "}");
		} else {
			mu_buf_add(to, at, 1);
		}
	}
}

static void print_section(const Mu__TracedAction *action, enum mu_trace_section section,
			  const struct mu_zone *zone, struct mu_buf *out)
{
	struct walk walk = {.action = action, .section = section};
	const Mu__TraceFact *fact = next_fact(&walk);

	if (fact)
		mu_buf_printf(out, "  %s\n", sections[section].title);
	for (; fact; fact = next_fact(&walk)) {
		mu_buf_str(out, "    ");
		if (fact->node_count)
			print_nodes(fact, out);
		else if (fact->job_count)
			print_jobs(fact, out);
		if (fact->node_count || fact->job_count)
			mu_buf_str(out, ": ");
		print_cause(fact, zone, out);
		mu_buf_str(out, "\n");
	}
}

static void print_action(const Mu__TracedAction *action, const struct mu_zone *zone, struct mu_buf *out)
{
	if (action->job) {
		mu_buf_str(out, "Job ");
		print_job(action->job, out);
		mu_buf_str(out, action->starts ? " starts on " : " preempts to get ");
		print_masked(action->node_list, out);
		mu_buf_str(out, ".\n");
	} else {
		mu_buf_str(out, "Another user's job preempts.\n");
	}
	for (enum mu_trace_section section = 0; section < MU_TRACE_SECTIONS; section++)
		print_section(action, section, zone, out);
}

/* Returns the status in one word, too. */
static const char *print_status(const Mu__DecisionTrace *trace, struct mu_buf *out)
{
	switch (trace->status) {
	case MU__TRACE_STATUS__TRACE_EQUAL:
		mu_buf_printf(out, "replayed on the state at @%" PRIu64 ", with the logged result",
			      trace->basis);
		return "equal";
	case MU__TRACE_STATUS__TRACE_DIFFERENT:
		mu_buf_str(out, "no trace, because the replay differs from the logged decision");
		return "different";
	case MU__TRACE_STATUS__TRACE_OTHER_PLANNER:
		mu_buf_printf(out, "no trace, because another version of the scheduler made it (planner %u)",
			      trace->planner);
		return "other_planner";
	default:
		mu_buf_str(out, "no trace, because the state before it is no longer kept");
		return "purged";
	}
}

void mu_trace_print_refusal(Mu__TraceFact **facts, size_t count, const struct mu_zone *zone,
			    struct mu_buf *out)
{
	if (count)
		mu_buf_str(out, "If the scheduler tries it now:\n");
	print_section(&(Mu__TracedAction){.fact = facts, .n_fact = count}, MU_TRACE_NODES, zone, out);
}

void mu_trace_print(const Mu__DecisionTrace *trace, const struct mu_zone *zone, struct mu_buf *out)
{
	mu_buf_printf(out, "Decision @%" PRIu64 " of ", trace->pos);
	why_print_date(trace->time_usec, zone, out);
	mu_buf_str(out, ": ");
	print_status(trace, out);
	mu_buf_str(out, ".\n");
	if (trace->status == MU__TRACE_STATUS__TRACE_EQUAL && !trace->n_action)
		mu_buf_str(out, "It has no start or preemption to show.\n");
	for (size_t i = 0; i < trace->n_action; i++) {
		mu_buf_str(out, i ? "\n" : "");
		print_action(trace->action[i], zone, out);
	}
	if (trace->omitted_actions)
		mu_buf_printf(
		    out, "\n%u more not shown; choose one with muster audit replay @%" PRIu64 " --job JOB.\n",
		    trace->omitted_actions, trace->pos);
}

/* ---- JSON ---- */

static void put_job(const Mu__TraceJob *job, const char *name, struct mu_json *json)
{
	json_object(json, name);
	json_unsigned(json, "job_id", job->job);
	json_text(json, "id", job->id);
	json_text(json, "user", job->user);
	json_object_end(json);
}

static void put_fact(const Mu__TraceFact *fact, const struct mu_zone *zone, struct mu_json *json)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

	print_cause(fact, zone, &text);
	json_object(json, NULL);
	json_text(json, "cause", mu_trace_row(fact->cause)->name);
	json_text(json, "text", (const char *)text.data);
	json_text(json, "nodes", fact->node_list);
	json_unsigned(json, "node_count", fact->node_count);
	json_array(json, "jobs");
	for (size_t i = 0; i < fact->n_job; i++)
		put_job(fact->job[i], NULL, json);
	json_array_end(json);
	json_unsigned(json, "job_count", fact->job_count);
	json_text(json, "name", fact->name);
	json_text(json, "detail", fact->detail);
	if (fact->has_value)
		json_number(json, "value", fact->value);
	if (fact->has_chosen_value)
		json_number(json, "chosen_value", fact->chosen_value);
	if (fact->has_time_usec)
		json_number(json, "time_usec", fact->time_usec);
	json_object_end(json);
}

static void put_action(const Mu__TracedAction *action, const struct mu_zone *zone, struct mu_json *json)
{
	json_object(json, NULL);
	if (action->job)
		put_job(action->job, "job", json);
	json_bool(json, "starts", action->starts);
	json_text(json, "nodes", action->node_list);
	for (enum mu_trace_section section = 0; section < MU_TRACE_SECTIONS; section++) {
		struct walk walk = {.action = action, .section = section};

		json_array(json, sections[section].member);
		for (const Mu__TraceFact *fact; (fact = next_fact(&walk));)
			put_fact(fact, zone, json);
		json_array_end(json);
	}
	json_object_end(json);
}

void mu_trace_json(Mu__DecisionTrace *const *traces, size_t count, const struct mu_zone *zone,
		   struct mu_json *json)
{
	json_array(json, "decisions");
	for (size_t i = 0; i < count; i++) {
		MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
		const Mu__DecisionTrace *trace = traces[i];

		json_object(json, NULL);
		json_unsigned(json, "position", trace->pos);
		json_number(json, "time_usec", trace->time_usec);
		json_unsigned(json, "basis", trace->basis);
		json_unsigned(json, "cycle", trace->cycle);
		json_unsigned(json, "planner", trace->planner);
		json_text(json, "status", print_status(trace, &text));
		json_text(json, "text", (const char *)text.data);
		json_array(json, "actions");
		for (size_t k = 0; k < trace->n_action; k++)
			put_action(trace->action[k], zone, json);
		json_array_end(json);
		json_unsigned(json, "omitted_actions", trace->omitted_actions);
		json_object_end(json);
	}
	json_array_end(json);
}
