/* log/ctld/watch/time_rule.h: which clock the cluster's time follows. Pure.
 *
 * The cluster's time runs with the monotonic clock, and follows the controllers' wall clock in small steps. A large
 * step needs a second source: the nodes. Log time can never go back, so where sources differ the earlier one wins.
 * A controller starts from the time of its last log entry, unverified, because it cannot know how long it was down. */
#ifndef LOG_CTLD_WATCH_TIME_RULE_H
#define LOG_CTLD_WATCH_TIME_RULE_H

#include <stdbool.h>
#include <stdint.h>

struct ctl_time {
	int64_t usec;
	bool verified;
	int64_t
	    drift_usec; /* the sum of the small steps that it has followed lately, which is limited like one step */
};

struct ctl_time_sources {
	int64_t wall_usec;    /* the controllers' common wall clock */
	int64_t log_usec;     /* of the last entry */
	int64_t peer_usec;    /* the verified time of a controller that this one should follow; 0: none */
	int64_t nodes_usec;   /* the nodes' clocks without their steps; 0: none */
	bool nodes_checked;   /* they have agreed with the cluster's time before */
	int64_t elapsed_usec; /* since the last call */
	bool unwitnessed;     /* no node is expected to report its clock */
};

struct ctl_time ctl_time_next(struct ctl_time now, const struct ctl_time_sources *sources);

#endif
