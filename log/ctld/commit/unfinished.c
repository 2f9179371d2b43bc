/* log/ctld/commit/unfinished.c: see unfinished.h. */
#include "log/ctld/commit/unfinished.h"

#include "log/ctld/commit/split.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/runtime/req.h"
#include "proto/schema/reply.h"

enum { HOLD_MSEC = 1000 }; /* well below a command's patience with one controller */

void ctl_unfinished_hold(struct ctl *c, struct ctl_req *req)
{
	req->deadline_msec = ctl_mono_msec() + HOLD_MSEC;
	req->next = c->unfinished;
	c->unfinished = req;
}

/* Sums the work that is left of the events of REQ. False if there is none. */
static bool progress_of(const struct ctl *c, struct ctl_req *req, struct sch_progress *ret)
{
	uint32_t left = 0;

	for (size_t i = ctl_split_count(req); i--;)
		if (sch_request_unfinished(c->st, ctl_split_id(req, i), ret))
			left += ret->left;
	ret->left = left;
	return left > 0;
}

/* One event that is accepted makes the request good; otherwise the first refusal counts. False if the state has no
 * answer. */
static bool verdict_of(const struct ctl *c, struct ctl_req *req, struct sch_verdict *ret)
{
	bool found = false;

	for (size_t i = 0, count = ctl_split_count(req); i < count; i++) {
		struct sch_verdict one;

		if (!sch_request_answer(c->st, ctl_split_id(req, i), &one))
			continue;
		if (!found || (ret->code && !one.code))
			*ret = one;
		found = true;
	}
	return found;
}

bool ctl_unfinished_take(struct ctl *c, struct ctl_req *req)
{
	struct sch_progress progress;
	struct sch_verdict verdict;

	/* The last event of a split request has its ID, and may be finished before the others. */
	if (!sch_request_unfinished(c->st, req->request->id, &progress) &&
	    !(ctl_split_count(req) > 1 && sch_request_answer(c->st, req->request->id, &verdict)))
		return false;
	ctl_unfinished_hold(c, req);
	return true;
}

static void answer_progress(struct ctl *c, struct ctl_req *req, const struct sch_progress *progress)
{
	Mu__Reply reply = MU__REPLY__INIT;

	reply.has_code = reply.has_work_left = true;
	reply.code = MU_ENOTREADY;
	reply.work_left = progress->left;
	reply.text = mu_arena_printf(
	    &req->arena,
	    "The request was accepted, and the controller is still working on it: about %u %s are "
	    "left. It need not be repeated",
	    progress->left, progress->unit);
	ctl_req_answer(c, req, &reply);
}

static void answer_finished(struct ctl *c, struct ctl_req *req)
{
	Mu__Reply reply = MU__REPLY__INIT;
	struct sch_verdict verdict;

	if (!verdict_of(c, req, &verdict)) {
		ctl_req_fail(c, req, MU_EUNKNOWN, NULL); /* It has been forgotten already. */
		return;
	}
	mu_reply_set_error(&reply, verdict.code, verdict.cause, verdict.text);
	reply.has_job = verdict.job != 0;
	reply.job = verdict.job;
	reply.has_pos = true;
	reply.pos = sch_pos(c->st);
	ctl_req_answer(c, req, &reply);
}

void ctl_unfinished_wake(struct ctl *c)
{
	for (struct ctl_req **link = &c->unfinished; *link;) {
		struct ctl_req *req = *link;
		struct sch_progress progress;
		bool unfinished = progress_of(c, req, &progress);

		if (unfinished && ctl_mono_msec() < req->deadline_msec) {
			link = &req->next;
			continue;
		}
		*link = req->next;
		if (unfinished)
			answer_progress(c, req, &progress);
		else
			answer_finished(c, req);
	}
}
