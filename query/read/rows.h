/* query/read/rows.h: answers a Mu__Query from the view (now) or from a past State (--at), by the same filters. Any
 * thread. */
#ifndef QUERY_ROWS_H
#define QUERY_ROWS_H

#include "query/store/store.h"
#include "query/store/view.h"

/* A client's page ends this long after its first row, so that rows arrive and other queries get their turn.
 * Much shorter pages would be costly: with --json, those after the first are read from a past state. */
enum { QUERY_PAGE_MSEC = 1500 };

struct query_caller {
	uint32_t uid;
	bool operator;	  /* sees what PrivateData hides from others */
	bool is_superuser; /* root or SlurmUser */
	const char *user; /* the name of UID; borrowed; NULL: unknown */
	const uint32_t *groups; /* borrowed */
	size_t group_count;
	uint32_t gid;
	int64_t clock_usec; /* when the caller asked, if the view was up to date then; otherwise 0 */
	unsigned page_msec; /* 0: only bytes bound a page */
};

/* The caller who is AUTHOR; borrows from it. */
struct query_caller query_caller_of(const Mu__Author *author);

/* Packs a Mu__Rows answer's bytes into OUT. Bounded by the page size. 0, MU_EJOBID (a lone unknown job id),
 * MU_EINVAL (bad --at), MU_ENOENT (a moment before the first entry). */
int query_rows(struct view *v, const Mu__Query *query, const struct query_caller *caller,
	       struct mu_arena *arena, Mu__Rows *ret, struct mu_err *err);

/* Whether QUERY needs nothing but the present rows. */
bool query_accepts_preview(const Mu__Query *query);
/* As query_rows, but such a query reads a snapshot of a preview (query/store/live_view.h), unless that is NULL. */
int query_preview_rows(struct view *v, const struct live *preview, const Mu__Query *query,
		       const struct query_caller *caller, struct mu_arena *arena, Mu__Rows *ret, struct mu_err *err);

#endif
