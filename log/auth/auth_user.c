/* A user's name and primary group by the host's name service. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "log/auth/auth.h"
#include "log/os/nss.h"

int auth_user_lookup(uint32_t uid, struct auth_user *ret, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const struct passwd *user = nss_user_by_id(uid, &arena);

	if (!user && errno)
		return mu_fail(err, MU_EIO, "cannot look up uid %u: %s", uid, strerror(errno));
	if (!user || strlen(user->pw_name) >= sizeof ret->user)
		return mu_fail(err, MU_EUSER, "uid %u has no name on this host", uid);
	snprintf(ret->user, sizeof ret->user, "%s", user->pw_name);
	ret->gid = user->pw_gid;
	return 0;
}
