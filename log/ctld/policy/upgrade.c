/* log/ctld/policy/upgrade.c: see upgrade.h. */
#include "log/ctld/policy/upgrade.h"

#include <string.h>

#include "log/ctld/commit/own_event.h"
#include "log/ctld/runtime/clock.h"
#include "log/ctld/runtime/health.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/watch/history_servers.h"
#include "log/ctld/watch/peer_status.h"
#include "log/os/diag.h"
#include "log/previous/ctld/window.h"
#include "proto/schema/version.h"

enum { ROUND_MSEC = 1000 };

/* The term in which this leader waits for old data to be raised, or 0. */
static uint64_t delayed_term;
/* The last election, obstacle or proposal. A history server may have changed controllers then, and is awaited anew. */
static int64_t unsettled_msec;

/* ---- what the members offer ---- */

static bool is_up(struct ctl *c, const struct log_member *member)
{
	return member->id == c->replica_id || log_replica_peer_up(c->replica, member->id);
}

static uint32_t logged_level(const struct ctl *c, uint64_t replica)
{
	const Mu__ClusterRow *row = sch_cluster(c->st);

	for (size_t i = 0; i < row->n_voter; i++)
		if (row->voter[i]->replica == replica)
			return row->voter[i]->level;
	return 0;
}

/* 0 if the member has not been heard. */
static uint32_t offered_level(struct ctl *c, const struct log_member *member)
{
	if (member->id == c->replica_id)
		return c->level_offered;
	return ctl_peer_of(c, member->id)->level;
}

/* Empty if the member has not told it. */
static const char *release_of(struct ctl *c, const struct log_member *member)
{
	if (member->id == c->replica_id)
		return MU_VERSION;
	return ctl_peer_of(c, member->id)->version;
}

static bool holds_level(struct ctl *c, const struct log_member *member)
{
	if (member->id == c->replica_id)
		return ctl_health_is_raised(MU_HEALTH_FEATURE_VERSION_HELD);
	return ctl_peer_of(c, member->id)->holds_level;
}

static bool serves_old_history_server(const struct ctl *c, const struct log_member *member)
{
	if (member->id == c->replica_id)
		return ctl_history_servers_include_old();
	const Mu__PeerStatus *status = ctl_peer_status(c, member->id);

	return status && status->serves_old_history_server;
}

/* ---- what holds the version back ---- */

struct survey {
	struct mu_arena *arena;
	char **obstacle; /* at most two for each member */
	size_t obstacle_count;
	bool is_held;
	const char *awaited; /* who has yet to report a release, or NULL */
};

static void survey_controller(struct ctl *c, const struct log_member *member, struct survey *s)
{
	uint32_t offered = offered_level(c, member);
	bool is_logged = !member->voter || logged_level(c, member->id) >= MU_LEVEL;

	if (!is_up(c, member)) {
		if (!is_logged)
			s->obstacle[s->obstacle_count++] =
			    mu_arena_printf(s->arena,
					    "controller %s is down, and has not offered the feature version "
					    "of " MU_VERSION "; start it with that release, or run muster "
					    "controller remove %s",
					    member->name, member->name);
	} else if (holds_level(c, member)) {
		s->is_held = true;
		s->obstacle[s->obstacle_count++] =
		    mu_arena_printf(s->arena,
				    "controller %s holds the feature version; remove hold_feature_version "
				    "from SlurmctldParameters in its file, and run scontrol reconfigure",
				    member->name);
	} else if (offered && offered < MU_LEVEL) {
		s->obstacle[s->obstacle_count++] =
		    mu_arena_printf(s->arena,
				    "controller %s runs an earlier release; install " MU_VERSION
				    " there, and restart musterd",
				    member->name);
	} else if (!offered || !is_logged) {
		s->awaited = mu_arena_printf(s->arena, "controller %s", member->name);
	}
}

static struct survey survey_cluster(struct ctl *c, struct mu_arena *arena)
{
	struct log_member members[LOG_MEMBERS_MAX];
	size_t count = log_replica_members(c->replica, members, LOG_MEMBERS_MAX);
	struct survey s = {.arena = arena};

