/* log/auth/auth_store.c: see auth_store.h. */
#include "log/auth/auth_store.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "log/auth/auth.h"
#include "log/auth/auth_rotation.h"
#include "log/os/files.h"

static int make_key_dir(const char *dir, struct mu_err *err)
{
	int rc = files_make_dirs(dir, 0755);

	if (rc)
		return mu_fail(err, MU_EIO, "cannot create the key directory %s: %s; %s", dir, strerror(-rc),
			       rc == -EACCES ? "run this as root" : "choose another with MusterKeyDir");
	return 0;
}

int auth_store_new_pair(const char *dir, const char *name, struct mu_err *err)
{
	char secret_path[PATH_MAX], public_path[PATH_MAX];
	int rc = make_key_dir(dir, err);

	(void)snprintf(secret_path, sizeof secret_path, "%s/%s.secret", dir, name);
	(void)snprintf(public_path, sizeof public_path, "%s/%s.pub", dir, name);
	return rc ? rc : auth_keygen(secret_path, public_path, err);
}

int auth_store_public(const char *dir, const char *name, const uint8_t key[32], struct mu_err *err)
{
	char path[PATH_MAX], text[65];
	uint8_t stored[32], current[32];

	auth_rotation_current(key, current);
	(void)snprintf(path, sizeof path, "%s/%s.pub", dir, name);
	if (access(path, F_OK)) {
		if (make_key_dir(dir, err))
			return MU_EIO;
		auth_public_print(current, text);
		text[sizeof text - 1] = '\n';
		int rc = files_create(path, 0644, (struct mu_view){(const uint8_t *)text, sizeof text});

		if (rc && rc != -EEXIST)
			return mu_fail(err, MU_EIO, "cannot create key file '%s': %s", path, strerror(-rc));
	}
	int rc = auth_load_public(path, stored, err);

	if (!rc)
		auth_rotation_current(stored, stored);
	if (!rc && memcmp(stored, current, sizeof stored) != 0)
		return mu_fail(err, MU_EEXIST, "key file '%s' holds another key", path);
	return rc;
}
