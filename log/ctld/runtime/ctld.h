/* log/ctld/runtime/ctld.h: the inside of musterd: the only place that sees log, sched and query together.
 *
 * Threads: one core thread runs the loop and owns replica, State and everything in struct ctl that is not marked otherwise; nng
 * threads verify requests and post them (edge.c); one projector thread writes the view (project.c); reader threads answer queries
 * (read.c). They meet the core only through ctl_post and the atomics below. */
#ifndef LOG_CTLD_CTLD_H
#define LOG_CTLD_CTLD_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "log/auth/auth.h"
#include "log/ctld/runtime/stamp.h"
#include "log/raft/replica.h"
#include "log/net/wire.h"
#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/base/err.h"
#include "proto/base/map.h"
#include "proto/schema/wire.pb-c.h"
#include "query/store/view.h"
#include "sched/sched.h"

struct ctl_req;
struct log_replica;

/* Bounds, each with the sum that justifies it. */
enum {
	CTL_REQUESTS_MAX = 65536,            /* requests in the core at once, polls and waits among them: 65,536 x 6 KiB is 384 MiB */
	CTL_BATCH_EVENTS = 256,              /* events in one entry: 256 x 700 B stays under an entry's 256 KiB */
	CTL_BATCH_BYTES = 200 * 1024,        /* leaves room for one blob of 48 KiB in an entry of 256 KiB */
	CTL_BLOB_INLINE = 48 * 1024,         /* a larger blob rides in entries of its own before its event */
	CTL_BLOB_SLICE = 4,                  /* pieces of 96 KiB proposed in one round of the loop: some 2 ms with all that follows */
	CTL_BLOBS_HELD = 4096,               /* hashes remembered, so that a submission need not carry its script again */
	CTL_CONF_MAX = 240 * 1024,           /* a configuration, folded; the founding and its author fit beside it */
	CTL_BLOB_MAX = 16 * 1024 * 1024,     /* scripts and environments above are refused */
	CTL_PROJECT_MAX = 64 * 1024 * 1024,  /* bytes waiting for the projector before requests are refused as busy */
	CTL_IN_FLIGHT = 8,                   /* entries proposed and not yet committed */
	CTL_REQUEST_SEC = 12,                /* a request that found no leader for so long is answered */
	CTL_VERDICT_RING = 64,               /* entries whose verdicts are kept for their proposers; > CTL_IN_FLIGHT */
	CTL_DIGEST_EVERY = 1024,
	CTL_RESOLVED_ROWS = 20000,	     /* of one array's tasks in history, some 10 us each */
	CTL_DECIDE_STEPS = 30000,            /* counted steps of one slice, of 0.2 us each */
	CTL_READERS = 3,
	CTL_READ_QUEUE = 4096,
	CTL_POLL_MSEC_MAX = 30000
};

/* Kinds of messages between controllers (log_replica_send and log_replica_call). */
enum ctl_peer_kind {
	CTL_PEER_REQUEST = 1, /* call: Mu__Forward -> Mu__Reply */
	CTL_PEER_READPOS = 2, /* call: "" -> u64 pos (empty answer: not leading) */
	CTL_PEER_HEARD = 3,   /* send: Mu__HeardBatch-like list, see poll.c */
	CTL_PEER_CLOCK = 4,   /* send: i64 wall usec, u32 level, u64 pos, u8 disk_low, name */
	CTL_PEER_DIGEST = 5,  /* send: u64 pos, 32 digest, 32 chain */
	CTL_PEER_IMAGE = 6,   /* call: u64 image id, cursor -> page of rows */
	CTL_PEER_ENTRIES = 7, /* call: u64 from, u32 max bytes -> raw entries */
	CTL_PEER_BASE = 8,    /* call: as IMAGE, of what lies below the archive's cut */
	CTL_PEER_PASSED = 9,  /* call: u64 pos, 32 digest there -> 32 digest there (empty: not that far) */
	CTL_PEER_MEMBER = 10, /* call: "" -> u8, 1: you are a member, 0: you are none (empty: I follow nobody); send: the same, unasked */
	CTL_PEER_STATUS = 600, /* send: Mu__PeerStatus */
	CTL_PEER_CHALLENGE = 1060, /* send: Mu__BootChallenge */
	CTL_PEER_PROBE = 1061, /* call: padding -> "" */
	CTL_PEER_STORAGE = 620, /* send: see storage/repair.h */
	CTL_PEER_INFO = 140   /* send: u8 flags (1: tie-breaker), version */
};

