/* log/client/restore.c: see restore.h. The note is a hint, which controllers of every version keep with the job. */
#include "log/client/restore.h"

#include "proto/value/original_array.h"
#include "proto/value/spec_hints.h"

static const char NOTE[] = "restored-from";

const char *mu_restored_from(const Mu__JobSpec *spec)
{
	return spec ? mu_spec_hint(spec, NOTE) : NULL;
}

Mu__JobSpec *mu_restored_spec(const Mu__JobRow *job, const Mu__RestoreAsk *ask, bool privileged,
			      struct mu_arena *arena)
{
	Mu__JobSpec *spec = mu_arena_dup(arena, job->spec, sizeof *spec);
	uint32_t id = job->array_job ? job->array_job : job->id;

	mu_spec_hint_set(spec, NOTE, mu_arena_printf(arena, "%u", id), arena);
	if (job->array_job)
		mu_original_array_keep(spec, job->array_job, arena);
	spec->array = job->array_job ? ask->tasks : NULL;
	spec->dependency = ask->dependency;
	spec->has_hold = spec->hold = ask->hold;
	spec->has_priority = spec->has_priority && spec->priority && privileged;
	if (!privileged) {
		spec->admin_comment = NULL;
		spec->has_site_factor = 0;
		spec->has_nice = spec->has_nice && spec->nice > 0;
	}
	return spec;
}
