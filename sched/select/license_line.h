/* sched/select/license_line.h: the timeline of licenses.
 *
 * The first question about a license sorts its holders by time. Each question then walks that list up to the end of its span. */
#ifndef SCHED_SELECT_LICENSE_LINE_H
#define SCHED_SELECT_LICENSE_LINE_H

#include "sched/select/availability.h"

/* Adds the running jobs of the state. */
void sch__line_load_licenses(struct sch_line *line);
/* JOB has its licenses for the span: by PLAN, or without one because it has started. Returns NULL if it needs none. */
struct sch_line_lic *sch__line_lic(struct sch_line *line, const struct sch_job *job, int64_t from_usec,
				   int64_t until_usec, const struct sch_plan *plan);
/* Takes the licenses of JOB, which runs in the state, OUT of the timeline, or puts them back. */
void sch__line_lift_licenses(struct sch_line *line, const struct sch_job *job, bool out);

/* Whether the licenses of VIEW are free for the whole span. */
bool sch__line_licences(struct sch_line *line, const struct sch_view *view, int64_t from_usec,
			int64_t until_usec);
/* A lower bound of the starts in RANGE for which that is so. It leaves out reservations, and the jobs that resume after a fault.
 * Returns RANGE->before_usec or later if there is none. */
int64_t sch__license_gap(struct sch_line *line, const struct sch_view *view,
			 const struct sch_start_range *range);

#endif
