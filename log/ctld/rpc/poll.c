/* log/ctld/rpc/poll.c: nodes' long polls, which are also their heartbeats.
 * Owns: who waits, which nodes' orders may have changed, who was heard since the last summary. */
#include "log/ctld/runtime/ctld.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "log/ctld/commit/own_event.h"
#include "log/ctld/metrics/samples.h"
#include "log/ctld/rpc/node_checks.h"
#include "log/ctld/rpc/node_identity.h"
#include "log/ctld/rpc/poll.h"
#include "log/ctld/rpc/watchdog_order.h"
#include "log/ctld/runtime/clock.h"
#include "log/ctld/runtime/groups.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/runtime/reply.h"
#include "log/ctld/runtime/req.h"
#include "log/ctld/watch/node_stalls.h"
#include "log/ctld/watch/progress.h"
#include "log/ctld/watch/replica_nodes.h"
#include "log/ctld/watch/silence.h"
#include "log/os/diag.h"
#include "proto/base/alloc.h"
#include "proto/base/bits.h"
#include "proto/base/map.h"
#include "proto/config/keys.h"
#include "proto/config/conf.h"
#include "proto/schema/pb.h"
#include "proto/value/states.h"
#include "sched/bounds.h"

enum {
	LATE_MSEC = 1000, /* Under a burst of writes the loop turns too rarely for one slice a turn: polls that are this */
	LATE_SLICES = 8,  /* late are answered in up to so many. */
	POLL_SLICE = 256, /* polls looked at in one go: a few milliseconds; the rest has its turn 20 ms later at the latest */
	NODES_PER_TURN = 32,
	TURNS_MAX = 12,	  /* two minutes at the default heartbeat */
	BEATS_MAX = 512	  /* loads and memories in one summary: each rewrites a node's row on every replica */
};

struct ctl_heard {
	uint32_t load_centi;
	uint64_t free_mem_mib;
	uint32_t watts, average_watts;
	bool gathers_energy;
	bool has_beat;
};

/* ---- heartbeats ---- */
static void heard(struct ctl *c, const char *node, const Mu__NodeBeat *beat)
{
	struct ctl_heard *h = mu_map_get_str(&c->heard, node);

	ctl_replica_nodes_heard(node);
	if (!h) {
		h = mu_calloc(1, sizeof *h);
		mu_map_put_str(&c->heard, node, h);
	}
	if (beat) {
		h->load_centi = beat->load_centi;
		h->free_mem_mib = beat->free_mem_mib;
		h->gathers_energy = beat->gathers_energy;
		h->watts = beat->watts;
		h->average_watts = beat->average_watts;
		h->has_beat = true;
		ctl_node_stalls_set(node, beat);
		ctl_samples_set_gpus(node, beat, 3 * ctl_heartbeat_msec(c));
	}
}

void ctl_poll_note_heard(struct ctl *c, const char *node)
{
	heard(c, node, NULL);
}

void ctl_heard_from_peer(struct ctl *c, struct mu_view bytes)
{
	struct mu_arena arena = {0};
	Mu__NodesHeard *m = (Mu__NodesHeard *)mu_pb_unpack(&mu__nodes_heard__descriptor, bytes.data, bytes.len, &arena);

	for (size_t i = 0; m && i < m->n_beat; i++) {
		const Mu__NodeRow *row = m->beat[i]->node ? sch_node(c->st, m->beat[i]->node) : NULL;

		if (row)
			heard(c, m->beat[i]->node, m->beat[i]->has_load_centi ? m->beat[i] : NULL);
	}
	mu_arena_free(&arena);
}

static void heard_clear(struct ctl *c)
{
	struct ctl_heard *h;
	const uint8_t *key;
	size_t len;

	for (h = mu_map_seek(&c->heard, NULL, 0, 0, &key, &len); h; h = mu_map_seek(&c->heard, key, len, 1, &key, &len))
		free(h);
	mu_map_clear(&c->heard);
}

static Mu__NodeBeat *beat_of(struct mu_arena *arena, const char *node, const struct ctl_heard *h)
{
	Mu__NodeBeat *b = mu_arena_alloc(arena, sizeof *b);

	mu__node_beat__init(b);
	b->node = (char *)node;
	b->has_load_centi = b->has_free_mem_mib = h->has_beat;
	b->load_centi = h->load_centi;
	b->free_mem_mib = h->free_mem_mib;
	b->has_gathers_energy = b->gathers_energy = b->has_watts = b->has_average_watts = h->gathers_energy;
	b->watts = h->watts;
	b->average_watts = h->average_watts;
	return b;
}

