/* query/store/store.h: what the files of this room share about the RocksDB directory. Room-internal.
 *
 * Owns: the column families, the keys and values in them, small helpers over RocksDB's C interface.
 * Leaves to others: what is written when (apply.c, hist.c, ckpt.c, image.c).
 *
 * All numbers in keys are big-endian, so that byte order is number order; numbers in values are big-endian
 * too.
 *
 * prefixes.def has the keys of the index, and those of meta that begin with a capital letter.
 *
 *   meta   "format"  -> u32 VIEW_FORMAT
 *          "tip"     -> tip (below) of the present
 *          "fill"    -> tip of the history being filled in; "fill_to" -> tip that it must reach
 *          "life"    -> i64, the longest time from submission to end of any job in history
 *          "copy"    -> u64, position of a full checkpoint that is not complete yet
 *          "cut"     -> Mu__Cut
 *          "records_pos" -> u64, position up to which no job record was dropped (lost_records.h)
 *          "flush"   -> u64, written by release 0.4.0; not read
 *   rows   kind, key -> row; kind | 0x80 for the rows of the history being filled in
 *   hist   u32 job, u32 record -> u64 pos, u8 flags, HistRow
 *   entry  u64 pos -> chain, digest, u8 digest known, 32 header bytes, u32 parts,
 *                     and for each part u8 kind, leaf, u32 length
 *   part   u64 pos, u32 n -> bytes of an event, or the 32-byte hash of a blob; empty: forgotten
 *   blob   hash -> bytes, which RocksDB compresses with zstd; empty: forgotten
 *   ckpt   u64 pos, type, kind, key -> u8 gone, row
 *
 *   tip    u64 pos, i64 time_usec, chain, digest */
#ifndef QUERY_STORE_H
#define QUERY_STORE_H

#include <limits.h>
#include <pthread.h>
#include <rocksdb/c.h>
#include <stdatomic.h>
#include <string.h>

#include "proto/base/map.h"
#include "proto/config/keep.h"
#include "query/store/dirty_rows.h"
#include "query/store/forecast_cache.h"
#include "query/store/live.h"
#include "query/store/recent_rows.h"
#include "query/store/prefixes.h"
#include "query/store/view.h"

enum view_cf {
	VIEW_META,
	VIEW_ROWS,
	VIEW_HIST,
	VIEW_INDEX,
	VIEW_ENTRY,
	VIEW_PART,
	VIEW_BLOB,
	VIEW_CKPT,
	VIEW_CFS
};
extern const char *const view__family_names[VIEW_CFS];

enum {
	VIEW_FORMAT = 2,
	VIEW_HEADER = 32,     /* an entry's header, as log/entry/entry.h draws it */
	VIEW_PART_HEADER = 8, /* u32 length, u8 kind, three zero bytes */
	VIEW_PART_EVENT = 1,
	VIEW_PART_BLOB = 2,
	VIEW_PART_PASSED = 0x40, /* bit: an event that was passed over, and is by all who fold the archive */
	VIEW_PART_GONE = 0x80, /* bit: the bytes are the leaf and u32 length of what is no longer kept */
	VIEW_GONE_BYTES = MU_HASH_BYTES + 4,
	VIEW_ENTRY_HEAD = 2 * MU_HASH_BYTES + 1 + VIEW_HEADER + 4, /* fixed part of an entry record */
	VIEW_LEAF_BYTES = 1 + MU_HASH_BYTES + 4,
	VIEW_TIP_BYTES = 8 + 8 + 2 * MU_HASH_BYTES,
	VIEW_KEY_MAX = 1 + SCH_KEY_MAX,
	VIEW_SHADOW = 0x80,	    /* kind bit of rows that belong to the history being filled in */
	VIEW_PARTS_MAX = 4096,	    /* as LOG_PARTS_MAX */
	VIEW_HIST_HEAD = 8 + 8 + 1, /* positions and flags before a HistRow */
	VIEW_HIST_SUPERSEDED = 1,   /* flag: the job went on in a later record (requeue) */
	VIEW_HIST_REQUEUED = 2,	    /* flag: the job had finished with this run, and was requeued afterwards */
	VIEW_HIST_REDUCED = 4,	    /* flag: only usage reports may read it; see reduced_record.h */
	VIEW_PAST_STATES = 4,	    /* past States kept for --at; each as large as State was then */
};

/* What is applied: the position and what stands at it. */
struct view_tip {
	uint64_t pos;
	int64_t time_usec;
	struct mu_hash chain, digest;
};

/* A sequence of entries being applied, with its rows and its checkpoints. The present is one; history that is
 * filled in below it, after a snapshot was received, is another. */
