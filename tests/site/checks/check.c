/* See check.h. */
#include "tests/site/checks/check.h"

#include <inttypes.h>
#include <stdarg.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

enum { SMALL_STATE_ROWS = 100 };

static const struct {
	const char *name;
	const struct check *check;
} table[] = {
#define CHECK(name) {#name, &name##_check},
#include "tests/site/checks/checks.def"
#undef CHECK
};
enum { CHECKS = sizeof table / sizeof *table };

struct checks {
	void *self[CHECKS];  /* NULL: switched off */
	const char *running; /* the name of the check that was called last */
	struct check_entry entry;
	struct mu_arena entry_arena;
	int64_t entry_start_nsec;
	uint64_t changed_rows;
	struct mu_map figures; /* uint64_t, by "count NAME" or "peak NAME" */
	bool violated;
};

/* Calls HOOK of each check that is on and has it. */
#define CALL_EACH(s, hook, ...)                                                         \
	for (size_t i = 0; i < CHECKS && !(s)->h.failure[0]; i++)                       \
		if ((s)->checks->self[i] && table[i].check->hook) {                     \
			(s)->checks->running = table[i].name;                           \
			table[i].check->hook((s), (s)->checks->self[i], ##__VA_ARGS__); \
		}

int64_t check_cpu_nsec(void)
{
	struct timespec now;

	clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
	return now.tv_sec * INT64_C(1000000000) + now.tv_nsec;
}

bool act_check(struct story *s, char **word)
{
	if (!s->checks)
		s->checks = mu_arena_alloc(&s->arena, sizeof *s->checks);
	s->h.check = false; /* The check "invariants" does the same work, spaced out for large states. */
	for (; *word; word++) {
		bool known = false;

		for (size_t i = 0; i < CHECKS; i++) {
			bool is_among_all = strcmp(*word, "all") == 0 && !table[i].check->only_by_name;

			if (!is_among_all && strcmp(*word, table[i].name) != 0)
				continue;
			known = true;
			if (!s->checks->self[i])
				s->checks->self[i] =
				    mu_arena_alloc(&s->arena, MAX(table[i].check->state_bytes, 1));
		}
		if (!known)
			return wrong(s, "there is no check %s; see tests/site/checks/checks.def", *word);
	}
	return true;
}

void check_fail(struct story *s, const char *format, ...)
{
	char text[512];
	va_list args;

	va_start(args, format);
	vsnprintf(text, sizeof text, format, args);
	va_end(args);
	wrong(s, "check %s: %s", s->checks->running, text);
}

void check_report(struct story *s, const char *format, ...)
{
	char text[512];
	va_list args;

	va_start(args, format);
	vsnprintf(text, sizeof text, format, args);
	va_end(args);
	fprintf(stderr, "FAILED %s:%u: check %s: %s (line %u)\n", s->file, s->line, s->checks->running, text,
		s->line);
	s->checks->violated = true;
}

static uint64_t *figure(struct story *s, const char *kind, const char *name)
{
	char key[256];

	snprintf(key, sizeof key, "%s %s", kind, name);
	uint64_t *value = mu_map_get_str(&s->checks->figures, key);

	if (!value) {
		value = mu_arena_alloc(&s->arena, sizeof *value);
		mu_map_put_str(&s->checks->figures, key, value);
	}
	return value;
}

void check_count(struct story *s, const char *name, uint64_t more)
{
	if (s->checks && more)
		*figure(s, "count", name) += more;
}

void check_peak(struct story *s, const char *name, uint64_t value)
{
	if (!s->checks)
		return;
	uint64_t *peak = figure(s, "peak", name);

	*peak = MAX(*peak, value);
}

bool check_is_due(struct story *s, uint64_t *last, unsigned factor)
{
	struct sch_counts counts;

	sch_job_counts(s->h.st, &counts);
	/* An association usually comes with a row for its user or account. */
	uint64_t rows = SMALL_STATE_ROWS + s->nodes + counts.jobs_total;

	rows += 2 * (uint64_t)sch_cluster(s->h.st)->next_assoc_id;
	if (s->checks->changed_rows - *last < factor * rows)
		return false;
	*last = s->checks->changed_rows;
	return true;
}

void checks_before(struct story *s, struct mu_view bytes)
{
	struct checks *c = s->checks;

	if (!c)
		return;
	mu_arena_reset(&c->entry_arena);
	c->entry = (struct check_entry){.bytes = bytes};
	c->entry.event =
	    (Mu__Event *)mu_pb_unpack(&mu__event__descriptor, bytes.data, bytes.len, &c->entry_arena);
	if (!c->entry.event)
		wrong(s, "the event does not decode");
	CALL_EACH(s, before, &c->entry)
	c->entry_start_nsec = check_cpu_nsec();
}

void checks_after(struct story *s)
{
	struct checks *c = s->checks;

	if (!c)
		return;
	c->entry.cpu_nsec = s->admission_nsec + check_cpu_nsec() - c->entry_start_nsec;
	c->changed_rows += s->h.changes.count;
	CALL_EACH(s, after, &c->entry)
}

void checks_at_rest(struct story *s)
{
	if (!s->checks)
		return;
	CALL_EACH(s, at_rest)
}

bool checks_finish(struct story *s)
{
	if (!s->checks)
		return true;
	CALL_EACH(s, finish)
	return !s->checks->violated && !s->h.failure[0];
}

void checks_close(struct story *s)
{
	struct checks *c = s->checks;
	const uint8_t *key = NULL;
	size_t len = 0;

	if (!c)
		return;
	check_count(s, "virtual-hours", (uint64_t)(s->h.now_usec - s->start_usec) / 1000000 / 3600);
	check_count(s, "cpu-msec", (uint64_t)check_cpu_nsec() / 1000000);
	for (const uint64_t *value = mu_map_seek(&c->figures, NULL, 0, 0, &key, &len); value;
	     value = mu_map_seek(&c->figures, key, len, 1, &key, &len))
		printf("%.*s %" PRIu64 "\n", (int)len, key, *value);
	for (size_t i = 0; i < CHECKS; i++)
		if (c->self[i] && table[i].check->close)
			table[i].check->close(c->self[i]);
	mu_map_clear(&c->figures);
	mu_arena_free(&c->entry_arena);
}
