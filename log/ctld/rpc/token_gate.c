/* log/ctld/rpc/token_gate.c: see token_gate.h. */
#include "log/ctld/rpc/token_gate.h"

#include <string.h>

#include "log/ctld/commit/own_event.h"
#include "log/ctld/rpc/asked.h"
#include "log/ctld/rpc/token.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/runtime/revocations.h"
#include "log/ctld/view/read.h"
#include "sched/access.h"

enum { CATCH_UP_MSEC = 1000 };

/* Requests for which this controller still lacks entries, linked by their member next. */
static struct ctl_req *behind;

bool ctl_token_gate_applies(const struct ctl_req *req)
{
	return req->who.credential == MU_CREDENTIAL_TOKEN || ctl_token_is_verb(req->request, "token");
}

static bool only_shows_state(const Mu__Request *request)
{
	switch (request->ask_case) {
	case MU__REQUEST__ASK_QUERY:
	case MU__REQUEST__ASK_PING:
	case MU__REQUEST__ASK_DIAG:
	case MU__REQUEST__ASK_DIGEST:
	case MU__REQUEST__ASK_GPU_USE:
		return true;
	case MU__REQUEST__ASK_LOG:
		return request->log->wait_only;
	case MU__REQUEST__ASK_MEMBER:
		return !request->member->verb || strcmp(request->member->verb, "list") == 0;
	default:
		return ctl_token_is_verb(request, "whoami");
	}
}

static int check(const struct ctl *c, const struct ctl_req *req, struct mu_err *err)
{
	if (req->who.credential != MU_CREDENTIAL_TOKEN)
		return 0;
	if (ctl_revocations_check(&req->who, err))
		return MU_EAUTH;
	if (req->pos && sch_pos(c->st) < req->pos)
		return mu_fail(
		    err, MU_ENOTREADY,
		    "Controller %s cannot check the token, because it is behind the leader; try again",
		    c->opt.name);
	if (!req->pos && !only_shows_state(req->request))
		return mu_fail(
		    err, MU_ENOTREADY,
		    "Controller %s cannot check the token, because it reaches no leader; try again",
		    c->opt.name);
	return 0;
}

/* Has the log record, once, that UID has tokens, so that the leader watches for that user's removal. */
static void note_user(struct ctl *c, uint32_t uid)
{
	enum { RECENT = 64, REPEAT_MSEC = 10000 };
	static struct {
		uint32_t uid;
		int64_t until_msec;
	} recent[RECENT];
	Mu__UserObserved observed = MU__USER_OBSERVED__INIT;
	Mu__Author author = ctl_own_author();
	Mu__Event event = MU__EVENT__INIT;
	struct mu_err err = {0};
	size_t slot = uid % RECENT;

	if (uid == 0 || uid == c->slurm_uid || !sch_founded(c->st) || sch_access(c->st, uid))
		return;
	if (recent[slot].uid == uid && ctl_mono_msec() < recent[slot].until_msec)
		return;
	recent[slot].uid = uid;
	recent[slot].until_msec = ctl_mono_msec() + REPEAT_MSEC;
	observed.has_uid = observed.has_fact = true;
	observed.uid = uid;
	observed.fact = MU__USER_OBSERVED__FACT__USES_TOKENS;
	event.author = &author;
	event.kind_case = MU__EVENT__KIND_USER_OBSERVED;
	event.user_observed = &observed;
	if (!sch_admit(c->st, &event, &err)) /* Otherwise an upgrade is not finished. */
		ctl_tell_leader(c, &event);
}

static void decide(struct ctl *c, struct ctl_req *req)
{
	struct mu_err err = {0};
	int code = check(c, req, &err);

	if (code == MU_EAUTH)
		atomic_fetch_add(&c->n.refused_auth, 1);
	if (code) {
		ctl_req_fail(c, req, code, err.text);
		return;
	}
	bool has_token = req->who.credential == MU_CREDENTIAL_TOKEN;

	if (req->pos && c->keys.tokens)
		note_user(c, has_token ? req->who.stamp.uid : ctl_token_recipient(req));
	req->on_position = NULL;
	req->pos = 0;
	req->next = NULL;
	req->after_token_gate(c, req);
}

static void decide_or_wait(struct ctl *c, struct ctl_req *req)
{
	int64_t waited_msec = (ctl_mono_usec() - req->received_usec) / 1000;

	if (sch_pos(c->st) >= req->pos || waited_msec >= CATCH_UP_MSEC) {
		decide(c, req);
		return;
	}
	req->next = behind;
	behind = req;
}

static void ask_position(struct ctl *c, void *arg)
{
	ctl_read_position(c, arg, decide_or_wait);
}

void ctl_token_gate(struct ctl *c, struct ctl_req *req, void (*next)(struct ctl *c, struct ctl_req *req))
{
	req->after_token_gate = next;
	ctl_post(c, ask_position, req);
}

void ctl_token_gate_wake(struct ctl *c)
{
	struct ctl_req *list = behind;

	behind = NULL;
	while (list) {
		struct ctl_req *req = list;

		list = req->next;
		decide_or_wait(c, req);
	}
}
