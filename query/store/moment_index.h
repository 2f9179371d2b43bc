/* query/store/moment_index.h: interface of moment_index.c. */
#ifndef QUERY_STORE_MOMENT_INDEX_H
#define QUERY_STORE_MOMENT_INDEX_H

#include "query/store/store.h"

int view__moments(struct view_batch *b, const struct view_entry *entry, struct mu_err *err);
/* The part of that which notes the last change of the jobs that ENTRY has also purged. */
void view__moments_of_purged(struct view_batch *b, const struct view_entry *entry);

enum {
	JOB_KEY_BYTES = 1 + 4 + 8,
	ACT_KEY_BYTES = 1 + 8 + 8 + 4,
	REFUSAL_KEY_BYTES = 1 + 8 + 4,
};
size_t view__moment_name_key(uint8_t *out, uint8_t kind, const void *name, size_t len, uint64_t pos);

/* One event as its encoding shows it. */
struct face {
	uint32_t kind; /* tag of its body */
	struct mu_view author, request, body;
};
void view__moment_event_face(struct mu_view event, struct face *ret);
void view__moment_author(Mu__Moment *m, const struct face *e, uint32_t part, struct mu_arena *arena);

enum { REUSE_KEY_BYTES = 1 + 8 + 1 + 4 };
/* Once job IDs have wrapped, each new job's ID is stored under the entry and the row that created it. */
void view__moment_reuse_key(uint8_t out[REUSE_KEY_BYTES], uint64_t pos, uint32_t row);

#endif
