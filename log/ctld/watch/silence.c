/* log/ctld/watch/silence.c: see silence.h. */
#include "log/ctld/watch/silence.h"

#include "log/ctld/commit/own_event.h"
#include "log/ctld/commit/propose.h"
#include "log/ctld/runtime/clock.h"
#include "log/ctld/runtime/health.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/runtime/req.h"
#include "log/ctld/watch/peer_status.h"
#include "log/ctld/watch/progress.h"
#include "log/os/clock.h"
#include "proto/config/conf.h"
#include "proto/config/conf_fields.h"
#include "sched/service_status.h"

enum { COUNT_MSEC = 250, GAP_MSEC = 1000, OUTAGE_NODES_MIN = 2, MOVE_HEARTBEATS = 3, HOLD_HEARTBEATS = 2 };

/* Of the leader's present term. */
static struct watch {
	int64_t looked_usec;  /* log time */
	int64_t unheard_usec; /* not logged yet; negative after an advance */
	int64_t held_usec;    /* likewise */
	int64_t step_usec;    /* likewise */
	bool never_passed;
	int64_t late_from_usec;
	uint64_t wait_pos; /* of the last extension */
	bool blocks;	   /* the scheduler waits for it */
	struct sch_silence nodes;
	int64_t counted_msec;
	uint64_t usable_checked_pos;
	bool holding, confirmed;
	int64_t held_msec;
	unsigned peers;
	int64_t peer_lost_msec;
} watch;

static int64_t timeout_msec(const struct ctl *c)
{
	return sch_config(c->st)->slurmd_timeout_sec * INT64_C(1000);
}

int64_t ctl_heartbeat_msec(const struct ctl *c)
{
	return mu_conf_heartbeat_msec(sch_founded(c->st) ? sch_config(c->st) : c->conf);
}

void ctl_silence_start_term(struct ctl *c)
{
	watch = (struct watch){.looked_usec = ctl_stamp(c)};
	/* The election restarts the nodes' time-outs, but time limits may have passed before it. */
	if (sch_founded(c->st) && watch.looked_usec - sch_now_usec(c->st) > CLOCK_STEP_USEC)
		watch.unheard_usec = watch.looked_usec - sch_now_usec(c->st);
}

/* Takes what is owed, and an advance if that is less than LEAST_USEC, so that the next extension is not due at once. */
static int64_t take(int64_t *owed_usec, int64_t least_usec)
{
	if (*owed_usec <= 0)
		return 0;
	int64_t usec = *owed_usec > least_usec ? *owed_usec : least_usec;

	*owed_usec -= usec;
	return usec;
}

static void propose_extension(struct ctl *c)
{
	Mu__TimeoutsExtended extended = MU__TIMEOUTS_EXTENDED__INIT;
	Mu__Event event = MU__EVENT__INIT;

	extended.has_unheard_usec = extended.has_held_usec = true;
	extended.unheard_usec = take(&watch.unheard_usec, ctl_heartbeat_msec(c) * 1000);
	extended.held_usec = take(&watch.held_usec, ctl_heartbeat_msec(c) * 1000);
	extended.has_step_usec = watch.step_usec > 0;
	extended.step_usec = watch.step_usec;
	extended.has_never_passed = extended.never_passed = watch.step_usec && watch.never_passed;
	extended.has_late_from_usec = watch.step_usec && watch.late_from_usec;
	extended.late_from_usec = watch.late_from_usec;
	event.kind_case = MU__EVENT__KIND_TIMEOUTS_EXTENDED;
	event.timeouts_extended = &extended;
	ctl_propose_observed(c, &event);
	ctl_propose_flush(c, true);
	watch.wait_pos = sch_pos(c->st) + c->in_flight;
	watch.step_usec = 0;
}

bool ctl_silence_settle(struct ctl *c)
{
	if (!c->leader_ready)
		return false;
	int64_t passed_usec = ctl_stamp(c) - watch.looked_usec;
	int64_t beat_msec = ctl_heartbeat_msec(c);
	bool agents_move =
	    watch.peer_lost_msec && ctl_mono_msec() - watch.peer_lost_msec < MOVE_HEARTBEATS * beat_msec;

	watch.looked_usec += passed_usec;
	if (passed_usec / 1000 >= GAP_MSEC || ctl_commit_wait_msec() >= GAP_MSEC || agents_move)
		watch.unheard_usec += passed_usec;
	else if (watch.holding)
		watch.held_usec += passed_usec;
	bool loss_due = sch_node_loss_is_due(c->st);
	bool urgent = watch.step_usec || watch.unheard_usec > CLOCK_STEP_USEC ||
		      (loss_due && (watch.unheard_usec > 0 || watch.held_usec > 0));
	/* An extension rewrites the row of every silent node, so a hold makes few. */
	bool hold_due = watch.held_usec >= HOLD_HEARTBEATS * beat_msec * 1000;

	if (sch_pos(c->st) >= watch.wait_pos &&
	    (urgent || hold_due || watch.unheard_usec >= beat_msec * 1000)) {
		if (!log_replica_accepts_proposals(c->replica))
			return false;
		propose_extension(c);
		watch.blocks = urgent;
	}
	return sch_pos(c->st) >= watch.wait_pos || !(watch.blocks || urgent || loss_due);
}

bool ctl_silence_is_current(struct ctl *c)
{
	int64_t unlogged_usec = watch.unheard_usec + ctl_stamp(c) - watch.looked_usec;

	return c->leader_ready && unlogged_usec < ctl_heartbeat_msec(c) * 1000;
}

void ctl_silence_note_step(struct ctl *c, int64_t step_usec, bool never_passed, int64_t late_from_usec)
{
	watch.step_usec += step_usec;
	watch.never_passed = never_passed;
	watch.late_from_usec = late_from_usec;
	watch.wait_pos = 0;
	(void)ctl_silence_settle(c);
}

