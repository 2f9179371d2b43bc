/* proto/value/why_phrases.h: times, jobs and nodes as the texts of muster why name them. Pure; all append to OUT. */
#ifndef PROTO_VALUE_WHY_PHRASES_H
#define PROTO_VALUE_WHY_PHRASES_H

#include <stdbool.h>

#include "proto/base/buf.h"
#include "proto/schema/why.pb-c.h"
#include "proto/value/units.h"

/* "s" unless N is 1. */
const char *why_plural(uint64_t n);
/* The date and time. */
void why_print_date(int64_t usec, const struct mu_zone *zone, struct mu_buf *out);
/* "06:33", with the date unless that is today. */
void why_print_clock(const Mu__WaitRow *w, int64_t usec, const struct mu_zone *zone, struct mu_buf *out);
/* " until 06:33"; nothing if that time has passed. */
void why_print_until(const Mu__WaitRow *w, int64_t usec, const struct mu_zone *zone, struct mu_buf *out);
/* The ID as squeue shows it. */
void why_print_id(const Mu__WaitJob *j, struct mu_buf *out);
/* "job 1", "jobs 1 and 2", "jobs 1, 2 and 5 more". PrivateData may have hidden any of them. */
void why_print_ids(const Mu__Obstacle *o, struct mu_buf *out);
/* One line for each of the first MOST jobs. MOST is SIZE_MAX for the verbose text. */
void why_print_jobs(const Mu__Obstacle *o, size_t most, const struct mu_zone *zone, struct mu_buf *out);
/* "8 GPUs on n1" */
void why_print_lacking(const Mu__WaitRow *w, const Mu__Obstacle *o, struct mu_buf *out);
/* ", held by job 3", to follow why_print_lacking. */
void why_print_holders(const Mu__Obstacle *o, struct mu_buf *out);
/* One line for each of the first MOST nodes that are out of service. */
void why_print_nodes(const Mu__Obstacle *o, size_t most, const struct mu_zone *zone, struct mu_buf *out);

#endif
