/* tests/growth/measure.h: carries out requests on a site, and measures them. A request that is refused ends the
 * process with its reason. */
#ifndef TESTS_GROWTH_MEASURE_H
#define TESTS_GROWTH_MEASURE_H

#include "tests/growth/site.h"

_Noreturn void site_fail(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Applies COUNT events as one log entry. */
void site_log(struct site *s, Mu__Event *const *events, size_t count);
/* Writes the new log entries to the query database. */
void site_store(struct site *s);
/* Applies EVENT, and then whatever continues it. Returns the job of its verdict. */
uint32_t site_apply(struct site *s, Mu__Event *event);
/* Adds to s->cost what the core thread does for COUNT events in one log entry: admission, applying them, the digest
 * and the changed rows. Then does the same for the events that continue their work. */
void site_measure_entry(struct site *s, Mu__Event *const *events, size_t count);
void site_measure(struct site *s, Mu__Event *event);
/* Adds the cost of all pages of an answer, which must not be empty. A job is submitted first, so that no cache has
 * seen the state. */
void site_measure_query(struct site *s, const Mu__Query *query, const Mu__Author *caller);
/* Adds the cost of what is done between the two. */
void site_begin(struct site *s);
void site_end(struct site *s);

#endif
