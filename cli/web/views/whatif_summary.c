/* cli/web/views/whatif_summary.c: see whatif_summary.h.
 *
 * The waits are those of the report, so that the page and the command agree. */
#include "cli/web/views/whatif_summary.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "proto/value/states.h"

enum { SAMPLES = 240, MOVED_MAX = 30 };
enum measure { PENDING, CPUS, GPUS, MEASURES };

static const char *const measure_names[MEASURES] = {"pending", "cpus", "gpus"};

struct period {
	int64_t from_usec, to_usec;
};

static int64_t number(const json_t *object, const char *name)
{
	return json_integer_value(json_object_get(object, name));
}

/* When the job stopped waiting in that run, or the end of the period if it did not. */
static int64_t wait_end(const json_t *job, const char *side, struct period period)
{
	const json_t *run = json_object_get(job, side);
	int64_t usec = number(run, "start_usec") ? number(run, "start_usec") : number(run, "end_usec");

	return usec && usec < period.to_usec ? usec : period.to_usec;
}

/* Negative if it starts sooner in the replay. */
static int64_t shift_of(const json_t *job, struct period period)
{
	return wait_end(job, "what_if", period) - wait_end(job, "real", period);
}

static void increase(json_t *object, const char *name, int64_t amount)
{
	json_object_set_new(object, name, json_integer(number(object, name) + amount));
}

static json_t *make_side(const json_t *group, const char *side)
{
	const json_t *tally = json_object_get(group, side);
	double wait_sec =
	    json_number_value(json_object_get(tally, "wait_mean")) * (double)number(tally, "jobs");

	return json_pack("{sI sI}", "started", (json_int_t)number(tally, "started"), "wait_sec",
			 (json_int_t)wait_sec);
}

/* A member that FROM lacks is left out. */
static void copy_member(json_t *to, const json_t *from, const char *name)
{
	json_t *value = json_object_get(from, name);

	if (value)
		json_object_set(to, name, value);
}

static json_t *make_group(const json_t *group, const char *name)
{
	json_t *made = json_pack("{ss? so so}", "name", name, "real", make_side(group, "real"), "what_if",
				 make_side(group, "what_if"));

	increase(made, "jobs", number(json_object_get(group, "real"), "jobs"));
	increase(made, "sooner", number(group, "sooner"));
	increase(made, "later", number(group, "later"));
	copy_member(made, group, "wait_mean_range");
	return made;
}

static void add_groups(json_t *summary, const json_t *report, const char *member)
{
	const json_t *groups = json_object_get(report, member);
	json_t *made = json_array();

	for (size_t i = 0; i < json_array_size(groups); i++) {
		const json_t *group = json_array_get(groups, i);
		const char *name = json_string_value(json_object_get(group, "name"));
		bool unnamed = json_is_true(json_object_get(group, "unnamed"));

		json_array_append_new(made, make_group(group, unnamed ? "" : name));
	}
	json_object_set_new(summary, member, made);
}

/* The first sample at or after USEC; SAMPLES for 0, which means never. */
static size_t sample_at(struct period period, int64_t usec)
{
	if (!usec || usec > period.to_usec)
		return SAMPLES;
	if (usec <= period.from_usec)
		return 0;
	int64_t length = period.to_usec - period.from_usec;
	return (size_t)(((usec - period.from_usec) * (SAMPLES - 1) + length - 1) / length);
}

static void add_interval(int64_t *steps, size_t from, size_t to, int64_t amount)
{
	if (from < to) {
		steps[from] += amount;
		steps[to] -= amount;
	}
}

/* A phase lasts until the next one begins. */
static void add_phases(int64_t steps[MEASURES][SAMPLES + 1], const json_t *phases, struct period period)
{
	for (size_t i = 0; i < json_array_size(phases); i++) {
		const json_t *phase = json_array_get(phases, i);
		const char *state = json_string_value(json_object_get(phase, "state"));
		size_t from = sample_at(period, number(phase, "from_usec"));
		size_t to = sample_at(period, number(json_array_get(phases, i + 1), "from_usec"));

		if (state && strcmp(state, mu_job_state_long(JOB_PENDING)) == 0)
			add_interval(steps[PENDING], from, to, 1);
		add_interval(steps[CPUS], from, to, number(phase, "cpus"));
		add_interval(steps[GPUS], from, to, number(phase, "gpus"));
	}
}

static json_t *make_series(const json_t *jobs, const char *side, struct period period)
{
	int64_t steps[MEASURES][SAMPLES + 1] = {0};
	json_t *series = json_object();

	for (size_t i = 0; i < json_array_size(jobs); i++)
		add_phases(steps, json_object_get(json_object_get(json_array_get(jobs, i), side), "phases"),
			   period);
	for (enum measure m = 0; m < MEASURES; m++) {
		json_t *values = json_array();
		int64_t sum = 0;

		for (size_t i = 0; i < SAMPLES; i++) {
			sum += steps[m][i];
			json_array_append_new(values, json_integer(sum));
		}
		json_object_set_new(series, measure_names[m], values);
	}
	return series;
}

/* An insertion sort that keeps only the first MOVED_MAX. */
static json_t *find_most_moved(const json_t *jobs, struct period period)
{
	json_t *moved = json_array();

	for (size_t i = 0; i < json_array_size(jobs); i++) {
		json_t *job = json_array_get(jobs, i);
		int64_t distance = llabs(shift_of(job, period));
		size_t place = json_array_size(moved);

		while (place && llabs(shift_of(json_array_get(moved, place - 1), period)) < distance)
			place--;
		if (distance && place < MOVED_MAX)
			json_array_insert(moved, place, job);
		if (json_array_size(moved) > MOVED_MAX)
			json_array_remove(moved, MOVED_MAX);
	}
	return moved;
}

static int append(const char *data, size_t len, void *out)
{
	mu_buf_add(out, data, len);
	return 0;
}

bool view_whatif_summarize(struct mu_view report, struct mu_buf *out)
{
	json_auto_t *whole = report.len ? json_loadb((const char *)report.data, report.len, 0, NULL) : NULL;
	const json_t *jobs = json_object_get(whole, "jobs");

	if (!json_is_array(jobs))
		return false;
	struct period period = {number(whole, "from_usec"), number(whole, "to_usec")};
	json_auto_t *summary = json_object();
	increase(summary, "from_usec", period.from_usec);
	increase(summary, "to_usec", period.to_usec);
	json_object_set_new(summary, "all", make_group(json_object_get(whole, "all"), ""));
	increase(summary, "same_start", number(whole, "same_start"));
	increase(summary, "replays", number(whole, "replays"));
	increase(summary, "refused", number(whole, "refused"));
	copy_member(summary, whole, "horizon_usec");
	copy_member(summary, whole, "imported");
	copy_member(summary, whole, "change_alone");
	copy_member(summary, whole, "baseline");
	copy_member(summary, whole, "demand");
	add_groups(summary, whole, "accounts");
	add_groups(summary, whole, "users");
	add_groups(summary, whole, "shapes");
	json_object_set_new(summary, "real", make_series(jobs, "real", period));
	json_object_set_new(summary, "what_if", make_series(jobs, "what_if", period));
	if (number(whole, "horizon_usec"))
		period.to_usec = number(whole, "horizon_usec");
	json_object_set_new(summary, "moved", find_most_moved(jobs, period));
	return json_dump_callback(summary, append, out, JSON_COMPACT | JSON_EMBED) == 0;
}
