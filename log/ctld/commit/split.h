/* log/ctld/commit/split.h: a request that names more jobs than one event can hold.
 *
 * The leader logs such a request as several events, each after the one before has been committed. It makes no
 * scheduling decision in between, so to the jobs they are one request, and it does not need the client to go on.
 *
 * The last event has the request's ID, and the others have IDs derived from it. So a request that is repeated after a
 * change of leader goes on where it stopped, and no event acts twice. Core thread only. */
#ifndef LOG_CTLD_COMMIT_SPLIT_H
#define LOG_CTLD_COMMIT_SPLIT_H

#include "log/ctld/runtime/ctld.h"
#include "log/ctld/runtime/req.h"

/* The number of events that REQ takes; 1 for any ordinary request. */
size_t ctl_split_count(struct ctl_req *req);

/* The request ID of event number INDEX, valid as long as REQ. */
Mu__RequestId *ctl_split_id(struct ctl_req *req, size_t index);

/* Makes EVENT, which is REQ's, the first event of a split request that is to be logged. Returns 0, and the caller
 * must then propose it; or a refusal of the whole request. */
int ctl_split_begin(struct ctl *c, struct ctl_req *req, Mu__Event *event, struct mu_err *err);

/* Call when an event of REQ has been committed or has failed. Returns the next one to propose, or NULL. */
const Mu__Event *ctl_split_next(struct ctl *c, struct ctl_req *req);

/* Whether a request is partly in the log. No other is split meanwhile, and no job may be started. */
bool ctl_split_is_under_way(void);

#endif
