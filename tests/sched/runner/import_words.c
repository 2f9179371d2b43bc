/* The scenario command for jobs that are imported from Slurm. */
#include <stdlib.h>

#include "tests/sched/runner/story.h"

static int64_t number_of(char **word, const char *key)
{
	return story_value(word, key) ? strtoll(story_value(word, key), NULL, 10) : 0;
}

static char *text_of(struct story *s, char **word, const char *key)
{
	return mu_arena_strdup(&s->arena, story_value(word, key));
}

static Mu__JobRow *job_of(struct story *s, char **word)
{
	Mu__JobRow *j = mu_arena_dup(&s->arena, &(Mu__JobRow)MU__JOB_ROW__INIT, sizeof *j);

	j->spec = mu_arena_dup(&s->arena, &(Mu__JobSpec)MU__JOB_SPEC__INIT, sizeof *j->spec);
	j->imported = mu_arena_dup(&s->arena, &(Mu__ImportedJob)MU__IMPORTED_JOB__INIT, sizeof *j->imported);
	j->imported->alloc_tres = mu_arena_printf(&s->arena, "cpu=%d,node=1", (int)number_of(word, "cpus"));
	j->user = text_of(s, word, "owner");
	j->account = text_of(s, word, "account");
	j->qos = text_of(s, word, "qos");
	SET(j, id, (uint32_t)number_of(word, "job"));
	SET(j, state, JOB_COMPLETED);
	SET(j, billing, (uint64_t)number_of(word, "cpus"));
	SET(j, start_usec, s->start_usec + number_of(word, "start") * 1000000);
	SET(j, submit_usec, j->start_usec);
	SET(j, end_usec, s->start_usec + number_of(word, "end") * 1000000);
	return j;
}

bool act_import(struct story *s, char **word)
{
	Mu__Event *e = story_event(s, MU__EVENT__KIND_JOBS_IMPORTED);
	Mu__JobsImported *import = e->jobs_imported = mu_arena_alloc(&s->arena, sizeof *import);
	Mu__ImportedRun *run = mu_arena_alloc(&s->arena, sizeof *run);

	mu__jobs_imported__init(import);
	mu__imported_run__init(run);
	run->job = job_of(s, word);
	import->run = mu_arena_dup(&s->arena, &run, sizeof run);
	import->n_run = 1;
	SET(import, serial, (uint64_t)number_of(word, "serial"));
	SET(import, next_job_id, run->job->id + 1);
	e->author = story_author(s, word);
	return story_ask(s, e);
}
