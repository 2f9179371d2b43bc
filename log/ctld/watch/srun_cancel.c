/* log/ctld/watch/srun_cancel.c: see srun_cancel.h. */
#include "log/ctld/watch/srun_cancel.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "log/ctld/commit/propose.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/runtime/req.h"
#include "log/ctld/watch/silence.h"
#include "log/os/diag.h"
#include "proto/base/alloc.h"
#include "proto/schema/pb.h"
#include "proto/value/states.h"

enum {
	CHECK_MSEC = 250,
	BEATS = 3, /* The first heartbeats may have been sent before the agent stopped. */
	BEAT_MIN_MSEC = 4000,
};

struct postponed {
	uint32_t job;
	uint64_t submit_pos;
	struct mu_buf event;
	unsigned beats;
	int64_t beat_msec; /* when the last one was counted */
};

static struct mu_map postponed; /* by job ID */

static bool is_old_srun(const char *client)
{
	static const char name[] = "srun ";

	return client && strncmp(client, name, strlen(name)) == 0 &&
	       strverscmp(client + strlen(name), "0.5.0") < 0;
}

/* Before its first step, srun cancels a job because the user has interrupted it. */
static bool has_step(const struct ctl *c, const Mu__JobRow *job)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf row = {0};
	struct sch_key key = {.kind = SCH_ROW_STEP, .len = 3 * sizeof(uint32_t)};

	mu_put_be32(key.bytes, job->id);
	mu_put_be32(key.bytes + sizeof(uint32_t), job->attempt);
	return sch_row_pack(c->st, &key, &row) == 0;
}

bool ctl_srun_cancel_postpone(struct ctl *c, struct ctl_req *req)
{
	Mu__JobSignal *signal = req->request->kill->signal;

	if (!is_old_srun(req->request->client) || signal->n_job != 1)
		return false;
	const Mu__JobRow *job = sch_job_summary(c->st, signal->job[0]);

	if (!job || job->state != JOB_RUNNING || job->uid != req->author->uid || !has_step(c, job))
		return false;
	if (!mu_map_get_u64(&postponed, job->id)) {
		struct postponed *p = mu_calloc(1, sizeof *p);
		Mu__JobSignal cancel = MU__JOB_SIGNAL__INIT;
		Mu__Event event = MU__EVENT__INIT;

		p->job = job->id;
		p->submit_pos = job->submit_pos;
		cancel.job = &p->job;
		cancel.n_job = 1;
		event.author = req->author;
		event.kind_case = MU__EVENT__KIND_JOB_SIGNAL;
		event.job_signal = &cancel;
		mu_pb_pack(&event.base, &p->event);
		mu_map_put_u64(&postponed, p->job, p);
		diag_info("job %u: its srun could not release it; waiting for the agent to report the result",
			  p->job);
	}
	Mu__Reply reply = MU__REPLY__INIT;

	ctl_req_answer(c, req, &reply);
	return true;
}

static void propose(struct ctl *c, const struct postponed *p)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__Event *event =
	    (Mu__Event *)mu_pb_unpack(&mu__event__descriptor, p->event.data, p->event.len, &arena);
	struct mu_err err = {0};

	if (event && sch_admit(c->st, event, &err) == 0)
		ctl_propose_event(c, event, NULL);
}

/* Returns whether P is still needed. */
static bool check(struct ctl *c, struct postponed *p)
{
	const Mu__JobRow *job = sch_job(c->st, p->job);

	if (!job || job->submit_pos != p->submit_pos || !job->n_alloc ||
	    (job->state != JOB_RUNNING && job->state != JOB_SUSPENDED))
		return false;
	bool beat_is_due = ctl_mono_msec() - p->beat_msec >= MAX(ctl_heartbeat_msec(c), BEAT_MIN_MSEC);

	if (!c->leader_ready || !beat_is_due || !mu_map_get_str(&c->heard, job->alloc[0]->node))
		return true;
	p->beat_msec = ctl_mono_msec();
	if (++p->beats >= BEATS)
		propose(c, p);
	return true;
}

void ctl_srun_cancel_housekeeping(struct ctl *c)
{
	static int64_t checked_msec;
	struct postponed *p;

	if (!postponed.count || ctl_mono_msec() - checked_msec < CHECK_MSEC)
		return;
	checked_msec = ctl_mono_msec();
	for (uint64_t job = 0; (p = mu_map_next_u64(&postponed, job, &job)); job++) {
		if (check(c, p))
			continue;
		(void)mu_map_del_u64(&postponed, job);
		mu_buf_free(&p->event);
		free(p);
	}
}