static void tell_leader(struct ctl *c)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};
	struct mu_arena arena = {0};
	Mu__NodesHeard m = MU__NODES_HEARD__INIT;
	struct ctl_heard *h;
	const uint8_t *key;
	size_t len;

	m.beat = mu_arena_alloc(&arena, c->heard.count * sizeof *m.beat);
	for (h = mu_map_seek(&c->heard, NULL, 0, 0, &key, &len); h; h = mu_map_seek(&c->heard, key, len, 1, &key, &len)) {
		char *name = mu_arena_alloc(&arena, len + 1);

		memcpy(name, key, len);
		m.beat[m.n_beat] = beat_of(&arena, name, h);
		ctl_node_stalls_get(name, m.beat[m.n_beat]);
		ctl_samples_get_gpus(name, &arena, m.beat[m.n_beat++]);
	}
	mu_pb_pack(&m.base, &out);
	if (!log_replica_send(c->replica, c->leader, CTL_PEER_HEARD, (struct mu_view){out.data, out.len}))
		heard_clear(c);
	mu_arena_free(&arena);
}

static bool watts_differ(uint32_t stored, uint32_t heard)
{
	return llabs((long long)heard - stored) * 20 > stored;
}

static bool power_differs(const Mu__NodeRow *row, const struct ctl_heard *h)
{
	return (bool)row->gathers_energy != h->gathers_energy || watts_differ(row->watts, h->watts) ||
	       watts_differ(row->average_watts, h->average_watts);
}

static bool noticeable(const Mu__NodeRow *row, const struct ctl_heard *h)
{
	uint32_t dl = h->load_centi > row->load_centi ? h->load_centi - row->load_centi : row->load_centi - h->load_centi;
	uint64_t dm = h->free_mem_mib > row->free_mem_mib ? h->free_mem_mib - row->free_mem_mib : row->free_mem_mib - h->free_mem_mib;

	return h->has_beat && (dl >= 50 || dm * 20 > row->free_mem_mib || power_differs(row, h));
}

static uint32_t turn_count(const struct ctl *c)
{
	return MIN(sch_node_count(c->st) / NODES_PER_TURN + 1, TURNS_MAX);
}

/* The figures of busy nodes always change, and the history keeps each one. So the nodes of a large cluster take turns,
 * except with their first figures. */
static bool has_turn(const struct ctl *c, const Mu__NodeRow *row)
{
	uint32_t turns = turn_count(c);

	return !row->free_mem_mib || row->order % turns == c->beat_turn % turns;
}

/* More than one summary may carry: every so-manieth, others at another turn. What is left out is noticed again. */
static void thin_beats(struct ctl *c, Mu__NodesHeard *m)
{
	size_t every = (m->n_beat + BEATS_MAX - 1) / BEATS_MAX, kept = 0;

	if (every < 2)
		return;
	for (size_t i = c->beat_turn / turn_count(c) % every; i < m->n_beat; i += every)
		m->beat[kept++] = m->beat[i];
	m->n_beat = kept;
}

/* The leader's summary: at most one an interval. */
static void log_heard(struct ctl *c)
{
	struct mu_arena arena = {0};
	struct mu_bits bits = {0};
	Mu__Event event = MU__EVENT__INIT;
	Mu__NodesHeard m = MU__NODES_HEARD__INIT;
	struct ctl_heard *h;
	const uint8_t *key;
	size_t len;
	uint32_t top = 0;

	m.beat = mu_arena_alloc(&arena, (c->heard.count + 1) * sizeof *m.beat);
	c->beat_turn++;
	for (h = mu_map_seek(&c->heard, NULL, 0, 0, &key, &len); h; h = mu_map_seek(&c->heard, key, len, 1, &key, &len)) {
		char *name = mu_arena_alloc(&arena, len + 1);
		const Mu__NodeRow *row;

		memcpy(name, key, len);
		sch_release_rows(c->st);
		row = sch_node(c->st, name);
		if (!row)
			continue;
		mu_bits_set(&bits, row->order);
		if (row->order >= top)
			top = row->order + 1;
		if (has_turn(c, row) && noticeable(row, h))
			m.beat[m.n_beat++] = beat_of(&arena, name, h);
	}
	heard_clear(c);
	thin_beats(c, &m);
	if (top || ctl_silence_needs_summary(c)) {
		m.heard.len = (top + 7) / 8;
		m.heard.data = mu_arena_alloc(&arena, m.heard.len + 1);
		m.has_heard = 1;
		for (uint32_t i = mu_bits_next(&bits, 0); i != UINT32_MAX; i = mu_bits_next(&bits, i + 1))
			m.heard.data[i / 8] |= (uint8_t)(1u << (i % 8));
		event.kind_case = MU__EVENT__KIND_NODES_HEARD;
		event.nodes_heard = &m;
		ctl_propose_observed(c, &event);
	}
	mu_bits_free(&bits);
	mu_arena_free(&arena);
}

