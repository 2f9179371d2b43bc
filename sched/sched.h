/* sched/sched.h: the deterministic core. State is fold(evolve, events) and nothing else.
 *
 * Owns: State, admission, evolve, decide, rows, digest, orders derived from State.
 * Leaves to others: bytes on disk and wire (log), rows on disk (query), clocks (entries carry time), people
 * (cli). Purity: no clock, randomness, float, I/O, thread, mutable static, pointer or hash order. All work is
 * bounded by counted steps. Not thread-safe: one State belongs to one thread. */
#ifndef SCHED_SCHED_H
#define SCHED_SCHED_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/base/err.h"
#include "proto/base/hash.h"
#include "proto/schema/event.pb-c.h"
#include "proto/schema/level.h"
#include "proto/schema/orders.pb-c.h"
#include "proto/schema/version.h"
#include "proto/schema/why.pb-c.h"
#include "proto/schema/wire.pb-c.h"

#ifndef SCH_PLANNER_VERSION /* the audit's tests build programs of another version */
#define SCH_PLANNER_VERSION 17u
#endif

struct sch_state;

struct sch_state *sch_state_new(void);			/* an empty State at pos 0 */
struct sch_state *sch_state_free(struct sch_state *st); /* NULL is accepted; returns NULL */

/* ---- rows ---- */
enum sch_row_kind {			   /* numbers on disk */
		    SCH_ROW_CLUSTER = 1,   /* Mu__ClusterRow, key "" */
		    SCH_ROW_CONFIG = 2,	   /* Mu__ConfigRow, key "" */
		    SCH_ROW_PARTITION = 3, /* Mu__PartitionRow, key name */
		    SCH_ROW_NODE = 4,	   /* Mu__NodeRow, key name */
		    SCH_ROW_JOB = 5,	   /* Mu__JobRow, key be32 id */
		    SCH_ROW_STEP = 6,	   /* Mu__StepRow, key be32 job, be32 attempt, be32 step */
		    SCH_ROW_ANSWER = 7,	   /* Mu__AnswerRow, key be64 birth, 16 bytes nonce */
		    SCH_ROW_NODE_KEY = 8,  /* Mu__NodeKeyRow, key node name */
		    SCH_ROW_ACCOUNT = 9,   /* Mu__AccountRow, key name */
		    SCH_ROW_USER = 10,	   /* Mu__UserRow, key name */
		    SCH_ROW_ASSOC = 11,	   /* Mu__AssocRow, key be32 id */
		    SCH_ROW_QOS = 12,	   /* Mu__QosRow, key name */
		    SCH_ROW_RESERVATION = 13, /* Mu__ReservationRow, key name */
		    SCH_ROW_ARRAY = 14,	   /* Mu__ArrayRow, key be32 id */
		    SCH_ROW_CATALOG = 15,  /* Mu__CatalogRow, key as in the row */
		    SCH_ROW_CRONTAB = 16,  /* Mu__CronTableRow, key be32 uid */
		    SCH_ROW_TRIGGER = 17,  /* Mu__TriggerRow, key be32 id */
		    SCH_ROW_RECURRING = 18, /* Mu__RecurringRow, key be32 0 */
		    SCH_ROW_WORK = 19,	   /* Mu__WorkRow, key be32 id */
		    SCH_ROW_DEPENDENCY = 20, /* Mu__DependencyRow, key be32 job */
		    SCH_ROW_FAIR_SHARE = 21, /* Mu__FairShareRow, key be32 0 */
		    SCH_ROW_RUN_HISTORY = 22, /* Mu__RunHistoryRow, key be32 uid */
		    SCH_ROW_ACCESS = 23,   /* Mu__AccessRow, key be32 uid */
		    SCH_ROW_KINDS = 24
};
enum { SCH_KEY_MAX = 255 };
struct sch_key {
	uint8_t kind; /* enum sch_row_kind */
	uint8_t len;
	uint8_t bytes[SCH_KEY_MAX];
};

