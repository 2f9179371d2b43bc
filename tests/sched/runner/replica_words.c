/* tests/sched/runner/replica_words.c: see replica_words.h. */
#include "tests/sched/runner/replica_words.h"

#include <stdlib.h>

#include "proto/value/service.h"

static bool report(struct story *s, const Mu__JobRow *job, char **word)
{
	const char *load = story_value(word, "load"), *lapse = story_value(word, "lapse");
	Mu__Event *e = story_event(s, MU__EVENT__KIND_STEPS_REPORTED);
	Mu__StepsReported *r = e->steps_reported = NEW(s, Mu__StepsReported, mu__steps_reported__init);

	SET(r, job, job->id);
	SET(r, attempt, job->attempt);
	if (load)
		SET(r, load_milli, 1000 * strtoull(load, NULL, 10));
	else if (lapse)
		SET(r, lapse, (Mu__ReplicaLapse)strtoul(lapse, NULL, 10));
	else
		SET(r, ready_port, job->replica->port);
	e->author = story_author(s, word);
	e->author->node = mu_arena_strdup(&s->arena, job->replica->node);
	return story_ask(s, e);
}

bool act_replica(struct story *s, char **word)
{
	uint32_t named = story_job(s, word[0]);

	for (uint32_t id = named; id && id < sch_cluster(s->h.st)->next_job_id; id++) {
		const Mu__JobRow *job = sch_job(s->h.st, id);

		if (!job || !job->replica || !job->replica->ready_usec)
			continue;
		if (id == named)
			return report(s, job, word);
		if (job->replica->service != named || !mu_replica_is_ready(job))
			continue;
		if (!report(s, job, word))
			return false;
		if (!story_value(word, "load"))
			break;
	}
	return true;
}
