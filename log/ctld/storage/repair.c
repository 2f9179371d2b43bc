/* log/ctld/storage/repair.c: see repair.h. */
#include "log/ctld/storage/repair.h"

#include <string.h>

#include "log/ctld/runtime/clock.h"
#include "log/ctld/runtime/health.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/storage/scrub.h"
#include "log/ctld/view/damage.h"
#include "log/ctld/view/snapshot.h"
#include "log/os/diag.h"
#include "log/shared/state_dir.h"

enum {
	ROUND_MSEC = 200,
	CALL_MSEC = 1000,
	ANNOUNCE_MSEC =
	    1000, /* damage is announced for so long first, so that two controllers do not both rebuild */
	STUCK_MSEC = 8000,
	HAND_OVER_MSEC = 5000,
	MESSAGE_BYTES = 2 + 8 + MU_HASH_BYTES
};

static struct {
	int64_t round_msec, damaged_msec, helped_msec, hand_over_msec;
	uint64_t target_pos;	   /* confirmed by a leader since the repair began; 0: none yet */
	struct log_pointer sample; /* of the leader's history, to be compared; position 0: none */
	bool complete;
} self;

/* The members other than this one and EXCEPT. */
struct others {
	unsigned voters, whole, whole_voters, repairing_voters;
	uint64_t successor, furthest, furthest_pos;
};

static struct others count_others(struct ctl *c, uint64_t except)
{
	struct log_member m[LOG_MEMBERS_MAX];
	size_t n = log_replica_members(c->replica, m, LOG_MEMBERS_MAX);
	struct others o = {0};

	for (size_t i = 0; i < n; i++) {
		if (m[i].id == c->replica_id || m[i].id == except)
			continue;
		const struct ctl_peer *peer = ctl_peer_of(c, m[i].id);
		bool whole = ctl_peer_is_whole(c, peer);

		o.voters += m[i].voter;
		o.whole += whole;
		o.whole_voters += whole && m[i].voter;
		o.repairing_voters +=
		    peer->repairing && m[i].voter && log_replica_peer_up(c->replica, peer->id);
		if (whole && m[i].voter && !peer->tie_breaker && !peer->disk_low &&
		    ctl_peer_clock_good(c, peer))
			o.successor = peer->id;
		if (log_replica_peer_up(c->replica, peer->id) && peer->pos > o.furthest_pos) {
			o.furthest = peer->id;
			o.furthest_pos = peer->pos;
		}
	}
	return o;
}

static bool is_repairing(const struct ctl *c)
{
	return atomic_load(&c->rebuilding) || self.damaged_msec;
}

static void announce(struct ctl *c)
{
	uint8_t bytes[MESSAGE_BYTES] = {is_repairing(c),
					sch_pos(c->st) ? (uint8_t)view_history_percent(c->view) : 0};

	mu_put_be64(bytes + 2, c->leader_ready ? sch_pos(c->st) : 0);
	memcpy(bytes + 10, c->chain.b, MU_HASH_BYTES);
	ctl_peers_send(c, CTL_PEER_STORAGE, (struct mu_view){bytes, sizeof bytes});
}

void ctl_repair_from_peer(struct ctl *c, uint64_t from, struct mu_view bytes)
{
	if (bytes.len < MESSAGE_BYTES)
		return;
	struct ctl_peer *peer = ctl_peer_of(c, from);

	peer->storage_msec = ctl_mono_msec();
	peer->repairing = bytes.data[0];
	peer->history_percent = bytes.data[1];
	if (from == c->leader && !self.sample.pos) {
		self.sample.pos = mu_get_be64(bytes.data + 2);
		memcpy(self.sample.chain.b, bytes.data + 10, MU_HASH_BYTES);
	}
}

static void on_position(void *arg, int code, struct mu_view bytes)
{
	if (!code && bytes.len == 8 && !self.target_pos)
		self.target_pos = mu_get_be64(bytes.data);
}

static bool has_caught_up(struct ctl *c)
{
	if (c->leader_ready)
		return true;
	/* Only once entries arrive has the leader stopped counting on the ones that were lost. */
	if (!self.target_pos && c->leader && log_replica_pos(c->replica))
		(void)log_replica_call(c->replica, c->leader, CTL_PEER_READPOS, (struct mu_view){0},
				       CALL_MSEC, on_position, c);
	return self.target_pos && log_replica_pos(c->replica) >= self.target_pos &&
	       log_replica_pos(c->replica) >= sch_pos(c->st) && view_pos(c->view) >= self.target_pos &&
	       log_replica_rejoin(c->replica);
}

