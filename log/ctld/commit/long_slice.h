/* log/ctld/commit/long_slice.h: computes a slice of the scheduling cycle that would hold the core thread for too long.
 *
 * A child process decides over the copy of the state that fork(2) gives it, and writes the event to a pipe. It runs nothing
 * but the scheduler, which is pure and takes no lock other than malloc's. So the event has the bytes that the core thread
 * would have computed. There is at most one child. Core thread only. */
#ifndef LOG_CTLD_COMMIT_LONG_SLICE_H
#define LOG_CTLD_COMMIT_LONG_SLICE_H

#include "log/ctld/runtime/ctld.h"

struct ctl_long_slice {
	uint64_t term, basis; /* at its start */
	int64_t began_usec;
	bool has_failed;
	Mu__Event *event; /* in c->scratch; NULL if nothing is to be logged */
};

/* False if no process can be started. */
bool ctl_long_slice_start(struct ctl *c);
/* From the start until the result has been taken. */
bool ctl_long_slice_is_running(void);
/* False while there is no result. The event loop wakes when there is one. */
bool ctl_long_slice_take(struct ctl *c, struct ctl_long_slice *ret);

/* Whether REQ must wait for the result. Applying a decision repeats only some of the scheduler's checks, so a change to
 * a job or a setting is logged after it. Submissions and nodes' reports do not wait. */
bool ctl_long_slice_delays(const struct ctl_req *req);

#endif
