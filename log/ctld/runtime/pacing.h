/* log/ctld/runtime/pacing.h: keeps one user's writes from filling the queues that all writes pass: the link to the leader,
 * the proposals, the core thread and the query database.
 *
 * A write in progress holds its size, and an estimate of its time, of its author's quotas (quota.h). It spends the bytes
 * that it proposes, and the time that it really takes. The estimate follows the author's latest writes, so that many cheap
 * ones run at once, but only few costly ones. A write beyond the quota waits in its author's own queue, where it delays
 * nobody else, and is refused as busy if that takes too long.
 *
 * Nodes and administrators are not paced. Core thread only. */
#ifndef LOG_CTLD_RUNTIME_PACING_H
#define LOG_CTLD_RUNTIME_PACING_H

#include "log/ctld/runtime/ctld.h"
#include "log/ctld/runtime/quota.h"

/* Part of a request. Zero at first. */
struct ctl_pacing {
	struct ctl_writer *writer; /* set while it holds of the quotas */
	int64_t held_usec, held_bytes;
	_Atomic int64_t used_usec;
	int64_t refuse_msec; /* while it is queued: when it has waited too long */
};

/* Whether REQ may change the cluster's state, and counts against its author's quotas. */
bool ctl_is_users_write(const struct ctl *c, const struct ctl_req *req);

/* True if REQ may go on. Otherwise it is queued. A request that has been let through before always may. */
bool ctl_pacing_admit(struct ctl *c, struct ctl_req *req);
struct ctl_pacing_outcomes {
	void (*resume)(struct ctl *c, struct ctl_req *req);
	void (*refuse)(struct ctl *c, struct ctl_req *req, enum ctl_quota quota, uint64_t owner);
};
/* Resumes the queued requests whose turn it is, and refuses those that have waited too long. BACKLOG_BYTES are
 * waiting for the query database. */
void ctl_pacing_resume(struct ctl *c, size_t backlog_bytes, const struct ctl_pacing_outcomes *outcomes);

/* Runs WORK, which may free REQ, and counts its time for REQ. */
void ctl_pacing_run(struct ctl *c, struct ctl_req *req, void (*work)(struct ctl *c, struct ctl_req *req));
/* Counts other work that was done for REQ. Any thread. */
void ctl_pacing_add_time(struct ctl_req *req, int64_t usec);
/* Counts BYTES that were proposed for REQ, for the daily quota too. */
void ctl_pacing_add_bytes(struct ctl_req *req, size_t bytes);
/* The same for an event, which also counts as a change. */
void ctl_pacing_add_event(struct ctl_req *req, size_t bytes);
/* REQ is about to be freed. Any thread, unless it was paced. */
void ctl_pacing_done(struct ctl_req *req);

#endif
