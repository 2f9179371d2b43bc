/* log/os/file_user.c: see file_user.h. */
#include "log/os/file_user.h"

#include <errno.h>
#include <grp.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <unistd.h>

#include "log/os/nss.h"
#include "proto/base/buf.h"

enum { OWN_GROUPS_MAX = 256 };

static gid_t own_groups[OWN_GROUPS_MAX];
static int own_group_count;

uid_t file_user_for(const char *path)
{
	char copy[PATH_MAX];
	struct stat st;

	if (geteuid() != 0 || access(path, X_OK) == 0 || errno != EACCES)
		return 0;
	(void)snprintf(copy, sizeof copy, "%s", path);
	for (char *dir = copy; stat(dir, &st); dir = dirname(dir))
		if (strcmp(dir, ".") == 0 || strcmp(dir, "/") == 0)
			return 0;
	return st.st_uid;
}

void file_user_begin(uid_t uid)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	int error = errno;

	if (!uid)
		return;
	const struct passwd *user = nss_user_by_id(uid, &arena);

	own_group_count = getgroups(OWN_GROUPS_MAX, own_groups);
	/* A new host may not know the owner of an old backup. */
	if (user) {
		if (own_group_count >= 0)
			(void)initgroups(user->pw_name, user->pw_gid);
		(void)setfsgid(user->pw_gid);
	}
	(void)setfsuid(uid);
	errno = error;
}

void file_user_end(uid_t uid)
{
	int error = errno;

	if (!uid)
		return;
	(void)setfsuid(geteuid());
	(void)setfsgid(getegid());
	if (own_group_count >= 0)
		(void)setgroups((size_t)own_group_count, own_groups);
	errno = error;
}
