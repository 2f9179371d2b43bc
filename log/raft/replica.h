/* log/raft/replica.h: one replica of the log. The only module that knows libraft; no Raft index is seen outside.
 *
 * Owns: consensus, its directory, the guard, the encrypted transport to the other controllers, positions, the
 * chain. Leaves to others: what entries mean, rows, snapshots' content (the application gives and takes a
 * pointer). Threads: everything here, callbacks included, runs on the one thread that runs LOOP. */
#ifndef LOG_REPLICA_H
#define LOG_REPLICA_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "log/entry/entry.h"
#include "proto/base/err.h"

struct log_replica;
struct log_reply_to;

struct log_member {
	uint64_t id;	  /* replica id: belongs to a disk, never used twice */
	char name[64];	  /* controller's name in the configuration; no white space */
	char address[64]; /* "host:port" of its peer port; an IPv6 literal is in brackets */
	bool voter;
};
enum { LOG_MEMBERS_MAX = 9 };

/* What a snapshot of ours is: not the rows, but the position that they must reproduce. */
struct log_pointer {
	uint64_t pos;
	int64_t time_usec;
	struct mu_hash chain;  /* chain[pos] */
	struct mu_hash digest; /* State digest at pos */
};

enum log_role { LOG_FOLLOWER, LOG_CANDIDATE, LOG_LEADER, LOG_STOPPED };

struct log_reply_to;

/* Called by the replica. ARG is log_config.arg. */
struct log_hooks {
	/* Entry number POS is committed; in order, none left out, none twice after LOAD_POS. Everything
	 * borrowed for the call. */
	void (*committed)(void *arg, uint64_t pos, const struct log_entry *entry,
			  const struct mu_hash *chain);
	/* Role, leader or term changed. LEADER_ID 0: unknown. */
	void (*role)(void *arg, enum log_role role, uint64_t term, uint64_t leader_id);
	/* Whether the application's rows are past POS, the last that it was given in committed(). That is so while it
	 * skips entries that it had stored before a restart. No snapshot is due then. May be NULL. */
	bool (*is_ahead)(void *arg, uint64_t pos);
	/* A snapshot is due: the application makes its rows at exactly its present position (that of the last
	 * committed()) durable and calls log_replica_snapshot_ready with that position, now or later. Entries
	 * go on being committed meanwhile. */
	void (*snapshot_due)(void *arg);
	/* The leader wants to install POINTER on us (we lag too far). The application fetches the rows from
	 * peer FROM on another thread and calls log_replica_install_ready(ok). Until then the message is held
	 * back. Called again while it repeats: ignore when busy. */
	void (*install)(void *arg, const struct log_pointer *pointer, uint64_t from);
	/* Switch to the rows fetched for POINTER; all later entries follow by committed. Also called at start
	 * with the stored snapshot. 0 or a code. */
	int (*restore)(void *arg, const struct log_pointer *pointer);
	/* A message from another controller (log_replica_send, log_replica_call). REPLY is NULL for a send;
	 * else answer it once, now or later, with log_replica_answer. BYTES borrowed. */
	void (*message)(void *arg, uint64_t from, uint16_t kind, struct mu_view bytes,
			struct log_reply_to *reply);
	/* Nothing can go on: a write failed, storage is damaged, the library is unavailable. Must not return.
	 */
	void (*fatal)(void *arg, const char *sentence);
	/* One sentence for the diagnostics (founding waits for whom, a peer was refused and why). NULL: not
	 * told. */
	void (*say)(void *arg, const char *sentence);
	/* The leader has other entries than those committed here. Must not return. NULL: that is fatal. */
	void (*diverged)(void *arg);
	/* Whether the cluster may have controllers of 0.7.0, which do not speak TLS. NULL: never. */
	bool (*allows_previous_protocol)(void *arg);
	/* May replace the stored ADDRESS of the member NAME by the one to connect to. Must not block. May be NULL. */
	void (*locate)(void *arg, const char *name, char address[64]);
};

