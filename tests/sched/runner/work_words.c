/* tests/sched/runner/work_words.c: the scenario command `slices`, which runs the Ticks of unfinished work,
 * and the comparison of sliced work with a state that was loaded from its rows. */
#include <stdlib.h>
#include <string.h>

#include "tests/sched/runner/story.h"

enum { SLICES_MAX = 10000, ROWS_PER_SLICE_MAX = 2500 };

/* Whether the last entry leads LOADED, a copy of the state before it, to the same digest. */
static bool follows_last_entry(const struct story *s, struct sch_state *loaded)
{
	const struct h_event *logged = &s->h.event[s->h.count - 1];
	struct sch_changes changes = {0};
	struct sch_verdict verdict;
	struct mu_hash digest;

	h_apply_logged(loaded, logged, &changes, &verdict);
	sch_digest(loaded, &digest);
	sch_changes_free(&changes);
	return memcmp(&digest, &logged->digest, sizeof(digest)) == 0;
}

bool story_ask_with_reload(struct story *s, Mu__Event *e)
{
	struct mu_err err = {0};
	struct sch_state *loaded = h_copy(s->h.st, &err);
	size_t entries = s->h.count;

	if (!loaded)
		return wrong(s, "the state does not load: %s", err.text);
	bool passed = story_ask(s, e);

	if (passed && s->h.count > entries && !follows_last_entry(s, loaded))
		passed = wrong(s, "the request has another effect on a state that was loaded from its rows");
	sch_state_free(loaded);
	return passed;
}

/* The same Tick must do the same to a state that was loaded from the rows, as after a restart or a snapshot. */
static bool run_slice(struct story *s)
{
	struct mu_err err = {0};
	Mu__Tick tick = MU__TICK__INIT;
	Mu__Event event = MU__EVENT__INIT;
	int64_t due = sch_due_usec(s->h.st);

	if (!due || due > s->h.now_usec + 1)
		return wrong(s, "work is left, but no Tick is due");
	struct sch_state *loaded = h_copy(s->h.st, &err);

	if (!loaded)
		return wrong(s, "the state does not load: %s", err.text);
	event.kind_case = MU__EVENT__KIND_TICK;
	event.tick = &tick;
	h_apply(&s->h, &event);
	bool agrees = follows_last_entry(s, loaded);

	sch_state_free(loaded);
	if (!agrees)
		return wrong(s, "a slice has another effect on a state that was loaded from its rows");
	if (s->h.changes.count > ROWS_PER_SLICE_MAX)
		return wrong(s, "one slice changed %zu rows", s->h.changes.count);
	return true;
}

static bool check_answer(struct story *s)
{
	struct sch_verdict verdict = {0};

	if (s->sliced && !sch_request_answer(s->h.st, s->sliced->request, &verdict))
		return wrong(s, "no work is left, but the request has no answer");
	s->sliced = NULL;
	if (verdict.code != s->refused && s->refused != STORY_ANY_VERDICT)
		return wrong(s, "the request ended with %s \"%s\" instead of %s", mu_errname(verdict.code),
			     verdict.text, mu_errname(s->refused));
	return true;
}

bool act_slices(struct story *s, char **word)
{
	unsigned long most = word[0] ? strtoul(word[0], NULL, 10) : SLICES_MAX;

	if (!sch_work_count(s->h.st))
		return wrong(s, "no work is left");
	for (unsigned long i = 0; i < most && sch_work_count(s->h.st); i++)
		if (!run_slice(s))
			return false;
	if (word[0])
		return true;
	return sch_work_count(s->h.st) ? wrong(s, "the work does not come to an end") : check_answer(s);
}