static void rebuild(struct ctl *c, const struct others *others)
{
	struct log_pointer *snapshot = &c->repair.snapshot;
	const char *part = c->repair.lost_log ? "Raft log" : "query database";
	int64_t now = ctl_mono_msec();

	if (snapshot->pos && sch_pos(c->st) >= snapshot->pos) {
		snapshot->pos = 0;
		log_replica_resume(c->replica);
	} else if (snapshot->pos && others->furthest_pos >= snapshot->pos) {
		ctl_snapshot_install(c, snapshot, others->furthest);
	}
	if (!snapshot->pos && has_caught_up(c)) {
		state_note_remove(c->state_dir, STATE_LOG_LOST);
		atomic_store(&c->rebuilding, false);
		ctl_health_clear(MU_HEALTH_REBUILDING);
		ctl_health_clear(MU_HEALTH_CANNOT_REBUILD);
		diag_info("Controller %s has rebuilt its %s and caught up.", c->opt.name, part);
		return;
	}
	ctl_health_raise(MU_HEALTH_REBUILDING, "its %s was damaged or missing, and is being rebuilt", part);
	if (!self.helped_msec || c->install || (c->leader && log_replica_peer_up(c->replica, c->leader)))
		self.helped_msec = now;
	if (now - self.helped_msec < STUCK_MSEC)
		ctl_health_clear(MU_HEALTH_CANNOT_REBUILD);
	else
		ctl_health_raise(
		    MU_HEALTH_CANNOT_REBUILD,
		    "it is at position %llu with no leader, and no other controller can supply its %s",
		    (unsigned long long)sch_pos(c->st), part);
}

/* A controller with damaged files still has the state in memory, and checksums guard its reads. It gives that up
 * only when the repair can succeed. */
static void handle_damage(struct ctl *c, const struct others *others)
{
	struct log_scan log = ctl_scrub_log();
	struct mu_err view = {0};

	if (!view_is_damaged(c->view, &view) && !log.damage.code) {
		self.damaged_msec = 0;
		ctl_health_clear(MU_HEALTH_STORAGE_DAMAGED);
		return;
	}
	const char *why = view.code ? view.text : log.damage.text;
	ctl_health_raise(MU_HEALTH_STORAGE_DAMAGED, "its %s is damaged: %s",
			 view.code ? "query database" : "Raft log", why);
	if (!self.damaged_msec)
		self.damaged_msec = ctl_mono_msec();
	bool can_repair =
	    log.damage.code
		? others->whole_voters > (others->voters + ctl_member_by_id(c, c->replica_id).voter) / 2
		: log.last_pos && (others->whole || log.from_start);
	if (can_repair && ctl_mono_msec() - self.damaged_msec >= ANNOUNCE_MSEC)
		ctl_damage_restart(
		    c, (view.code ? CTL_DAMAGED_VIEW : 0) | (log.damage.code ? CTL_DAMAGED_LOG : 0), why);
}

static void watch_history(struct ctl *c, const struct others *others)
{
	unsigned percent = view_history_percent(c->view);

	if (percent == 100) {
		ctl_health_clear(MU_HEALTH_HISTORY_INCOMPLETE);
		if (!self.complete && c->leader) {
			state_note_remove(c->state_dir, STATE_VIEW_LOST);
			self.complete = true;
		}
		return;
	}
	ctl_health_raise(MU_HEALTH_HISTORY_INCOMPLETE, "it has copied %u%% of the history%s", percent,
			 others->whole ? "" : ", and no controller with all of it is up");
	/* A leader needs the history to resolve dependencies on finished jobs. */
	if (c->leader_ready && others->successor && ctl_mono_msec() - self.hand_over_msec >= HAND_OVER_MSEC &&
	    log_replica_hand_over(c->replica, others->successor) == 0)
		self.hand_over_msec = ctl_mono_msec();
}

void ctl_repair_housekeeping(struct ctl *c)
{
	if (ctl_mono_msec() - self.round_msec < ROUND_MSEC)
		return;
	self.round_msec = ctl_mono_msec();
	struct others others = count_others(c, 0);

	atomic_store(&c->has_whole_peer, others.whole > 0);
	if (self.sample.pos && view_pos(c->view) >= self.sample.pos) {
		ctl_damage_check_chain(c, self.sample.pos, &self.sample.chain);
		self.sample.pos = 0;
	}
	if (atomic_load(&c->rebuilding))
		rebuild(c, &others);
	if (!atomic_load(&c->rebuilding)) {
		handle_damage(c, &others);
		watch_history(c, &others);
	}
	announce(c);
}

void ctl_repair_describe(struct ctl *c, const struct ctl_peer *peer, Mu__ControllerState *state)
{
	if (peer && !peer->storage_msec)
		return;
	state->history_percent = peer ? peer->history_percent : view_history_percent(c->view);
	state->has_history_percent = state->history_percent < 100;
	state->has_repairing = state->repairing = peer ? peer->repairing : is_repairing(c);
}

int ctl_repair_check_removal(struct ctl *c, const struct log_member *member, struct mu_err *err)
{
	struct others rest = count_others(c, member->id);
	bool stays = member->id != c->replica_id;

	if (!member->id || (!stays && !rest.voters)) /* log_replica_remove explains these */
		return 0;
	if (!rest.whole && (!stays || is_repairing(c) || view_history_percent(c->view) < 100))
		return mu_fail(err, MU_EINVAL,
			       "%s may hold the last complete copy of the history. Keep it running until "
			       "`muster controller list` "
			       "shows another controller with no copy or repair in progress. If it is lost "
			       "for good, see "
			       "`muster controller recover`.",
			       member->name);
	if (member->voter && rest.repairing_voters)
		return mu_fail(err, MU_EINVAL,
			       "%s cannot be removed while another controller repairs its storage; see "
			       "`muster controller list`.",
			       member->name);
	return 0;
}
