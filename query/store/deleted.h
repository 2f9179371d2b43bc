/* query/store/deleted.h: the last rows of deleted accounts, users, associations and QOS, for sacctmgr's WithDeleted.
 * They are kept from feature version 4 on, and never purged. In the index:
 *
 *   'D' row kind, row key, NUL, be64 position of the deletion -> row */
#ifndef QUERY_STORE_DELETED_H
#define QUERY_STORE_DELETED_H

#include "query/store/store.h"

enum { VIEW_DELETED_HEAD = 2, VIEW_DELETED_TAIL = 1 + 8 };

bool view__keeps_deleted(uint8_t kind);
/* Stores the rows that ENTRY deletes. The batch must still have the rows from before ENTRY. */
int view__deleted(struct view_batch *b, const struct view_entry *entry, struct mu_err *err);

#endif
