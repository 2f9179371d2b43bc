/* tests/sched/runner/dynamic_words.c: the scenario commands for dynamic nodes and job completion records. */
#include <stdlib.h>
#include <string.h>

#include "tests/sched/runner/story.h"

static uint32_t number_of(char **word, const char *key)
{
	return story_value(word, key) ? (uint32_t)strtoul(story_value(word, key), NULL, 10) : 0;
}

static Mu__NodeConf *definition(struct story *s, char **word)
{
	Mu__NodeConf *c = mu_arena_alloc(&s->arena, sizeof(*c));
	char *feature = mu_arena_strdup(&s->arena, story_value(word, "feature"));

	mu__node_conf__init(c);
	c->name = c->hostname = mu_arena_strdup(&s->arena, word[1]);
	c->state = mu_arena_strdup(&s->arena, story_value(word, "state"));
	c->feature = mu_arena_dup(&s->arena, &feature, sizeof feature);
	c->n_feature = feature != NULL;
	SET(c, cpus, number_of(word, "cpus"));
	return c;
}

bool act_dynamic(struct story *s, char **word)
{
	Mu__Event *e = story_event(s, MU__EVENT__KIND_NODES_CHANGED);
	Mu__NodesChanged *change = e->nodes_changed = mu_arena_alloc(&s->arena, sizeof(*change));
	ProtobufCBinaryData key = {32, mu_arena_alloc(&s->arena, 32)};
	Mu__NodeConf *conf = word[0] && word[1] ? definition(s, word) : NULL;

	if (!conf)
		return wrong(s, "dynamic needs create, delete or future, and a name");
	mu__nodes_changed__init(change);
	if (strcmp(word[0], "delete") == 0) {
		change->remove = conf->name;
	} else if (strcmp(word[0], "future") == 0) {
		change->future = conf;
	} else {
		change->create = &conf;
		change->n_create = 1;
		key.data[0] = (uint8_t)number_of(word, "key");
		change->has_public_key = story_value(word, "key") != NULL;
		change->public_key = key;
	}
	e->author = story_author(s, word);
	e->author->node = (char *)story_value(word, "by");
	return story_ask(s, e);
}

bool act_delivered(struct story *s, char **word)
{
	Mu__Event *e = story_event(s, MU__EVENT__KIND_COMPLETIONS_LOGGED);

	mu__completions_logged__init(e->completions_logged =
					 mu_arena_alloc(&s->arena, sizeof(*e->completions_logged)));
	SET(e->completions_logged, pos, number_of(word, "pos"));
	SET(e->completions_logged, key, number_of(word, "key"));
	e->completions_logged->error = (char *)story_value(word, "error");
	e->author = story_author(s, word);
	return story_ask(s, e);
}
