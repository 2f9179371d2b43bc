/* log/ctld/rpc/node_identity.c: see node_identity.h. */
#include "log/ctld/rpc/node_identity.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "log/ctld/commit/own_event.h"
#include "log/ctld/runtime/clock.h"
#include "log/ctld/runtime/health.h"
#include "log/ctld/runtime/post.h"
#include "proto/base/alloc.h"
#include "proto/schema/bytes.h"
#include "proto/schema/pb.h"
#include "proto/value/power.h"
#include "sched/boot_status.h"

enum {
	CHALLENGE_MSEC = 3000,
	FORGET_MSEC = 30000,
	SWEEP_MSEC = 5000,
	REPORT_MSEC = 10000,
	ID_BYTES_MAX = 64
};

struct challenge {
	uint64_t registered_pos; /* it is over once the node has registered again */
	int64_t since_msec;
	uint8_t boot_id[ID_BYTES_MAX];
	size_t boot_id_len;
	char host[64];
};

static struct mu_map challenges; /* by node name */
static int64_t clone_seen_msec, other_cluster_seen_msec;

/* ---- challenges ---- */

static struct challenge *find_challenge(const Mu__NodeRow *row)
{
	struct challenge *challenge = mu_map_get_str(&challenges, row->name);

	return challenge && challenge->registered_pos == row->registered_pos ? challenge : NULL;
}

bool ctl_identity_is_challenged(const Mu__NodeRow *row)
{
	return find_challenge(row) != NULL;
}

static void open_challenge(struct ctl *c, const Mu__BootChallenge *message)
{
	const struct challenge *old = mu_map_get_str(&challenges, message->node);
	const Mu__NodeBoot *rival = message->rival;

	if (rival->boot_id.len > ID_BYTES_MAX || (old && old->registered_pos >= message->registered_pos))
		return;
	struct challenge *challenge = mu_calloc(1, sizeof *challenge);

	challenge->registered_pos = message->registered_pos;
	challenge->since_msec = ctl_mono_msec();
	challenge->boot_id_len = rival->boot_id.len;
	if (rival->boot_id.len)
		memcpy(challenge->boot_id, rival->boot_id.data, rival->boot_id.len);
	(void)snprintf(challenge->host, sizeof challenge->host, "%s", rival->host ? rival->host : "");
	free(mu_map_del_str(&challenges, message->node));
	mu_map_put_str(&challenges, message->node, challenge);
	mu_map_put_str(&c->dirty_nodes, message->node, c);
}

void ctl_identity_from_peer(struct ctl *c, struct mu_view bytes)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const Mu__BootChallenge *message =
	    (Mu__BootChallenge *)mu_pb_unpack(&mu__boot_challenge__descriptor, bytes.data, bytes.len, &arena);

	if (message && message->node && message->rival && sch_node(c->st, message->node))
		open_challenge(c, message);
}

/* Any controller may hold the poll of the registered agent. A message that is lost is repeated at the rival's next poll. */
static void announce_challenge(struct ctl *c, const Mu__NodeRow *row, Mu__NodeBoot *rival)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};
	Mu__BootChallenge message = MU__BOOT_CHALLENGE__INIT;

	message.node = row->name;
	message.has_registered_pos = true;
	message.registered_pos = row->registered_pos;
	message.rival = rival;
	open_challenge(c, &message);
	mu_pb_pack(&message.base, &bytes);
	ctl_peers_send(c, CTL_PEER_CHALLENGE, (struct mu_view){bytes.data, bytes.len});
}

/* Returns whether the new boot RIVAL has to wait. */
static bool challenge_new_boot(struct ctl *c, const Mu__NodeRow *row, Mu__NodeBoot *rival)
{
	const struct challenge *challenge = find_challenge(row);
	bool boot_expected = row->flags & MU_NODE_OFF;

	if (boot_expected || !sch_node_is_heard(c->st, row->name, ctl_now_usec(c)))
		return false;
	if (challenge && ctl_mono_msec() - challenge->since_msec >= CHALLENGE_MSEC)
		return false;
	announce_challenge(c, row, rival);
	return true;
}

void ctl_identity_set_rival(const struct ctl *c, Mu__NodeRegistered *registration, struct mu_arena *arena)
{
	const Mu__NodeRow *row = sch_node(c->st, registration->inventory->name);
	const struct challenge *challenge = row ? find_challenge(row) : NULL;
	Mu__NodeBoot rival = MU__NODE_BOOT__INIT;

	registration->rival = NULL;
	if (!challenge || !mu_same_bytes(row->boot_id, registration->inventory->boot_id))
		return;
	rival.has_boot_id = true;
	rival.boot_id.len = challenge->boot_id_len;
	rival.boot_id.data = mu_arena_dup(arena, challenge->boot_id, sizeof challenge->boot_id);
	rival.host = mu_arena_strdup(arena, challenge->host);
	registration->rival = mu_arena_dup(arena, &rival, sizeof rival);
}

/* ---- requests ---- */

