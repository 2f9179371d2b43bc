/* query/store/row_patch.h: describes an encoded job row by its difference from a similar one, the base.
 *
 * A patch is a sequence of these, in which all numbers are varints:
 *
 *     2 * n + 1, n bytes of the row, bytes of the base to skip, bytes of the base to copy
 *     2 * n,     n bytes of the row, bytes of the base to copy
 *
 * The second form skips n bytes. Patches exist only in memory. */
#ifndef QUERY_STORE_ROW_PATCH_H
#define QUERY_STORE_ROW_PATCH_H

#include "proto/base/buf.h"

/* Appends the patch, which is never empty, to OUT. Any bytes give a correct patch, but only rows give a short one. */
void row_patch_make(struct mu_view base, struct mu_view row, struct mu_buf *out);
/* Appends the row to OUT. */
void row_patch_apply(struct mu_view base, struct mu_view patch, struct mu_buf *out);

#endif
