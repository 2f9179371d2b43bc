/* query/store/keep.h: letting history go, tier by tier, as the configuration asks (proto/config/keep.def).
 *
 * Owns: what goes and in which order, the statement of a cut, and how far each tier was let go. Each
 * controller does this for itself, by the time of its own position, so it needs no entry of the log; State,
 * chain and digests stay what they are.
 *
 * Entries go up to a checkpoint, all at once in one batch: entries, parts, older checkpoints; with them comes
 * a Mu__Cut that says up to where, with which chain value and digest, by whose configuration, signed. Replay
 * then begins with the State of that checkpoint. Everything else goes in small rounds, each a batch; how far
 * a tier was let go is in the first of them, so a kill at any moment only means that the next round goes on.
 * Leaves to others: threads, intervals, keys. */
#ifndef QUERY_KEEP_H
#define QUERY_KEEP_H

#include "proto/config/keep.h"
#include "query/store/archive.h"
#include "query/store/view.h"

/* Signs a cut's statement. */
enum { KEEP_SIGN_BYTES = 64 };
typedef void (*keep_sign)(void *arg, uint64_t pos, const struct mu_hash *statement,
			  uint8_t ret[KEEP_SIGN_BYTES]);

/* What a round came to. */
struct keep_round {
	uint64_t cut_pos; /* entries went up to here; 0: none went */
	uint64_t jobs, details, steps, blobs, moments, checkpoints;
	int64_t due_usec; /* an environment can be purged once the log has an entry of this time; 0: none waits */
	bool more; /* another round at once would find more */
};
/* One round over all tiers, bounded in records. Any thread, one at a time, beside the writer, whom it holds
 * up for a batch (some milliseconds). Nothing happens while history is being filled in. 0 or an error; what
 * was let go stays so. FILE is the daemon's own configuration, which need not be active, or NULL. What it asks to keep
 * for longer stays. */
int view_keep(struct view *v, const Mu__Config *file, keep_sign sign, void *arg, struct keep_round *ret,
	      struct mu_err *err);
/* For a history server, which keeps everything else: purges all environments that are due. By the writer's thread. */
int view_purge_environments(struct view *v, const Mu__Config *file, struct mu_err *err);
/* The shortest span that any tier is kept for, in seconds; 0: everything is kept for ever. Any thread. */
int64_t view_keep_shortest_sec(struct view *v);

/* The statement of the archive's cut, in ARENA: 0, or MU_ENOENT where it was never cut. */
int view_cut(struct view *v, struct mu_arena *arena, Mu__Cut **ret, struct mu_err *err);

/* What lies below the cut, for one who has less: pages as of view_image_read, of an image of a cut archive.
 */
int view_base_read(struct view_image *im, struct mu_buf *cursor, size_t max, struct mu_buf *out,
		   bool *ret_more, struct mu_err *err);
/* Takes a page over; shows nowhere yet. 0, MU_EPROTO, ... */
int view_base_take(struct view *v, struct mu_view page, struct mu_err *err);
/* After the last page, while history is being filled in and its next entry is to be had nowhere: the archive
 * begins at that cut now and is filled in from there. 0; MU_ECORRUPT (the State there is not the one in the
 * statement), MU_EINVAL. By the writer's thread. */
int view_base_done(struct view *v, struct mu_err *err);
/* The same for a view with nothing in it: its present is the State at that cut. Where it fails the view is good for nothing. */
int view_base_begin(struct view *v, struct mu_err *err);

int view__keep_open(struct view *v, struct mu_err *err); /* reads what was let go */
int64_t view__kept_usec(struct view *v, enum mu_keep_tier tier);
/* Whether what ended at USEC is due under TIER's present period, and no later round will go back to it. */
bool view__purge_has_passed(struct view *v, enum mu_keep_tier tier, int64_t usec);
/* The keys of a family from the byte FIRST up to END, which is not included. */
struct view_range {
	enum view_cf cf;
	uint8_t first, end[17];
	size_t end_len;
};
enum { VIEW_CUT_RANGES = 5 };
/* The ranges of the archive that a cut at the entry A removes, in key order. BASE is as for view__cut_batch. */
void view__cut_ranges(const struct view_archived *a, uint64_t base, struct view_range ret[VIEW_CUT_RANGES]);
/* Puts the STATEMENT and removes all that lies below the entry A but the checkpoints from the full set at BASE on. */
void view__cut_batch(struct view *v, rocksdb_writebatch_t *wb, const struct view_archived *a, uint64_t base,
		     struct mu_view statement);
void view__cut_set(struct view *v, uint64_t pos, int64_t usec);

#endif
