/* ctld/core.c: what the replica tells the application, and the round after each batch of input. */
#include "log/ctld/runtime/ctld.h"

#include <string.h>

#include "log/client/conf_files.h"
#include "log/ctld/commit/decide.h"
#include "log/ctld/commit/id_skip.h"
#include "log/ctld/commit/own_event.h"
#include "log/ctld/commit/pass.h"
#include "log/ctld/commit/propose.h"
#include "log/ctld/commit/unfinished.h"
#include "log/ctld/core.h"
#include "log/ctld/policy/level_hold.h"
#include "log/ctld/policy/upgrade.h"
#include "log/ctld/rpc/blobs.h"
#include "log/ctld/rpc/edge.h"
#include "log/ctld/rpc/gauges.h"
#include "log/ctld/rpc/member.h"
#include "log/ctld/rpc/node_identity.h"
#include "log/ctld/rpc/poll.h"
#include "log/ctld/rpc/token_gate.h"
#include "log/ctld/runtime/key_use.h"
#include "log/ctld/runtime/revocations.h"
#include "log/ctld/site/removed_users.h"
#include "log/ctld/site/repairs.h"
#include "log/ctld/site/user_names.h"
#include "log/ctld/watch/links.h"
#include "log/ctld/rpc/request.h"
#include "log/ctld/rpc/voters.h"
#include "log/ctld/rpc/wait.h"
#include "log/ctld/runtime/groups.h"
#include "log/ctld/runtime/pacing.h"
#include "log/ctld/runtime/clock.h"
#include "log/ctld/runtime/disk.h"
#include "log/ctld/runtime/drain_health.h"
#include "log/ctld/runtime/generation.h"
#include "log/ctld/runtime/heap.h"
#include "log/ctld/runtime/nodekeys.h"
#include "log/ctld/runtime/own_config.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/runtime/quorum.h"
#include "log/ctld/runtime/trace.h"
#include "log/ctld/site/cron_access.h"
#include "log/ctld/site/filter_pool.h"
#include "log/ctld/site/jobcomp.h"
#include "log/ctld/site/power.h"
#include "log/ctld/site/program_notes.h"
#include "log/ctld/site/reservations.h"
#include "log/ctld/site/time_zone.h"
#include "log/ctld/site/triggers.h"
#include "log/ctld/storage/reclaim.h"
#include "log/ctld/storage/repair.h"
#include "log/ctld/view/damage.h"
#include "log/ctld/view/keep.h"
#include "log/ctld/view/project.h"
#include "log/ctld/view/read.h"
#include "log/ctld/view/snapshot.h"
#include "log/ctld/watch/cluster_time.h"
#include "log/ctld/watch/node_stalls.h"
#include "log/ctld/watch/peer_status.h"
#include "log/ctld/watch/progress.h"
#include "log/ctld/watch/replica_nodes.h"
#include "log/ctld/watch/silence.h"
#include "log/os/diag.h"
#include "log/previous/ctld/senders.h"
#include "log/previous/ctld/window.h"
#include "proto/base/alloc.h"
#include "proto/config/conf.h"
#include "proto/config/conf_fold.h"
#include "proto/schema/pb.h"
#include "proto/schema/version.h"

enum { ISOLATED_WRITE_MSEC = 2000 };

static struct sch_verdict *verdict_slot(struct ctl_verdicts *v)
{
	v->v = mu_array_room(v->v, v->count, &v->cap, sizeof *v->v);
	return memset(&v->v[v->count++], 0, sizeof *v->v);
}

