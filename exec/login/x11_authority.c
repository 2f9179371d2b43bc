/* exec/login/x11_authority.c: see x11_authority.h. */
#include "exec/login/x11_authority.h"

#include <X11/Xauth.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { LOCK_TRIES = 30, LOCK_PAUSE_SEC = 1, LOCK_STALE_SEC = 600 };

static bool is_same_display(const Xauth *a, const Xauth *b)
{
	return a->family == b->family && a->address_length == b->address_length &&
	       a->number_length == b->number_length &&
	       memcmp(a->address, b->address, a->address_length) == 0 &&
	       memcmp(a->number, b->number, a->number_length) == 0;
}

/* Writes ENTRY, and then the entries of other displays in OLD, which may be NULL. False and errno on failure. */
static bool write_entries(const char *path, int flags, Xauth *entry, FILE *old)
{
	int fd = open(path, O_WRONLY | O_CLOEXEC | O_NOFOLLOW | flags, 0600);
	FILE *f = fd < 0 ? NULL : fdopen(fd, "w");

	if (!f)
		return false;
	bool written = XauWriteAuth(f, entry);

	for (Xauth *other; written && old && (other = XauReadAuth(old));) {
		written = is_same_display(entry, other) || XauWriteAuth(f, other);
		XauDisposeAuth(other);
	}
	return fclose(f) == 0 && written && !(old && ferror(old));
}

/* Returns 0 or an errno value. */
static int replace_entry(const char *path, Xauth *entry)
{
	char new_path[PATH_MAX];
	FILE *old = fopen(path, "re");

	if (!old && errno != ENOENT)
		return errno;
	(void)snprintf(new_path, sizeof new_path, "%s-n", path);
	unlink(new_path);
	int error =
	    write_entries(new_path, O_CREAT | O_EXCL, entry, old) && rename(new_path, path) == 0 ? 0 : errno;

	if (error)
		unlink(new_path);
	if (old)
		(void)fclose(old);
	return error;
}

/* XauLockAuth takes a lack of permission for another's lock, and would wait. */
static bool can_write_directory(const char *path)
{
	char directory[PATH_MAX];

	(void)snprintf(directory, sizeof directory, "%s", path);
	return access(dirname(directory), W_OK) == 0;
}

int x11_authority_add(const Mu__X11Tunnel *tunnel, const uint8_t cookie[X11_COOKIE_BYTES], struct mu_err *err)
{
	char host[HOST_NAME_MAX + 1] = "", number[16], name[] = X11_AUTH_NAME;
	const char *path = tunnel->authority;
	int error = 0;

	(void)gethostname(host, sizeof host - 1);
	(void)snprintf(number, sizeof number, "%u", tunnel->number);
	/* Clients look up a display on localhost under the host's name. */
	Xauth entry = {.family = FamilyLocal,
		       .address = host,
		       .address_length = (unsigned short)strlen(host),
		       .number = number,
		       .number_length = (unsigned short)strlen(number),
		       .name = name,
		       .name_length = sizeof name - 1,
		       .data = (char *)cookie,
		       .data_length = X11_COOKIE_BYTES};

	if (tunnel->temporary) {
		error = write_entries(path, O_TRUNC, &entry, NULL) ? 0 : errno;
	} else {
		if (!can_write_directory(path) ||
		    XauLockAuth(path, LOCK_TRIES, LOCK_PAUSE_SEC, LOCK_STALE_SEC) != LOCK_SUCCESS)
			return mu_fail(err, MU_EIO, "cannot lock %s (X11Parameters=home_xauthority): %s",
				       path, strerror(errno));
		error = replace_entry(path, &entry);
		XauUnlockAuth(path);
	}
	return error ? mu_fail(err, MU_EIO, "cannot write %s: %s", path, strerror(error)) : 0;
}
