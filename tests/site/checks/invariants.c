/* The invariants of tests/sched/harness.c. Those that read only the changed rows are checked after every
 * entry, among them that no CPU or device is given twice. Those that read the whole state are spaced out:
 * the digest against a full walk, and the state against a copy made from its rows. */
#include <string.h>

#include "tests/site/checks/check.h"

/* The harness reports in its own words; this adds the check's name and the line. */
static void claim_failure(struct story *s)
{
	char text[sizeof s->h.failure];

	if (!s->h.failure[0])
		return;
	memcpy(text, s->h.failure, sizeof text);
	s->h.failure[0] = 0;
	check_fail(s, "%s", text);
}

static void after(struct story *s, void *last_walk, const struct check_entry *entry)
{
	h_check_changes(&s->h);
	if (check_is_due(s, last_walk, 2))
		h_invariants(&s->h);
	claim_failure(s);
}

static void finish(struct story *s, void *last_walk)
{
	h_invariants(&s->h);
	claim_failure(s);
}

const struct check invariants_check = {.state_bytes = sizeof(uint64_t), .after = after, .finish = finish};
