/* log/auth/user_cache.h: users and groups from the name service, without ever blocking the caller.
 *
 * Look-ups run on threads of their own, one at a time for each user. An expired entry is served until its refresh
 * has finished, and also when that fails. There is one cache in a process. All functions are thread-safe.
 *
 * By nsswitch.conf(5) an unavailable source passes a look-up on to the next, so an outage can read as "no such user" or
 * as a shorter list of groups. A known user who is not found, and a group that has vanished altogether, are therefore
 * kept for a grace period. Leaving a group that still exists takes effect at once. */
#ifndef LOG_AUTH_USER_CACHE_H
#define LOG_AUTH_USER_CACHE_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/arena.h"
#include "proto/base/err.h"

enum {
	USER_CACHE_WAIT_MSEC = 2000,	    /* longest wait for a user who is not cached */
	USER_CACHE_REFRESH_WAIT_MSEC = 250, /* the same before an expired entry is used */
	USER_CACHE_GRACE_SEC = 4 * 3600,    /* from the expiry of the last complete answer */
	USER_CACHE_PATIENCE_SEC = 60	    /* after this, a look-up counts as timed out */
};

struct user_record {
	char *name, *home, *shell;
	uint32_t gid;
	/* Only if the cache was configured with groups. The primary group is among them. */
	size_t group_count;
	uint32_t *groups;
	char **group_names; /* the number, for a group without a name */
};

/* Sets how long entries are fresh (0: until the next call), and expires those that exist. */
void user_cache_reset(unsigned lifetime_sec, bool with_groups);

/* Copies the record of UID into ARENA, and starts a look-up if it is missing or expired. 0; MU_EUSER (no such
 * user); MU_EIO (the name service failed); MU_EBUSY (no answer yet) or MU_ETIMEOUT (none for too long). */
int user_cache_get(uint32_t uid, struct mu_arena *arena, struct user_record *ret, struct mu_err *err);

/* Starts a look-up as above. True if it is worth waiting for: RESUME is then called once, on the cache's thread,
 * when the look-up ends or its wait is over. Waits count from the start of the look-up, so a user whose look-up
 * hangs holds no requests. */
bool user_cache_wait(uint32_t uid, void (*resume)(void *arg), void *arg);

/* The same two for the uid of the user called NAME. */
int user_cache_get_uid(const char *name, uint32_t *ret_uid, struct mu_err *err);
bool user_cache_wait_name(const char *name, void (*resume)(void *arg), void *arg);

/* Resumes all waiters and takes no more. Look-ups that hang are left to the end of the process. */
void user_cache_stop(void);

#endif
