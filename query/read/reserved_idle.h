/* query/read/reserved_idle.h: the idle time of reservations, and who is charged for it.
 *
 * A span is a time in which a reservation did not change. Its idle time is what it kept on nodes that were up, less
 * what its own jobs held there. As in Slurm, it keeps CPUs, and only those devices that it asked for. The idle time is
 * divided evenly among the associations that the reservation named when it was last changed.
 *
 * Add all spans and nodes first, then the jobs. Memory is the answer's. Sending costs a look at each association for
 * each span. */
#ifndef QUERY_READ_RESERVED_IDLE_H
#define QUERY_READ_RESERVED_IDLE_H

#include "query/read/answer.h"

struct reserved_idle {
	struct answer *answer;
	struct reserved_span *spans; /* the latest first; NULL: there is nothing to send */
	struct mu_map kept;	     /* by reservation and node */
};

/* The log entry that made a reservation what it was. */
struct reserved_change {
	uint64_t pos;
	int64_t usec;
};

/* Seconds, without TO. */
struct reserved_time {
	int64_t from, to;
};

/* Begins a span of RESERVATION, which must outlive IDLE. */
void reserved_idle_add_span(struct reserved_idle *idle, const Mu__ReservationRow *reservation,
			    struct reserved_change change);
/* The latest span kept the node NAME, of SIZE, which was up at the COUNT times of UP. */
void reserved_idle_add_node(struct reserved_idle *idle, const char *name, const Mu__NodeRow *size,
			    const struct reserved_time *up, size_t count);
/* A job in RESERVATION held ALLOC of NODE at TIME. A SIGN of -1 takes a part of that time back. */
void reserved_idle_add_job(struct reserved_idle *idle, const char *reservation, const char *node,
			   const Mu__AllocNode *alloc, struct reserved_time time, int sign);
/* Adds the UsageRows of kinds 10 and 11 that the caller of TO may see. 0 or an error. */
int reserved_idle_send(const struct reserved_idle *idle, struct answer *to);
void reserved_idle_done(struct reserved_idle *idle);

#endif