struct view_line {
	uint8_t shadow; /* 0 or VIEW_SHADOW */
	const char *tip_key;
	struct view_tip tip;
	struct mu_map node_faces; /* name -> hash of a node's face, as last seen (moment.c) */
	/* Checkpoints. */
	struct dirty_rows dirty;
	bool
	    dirty_known; /* false after a start that did not follow a checkpoint: the next one must be full */
	uint64_t weight; /* cost of folding from the last checkpoint on (see ckpt.c) */
	uint64_t last_pos;			 /* last checkpoint's position; 0: none */
	uint64_t full_rows;			 /* rows of the last full one */
	uint64_t delta_rows;			 /* rows of the deltas since */
	unsigned deltas;			 /* how many */
	int64_t growth;				 /* rows that State has gained since, at least */
	const rocksdb_snapshot_t *copy_snapshot; /* a full checkpoint is being copied */
	struct view_scan *copy;
	uint64_t copy_pos, copy_rows;
};

/* A past State that queries read. */
struct view_past {
	uint64_t pos; /* 0: free */
	uint64_t used;
	unsigned readers;
	struct sch_state *state;
	pthread_mutex_t reading; /* one State belongs to one thread at a time */
};

struct view {
	rocksdb_t *db;
	rocksdb_cache_t *cache;
	rocksdb_options_t *options[VIEW_CFS];
	rocksdb_column_family_handle_t *cf[VIEW_CFS];
	rocksdb_readoptions_t *read;
	rocksdb_writeoptions_t *write;
	pthread_mutex_t log_lock; /* held for each write */
	char *log_error;	  /* of the first write that failed; see write.c */
	char dir[PATH_MAX];
	bool read_only;
	bool opens_lazily; /* see view__open_lazily */

	pthread_mutex_t writer; /* apply, switch, backfill, close */
	struct view_line now, fill;
	struct view_tip fill_to; /* pos 0: nothing is being filled in */
	struct sch_state *fill_state;
	int64_t life_usec;
	uint64_t records_pos, records_unchecked_pos; /* the entries after the first, up to the second, may lack records */

	pthread_mutex_t lock; /* tip as readers see it, and what follows */
	pthread_cond_t moved;
	struct view_tip seen;
	struct mu_err damage; /* the first that a read or write met */
	unsigned private_data; /* enum view_private */
	bool public_wckeys;    /* all users may list WCKeys */
	/* Retention: what the configuration asks for, and what was let go. */
	int64_t keep_sec[MU_KEEP_TIERS];
	int64_t brief_sec;		  /* how long an environment outlives its job; 0: the site keeps them */
	bool has_undo_stamps;		  /* see blob.c; the writer's lock guards it */
	bool has_store_flags;		  /* the configuration sets AccountingStoreFlags */
	int64_t kept_usec[MU_KEEP_TIERS]; /* what ended before is gone; 0: nothing is */
	uint64_t cut_pos;		  /* entries up to it are gone; 0: none */
	int64_t cut_usec;

	pthread_mutex_t live_lock; /* held to change LIVE, and to take a snapshot of it */
	struct live live;

	struct recent_rows recent;
	pthread_mutex_t past_lock;
	struct view_past past[VIEW_PAST_STATES];
	struct live past_rows[VIEW_PAST_STATES]; /* the most recently used first */
	uint64_t past_clock;
	struct forecast_slot forecasts[2 * FORECAST_KINDS]; /* of the present, then of the past */
	struct cpu_share pending_stories; /* dividing the waits of pending jobs */
	struct view_stats stats;
};
enum view_private {
	VIEW_PRIVATE_JOBS = 1,
	VIEW_PRIVATE_NODES = 2,
	VIEW_PRIVATE_ACCOUNTS = 4,
	VIEW_PRIVATE_USERS = 8,
	VIEW_PRIVATE_USAGE = 16,
	VIEW_PRIVATE_RESERVATIONS = 32,
	VIEW_PRIVATE_EVENTS = 64,
	VIEW_PRIVATE_PARTITIONS = 128
};

/* Rows and history records of the batch being built: seen before they are written. */
struct view_pending {
	struct mu_map map; /* kind, key -> struct view_pending_row; history under kind VIEW_PENDING_HIST */
	struct mu_buf index; /* changes of the index that wait to be sorted (batch.c) */
	struct mu_map stamps; /* a blob's use -> int64_t, its latest time (blob.c) */
	struct mu_arena arena;
};
#define VIEW_STAGED_CUT "staged_cut" /* meta: the statement that base.c is taking over */
#define VIEW_RECORD_WAITED 0x80000000u /* bit of a record of a job that ended while it waited */
/* Bit of the record of a node failure that a late report of the run's end has replaced. It counts only at the
 * times when the job was pending in between. */
#define VIEW_RECORD_REPLACED 0x20000000u
#define VIEW_RECORD_RESIZED 0x40000000u /* bit of a record of what a job had until it gave nodes back */
enum { VIEW_PENDING_HIST = 0xF0 };
struct view_pending_row {
	bool gone;
	struct mu_view bytes;
	uint64_t entry_pos; /* of a history record: the entry that wrote it last */
};