struct log_config {
	uv_loop_t *loop;
	const char *dir;    /* data directory of the replica; must exist, mode 0700 */
	const char *listen; /* for peers, as transport_config.listen */
	int family;	    /* of the addresses that names are resolved to; AF_UNSPEC: any */
	const char *name;
	const uint8_t *cluster_secret; /* 64 bytes, with which peers prove themselves; read only while opening */
	uint8_t cluster_id[16];	 /* in every hello; zero before founding */
	unsigned election_msec, heartbeat_msec;
	/* A quarter of SNAPSHOT_BYTES is enough for a snapshot, except on a leader with a member that is behind. */
	uint64_t snapshot_bytes, snapshot_entries, trailing_entries; /* 64 MiB, 8192, 2048 */
	/* Founding members (names and addresses; ids are drawn by the disks), used only when the directory is
	 * empty and found is set; the same on every founding controller, our own name among them. A lone one
	 * founds at once. Several ask each other until all are empty and reachable; where one answers with a
	 * log that does not list this disk, this replica waits to be added. */
	bool found;
	bool join_only; /* with found: it only looks for an existing cluster, and keeps the others from founding one */
	struct log_member founder[LOG_MEMBERS_MAX];
	unsigned founders;
	bool second_is_spare; /* of exactly two founders, founder[1] gets no vote */
	bool paused;	      /* take no part in Raft until log_replica_resume; messages between controllers work */
	bool lost_log;	      /* it may have lost what it acknowledged: no vote until log_replica_rejoin */
	uint64_t floor_term, floor_index; /* with lost_log: from log_replica_floor, or 0 */
	struct log_hooks hooks;
	void *arg;
};

/* Opens the directory (made by an earlier start or empty) and starts. The replica's id is read from, or drawn
 * into, the directory. A damaged directory, another cluster's, or one in use is refused: 0, MU_EIO, MU_EBUSY,
 * MU_ECORRUPT, MU_EVERSION, MU_EINVAL. Entries up to the application's own position are delivered again from
 * the snapshot on; the application skips what it has. CONFIG's texts are copied. restore() may be called
 * before this returns. After a failure the caller ends: handles of the loop may be left open. */
int log_replica_open(const struct log_config *config, struct log_replica **ret, struct mu_err *err);
/* Stops cleanly (hands leadership over when it leads, waiting one election time-out at most), then calls DONE
 * on the loop. Proposals and calls that are open end with MU_EUNKNOWN and MU_ECONNECT before. May be called
 * from any callback of ours. */
void log_replica_close(struct log_replica *r, void (*done)(void *arg), void *arg);

/* Proposes one entry of COUNT parts (copied). CODE in the callback: 0 committed at POS (committed() was
 * called before), MU_ENOTLEADER (certainly not in the log), MU_EUNKNOWN (may still commit). Returns 0,
 * MU_ENOTLEADER, MU_ELIMIT, MU_EBUSY (too much in flight). */
typedef void (*log_proposed)(void *arg, int code, uint64_t pos);
int log_replica_propose(struct log_replica *r, int64_t time_usec, const struct log_part *parts, size_t count,
			log_proposed cb, void *arg);
/* It leads at this moment; the role hook reports a change a little later. */
bool log_replica_accepts_proposals(const struct log_replica *r);
/* For how long writes to the log have been outstanding without one of them ending. */
unsigned log_replica_write_wait_msec(const struct log_replica *r);
enum {
	LOG_IN_FLIGHT_BYTES = 8 << 20,
	LOG_IN_FLIGHT_ENTRIES = 1024
}; /* MU_EBUSY beyond; both well below the trailing entries */

/* Writes the replica's identity again, and its directory if that is gone. 0 or MU_EIO. */
int log_replica_save_identity(const struct log_replica *r);
uint64_t log_replica_id(const struct log_replica *r);
enum log_role log_replica_role(const struct log_replica *r);
uint64_t log_replica_leader(const struct log_replica *r); /* id, 0 unknown */
uint64_t log_replica_pos(const struct log_replica *r);	  /* last delivered by committed */
const struct mu_hash *log_replica_chain(const struct log_replica *r);
/* Asks a majority whether this replica still leads. CB comes exactly once, at once if no message is needed. With 0,
 * log_replica_pos covers every entry that any leader had committed before this call; the other code is MU_ENOTLEADER.
 * A leader that hears no majority steps down within two election time-outs. */
typedef void (*log_confirmed)(void *arg, int code);
void log_replica_confirm(struct log_replica *r, log_confirmed cb, void *arg);
/* A replica knows no members until it is one of them. While a new one copies the log it passes through earlier
 * memberships, which say nothing about the cluster as it is now. */
size_t log_replica_members(const struct log_replica *r, struct log_member *ret, size_t cap);
bool log_replica_peer_up(const struct log_replica *r,
			 uint64_t id); /* connected, and heard from within an election timeout */
/* Whether this replica is empty and has learnt that its cluster exists without it. */
bool log_replica_waits_to_be_added(const struct log_replica *r);
bool log_replica_is_member(const struct log_replica *r);

