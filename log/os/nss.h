/* log/os/nss.h: users and groups from the host's name service, with records of any size.
 *
 * Any thread may call these functions. They block for as long as the directory does, so a daemon that is serving uses
 * log/auth/user_cache.h instead. Results are in ARENA. After NULL or false, errno is 0 if there is no such entry. */
#ifndef LOG_OS_NSS_H
#define LOG_OS_NSS_H

#include <pwd.h>
#include <stdbool.h>
#include <stdint.h>

#include "proto/base/arena.h"

/* No text of the result is NULL. */
const struct passwd *nss_user_by_id(uint32_t uid, struct mu_arena *arena);
const struct passwd *nss_user_by_name(const char *name, struct mu_arena *arena);
/* The name that the UID of NAME has. NAME may be an alias, or differ in case or domain. */
const char *nss_login_name(const char *name, struct mu_arena *arena);
/* TEXT is a name, or else a number. The uid of a number needs no entry. */
const struct passwd *nss_user(const char *text, struct mu_arena *arena);
bool nss_user_id(const char *text, uint32_t *ret_uid);

/* These two fetch all of the group's members, which can take long. TEXT is a name, or else a number. */
const char *nss_group_name(uint32_t gid, struct mu_arena *arena);
bool nss_group_id(const char *text, uint32_t *ret_gid);

/* The groups of USER, with GID among them. The groups of a source that is down are missing, without an error. */
uint32_t *nss_group_list(const char *user, uint32_t gid, struct mu_arena *arena, size_t *ret_count);

#endif