/* One batch under construction for LINE. */
struct view_batch {
	struct view *v;
	struct view_line *line;
	rocksdb_writebatch_t *wb;
	struct view_pending pending;
	int64_t life_usec;
	struct view_record_count *replay; /* not NULL: the entry is an old one, and only missing records are written */
	int64_t stale_day; /* 1 + the day whose roll-up the batch invalidated last */
	struct mu_err read_error; /* set by a failed read while building; the batch is then never written */
};

/* Like view_open for reading, but a table is opened only when it is read. That holds few descriptors, and does not keep
 * the space of replaced tables, but a read fails if the writer has deleted its table meanwhile. */
int view__open_lazily(const char *dir, struct view **ret, struct mu_err *err);
/* Takes RocksDB's MESSAGE (freed) and turns it into a code: MU_ECORRUPT, MU_EDISKFULL or MU_EIO. */
int view__fail(struct mu_err *err, char *message, const char *doing);
/* view__fail, and V remembers damage, also where the caller ignores the error. */
int view__fail_in(struct view *v, struct mu_err *err, char *message, const char *doing);
/* The value of KEY appended to OUT: 0, MU_ENOENT or an error. SNAPSHOT options READ may be NULL. */
int view__get(struct view *v, const rocksdb_readoptions_t *read, enum view_cf cf, const void *key, size_t len,
	      struct mu_buf *out, struct mu_err *err);
/* 1 if KEY exists, 0 if not, or an error. */
int view__has(struct view *v, enum view_cf cf, const void *key, size_t len, struct mu_err *err);
void view__put(struct view *v, rocksdb_writebatch_t *wb, enum view_cf cf, const void *key, size_t len,
	       const void *value, size_t value_len);
void view__del(struct view *v, rocksdb_writebatch_t *wb, enum view_cf cf, const void *key, size_t len);
bool view__has_range_deletions(enum view_cf cf);
/* Removes every key in [FROM, TO). */
void view__del_range(struct view *v, rocksdb_writebatch_t *wb, enum view_cf cf, struct mu_view from,
		     struct mu_view to);
/* Does not sync. After a failure, all later writes fail too. Any thread. */
int view__write(struct view *v, rocksdb_writebatch_t *wb, const char *doing, struct mu_err *err);

/* Iterates over [FROM, TO) of one family; TO empty: to its end. It gives every record, or stops with an error; scan.c
 * says how. Zero-initialise; done with view__scan_done (cleanup attribute). It must not be moved in memory. */
struct view_scan {
	struct view *v; /* is told of damage; may be NULL if it is strict */
	bool bulk;	/* set beforehand: it reads much, and once, so it bypasses the cache */
	bool strict;	/* set beforehand: it also gives the records of deleted ranges that are still on disk */
	enum view_cf cf;
	const rocksdb_snapshot_t *own_snapshot;
	rocksdb_readoptions_t *read, *filter_read;
	rocksdb_iterator_t *it, *filter;
	unsigned lookups;      /* since the last seek */
	struct mu_err failure; /* of a look-up or of FILTER */
	uint8_t upper[VIEW_KEY_MAX + 64];
};
void view__scan(struct view *v, const rocksdb_snapshot_t *snapshot, enum view_cf cf, struct mu_view from,
		struct mu_view to, struct view_scan *scan);
/* Begins at the last key that is not above LAST, for view__scan_prev. */
void view__scan_back(struct view *v, enum view_cf cf, struct mu_view last, struct view_scan *scan);
void view__scan_seek(struct view_scan *scan, struct mu_view from);
bool view__scan_valid(const struct view_scan *scan);
struct mu_view view__scan_key(const struct view_scan *scan);
struct mu_view view__scan_value(const struct view_scan *scan);
void view__scan_next(struct view_scan *scan);
void view__scan_prev(struct view_scan *scan);
int view__scan_end(const struct view_scan *scan, const char *doing,
		   struct mu_err *err); /* 0, or why it stopped early */
void view__scan_done(struct view_scan *scan);

/* Turns PREFIX in place into the key that ends the range of all keys beginning with it; returns its length
 * (0: no end). */
size_t view__after_prefix(uint8_t *prefix, size_t len);
void view__tip_pack(const struct view_tip *tip, uint8_t out[VIEW_TIP_BYTES]);
int view__tip_unpack(struct mu_view bytes, struct view_tip *ret);
int view__tip_read(struct view *v, const rocksdb_readoptions_t *read, const char *key, struct view_tip *ret,
		   struct mu_err *err);

void view__count(struct view *v, uint64_t *counter, uint64_t n); /* a counter in v->stats */

#endif