/* The number of voters, and how many of them are up, this replica included. Returns whether a majority is up or
 * a leader, which has one, is in reach. False for a replica that is not a member yet. */
bool log_replica_quorum(const struct log_replica *r, unsigned *ret_voters, unsigned *ret_up);

/* For a replica that ends now and discards its log: what lets it vote safely at its next start. */
void log_replica_floor(const struct log_replica *r, uint64_t *ret_term, uint64_t *ret_index);
void log_replica_resume(struct log_replica *r);
/* Call once a position has been applied that a leader confirmed after the loss. Returns whether the replica votes
 * again; if not, call it again later. */
bool log_replica_rejoin(struct log_replica *r);

void log_replica_snapshot_ready(struct log_replica *r, const struct log_pointer *pointer);
void log_replica_install_ready(struct log_replica *r, const struct log_pointer *pointer, bool ok);

/* Messages between controllers over the same proven, encrypted connections. BYTES are copied; at most 16 MiB.
 * KIND below 0xff00. send: may be lost. call: CB exactly once, later, with 0 and the answer (borrowed),
 * MU_ETIMEOUT, or MU_ECONNECT. Both return 0, or MU_ECONNECT (not connected at this moment), MU_EBUSY (too
 * much is queued for that peer), MU_ELIMIT; then CB is never called. */
typedef void (*log_answered)(void *arg, int code, struct mu_view bytes);
int log_replica_send(struct log_replica *r, uint64_t to, uint16_t kind, struct mu_view bytes);
int log_replica_call(struct log_replica *r, uint64_t to, uint16_t kind, struct mu_view bytes,
		     unsigned timeout_msec, log_answered cb, void *arg);
void log_replica_answer(struct log_replica *r, struct log_reply_to *reply,
			struct mu_view bytes); /* takes REPLY */

/* Membership: leader only, one at a time, and only while the voters that are up and level are a majority of
 * the old and of the new membership. Returns 0, then CB comes exactly once with 0 or a code (POS
 * is 0); or MU_ENOTLEADER, MU_EBUSY, MU_ENOENT, MU_EEXIST, MU_ENOQUORUM, MU_ENOTREADY with what is missing in ERR, and CB
 * never comes. add: joins as a replica that follows the log without a vote; id 0: whoever proves the key at
 * that address and is empty. promote: becomes a voter when level (MU_ETIMEOUT after 60 s). remove: of the
 * leader itself hands leadership over and ends with MU_ENOTLEADER: ask the next leader. transfer: needs only its target; MU_ETIMEOUT
 * when the other does not lead after one election time-out. */
int log_replica_add(struct log_replica *r, const struct log_member *m, log_proposed cb, void *arg,
		    struct mu_err *err);
int log_replica_promote(struct log_replica *r, uint64_t id, log_proposed cb, void *arg, struct mu_err *err);
int log_replica_remove(struct log_replica *r, uint64_t id, log_proposed cb, void *arg, struct mu_err *err);
int log_replica_transfer(struct log_replica *r, uint64_t to /* 0: the most level voter */, log_proposed cb,
			 void *arg, struct mu_err *err);
/* Starts a transfer of leadership to the voter TO even while other voters are down. 0, MU_ENOTLEADER, MU_EBUSY,
 * or MU_ENOTREADY if TO is not an up-to-date voter. */
int log_replica_hand_over(struct log_replica *r, uint64_t to);
/* While AVOID is set, a transfer without a named target goes to ID only if no other voter is up. */
void log_replica_avoid_leader(struct log_replica *r, uint64_t id, bool avoid);
/* Offline: makes a cluster of one out of DIR (an operator has lost the others). New replica id and cluster
 * generation: the others, should they come back, are shut out. Runs its own loop; DIR must not be in use. 0,
 * or as log_replica_open. */
int log_replica_recover(const char *dir, const char *name, const char *address, struct mu_err *err);

/* Counters for sdiag and metrics. */
struct log_stats {
	uint64_t proposed, committed, bytes, apply_usec_max, loop_stall_usec_max,
	    loop_stalls, loop_stall_cpu_usec_max; /* stall: core thread busy over 10 ms; of it, on a CPU */
	uint64_t elections, snapshots, installs, held, dropped;
	uint64_t last_commit_latency_usec;
};
void log_replica_stats(struct log_replica *r, struct log_stats *ret, bool reset_max);
uint64_t log_replica_busy_usec(const struct log_replica *r); /* CPU time of this iteration of the loop so far */
uint64_t log_replica_iteration(const struct log_replica *r); /* the number of this iteration, from 1 */

#endif
