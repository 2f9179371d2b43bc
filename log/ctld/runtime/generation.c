/* log/ctld/runtime/generation.c: see generation.h. */
#include "log/ctld/runtime/generation.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "log/ctld/runtime/health.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/runtime/req.h"
#include "log/os/diag.h"
#include "log/raft/generation.h"
#include "log/raft/identity.h"
#include "log/shared/state_dir.h"

enum { CLUSTER_ID_MAX = 64, REPORT_MSEC = 15000, WITNESS_MSEC = 5000 };

static struct {
	_Atomic uint64_t generation; /* once it is set, the next three do not change */
	uint8_t cluster_id[CLUSTER_ID_MAX];
	size_t cluster_id_len;
	uint64_t process;
	uint64_t
	    alone_from_pos; /* no other process can have reported this position or a later one; 0: unknown */
	int64_t reverted_usec;
	uint64_t reverted_pos;
	int64_t witness_until_msec;
	bool was_elected;
	_Atomic bool has_had_leader;
	int64_t superseded_msec, old_agent_msec;
} own;

static void refresh(struct ctl *c)
{
	const ProtobufCBinaryData *id = &sch_cluster(c->st)->cluster_id;

	if (!sch_founded(c->st) || id->len > CLUSTER_ID_MAX)
		return;
	if (!own.process) {
		memcpy(own.cluster_id, id->data, id->len);
		own.cluster_id_len = id->len;
		own.process = log_identity_draw();
	}
	atomic_store(&own.generation, log_generation(c->replica));
}

Mu__LogPosition *ctl_generation_origin(struct mu_arena *arena)
{
	Mu__LogPosition origin = MU__LOG_POSITION__INIT;

	origin.generation = atomic_load(&own.generation);
	if (!origin.generation)
		return NULL;
	origin.has_cluster_id = origin.has_generation = origin.has_process = true;
	origin.cluster_id = (ProtobufCBinaryData){own.cluster_id_len, own.cluster_id};
	origin.process = own.process;
	return mu_arena_dup(arena, &origin, sizeof origin);
}

static bool is_alone(const struct ctl *c)
{
	struct log_member members[LOG_MEMBERS_MAX];

	return log_replica_members(c->replica, members, LOG_MEMBERS_MAX) == 1;
}

void ctl_generation_elected(struct ctl *c, uint64_t pos)
{
	if (!own.was_elected && is_alone(c)) {
		own.alone_from_pos = pos;
		own.witness_until_msec = ctl_mono_msec() + WITNESS_MSEC;
	}
	own.was_elected = true;
}

bool ctl_generation_awaits_witness(const struct ctl *c)
{
	struct sch_silence nodes;

	if (ctl_mono_msec() >= own.witness_until_msec)
		return false;
	sch_node_silence(c->st, &nodes);
	return nodes.silent < nodes.watched;
}

bool ctl_generation_has_had_leader(void)
{
	return own.has_had_leader;
}

void ctl_generation_housekeeping(struct ctl *c)
{
	if (c->leader)
		own.has_had_leader = true;
	refresh(c);
	if (own.alone_from_pos && !is_alone(c))
		own.alone_from_pos = 0;
	if (ctl_mono_msec() - own.superseded_msec > REPORT_MSEC)
		ctl_health_clear(MU_HEALTH_SUPERSEDED);
	if (ctl_mono_msec() - own.old_agent_msec > REPORT_MSEC)
		ctl_health_clear(MU_HEALTH_AGENT_AHEAD);
}

static bool leads(const struct ctl *c)
{
	return c->role == LOG_LEADER && c->leader_ready;
}

static bool is_other_cluster(const Mu__LogPosition *seen)
{
	return seen->cluster_id.len &&
	       (seen->cluster_id.len != own.cluster_id_len ||
		memcmp(seen->cluster_id.data, own.cluster_id, own.cluster_id_len) != 0);
}

int64_t ctl_generation_take_reverted_usec(uint64_t *ret_pos)
{
	int64_t usec = own.reverted_usec;

	if (usec)
		*ret_pos = own.reverted_pos;
	own.reverted_usec = 0;
	return usec;
}

static int64_t time_of_entry(const struct ctl *c, uint64_t pos)
{
	struct mu_hash chain, digest;
	bool has_digest;
	int64_t usec;

	return view_mark(c->view, pos, &chain, &digest, &has_digest, &usec, NULL) ? sch_now_usec(c->st)
										  : usec;
}

