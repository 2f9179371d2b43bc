/* query/store/entry_rows.h: turns the change list of an entry into rows for the query database. */
#ifndef QUERY_STORE_ENTRY_ROWS_H
#define QUERY_STORE_ENTRY_ROWS_H

#include "query/store/view.h"

/* Sets the rows, interim rows and job states of ENTRY to copies in ARENA. The entry was the last one applied to ST, and CHANGES
 * has keep_rows. Returns 0, or MU_ENOENT if ST lacks a changed row. */
int view_entry_set_rows(struct view_entry *entry, const struct sch_state *st,
			const struct sch_changes *changes, struct mu_arena *arena);

#endif
