/* query/read/rollup_codec.h: the content of a daily roll-up: job records reduced to what usage reports need.
 *
 * A roll-up keeps each run's interval, not only the day's totals. So it serves any window in any time zone, any
 * caller's rights and any node's downtime, and gives the same sums in the same order as the records do.
 *
 *   content  last_pos, first_sec, text count, texts, runs
 *   text     length, bytes, NUL. Runs refer to texts by number; text 0 is empty
 *   run      length, first_sec, flags, [8-byte record key], and unless ROLLUP_IRREGULAR:
 *            end_sec - day's start, wait_sec, cpus_total, group text, and with ROLLUP_STARTED:
 *            seconds run, billing, [text of a UsageRow with `unused`], nodes
 *   node     name text, cpus, mem_mib, text of an AllocNode with `gres`, and with ROLLUP_ENERGY: joules
 *   group    be32 cpus, partition, QOS, account, user, wckey, reservation, be32 uid; each name ends with NUL
 *
 * Other numbers are LEB128. Parts in brackets are present with ROLLUP_DEVICES; the key also with ROLLUP_IRREGULAR.
 * Any change for records that a release can have written needs a new VERSION in query/store/rollup.c. Pure. */
#ifndef QUERY_READ_ROLLUP_CODEC_H
#define QUERY_READ_ROLLUP_CODEC_H

#include <stdbool.h>

#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/base/map.h"
#include "proto/schema/why.pb-c.h"

enum { ROLLUP_RECORD_KEY_BYTES = 8 };

enum rollup_flag {
	ROLLUP_STARTED = 1,
	ROLLUP_DEVICES = 2,   /* it held GRES */
	ROLLUP_IRREGULAR = 4, /* one interval cannot describe it: read its record */
	ROLLUP_ENERGY = 8,    /* only with ROLLUP_DEVICES: its energy was measured */
};

/* A job record as the writer takes it. */
struct rollup_record {
	const uint8_t *key;
	uint64_t pos;		    /* of the entry that first wrote it */
	int64_t first_sec;	    /* it counts for nothing in a window that ends before this */
	const Mu__JobRow *job;	    /* NULL: irregular. Otherwise first_sec <= eligible, start <= end */
	const Mu__UsageRow *unused; /* unused device time of the whole run; NULL: it held no GRES */
};

/* Zero-initialize, then set DAY_SEC. */
struct rollup_writer {
	int64_t day_sec; /* the day's start */
	int64_t first_sec;
	uint64_t last_pos;
	struct mu_map numbers; /* text -> its number */
	struct mu_buf texts, runs, run, scratch;
};
void rollup_writer_add(struct rollup_writer *w, const struct rollup_record *record);
void rollup_writer_finish(const struct rollup_writer *w, struct mu_buf *out);
void rollup_writer_done(struct rollup_writer *w);

struct rollup_text {
	struct mu_view bytes; /* followed by NUL */
	void *resolved;	      /* NULL at first; for the reader's user */
};

struct rollup_reader {
	uint64_t last_pos; /* the highest rollup_record.pos */
	int64_t day_sec;
	struct rollup_text *text;
	size_t texts;
	struct mu_view runs;
	bool malformed;
};

struct rollup_run {
	unsigned flags;
	const uint8_t *key;
	int64_t start_sec, end_sec; /* equal unless it started */
	int64_t wait_sec;	    /* it was eligible for this long before START_SEC */
	uint32_t cpus_total;
	struct rollup_text *group, *unused;
	int64_t billing;
	struct mu_view rest; /* its nodes */
};

struct rollup_node {
	struct rollup_text *name, *gres;
	uint32_t cpus;
	uint64_t mem_mib, joules;
};

/* Borrows CONTENT, and allocates in ARENA. A roll-up whose runs all begin after UNTIL_SEC reads as empty. */
void rollup_reader_open(struct mu_view content, int64_t day_sec, int64_t until_sec, struct mu_arena *arena,
			struct rollup_reader *ret);
/* The next run that begins by UNTIL_SEC. False at the end, and once R->malformed is set. */
bool rollup_next_run(struct rollup_reader *r, int64_t until_sec, struct rollup_run *ret);
bool rollup_next_node(struct rollup_reader *r, struct rollup_run *run, struct rollup_node *ret);
/* Fills in JOB and SPEC with what a group text names. The names are borrowed from it. */
void rollup_group_job(struct mu_view group, Mu__JobRow *job, Mu__JobSpec *spec);
/* The part of a group text that follows its CPU count, partition and QOS. */
struct mu_view rollup_group_owner(struct mu_view group);

#endif
