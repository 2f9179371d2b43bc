/* Checks that watch a whole scenario. The command `check all` or `check NAME...` switches them on.
 *
 * To add one, define a `const struct check NAME_check` in NAME.c, and name it in checks.def and in
 * tests/sched/meson.build. A check only reads the state, which is s->h.st. */
#ifndef TESTS_SITE_CHECKS_CHECK_H
#define TESTS_SITE_CHECKS_CHECK_H

#include "tests/sched/runner/story.h"

/* A log entry with one event. It is borrowed for the call. */
struct check_entry {
	const Mu__Event *event;
	struct mu_view bytes;
	int64_t cpu_nsec; /* once it is applied: the thread's CPU time for admitting and applying it */
};

/* Every function may be NULL. SELF is state_bytes of memory, zeroed at first. */
struct check {
	size_t state_bytes;
	/* The entry is about to be applied. For a decision, the state is the one that it was made over. */
	void (*before)(struct story *s, void *self, const struct check_entry *entry);
	/* It has been applied: s->h.verdict and s->h.changes are its outcome. */
	void (*after)(struct story *s, void *self, const struct check_entry *entry);
	/* In `elapse`: neither the scheduler nor an agent has anything left to do at this time. */
	void (*at_rest)(struct story *s, void *self);
	/* The scenario has run to its last line without a fatal failure. */
	void (*finish)(struct story *s, void *self);
	/* Releases what SELF owns. */
	void (*close)(void *self);
	bool only_by_name; /* `check all` leaves it out */
};

#define CHECK(name) extern const struct check name##_check;
#include "tests/site/checks/checks.def"
#undef CHECK

/* Both report a violation. Its text up to the first colon, without digits, tells it from other violations
 * while a scenario is shrunk. After check_fail the scenario stops; after check_report it goes on, and fails
 * at its end. */
void check_fail(struct story *s, const char *format, ...) __attribute__((format(printf, 2, 3)));
void check_report(struct story *s, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Figures for the summary, printed as "count NAME N" and "peak NAME N". Without checks they do nothing. */
void check_count(struct story *s, const char *name, uint64_t more);
void check_peak(struct story *s, const char *name, uint64_t value);

/* Spaces out work that reads the whole state: true once the entries since *LAST have changed FACTOR times
 * as many rows as the state has. It then updates *LAST, which starts at 0. */
bool check_is_due(struct story *s, uint64_t *last, unsigned factor);

int64_t check_cpu_nsec(void); /* of this thread */

/* For the scenario runner. */
bool act_check(struct story *s, char **word);
void checks_before(struct story *s, struct mu_view bytes);
void checks_after(struct story *s);
void checks_at_rest(struct story *s);
bool checks_finish(struct story *s); /* false after any violation */
void checks_close(struct story *s);  /* prints the figures */

#endif
