/* query/read/wait_event.h: what the parts of a wait's story (wait_story.h) share. Results are in the answer's arena, and
 * functions that return an int return 0 or a database error. */
#ifndef QUERY_READ_WAIT_EVENT_H
#define QUERY_READ_WAIT_EVENT_H

#include "query/read/answer.h"
#include "sched/why.h"

enum { STEPS_PER_PAST_ROW = 60, STEPS_PER_PAST_ENTRY = 400 };

struct story {
	struct answer *a;
	const Mu__WhyRow *why;
	Mu__WaitStory *row;
	uint64_t own_pos; /* before this entry, the job waited in the record of its array */
	uint64_t end_pos; /* of its last wait */
	int64_t end_usec;
	int64_t steps_left; /* see sched/why.h */
};

/* About JOB, or the task of it that the query names, at a time when it may still have been IN_ARRAY_RECORD. */
struct sch_wait_question story_question(const struct answer *a, const Mu__JobRow *job, bool in_array_record);
/* The number of names in LIST; 0 if it is NULL or invalid. */
size_t story_expand_nodes(const char *list, struct mu_arena *arena, char ***ret);

struct logged_event {
	uint64_t pos;
	uint32_t part;
	int64_t time_usec;
	struct mu_view bytes;
	const Mu__Event *event; /* NULL if it is purged, or that part is no event */
};

int story_read_event(struct story *s, uint64_t pos, uint32_t part, struct logged_event *ret);
/* LOGGED with its kind, name and author, but without a job. */
Mu__WaitEvent *story_describe_event(struct story *s, const struct logged_event *logged);
/* A REQUEST can change many accounts or QOS. Names ROW after its CHANGE, which is to a QOS or an association. */
void story_name_accounting_change(const Mu__AccountsChanged *request, const Mu__AccountsChange *change,
				  Mu__WaitEvent *row);

/* The names of JOB, which may be NULL. NULL if the caller may not see it. */
Mu__WaitJob *story_describe_job(struct answer *a, const Mu__JobRow *job);

#endif