/* Once per time-out, so that a controller that keeps failing does not keep dead nodes in service. */
static void note_lost_peers(struct ctl *c)
{
	unsigned peers = 0;

	for (unsigned i = 0; i < c->peers; i++)
		peers += ctl_peer_is_available(c, c->peer[i].id);
	if (peers < watch.peers && timeout_msec(c) &&
	    (!watch.peer_lost_msec || ctl_mono_msec() - watch.peer_lost_msec > timeout_msec(c)))
		watch.peer_lost_msec = ctl_mono_msec();
	watch.peers = peers;
}

static void update_hold(struct ctl *c)
{
	const struct sch_silence *nodes = &watch.nodes;
	int64_t left_msec = mu_conf_MusterOutageHold(sch_config(c->st)) * 1000 - watch.held_msec;

	if (!timeout_msec(c) || nodes->working_silent < OUTAGE_NODES_MIN ||
	    nodes->working_silent <= nodes->working / 2) {
		watch.holding = watch.confirmed = false;
		watch.held_msec = 0;
	} else {
		watch.holding = !watch.confirmed && left_msec > 0;
		watch.held_msec += COUNT_MSEC;
	}
	if (watch.holding)
		ctl_health_raise(MU_HEALTH_NODES_SILENT,
				 "%u of %u nodes are not responding, so the network may be at fault; their "
				 "jobs are kept for %lld s more",
				 nodes->working_silent, nodes->working, (long long)(left_msec / 1000));
	else
		ctl_health_clear(MU_HEALTH_NODES_SILENT);
}

static void raise_no_nodes(const uint32_t count[SCH_UNUSABLE_CAUSES])
{
	static const char *const cause[SCH_UNUSABLE_CAUSES] = {
	    [SCH_UNUSABLE_UNREGISTERED] = "not registered",
	    [SCH_UNUSABLE_SILENT] = "not responding",
	    [SCH_UNUSABLE_INVALID] = "invalid",
	    [SCH_UNUSABLE_DOWN] = "down",
	    [SCH_UNUSABLE_DRAINED] = "drained",
	    [SCH_UNUSABLE_NO_PARTITION] = "in no partition that is up",
	    [SCH_UNUSABLE_NOT_READY] = "not ready",
	};
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	uint32_t total = 0;

	for (size_t i = 0; i < SCH_UNUSABLE_CAUSES; i++) {
		total += count[i];
		if (count[i])
			mu_buf_printf(&text, "%s%s: %u", text.len ? ", " : "", cause[i], count[i]);
	}
	bool is_new_cluster = total == count[SCH_UNUSABLE_UNREGISTERED];

	(is_new_cluster ? ctl_health_raise_expected
			: ctl_health_raise)(MU_HEALTH_NO_NODES, "no node can run jobs; %s",
					    total ? (char *)text.data : "the cluster has none");
}

static void check_usable_nodes(const struct ctl *c)
{
	const struct sch_silence *nodes = &watch.nodes;
	uint32_t count[SCH_UNUSABLE_CAUSES];

	watch.usable_checked_pos = sch_pos(c->st);
	if (watch.holding || !sch_founded(c->st)) /* NODES_SILENT says more. */
		ctl_health_clear(MU_HEALTH_NO_NODES);
	else if (!sch_has_usable_node(c->st, count))
		raise_no_nodes(count);
	else if (!nodes->usable &&
		 nodes->unreachable >= OUTAGE_NODES_MIN) /* A single failure is no outage. */
		ctl_health_raise(MU_HEALTH_NO_NODES,
				 "no node that is powered up can run jobs; not responding: %u",
				 nodes->unreachable);
	else
		ctl_health_clear(MU_HEALTH_NO_NODES);
}

void ctl_silence_housekeeping(struct ctl *c)
{
	if (!c->leader_ready) {
		ctl_health_clear(MU_HEALTH_NODES_SILENT);
		ctl_health_clear(MU_HEALTH_NO_NODES);
		return;
	}
	int64_t late_msec = ctl_mono_msec() - watch.counted_msec - COUNT_MSEC;

	if (late_msec >= 0) {
		watch.counted_msec += COUNT_MSEC + (late_msec < COUNT_MSEC ? 0 : late_msec);
		sch_node_silence(c->st, &watch.nodes);
		note_lost_peers(c);
		update_hold(c);
		check_usable_nodes(c);
	} else if (ctl_health_is_raised(MU_HEALTH_NO_NODES) && sch_pos(c->st) != watch.usable_checked_pos) {
		check_usable_nodes(c); /* Whoever has seen a node return must not see the fault. */
	}
	(void)ctl_silence_settle(c);
}

bool ctl_silence_needs_summary(const struct ctl *c)
{
	/* Summaries also witness the silence of a single node for the next leader. */
	bool counts_silence = watch.nodes.watched && !watch.holding;

	return c->leader_ready && timeout_msec(c) &&
	       (watch.nodes.silent < watch.nodes.watched || counts_silence);
}

void ctl_silence_confirm(struct ctl *c, struct ctl_req *req)
{
	if (!watch.holding) {
		ctl_req_fail(
		    c, req, MU_EINVAL,
		    "There is no outage to confirm: no silent nodes are being held; see muster doctor");
		return;
	}
	watch.confirmed = true;
	watch.holding = false;
	watch.held_usec = 0;
	ctl_req_fail(c, req, 0,
		     mu_arena_printf(&req->arena,
				     "The %u silent nodes are set DOWN within %lld s, unless they respond.",
				     watch.nodes.silent, (long long)(timeout_msec(c) / 1000)));
}
