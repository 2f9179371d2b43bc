/* cli/client/login_name.h: a user's login name, which is the name that the directory gives the user's UID.
 *
 * Jobs, accounting and reservations store that name. A directory can know further ones: in another case, with or
 * without a domain, or an alias. Results are in ARENA. */
#ifndef CLI_CLIENT_LOGIN_NAME_H
#define CLI_CLIENT_LOGIN_NAME_H

#include "proto/base/arena.h"

/* NULL for a number, and if the user cannot be looked up. */
const char *cli_login_name(struct mu_arena *arena, const char *name);

/* For a filter: LIST, which has commas, followed by the login names that differ from its names. NULL for NULL. */
const char *cli_with_login_names(struct mu_arena *arena, const char *list);

#endif