/* This comes before the new generation, in which a restarted controller would not notice the loss again. */
static void note_ids_lost(const struct ctl *c)
{
	struct mu_err err = {0};
	char text[32];

	own.reverted_pos = own.alone_from_pos;
	own.reverted_usec = time_of_entry(c, own.alone_from_pos - 1);
	(void)snprintf(text, sizeof text, "%" PRId64 "\n", own.reverted_usec);
	if (state_note_write(c->state_dir, STATE_IDS_LOST, text, &err))
		diag_error("If this controller stops before it has skipped job IDs, raise FirstJobId: %s.",
			   err.text);
}

/* A single controller notices an old copy of its directory even after the log has regained its length. */
static void advance_if_reverted(struct ctl *c, const char *node, const Mu__LogPosition *seen)
{
	if (!own.alone_from_pos || seen->generation != own.generation || !seen->process ||
	    seen->process == own.process || seen->pos < own.alone_from_pos || !is_alone(c))
		return;
	note_ids_lost(c);
	log_generation_advance(c->replica);
	refresh(c);
	diag_error("Node %s has seen log position %" PRIu64 ", but the log in %s ended at %" PRIu64
		   ": it is an older copy, and later changes are lost. Continuing as generation %" PRIu64 ".",
		   node, seen->pos, c->state_dir, own.alone_from_pos - 1, log_generation(c->replica));
	own.alone_from_pos = 0;
}

static enum ctl_generation_verdict check_old_agent(const struct ctl *c, const struct ctl_req *req)
{
	if (req->request->ask_case != MU__REQUEST__ASK_POLL ||
	    req->request->poll->base_pos <= sch_pos(c->st) || !leads(c))
		return CTL_GENERATION_SAME;
	if (!req->leader_confirmed)
		return CTL_GENERATION_CONFIRM;
	own.old_agent_msec = ctl_mono_msec();
	ctl_health_raise(MU_HEALTH_AGENT_AHEAD,
			 "node %s starts no jobs, because its agent is too old to follow a restored log",
			 req->author->node);
	return CTL_GENERATION_SAME;
}

static enum ctl_generation_verdict refuse(const char *text, Mu__Reply *ret)
{
	mu__reply__init(ret);
	ret->has_code = true;
	ret->code = MU_ENOTREADY;
	ret->text = (char *)text;
	return CTL_GENERATION_REFUSE;
}

enum ctl_generation_verdict ctl_generation_check(struct ctl *c, struct ctl_req *req, Mu__Reply *ret_refusal)
{
	const Mu__LogPosition *seen = req->request->seen;
	const char *node = req->author->node;

	refresh(c);
	if (!node && seen && seen->generation != own.generation) {
		refuse("The cluster was restored meanwhile, and the ID may now belong to another job",
		       ret_refusal);
		ret_refusal->code = MU_ESTALE;
		return CTL_GENERATION_REFUSE;
	}
	if (!node || !own.generation)
		return CTL_GENERATION_SAME;
	own.witness_until_msec = 0;
	if (!seen)
		return check_old_agent(c, req);
	bool foreign = is_other_cluster(seen);

	if (!foreign && log_generation_supersedes(seen->generation, own.generation)) {
		own.superseded_msec = ctl_mono_msec();
		ctl_health_raise(MU_HEALTH_SUPERSEDED,
				 "its data predates a restore or recovery that node %s has followed", node);
		return refuse("This controller's data predates a restore or recovery; run muster doctor",
			      ret_refusal);
	}
	if (!foreign)
		advance_if_reverted(c, node, seen);
	bool differs = foreign || (seen->generation && seen->generation != own.generation);

	if (!differs && (seen->pos <= sch_pos(c->st) || !leads(c)))
		return CTL_GENERATION_SAME;
	if (leads(c) && !req->leader_confirmed) /* A deposed leader's log ends too early. */
		return CTL_GENERATION_CONFIRM;
	if (c->role != LOG_LEADER && c->leader)
		return CTL_GENERATION_ASK_LEADER;
	refuse("The node has followed a log that this controller does not have", ret_refusal);
	if (leads(c)) {
		ret_refusal->resync = ctl_generation_origin(&req->arena);
		ret_refusal->resync->has_pos = true;
		ret_refusal->resync->pos = sch_pos(c->st);
		ret_refusal->resync->has_founded_on_request = true;
		ret_refusal->resync->founded_on_request = sch_cluster(c->st)->founded_on_request;
	}
	return CTL_GENERATION_REFUSE;
}
