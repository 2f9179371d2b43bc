/* log/ctld/runtime/groups.h: users' groups in requests and in the jobs sent to nodes. Nothing here blocks. */
#ifndef LOG_CTLD_RUNTIME_GROUPS_H
#define LOG_CTLD_RUNTIME_GROUPS_H

#include "log/auth/user_cache.h"
#include "log/ctld/runtime/ctld.h"

#define CTL_PRIMARY_GROUP UINT32_MAX

/* Tells the user cache which groups the partitions name, if CHANGES is NULL or touches one. Core thread. */
void ctl_groups_follow(const struct sch_state *st, const struct sch_changes *changes);

/* Fills in the name and groups of AUTHOR, whose uid is set and whose record is USER. GID becomes the author's group
 * if the user is a member. 0, or MU_EBUSY if names of groups are still missing. Any thread. */
int ctl_groups_set_author(Mu__Author *author, const struct user_record *user, uint32_t gid,
			  struct mu_arena *arena, struct mu_err *err);

/* Replaces the submitted groups of the jobs in SET by their users' current ones; an agent takes them only for a job
 * that it has not launched. True if some job is told to wait for a look-up: the digest then differs, and the set must
 * be made again shortly. Core thread. */
bool ctl_groups_update_jobs(const struct sch_state *st, int64_t now_usec, Mu__OrderSet *set,
			    struct mu_arena *arena);

#endif
