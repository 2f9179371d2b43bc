/* log/shared/setup.c: what a controller reads before it starts: its configuration, its own place in it, keys, directories.
 * Every refusal is one sentence that names the thing, its value and the cure. */
#include "log/shared/setup.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "log/os/diag.h"
#include "log/os/files.h"
#include "log/os/nss.h"
#include "proto/base/text_file.h"
#include "proto/config/conf.h"

enum { CONF_FILE_MAX = 64 << 20 };

int ctl_read_file(const char *path, struct mu_arena *arena, const char **ret_text, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	struct stat st;

	if (stat(path, &st) == 0 && (!S_ISREG(st.st_mode) || st.st_size > CONF_FILE_MAX))
		return mu_fail(err, MU_EINVAL, "%s must be a regular file of at most %d MiB.", path,
			       CONF_FILE_MAX >> 20);
	int rc = files_read(AT_FDCWD, path, 0, CONF_FILE_MAX, &text);
	if (rc)
		return mu_fail(err, rc == -ENOENT ? MU_ENOENT : MU_EIO, "The file %s cannot be read: %s.", path, strerror(-rc));
	rc = mu_text_verbatim(path, (struct mu_view){text.data, text.len}, NULL, err);
	if (rc)
		return rc;
	*ret_text = mu_arena_strdup(arena, (char *)text.data);
	return 0;
}

static int read_companion(void *arg, const char *name, struct mu_arena *arena, const char **ret_text, struct mu_err *err)
{
	const char *path = arg, *slash = strrchr(path, '/');
	char full[4096];

	if (name[0] == '/')
		return ctl_read_file(name, arena, ret_text, err);
	(void)snprintf(full, sizeof full, "%.*s%s", slash ? (int)(slash - path + 1) : 0, path, name);
	return ctl_read_file(full, arena, ret_text, err);
}

static void note(void *arg, const char *sentence)
{
	(void)arg;
	diag_info("%s", sentence);
}

#ifndef MU_SYSCONFDIR
#define MU_SYSCONFDIR "/etc"
#endif

const char *ctl_conf_path(const char *option)
{
	static const char *const places[] = {MU_SYSCONFDIR "/muster/muster.conf", "/etc/muster/muster.conf",
					     "/etc/slurm/slurm.conf"};
	const char *env = getenv("SLURM_CONF");

	if (option)
		return option;
	if (env && *env)
		return env;
	env = getenv("MUSTER_CONF");
	if (env && *env)
		return env;
	for (size_t i = 0; i < sizeof places / sizeof *places; i++)
		if (!access(places[i], R_OK))
			return places[i];
	return places[1];
}

static int read_main_file(const char *path, struct mu_arena *arena, const char **ret_text, struct mu_err *err)
{
	int code = ctl_read_file(path, arena, ret_text, err);

	if (code == MU_ENOENT && !strcmp(path, "/etc/muster/muster.conf"))
		return mu_fail(err, code, "There is no configuration file: create /etc/slurm/slurm.conf or %s, or "
			       "name one with -f or SLURM_CONF.", path);
	return code;
}

int ctl_load_conf(const char *path, struct mu_arena *arena, Mu__Config **ret, struct mu_err *err)
{
	const char *text = NULL;
	int code = read_main_file(path, arena, &text, err);

	if (!code)
		code = mu_conf_parse_local(path, text, read_companion, note, (void *)path, arena, ret, err);
	return code;
}

int ctl_load_conf_with_notes(const char *path, mu_conf_note on_note, struct mu_arena *arena, Mu__Config **ret,
			     struct mu_err *err)
{
	const char *text = NULL;
	int code = read_main_file(path, arena, &text, err);

	if (!code)
		code = mu_conf_parse(path, text, read_companion, on_note ? on_note : note, (void *)path, arena, ret, err);
	return code;
}

const char *ctl_archive_dir(const Mu__Config *conf, const char *name, struct mu_arena *arena)
{
	const char *pattern = mu_conf_StateSaveLocation(conf);
	char host[HOST_NAME_MAX + 1] = "";

	(void)gethostname(host, sizeof host - 1);
	host[strcspn(host, ".")] = 0;
	const char *own = mu_conf_path(pattern, name ? name : host, arena);
	/* Several controllers on one host have names of their own: the first that is at home here will do. */
	for (size_t i = 0; i < conf->n_controller && !name && access(own, F_OK); i++) {
		const char *other = mu_conf_path(pattern, conf->controller[i]->name, arena);
		if (!access(other, F_OK))
			return other;
	}
	return own;
}

int ctl_archive_open(const char *dir, const char *conf_option, const char *name, struct mu_arena *arena, struct view **ret,
		     struct mu_err *err)
{
	Mu__Config *conf = NULL;
	int code = dir ? 0 : ctl_load_conf(ctl_conf_path(conf_option), arena, &conf, err);

	if (code)
		return code;
	if (!dir)
		dir = ctl_archive_dir(conf, name, arena);
	const char *path = mu_arena_printf(arena, "%s/view", dir);
	if (access(path, F_OK))
		return errno == EACCES
			   ? mu_fail(err, MU_EPERM, "No permission to read the query database in %s: run this as root or SlurmUser.", dir)
			   : mu_fail(err, MU_ENOENT,
				     "No query database in %s: run this as root on a controller, or specify a copy of its StateSaveLocation.", dir);
	return view_open(path, true, ret, err);
}

int ctl_slurm_user(const Mu__Config *conf, uint32_t *ret_uid, struct mu_err *err)
{
	const char *name = mu_conf_SlurmUser(conf);

	if (!nss_user_id(name, ret_uid))
		return mu_fail(err, MU_EUSER, "SlurmUser %s does not exist on this host.", name);
	return 0;
}