	s.obstacle = (char **)mu_arena_alloc(arena, (2 * count + 1) * sizeof(char *));
	if (ctl_mono_msec() - unsettled_msec < CTL_HISTORY_SERVER_MSEC)
		s.awaited = "history servers";
	for (size_t i = 0; i < count; i++) {
		survey_controller(c, &members[i], &s);
		if (serves_old_history_server(c, &members[i]))
			s.obstacle[s.obstacle_count++] = mu_arena_printf(
			    arena,
			    "a history server of an earlier release reads the log of controller %s; "
			    "install " MU_VERSION " there, and restart it",
			    members[i].name);
	}
	return s;
}

Mu__Adoption *ctl_upgrade_status(struct ctl *c, struct mu_arena *arena)
{
	Mu__Adoption *status = mu_arena_alloc(arena, sizeof *status);

	mu__adoption__init(status);
	status->has_feature_version = true;
	status->feature_version = sch_level(c->st);
	status->has_new_feature_version = true;
	status->new_feature_version = MU_LEVEL;
	status->release = (char *)MU_VERSION;
	status->new_release = (char *)MU_VERSION;
	status->has_undecided = true;
	status->has_held = true;
	if (status->feature_version >= MU_LEVEL)
		return status;
	struct survey s = survey_cluster(c, arena);

	status->release = (char *)MU_PREVIOUS_VERSION;
	status->held = s.is_held;
	status->undecided = s.obstacle_count == 0;
	if (status->undecided && s.awaited)
		s.obstacle[s.obstacle_count++] =
		    mu_arena_printf(arena, "the leader has not heard from %s yet", s.awaited);
	else if (status->undecided)
		s.obstacle[s.obstacle_count++] = (char *)"the leader is about to raise the feature version";
	status->obstacle = s.obstacle;
	status->n_obstacle = s.obstacle_count;
	return status;
}

/* ---- events ---- */

static void propose_replica_level(struct ctl *c, uint64_t replica, uint32_t level)
{
	Mu__Event event = MU__EVENT__INIT;
	Mu__ReplicaLevel report = MU__REPLICA_LEVEL__INIT;

	report.has_replica = true;
	report.replica = replica;
	report.has_level = true;
	report.level = level;
	event.kind_case = MU__EVENT__KIND_REPLICA_LEVEL;
	event.replica_level = &report;
	ctl_propose_own(c, &event);
}

static void log_voter_levels(struct ctl *c)
{
	struct log_member members[LOG_MEMBERS_MAX];
	size_t count = log_replica_members(c->replica, members, LOG_MEMBERS_MAX);

	for (size_t i = 0; i < count && c->in_flight < CTL_IN_FLIGHT / 2; i++) {
		uint32_t offered = offered_level(c, &members[i]);

		if (!members[i].voter || !offered || offered == logged_level(c, members[i].id))
			continue;
		propose_replica_level(c, members[i].id, offered);
		ctl_propose_flush(c, true);
	}
}

/* Adds the events to the entry being gathered. EXTRA_KEYS may be NULL. */
static void propose_rise(struct ctl *c, uint32_t level, Mu__KeyList *extra_keys)
{
	const Mu__ClusterRow *row = sch_cluster(c->st);
	Mu__Event event = MU__EVENT__INIT;
	Mu__LevelRaised raised = MU__LEVEL_RAISED__INIT;

	/* Applying the event checks every voter that the state remembers, also removed ones. */
	for (size_t i = 0; i < row->n_voter; i++)
		if (row->voter[i]->level < level)
			propose_replica_level(c, row->voter[i]->replica, level);
	raised.has_level = true;
	raised.level = level;
	raised.extra_keys = extra_keys;
	event.kind_case = MU__EVENT__KIND_LEVEL_RAISED;
	event.level_raised = &raised;
	ctl_propose_own(c, &event);
	diag_info("The feature version rises from %u to %u.", sch_level(c->st), level);
}

/* ---- data from before the previous release ---- */

static bool has_old_data(const struct ctl *c)
{
	return sch_founded(c->st) && sch_level(c->st) < MU_PREVIOUS_LEVEL;
}

