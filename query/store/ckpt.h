/* query/store/ckpt.h: interface of ckpt.c. */
#ifndef QUERY_STORE_CKPT_H
#define QUERY_STORE_CKPT_H

#include "query/store/store.h"

/* Counts the cost of applying ENTRY again, which makes the next checkpoint due. */
void view__ckpt_weigh(struct view_line *line, const struct view_entry *entry);
/* Remembers the rows of ENTRY for that checkpoint. */
void view__ckpt_touch(struct view_line *line, const struct view_entry *entry);
int view__ckpt_open(struct view *v, struct view_line *line, struct mu_err *err);
/* Behind each batch: writes a delta, begins or goes on with a full set where one is due. */
int view__ckpt_step(struct view *v, struct view_line *line, struct mu_err *err);
/* Begins a full set now, at the line's tip. */
int view__ckpt_full(struct view *v, struct view_line *line, struct mu_err *err);
/* Writes one now, of whichever kind is due, where anything changed since the last. */
int view__ckpt_now(struct view *v, struct view_line *line, struct mu_err *err);
/* The newest complete checkpoint at or before POS (0: none) and the full set that it rests on. */
int view__ckpt_before(struct view *v, uint64_t pos, uint64_t *ret_pos, uint64_t *ret_base,
		      struct mu_err *err);
/* The oldest checkpoint at or after POS; 0 if none can be found. */
uint64_t view__ckpt_after(struct view *v, uint64_t pos);
/* How many rows view_state_at reads from checkpoints for POS, and how many entries it then applies. */
int view__ckpt_distance(struct view *v, uint64_t pos, uint64_t *ret_rows, uint64_t *ret_entries,
			struct mu_err *err);
/* Removes the index records of the checkpoints before the full set at BASE. */
void view__ckpt_cut(struct view *v, rocksdb_writebatch_t *wb, uint64_t base);
/* Removes up to MAX deltas behind position AFTER and before the newest full set at or before UPTO. */
int view__ckpt_thin(struct view *v, uint64_t after, uint64_t upto, unsigned max, uint64_t *ret_count,
		    struct mu_err *err);
void view__ckpt_stop(struct view *v, struct view_line *line); /* drops what is in the making */
void view__ckpt_close(struct view *v, struct view_line *line);
/* view_state_at, also of a position that is not applied yet but taken over (base.c). */
int view__state_at(struct view *v, uint64_t pos, struct sch_state **ret, struct mu_err *err);
/* Folds entries (sch_pos + 1)..TO of the archive into ST, without comparing digests. Adds the keys of the changed
 * rows to CHANGED, which may be NULL. Here and below, a key begins with the kind of its row. */
int view__fold_unchecked(struct view *v, struct sch_state *st, uint64_t to, struct mu_map *changed,
			 struct mu_err *err);
/* The rows of the newest checkpoint at or before POS, if there is one, in key order. */
int view__ckpt_rows(struct view *v, uint64_t pos, live_sink sink, void *arg, struct mu_err *err);
/* Adds the keys of the delta that follows the checkpoint at POS to KEYS. MU_ENOENT if there is none. */
int view__ckpt_next_delta(struct view *v, uint64_t pos, struct mu_map *keys, struct mu_err *err);

#endif
