/* query/read/moment.h: interface of moment.c. */
#ifndef QUERY_READ_MOMENT_H
#define QUERY_READ_MOMENT_H

#include "query/read/answer.h"

int answer_moments(struct answer *a);
int answer_acts(struct answer *a);
/* Up to MAX moments of a job, or of NODE where not NULL, behind position AFTER and up to the answer's own, in the arena, without their
 * causes. */
int answer_life(struct answer *a, uint32_t job, const char *node, uint64_t after, size_t max,
		Mu__Moment ***ret, size_t *ret_count);
/* Tells SINK what each reservation became and when, by name, then in order of time, up to the answer's own moment; an
 * empty row: it went. A non-zero return ends the walk and is returned. */
typedef int (*answer_resv_sink)(void *arg, const char *name, uint64_t pos, int64_t usec, struct mu_view row);
int answer_resv_lives(struct answer *a, size_t max, answer_resv_sink sink, void *arg);
/* Tells SINK the name of each node that there was up to the answer's moment, once or more, with an empty row.
 */
int answer_node_names(struct answer *a, source_sink sink, void *arg);
/* Fills in what brought M about, out of its entry; FIRST: it is the job's first. */
int answer_cause(struct answer *a, Mu__Moment *m, uint32_t job, const char *node, bool first);

#endif
