/* log/spank/env_list.h: lists of NAME=VALUE that end with NULL. NULL is an empty list. A list is never changed in
 * place, because a plugin may walk it while it sets variables. */
#ifndef LOG_SPANK_ENV_LIST_H
#define LOG_SPANK_ENV_LIST_H

#include "proto/base/arena.h"

size_t env_list_count(char *const *list);
/* The value of NAME, which ends at its first '=', or NULL. */
char *env_list_get(char *const *list, const char *name);
/* A copy of LIST with ENTRY, which is borrowed, in front. An ENTRY without '=' removes that variable. */
char **env_list_put(char *const *list, const char *entry, struct mu_arena *arena);

#endif
