/* query/check/rescue.h: makes a sound view out of what can be read of a damaged or incomplete one. */
#ifndef QUERY_CHECK_RESCUE_H
#define QUERY_CHECK_RESCUE_H

#include "query/store/keep.h"

/* Gives the empty view TO the cluster state of FROM, which must be intact, and its readable job records, scripts,
 * environments and state histories. The archive of TO begins at that position, with a purge record signed by
 * SIGN. Adds the number of unreadable key ranges to *SKIPPED. After a failure TO is useless. Blocks. */
int view_rescue(struct view *from, struct view *to, keep_sign sign, void *arg, unsigned *skipped,
		struct mu_err *err);

/* Copies V record by record to a new view in DIR, as of one moment. Unlike view_backup it needs only the tables, so it
 * saves a view in use whose other files are damaged. Any thread, beside the writer. Blocks. */
int view_copy(struct view *v, const char *dir, struct mu_err *err);

#endif
