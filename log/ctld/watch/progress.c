/* log/ctld/watch/progress.c: see progress.h. */
#include "log/ctld/watch/progress.h"

#include "log/ctld/runtime/clock.h"
#include "log/ctld/runtime/health.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/runtime/quorum.h"
#include "log/ctld/runtime/req.h"
#include "log/ctld/watch/links.h"
#include "log/ctld/watch/peer_status.h"
#include "log/ctld/watch/scheduling.h"
#include "log/os/daemon.h"
#include "log/os/diag.h"

enum {
	TURN_MAX_MSEC = 500, /* of a longer turn of the loop, the rest is a pause of this process */
	NO_LEADER_MSEC = 2000,
	STALL_MSEC = 4000,
	LONE_STALL_MSEC = 1500,	     /* by then, peers whose disks are slow too have reported that */
	DATABASE_STALL_MSEC = 15000, /* the projector also writes checkpoints */
	HAND_OVER_PAUSE_MSEC = 1500
};

/* How long a position has stood still although it had to advance. */
struct standstill {
	uint64_t pos;
	int64_t msec;
};

static struct standstill commits;
static atomic_bool has_peers, peer_serves;

static int64_t track(struct standstill *s, uint64_t pos, bool must_advance, int64_t turn_msec)
{
	s->msec = must_advance && pos == s->pos ? s->msec + turn_msec : 0;
	s->pos = pos;
	return s->msec;
}

static void set(enum ctl_health condition, bool holds, const char *text)
{
	if (holds)
		ctl_health_raise(condition, "%s", text);
	else
		ctl_health_clear(condition);
}

/* A follower must reach each position that the leader reports within STALL_MSEC. */
static void judge_lag(struct ctl *c, bool follows, int64_t turn_msec)
{
	static struct standstill target;
	uint64_t pos = sch_pos(c->st), leader_pos = follows ? ctl_peer_of(c, c->leader)->pos : 0;

	if (pos >= target.pos || pos >= leader_pos) {
		if (target.msec < STALL_MSEC)
			ctl_health_clear(MU_HEALTH_BEHIND);
		target = (struct standstill){leader_pos, 0};
		return;
	}
	target.msec += turn_msec;
	if (target.msec >= STALL_MSEC)
		ctl_health_raise(MU_HEALTH_BEHIND, "it is %llu log entries behind the leader",
				 (unsigned long long)(leader_pos - pos));
}

static bool peer_writes(const struct ctl *c, uint64_t id)
{
	const Mu__PeerStatus *status = ctl_peer_status(c, id);

	return ctl_peer_is_available(c, id) && !(status && status->slow_disk);
}

/* A controller with a stalled disk cannot vote. */
static bool others_can_elect(const struct ctl *c, const struct log_member *members, size_t count)
{
	unsigned voters = 0, able = 0;

	for (size_t i = 0; i < count; i++) {
		voters += members[i].voter;
		able += members[i].voter && peer_writes(c, members[i].id);
	}
	return able > voters / 2;
}

/* A disk is given up sooner if the cluster can do without it. Once given up, it has to finish a write. */
static bool disk_is_stalled(const struct ctl *c, const struct log_member *members, size_t count)
{
	unsigned wait_msec = log_replica_write_wait_msec(c->replica);

	if (wait_msec < LONE_STALL_MSEC)
		return false;
	return wait_msec >= STALL_MSEC || ctl_health_is_raised(MU_HEALTH_DISK_STALLED) ||
	       others_can_elect(c, members, count);
}

static void judge(struct ctl *c, const struct log_member *members, size_t count, int64_t turn_msec)
{
	static struct standstill leaderless, database;
	bool leads = c->role == LOG_LEADER, member = sch_founded(c->st) && !atomic_load(&c->removed);
	bool follows = !leads && c->leader && log_replica_peer_up(c->replica, c->leader);
	bool seeks_leader = !follows && !c->leader_ready && !atomic_load(&c->rebuilding);
	bool no_leader = track(&leaderless, 0, seeks_leader, turn_msec) >= NO_LEADER_MSEC;
	uint64_t stored_pos = view_pos(c->view);
	Mu__Quorum quorum;

	set(MU_HEALTH_NOT_A_MEMBER,
	    !member && (no_leader || atomic_load(&c->removed)) && !daemon_is_starting(),
	    "not a member of a cluster");
	set(MU_HEALTH_NO_QUORUM, member && !daemon_is_starting() && ctl_quorum_lost(c, &quorum), "no quorum");
	set(MU_HEALTH_NO_LEADER, member && no_leader && !daemon_is_starting(), "no leader");
	set(MU_HEALTH_STATES_DIFFER, c->suspect, "the controllers' states differ");
	set(MU_HEALTH_DISK_LOW, c->disk_low, "low on disk space");
	set(MU_HEALTH_DISK_STALLED, disk_is_stalled(c, members, count),
	    "its disk is stalled: a write to the Raft log does not finish");
	set(MU_HEALTH_DATABASE_STALLED,
	    track(&database, stored_pos, stored_pos < sch_pos(c->st), turn_msec) >= DATABASE_STALL_MSEC,
	    "a write to its query database does not finish");
	set(MU_HEALTH_NOT_COMMITTING,
	    track(&commits, sch_pos(c->st), leads && c->in_flight, turn_msec) >= STALL_MSEC + TURN_MAX_MSEC,
	    "it leads, but no majority of the controllers writes its entries to disk");
	judge_lag(c, follows, turn_msec);
	ctl_scheduling_judge(c, turn_msec);
}

