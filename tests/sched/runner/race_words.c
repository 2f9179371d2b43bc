/* tests/sched/runner/race_words.c: the scenario commands `race` and `commit`, which let a request commit between the
 * basis of a decision or an outcome and its event. */
#include "proto/schema/pb.h"
#include "sched/outcome.h"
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

bool story_delay_report(struct story *s, Mu__Event *e)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf packed = {0};

	sch_add_outcome(s->h.st, e, &s->arena);
	mu_pb_pack(&e->base, &packed);
	s->delayed = (struct mu_view){mu_arena_dup(&s->arena, packed.data, packed.len), packed.len};
	return true;
}

bool act_commit(struct story *s, char **word)
{
	struct mu_view event = s->delayed;

	if (!event.len)
		return wrong(s, "no report is delayed");
	s->delayed = (struct mu_view){0};
	return !h_apply_bytes(&s->h, event.data, event.len) ||
	       wrong(s, "the report was void: %s", s->h.verdict.text);
}