struct ctl;

/* One part of an entry being gathered. */
struct ctl_part {
	uint8_t kind;
	size_t offset, len; /* in ctl_batch.bytes */
	struct ctl_req *req; /* NULL: the controller's own event */
	bool ends_cycle;     /* it is the last decision of a scheduling cycle */
};
struct ctl_batch {
	struct ctl *ctl;
	struct mu_buf bytes;
	struct ctl_part part[CTL_BATCH_EVENTS * 2];
	size_t count;
	bool has_decided;
	bool walks_cluster; /* one of its events does */
	uint64_t term;
};

struct ctl_verdicts {
	uint64_t pos;
	struct sch_verdict *v; /* one per event part */
	size_t count, cap;
	int64_t took_usec[CTL_BATCH_EVENTS]; /* to apply each of them */
};

struct ctl_peer {
	uint64_t id;
	char name[64];
	int64_t ahead_usec; /* its wall clock minus our monotonic one when last heard */
	int64_t heard_msec;
	uint32_t level;
	uint64_t pos;
	bool disk_low;
	bool tie_breaker;
	bool holds_level;
	int64_t storage_msec; /* when it last reported the next two; 0: never */
	bool repairing;
	uint8_t history_percent;
	char version[32]; /* "": it has not sent one */
};

/* A node's long poll. */
struct ctl_poll {
	struct ctl_poll *next; /* of the same node */
	uint8_t due_key[16];   /* in ctl.polls_due: deadline, serial */
	struct wire_call *call;
	struct auth_who who;
	char *node;
	uint8_t base_digest[MU_HASH_BYTES];
	bool has_base;
	uint64_t registered_pos; /* of the registration under which it was accepted */
	uint64_t witnesses_hash;
	int64_t deadline_msec;
};

struct ctl_options {
	const char *conf_path, *log_file;
	char name[64];
	bool foreground, check, clean, follower, change_dir;
	bool no_scheduling, owner_only;
	uint64_t void_pos; /* --void: let that position be passed over */
	const char *void_chain;
	int verbose;
	int64_t clock_skew_usec; /* tests: this controller's clock is off by so much */
};

struct ctl_counters {
	_Atomic uint64_t requests, refused_busy, abandoned, refused_auth, refused_admit, refused_disk, refused_bad, queries, submits;
	_Atomic uint64_t passes, pass_steps, pass_usec_last, pass_usec_max, starts;
	_Atomic uint64_t pass_slices, pass_usec, pass_steps_last, pass_steps_max; /* of whole passes, but slices */
	_Atomic uint64_t pass_depth, pass_planned; /* jobs that waited, that had a planned start, at the last pass */
	_Atomic uint64_t pass_depth_sum, pass_planned_sum;
	_Atomic uint64_t passes_plan_limit; /* that left jobs without a planned start at bf_max_job_test */
};

/* Calls from lower layers into the ones above them. Set once, before any request arrives. */
struct ctl_callbacks {
	void (*elected)(struct ctl *c, uint64_t pos);
	void (*req_landed)(struct ctl *c, struct ctl_req *req);
	void (*retry_waiting)(struct ctl *c);
	void (*follow_route)(struct ctl *c, struct ctl_req *req); /* history server only */
};

struct ctl {
	struct ctl_callbacks on;
	struct ctl_options opt;
	struct mu_arena conf_arena;
	Mu__Config *conf; /* of the local file: addresses, directories, own name */
	const Mu__ControllerConf *self;
	struct auth_keys keys;
	uint32_t slurm_uid;
	char *state_dir, *raft_dir, *view_dir, *run_dir, *socket_path, *pid_path;

	uv_loop_t loop;
	uv_async_t wake;
	uv_timer_t tick;    /* 20 ms housekeeping */
	uv_check_t check;   /* after each round of I/O: flush, decide, wake pollers */
	uv_idle_t spin;     /* runs while a decide slice is owed */
	uv_signal_t sig_term, sig_int, sig_hup, sig_usr2;
	pthread_mutex_t post_lock;
	struct ctl_note *post_first, **post_tail;

