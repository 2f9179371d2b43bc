/* tests/sched/runner/power_words.c: the scenario commands for power saving and reboots. */
#include <string.h>

#include "proto/value/hostlist.h"
#include "proto/config/power_program.h"
#include "tests/sched/runner/story.h"

static bool has_word(char **word, const char *wanted)
{
	while (*word && strcmp(*word, wanted) != 0)
		word++;
	return *word != NULL;
}

void story_power_update(struct story *s, Mu__NodeUpdate *u, char **word)
{
	u->has_asap = u->asap = has_word(word, "asap");
	u->next_state = mu_arena_strdup(&s->arena, story_value(word, "next"));
	if (story_value(word, "addr"))
		mu_hostlist_expand(story_value(word, "addr"), 100, &s->arena, &u->addr, &u->n_addr, NULL);
}

static bool exclude(struct story *s, char **word)
{
	Mu__Event *e = story_event(s, MU__EVENT__KIND_POWER_EXCLUSIONS);
	Mu__PowerExclusions *u = e->power_exclusions = mu_arena_alloc(&s->arena, sizeof *u);

	mu__power_exclusions__init(u);
	u->key = mu_arena_strdup(&s->arena, word[0]);
	u->value = mu_arena_strdup(&s->arena, strcmp(word[1], "none") == 0 ? "" : word[1]);
	u->has_add = u->add = has_word(word, "add");
	u->has_remove = u->remove = has_word(word, "remove");
	e->author = story_author(s, word);
	return story_ask(s, e);
}

static bool run_program(struct story *s, uint32_t program, char **word)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	char **names;
	size_t count = sch_power_nodes(s->h.st, program, 0, UINT64_MAX, &s->arena, &names);

	mu_hostlist_fold((const char *const *)names, count, &list);
	const char *due = count ? (const char *)list.data : "none";
	if (strcmp(due, word[0]) != 0)
		return wrong(s, "%s is due for %s instead of %s",
			     mu_conf_keys[mu_power_program_key(program)].name, due, word[0]);
	if (!count || has_word(word, "running"))
		return true;
	Mu__Event *e = story_event(s, MU__EVENT__KIND_POWER_PROGRAM_RUN);
	Mu__PowerProgramRun *run = e->power_program_run = mu_arena_alloc(&s->arena, sizeof *run);
	mu__power_program_run__init(run);
	SET(run, program, program);
	SET(run, until_pos, sch_pos(s->h.st));
	run->failure = has_word(word, "failed") ? "exited with code 1" : NULL;
	e->author = story_author(s, word);
	e->author->verifier = "controller";
	return story_ask(s, e);
}

bool act_power(struct story *s, char **word)
{
	if (!word[0] || !word[1])
		return wrong(s, "power needs two words");
	for (uint32_t program = 1; program < MU_POWER_RUN_ANY; program <<= 1)
		if (strcmp(word[0], mu_conf_keys[mu_power_program_key(program)].name) == 0)
			return run_program(s, program, word + 1);
	if (strcmp(word[0], "config") != 0)
		return exclude(s, word);
	mu_buf_printf(&s->conf, "%s\n", word[1]);
	return true;
}
