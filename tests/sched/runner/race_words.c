/* tests/sched/runner/race_words.c: the scenario command `race`, which lets a request commit between a decision's basis
 * and the decision. */
#include "tests/sched/runner/story.h"

bool act_race(struct story *s, char **word)
{
	Mu__Author leader = MU__AUTHOR__INIT;
	Mu__Event *decision = NULL;
	size_t count = 0;

	sch_decide(s->h.st, s->h.budget, &s->arena, &decision);
	if (!decision)
		return wrong(s, "there is nothing to decide");
	leader.verifier = (char *)"controller";
	decision->author = &leader;
	/* The decision borrows texts from the state, which the request may free. */
	size_t len = mu__event__get_packed_size(decision);
	uint8_t *bytes = mu_arena_alloc(&s->arena, len);

	mu__event__pack(decision, bytes);
	while (word[count])
		count++;
	if (!count)
		return wrong(s, "race needs an action");
	if (!story_run_words(s, word, count))
		return false;
	return !h_apply_bytes(&s->h, bytes, len) || wrong(s, "the decision was void: %s", s->h.verdict.text);
}
