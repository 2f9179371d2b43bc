/* tests/sched/runner/recurring_words.c: see recurring_words.h, and the scenario language in the manual. */
#include "tests/sched/runner/recurring_words.h"

#include <stdlib.h>
#include <string.h>

#include "proto/schema/pb.h"
#include "proto/value/trigger.h"
#include "sched/recurring.h"

#define FRESH(s, value) mu_arena_dup(&(s)->arena, &(value), sizeof(value))

static bool has_word(char **word, const char *wanted)
{
	while (*word && strcmp(*word, wanted) != 0)
		word++;
	return *word != NULL;
}

static long number(char **word, const char *key)
{
	return story_value(word, key) ? strtol(story_value(word, key), NULL, 10) : 0;
}

static bool ask_as_leader(struct story *s, Mu__Event *e)
{
	e->author = FRESH(s, (Mu__Author)MU__AUTHOR__INIT);
	e->author->verifier = "controller";
	return story_ask(s, e);
}

/* The entries of the table, "on" or "off" each, after "values" if it names a blob; or "none" without a table. */
static bool check_table(struct story *s, uint32_t uid, const char *expected)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};
	struct sch_key key = {.kind = SCH_ROW_CRONTAB, .len = 4};
	const char *seen = "none";

	mu_put_be32(key.bytes, uid);
	if (sch_row_pack(s->h.st, &key, &bytes) == 0) {
		Mu__CronTableRow *row = (Mu__CronTableRow *)mu_pb_unpack(&mu__cron_table_row__descriptor,
									 bytes.data, bytes.len, &s->arena);

		seen = row->text_hash.len ? "values" : "";
		for (const char *line; (line = strsep(&row->text, "\n")) && *line;)
			seen = mu_arena_printf(&s->arena, "%s%s%s", seen, *seen ? "," : "",
					       strncmp(line, "#DISABLED: ", 11) == 0 ? "off" : "on");
	}
	return strcmp(seen, expected) == 0 || wrong(s, "the table is %s, not %s", seen, expected);
}

bool act_crontab(struct story *s, char **word)
{
	Mu__Event *e = story_event(s, MU__EVENT__KIND_CRON_TABLE_SET);
	Mu__CronTableSet *set = e->cron_table_set = FRESH(s, (Mu__CronTableSet)MU__CRON_TABLE_SET__INIT);

	set->owner = story_author(s, word);
	e->author = story_author(s, word);
	if (story_value(word, "is"))
		return check_table(s, set->owner->uid, story_value(word, "is"));
	set->entry = (Mu__CronEntry **)mu_arena_alloc(&s->arena, WORDS * sizeof(void *));
	if (word[1] && strcmp(word[1], "values") == 0) {
		static const uint8_t hash[MU_HASH_BYTES] = {1};

		set->has_text_hash = true;
		set->text_hash = (ProtobufCBinaryData){sizeof hash, (uint8_t *)hash};
		word++;
	}
	for (char **w = word + 1; *w && strcmp(*w, "remove") != 0;) {
		Mu__CronEntry *entry = set->entry[set->n_entry++] =
		    FRESH(s, (Mu__CronEntry)MU__CRON_ENTRY__INIT);
		char *schedule = mu_arena_strdup(&s->arena, *w++), *options[WORDS] = {0};

		for (size_t n = 0; *w && strcmp(*w++, ":") != 0; n++)
			options[n] = w[-1];
		for (char *blank; (blank = strchr(schedule, '_'));)
			*blank = ' ';
		entry->job = FRESH(s, (Mu__Submitted)MU__SUBMITTED__INIT);
		entry->job->spec = spec(s, options);
		if (!entry->job->spec)
			return false;
		entry->job->spec->cron = schedule;
		SET(entry->job->spec, batch, true);
		SET(entry, first_line, (uint32_t)set->n_entry);
		SET(entry, last_line, (uint32_t)set->n_entry);
		set->text = mu_arena_printf(&s->arena, "%s%s true\n", set->text ? set->text : "", schedule);
	}
	return story_ask(s, e);
}

