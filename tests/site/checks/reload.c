/* A controller that has restarted from a checkpoint goes on like one that has not. From time to time the
 * state is copied through its rows. For the next entries the copy must make the same decisions, give the
 * same verdicts and reach the same digests. */
#include <string.h>

#include "proto/schema/event_type.h"
#include "tests/site/checks/check.h"

enum { ENTRIES_FOLLOWED = 100 };

struct reload {
	struct sch_state *copy;
	struct sch_changes changes;
	uint32_t entries_left;
	uint64_t last_copy;
};

static void before(struct story *s, void *self, const struct check_entry *entry)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf expected = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf actual = {0};
	struct reload *r = self;
	Mu__Event *event = NULL;

	if (!r->copy || entry->event->kind_case != MU__EVENT__KIND_DECIDED)
		return;
	sch_decide(r->copy, s->h.budget, &arena, &event);
	mu_pb_pack(&entry->event->decided->base, &expected);
	if (event)
		mu_pb_pack(mu_event_body(event), &actual);
	if (!actual.len || actual.len != expected.len || memcmp(actual.data, expected.data, actual.len) != 0)
		check_fail(s, "the reloaded state makes another decision");
	check_count(s, "decisions-after-reload", 1);
}

static void follow(struct story *s, struct reload *r, const struct check_entry *entry)
{
	const struct h_event *logged = &s->h.event[s->h.count - 1];
	const char *name = mu_event_type(entry->event->kind_case).name;
	struct sch_verdict verdict;
	struct mu_hash digest;

	if (h_apply_logged(r->copy, logged, &r->changes, &verdict) || verdict.code != s->h.verdict.code)
		check_fail(s, "the reloaded state gives another verdict on %s", name);
	sch_digest(r->copy, &digest);
	if (memcmp(&digest, &logged->digest, sizeof digest) != 0)
		check_fail(s, "the reloaded state has another digest after %s", name);
	if (--r->entries_left == 0)
		r->copy = sch_state_free(r->copy);
}

static void after(struct story *s, void *self, const struct check_entry *entry)
{
	struct reload *r = self;
	struct mu_err err = {0};

	if (r->copy) {
		follow(s, r, entry);
	} else if (check_is_due(s, &r->last_copy, 8)) {
		r->copy = h_copy(s->h.st, &err);
		r->entries_left = ENTRIES_FOLLOWED;
		if (!r->copy)
			check_fail(s, "the state does not load from its rows: %s", err.text);
	}
}

static void close_reload(void *self)
{
	struct reload *r = self;

	sch_state_free(r->copy);
	sch_changes_free(&r->changes);
}

const struct check reload_check = {
    .state_bytes = sizeof(struct reload), .before = before, .after = after, .close = close_reload};
