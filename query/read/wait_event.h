/* query/read/wait_event.h: what the parts of a wait's story (wait_story.h) share. Results are in the answer's arena, and
 * functions that return an int return 0 or a database error. */
#ifndef QUERY_READ_WAIT_EVENT_H
#define QUERY_READ_WAIT_EVENT_H

#include "query/read/answer.h"
#include "sched/plan_move.h"

struct story {
	struct answer *a;
	const Mu__WhyRow *why;
	Mu__WaitStory *row;
	uint64_t own_pos; /* before this entry, the job waited in the record of its array */
	uint64_t end_pos; /* of its last wait */
	int64_t end_usec;
	int64_t steps_left; /* see sched/why.h */
};

/* What it costs to load the state at POS. */
int story_state_steps(struct answer *a, uint64_t pos, int64_t *ret);
/* That state, for view__past_put; NULL if it is purged, or costs more steps than are left. */
int story_past(struct story *s, uint64_t pos, struct view_past **ret);
/* Appends each struct sch_logged_event of the entry at POS to OUT; none if it is purged. ONLY_PART may be NULL. */
int story_read_entry(struct story *s, uint64_t pos, const uint32_t *only_part, struct mu_buf *out);
/* NULL if it does not decode. */
const Mu__Event *story_decode(struct story *s, const struct sch_logged_event *logged);

Mu__WaitEvent *story_new_event(struct story *s, Mu__WaitEventKind kind, uint64_t pos, int64_t time_usec);
/* LOGGED with its kind, name and author, but without a job. */
Mu__WaitEvent *story_describe_event(struct story *s, const struct sch_logged_event *logged,
				    const Mu__Event *event);
/* The ID of the job number INDEX that EVENT changes or ends; 0 after the last. */
uint32_t story_job_of(const Mu__Event *event, size_t index);

/* The names of JOB, which may be NULL. NULL if the caller may not see it. */
Mu__WaitJob *story_describe_job(struct answer *a, const Mu__JobRow *job);
int story_find_job(struct story *s, uint32_t id, Mu__WaitJob **ret);
/* Removes from EVENT what the caller may not see. True if that includes what it is about. */
bool story_redact_event(const struct story *s, Mu__WaitEvent *event);

#endif
