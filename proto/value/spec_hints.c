/* proto/value/spec_hints.c: see spec_hints.h. */
#include "proto/value/spec_hints.h"

#include <string.h>
#include <strings.h>

#include "proto/value/units.h"

const char *mu_spec_hint(const Mu__JobSpec *spec, const char *name)
{
	for (size_t i = 0; i < spec->n_hint; i++)
		if (spec->hint[i]->name && strcmp(spec->hint[i]->name, name) == 0)
			return spec->hint[i]->value;
	return NULL;
}

static bool has_word(const char *list, const char *word)
{
	for (const char *p = list; p && *p; p += strcspn(p, ","), p += *p == ',')
		if (strcspn(p, ",") == strlen(word) && strncasecmp(p, word, strlen(word)) == 0)
			return true;
	return false;
}

/* 0 unless TEXT is a number up to MAX. */
static uint32_t count_in(const char *text, int64_t max)
{
	int64_t count;
	return text && mu_number_parse("count", text, 1, max, &count, NULL) == 0 ? (uint32_t)count : 0;
}

static void convert_hint(Mu__JobSpec *s, const char *name, char *value)
{
	const struct {
		const char *name;
		char **field;
	} texts[] = {{"acctg-freq", &s->acctg_freq},	 {"distribution", &s->distribution},
		     {"get-user-env", &s->get_user_env}, {"gpu-bind", &s->gpu_bind},
		     {"gpu-freq", &s->gpu_freq},	 {"mem-bind", &s->mem_bind},
		     {"tres-bind", &s->tres_bind}};

	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
		if (strcmp(name, texts[i].name) == 0)
			*texts[i].field = value;
	if (strcmp(name, "segment") == 0) {
		s->has_segment = value != NULL;
		s->segment = count_in(value, MU_SEGMENT_MAX);
	} else if (strcmp(name, "gpus-per-socket") == 0) {
		const char *colon = value ? strrchr(value, ':') : NULL;
		s->has_gpus_per_socket = value != NULL;
		s->gpus_per_socket = count_in(colon ? colon + 1 : value, UINT32_MAX);
	} else if (strcmp(name, "gpus-per-node") == 0) {
		s->has_gpus_by_node = s->gpus_by_node = value != NULL;
	} else if (strcmp(name, "oom-kill-step") == 0) {
		s->has_oom_kill_step = value != NULL;
		s->oom_kill_step = value && strcmp(value, "0") != 0;
	} else if (strcmp(name, "exclusive") == 0) {
		s->has_exclusive_topo = s->exclusive_topo = has_word(value, "topo");
	} else if (strcmp(name, "network") == 0) {
		s->has_channel_per_segment = s->channel_per_segment =
		    has_word(value, "unique-channel-per-segment");
	} else if (strcmp(name, "gres-flags") == 0) {
		s->has_one_task_per_sharing = s->one_task_per_sharing =
		    has_word(value, "one-task-per-sharing");
		s->has_multiple_tasks_per_sharing = s->multiple_tasks_per_sharing =
		    has_word(value, "multiple-tasks-per-sharing");
	}
}

Mu__JobSpec mu_spec_from_hints(const Mu__JobSpec *spec)
{
	Mu__JobSpec typed = *spec;

	for (size_t i = spec->n_hint; i-- > 0;) /* Of two hints with one name, the first applies. */
		if (spec->hint[i]->name)
			convert_hint(&typed, spec->hint[i]->name, spec->hint[i]->value);
	return typed;
}

void mu_spec_hint_set(Mu__JobSpec *spec, const char *name, const char *value, struct mu_arena *arena)
{
	Mu__Hint **list = mu_arena_alloc(arena, (spec->n_hint + 1) * sizeof(void *)), hint = MU__HINT__INIT;
	size_t count = 0;

	for (size_t i = 0; i < spec->n_hint; i++)
		if (!spec->hint[i]->name || strcmp(spec->hint[i]->name, name) != 0)
			list[count++] = spec->hint[i];
	hint.name = (char *)name;
	hint.value = (char *)value;
	if (value)
		list[count++] = mu_arena_dup(arena, &hint, sizeof hint);
	spec->hint = list;
	spec->n_hint = count;
	convert_hint(spec, name, hint.value);
}
