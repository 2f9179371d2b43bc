/* log/ctld/rpc/voters.c: see voters.h. */
#include "log/ctld/rpc/voters.h"

#include <stdio.h>
#include <string.h>

#include "log/ctld/runtime/clock.h"
#include "log/ctld/runtime/health.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/runtime/quorum.h"
#include "log/ctld/watch/peer_status.h"
#include "log/ctld/watch/progress.h"
#include "log/ctld/storage/repair.h"
#include "log/os/diag.h"
#include "proto/config/conf_net.h"
#include "proto/schema/version.h"

enum {
	ROUND_MSEC = 250,
	HAND_OVER_PAUSE_MSEC =
	    2000,	     /* after an attempt: a transfer that fails holds up proposals while it lasts */
	NEAR_ENTRIES = 8192, /* a peer reports its position twice a second */
	VOTERS_FOR_TAKEOVER = 3,
	INFO_HOLDS_LEVEL = 128,
	INFO_TIE_BREAKER = 1
};

void ctl_voters_info_from_peer(struct ctl *c, uint64_t from, struct mu_view bytes)
{
	if (!bytes.len)
		return;
	struct ctl_peer *peer = ctl_peer_of(c, from);
	const char *version = (const char *)bytes.data + 1;

	peer->holds_level = bytes.data[0] & INFO_HOLDS_LEVEL;
	peer->tie_breaker = bytes.data[0] & INFO_TIE_BREAKER;
	(void)snprintf(peer->version, sizeof peer->version, "%.*s", (int)(bytes.len - 1), version);
	log_replica_avoid_leader(c->replica, from, peer->tie_breaker || peer->repairing);
}

static void send_info(struct ctl *c, uint64_t to)
{
	uint8_t bytes[1 + sizeof MU_VERSION] = {c->tie_breaker ? INFO_TIE_BREAKER : 0};

	if (ctl_health_is_raised(MU_HEALTH_FEATURE_VERSION_HELD))
		bytes[0] |= INFO_HOLDS_LEVEL;
	memcpy(bytes + 1, MU_VERSION, sizeof MU_VERSION);
	(void)log_replica_send(c->replica, to, CTL_PEER_INFO, (struct mu_view){bytes, sizeof bytes});
}

bool ctl_is_tie_breaker(struct ctl *c, const struct log_member *m)
{
	if (m->id == c->replica_id)
		return c->tie_breaker;
	const struct ctl_peer *peer = ctl_peer_of(c, m->id);

	if (peer->version[0] || peer->level)
		return peer->tie_breaker;
	return sch_founded(c->st) && !mu_conf_controller(sch_config(c->st), m->name) &&
	       !mu_conf_controller(c->conf, m->name);
}

bool ctl_is_caught_up(struct ctl *c, const struct log_member *m)
{
	if (m->id == c->replica_id)
		return true;
	uint64_t pos = ctl_peer_of(c, m->id)->pos;

	return log_replica_peer_up(c->replica, m->id) && pos && pos + NEAR_ENTRIES >= sch_pos(c->st);
}

unsigned ctl_promotions_due(struct ctl *c)
{
	struct log_member m[LOG_MEMBERS_MAX];
	size_t n = log_replica_members(c->replica, m, LOG_MEMBERS_MAX);
	unsigned voters = 0, ready = 0;

	for (size_t i = 0; i < n; i++) {
		voters += m[i].voter;
		ready += !m[i].voter && ctl_is_caught_up(c, &m[i]);
	}
	return voters + ready >= VOTERS_FOR_TAKEOVER ? ready : 0;
}

static void on_promoted(void *arg, int code, uint64_t pos)
{
	if (code)
		diag_info("The promotion failed and will be retried: %s.", mu_strerror(code));
}

static bool promote(struct ctl *c, const struct log_member *m)
{
	struct mu_err err = {0};

	if (m->voter || !ctl_is_caught_up(c, m) ||
	    log_replica_promote(c->replica, m->id, on_promoted, c, &err))
		return false;
	diag_info("Promoting controller %s to a voter.", m->name);
	return true;
}