/* Folds the events of one entry. An unknown type, or content that evolve promised never to meet, stops this replica. */
static void fold(struct ctl *c, uint64_t pos, const struct log_entry *entry)
{
	struct ctl_verdicts *v = ctl_verdicts_at(c, pos, true);
	struct sch_at at = {.pos = pos, .time_usec = entry->time_usec};
	struct log_part part;
	struct mu_err err = {0};
	size_t cursor = 0;

	while (log_entry_next(entry, &cursor, &part)) {
		struct sch_verdict *verdict;
		int code;

		if (part.kind == LOG_PART_BLOB)
			ctl_blob_committed(c, part.bytes);
		if (part.kind != LOG_PART_EVENT)
			continue;
		verdict = verdict_slot(v);
		if (c->passing) {
			verdict->code = MU_EVOID;
			continue;
		}
		int64_t began_usec = ctl_mono_usec();
		code = sch_evolve(c->st, &at, part.bytes.data, part.bytes.len, verdict, &c->changes, &err);
		if (v->count <= CTL_BATCH_EVENTS)
			v->took_usec[v->count - 1] = ctl_mono_usec() - began_usec;
		if (code) {
			diag_fatal("Position %llu cannot be applied by this musterd (version %s, feature "
				   "version %u): %s",
				   (unsigned long long)pos, MU_VERSION, MU_LEVEL,
				   err.text[0] ? err.text : mu_strerror(code));
		}
		if (verdict->code)
			diag_debug("Event %u of position %llu was rejected when applied: %s", at.n,
				   (unsigned long long)pos, verdict->text);
		ctl_pass_event(c, part.bytes);
		at.n++;
	}
	sch_entry_done(c->st, pos, entry->time_usec, &c->changes);
}

static void on_committed(void *arg, uint64_t pos, const struct log_entry *entry, const struct mu_hash *chain)
{
	struct ctl *c = arg;

	if (pos <= sch_pos(c->st)) { /* the view was ahead of the snapshot: already folded, but it must be the same history */
		ctl_damage_check_chain(c, pos, chain);
		return;
	}
	sch_changes_reset(&c->changes);
	c->passing = ctl_pass_begin(c, pos, entry, chain);
	ctl_reservations_before_entry(c);
	fold(c, pos, entry);
	c->chain = *chain;
	ctl_project_push(c, pos, entry, &c->changes);
	if (ctl_pass_isolates(c, pos) && !ctl_project_wait(c, pos, ISOLATED_WRITE_MSEC))
		ctl_pass_end_isolation(c); /* the disk is slow */
	ctl_poll_changes(c, &c->changes);
	ctl_wait_changes(&c->changes);
	ctl_triggers_committed(c, pos);
	ctl_reservations_after_entry(c, entry->time_usec);
	ctl_trace_entry(c, pos);
	ctl_level_hold_committed(c);
	ctl_removed_users_committed(c);
	ctl_node_keys_follow(c->st, &c->changes);
	ctl_groups_follow(c->st, &c->changes);
	ctl_revocations_follow(c->st, &c->changes);
	ctl_member_refresh(c);
	atomic_store(&c->feature_version, sch_level(c->st));
	previous_window_follow(0, c->st);
	ctl_pass_end(c, pos, c->passing);
	c->passing = false;
	if (pos % CTL_DIGEST_EVERY == 0)
		ctl_digest_check(c, pos);
}

static bool is_ahead(void *arg, uint64_t pos)
{
	const struct ctl *c = arg;

	return sch_pos(c->st) > pos;
}

/* A new leader's first entry waits until it knows the time. */
static void keep_time(struct ctl *c)
{
	if (!ctl_cluster_time_update(c) || !c->election_unlogged)
		return;
	c->election_unlogged = false;
	ctl_silence_start_term(c);
	ctl_propose_elected(c);
}

/* Without them, configless hosts get files that are generated from the configuration. */
static void add_files(struct ctl *c, Mu__Founded *founded)
{
	Mu__ReconfigureAsk files = MU__RECONFIGURE_ASK__INIT;
	struct mu_err err = {0};

	if (!conf_files_are_served(c->conf))
		return;
	if (conf_files_read(c->opt.conf_path, NULL, NULL, &c->scratch, &files, &err)) {
		diag_error("%s; then run scontrol reconfigure.", err.text);
	} else if (!memcmp(files.config->source_hash.data, c->conf->source_hash.data, MU_HASH_BYTES)) {
		founded->file = files.file;
		founded->n_file = files.n_file;
	}
}

