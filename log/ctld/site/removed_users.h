/* log/ctld/site/removed_users.h: the leader notices users who have left the directory, and those who are back.
 *
 * It looks up every user who has a job, a trigger or an AccessRow, on another thread. A directory that is down
 * often answers "no such user", so that answer alone proves nothing. A user counts as removed if all of this holds in two
 * rounds of look-ups in a row:
 *
 *   1. The user is not found, and no look-up of the round has failed.
 *   2. The user's source works. For /etc/passwd, the file is readable. For a directory, it has answered for another user.
 *   3. Few users are missing together: one, or up to a fifth of those of that source.
 *   4. This controller has found the user before (found_users.h). Followers look users up too, only for that.
 *
 * Otherwise a health condition is raised, and an operator may confirm the removals. Core thread; nothing here waits. */
#ifndef LOG_CTLD_SITE_REMOVED_USERS_H
#define LOG_CTLD_SITE_REMOVED_USERS_H

#include "log/ctld/runtime/req.h"

/* After each entry. */
void ctl_removed_users_committed(const struct ctl *c);

/* A round is due when leadership begins, and then every GroupUpdateTime. */
void ctl_removed_users_housekeeping(struct ctl *c);

/* Makes the next round due. */
void ctl_removed_users_check_soon(void);

/* Answers `muster controller confirm removals`: those who were not found in the last round count as removed. */
void ctl_removed_users_confirm(struct ctl *c, struct ctl_req *req);

#endif
