/* cli/tunnel/ssh_keys.c: see ssh_keys.h. */
#include "cli/tunnel/ssh_keys.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "log/os/files.h"
#include "log/os/nss.h"
#include "log/os/spawn.h"
#include "proto/base/text_file.h"

#define HOST_KEY "muster_host_ed25519_key"

enum { FILE_MAX = 1 << 20 };

/* Of several callers, the first one's key stands. */
static int generate_host_key(struct cli *c, const char *directory, const char *path, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf output = {0};
	char *scratch = mu_arena_printf(&c->arena, "%s/muster-XXXXXX", directory);
	int status = 0;

	if ((mkdir(directory, 0700) && errno != EEXIST) || !mkdtemp(scratch))
		return mu_fail(err, MU_EIO, "cannot create the host key in %s: %s", directory,
			       strerror(errno));
	char *private = mu_arena_printf(&c->arena, "%s/key", scratch);
	char *public = mu_arena_printf(&c->arena, "%s.pub", private);
	char *argv[] = {"ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "muster", "-f", private, NULL};
	int code = spawn_run(&(struct spawn){.argv = argv, .fd = {SPAWN_NULL, SPAWN_OUTPUT, SPAWN_OUTPUT}},
			     &output, &status);

	if (code)
		code = mu_fail(err, MU_EIO, "cannot run ssh-keygen: %s; install OpenSSH's client",
			       strerror(-code));
	else if (status)
		code = mu_fail(err, MU_EIO, "ssh-keygen cannot create %s: %s", path, (char *)output.data);
	else if (link(private, path) == 0)
		(void)rename(public, mu_arena_printf(&c->arena, "%s.pub", path));
	else if (errno != EEXIST)
		code = mu_fail(err, MU_EIO, "cannot create %s: %s", path, strerror(errno));
	(void)unlink(private);
	(void)unlink(public);
	(void)rmdir(scratch);
	return code;
}

/* Appends the file's text and a line end. */
static int append_file(const char *path, struct mu_buf *out, struct mu_err *err)
{
	struct mu_view text;
	MU_CLEANUP(mu_buf_free) struct mu_buf content = {0};
	int code = files_read(AT_FDCWD, path, 0, FILE_MAX, &content);

	if (code)
		return mu_fail(err, code == -ENOENT ? MU_ENOENT : MU_EIO, "cannot read %s: %s", path,
			       strerror(-code));
	code = mu_text_verbatim(path, (struct mu_view){content.data, content.len}, &text, err);
	if (!code && text.len)
		mu_buf_printf(out, "%s\n", (const char *)text.data);
	return code;
}

static int append_default_keys(struct cli *c, const char *directory, struct mu_buf *out, struct mu_err *err)
{
	int code = append_file(mu_arena_printf(&c->arena, "%s/authorized_keys", directory), out, err);
	glob_t found = {0};

	if (code == MU_ENOENT)
		code = 0;
	(void)glob(mu_arena_printf(&c->arena, "%s/id_*.pub", directory), 0, NULL, &found);
	for (size_t i = 0; !code && i < found.gl_pathc; i++)
		code = append_file(found.gl_pathv[i], out, err);
	globfree(&found);
	return code;
}

int ssh_keys_collect(struct cli *c, const char *key_file, struct mu_buf *out, struct mu_err *err)
{
	const struct passwd *user = nss_user_by_id(getuid(), &c->arena);

	if (!user)
		return mu_fail(err, MU_EUSER, "uid %u has no user name on this host", getuid());
	const char *directory = mu_arena_printf(&c->arena, "%s/.ssh", user->pw_dir);
	const char *host_key = mu_arena_printf(&c->arena, "%s/" HOST_KEY, directory);
	int code = access(host_key, F_OK) ? generate_host_key(c, directory, host_key, err) : 0;

	if (code || (code = append_file(host_key, out, err)))
		return code;
	mu_buf_add(out, "", 1);
	size_t start = out->len;

	code = key_file ? append_file(key_file, out, err) : append_default_keys(c, directory, out, err);
	if (code || out->len > start)
		return code;
	if (key_file)
		return mu_fail(err, MU_ENOENT, "%s is empty; put your SSH client's public key into it",
			       key_file);
	return mu_fail(
	    err, MU_ENOENT,
	    "you have no SSH key on this host; add your client's public key to %s/authorized_keys, or "
	    "run ssh-keygen here",
	    directory);
}
