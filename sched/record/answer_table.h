/* sched/record/answer_table.h: the remembered answers to requests, ordered by birth and nonce.
 *
 * There can be a million, so they are stored side by side in blocks. A pointer to an answer is valid only until
 * the table changes. Zero-initialize. Aborts when out of memory. */
#ifndef SCHED_RECORD_ANSWER_TABLE_H
#define SCHED_RECORD_ANSWER_TABLE_H

#include "proto/base/map.h"
#include "sched/record/record_types.h"

struct sch_answer {
	int64_t birth_usec;
	uint8_t nonce[16];
	int32_t code;
	uint32_t job;
	uint64_t pos;
	struct sch_str *text; /* the table does not own it */
};

struct sch_answer_table {
	struct mu_map blocks; /* the highest key that a block may hold -> the block */
	void *last;	      /* the block without an upper bound, or NULL. Most answers are added there. */
	size_t count;
};

struct sch_answer *sch__answers_get(const struct sch_answer_table *table, int64_t birth_usec,
				    const uint8_t nonce[16]);
/* Adds an answer whose other fields are zero. The table must not hold that birth and nonce. */
struct sch_answer *sch__answers_add(struct sch_answer_table *table, int64_t birth_usec,
				    const uint8_t nonce[16]);
/* The answer that follows AFTER, or the first if that is NULL. NULL at the end. */
struct sch_answer *sch__answers_next(const struct sch_answer_table *table, const struct sch_answer *after);
/* The table must not be empty. */
void sch__answers_remove_first(struct sch_answer_table *table);
void sch__answers_done(struct sch_answer_table *table);

#endif