/* ---- polls ---- */
/* Without this, an agent of 0.7.0 accepts unencrypted connections. */
static void tell_encryption(Mu__Reply *reply)
{
	reply->has_refuses_clear_text = reply->refuses_clear_text = true;
}

static void tell_time(struct ctl *c, Mu__Reply *reply)
{
	reply->has_cluster_usec = reply->has_wall_usec = atomic_load(&c->time_verified);
	reply->cluster_usec = ctl_now_usec(c);
	reply->wall_usec = ctl_wall_usec(c);
}

static void poll_answer(struct ctl *c, struct ctl_poll *p, const Mu__OrderSet *set, int code)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf body = {0};
	Mu__Reply reply = MU__REPLY__INIT;
	Mu__WatchdogOrder watchdog;

	reply.has_code = 1;
	reply.code = code;
	if (set) {
		reply.answer_case = MU__REPLY__ANSWER_ORDERS;
		reply.orders = (Mu__OrderSet *)set;
		tell_time(c, &reply);
		tell_encryption(&reply);
		ctl_node_checks_tell(p->node, &reply);
		if (ctl_watchdog_order(c, p, &watchdog))
			reply.watchdog = &watchdog;
	}
	mu_pb_pack(&reply.base, &body);
	ctl_reply(c, p->call, &p->who, (struct mu_view){body.data, body.len});
	free(p->node);
	free(p);
	atomic_fetch_sub(&c->requests, 1);
}

/* Nodes with a job that waits for its user's groups. */
static struct {
	struct mu_map nodes;
	int64_t checked_msec;
} group_waits;

static bool holds_set(const struct ctl_poll *p, const Mu__OrderSet *set)
{
	return p->has_base && set->digest.len == MU_HASH_BYTES && !memcmp(set->digest.data, p->base_digest, MU_HASH_BYTES);
}

/* Whether the node must be sent SET, which then has the users' current groups. */
static bool prepare_set(struct ctl *c, const struct ctl_poll *p, Mu__OrderSet *set, struct mu_arena *arena)
{
	if (!holds_set(p, set) && ctl_groups_update_jobs(c->st, ctl_now_usec(c), set, arena))
		mu_map_put_str(&group_waits.nodes, p->node, c);
	return !holds_set(p, set);
}

/* The more nodes wait, the less often they are checked. */
static void wake_group_waits(struct ctl *c, int64_t now_msec)
{
	enum { NODES_PER_MSEC = 20 };
	const uint8_t *key = NULL;
	size_t len = 0;

	if (now_msec - group_waits.checked_msec <= (int64_t)(group_waits.nodes.count / NODES_PER_MSEC))
		return;
	group_waits.checked_msec = now_msec;
	while (mu_map_seek(&group_waits.nodes, key, len, key != NULL, &key, &len))
		mu_map_put(&c->dirty_nodes, key, len, c);
	mu_map_clear(&group_waits.nodes);
}

/* After a registration the node may belong to another agent, so the poll must be judged again. */
static bool must_ask_again(const struct ctl *c, const struct ctl_poll *p)
{
	const Mu__NodeRow *row = sch_node(c->st, p->node);

	return row->registered_pos != p->registered_pos || ctl_identity_is_challenged(row);
}

