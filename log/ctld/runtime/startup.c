/* log/ctld/runtime/startup.c: finds this controller's configuration, directories, user and keys. */
#include "log/shared/setup.h"

#include <errno.h>
#include <string.h>

#include "log/ctld/runtime/first_start.h"
#include "log/ctld/runtime/startup.h"
#include "log/ctld/runtime/tie_breaker.h"
#include "log/client/conf_files.h"
#include "log/os/daemon.h"
#include "log/os/files.h"
#include "log/os/safe_open.h"
#include "proto/config/conf.h"

/* NAME's place of "%n" in TEXT. */
static char *named(struct mu_arena *arena, const char *text, const char *name)
{
	const char *at = strstr(text, "%n");

	return at ? mu_arena_printf(arena, "%.*s%s%s", (int)(at - text), text, name, at + 2)
		  : mu_arena_strdup(arena, text);
}

int ctl_own_dir(const struct ctl *c, const char *path, struct mu_err *err)
{
	struct stat st;

	errno = -files_make_dirs(path, 0700);
	if (errno)
		return mu_fail(err, MU_EIO,
			       "Cannot create the state directory %s: %s; create it with owner uid %u.", path,
			       safe_open_error(errno), c->slurm_uid);
	if (stat(path, &st))
		return mu_fail(err, MU_EIO, "Cannot access the state directory %s: %m.", path);
	if (!S_ISDIR(st.st_mode))
		return mu_fail(err, MU_EINVAL, "StateSaveLocation %s is not a directory.", path);
	if (st.st_uid != c->slurm_uid && st.st_uid != geteuid())
		return mu_fail(
		    err, MU_EPERM,
		    "The state directory %s belongs to uid %u, not to SlurmUser (uid %u); chown it.", path,
		    st.st_uid, c->slurm_uid);
	if (st.st_mode & 022)
		return mu_fail(err, MU_EPERM,
			       "The state directory %s can be written by others (mode %03o); chmod 700 it.",
			       path, st.st_mode & 0777);
	return 0;
}

static const Mu__ControllerConf *controller_named(const Mu__Config *conf, const char *name)
{
	for (size_t i = 0; i < conf->n_controller; i++)
		if (!strcmp(conf->controller[i]->name, name))
			return conf->controller[i];
	return NULL;
}

/* By the short host name, else by a name with a domain or in other letter case, else "localhost". Leaves the
 * short host name in C->opt.name. */
static const Mu__ControllerConf *controller_on_this_host(struct ctl *c)
{
	char host[HOST_NAME_MAX + 1] = "";

	(void)gethostname(host, sizeof host - 1);
	size_t len = strcspn(host, ".");

	(void)snprintf(c->opt.name, sizeof c->opt.name, "%.*s", (int)len, host);
	const Mu__ControllerConf *found = controller_named(c->conf, c->opt.name);

	if (!found)
		found = controller_named(c->conf, host);
	for (size_t i = 0; i < c->conf->n_controller && !found; i++) {
		const char *name = c->conf->controller[i]->name;

		if (strcspn(name, ".") == len && !strncasecmp(name, host, len))
			found = c->conf->controller[i];
	}
	return found ? found : controller_named(c->conf, "localhost");
}

static int find_self(struct ctl *c, struct mu_err *err)
{
	struct mu_buf known = {0};

	/* slurmctld -n takes a nice value. */
	if (c->opt.name[0] && !c->opt.name[strspn(c->opt.name, "0123456789")] &&
	    !controller_named(c->conf, c->opt.name)) {
		daemon_set_nice(c->opt.name);
		c->opt.name[0] = '\0';
	}
	c->self = c->opt.name[0] ? controller_named(c->conf, c->opt.name) : controller_on_this_host(c);
	if (c->self)
		(void)snprintf(c->opt.name, sizeof c->opt.name, "%s", c->self->name);
	int code = ctl_tie_breaker_load(c, err);
	if (code || c->self)
		return code;
	for (size_t i = 0; i < c->conf->n_controller; i++)
		mu_buf_printf(&known, "%s%s", i ? ", " : "", c->conf->controller[i]->name);
	(void)mu_fail(err, MU_EINVAL,
		      "This host is %s, but SlurmctldHost in %s lists only %s; run musterd on a listed host, "
		      "correct the file, or use -n NAME.",
		      c->opt.name, c->opt.conf_path, known.len ? (char *)known.data : "nobody");
	mu_buf_free(&known);
	return MU_EINVAL;
}

int ctl_setup_paths(struct ctl *c, struct mu_err *err)
{
	int code;

	c->opt.conf_path = ctl_conf_path(c->opt.conf_path);
	code = ctl_load_conf(c->opt.conf_path, &c->conf_arena, &c->conf, err);
	if (!code)
		code = find_self(c, err);
	if (!code)
		code = ctl_slurm_user(c->conf, &c->slurm_uid, err);
	if (code)
		return code;
	auth_munge_info(mu_conf_stored(c->conf, MU_KEY_AuthInfo));
	c->state_dir = named(&c->conf_arena, mu_conf_StateSaveLocation(c->conf), c->opt.name);
	c->raft_dir = mu_arena_printf(&c->conf_arena, "%s/raft", c->state_dir);
	c->view_dir = mu_arena_printf(&c->conf_arena, "%s/view", c->state_dir);
	c->run_dir = named(&c->conf_arena, mu_conf_MusterRunDir(c->conf), c->opt.name);
	c->socket_path = mu_arena_printf(&c->conf_arena, "%s/musterd.%s.sock", c->run_dir, c->opt.name);
	c->pid_path = named(&c->conf_arena, mu_conf_SlurmctldPidFile(c->conf), c->opt.name);
	if (strlen(c->socket_path) > 100)
		return mu_fail(err, MU_ELIMIT,
			       "The socket path %s exceeds the limit of 100 bytes; shorten MusterRunDir.",
			       c->socket_path);
	return 0;
}

int ctl_setup(struct ctl *c, struct mu_err *err)
{
	int code = ctl_setup_paths(c, err);

	if (code)
		return code;
	if (!c->conf->local_error)
		c->conf->local_error =
		    (char *)conf_files_first_unsupported(c->opt.conf_path, c->conf, &c->conf_arena);
	(void)files_make_dirs(c->run_dir, 0755);
	code = ctl_own_dir(c, c->state_dir, err);
	if (!code)
		code = ctl_own_dir(c, c->raft_dir, err);
	if (!code)
		code = ctl_own_dir(c, c->view_dir, err);
	return code ? code : ctl_first_start_load_key(c, err);
}
