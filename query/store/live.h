/* query/store/live.h: the current rows in memory, with indexes of the jobs.
 *
 * Queries of the present read a snapshot of this copy, so their cost depends neither on RocksDB's deleted keys
 * nor on jobs that they do not return. It is derived: built when the database opens, changed after each batch,
 * never stored. The answers to requests are left out.
 *
 * An index maps (attribute, hash of its value, job ID / 64) to a bit for each of those 64 jobs. Values with
 * equal hashes share their entries, so whoever reads an index applies the real filter afterwards. */
#ifndef QUERY_STORE_LIVE_H
#define QUERY_STORE_LIVE_H

#include "query/store/tree.h"
#include "sched/sched.h"

struct live {
	struct tree rows; /* by kind and key */
	struct tree jobs; /* the indexes */
	uint64_t pos;	  /* of the last entry that is in it */
	int64_t time_usec;
	struct live_writer *writer; /* made by live_put; a snapshot has none */
};

enum live_attribute {
	LIVE_UID,
	LIVE_USER,
	LIVE_ACCOUNT,
	LIVE_PARTITION, /* of a pending job, each that it may start in */
	LIVE_QOS,
	LIVE_STATE,
	LIVE_NAME,
	LIVE_NODE,
	LIVE_ARRAY,   /* the ID of the job's array */
	LIVE_PLANNED, /* 1: the job is pending, and has a planned start */
	LIVE_QUEUE,   /* see live_queue_term */
};

/* The jobs that have one value of one attribute. */
struct live_term {
	uint64_t value; /* a number, or the hash of a text */
	enum live_attribute attribute;
};
struct live_term live_text(enum live_attribute attribute, struct mu_view value);
struct live_term live_number(enum live_attribute attribute, uint32_t value);

/* The jobs in the queues are indexed by what they wait for, and by classes of priorities that differ by less than 1%. */
enum live_wait { LIVE_NOT_QUEUED, LIVE_WAITS_FOR_NODES, LIVE_WAITS_OTHERWISE };
struct pick_job;
enum live_wait live_wait_of(const struct pick_job *job);
/* Of the terms of one WAIT, those of higher priorities have lower values. */
struct live_term live_queue_term(enum live_wait wait, uint32_t priority);

/* Jobs that match any of the terms. */
struct live_filter {
	const struct live_term *terms;
	size_t count;
};

/* Threads as in tree.h. */
struct live live_snapshot(const struct live *l);
void live_done(struct live *l);
bool live_holds(uint8_t kind);
/* Stores ROW, or removes it if GONE. Does nothing for a kind that is not held. */
void live_put(struct live *l, uint8_t kind, struct mu_view key, struct mu_view row, bool gone);
/* Completes the indexes. Call it after a series of live_put, before a snapshot or live_each_job. A series in order of
 * key is fastest. */
void live_commit(struct live *l);
/* RET is borrowed from L. */
bool live_get(const struct live *l, uint8_t kind, struct mu_view key, struct mu_view *ret);

/* ROW is valid during the call. A result other than 0 ends the walk and is returned. */
typedef int (*live_sink)(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err);
/* The rows of KIND whose key starts with PREFIX and is greater than AFTER (empty: all), in key order. */
int live_each(const struct live *l, uint8_t kind, struct mu_view prefix, struct mu_view after, live_sink sink,
	      void *arg, struct mu_err *err);
/* The jobs above ID AFTER that match all filters, of which there is at least one, in order of ID. */
int live_each_job(const struct live *l, const struct live_filter *filters, size_t count, uint32_t after,
		  live_sink sink, void *arg, struct mu_err *err);
/* The same without reading their rows: SINK gets 64 jobs at a time, as a bit for each ID from FIRST_ID on. */
typedef int (*live_block_sink)(void *arg, uint32_t first_id, uint64_t jobs);
int live_each_block(const struct live *l, const struct live_filter *filters, size_t count, uint32_t from_id,
		    live_block_sink sink, void *arg);
/* Raises the value of TERM to the first that some job has. False if there is none. */
bool live_next_term(const struct live *l, struct live_term *term);

#endif
