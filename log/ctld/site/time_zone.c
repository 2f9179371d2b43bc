/* log/ctld/site/time_zone.c: see time_zone.h. */
#include "log/ctld/site/time_zone.h"

#include <time.h>

#include "log/ctld/commit/own_event.h"
#include "log/ctld/runtime/clock.h"
#include "log/ctld/runtime/post.h"
#include "proto/value/cron.h"
#include "sched/recurring.h"

enum {
	CHECK_EVERY_MSEC = 60000,
	PROBE_STEP_SEC = 86400, /* no zone changes twice within this time */
	HORIZON_SEC = 400 * 86400,
	SPANS_MAX = 16
};

static int32_t offset_at(int64_t sec)
{
	time_t t = (time_t)sec;
	struct tm tm;

	return localtime_r(&t, &tm) ? (int32_t)tm.tm_gmtoff : 0;
}

/* The first second after LOW, and at most HIGH, that has another offset than LOW. */
static int64_t find_change(int64_t low, int64_t high)
{
	int32_t offset = offset_at(low);

	while (high - low > 1) {
		int64_t middle = low + (high - low) / 2;

		if (offset_at(middle) == offset)
			low = middle;
		else
			high = middle;
	}
	return high;
}

static void add_span(Mu__TimeZone *zone, int64_t from_sec, struct mu_arena *arena)
{
	Mu__ZoneSpan span = MU__ZONE_SPAN__INIT;

	span.has_from_sec = span.has_offset_sec = 1;
	span.from_sec = from_sec;
	span.offset_sec = offset_at(from_sec);
	zone->span[zone->n_span++] = mu_arena_dup(arena, &span, sizeof span);
}

static void read_zone(int64_t now_sec, struct mu_arena *arena, Mu__TimeZone *ret)
{
	tzset(); /* The rules may have been updated. */
	ret->span = (Mu__ZoneSpan **)mu_arena_alloc(arena, SPANS_MAX * sizeof(void *));
	add_span(ret, now_sec, arena);
	for (int64_t at = now_sec; at < now_sec + HORIZON_SEC && ret->n_span < SPANS_MAX;
	     at += PROBE_STEP_SEC)
		if (offset_at(at + PROBE_STEP_SEC) != ret->span[ret->n_span - 1]->offset_sec)
			add_span(ret, find_change(at, at + PROBE_STEP_SEC), arena);
}

/* Whether A and B agree at each of A's changes from FROM_SEC to the horizon. */
static bool agrees(const Mu__TimeZone *a, const Mu__TimeZone *b, int64_t from_sec)
{
	for (size_t i = 0; i < a->n_span; i++) {
		int64_t at = a->span[i]->from_sec;

		if (at >= from_sec && at < from_sec + HORIZON_SEC &&
		    mu_zone_offset_sec(b, at) != a->span[i]->offset_sec)
			return false;
	}
	return true;
}

void ctl_time_zone_publish(struct ctl *c)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const Mu__TimeZone *logged = sch_recurring(c->st)->zone;
	int64_t now_sec = ctl_now_usec(c) / 1000000;
	Mu__TimeZone zone = MU__TIME_ZONE__INIT;
	Mu__Event event = MU__EVENT__INIT;

	read_zone(now_sec, &arena, &zone);
	if (logged && agrees(&zone, logged, now_sec) && agrees(logged, &zone, now_sec))
		return;
	event.kind_case = MU__EVENT__KIND_TIME_ZONE_SET;
	event.time_zone_set = &zone;
	ctl_propose_own(c, &event);
}

/* The question walks all reservations, so it is asked once for each state. */
static bool is_zone_needed(const struct ctl *c)
{
	static uint64_t asked_term, asked_pos;
	static bool is_needed;

	if (asked_term != c->term || asked_pos != sch_pos(c->st)) {
		asked_term = c->term;
		asked_pos = sch_pos(c->st);
		is_needed = sch_needs_time_zone(c->st);
	}
	return is_needed;
}

void ctl_time_zone_housekeeping(struct ctl *c)
{
	static uint64_t checked_term;
	static int64_t checked_msec;
	int64_t now_msec = ctl_mono_msec();
	bool is_due = checked_term != c->term || now_msec - checked_msec >= CHECK_EVERY_MSEC;

	if (!c->leader_ready || c->suspect || !is_due || !is_zone_needed(c))
		return;
	checked_term = c->term;
	checked_msec = now_msec;
	ctl_time_zone_publish(c);
}