static bool hand_over(struct ctl *c, const struct log_member *m)
{
	if (ctl_is_tie_breaker(c, m))
		return false;
	/* An unfit controller would hand the leadership straight back. */
	if (!ctl_peer_can_lead(c, m->id) || log_replica_hand_over(c->replica, m->id))
		return false;
	diag_info("Tie-breaker %s is handing the leadership to %s.", c->opt.name, m->name);
	c->hand_over_msec = ctl_mono_msec();
	return true;
}

void ctl_voters_housekeeping(struct ctl *c)
{
	struct log_member m[LOG_MEMBERS_MAX];
	int64_t now = ctl_mono_msec();

	if (now - c->voters_checked_msec < ROUND_MSEC)
		return;
	c->voters_checked_msec = now;
	size_t n = log_replica_members(c->replica, m, LOG_MEMBERS_MAX);
	for (size_t i = 0; i < n; i++)
		if (m[i].id != c->replica_id)
			send_info(c, m[i].id);
	if (c->role != LOG_LEADER || !c->leader_ready)
		return;
	for (size_t i = 0; i < n && c->tie_breaker && now - c->hand_over_msec >= HAND_OVER_PAUSE_MSEC; i++)
		if (hand_over(c, &m[i]))
			return;
	for (size_t i = 0; i < n && ctl_promotions_due(c); i++)
		if (promote(c, &m[i]))
			return;
}

static Mu__ControllerState *describe_member(struct ctl *c, struct ctl_req *req, const struct log_member *m)
{
	Mu__ControllerState *s = mu_arena_alloc(&req->arena, sizeof *s);
	struct ctl_peer *p = m->id == c->replica_id ? NULL : ctl_peer_of(c, m->id);
	bool up = m->id == c->replica_id || log_replica_peer_up(c->replica, m->id);

	mu__controller_state__init(s);
	s->has_replica = s->has_term = s->has_pos = s->has_level = s->has_voter = s->has_clock_offset_usec =
	    1;
	s->replica = m->id;
	s->name = mu_arena_strdup(&req->arena, m->name);
	s->address = mu_arena_strdup(&req->arena, m->address);
	s->voter = m->voter;
	s->term = c->term;
	s->pos = p ? p->pos : sch_pos(c->st);
	s->level = p ? p->level : c->level_offered;
	if (sch_founded(c->st) && s->level > sch_level(c->st)) {
		s->has_supported_level = 1;
		s->supported_level = s->level;
		s->level = sch_level(c->st);
	}
	s->has_holds_level = 1;
	s->holds_level = p ? p->holds_level : ctl_health_is_raised(MU_HEALTH_FEATURE_VERSION_HELD);
	s->clock_offset_usec = p && p->heard_msec ? ctl_peer_offset_usec(p, ctl_wall_usec(c)) : 0;
	if (!p)
		s->version = MU_VERSION;
	else if (p->version[0])
		s->version = p->version;
	ctl_repair_describe(c, p, s);
	s->has_tie_breaker = 1;
	s->tie_breaker = ctl_is_tie_breaker(c, m);
	s->role = !up ? "down" : m->id == c->leader ? "leader" : m->voter ? "follower" : "spare";
	return s;
}

void ctl_fill_members(struct ctl *c, struct ctl_req *req, Mu__PingReply *ping)
{
	struct log_member m[LOG_MEMBERS_MAX];
	size_t n = log_replica_members(c->replica, m, LOG_MEMBERS_MAX);
	char flags[1024];

	ping->controller =
	    (Mu__ControllerState **)mu_arena_alloc(&req->arena, (n + 1) * sizeof(Mu__ControllerState *));
	for (size_t i = 0; i < n; i++)
		ping->controller[ping->n_controller++] = describe_member(c, req, &m[i]);
	ping->cluster = c->conf->cluster_name;
	diag_flags_print(flags, sizeof flags);
	ping->debug_flags = mu_arena_strdup(&req->arena, flags);
	ping->debug_level = mu_arena_strdup(&req->arena, diag_level_word(diag_get_level()));
	ping->has_leader = ping->has_self = 1;
	ping->leader = c->leader;
	ping->self = c->replica_id;
	ping->quorum = mu_arena_alloc(&req->arena, sizeof *ping->quorum);
	(void)ctl_quorum_now(c, ping->quorum);
	ping->has_now_usec = ping->has_slurm_uid = 1;
	ping->now_usec = ctl_wall_usec(c);
	ping->slurm_uid = c->slurm_uid;
	ctl_list_problems(c, &req->arena, ping);
}