/* Rows that one or more evolve calls changed, without duplicates; complete after sch_entry_done. Zero-initialise. */
struct sch_change {
	struct sch_key key;
	bool gone;	/* the row left State */
	size_t at, len; /* of the row as packed, in sch_changes.rows; LEN 0: not kept */
};
struct sch_changes {
	struct sch_change *v;
	size_t count, cap;
	bool keep_rows;	    /* set by who wants the rows too: evolve packs each for the digest anyway */
	struct mu_buf rows; /* older versions of a row among them */
	struct mu_buf interim; /* with KEEP_ROWS: see sched/interim_rows.h */
	struct mu_buf job_states; /* with KEEP_ROWS: each JobStateChange, after its length as be32 */
};
void sch_changes_reset(struct sch_changes *c); /* KEEP_ROWS stays */
void sch_changes_free(struct sch_changes *c);
/* Appends row I, which is not gone, as the entry left it: to be called before the next entry is folded. 0 or
 * MU_ENOENT. */
int sch_changes_row(const struct sch_state *st, const struct sch_changes *c, size_t i, struct mu_buf *out);

/* Appends the packed row to OUT; 0 or MU_ENOENT. */
int sch_row_pack(const struct sch_state *st, const struct sch_key *key, struct mu_buf *out);
/* Calls SINK for every row of KIND (0: all kinds) in key order; a non-zero return of SINK stops and is
 * returned. */
typedef int (*sch_row_sink)(void *arg, const struct sch_key *key, const uint8_t *row, size_t len);
int sch_rows(const struct sch_state *st, uint8_t kind, sch_row_sink sink, void *arg);
/* Puts one row into a State under construction (checkpoint, snapshot). After the last, sch_load_done derives
 * what is derived and checks that rows refer to each other rightly: 0, MU_EPROTO or MU_ECORRUPT (then the
 * State must be freed). */
int sch_load_row(struct sch_state *st, uint8_t kind, const uint8_t *row, size_t len, struct mu_err *err);
int sch_load_done(struct sch_state *st, struct mu_err *err);

/* Sum modulo 2^256 of BLAKE2b(kind || key length || key || row) over all rows, kept up by evolve. The walk
 * recomputes it (tests). */
void sch_digest(const struct sch_state *st, struct mu_hash *ret);
void sch_digest_walk(const struct sch_state *st, struct mu_hash *ret);
/* For simulations: from now on evolve neither packs nor hashes rows, and sch_digest walks them all instead. A
 * change list may then also name rows that were written without changing. */
void sch_digest_on_demand(struct sch_state *st);

/* ---- reading State ---- */
uint64_t sch_pos(const struct sch_state *st);	  /* entries folded */
int64_t sch_now_usec(const struct sch_state *st); /* time of the last entry folded */
uint32_t sch_level(const struct sch_state *st);
const Mu__ClusterRow *
sch_cluster(const struct sch_state *st); /* borrowed until the next evolve; so are the next four */
const Mu__Config *sch_config(const struct sch_state *st);
const Mu__JobRow *sch_job(const struct sch_state *st, uint32_t id); /* NULL when not in State */
/* The same without alloc, left, gpu_usage and node_count, so that the cost does not grow with the job's nodes. */
const Mu__JobRow *sch_job_summary(const struct sch_state *st, uint32_t id);
/* sch_job, sch_node and the like build each row that they return. This frees those rows, as an evolve does. */
void sch_release_rows(const struct sch_state *st);
/* Whether ID has been issued, and is too recent to be issued again soon. */
bool sch_job_id_is_past(const struct sch_state *st, uint32_t id);
/* Of array ID: how many tasks it has, how many of them wait, run or are ending, and have failed. False when State
 * knows no such array. */
struct sch_array_counts {
	uint32_t tasks, waiting, active, failed, uid;
};
bool sch_array_counts(const struct sch_state *st, uint32_t id, struct sch_array_counts *ret);
/* A job row of array ID: one that has not ended where there is one. NULL as above. */
const Mu__JobRow *sch_array_job(const struct sch_state *st, uint32_t id);
const Mu__JobRow *sch_task(const struct sch_state *st, uint32_t array, uint32_t index); /* NULL: not in State */
const Mu__NodeRow *sch_node(const struct sch_state *st, const char *name);
const Mu__NodeKeyRow *sch_node_key(const struct sch_state *st, const char *name);
/* Whether the node's agent may replace its key now: it is a cloud node that was told to boot, perhaps from a new image. */
bool sch_node_may_change_key(const struct sch_state *st, const char *name);
/* The nodes for which PROGRAM (MU_POWER_RUN_* in proto/value/power.h) became due in (AFTER_POS, UNTIL_POS] and is not
 * logged as run. For SuspendProgram, some may have been deleted. Returns their number; the names are in ARENA. O(nodes). */
