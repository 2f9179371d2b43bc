/* query/read/dependency.h: completes job rows with the progress of long dependency lists, which is stored in rows of
 * its own (DependencyRow). Clients only see complete rows. */
#ifndef QUERY_READ_DEPENDENCY_H
#define QUERY_READ_DEPENDENCY_H

#include "query/read/source.h"

/* False if no job of S has such progress, so that a listing need not look for it. */
bool dependency_rows_exist(struct source *s);

/* If job row *ROW, which has KEY, lacks progress, points *ROW to a complete copy in COPY. 0 or a database error. */
int dependency_complete(struct source *s, struct mu_view key, struct mu_view *row, struct mu_buf *copy,
			struct mu_err *err);

#endif