	struct log_replica *replica;
	struct sch_state *st;
	struct view *view;
	struct mu_hash chain;
	enum log_role role;
	uint64_t term, leader;
	int64_t leader_seen_msec;
	bool leader_ready;   /* our LeaderElected of this term is committed */
	_Atomic bool founded; /* State belongs to a cluster: before that a controller sends people and nodes to others */
	_Atomic bool removed; /* the others say so: from then on it does the same again */
	int64_t member_asked_msec;
	bool tie_breaker;
	int64_t voters_checked_msec, hand_over_msec;
	int64_t quorum_seen_msec;
	_Atomic unsigned quorum_lost; /* see quorum.c; 0: it is not */
	bool suspect;        /* digests differ without a majority */
	bool closing;
	_Atomic uint32_t feature_version; /* of the cluster, for any thread; 0 before it is founded */
	uint32_t level_offered; /* MU_LEVEL, unless the feature version is held (policy/level_hold.h) */

	struct ctl_batch *batch; /* being gathered; NULL: nothing */
	unsigned in_flight;
	bool decided_in_flight, tick_in_flight, founded_in_flight;
	uint64_t decide_void_pos; /* nothing to decide over this position */
	uint64_t cycles_ended;    /* with nothing to log, or with a last decision that was not rejected */
	struct ctl_verdicts ring[CTL_VERDICT_RING];
	struct mu_hash blob_held[CTL_BLOBS_HELD]; /* blobs committed lately, by their first bytes; for a while (keep.c) */
	struct sch_changes changes;
	struct mu_arena scratch;

	struct ctl_req *sending, **sending_tail; /* submissions whose large blobs are proposed slice by slice */
	struct ctl_req *waiting, **waiting_tail; /* no leader, or to be tried again */
	struct ctl_req *unfinished;              /* applied, and going on in slices: see commit/unfinished.h */
	struct mu_map flying;                    /* request id -> the request whose events are proposed and not settled */
	_Atomic unsigned requests;               /* all ctl_req alive */

	uint64_t poll_serial;
	struct mu_map polls_due; /* deadline and serial -> struct ctl_poll * */
	struct mu_map polls; /* node name -> list of struct ctl_poll: one as a rule, more after a client's retry */
	struct mu_map dirty_nodes; /* node name -> (void *)1 */
	bool all_nodes_dirty;
	char dirty_from[SCH_KEY_MAX + 1]; /* while all are dirty: the last node looked at */
	uint64_t beat_turn;
	struct mu_map heard;       /* node name -> struct ctl_heard * */
	int64_t heard_sent_msec, heard_logged_msec;

	struct ctl_peer peer[LOG_MEMBERS_MAX];
	unsigned peers;
	int64_t clock_sent_msec;
	struct ctl_stamp stamp; /* while it leads */
	bool clock_bad;
	_Atomic int64_t time_base_usec; /* the cluster's time minus clock_boot_usec(): see watch/cluster_time.h */
	_Atomic bool time_verified;
	bool time_awaits_nodes; /* the first node to report may add the cluster's downtime to its time */
	bool election_unlogged; /* it leads, but has not proposed its LeaderElected yet */
	_Atomic int64_t clock_off_usec; /* from our wall clock to the controllers' median; 0 while that is unknown */
	bool disk_low;
	int64_t disk_checked_msec;

	_Atomic bool rebuilding;     /* it lost its log or view, and serves nothing until it has caught up */
	_Atomic bool has_whole_peer; /* see ctl_peer_is_whole */
	_Atomic bool scrub_now;      /* damage is suspected: verify the stored data without waiting */
	struct {
		bool lost_log, began_empty;  /* at this start: the log was replaced; the view held nothing */
		struct log_pointer snapshot; /* Raft is paused until the view reaches it; position 0: it is not */
		uint64_t floor_term, floor_index; /* for log_config */
	} repair;
	uint64_t purges; /* rounds of retention that removed something */

	struct ctl_project *project;
	struct ctl_readers *readers;
	struct ctl_workers *workers;
	struct wire_server *server;
	struct ctl_sealers *sealers;
	struct ctl_counters n;
	struct { uint64_t pos; struct mu_hash digest, chain; } announced[8];
	struct ctl_install *install;
	struct ctl_backfill *backfill;
	struct ctl_base *base;
	struct ctl_keep *keep;
	struct ctl_pass *pass;	   /* positions passed over (pass.c) */
	bool passing;		   /* the entry in hand is one of them */
	struct ctl_follow *follow; /* this is a follower (follow.h): no replica, no State */
	uint64_t replica_id;
	int exit_code;
};

typedef void (*ctl_fn)(struct ctl *c, void *arg);

#endif
