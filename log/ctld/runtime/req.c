/* log/ctld/runtime/req.c: allocates, answers and frees a request. */
#include "log/ctld/runtime/ctld.h"

#include <assert.h>
#include <stdlib.h>

#include "log/ctld/runtime/generation.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/runtime/quorum.h"
#include "log/ctld/runtime/reply.h"
#include "log/ctld/runtime/req.h"
#include "log/ctld/runtime/traffic.h"
#include "proto/base/alloc.h"
#include "proto/schema/message_new.h"
#include "proto/schema/pb.h"

struct ctl_req *ctl_req_new(void)
{
	return mu_calloc(1, sizeof(struct ctl_req));
}

struct ctl_req *ctl_req_new_for_node(struct ctl *c, const Mu__Request *request, const char *node,
				     enum mu_credential credential, const char *host)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};
	struct ctl_req *req = ctl_req_new();

	atomic_fetch_add(&c->requests, 1);
	req->deadline_msec = ctl_mono_msec() + CTL_REQUEST_SEC * INT64_C(1000);
	mu_pb_pack(&request->base, &bytes);
	req->raw = (struct mu_view){mu_arena_dup(&req->arena, bytes.data, bytes.len), bytes.len};
	req->request =
	    (Mu__Request *)mu_pb_unpack(&mu__request__descriptor, req->raw.data, req->raw.len, &req->arena);
	req->author = mu_message_new(&mu__author__descriptor, &req->arena);
	req->author->node = mu_arena_strdup(&req->arena, node);
	req->author->verifier = mu_credential_name(credential);
	if (*host)
		req->author->host = mu_arena_strdup(&req->arena, host);
	return req;
}

struct ctl_req *ctl_req_move(struct ctl_req *req)
{
	struct ctl_req *moved = ctl_req_new();

	assert(!req->pacing.writer && !req->flying);
	moved->call = req->call;
	moved->peer = req->peer;
	moved->who = req->who;
	moved->who.token_user = moved->who.as_user = NULL;
	moved->quota = req->quota;
	moved->deadline_msec = req->deadline_msec;
	moved->received_usec = req->received_usec;
	moved->pos = req->pos;
	mu_arena_free(&req->arena);
	free(req);
	return moved;
}

static void release_quotas(struct ctl_req *req)
{
	for (enum ctl_quota quota = 0; quota < CTL_QUOTA_COUNT; quota++)
		if (req->quota.held[quota])
			ctl_quota_release(quota, req->quota.owner, req->quota.held[quota]);
}

void ctl_req_free(struct ctl *c, struct ctl_req *req)
{
	if (req->on_free)
		req->on_free(c);
	ctl_pacing_done(req);
	release_quotas(req);
	mu_arena_free(&req->arena);
	free(req);
	atomic_fetch_sub(&c->requests, 1);
}

void ctl_req_answer_bytes(struct ctl *c, struct ctl_req *req, struct mu_view body)
{
	if (req->call) {
		if (req->received_usec && req->request)
			ctl_traffic_count(req->request, req->who.uid,
					  (uint64_t)(ctl_mono_usec() - req->received_usec));
		(req->seal_in_place ? ctl_reply_now : ctl_reply)(c, req->call, &req->who, body);
		req->call = NULL;
	} else if (req->peer) {
		log_replica_answer(c->replica, req->peer, body);
		req->peer = NULL;
	}
}

/* The REST API shows only the text of a refusal, so that repeats the lines. */
static void add_user_messages(struct ctl_req *req, Mu__Reply *reply)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

	reply->user_message = req->user_message;
	reply->n_user_message = req->user_message_count;
	if (!reply->code)
		return;
	for (size_t i = 0; i < req->user_message_count; i++)
		mu_buf_printf(&text, "%s; ", req->user_message[i]);
	reply->bare_text = reply->text ? reply->text : (char *)mu_strerror(reply->code);
	reply->text = mu_arena_printf(&req->arena, "%s%s", (char *)text.data, reply->bare_text);
}

void ctl_req_answer(struct ctl *c, struct ctl_req *req, const Mu__Reply *reply)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf body = {0};
	Mu__Reply noted = *reply;
	Mu__Quorum quorum;

	if (ctl_quorum_lost(c, &quorum))
		noted.no_quorum = &quorum;
	if (!req->author || !req->author->node) /* See ctl_reply_now for nodes. */
		noted.origin = ctl_generation_origin(&req->arena);
	noted.has_feature_version = true;
	noted.feature_version = atomic_load(&c->feature_version);
	if (req->user_message_count)
		add_user_messages(req, &noted);
	bool explains_refusal =
	    req->refusal_count && req->refusals_of_tasks && reply->code == req->refusals[0]->code;
	if (explains_refusal ||
	    (req->refusal_count && (!reply->code || (reply->code == MU_ENOTREADY && reply->has_work_left)))) {
		noted.verdict = req->refusals;
		noted.n_verdict = req->refusal_count;
	}
	mu_pb_pack(&noted.base, &body);
	ctl_req_answer_bytes(c, req, (struct mu_view){body.data, body.len});
	ctl_req_free(c, req);
}

void ctl_req_busy(struct ctl *c, struct ctl_req *req, unsigned retry_msec, const char *text)
{
	Mu__Reply reply = MU__REPLY__INIT;

	atomic_fetch_add(&c->n.refused_busy, 1);
	reply.has_code = reply.has_retry_msec = 1;
	reply.code = MU_EBUSY;
	reply.retry_msec = retry_msec;
	reply.text = (char *)text;
	ctl_req_answer(c, req, &reply);
}

void ctl_req_over_quota(struct ctl *c, struct ctl_req *req, enum ctl_quota quota, uint64_t owner)
{
	struct mu_err err = {0};
	int64_t now_msec = ctl_mono_msec();

	if (ctl_quota_refuse(quota, owner, now_msec, &err) == MU_EBUSY)
		ctl_req_busy(c, req, ctl_quota_wait_msec(quota, owner, now_msec), err.text);
	else
		ctl_req_fail(c, req, err.code, err.text);
}

void ctl_req_fail(struct ctl *c, struct ctl_req *req, int code, const char *text)
{
	Mu__Reply reply = MU__REPLY__INIT;

	reply.has_code = 1;
	reply.code = code;
	if (text && *text)
		reply.text = (char *)text;
	ctl_req_answer(c, req, &reply);
}

void ctl_member_refresh(struct ctl *c)
{
	/* The only voter applies its log while its replica is still being opened. */
	bool listed = !c->replica || log_replica_is_member(c->replica);

	atomic_store(&c->founded, sch_founded(c->st) && listed);
}

const char *ctl_member_not(const struct ctl *c, const Mu__Request *request)
{
	switch (request->ask_case) {
	case MU__REQUEST__ASK_PING: /* says it beside its answer */
	case MU__REQUEST__ASK_DIGEST:
	case MU__REQUEST__ASK_DIAG:
	case MU__REQUEST__ASK_CONTROL:
		return NULL;
	default:
		break;
	}
	if (atomic_load(&c->rebuilding))
		return "This controller is rebuilding its damaged storage; see muster doctor.";
	if (atomic_load(&c->removed))
		return "This controller was removed from its cluster; stop it, and empty its state directory "
		       "before adding it again.";
	return atomic_load(&c->founded) ? NULL : "This controller is not a member of a cluster yet.";
}