bool act_zone(struct story *s, char **word)
{
	Mu__Event *e = story_event(s, MU__EVENT__KIND_TIME_ZONE_SET);
	Mu__TimeZone *zone = e->time_zone_set = FRESH(s, (Mu__TimeZone)MU__TIME_ZONE__INIT);

	zone->span = (Mu__ZoneSpan **)mu_arena_alloc(&s->arena, WORDS * sizeof(void *));
	for (; *word; word++) {
		Mu__ZoneSpan *span = zone->span[zone->n_span++] = FRESH(s, (Mu__ZoneSpan)MU__ZONE_SPAN__INIT);
		char *offset = NULL;

		SET(span, from_sec, s->start_usec / 1000000 + strtol(*word, &offset, 10));
		SET(span, offset_sec, (int32_t)strtol(offset + (*offset == ':'), NULL, 10));
	}
	return ask_as_leader(s, e);
}

static bool set_trigger(struct story *s, char **word)
{
	Mu__Event *e = story_event(s, MU__EVENT__KIND_TRIGGER_SET);
	Mu__TriggerSet *set = e->trigger_set = FRESH(s, (Mu__TriggerSet)MU__TRIGGER_SET__INIT);
	Mu__TriggerRow *t = set->trigger = FRESH(s, (Mu__TriggerRow)MU__TRIGGER_ROW__INIT);

	e->author = story_author(s, word);
	SET(set, privileged, e->author->uid == 0);
	for (uint32_t type = 1; type & MU_TRIGGERS_ALL; type <<= 1)
		SET(t, types, t->types | (has_word(word, mu_trigger_name(type)) ? type : 0));
	SET(t, job, (uint32_t)number(word, "job"));
	SET(t, offset_sec, (int32_t)number(word, "offset"));
	SET(t, permanent, has_word(word, "perm"));
	t->nodes = (char *)story_value(word, "nodes");
	t->program = "/bin/true";
	return story_ask(s, e);
}

static bool clear_triggers(struct story *s, char **word)
{
	Mu__Event *e = story_event(s, MU__EVENT__KIND_TRIGGER_CLEAR);
	Mu__TriggerClear *clear = e->trigger_clear = FRESH(s, (Mu__TriggerClear)MU__TRIGGER_CLEAR__INIT);

	e->author = story_author(s, word);
	SET(clear, privileged, e->author->uid == 0);
	SET(clear, id, (uint32_t)number(word, "id"));
	return story_ask(s, e);
}

/* Proposes every trigger, due or not, and compares those that ran with the words "ID:ARGUMENT". */
static bool run_triggers(struct story *s, char **word)
{
	Mu__Event *e = story_event(s, MU__EVENT__KIND_TRIGGERS_RUN);
	Mu__TriggersRun *run = e->triggers_run = FRESH(s, (Mu__TriggersRun)MU__TRIGGERS_RUN__INIT);
	const Mu__TriggerRow *t;

	run->run = run->forget = mu_arena_alloc(&s->arena, WORDS * sizeof(uint32_t));
	for (t = sch_next_trigger(s->h.st, 0); t && run->n_run < WORDS;
	     t = sch_next_trigger(s->h.st, t->id + 1))
		run->run[run->n_run++] = t->id;
	run->n_forget = run->n_run;
	if (!ask_as_leader(s, e))
		return false;
	for (t = sch_next_trigger(s->h.st, 0); t; t = sch_next_trigger(s->h.st, t->id + 1)) {
		if (t->run_pos != sch_pos(s->h.st))
			continue;
		const char *seen = mu_arena_printf(&s->arena, "%u:%s", t->id, t->run_argument);

		if (!*word || strcmp(*word++, seen) != 0)
			return wrong(s, "%s ran unexpectedly", seen);
	}
	return !*word || wrong(s, "%s did not run", *word);
}

static bool see_controllers(struct story *s, char **word)
{
	Mu__Event *e = story_event(s, MU__EVENT__KIND_CONTROLLERS_SEEN);
	Mu__ControllerStatus *status = FRESH(s, (Mu__ControllerStatus)MU__CONTROLLER_STATUS__INIT);

	e->controllers_seen = status;
	status->leader = word[0];
	status->down = word + 1;
	while (status->down[status->n_down])
		status->n_down++;
	return ask_as_leader(s, e);
}

bool act_trigger(struct story *s, char **word)
{
	if (strcmp(word[0], "set") == 0)
		return set_trigger(s, word + 1);
	if (strcmp(word[0], "clear") == 0)
		return clear_triggers(s, word + 1);
	if (strcmp(word[0], "controllers") == 0)
		return see_controllers(s, word + 1);
	return strcmp(word[0], "runs") == 0 ? run_triggers(s, word + 1)
					    : wrong(s, "unknown word %s", word[0]);
}
