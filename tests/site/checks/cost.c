/* An event costs what it changes. The thread's CPU time for admitting and applying an event is compared
 * with an allowance that grows with the rows that it changed and with their bytes and its own.
 *
 * The allowance is counted in units of a fixed piece of work, which is timed in the same process. So it
 * scales with the machine, the optimization level and sanitizers. An event over its allowance is applied
 * again to other copies of the state, each beside a new timing of the unit, and its cheapest run counts. */
#include <inttypes.h>
#include <malloc.h>
#include <stdlib.h>
#include <sys/param.h>

#include "proto/schema/event_type.h"
#include "tests/site/checks/check.h"

enum {
	UNITS_PER_EVENT = 15000, /* some 10 ms */
	UNITS_PER_ROW = 40,
	BYTES_PER_UNIT = 4,
	CALIBRATION_UNITS = 200,
	CALIBRATION_RUNS = 5,
	SUSPECT_PERCENT = 50, /* of the allowance; a cheaper event is not measured again */
	COPIES_MAX = 8,
	WARM_BYTES = 8 << 20,
	PAGE_BYTES = 4096,
};

struct cost {
	int64_t unit_nsec;
	struct sch_state *follower; /* catches up with the log only when an event is to be measured again */
	struct mu_map reported;	    /* percent of the allowance, by kind of event */
};

/* One unit resembles the least that a changed row costs: a small row is packed, hashed, decoded and indexed. */
static int64_t time_units(void)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf packed = {0};
	MU_CLEANUP(mu_map_clear) struct mu_map index = {0};
	Mu__Author row = MU__AUTHOR__INIT;
	struct mu_hash hash;
	int64_t start_nsec = check_cpu_nsec();

	row.user = row.group = row.host = (char *)"a name of some usual length";
	for (uint32_t i = 0; i < CALIBRATION_UNITS; i++) {
		SET(&row, uid, i);
		mu_buf_reset(&packed);
		mu_pb_pack(&row.base, &packed);
		mu_hash_bytes(packed.data, packed.len, &hash);
		mu_map_put(&index, hash.b, sizeof hash.b,
			   mu_pb_unpack(&mu__author__descriptor, packed.data, packed.len, &arena));
	}
	return check_cpu_nsec() - start_nsec;
}

static int64_t calibrate_unit_nsec(void)
{
	int64_t least_nsec = INT64_MAX;

	for (int i = 0; i < CALIBRATION_RUNS; i++) {
		int64_t nsec = time_units();

		least_nsec = MIN(least_nsec, nsec);
	}
	return MAX(least_nsec / CALIBRATION_UNITS, 1);
}

/* In a virtual machine, the first use of a page can cost many times the work that is done on it. That is not the
 * event's cost, so this leaves used pages at the end of the heap. */
static void warm_heap(void)
{
	(void)mallopt(M_MMAP_THRESHOLD, 2 * WARM_BYTES);
	(void)mallopt(M_TRIM_THRESHOLD, 4 * WARM_BYTES);
	volatile char *memory = malloc(WARM_BYTES);

	for (size_t i = 0; memory && i < WARM_BYTES; i += PAGE_BYTES)
		memory[i] = 1;
	free((void *)memory);
}

/* Admits and applies LOGGED, which must be the next entry of ST. Returns its cost in units. */
static int64_t measure_units(struct sch_state *st, const struct h_event *logged)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(sch_changes_free) struct sch_changes changes = {.keep_rows = true};
	Mu__Event *event =
	    (Mu__Event *)mu_pb_unpack(&mu__event__descriptor, logged->bytes, logged->len, &arena);
	struct sch_verdict verdict;
	struct mu_err err = {0};

	warm_heap();
	int64_t start_nsec = check_cpu_nsec();

	sch_admit(st, event, &err);
	h_apply_logged(st, logged, &changes, &verdict);
	int64_t nsec = check_cpu_nsec() - start_nsec;

	return nsec / calibrate_unit_nsec();
}

/* The least cost of the last entry on states that have yet to apply it. Stops at one within ALLOWANCE. Other processes
 * and the host only ever add to a measurement, and can do so for several in a row. */
static int64_t measure_again(struct story *s, struct cost *cost, int64_t allowance)
{
	MU_CLEANUP(sch_changes_free) struct sch_changes changes = {0};
	const struct h_event *last = &s->h.event[s->h.count - 1];
	struct sch_verdict verdict;
	struct mu_err err = {0};
	int64_t least = INT64_MAX;

	if (!cost->follower)
		cost->follower = sch_state_new();
	for (const struct h_event *e = &s->h.event[sch_pos(cost->follower)]; e < last; e++)
		h_apply_logged(cost->follower, e, &changes, &verdict);
	for (int i = 0; i < COPIES_MAX && least > allowance; i++) {
		struct sch_state *copy = h_copy(cost->follower, &err);
		int64_t units = copy ? measure_units(copy, last) : INT64_MAX;

		least = MIN(least, units);
		sch_state_free(copy);
	}
	int64_t on_follower = measure_units(cost->follower, last);

	return MIN(least, on_follower);
}

static const char *kind_name(const Mu__Event *event)
{
	if (event->kind_case == MU__EVENT__KIND_ACCOUNTS_CHANGED && event->accounts_changed->n_change &&
	    event->accounts_changed->change[0]->kind_case == MU__ACCOUNTS_CHANGE__KIND_REMOVE)
		return "accounts_changed (removal)";
	return mu_event_type(event->kind_case).name;
}

static void after(struct story *s, void *self, const struct check_entry *entry)
{
	struct cost *cost = self;
	const char *kind = kind_name(entry->event);
	size_t rows = s->h.changes.count, bytes = entry->bytes.len + s->h.changes.rows.len;
	int64_t allowance = (int64_t)(UNITS_PER_EVENT + rows * UNITS_PER_ROW + bytes / BYTES_PER_UNIT);
	int64_t worst_percent = (intptr_t)mu_map_get_str(&cost->reported, kind);
	char name[64];

	if (!cost->unit_nsec)
		cost->unit_nsec = calibrate_unit_nsec();
	int64_t percent = 100 * (entry->cpu_nsec / cost->unit_nsec) / allowance;

	/* A kind that has been reported is reported again only when it is much worse. */
	if (worst_percent && percent < 4 * worst_percent)
		return;
	if (percent > SUSPECT_PERCENT) {
		int64_t again = 100 * measure_again(s, cost, allowance) / allowance;

		percent = MIN(percent, again);
	}
	snprintf(name, sizeof name, "cost-percent %s", kind);
	check_peak(s, name, (uint64_t)percent);
	if (percent <= 100)
		return;
	/* NOLINTNEXTLINE(performance-no-int-to-ptr) */
	mu_map_put_str(&cost->reported, kind, (void *)(intptr_t)percent);
	check_report(s,
		     "%s costs more than it changes: %" PRId64 " %% of its allowance, %" PRId64
		     " ms for %zu rows and %zu bytes",
		     kind, percent, entry->cpu_nsec / 1000000, rows, bytes);
}

static void close_cost(void *self)
{
	struct cost *cost = self;

	sch_state_free(cost->follower);
	mu_map_clear(&cost->reported);
}

const struct check cost_check = {.state_bytes = sizeof(struct cost), .after = after, .close = close_cost};
