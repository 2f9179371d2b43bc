/* query/store/archive.h: interface of archive.c. */
#ifndef QUERY_STORE_ARCHIVE_H
#define QUERY_STORE_ARCHIVE_H

#include "query/store/store.h"

/* Leaves and chain of ENTRY behind CHAIN; checks it against ENTRY->chain: 0 or MU_ECORRUPT. Puts entry,
 * parts, blobs, time. */
int view__archive(struct view_batch *b, const struct view_entry *entry, const struct mu_hash *before,
		  struct mu_err *err);
/* One archived entry, read whole. */
struct view_archived {
	uint64_t pos;
	int64_t time_usec;
	struct mu_hash chain, digest;
	bool digest_known;
	struct mu_view header;
	uint32_t parts;
	const uint8_t *leaf; /* PARTS records of VIEW_LEAF_BYTES */
	struct mu_buf hold;
};
void view__archived_done(struct view_archived *a);
int view__archived(struct view *v, uint64_t pos, struct view_archived *ret,
		   struct mu_err *err); /* 0, MU_ENOENT, ... */
/* Bytes of part N (blob parts: the blob's bytes) appended to OUT; MU_ENOENT when forgotten. */
int view__archived_part(struct view *v, const struct view_archived *a, uint32_t n, uint8_t *ret_kind,
			struct mu_buf *out, struct mu_err *err);
/* Reads consecutive entries at a fraction of the cost of single look-ups. Zero-initialize. */
struct view_event_scan {
	struct view_scan entries, parts;
};
void view__event_scan_done(struct view_event_scan *scan);
/* The time and events of the entry at POS, in ARENA. POS grows by one with each call. False if the entry is not
 * stored whole; view_entry_get then tells why. */
bool view__event_scan(struct view *v, struct view_event_scan *scan, uint64_t pos, struct mu_arena *arena,
		      struct view_entry *ret);
/* Splits raw entry bytes into header and parts (borrowed; at most VIEW_PARTS_MAX, in ARENA): 0 or MU_EPROTO.
 */
int view__entry_split(struct mu_view raw, struct mu_arena *arena, struct view_entry *ret, struct mu_err *err);
void view__leaf(uint8_t kind, struct mu_view part, struct mu_hash *ret);
/* The chain value in the cut's statement, which must be that of the entry there: 0 or MU_ECORRUPT. */
int view__cut_chain(struct view *v, struct mu_hash *ret, struct mu_err *err);

#endif
