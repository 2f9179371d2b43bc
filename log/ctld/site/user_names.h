/* log/ctld/site/user_names.h: the leader keeps the users of accounting and of reservations under their login names.
 *
 * A request carries the name that the directory gives its UID, and the state compares names as text. Commands store
 * that name too. Another one can still come from an earlier release, or from a time when the user did not exist yet or
 * was spelled differently. Core thread. */
#ifndef LOG_CTLD_SITE_USER_NAMES_H
#define LOG_CTLD_SITE_USER_NAMES_H

#include "log/ctld/runtime/ctld.h"

/* Checks all names when leadership begins, and then every hour. It never waits for the directory, and changes nothing
 * for a user who cannot be looked up. */
void ctl_user_names_housekeeping(struct ctl *c);

/* Makes the next check due. */
void ctl_user_names_check_soon(void);

#endif