/* The first event of a cluster: its name, its identity, its configuration. */
static void found(struct ctl *c)
{
	Mu__Event event = MU__EVENT__INIT;
	Mu__Founded founded = MU__FOUNDED__INIT;
	struct mu_err err = {0};
	uint8_t id[16];
	struct mu_hash h;

	mu_hash_bytes(&c->replica_id, sizeof c->replica_id, &h);
	memcpy(id, h.b, sizeof id);
	event.kind_case = MU__EVENT__KIND_FOUNDED;
	event.founded = &founded;
	founded.name = c->conf->cluster_name;
	founded.has_cluster_id = 1;
	founded.cluster_id.data = id;
	founded.cluster_id.len = sizeof id;
	founded.has_public_key = 1;
	founded.public_key.data = c->keys.cluster_public;
	founded.public_key.len = 32;
	mu_arena_reset(&c->scratch);
	if (c->conf->local_error)
		diag_fatal("Cannot bootstrap the cluster from %s: %s", c->opt.conf_path, c->conf->local_error);
	founded.config = mu_conf_fold(c->conf, &c->scratch);
	if (ctl_conf_fits(founded.config, &err))
		diag_fatal("Cannot bootstrap the cluster from %s: %s", c->opt.conf_path, err.text);
	add_files(c, &founded);
	founded.has_always_encrypted = founded.always_encrypted = 1; /* 0.7.0 reads it. */
	founded.has_on_request = founded.on_request = ctl_key_use_on_request();
	founded.has_level = 1;
	founded.level = MU_LEVEL;
	ctl_propose_own(c, &event);
	c->founded_in_flight = true;
	ctl_propose_elected(c); /* same entry: the new State knows its leader at once */
	diag_info("Cluster %s bootstrapped.", c->conf->cluster_name);
}

static void on_role(void *arg, enum log_role role, uint64_t term, uint64_t leader_id)
{
	struct ctl *c = arg;
	bool lost = c->role == LOG_LEADER && (role != LOG_LEADER || term != c->term);
	bool won = role == LOG_LEADER && (c->role != LOG_LEADER || term != c->term);

	if (won || lost || leader_id != c->leader)
		diag_info("Controller %s: %s in term %llu, leader %016llx.", c->opt.name,
			  role == LOG_LEADER ? "leader" : role == LOG_FOLLOWER ? "follower" : role == LOG_CANDIDATE ? "candidate" : "stopped",
			  (unsigned long long)term, (unsigned long long)leader_id);
	if (leader_id && (leader_id != c->leader || term != c->term))
		atomic_store(&c->removed, false); /* no leader speaks to one that is no member */
	c->role = role;
	c->term = term;
	c->leader = leader_id;
	if (leader_id)
		c->leader_seen_msec = ctl_mono_msec();
	if (lost || won) {
		c->leader_ready = false;
		c->election_unlogged = won;
		c->decided_in_flight = c->tick_in_flight = c->founded_in_flight = false;
		c->decide_void_pos = 0;
		c->stamp = (struct ctl_stamp){0, 0}; /* others stamped since, or may have */
	}
	if (won)
		keep_time(c);
	if (role == LOG_FOLLOWER && !c->closing)
		ctl_req_retry_waiting(c);
}

static void follow_up_restore(struct ctl *c)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};

	if (ctl_id_skip_is_due())
		ctl_id_skip_housekeeping(c, c->leader_ready && !ctl_upgrade_status(c, &arena)->undecided);
}

/* Our LeaderElected of this term is committed, so all earlier entries are folded: we may admit over State. */
void ctl_elected(struct ctl *c, uint64_t pos)
{
	if (c->role != LOG_LEADER || c->leader_ready || ctl_pass_holds(c))
		return;
	if (!sch_founded(c->st)) {
		if (!c->founded_in_flight)
			found(c);
		return;
	}
	if (ctl_upgrade_delays_leader(c))
		return;
	c->leader_ready = true;
	ctl_generation_elected(c, pos);
	follow_up_restore(c);
	ctl_notes_elected(c);
	diag_info("Controller %s is ready to lead at position %llu.", c->opt.name, (unsigned long long)pos);
}

