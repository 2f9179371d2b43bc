/* log/ctld/rpc/log_quota.c: see log_quota.h. */
#include "log/ctld/rpc/log_quota.h"

#include <string.h>

#include "log/ctld/runtime/post.h"
#include "log/ctld/runtime/quota.h"
#include "log/ctld/runtime/req.h"
#include "log/ctld/view/project.h"

enum { BACKLOG_RETRY_MSEC = 100, SHORT_TEXT_BYTES = 128 };

/* Nodes and cancellations may add as much again to the backlog. */
static bool is_backlog_full(const struct ctl *c, const struct ctl_req *req)
{
	bool has_reserve = req->author->node || ctl_request_is_cancellation(req->request);

	return ctl_project_bytes(c) > (has_reserve ? 2 * (size_t)CTL_PROJECT_MAX : CTL_PROJECT_MAX);
}

/* Whether REQUEST removes something that would go on adding to the log. */
static bool frees_space(const Mu__Request *request)
{
	if (request->ask_case == MU__REQUEST__ASK_CRON_TABLE)
		return !request->cron_table->text;
	if (request->ask_case == MU__REQUEST__ASK_EVENT)
		return request->event->event->kind_case == MU__EVENT__KIND_TRIGGER_CLEAR;
	return ctl_request_is_cancellation(request);
}

/* If not, it refuses and frees REQ. */
static bool is_below_quota(struct ctl *c, struct ctl_req *req, enum ctl_quota quota)
{
	uint64_t owner = ctl_quota_owner(req->author->uid, ctl_request_is_cancellation(req->request));

	if (!ctl_quota_wait_msec(quota, owner, ctl_mono_msec()))
		return true;
	ctl_req_over_quota(c, req, quota, owner);
	return false;
}

bool ctl_log_quota_admit(struct ctl *c, struct ctl_req *req)
{
	const Mu__Request *request = req->request;
	bool is_submission = request->ask_case == MU__REQUEST__ASK_SUBMIT;

	if (!req->maybe_in_log && is_backlog_full(c, req)) {
		ctl_req_busy(c, req, BACKLOG_RETRY_MSEC,
			     "The controller is busy writing its query database; try again");
		return false;
	}
	if (is_submission && request->submit->test_only)
		return true;
	bool is_counted = ctl_is_users_write(c, req);
	/* Administrators can do everything but submit. */
	if (c->disk_low && (is_submission || (is_counted && !frees_space(request)))) {
		const char *text =
		    "No space left on the controller's disk; until the administrator frees some, users can "
		    "only cancel jobs";

		atomic_fetch_add(&c->n.refused_disk, 1);
		if (req->maybe_in_log)
			ctl_req_fail(c, req, MU_EUNKNOWN, NULL);
		else
			ctl_req_fail(c, req, MU_EDISKFULL, is_submission ? NULL : text);
		return false;
	}
	if (!is_counted || req->maybe_in_log)
		return true;
	return is_below_quota(c, req, CTL_QUOTA_LOG_BYTES) && is_below_quota(c, req, CTL_QUOTA_CHANGES);
}

/* TEXT may be NULL. The cut is marked, and falls between UTF-8 characters. */
static void shorten(char *text)
{
	static const char mark[] = "...";
	size_t len = SHORT_TEXT_BYTES - strlen(mark);

	if (!text || strlen(text) <= SHORT_TEXT_BYTES)
		return;
	while (len > 0 && ((unsigned char)text[len] & 0xc0) == 0x80)
		len--;
	memcpy(text + len, mark, sizeof mark);
}

static void drop_file_names(Mu__StepRequest *request)
{
	if (request)
		request->has_std_in = request->has_std_out = request->has_std_err = request->has_work_dir =
		    false;
}

void ctl_log_quota_count_steps(struct ctl *c, uint32_t job_id, Mu__StepRow **steps, size_t count)
{
	const Mu__JobRow *job = count ? sch_job_summary(c->st, job_id) : NULL;
	int64_t now_msec = ctl_mono_msec();

	if (!job || job->uid == 0 || job->uid == c->slurm_uid)
		return;
	uint64_t owner = ctl_quota_owner(job->uid, false);
	for (size_t i = 0; i < count; i++) {
		if (c->disk_low || ctl_quota_wait_msec(CTL_QUOTA_LOG_BYTES, owner, now_msec)) {
			shorten(steps[i]->name);
			shorten(steps[i]->submit_line);
			drop_file_names(steps[i]->request);
		}
		ctl_quota_spend(CTL_QUOTA_LOG_BYTES, owner, (int64_t)mu__step_row__get_packed_size(steps[i]),
				now_msec);
	}
}
