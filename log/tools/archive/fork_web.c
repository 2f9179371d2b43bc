/* See fork_web.h. */
#include "log/tools/archive/fork_web.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

static int write_file(const char *path, const char *text, struct mu_err *err)
{
	FILE *out = fopen(path, "wxe");
	bool written = out && fputs(text, out) >= 0;

	if (out && fclose(out))
		written = false;
	return written ? 0 : mu_fail(err, MU_EIO, "cannot write %s: %m", path);
}

/* muster-web refuses to run as SlurmUser, so that it cannot read a cluster's keys. Whoever makes a sandbox without root
 * has no second user, and its keys protect no real cluster. So the server has a configuration without SlurmUser. */
int fork_web_prepare(const struct fork_plan *f, uint32_t port, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char *conf =
	    mu_arena_printf(&arena,
			    "ClusterName=%s\nSlurmctldHost=" FORK_CONTROLLER "(127.0.0.1:%u:%u)\n"
			    "MusterKeyDir=\"%s/keys\"\nMusterRunDir=\"%s/run\"\n",
			    f->name, f->port, f->peer_port, f->dir, f->dir);
	int code = write_file(mu_arena_printf(&arena, "%s/web.conf", f->dir), conf, err);

	return code ? code
		    : write_file(mu_arena_printf(&arena, "%s/web-address", f->dir),
				 mu_arena_printf(&arena, "127.0.0.1:%u", port), err);
}

bool fork_web_command(const char *dir, const char *program, struct mu_arena *arena, char *ret[FORK_WEB_WORDS])
{
	FILE *in = fopen(mu_arena_printf(arena, "%s/web-address", dir), "re");
	const char *slash = strrchr(program, '/');
	char address[64];
	size_t n = 0;

	if (!in)
		return false;
	bool known = fgets(address, sizeof address, in);
	(void)fclose(in);
	ret[n++] = (char *)program;
	ret[n++] = mu_arena_printf(arena, "--conf=%s/web.conf", dir);
	if (geteuid() == 0)
		ret[n++] = (char *)"--user=nobody";
	/* A program that is not installed finds the page in the source tree around its build directory. */
	const char *page =
	    slash ? mu_arena_printf(arena, "%.*s/../../../cli/web/page", (int)(slash - program), program)
		  : "";
	if (access(page, X_OK) == 0)
		ret[n++] = mu_arena_printf(arena, "--static=%s", page);
	ret[n++] = known ? mu_arena_strdup(arena, address) : NULL;
	ret[n] = NULL;
	return known;
}
