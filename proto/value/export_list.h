/* proto/value/export_list.h: the value of --export, a list whose items may have commas inside quotes. */
#ifndef PROTO_VALUE_EXPORT_LIST_H
#define PROTO_VALUE_EXPORT_LIST_H

#include <stdbool.h>

#include "proto/base/buf.h"

/* Puts the first item of LIST into ITEM, and returns the rest. Quotes around the whole item are removed.
 * Others belong to the value. */
const char *mu_export_next(const char *list, struct mu_buf *item);
/* Whether KEYWORD, such as ALL, is an item of LIST, in any case. */
bool mu_export_has(const char *list, const char *keyword);

#endif