static void on_message(void *arg, uint64_t from, uint16_t kind, struct mu_view bytes, struct log_reply_to *reply)
{
	struct ctl *c = arg;

	switch (kind) {
	case CTL_PEER_REQUEST:
		ctl_req_from_peer(c, bytes, reply);
		return;
	case CTL_PEER_READPOS:
		ctl_readpos_from_peer(c, reply);
		return;
	case CTL_PEER_HEARD:
		ctl_heard_from_peer(c, bytes);
		return;
	case CTL_PEER_CLOCK:
		ctl_clock_heard(c, from, bytes);
		return;
	case CTL_PEER_DIGEST:
		ctl_digest_from_peer(c, from, bytes);
		return;
	case CTL_PEER_IMAGE:
	case CTL_PEER_BASE:
		ctl_image_from_peer(c, bytes, kind == CTL_PEER_BASE, reply);
		return;
	case CTL_PEER_ENTRIES:
		ctl_entries_from_peer(c, bytes, reply);
		return;
	case CTL_PEER_PASSED:
		ctl_pass_from_peer(c, bytes, reply);
		return;
	case CTL_PEER_MEMBER:
		ctl_member_from_peer(c, from, bytes, reply);
		return;
	case CTL_PEER_STATUS:
		ctl_peer_status_receive(c, from, bytes);
		return;
	case CTL_PEER_CHALLENGE:
		ctl_identity_from_peer(c, bytes);
		return;
	case CTL_PEER_PROBE:
		if (reply)
			log_replica_answer(c->replica, reply, (struct mu_view){NULL, 0});
		return;
	case CTL_PEER_STORAGE:
		ctl_repair_from_peer(c, from, bytes);
		return;
	case CTL_PEER_INFO:
		ctl_voters_info_from_peer(c, from, bytes);
		return;
	default:
		diag_debug("Ignoring a message of unknown type %u from controller %016llx.", kind,
			   (unsigned long long)from);
		if (reply)
			log_replica_answer(c->replica, reply, (struct mu_view){NULL, 0});
	}
}

static void on_fatal(void *arg, const char *sentence)
{
	(void)arg;
	diag_fatal("%s", sentence);
}

static void on_say(void *arg, const char *sentence)
{
	(void)arg;
	diag_info("%s", sentence);
}

void ctl_core_hooks(struct log_hooks *hooks)
{
	*hooks = (struct log_hooks){
		.committed = on_committed,
		.role = on_role,
		.is_ahead = is_ahead,
		.snapshot_due = ctl_snapshot_due,
		.install = ctl_snapshot_install,
		.restore = ctl_snapshot_restore,
		.message = on_message,
		.fatal = on_fatal,
		.say = on_say,
		.allows_previous_protocol = previous_window_allows_peers,
	};
}

/* Ticks purge ended jobs faster than the query database is written, and reads of history wait for that backlog. So
 * while there is one, they come only once a second. */
static bool may_tick(struct ctl *c)
{
	enum { BACKLOG_BYTES = 1024 * 1024, SLOW_TICK_USEC = 1000 * 1000 };

	return ctl_project_backlog_bytes(c) < BACKLOG_BYTES ||
	       ctl_stamp(c) - sch_cluster(c->st)->last_tick_usec >= SLOW_TICK_USEC;
}

/* A command is waiting for the slices of its request. They follow each other without a pause while the leader has
 * nothing else to write. */
static void speed_up_slices(struct ctl *c)
{
	if (c->unfinished && c->leader_ready && !c->in_flight && may_tick(c))
		ctl_due(c, ctl_keep_due_usec(c));
}

