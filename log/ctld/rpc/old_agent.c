/* log/ctld/rpc/old_agent.c: see old_agent.h. */
#include "log/ctld/rpc/old_agent.h"

#include <string.h>

#include "log/ctld/rpc/enroll.h"
#include "log/ctld/rpc/peer_release.h"
#include "log/ctld/rpc/poll.h"
#include "log/ctld/rpc/request.h"
#include "log/ctld/runtime/repeat_limit.h"
#include "log/os/diag.h"
#include "proto/schema/bytes.h"
#include "proto/schema/message_new.h"
#include "proto/value/power.h"
#include "proto/value/states.h"

enum { REGISTER_EVERY_MSEC = 4000 };

static struct ctl_repeat_limit registrations;

/* An agent that waits for the configuration repeats that query instead of its poll. */
static bool is_heartbeat(const Mu__Request *request)
{
	return request->ask_case == MU__REQUEST__ASK_POLL || request->ask_case == MU__REQUEST__ASK_QUERY;
}

static bool may_have_jobs(const Mu__NodeRow *row, const Mu__Request *request)
{
	if (!row->boot_id.len || row->flags & MU_NODE_OFF)
		return false;
	if (row->base_state == NODE_UNKNOWN || row->base_state == NODE_DOWN || row->base_state == NODE_FUTURE)
		return false;
	return request->ask_case != MU__REQUEST__ASK_POLL ||
	       mu_same_bytes(row->boot_id, request->poll->boot_id);
}

/* A registration replaces the reason of an earlier fault, but not that of an operator's drain. Heartbeats do not count
 * for a node with a refusal, which a registration clears. */
static bool needs_registration(const Mu__NodeRow *row, const char *fault)
{
	if (row->refusal || !(row->flags & NODE_FLAG_INVALID_REG))
		return true;
	return row->reason_kind == MU__REASON_KIND__INVALID && row->reason && strcmp(row->reason, fault) != 0;
}

/* Lists every run of the node's jobs, because a registration releases a lost run that it does not list. */
static void hold_all_runs(const struct ctl *c, const Mu__NodeRow *row, Mu__NodeRegistered *registration,
			  struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};

	for (size_t i = 0; i < row->n_job; i++) {
		const Mu__JobRow *job = sch_job_summary(c->st, row->job[i]);

		for (uint32_t attempt = 1; job && attempt <= job->attempt; attempt++) {
			Mu__HeldAttempt *held = mu_message_new(&mu__held_attempt__descriptor, arena);

			held->has_job = held->has_attempt = true;
			held->job = job->id;
			held->attempt = attempt;
			mu_buf_add(&list, (const void *)&held, sizeof(Mu__HeldAttempt *));
			registration->n_held++;
		}
	}
	registration->held = (Mu__HeldAttempt **)mu_arena_dup(arena, list.data, list.len);
}

static void register_with_fault(struct ctl *c, struct ctl_req *req, const Mu__NodeRow *row, char *fault)
{
	Mu__NodeRow inventory = *row;
	Mu__NodeRegistered registration = MU__NODE_REGISTERED__INIT;
	Mu__RegisterAsk ask = MU__REGISTER_ASK__INIT;
	Mu__Request request = MU__REQUEST__INIT;

	inventory.conf = NULL;
	registration.inventory = &inventory;
	registration.fault = fault;
	/* The fault also holds for a drained node, which an operator could otherwise resume. */
	registration.has_check_failed = registration.check_failed = true;
	/* It is void if the upgraded agent registers first. */
	registration.has_seen_pos = true;
	registration.seen_pos = sch_pos(c->st);
	registration.gpu_wait = row->gpu_wait;
	registration.has_gpu_wait_drains = registration.gpu_wait_drains = row->gpu_wait_drains;
	registration.condition = row->condition;
	registration.n_condition = row->n_condition;
	hold_all_runs(c, row, &registration, &req->arena);
	ask.node = &registration;
	request.ask_case = MU__REQUEST__ASK_REGISTER;
	request.register_ = &ask;
	ctl_req_dispatch(c, ctl_req_new_for_node(c, &request, row->name, req->who.credential, req->who.host));
}

void ctl_old_agent_note(struct ctl *c, struct ctl_req *req)
{
	const Mu__NodeRow *row = sch_founded(c->st) ? sch_node(c->st, req->who.node) : NULL;

	if (!row || !is_heartbeat(req->request))
		return;
	if (!may_have_jobs(row, req->request)) {
		struct ctl_req *report = ctl_enroll_version_report(c, row->name, req->request, &req->who);

		if (report)
			ctl_req_dispatch(c, report);
		return;
	}
	char *fault = ctl_peer_release_refusal(req->request, "the node", &req->arena);

	ctl_poll_note_heard(c, row->name);
	if (needs_registration(row, fault) &&
	    ctl_repeat_limit_allows(&registrations, row->name, REGISTER_EVERY_MSEC)) {
		diag_error("The agent of node %s at %s is refused. %s", row->name, req->who.host, fault);
		register_with_fault(c, req, row, fault);
	}
}
