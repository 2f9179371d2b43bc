/* log/os/trusted_path.c: see trusted_path.h. */
#include "log/os/trusted_path.h"

#include <errno.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "log/os/nss.h"
#include "proto/base/arena.h"
#include "proto/base/buf.h"

enum { LINKS_MAX = 40 };

static int check_component(const char *path, bool is_last, const char *admin, struct stat *st,
			   struct mu_err *err)
{
	uint32_t admin_uid = 0;

	if (lstat(path, st))
		return mu_fail(err, errno == ENOENT ? MU_ENOENT : MU_EIO, "%s: %s", path, strerror(errno));
	if (st->st_uid != 0 && (!nss_user_id(admin, &admin_uid) || st->st_uid != admin_uid))
		return mu_fail(err, MU_EPERM, "%s belongs to uid %u; run chown root on it", path, st->st_uid);
	bool sticky = S_ISDIR(st->st_mode) && (st->st_mode & S_ISVTX) && !is_last;

	/* A link to /dev/null is a common way to disable a file. */
	if ((st->st_mode & (S_IWGRP | S_IWOTH)) && !S_ISLNK(st->st_mode) && !sticky &&
	    strcmp(path, "/dev/null") != 0)
		return mu_fail(err, MU_EPERM, "others can write to %s; run chmod go-w on it", path);
	return 0;
}

int trusted_path_check(const char *path, const char *admin, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	char text[PATH_MAX] = "";
	const char *checked = ""; /* contains no link */
	unsigned links = 0;

	if (path[0] != '/' && !getcwd(text, sizeof text))
		return mu_fail(err, MU_EIO, "%s: %s", path, strerror(errno));
	for (char *rest = mu_arena_printf(&arena, "%s/%s", text, path); rest;) {
		const char *name = strsep(&rest, "/"),
			   *here = mu_arena_printf(&arena, "%s/%s", checked, name);
		struct stat st;
		int rc = check_component(here, !rest, admin, &st, err);

		if (rc)
			return rc;
		if (!S_ISLNK(st.st_mode)) {
			checked = *name ? here : checked;
			continue;
		}
		ssize_t len = readlink(here, text, sizeof text);

		if (len < 0 || ++links > LINKS_MAX)
			return mu_fail(err, MU_EIO, "%s: %s", here, strerror(len < 0 ? errno : ELOOP));
		if (text[0] == '/')
			checked = "";
		rest = mu_arena_printf(&arena, "%.*s%s%s", (int)len, text, rest ? "/" : "", rest ? rest : "");
	}
	return 0;
}
