/* log/ctld/runtime/req_quota.c: see req_quota.h. */
#include "log/ctld/runtime/req_quota.h"

#include <sys/param.h>

#include "log/ctld/runtime/post.h"
#include "log/ctld/runtime/req.h"

enum { REQUEST_BYTES_ROOM = 1 << 30 };

void ctl_req_quota_set_rooms(size_t connections)
{
	int64_t places = (int64_t)MIN(connections, CTL_REQUESTS_MAX);

	ctl_quota_set_room(CTL_QUOTA_WAITS, places / 2);
	ctl_quota_set_room(CTL_QUOTA_REQUESTS, places / 4);
	ctl_quota_set_room(CTL_QUOTA_REQUEST_BYTES, REQUEST_BYTES_ROOM);
}

static bool is_waiting_command(const Mu__Request *request)
{
	if (request->ask_case == MU__REQUEST__ASK_WAIT)
		return request->wait->wait_msec > 0;
	return request->ask_case == MU__REQUEST__ASK_LOG && request->log->wait_only &&
	       request->log->wait_msec > 0;
}

static bool try_hold(struct ctl_req *req, enum ctl_quota quota, int64_t amount)
{
	if (!ctl_quota_try_hold(quota, req->quota.owner, amount, ctl_mono_msec()))
		return false;
	req->quota.held[quota] = amount;
	return true;
}

static bool hold(struct ctl *c, struct ctl_req *req, enum ctl_quota quota, int64_t amount)
{
	if (try_hold(req, quota, amount))
		return true;
	ctl_req_over_quota(c, req, quota, req->quota.owner);
	return false;
}

bool ctl_req_quota_admit(struct ctl *c, struct ctl_req *req, bool is_reserved)
{
	bool waits = !req->who.is_node && is_waiting_command(req->request);

	req->quota.owner = ctl_quota_owner(req->who.uid, ctl_request_is_cancellation(req->request));
	/* Root's waiting commands count too: they must not take the connections of nodes either. */
	if (waits && !try_hold(req, CTL_QUOTA_WAITS, 1)) {
		if (req->request->ask_case != MU__REQUEST__ASK_WAIT) {
			ctl_req_over_quota(c, req, CTL_QUOTA_WAITS, req->quota.owner);
			return false;
		}
		/* An srun must learn that its job has started, or the allocation stays idle. */
		req->quota.may_not_wait = true;
		waits = false;
	}
	if (!is_reserved) {
		if (!waits && !hold(c, req, CTL_QUOTA_REQUESTS, 1))
			return false;
		if (!hold(c, req, CTL_QUOTA_REQUEST_BYTES, (int64_t)req->raw.len))
			return false;
	}
	return true;
}
