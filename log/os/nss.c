/* log/os/nss.c: see nss.h. */
#include "log/os/nss.h"

#include <ctype.h>
#include <errno.h>
#include <grp.h>
#include <stdlib.h>

#include "proto/base/buf.h"

/* Each retry may ask the server again, so the buffer grows in large steps. */
enum { SCRATCH_MIN = 64 << 10, SCRATCH_FACTOR = 8, SCRATCH_MAX = 256 << 20, GROUPS_MIN = 4096 };

static bool grow_for_retry(int error, struct mu_buf *scratch)
{
	if (error != ERANGE || scratch->len >= SCRATCH_MAX)
		return false;
	mu_buf_grow(scratch, scratch->len ? scratch->len * (SCRATCH_FACTOR - 1) : SCRATCH_MIN);
	return true;
}

static char *copy_text(const char *text, struct mu_arena *arena)
{
	return mu_arena_strdup(arena, text ? text : "");
}

/* By NAME, or by UID if that is NULL. */
static const struct passwd *find_user(const char *name, uint32_t uid, struct mu_arena *arena)
{
	struct mu_buf scratch = {0};
	struct passwd user, *found = NULL;
	int error = ERANGE;

	while (grow_for_retry(error, &scratch))
		error = name ? getpwnam_r(name, &user, (char *)scratch.data, scratch.len, &found)
			     : getpwuid_r(uid, &user, (char *)scratch.data, scratch.len, &found);
	if (found) {
		found = mu_arena_dup(arena, found, sizeof *found);
		found->pw_name = copy_text(found->pw_name, arena);
		found->pw_passwd = copy_text(NULL, arena);
		found->pw_gecos = copy_text(found->pw_gecos, arena);
		found->pw_dir = copy_text(found->pw_dir, arena);
		found->pw_shell = copy_text(found->pw_shell, arena);
	}
	mu_buf_free(&scratch);
	errno = error;
	return found;
}

/* By NAME, or by *GID if that is NULL. Returns the name and sets *GID. */
static const char *find_group(const char *name, uint32_t *gid, struct mu_arena *arena)
{
	struct mu_buf scratch = {0};
	struct group group, *found = NULL;
	int error = ERANGE;

	while (grow_for_retry(error, &scratch))
		error = name ? getgrnam_r(name, &group, (char *)scratch.data, scratch.len, &found)
			     : getgrgid_r(*gid, &group, (char *)scratch.data, scratch.len, &found);
	const char *result = found ? copy_text(found->gr_name, arena) : NULL;

	if (found)
		*gid = found->gr_gid;
	mu_buf_free(&scratch);
	errno = error;
	return result;
}

static bool parse_id(const char *text, uint32_t *ret)
{
	int error = errno;
	char *end = NULL;
	unsigned long long number = strtoull(text, &end, 10);

	errno = error;
	if (!isdigit((unsigned char)*text) || *end || number >= UINT32_MAX)
		return false;
	*ret = (uint32_t)number;
	return true;
}

const struct passwd *nss_user_by_id(uint32_t uid, struct mu_arena *arena)
{
	return find_user(NULL, uid, arena);
}

const struct passwd *nss_user_by_name(const char *name, struct mu_arena *arena)
{
	return find_user(name, 0, arena);
}

const char *nss_login_name(const char *name, struct mu_arena *arena)
{
	const struct passwd *user = nss_user_by_name(name, arena);

	if (user)
		user = nss_user_by_id(user->pw_uid, arena);
	return user && *user->pw_name ? user->pw_name : NULL;
}

const struct passwd *nss_user(const char *text, struct mu_arena *arena)
{
	const struct passwd *user = nss_user_by_name(text, arena);
	uint32_t uid = 0;

	return !user && parse_id(text, &uid) ? nss_user_by_id(uid, arena) : user;
}

bool nss_user_id(const char *text, uint32_t *ret_uid)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const struct passwd *user = nss_user_by_name(text, &arena);

	if (user)
		*ret_uid = user->pw_uid;
	return user || parse_id(text, ret_uid);
}

const char *nss_group_name(uint32_t gid, struct mu_arena *arena)
{
	return find_group(NULL, &gid, arena);
}

bool nss_group_id(const char *text, uint32_t *ret_gid)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};

	return find_group(text, ret_gid, &arena) || parse_id(text, ret_gid);
}

uint32_t *nss_group_list(const char *user, uint32_t gid, struct mu_arena *arena, size_t *ret_count)
{
	for (int count = GROUPS_MIN;;) {
		int room = count;
		gid_t *groups = mu_arena_alloc(arena, (size_t)room * sizeof *groups);

		if (getgrouplist(user, gid, groups, &count) >= 0) {
			*ret_count = (size_t)count;
			return groups;
		}
		if (count <= room) /* out of memory */
			abort();
	}
}