size_t sch_power_nodes(const struct sch_state *st, uint32_t program, uint64_t after_pos, uint64_t until_pos,
		       struct mu_arena *arena, char ***ret_names);
/* Whether REFUSAL would be recorded at NOW_USEC: it is new, and no working agent serves the node. */
bool sch_refusal_applies(const struct sch_state *st, const Mu__NodeRefused *refusal, int64_t now_usec);
bool sch_founded(const struct sch_state *st);
uint32_t sch_node_count(const struct sch_state *st);
struct sch_counts {
	uint32_t jobs_pending, jobs_running, jobs_completing, jobs_total;
	uint32_t jobs_planned; /* of those pending, with a planned start */
	uint32_t nodes_total, nodes_idle, nodes_mixed, nodes_allocated, nodes_down, nodes_drain;
	uint64_t gpus_total, gpus_allocated, cpus_total, cpus_allocated;
	uint64_t state_bytes; /* memory held by State */
};
void sch_counts(const struct sch_state *st, struct sch_counts *ret); /* O(1) or O(nodes) */
void sch_job_counts(const struct sch_state *st, struct sch_counts *ret); /* only jobs_*, in O(1) */

/* ---- admit ---- */
/* Refuses EVENT early, over the present State, with the sentence that the client will print; fills in what
 * evolve needs and the client could not know (defaults are left to evolve). EVENT->author must be set.
 * TEST_ONLY callers propose nothing afterwards. 0 or an errors.def code. Pure: never changes State. Bounded
 * by the size of EVENT, never by the number of jobs waiting. */
int sch_admit(const struct sch_state *st, Mu__Event *event, struct mu_err *err);

/* What --test-only refuses although sch_admit accepts it: a job that could never start. sched/forecast.h has the start. */
int sch_test_only(const struct sch_state *st, const Mu__Event *event, struct mu_arena *arena, struct mu_err *err);

/* ---- evolve ---- */
struct sch_at {
	uint64_t pos;	   /* position of the entry: sch_pos + 1 at its first event, then the same */
	uint32_t n;	   /* index of the event within the entry */
	int64_t time_usec; /* from the entry's header */
};
/* What the event came to: the answer for the client that asked. */
struct sch_verdict {
	int code;     /* 0, or why it was voided */
	enum mu_cause cause;
	uint32_t job; /* id given or concerned */
	bool
	    repeated; /* the request id had been answered before: code, job and text are the first answer's */
	bool unfinished; /* it goes on in slices; sch_request_answer has the final verdict after the last */
	char text[256];
};
/* Folds one committed event. Never aborts on content: what does not fit is voided and counted before the
 * first write. MU_EVERSION alone (unknown event type or an unsupported level) stops the replica, with nothing
 * changed. Appends to CHANGES. An event whose request id is known changes nothing and gets the first answer
 * again. */
int sch_evolve(struct sch_state *st, const struct sch_at *at, const uint8_t *event, size_t len,
	       struct sch_verdict *ret_verdict, struct sch_changes *changes, struct mu_err *err);
/* Ends the entry at AT->pos: advances pos (also for an entry without events). */
void sch_entry_done(struct sch_state *st, uint64_t pos, int64_t time_usec, struct sch_changes *changes);

/* Of a request that goes on in slices (sched/state/work.h). */
struct sch_progress {
	uint32_t left;	  /* an estimate, at least 1 */
	const char *unit; /* "jobs" or "nodes" */
};
/* False if no work is left of the request with this ID. */
bool sch_request_unfinished(const struct sch_state *st, const Mu__RequestId *id, struct sch_progress *ret);
/* False if the state has no final answer for it. */
bool sch_request_answer(const struct sch_state *st, const Mu__RequestId *id, struct sch_verdict *ret);
/* How many pieces of work wait for slices. While there is one, a Tick is due. */
uint32_t sch_work_count(const struct sch_state *st);

