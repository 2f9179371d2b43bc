/* query/check/check.h: reads all of a view, so that RocksDB verifies its checksums. */
#ifndef QUERY_CHECK_CHECK_H
#define QUERY_CHECK_CHECK_H

#include "query/store/view.h"

/* Zero at first. It stays valid when the view is opened again. The owner frees KEY. */
struct view_check_cursor {
	unsigned family;
	struct mu_buf key; /* the last one read */
	bool done;
};

/* Opens DIR read-only for view_check_step, with a small cache: a check reads nothing twice. Returns as view_open does. */
int view_check_open(const char *dir, struct view **ret, struct mu_err *err);

/* Reads about MAX_BYTES more, and checks that the archive has no gap. V must be open read-only: the writer's cache
 * would hide damage. Returns 0, MU_ECORRUPT or MU_EIO. Blocks. */
int view_check_step(struct view *v, struct view_check_cursor *cursor, size_t max_bytes, struct mu_err *err);

/* Opens DIR read-only and checks all of it, and its state against the recorded digest. Returns as view_open does,
 * or MU_ENOTREADY if its history was still being copied. */
int view_open_checked(const char *dir, struct view **ret, struct mu_err *err);

#endif