void ctl_core_round(struct ctl *c)
{
	if (c->closing || !c->replica)
		return;
	bool may_decide = ctl_silence_settle(c);
	if (may_decide)
		ctl_decide(c);
	ctl_pacing_resume(c, ctl_project_backlog_bytes(c),
			  &(struct ctl_pacing_outcomes){.resume = ctl_req_dispatch, .refuse = ctl_req_over_quota});
	ctl_req_send_slice(c);
	ctl_propose_flush(c, false);
	ctl_unfinished_wake(c);
	ctl_poll_wake(c);
	ctl_token_gate_wake(c);
	ctl_wait_wake(c);
	ctl_read_wake(c);
	if (may_decide)
		speed_up_slices(c);
	sch_release_rows(c->st);
}

/* Says once, after the State is known, when the local file differs from the configuration that the log holds: the log's is in force. */
static void conf_compare(struct ctl *c)
{
	const Mu__Config *held = sch_config(c->st);
	const Mu__ClusterRow *row = sch_cluster(c->st);
	static bool said;

	if (ctl_own_config_offer(c) || said || !sch_founded(c->st) || !held || !c->leader || !row)
		return;
	said = true;
	if (c->conf->local_error)
		diag_error(MU_CONF_LOCAL_WARNING, c->conf->local_error);
	else if (held->source_hash.len != c->conf->source_hash.len ||
	    memcmp(held->source_hash.data, c->conf->source_hash.data, held->source_hash.len))
		diag_info("The file %s differs from the active configuration; run `muster config diff` to "
			  "compare them or `scontrol reconfigure` to apply the file.",
			  c->opt.conf_path);
}

void ctl_core_housekeeping(struct ctl *c)
{
	if (c->closing || !c->replica)
		return;
	if (c->leader && log_replica_peer_up(c->replica, c->leader)) /* a spare never forgets its leader */
		c->leader_seen_msec = ctl_mono_msec();
	ctl_level_hold_housekeeping(c);
	ctl_quorum_housekeeping(c);
	ctl_voters_housekeeping(c);
	ctl_clock_housekeeping(c);
	ctl_member_housekeeping(c);
	ctl_generation_housekeeping(c);
	follow_up_restore(c);
	ctl_disk_housekeeping(c);
	ctl_drain_health_check(c->leader_ready ? c->st : NULL);
	ctl_heap_housekeeping(c->st);
	keep_time(c);
	ctl_links_housekeeping(c);
	ctl_identity_housekeeping();
	ctl_progress_housekeeping(c);
	ctl_notes_housekeeping(c);
	ctl_peer_status_housekeeping(c, ctl_notes_describe);
	ctl_silence_housekeeping(c);
	ctl_replica_nodes_housekeeping(c);
	ctl_node_stalls_housekeeping(c);
	if (may_tick(c))
		ctl_due(c, ctl_keep_due_usec(c));
	ctl_power_housekeeping(c);
	ctl_repairs_housekeeping(c);
	ctl_time_zone_housekeeping(c);
	ctl_cron_access_housekeeping(c);
	ctl_user_names_housekeeping(c);
	ctl_removed_users_housekeeping(c);
	ctl_triggers_housekeeping(c);
	ctl_upgrade_housekeeping(c);
	previous_window_housekeeping(c);
	previous_senders_housekeeping(previous_window_awaited(c));
	ctl_filter_pool_housekeeping(c);
	if (c->waiting)
		ctl_req_retry_waiting(c);
	ctl_poll_housekeeping(c);
	ctl_wait_housekeeping(c);
	ctl_read_housekeeping(c);
	if (sch_founded(c->st))
		ctl_edge_configure(c, sch_config(c->st));
	ctl_repair_housekeeping(c);
	ctl_reclaim_housekeeping(c);
	ctl_backfill_housekeeping(c);
	ctl_keep_housekeeping(c);
	ctl_jobcomp_housekeeping(c);
	ctl_pass_housekeeping(c);
	ctl_gauges_refresh(c);
	conf_compare(c);
	ctl_core_round(c);
}
