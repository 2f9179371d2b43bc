/* log/ctld/site/found_users.c: see found_users.h. */
#include "log/ctld/site/found_users.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/arena.h"
#include "proto/base/buf.h"

#define DIRECTORY "%s/found-users"

static const char *path_of(const char *state_dir, uint32_t uid, enum user_source source,
			   struct mu_arena *arena)
{
	return mu_arena_printf(arena, DIRECTORY "/%u.%s", state_dir, uid,
			       source == SOURCE_FILE ? "local" : "remote");
}

enum user_source found_users_source(const char *state_dir, uint32_t uid)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};

	if (access(path_of(state_dir, uid, SOURCE_DIRECTORY, &arena), F_OK) == 0)
		return SOURCE_DIRECTORY;
	return access(path_of(state_dir, uid, SOURCE_FILE, &arena), F_OK) == 0 ? SOURCE_FILE : SOURCE_UNKNOWN;
}

void found_users_note(const char *state_dir, uint32_t uid, enum user_source source)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	enum user_source before = found_users_source(state_dir, uid);

	if (before == source)
		return;
	(void)mkdir(mu_arena_printf(&arena, DIRECTORY, state_dir), 0700);
	int fd =
	    open(path_of(state_dir, uid, source, &arena), O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);

	if (fd >= 0)
		(void)close(fd);
	if (before != SOURCE_UNKNOWN)
		(void)unlink(path_of(state_dir, uid, before, &arena));
}
