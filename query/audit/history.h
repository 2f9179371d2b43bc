/* query/audit/history.h: the verbs over a whole archive: replay, verify, dump. For muster-history (offline, on a
 * view opened for reading) and for a controller that answers the same.
 *
 * Owns: walking the archive. Leaves to others: options, printing of results, following a live log (view_wait
 * and hist_dump). */
#ifndef QUERY_HISTORY_H
#define QUERY_HISTORY_H

#include "query/audit/dump.h"
#include "query/store/lost_records.h"
#include "query/store/store.h"
#include "query/store/view.h"

/* What a replay came to. */
struct hist_replay {
	uint64_t first, last;	      /* positions folded; 0 and 0: none */
	uint64_t events;	      /* event parts folded */
	uint64_t voided;	      /* of them, events that did not fit */
	uint64_t passed;	      /* positions that the controllers passed over, as this replay did */
	uint64_t digests_checked;     /* positions at which a recorded digest was there to compare with */
	struct mu_hash chain, digest; /* at LAST: recomputed from the entries, not read */
	int64_t time_usec;
	struct view_record_count records; /* that these entries should have left; hist_walk does not count them */
};
/* Tells how far a replay has come, every 1,024 entries; a non-zero return ends it and is returned. May be
 * NULL. */
typedef int (*hist_progress)(void *arg, uint64_t pos, uint64_t to);

/* Calls OBSERVER with each position of every later replay, walk and audit in this process. For a program with one
 * thread that reads. */
void hist_observe(void (*observer)(uint64_t done, uint64_t total));

/* Folds the archive through sch_evolve over FROM..TO (0: from the first entry, up to the applied position),
 * beginning with an empty State at position 1, else with the State of FROM - 1. Chain and digest are
 * recomputed and compared at every position. 0; MU_ECORRUPT with *RET_BAD the first position at which
 * something differs or is missing; MU_EVERSION (an event that this version does not know; *RET_BAD);
 * MU_ENOENT (FROM is not in the archive). Blocks: some 10 us an event. RET is filled as far as it got. */
int hist_replay(struct view *v, uint64_t from, uint64_t to, hist_progress progress, void *arg,
		struct hist_replay *ret, uint64_t *ret_bad, struct mu_err *err);

/* Replays the retained entries that an earlier release has applied, and writes the job records that it dropped. Returns
 * soon after *STOP is set, and goes on from there at the next call. After an entry that cannot be replayed, it goes on at
 * the next checkpoint, and returns the first error at the end. RET_RESTORED is set on failure too. */
int hist_restore_records(struct view *v, const _Atomic bool *stop, uint64_t *ret_restored, struct mu_err *err);

/* Sees each event of a walk twice: before it is folded (VERDICT NULL) and after. STATE is as it is then.
 * Borrowed for the call. A non-zero return ends the walk and is returned. */
typedef int (*hist_event)(void *arg, const struct sch_state *st, const struct sch_at *at,
			  const uint8_t *event, size_t len, const struct sch_verdict *verdict);
/* hist_replay that shows each event to EVENT. */
int hist_walk(struct view *v, uint64_t from, uint64_t to, hist_event event, void *arg,
	      struct hist_replay *ret, uint64_t *ret_bad, struct mu_err *err);

/* Shows each entry FROM..TO (0: up to the applied position) with its events; nothing is folded or checked.
 * Borrowed for the call. A non-zero return ends it and is returned. MU_ENOENT, MU_ECORRUPT. */
typedef int (*hist_entry)(void *arg, uint64_t pos, int64_t time_usec, const struct mu_view *event,
			  size_t count);
int hist_entries(struct view *v, uint64_t from, uint64_t to, hist_entry entry, void *arg, struct mu_err *err);

/* What deciding again came to. */
struct hist_audit {
	uint64_t passes, equal; /* slices in the range that were decided again; that came out the same */
	uint64_t unchecked;	/* by another planner version, or over a State that is no longer kept */
	uint64_t starts;	/* jobs that they started */
	uint64_t last_pos;	/* of the last decision in the range */
	uint32_t planner;	/* the version that this program is */
};
/* Decides every recorded slice FROM..TO (0: all) again over the State at its basis and compares what comes of
 * it with what was recorded, byte for byte. 0; MU_ECORRUPT with *RET_BAD the position of the first that
 * differs and both of them in DIFFERENCE (text lines; may be NULL); else as hist_replay. */
int hist_audit(struct view *v, uint64_t from, uint64_t to, struct hist_audit *ret, uint64_t *ret_bad,
	       struct mu_buf *difference, struct mu_err *err);

/* The planner version whose decisions hist_audit can check. */
uint32_t hist_planner_version(void);

/* Consecutive decisions of one other planner version, over states of one feature level. */
struct hist_range {
	uint64_t from, to; /* positions of the first and the last */
	uint64_t decisions;
	uint32_t planner, level;
};
/* hist_audit that also appends a struct hist_range to RANGES for each run of decisions that only another
 * planner version can check. They count as unchecked in RET. */
int hist_audit_ranges(struct view *v, uint64_t from, uint64_t to, struct hist_audit *ret, struct mu_buf *ranges,
		      uint64_t *ret_bad, struct mu_buf *difference, struct mu_err *err);

/* Prints the entries FROM..TO (0: from the first archived, up to the applied position), one line for each
 * part, as query/audit/dump.h shows. Entries whose parts are no longer all kept are printed as one line of kind
 * "forgotten". 0, what SINK returned, MU_ENOENT, ... */
int hist_dump(struct view *v, uint64_t from, uint64_t to, bool json, dump_sink sink, void *arg,
	      struct mu_err *err);

#endif