/* Orders hold users' scripts and environments, so a poll that waits must not outlast its key. */
static bool has_lost_its_key(const struct ctl *c, const struct ctl_poll *p)
{
	const Mu__NodeKeyRow *row = sch_node_key(c->st, p->node);

	return !row || row->public_key.len != sizeof p->who.node_key ||
	       memcmp(row->public_key.data, p->who.node_key, sizeof p->who.node_key) != 0;
}

/* Answers P when its orders differ from what it holds, or when MUST; true when answered. */
static bool poll_try(struct ctl *c, struct ctl_poll *p, bool must)
{
	struct mu_arena arena = {0};
	Mu__OrderSet *set = NULL, none = MU__ORDER_SET__INIT;
	bool done = true;

	if (atomic_load(&c->removed) || ctl_sends_agents_away() || has_lost_its_key(c, p)) {
		poll_answer(c, p, NULL, MU_ENOTREADY);
	} else if (sch_orders(c->st, p->node, &arena, &set)) {
		poll_answer(c, p, NULL, MU_ENODENAME);
	} else if (!must_ask_again(c, p) && prepare_set(c, p, set, &arena)) {
		poll_answer(c, p, set, 0);
	} else if (must || must_ask_again(c, p) || ctl_node_checks_is_new(p->node) || ctl_watchdog_has_news(c, p)) {
		none.has_unchanged = none.unchanged = 1;
		none.has_pos = 1;
		none.pos = sch_pos(c->st);
		none.has_config_hash = set->has_config_hash;
		none.config_hash = set->config_hash;
		poll_answer(c, p, &none, 0);
	} else {
		done = false;
	}
	mu_arena_free(&arena);
	return done;
}

static bool must_register(const Mu__NodeRow *row, const Mu__PollAsk *ask)
{
	if (row->boot_id.len != ask->boot_id.len || memcmp(row->boot_id.data, ask->boot_id.data, row->boot_id.len))
		return true;
	if (row->agent_start_usec != ask->agent_start_usec || ctl_identity_is_challenged(row))
		return true;
	return row->base_state == NODE_UNKNOWN || (row->flags & NODE_FLAG_NO_RESPOND);
}

/* With the orders as they are: a node that returns ends what is not in them before it registers, and says which it had seen.
 * An agent that has been replaced gets orders without work. */
static void answer_register(struct ctl *c, struct ctl_req *req, const char *node, enum ctl_identity identity)
{
	struct mu_arena arena = {0};
	Mu__Reply reply = MU__REPLY__INIT;
	Mu__OrderSet *set = NULL;

	if (sch_orders(c->st, node, &arena, &set)) {
		ctl_req_fail(c, req, MU_ENODENAME, NULL);
	} else {
		if (identity == CTL_IDENTITY_REPLACED) {
			set->n_attempt = set->n_errand = set->n_fence = 0;
			set->has_reboot_pos = false;
			memset(set->digest.data, 0, set->digest.len);
		}
		(void)ctl_groups_update_jobs(c->st, ctl_now_usec(c), set, &arena);
		set->has_register_ = set->register_ = 1;
		reply.answer_case = MU__REPLY__ANSWER_ORDERS;
		reply.orders = set;
		tell_time(c, &reply);
		tell_encryption(&reply);
		ctl_req_answer(c, req, &reply);
	}
	mu_arena_free(&arena);
}

/* From the first one on, also where a walk over all is under way: those behind it may have changed since. */
static void all_dirty(struct ctl *c)
{
	c->all_nodes_dirty = true;
	c->dirty_from[0] = 0;
}

static void refresh_witnesses(struct ctl *c)
{
	if (ctl_watchdog_refresh(c))
		all_dirty(c);
}

