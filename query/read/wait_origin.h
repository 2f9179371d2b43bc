/* query/read/wait_origin.h: the events that made a job's obstacles what they were.
 *
 * A change moves no plan if it came before the job, or if the job has no plan. Such changes are found by name: the
 * obstacles give a set of things, such as one limit of one QOS, and the administrative actions are searched backwards for
 * those that set them. */
#ifndef QUERY_READ_WAIT_ORIGIN_H
#define QUERY_READ_WAIT_ORIGIN_H

#include "query/read/wait_event.h"

/* Fills in the story's origins, without the events that its steps name. 0 or a database error. */
int story_find_origins(struct story *s);

#endif