enum ctl_identity ctl_identity_check_poll(struct ctl *c, struct ctl_req *req, const Mu__NodeRow *row)
{
	const Mu__PollAsk *ask = req->request->poll;
	Mu__NodeBoot sender = MU__NODE_BOOT__INIT;
	enum sch_boot_status status =
	    sch_boot_status(c->st, row->name, ask->boot_id, ask->agent_start_usec, ctl_now_usec(c));

	sender.has_boot_id = true;
	sender.boot_id = ask->boot_id;
	sender.host = req->author->host;
	if (status == SCH_BOOT_CURRENT)
		return CTL_IDENTITY_OWN;
	if (status == SCH_BOOT_REPLACED)
		return CTL_IDENTITY_REPLACED;
	if (status == SCH_BOOT_REFUSED) {
		const char *text = sch_boot_conflict_text(row, &sender, &req->arena);

		clone_seen_msec = ctl_mono_msec();
		ctl_health_raise(MU_HEALTH_NODE_CLONED, "node %s: %s", row->name, text);
		ctl_req_fail(c, req, MU_EEXIST, text);
		return CTL_IDENTITY_ANSWERED;
	}
	if (challenge_new_boot(c, row, &sender)) {
		ctl_req_fail(c, req, MU_ENOTREADY,
			     "The node was heard from another boot a moment ago; checking that it has ended");
		return CTL_IDENTITY_ANSWERED;
	}
	if (sch_node_awaits_freeze(c->st, row->name, sender.host, ctl_now_usec(c))) {
		ctl_req_fail(c, req, MU_ENOTREADY,
			     "The node has jobs on a host with another address; waiting for SlurmdTimeout");
		return CTL_IDENTITY_ANSWERED;
	}
	/* An agent starts jobs only while it takes itself for registered. Any other needs the orders to report
	 * the jobs that ended before the reboot. */
	bool would_start_jobs = ask->agent_start_usec && row->boot_id.len;

	return would_start_jobs ? CTL_IDENTITY_REPLACED : CTL_IDENTITY_OWN;
}

bool ctl_identity_ignores_report(struct ctl *c, const struct ctl_req *req)
{
	const Mu__ReportAsk *ask = req->request->report;
	const char *node = req->author->node;

	if (!ask->has_boot_id || !node || !sch_node(c->st, node))
		return false;
	enum sch_boot_status status =
	    sch_boot_status(c->st, node, ask->boot_id, ask->agent_start_usec, ctl_now_usec(c));

	return status == SCH_BOOT_REPLACED || status == SCH_BOOT_REFUSED;
}

void ctl_identity_note_resync(struct ctl *c, const struct ctl_req *req, const Mu__LogPosition *resync)
{
	static const char REASON[] =
	    "Other cluster: the node has followed a former cluster; see its agent's log file";
	const Mu__LogPosition *seen = req->request->seen;
	const Mu__NodeRow *row = req->author->node ? sch_node(c->st, req->author->node) : NULL;
	Mu__NodeRefused refusal = MU__NODE_REFUSED__INIT;
	Mu__Event event = MU__EVENT__INIT;

	if (!row || req->request->ask_case != MU__REQUEST__ASK_POLL || !seen || !seen->cluster_id.len ||
	    mu_same_bytes(seen->cluster_id, resync->cluster_id))
		return;
	/* A node that changes over does so at the first reply, and its registration clears the refusal. */
	if (row->refusal) {
		other_cluster_seen_msec = ctl_mono_msec();
		ctl_health_raise(MU_HEALTH_OTHER_CLUSTER,
				 "node %s refuses this cluster, because it has followed another", row->name);
	}
	refusal.node = row->name;
	refusal.reason = (char *)REASON;
	refusal.has_last_start_usec = true;
	refusal.last_start_usec =
	    row->agent_start_usec; /* The node itself says that it does not work for us. */
	if (c->disk_low || !sch_refusal_applies(c->st, &refusal, ctl_now_usec(c)))
		return;
	event.kind_case = MU__EVENT__KIND_NODE_REFUSED;
	event.node_refused = &refusal;
	ctl_propose_observed(c, &event);
}

static void forget_old_challenges(int64_t now_msec)
{
	char name[SCH_KEY_MAX];
	const uint8_t *key;
	size_t len = 0;

	for (struct challenge *challenge = mu_map_seek(&challenges, NULL, 0, 0, &key, &len); challenge;
	     challenge = mu_map_seek(&challenges, name, len, 1, &key, &len)) {
		memcpy(name, key, len); /* The name of a node fits a key. */
		if (now_msec - challenge->since_msec > FORGET_MSEC)
			free(mu_map_del(&challenges, name, len));
	}
}

void ctl_identity_housekeeping(void)
{
	static int64_t swept_msec;
	int64_t now_msec = ctl_mono_msec();

	if (now_msec - clone_seen_msec > REPORT_MSEC)
		ctl_health_clear(MU_HEALTH_NODE_CLONED);
	if (now_msec - other_cluster_seen_msec > REPORT_MSEC)
		ctl_health_clear(MU_HEALTH_OTHER_CLUSTER);
	if (now_msec - swept_msec < SWEEP_MSEC)
		return;
	swept_msec = now_msec;
	forget_old_challenges(now_msec);
}