/* Old data may lack the extra keys. The leader's file has them, but one that is not the active configuration may be
 * out of date, and acts only at the next reconfiguration. */
static Mu__KeyList *missing_extra_keys(const struct ctl *c)
{
	const Mu__Config *active = sch_config(c->st);
	ProtobufCBinaryData stored = active->source_hash;
	ProtobufCBinaryData own = c->conf->source_hash;
	bool is_active = stored.len == own.len && memcmp(stored.data, own.data, own.len) == 0;

	return is_active && !active->extra ? c->conf->extra : NULL;
}

/* A controller from before the previous release would stop at the event. While one is up, it gets the lead instead,
 * and the cluster goes on as it was. */
static void raise_old_data(struct ctl *c)
{
	struct log_member members[LOG_MEMBERS_MAX];
	size_t count = log_replica_members(c->replica, members, LOG_MEMBERS_MAX);
	bool must_wait = false;

	for (size_t i = 0; i < count; i++) {
		const struct log_member *member = &members[i];

		if (!is_up(c, member) || strverscmp(release_of(c, member), MU_PREVIOUS_VERSION) >= 0)
			continue;
		must_wait = true;
		if (offered_level(c, member) && log_replica_hand_over(c->replica, member->id) == 0) {
			diag_info("Controller %s is transferring leadership to %s, which runs a release "
				  "before " MU_PREVIOUS_VERSION ".",
				  c->opt.name, member->name);
			return;
		}
	}
	if (must_wait)
		return;
	propose_rise(c, MU_PREVIOUS_LEVEL, missing_extra_keys(c));
	ctl_propose_elected(c);
}

bool ctl_upgrade_delays_leader(struct ctl *c)
{
	unsettled_msec = ctl_mono_msec();
	delayed_term = has_old_data(c) ? c->term : 0;
	return delayed_term != 0;
}

/* ---- housekeeping ---- */

static void raise_if_supported(struct ctl *c)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct survey s = survey_cluster(c, &arena);

	if (s.obstacle_count && !s.is_held)
		ctl_health_raise(MU_HEALTH_UPGRADE_UNFINISHED,
				 "the upgrade to " MU_VERSION
				 " is unfinished, and the feature version is still %u",
				 sch_level(c->st));
	else
		ctl_health_clear(MU_HEALTH_UPGRADE_UNFINISHED);
	if (s.obstacle_count)
		unsettled_msec = ctl_mono_msec();
	if (s.obstacle_count || s.awaited || c->suspect || c->in_flight >= CTL_IN_FLIGHT)
		return;
	unsettled_msec = ctl_mono_msec();
	ctl_propose_flush(c, true); /* The rise and its window must share an entry. */
	propose_rise(c, MU_LEVEL, NULL);
	if (sch_level(c->st) == MU_PREVIOUS_LEVEL)
		previous_window_open(c);
	ctl_propose_flush(c, true);
}

void ctl_upgrade_housekeeping(struct ctl *c)
{
	static int64_t last_msec;
	bool leads = c->role == LOG_LEADER && c->leader_ready;
	bool is_delayed = c->role == LOG_LEADER && delayed_term == c->term;
	bool is_due = leads && sch_level(c->st) < MU_LEVEL;

	if (has_old_data(c))
		ctl_health_raise_expected(MU_HEALTH_OLD_DATA,
					  "the cluster has feature version %u, and Muster " MU_VERSION
					  " serves only from %u on",
					  sch_level(c->st), MU_PREVIOUS_LEVEL);
	else
		ctl_health_clear(MU_HEALTH_OLD_DATA);
	if (!is_due)
		ctl_health_clear(MU_HEALTH_UPGRADE_UNFINISHED);
	if (!(leads || is_delayed) || ctl_mono_msec() - last_msec < ROUND_MSEC)
		return;
	last_msec = ctl_mono_msec();
	if (is_delayed) {
		if (!c->in_flight)
			raise_old_data(c);
		return;
	}
	log_voter_levels(c);
	if (is_due)
		raise_if_supported(c);
}
