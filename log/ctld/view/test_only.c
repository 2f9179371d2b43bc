/* log/ctld/view/test_only.c: see test_only.h. */
#include "log/ctld/view/test_only.h"

#include "log/ctld/runtime/post.h"
#include "log/ctld/view/project.h"
#include "log/ctld/view/workers.h"
#include "proto/schema/pb.h"
#include "query/read/starts.h"

enum { VIEW_WAIT_MSEC = 3000 };

struct result {
	struct ctl_req *req;
	Mu__Reply reply;
	int code;
	struct mu_err err;
};

/* Only the core thread may answer a request that another controller has forwarded. */
static void answer(struct ctl *c, void *arg)
{
	struct result *result = arg;

	if (result->code)
		ctl_req_fail(c, result->req, result->code, result->err.text);
	else
		ctl_req_answer(c, result->req, &result->reply);
}

static void simulate(struct ctl *c, void *arg)
{
	MU_CLEANUP(live_done) struct live preview = {0};
	struct ctl_req *req = arg;
	struct result *result = mu_arena_alloc(&req->arena, sizeof *result);
	bool has_preview = ctl_project_preview(c, req->pos, &preview);

	*result = (struct result){req, .reply = MU__REPLY__INIT};
	if (!has_preview)
		(void)ctl_project_wait(c, req->pos, VIEW_WAIT_MSEC);
	result->code = query_test_only(c->view, has_preview ? &preview : NULL, req->event, &req->arena,
				       &result->reply, &result->err);
	req->seal_in_place = false;
	ctl_post(c, answer, result);
}

void ctl_test_only(struct ctl *c, struct ctl_req *req, const Mu__Event *event)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};

	mu_pb_pack(&event->base, &bytes);
	req->event = (Mu__Event *)mu_pb_unpack(&mu__event__descriptor, bytes.data, bytes.len, &req->arena);
	req->pos = sch_pos(c->st);
	ctl_read_query(c, simulate, req);
}
