/* See labels.h. */
#include "tests/sched/runner/labels.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "proto/value/states.h"
#include "sched/record/state.h"

struct labelled_job {
	uint32_t id;
	struct labelled_job *next;
};

struct label {
	struct labelled_job *first, *last;
};

struct labels {
	struct mu_map by_name; /* struct label */
	struct mu_map scripts; /* struct job_script, by job ID */
	uint32_t last_job;
};

static uint32_t newest_job_in_state(const struct story *s, uint32_t state)
{
	const struct sch_state *st = s->h.st;
	uint32_t newest = 0;
	uint64_t id = 0;

	for (const struct sch_job *job; (job = sch__job_from(st, id + 1, &id));)
		if (job->state == state && job->id <= sch_cluster(st)->next_job_id)
			newest = job->id;
	return newest;
}

/* The number that a predefined name stands for, or 0. */
static uint32_t predefined_number(const struct story *s, const char *name)
{
	if (strcmp(name, "running") == 0)
		return newest_job_in_state(s, JOB_RUNNING);
	if (strcmp(name, "pending") == 0)
		return newest_job_in_state(s, JOB_PENDING);
	if (strcmp(name, "suspended") == 0)
		return newest_job_in_state(s, JOB_SUSPENDED);
	if (strcmp(name, "import") == 0)
		return (uint32_t)sch_cluster(s->h.st)->imports + 1;
	if (strcmp(name, "last") == 0 && s->labels)
		return s->labels->last_job;
	return 0;
}

static bool append_jobs(const struct story *s, const char *name, struct mu_buf *out)
{
	const struct label *label = s->labels ? mu_map_get_str(&s->labels->by_name, name) : NULL;
	bool in_dependency = out->len && out->data[out->len - 1] == ':';
	const char *separator = in_dependency ? ":" : ",";

	if (!label) {
		uint32_t id = predefined_number(s, name);

		mu_buf_printf(out, "%u", id);
		return id != 0;
	}
	for (const struct labelled_job *job = label->first; job; job = job->next)
		mu_buf_printf(out, "%u%s", job->id, job->next ? separator : "");
	return true;
}

static bool expand_word(struct story *s, char **word)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};

	for (const char *p = *word; *p;) {
		int len = 0;

		if (p[0] != '$' || !isalpha((unsigned char)p[1])) {
			mu_buf_add(&out, p++, 1);
			continue;
		}
		p++;
		while (isalnum((unsigned char)p[len]))
			len++;
		if (!append_jobs(s, mu_arena_printf(&s->arena, "%.*s", len, p), &out))
			return false;
		p += len;
	}
	*word = mu_arena_strdup(&s->arena, (const char *)out.data);
	return true;
}

bool labels_expand(struct story *s, char **word)
{
	for (; *word; word++)
		if (strchr(*word, '$') && !expand_word(s, word))
			return false;
	return true;
}

static void add_to_label(struct story *s, const char *name, uint32_t id)
{
	struct label *label = mu_map_get_str(&s->labels->by_name, name);
	struct labelled_job *job = mu_arena_alloc(&s->arena, sizeof *job);

	job->id = id;
	if (label) {
		label->last->next = job;
	} else {
		label = mu_arena_alloc(&s->arena, sizeof *label);
		label->first = job;
		mu_map_put_str(&s->labels->by_name, name, label);
	}
	label->last = job;
}

void labels_note_job(struct story *s, uint32_t job, char **word)
{
	const char *name = story_value(word, "as"), *runs = story_value(word, "runs");
	const char *exit_code = story_value(word, "exit");

	if (!s->labels)
		s->labels = mu_arena_alloc(&s->arena, sizeof *s->labels);
	s->labels->last_job = job;
	if (name)
		add_to_label(s, name, job);
	if (runs) {
		struct job_script *script = mu_arena_alloc(&s->arena, sizeof *script);

		script->run_sec = strtoll(runs, NULL, 10);
		script->exit_code = exit_code ? (int32_t)strtol(exit_code, NULL, 10) : 0;
		mu_map_put_u64(&s->labels->scripts, job, script);
	}
}

const struct job_script *labels_script(const struct story *s, uint32_t job)
{
	return s->labels ? mu_map_get_u64(&s->labels->scripts, job) : NULL;
}

void labels_close(struct story *s)
{
	if (!s->labels)
		return;
	mu_map_clear(&s->labels->by_name);
	mu_map_clear(&s->labels->scripts);
}