void ctl_poll_add(struct ctl *c, struct ctl_req *req)
{
	const Mu__PollAsk *ask = req->request->poll;
	const Mu__NodeRow *row = ask->node ? sch_node(c->st, ask->node) : NULL;
	struct ctl_poll *p;

	if (!req->call || !ask->node || !req->author->node || strcmp(req->author->node, ask->node)) {
		ctl_req_fail(c, req, MU_EPERM, "A node can poll only for its own jobs.");
		return;
	}
	if (!row || !sch_founded(c->st)) {
		ctl_req_fail(c, req, sch_founded(c->st) ? MU_ENODENAME : MU_ENOTREADY, NULL);
		return;
	}
	enum ctl_identity identity = ctl_identity_check_poll(c, req, row);

	if (identity == CTL_IDENTITY_ANSWERED)
		return;
	if (must_register(row, ask)) {
		answer_register(c, req, ask->node, identity);
		return;
	}
	heard(c, ask->node, ask->beat);
	ctl_node_checks_take(ask->node, ask->check);
	p = mu_calloc(1, sizeof *p);
	p->call = req->call;
	req->call = NULL;
	p->who = req->who;
	p->node = strdup(ask->node);
	p->registered_pos = row->registered_pos;
	p->witnesses_hash = ask->witnesses_hash;
	p->has_base = ask->base_digest.len == MU_HASH_BYTES;
	if (p->has_base)
		memcpy(p->base_digest, ask->base_digest.data, MU_HASH_BYTES);
	int64_t wait = ask->wait_msec > CTL_POLL_MSEC_MAX ? CTL_POLL_MSEC_MAX : ask->wait_msec;
	if (wait > ctl_heartbeat_msec(c))
		wait = ctl_heartbeat_msec(c);
	p->deadline_msec = ctl_mono_msec() + ctl_replica_nodes_poll_msec(c, p->node, wait);
	atomic_fetch_add(&c->requests, 1); /* the poll's own */
	ctl_req_free(c, req);
	refresh_witnesses(c);
	if (poll_try(c, p, wait == 0))
		return;
	p->next = mu_map_get_str(&c->polls, p->node);
	mu_map_put_str(&c->polls, p->node, p);
	mu_put_be64(p->due_key, (uint64_t)p->deadline_msec);
	mu_put_be64(p->due_key + 8, c->poll_serial++);
	mu_map_put(&c->polls_due, p->due_key, sizeof p->due_key, p);
}

static void mark(struct ctl *c, const char *node)
{
	mu_map_put_str(&c->dirty_nodes, node, c);
}

/* By job ID, the last struct mu_hash of sch_wide_job_hash. */
static struct mu_map wide_jobs;

/* Each node's report changes a wide job's row, but not the orders of its other nodes. */
static bool orders_may_differ(struct ctl *c, uint32_t job)
{
	struct mu_hash now;
	struct mu_hash *before = mu_map_get_u64(&wide_jobs, job);

	if (!sch_wide_job_hash(c->st, job, &now)) {
		free(mu_map_del_u64(&wide_jobs, job));
		return true;
	}
	if (before && memcmp(before, &now, sizeof now) == 0)
		return false;
	if (!before) {
		before = mu_malloc(sizeof *before);
		mu_map_put_u64(&wide_jobs, job, before);
	}
	*before = now;
	return true;
}

static void mark_job(struct ctl *c, uint32_t job)
{
	static const char *names[2 * SCH_NODES_MAX]; /* A node can also hold what an earlier run has left. */

	if (!orders_may_differ(c, job))
		return;
	size_t count = sch_job_nodes(c->st, job, names, sizeof names / sizeof names[0]);
	const char *errand_node = sch_errand_node(c->st, job);

	for (size_t i = 0; i < count; i++)
		mark(c, names[i]);
	if (errand_node)
		mark(c, errand_node);
}

void ctl_poll_changes(struct ctl *c, const struct sch_changes *changes)
{
	for (size_t i = 0; i < changes->count; i++) {
		const struct sch_key *k = &changes->v[i].key;

		if (k->kind == SCH_ROW_NODE || k->kind == SCH_ROW_NODE_KEY)
			mu_map_put(&c->dirty_nodes, k->bytes, k->len, c);
		else if (k->kind == SCH_ROW_CONFIG)
			all_dirty(c);
		else if (k->kind == SCH_ROW_JOB && k->len == 4)
			mark_job(c, mu_get_be32(k->bytes));
	}
}

/* ---- after a round, and every 20 ms ---- */
/* Tries every poll of one node; those that are answered leave the list. MUST_NOW: those whose time is over are answered anyway. */
static void wake_node(struct ctl *c, const char *name, bool must_now)
{
	struct ctl_poll *p = mu_map_get_str(&c->polls, name), *kept = NULL, **tail = &kept;
	int64_t now = must_now ? ctl_mono_msec() : 0;

	if (!p)
		return;
	while (p) {
		struct ctl_poll *next = p->next;
		uint8_t due_key[sizeof p->due_key];

		memcpy(due_key, p->due_key, sizeof due_key);
		if (poll_try(c, p, must_now && now >= p->deadline_msec)) {
			(void)mu_map_del(&c->polls_due, due_key, sizeof due_key);
		} else {
			*tail = p;
			tail = &p->next;
		}
		p = next;
	}
	*tail = NULL;
	if (kept)
		mu_map_put_str(&c->polls, name, kept);
	else
		(void)mu_map_del_str(&c->polls, name);
}

