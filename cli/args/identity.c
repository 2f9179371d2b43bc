/* cli/args/identity.c: see identity.h. */
#include "cli/args/identity.h"

#include <errno.h>
#include <grp.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/client/people.h"
#include "log/os/nss.h"

static bool is_member(gid_t group)
{
	gid_t *groups = calloc(NGROUPS_MAX, sizeof *groups);
	int count = groups ? getgroups(NGROUPS_MAX, groups) : 0;

	while (count > 0 && groups[count - 1] != group)
		count--;
	free(groups);
	return count > 0;
}

/* USER is NULL for root, and GROUP for the user's primary group. */
static int become(const char *user, const uint32_t *group, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const struct passwd *found = user ? nss_user(user, &arena) : nss_user_by_id(0, &arena);

	if (!found)
		return mu_fail(err, MU_ESYNTAX, "Invalid --uid specification: \"%s\" is not a user",
			       user ? user : "0");
	gid_t gid = group ? *group : found->pw_gid;
	int failed = initgroups(found->pw_name, found->pw_gid);

	/* The controllers would replace any other group by the primary one. */
	if (!failed && !is_member(gid))
		return mu_fail(err, MU_ESYNTAX, "Invalid --gid specification: %s is not a member of group %u",
			       found->pw_name, gid);
	if (failed || setgid(gid) || setuid(found->pw_uid))
		return mu_fail(err, MU_EPERM, "Unable to become uid %u and gid %u: %s", found->pw_uid, gid,
			       strerror(errno));
	return 0;
}

int cli_take_identity(const char *user, const char *group, struct mu_err *err)
{
	const char *option = user ? "uid" : "gid", *token = getenv("SLURM_JWT");
	uint32_t gid = 0;

	if (!user && !group)
		return 0;
	if (getuid() != 0)
		return mu_fail(err, MU_ESYNTAX, "--%s only permitted by root user", option);
	if (token && *token)
		return mu_fail(err, MU_EPERM,
			       "--%s cannot be used with a token, which names its own user; "
			       "unset SLURM_JWT",
			       option);
	if (group && cli_group_id(group, &gid, NULL))
		return mu_fail(err, MU_ESYNTAX, "Invalid --gid specification: \"%s\" is not a group", group);
	return become(user, group ? &gid : NULL, err);
}
