/* proto/layout/gres_totals.h: what a job requests as a whole of generic resources other than GPUs. Pure.
 *
 * Submit filters and commands put all of tres_per_job into JobSpec.gres_job. The leader moves what is no GPU to
 * JobSpec.gres_total before it logs the request. */
#ifndef PROTO_LAYOUT_GRES_TOTALS_H
#define PROTO_LAYOUT_GRES_TOTALS_H

#include "proto/layout/request.h"

/* Does that move. The new lists are in ARENA. */
void mu_gres_totals_separate(Mu__JobSpec *spec, struct mu_arena *arena);

/* The sum of those among COUNT requests that have the name of TOTAL. */
uint64_t mu_gres_like_total(const Mu__GresAsk *total, Mu__GresAsk *const *gres, size_t count);

/* Whether the scheduler has to divide TOTAL: it is not 0, and follows from no request for each node or task. */
bool mu_gres_total_is_open(const Mu__JobSpec *spec, const Mu__GresAsk *total);

#endif
