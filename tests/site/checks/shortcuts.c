/* A class of jobs that sleeps, or a job that rests, would have got nothing (sch_wake_everything). Before each decision, and whenever the cluster is
 * at rest, the rest of the cycle is decided with the switch and without it. */
#include <string.h>

#include "tests/site/checks/check.h"

/* What a cycle does, without its cost. The reasons count once nothing else changes, because any change causes another cycle. */
static Mu__Decided effects_of(struct story *s, bool wakes_everything, struct mu_arena *arena)
{
	uint64_t quiet_pos = s->h.st->scratch->quiet_pos;
	Mu__Decided effects = MU__DECIDED__INIT;
	Mu__Event *event = NULL;

	sch_wake_everything(s->h.st, wakes_everything);
	sch_decide(s->h.st, UINT32_MAX, arena, &event);
	sch_wake_everything(s->h.st, false);
	s->h.st->scratch->quiet_pos = quiet_pos;
	if (!event)
		return effects;
#define KEEP(list) (effects.list = event->decided->list, effects.n_##list = event->decided->n_##list)
	KEEP(start);
	KEEP(plan);
	KEEP(preempt);
	KEEP(resume);
	KEEP(stop);
	KEEP(homes);
	if (!effects.n_start && !effects.n_plan && !effects.n_preempt && !effects.n_resume &&
	    !effects.n_homes)
		KEEP(reason);
#undef KEEP
	return effects;
}

static bool are_equal(const Mu__Decided *a, const Mu__Decided *b)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf first = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf second = {0};

	mu_pb_pack(&a->base, &first);
	mu_pb_pack(&b->base, &second);
	return first.len == second.len && (!first.len || memcmp(first.data, second.data, first.len) == 0);
}

static const char *describe(const Mu__Decided *d, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

	mu_buf_str(&text, "starts");
	for (size_t i = 0; i < d->n_start; i++)
		mu_buf_printf(&text, " %u@%s", d->start[i]->job, d->start[i]->alloc[0]->node);
	mu_buf_str(&text, ", victims");
	for (size_t i = 0; i < d->n_preempt; i++)
		mu_buf_printf(&text, " %u", d->preempt[i]->job);
	mu_buf_str(&text, ", plans");
	for (size_t i = 0; i < d->n_plan; i++)
		mu_buf_printf(&text, " %u", d->plan[i]->job);
	mu_buf_str(&text, ", reasons");
	for (size_t i = 0; i < d->n_reason; i++)
		mu_buf_printf(&text, " %u=%u", d->reason[i]->job, d->reason[i]->reason);
	return mu_arena_strdup(arena, (char *)text.data);
}

static void compare(struct story *s, const Mu__Decided *plain, struct mu_arena *arena)
{
	Mu__Decided quick = effects_of(s, false, arena);
	const char *what = "plans";

	if (are_equal(plain, &quick))
		return;
	if (plain->n_preempt != quick.n_preempt)
		what = "victims";
	else if (plain->n_start != quick.n_start)
		what = "starts";
	else if (plain->n_reason || quick.n_reason)
		what = "reasons";
	check_fail(s, "shortcuts change the %s: %s; without them %s", what, describe(&quick, arena),
		   describe(plain, arena));
}

static void before(struct story *s, void *self, const struct check_entry *entry)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};

	if (entry->event->kind_case != MU__EVENT__KIND_DECIDED)
		return;
	Mu__Decided plain = effects_of(s, true, &arena);

	compare(s, &plain, &arena);
	check_count(s, "cycles-compared", 1);
	if (!s->h.st->cluster->wide_change_pos && s->h.st->cluster->n_change)
		check_count(s, "local-changes-compared", 1);
	check_count(s, "reasons-compared", plain.n_reason);
	check_count(s, "victims-compared", plain.n_preempt);
}

static bool has_new_claim(const struct story *s, const Mu__Decided *d)
{
	for (size_t i = 0; i < d->n_plan; i++)
		if (d->plan[i]->claim && !sch__job(s->h.st, d->plan[i]->job)->plan_claim)
			return true;
	return false;
}

/* No cycle is due, or the last one has decided nothing. Plans move with the clock, which alone is no cause for a cycle. */
static void at_rest(struct story *s, void *compared_pos)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	uint64_t *pos = compared_pos;

	if (*pos == sch_pos(s->h.st))
		return;
	*pos = sch_pos(s->h.st);
	Mu__Decided plain = effects_of(s, true, &arena);

	if (plain.n_start || plain.n_preempt || plain.n_resume || plain.n_stop || has_new_claim(s, &plain))
		check_fail(s, "the scheduler is at rest, but a cycle without shortcuts acts: %s",
			   describe(&plain, &arena));
}

const struct check shortcuts_check = {
    .state_bytes = sizeof(uint64_t), .before = before, .at_rest = at_rest, .only_by_name = true};
