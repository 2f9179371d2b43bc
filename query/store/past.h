/* query/store/past.h: interface of past.c. */
#ifndef QUERY_STORE_PAST_H
#define QUERY_STORE_PAST_H

#include "query/store/store.h"

int view__past_get(struct view *v, uint64_t pos, struct view_past **ret, struct mu_err *err);
void view__past_put(struct view *v, struct view_past *past);
void view__past_free(struct view *v);
bool view__past_has(struct view *v, uint64_t pos);

/* A cache of rows by position, for any thread. It takes and gives snapshots. */
bool view__past_rows_find(struct view *v, uint64_t pos, struct live *ret);
void view__past_rows_add(struct view *v, const struct live *rows);

#endif
