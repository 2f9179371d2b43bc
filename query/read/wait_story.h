/* query/read/wait_story.h: a job's wait as it happened: its division among causes (wait_shares.h), the requests
 * behind those (wait_origin.h), and the later jobs that went first. */
#ifndef QUERY_READ_WAIT_STORY_H
#define QUERY_READ_WAIT_STORY_H

#include "query/read/answer.h"

/* Adds the story to WHY, which has its periods and obstacles. LIFE has the COUNT moments of the job; those before
 * OWN_POS are its array's. The result has only what the caller may see. The caller must hold no past state.
 * 0 or a database error. */
int answer_wait_story(struct answer *a, Mu__Moment *const *life, size_t count, uint64_t own_pos,
		      Mu__WhyRow *why);

#endif
