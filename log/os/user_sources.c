/* log/os/user_sources.c: see user_sources.h. */
#include "log/os/user_sources.h"

#include <errno.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>

enum { ENTRY_BYTES = 16 << 10 };

bool user_sources_find_local(const uint32_t *uids, unsigned count, bool *ret_listed)
{
	FILE *file = fopen("/etc/passwd", "re");
	struct passwd entry, *found = NULL;
	char text[ENTRY_BYTES];
	bool has_root = false;
	int error = 0;

	memset(ret_listed, 0, count * sizeof *ret_listed);
	if (!file)
		return false;
	while ((error = fgetpwent_r(file, &entry, text, sizeof text, &found)) == 0) {
		has_root = has_root || entry.pw_uid == 0;
		for (unsigned i = 0; i < count; i++)
			ret_listed[i] = ret_listed[i] || uids[i] == entry.pw_uid;
	}
	(void)fclose(file);
	return has_root && error == ENOENT;
}