int64_t ctl_commit_wait_msec(void)
{
	return commits.msec;
}

bool ctl_peer_can_lead(struct ctl *c, uint64_t id)
{
	if (!peer_writes(c, id) || ctl_links_lossy_count(c, id) > ctl_links_lossy_count(c, c->replica_id))
		return false;
	const struct ctl_peer *peer = ctl_peer_of(c, id);

	return peer->level && !peer->repairing && !peer->disk_low && ctl_peer_clock_good(c, peer);
}

/* The successor is always better off, so the leadership does not go back and forth. */
static bool is_better_leader(struct ctl *c, uint64_t id)
{
	if (!ctl_health_available())
		return peer_writes(c, id);
	if (c->disk_low)
		return peer_writes(c, id) && !ctl_peer_of(c, id)->disk_low;
	if (c->clock_bad)
		return ctl_peer_can_lead(c, id);
	return ctl_peer_can_lead(c, id) &&
	       ctl_links_lossy_count(c, id) < ctl_links_lossy_count(c, c->replica_id);
}

static void hand_over_if_unfit(struct ctl *c, const struct log_member *members, size_t count)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	static size_t tried;
	/* After a failed transfer the leader must commit an entry to be ready again, which it cannot on a stalled disk. */
	bool stalled = c->role == LOG_LEADER && ctl_health_is_raised(MU_HEALTH_DISK_STALLED);

	if (!(c->leader_ready || stalled) || ctl_mono_msec() - c->hand_over_msec < HAND_OVER_PAUSE_MSEC)
		return;
	const char *why = ctl_health_why_unavailable(&arena);

	if (!why && c->disk_low)
		why = "its disk is full";
	if (!why && c->clock_bad)
		why = "its clock is out of sync";
	if (!why && ctl_links_lossy_count(c, c->replica_id))
		why = "its network loses large packets";
	if (!why || (stalled && !others_can_elect(c, members, count)))
		return;
	for (size_t turn = 0; turn < count; turn++) {
		size_t i = ++tried % count;

		if (!is_better_leader(c, members[i].id) || log_replica_hand_over(c->replica, members[i].id))
			continue;
		diag_info("Controller %s is transferring leadership to %s: %s.", c->opt.name, members[i].name,
			  why);
		c->hand_over_msec = ctl_mono_msec();
		return;
	}
}

void ctl_progress_housekeeping(struct ctl *c)
{
	static int64_t last_msec;
	struct log_member members[LOG_MEMBERS_MAX];
	size_t count = log_replica_members(c->replica, members, LOG_MEMBERS_MAX);
	int64_t turn_msec = ctl_mono_msec() - last_msec;
	bool served = false;

	last_msec += turn_msec;
	ctl_health_core_runs();
	judge(c, members, count, turn_msec < TURN_MAX_MSEC ? turn_msec : TURN_MAX_MSEC);
	for (size_t i = 0; i < count; i++)
		served |= ctl_peer_is_available(c, members[i].id);
	atomic_store(&has_peers, count > 1);
	atomic_store(&peer_serves, served);
	hand_over_if_unfit(c, members, count);
}

bool ctl_sends_agents_away(void)
{
	return atomic_load(&has_peers) && !ctl_health_available();
}

bool ctl_defers_to_peer(void)
{
	return atomic_load(&peer_serves) && !ctl_health_available();
}

static bool is_for_another(const Mu__Request *request)
{
	switch (request->ask_case) {
	case MU__REQUEST__ASK_PING:
		return ctl_health_is_raised(MU_HEALTH_THREAD_STALLED);
	case MU__REQUEST__ASK_DIGEST:
	case MU__REQUEST__ASK_DIAG:
	case MU__REQUEST__ASK_CONTROL:
	case MU__REQUEST__ASK_ANALYSIS:
		return false; /* They are about this controller. */
	case MU__REQUEST__ASK_POLL:
	case MU__REQUEST__ASK_REGISTER:
	case MU__REQUEST__ASK_REPORT:
		return atomic_load(&has_peers);
	default:
		return atomic_load(&peer_serves); /* Otherwise an old answer is better than none. */
	}
}

bool ctl_send_away(struct ctl *c, struct ctl_req *req)
{
	const char *why = ctl_health_why_unavailable(&req->arena);

	if (!why || !is_for_another(req->request))
		return false;
	Mu__HealthProblem *problems[MU_HEALTH_COUNT];
	Mu__PingReply ping = MU__PING_REPLY__INIT;
	Mu__Reply reply = MU__REPLY__INIT;

	reply.has_code = true;
	reply.code = MU_ENOTREADY;
	reply.text = mu_arena_printf(&req->arena, "Controller %s is not serving: %s", c->opt.name, why);
	if (req->request->ask_case == MU__REQUEST__ASK_PING) {
		ping.problem = problems;
		ping.n_problem = ctl_health_list(c->opt.name, &req->arena, problems);
		reply.answer_case = MU__REPLY__ANSWER_PING;
		reply.ping = &ping;
	}
	ctl_req_answer(c, req, &reply);
	return true;
}
