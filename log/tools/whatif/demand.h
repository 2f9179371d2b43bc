/* log/tools/whatif/demand.h: how much work users submitted in two windows of a replayed period.
 *
 * A job's work is its size times its recorded run time. A job that has not finished counts with the mean run time of
 * those that have, up to its time limit, so that a longer queue does not pass for more demand. */
#ifndef LOG_TOOLS_WHATIF_DEMAND_H
#define LOG_TOOLS_WHATIF_DEMAND_H

#include "proto/value/json.h"
#include "sched/sim/whatif.h"

struct demand_window {
	int64_t from_usec, to_usec; /* of submissions; TO_USEC is excluded */
	uint32_t jobs;
	double cpu_hours, gpu_hours;
};

struct demand {
	struct demand_window earlier, later;
	bool grew; /* by a fifth or more, in CPU-hours or GPU-hours */
};

/* The caller sets the times of both windows, which are equally long, and zeroes the rest of D. */
void demand_compare(struct sch_whatif *w, struct demand *d);
/* Compares the halves of the time from the first submission to the last. With few jobs it never reports growth. */
struct demand demand_of_halves(struct sch_whatif *w);
/* Appends "from 120 to 180 GPU-hours (+50 %)", or CPU-hours where those tell more. */
void demand_describe(const struct demand *d, struct mu_buf *out);
/* Writes the object "demand". */
void demand_json(struct mu_json *j, const struct demand *d);

#endif