/* ---- decide ---- */
/* True when the State at this position has something to decide: an event since the last pass could change the
 * outcome, a slice is unfinished, or something is due at sch_now_usec. */
bool sch_wants_decide(const struct sch_state *st);
/* The next moment at which a Tick would make something due (begin time, silence, time limit backstop, purge);
 * 0: none. */
int64_t sch_due_usec(const struct sch_state *st);
/* Whether a request with this ID is refused because its birth time is too far from log time. */
bool sch_request_is_mistimed(const struct sch_state *st, const Mu__RequestId *id);
/* Whether the next decision sets a node DOWN for its silence. */
bool sch_node_loss_is_due(const struct sch_state *st);
struct sch_silence {
	uint32_t watched;     /* nodes that must send heartbeats */
	uint32_t silent;      /* those of them that are shown as not responding */
	uint32_t working, working_silent; /* the same two, without nodes that are drained and empty */
	uint32_t unreachable; /* nodes that once registered and do not respond, also if they are DOWN */
	uint32_t usable;      /* nodes that are up and can be given jobs */
	uint32_t powered_down;
};
/* Visits every node. */
void sch_node_silence(const struct sch_state *st, struct sch_silence *ret);
/* Decides over State with at most BUDGET counted steps. Gives an event in ARENA, or NULL when nothing is to
 * be logged. The same State and budget give the same bytes. Changes nothing. */
int sch_decide(const struct sch_state *st, uint32_t budget_steps, struct mu_arena *arena,
	       Mu__Event **ret_event);
/* The one switch for tests. With it, no class of pending jobs sleeps, and a cycle remembers no answer. That changes no start,
 * plan, preemption, resumption or stop, which tests show by setting it between two calls of sch_decide. Slices end at other places. */
void sch_wake_everything(const struct sch_state *st, bool wakes);

/* ---- what State says of shares and priorities; rows in ARENA, texts of shares borrowed from State ---- */
/* Association number INDEX of the tree, parents before children; MU_ENOENT behind the last. */
int sch_explain_share(const struct sch_state *st, uint32_t index, struct mu_arena *arena, Mu__ShareRow **ret);
/* The parts of a waiting job's priority in its partition number INDEX, as of sch_now_usec; MU_ENOENT when it does not
 * wait or has no such partition. */
int sch_explain_priority(const struct sch_state *st, uint32_t id, uint32_t index, struct mu_arena *arena, Mu__PriorityRow **ret);
/* The living jobs that would stand otherwise, all decided now, were CONFIG folded in first. 0, or the code and sentence with which
 * evolve refuses CONFIG. */
int sch_explain_config(const struct sch_state *st, const Mu__Config *config, struct mu_arena *arena,
		       Mu__PlanRow ***ret, size_t *ret_count, struct mu_err *err);
uint32_t sch_next_waiting(const struct sch_state *st, uint32_t after); /* id of the next waiting job; 0: none */
/* By who vouches for the author, or by his row among the users. */
bool sch_is_operator(const struct sch_state *st, const Mu__Author *author);

/* ---- orders ---- */
/* What should exist on NODE, in ARENA: attempts in job order, digest filled. MU_ENOENT for an unknown node.
 * A wide job's order is folded (AttemptOrder.alloc_repeat) except on its first node. */
int sch_orders(const struct sch_state *st, const char *node, struct mu_arena *arena, Mu__OrderSet **ret);
/* Nodes whose orders the change list touches are found by the job rows in it: this appends the names of the
 * nodes job ID concerns (borrowed until the next evolve). */
size_t sch_job_nodes(const struct sch_state *st, uint32_t id, const char **names, size_t cap);
/* Whether job ID has so many nodes that their orders should not all be made again whenever its row changes. If so,
 * RET gets a hash that changes with whatever the job's orders have in common. What concerns a single node of it also
 * changes that node's row. */
bool sch_wide_job_hash(const struct sch_state *st, uint32_t id, struct mu_hash *ret);
/* The node that has, or last had, to do something for job ID beside running it; borrowed, NULL: none. */
const char *sch_errand_node(const struct sch_state *st, uint32_t id);

#endif