/* The next key behind NAME as text. */
static bool next_name(const struct mu_map *map, const char *after, char name[SCH_KEY_MAX + 1])
{
	const uint8_t *key;
	size_t len;

	if (!mu_map_seek(map, after, strlen(after), 1, &key, &len) || len > SCH_KEY_MAX)
		return false;
	memcpy(name, key, len);
	name[len] = 0;
	return true;
}

static void wake_dirty(struct ctl *c, unsigned budget)
{
	char name[SCH_KEY_MAX + 1] = "";

	for (unsigned done = 0; done < budget && !ctl_should_yield(c, done); done++) {
		if (!next_name(&c->dirty_nodes, "", name))
			return;
		(void)mu_map_del_str(&c->dirty_nodes, name);
		wake_node(c, name, false);
	}
}

static void wake_all(struct ctl *c, unsigned budget)
{
	for (unsigned done = 0; done < budget && !ctl_should_yield(c, done); done++) {
		if (!next_name(&c->polls, c->dirty_from, c->dirty_from)) {
			c->all_nodes_dirty = false;
			c->dirty_from[0] = 0;
			return;
		}
		wake_node(c, c->dirty_from, false);
	}
}

/* A node sends its next heartbeat when its poll is answered, so this controller's delay must not count as the
 * node's silence. */
static void heard_while_late(struct ctl *c, const struct ctl_poll *p, int64_t now)
{
	if (now - p->deadline_msec >= LATE_MSEC && !wire_call_abandoned(p->call))
		heard(c, p->node, NULL);
}

static void wake_due(struct ctl *c, unsigned budget)
{
	int64_t now = ctl_mono_msec();

	for (unsigned done = 0; done < budget * LATE_SLICES; done++) {
		const uint8_t *key;
		size_t len;
		struct ctl_poll *p = mu_map_seek(&c->polls_due, NULL, 0, 0, &key, &len);
		char name[SCH_KEY_MAX + 1];

		if (!p || p->deadline_msec > (done < budget ? now : now - LATE_MSEC))
			return;
		if (done >= budget && ctl_should_yield(c, done))
			return;
		heard_while_late(c, p, now);
		(void)snprintf(name, sizeof name, "%s", p->node);
		wake_node(c, name, true);
	}
}

void ctl_poll_wake(struct ctl *c)
{
	static uint64_t put_off_in;
	static bool has_backlog;

	if (!c->all_nodes_dirty && !c->dirty_nodes.count)
		return;
	/* The start of a wide job is a large piece of work, and so are the orders for its first node. Later slices of a
	 * backlog do not wait, which would halve their rate on a busy controller. */
	if (!has_backlog && ctl_should_put_off(c, &put_off_in))
		return;
	wake_dirty(c, POLL_SLICE);
	if (c->all_nodes_dirty)
		wake_all(c, POLL_SLICE);
	has_backlog = c->all_nodes_dirty || c->dirty_nodes.count;
}

void ctl_poll_housekeeping(struct ctl *c)
{
	int64_t now = ctl_mono_msec();

	if (c->polls.count && !c->all_nodes_dirty && ctl_sends_agents_away())
		all_dirty(c);
	refresh_witnesses(c);
	wake_group_waits(c, now);
	ctl_node_checks_housekeeping();
	static uint64_t put_off_in;

	if (ctl_should_put_off(c, &put_off_in))
		return;
	wake_due(c, POLL_SLICE);
	if (!c->heard.count && (!ctl_silence_needs_summary(c) || c->in_flight))
		return;
	if (c->role == LOG_LEADER && c->leader_ready && now - c->heard_logged_msec >= ctl_heartbeat_msec(c)) {
		c->heard_logged_msec = now;
		log_heard(c);
	} else if (c->role != LOG_LEADER && c->leader && now - c->heard_sent_msec >= ctl_heartbeat_msec(c) / 3) {
		c->heard_sent_msec = now;
		tell_leader(c);
	}
}
