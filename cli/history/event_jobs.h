/* cli/history/event_jobs.h: the jobs that a user has chosen to follow or wait for. Prints nothing. */
#ifndef CLI_HISTORY_EVENT_JOBS_H
#define CLI_HISTORY_EVENT_JOBS_H

#include "cli/client/people.h"
#include "cli/history/event_text.h"

struct event_jobs {
	size_t count;
	const char **word;     /* each as an ID: "12", "12_3" or "12+1" */
	struct cli_job_id *id; /* set by event_jobs_find, like the next two */
	uint32_t *number;      /* for event_stream.jobs */
	uint64_t submit_pos;   /* of the earliest */
};

/* Reads WORDS, which are comma-separated lists of IDs and names. The result is in C's arena. */
int event_jobs_parse(struct cli *c, const char *const *words, size_t count, struct event_jobs *ret,
		     struct mu_err *err);
/* Asks the controllers for each job. 0, MU_EJOBID if the caller can see no such job, or why nobody answered. */
int event_jobs_find(struct cli *c, struct event_jobs *jobs, struct mu_err *err);
/* Removes what CHANGES says of other jobs, and returns whether it says anything of JOBS. If the event's own changes
 * name none of JOBS, they all stay, because they are then the cause. */
bool event_jobs_select(const struct event_jobs *jobs, struct mu_arena *arena, struct event_changes *changes);

#endif
