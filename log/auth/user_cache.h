/* log/auth/user_cache.h: users and groups from the name service, without ever blocking the caller.
 *
 * Look-ups run on threads of their own, one at a time for each user. An expired entry is served until its refresh
 * has finished, and also when that fails. There is one cache in a process. All functions are thread-safe.
 *
 * Fetching a group means fetching all its members. A user's groups are therefore only numbers, and the few names that
 * matter are entries of their own, shared by all users.
 *
 * By nsswitch.conf(5) an unavailable source passes a look-up on to the next, so an outage can read as "no such user" or
 * as a shorter list of groups. A known user who is not found, and a group that has vanished altogether, are therefore
 * kept for a grace period. Leaving a group that still exists takes effect at once. */
#ifndef LOG_AUTH_USER_CACHE_H
#define LOG_AUTH_USER_CACHE_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/base/err.h"

enum {
	USER_CACHE_WAIT_MSEC = 2000,	    /* longest wait for a user who is not cached */
	USER_CACHE_REFRESH_WAIT_MSEC = 250, /* the same before an expired entry is used */
	USER_CACHE_JOB_WAIT_SEC = 20,	    /* longest wait of a job for its groups */
	USER_CACHE_GRACE_SEC = 4 * 3600,    /* from the expiry of the last complete answer */
	USER_CACHE_PATIENCE_SEC = 60	    /* after this, a look-up counts as timed out */
};

struct user_record {
	char *name, *home, *shell, *gecos;
	uint32_t gid;
	/* Only if the cache was configured with groups. The primary group is among them. */
	size_t group_count;
	uint32_t *groups;
};

struct user_groups {
	uint32_t gid; /* the one asked for if the user is a member, else the primary group */
	char *group;  /* its name, or its number */
	/* One for each of the user's groups, empty unless it is watched; then further watched names of those groups. */
	char **names;
	size_t name_count;
};

struct user_job {
	uint32_t uid;
	const uint32_t *groups; /* as submitted */
	size_t group_count;
	int64_t groups_age_usec,
	    start_age_usec; /* time since those were recorded, and since the job's start */
	bool is_node;	    /* this host has groups of its own, and looks them up for each job */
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

/* The same two for the gid of the group called NAME. */
int user_cache_get_gid(const char *name, uint32_t *ret_gid, struct mu_err *err);
bool user_cache_wait_group(const char *name, void (*resume)(void *arg), void *arg);

/* The name of GID, or NULL. Sets *RET_PENDING if it may yet come. */
const char *user_cache_group_name(uint32_t gid, struct mu_arena *arena, bool *ret_pending);

/* Sets the names of the groups that decide access. NAMES has a NUL after each, and is copied. */
void user_cache_watch_groups(struct mu_view names);

/* Names the groups of USER, the record of UID, who asks to act with GID. 0, or MU_EBUSY if a name that is missing from
 * *RET may yet come. The second function is user_cache_wait for the record and these names together. */
int user_cache_get_groups(uint32_t uid, const struct user_record *user, uint32_t gid, struct mu_arena *arena,
			  struct user_groups *ret, struct mu_err *err);
bool user_cache_wait_groups(uint32_t uid, uint32_t gid, void (*resume)(void *arg), void *arg);

/* The user's record for a job that starts. 0; MU_EBUSY: ask again shortly; MU_ENOENT: the directory has failed or has
 * taken too long, and nothing newer than the job's own groups is known. */
int user_cache_get_for_job(const struct user_job *job, struct mu_arena *arena, struct user_record *ret);

/* Resumes all waiters and takes no more. Look-ups that hang are left to the end of the process. */
void user_cache_stop(void);

#endif
