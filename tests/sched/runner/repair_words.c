/* tests/sched/runner/repair_words.c: see repair_words.h. */
#include "tests/sched/runner/repair_words.h"

#include <stdlib.h>
#include <string.h>

#include "proto/config/repair_settings.h"
#include "proto/value/hostlist.h"
#include "sched/repair.h"
#include "tests/sched/runner/agents.h"

enum { DEFAULT_TEST_SEC = 300, REVIEW_USEC = 10000000 };

static int64_t number(char **word, const char *key, int64_t otherwise)
{
	const char *text = story_value(word, key);

	return text ? strtoll(text, NULL, 10) : otherwise;
}

bool act_nodetest(struct story *s, char **word)
{
	struct node_test test = {number(word, "runs", DEFAULT_TEST_SEC), number(word, "cleanup", 0),
				 (int)number(word, "exit", 0)};
	char **names;
	size_t count;

	if (!word[0] || mu_hostlist_expand(word[0], s->nodes, &s->arena, &names, &count, NULL))
		return wrong(s, "nodetest needs nodes");
	if (!s->node_tests)
		s->node_tests = mu_arena_alloc(&s->arena, (s->nodes + 1) * sizeof *s->node_tests);
	for (size_t i = 0; i < count; i++) {
		unsigned long index = strtoul(names[i] + 1, NULL, 10);

		if (index > s->nodes)
			return wrong(s, "no node %s", names[i]);
		s->node_tests[index] = test;
	}
	return true;
}

struct node_test repairs_test_on(const struct story *s, const char *node)
{
	unsigned long index = strtoul(node + 1, NULL, 10);

	if (s->node_tests && index <= s->nodes && s->node_tests[index].run_sec)
		return s->node_tests[index];
	return (struct node_test){.run_sec = DEFAULT_TEST_SEC};
}

static bool log_steps(struct story *s, Mu__RepairsDecided *decided)
{
	char *leader[] = {(char *)"via=controller", NULL};
	Mu__Event *event = story_event(s, MU__EVENT__KIND_REPAIRS_DECIDED);

	event->request = NULL;
	event->author = story_author(s, leader);
	event->repairs_decided = decided;
	return story_ask(s, event);
}

bool repairs_review(struct story *s)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__RepairsDecided *decided = sch_review_repairs(s->h.st, s->h.now_usec, &arena);

	return !decided || sch_level(s->h.st) < SCH_LEVEL_NODE_REPAIRS || log_steps(s, decided);
}

int64_t repairs_next_review_usec(const struct story *s)
{
	struct mu_repair_settings settings = mu_repair_settings(sch_config(s->h.st));

	if (!settings.test && !mu_repair_is_configured(&settings))
		return INT64_MAX;
	return (s->h.now_usec / REVIEW_USEC + 1) * REVIEW_USEC;
}

bool act_review(struct story *s, char **word)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf packed = {0};
	Mu__RepairsDecided *decided = sch_review_repairs(s->h.st, s->h.now_usec, &s->arena);
	size_t count = 0;

	if (!decided)
		return wrong(s, "no step is due");
	mu_pb_pack(&decided->base, &packed); /* It borrows from the state, which the action changes. */
	while (word[count])
		count++;
	if (count && !story_run_words(s, word, count))
		return false;
	return log_steps(s, (Mu__RepairsDecided *)mu_pb_unpack(&mu__repairs_decided__descriptor, packed.data,
							       packed.len, &s->arena));
}

bool act_repair(struct story *s, char **word)
{
	const Mu__NodeRow **rows;
	size_t count = sch_repairing_nodes(s->h.st, &s->arena, &rows);
	bool has_failed = word[0] && word[1] && strcmp(word[1], "failed") == 0;

	for (size_t i = 0; word[0] && i < count; i++) {
		if (strcmp(rows[i]->name, word[0]) != 0)
			continue;
		Mu__RepairStep *step =
		    sch_repair_ended(rows[i], has_failed ? "exited with code 1" : NULL, &s->arena);
		Mu__RepairsDecided *decided = NEW(s, Mu__RepairsDecided, mu__repairs_decided__init);

		decided->step = mu_arena_dup(&s->arena, &step, sizeof(Mu__RepairStep *));
		decided->n_step = 1;
		return log_steps(s, decided);
	}
	return wrong(s, "MusterNodeRepair is not due for that node");
}
