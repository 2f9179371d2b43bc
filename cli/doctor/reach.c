/* See reach.h. */
#include "cli/doctor/reach.h"

#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "log/os/files.h"
#include "log/os/spawn.h"
#include "proto/base/min_max.h"

#define PROGRAM_PATH "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

enum { FILE_BYTES_MAX = 16 << 20, PROFILE_MSEC = 5000, ANSWER_MSEC = 10000, TEXT_BYTES_MAX = 200 };

/* Slurm's commands and PAM modules are linked with its library. This program has that name too, as the text below. */
bool doctor_is_of_slurm(const char *path)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf file = {0};

	(void)files_read(AT_FDCWD, path, O_NONBLOCK, FILE_BYTES_MAX, &file);
	return memmem(file.data, file.len, "\0libslurm", sizeof "libslurm") &&
	       !memmem(file.data, file.len, "muster", strlen("muster"));
}

/* What the program prints, after a newline; NULL unless it succeeds. */
static const char *run(struct doctor *d, struct spawn *s)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf output = {0};
	int status = 0;

	s->dir = "/";
	s->fd[0] = s->fd[2] = SPAWN_NULL;
	s->fd[1] = SPAWN_OUTPUT;
	s->isolation = SPAWN_SESSION;
	if (spawn_run(s, &output, &status) || !WIFEXITED(status) || WEXITSTATUS(status))
		return NULL;
	return mu_arena_printf(d->arena, "\n%s", (char *)output.data);
}

static const char *run_script(struct doctor *d, const struct reach_probe *probe, const char *script,
			      unsigned limit_msec)
{
	const struct passwd *user = probe->login;
	const char *conf = probe->conf ? probe->conf : d->conf_path;
	char *argv[] = {"/bin/bash", user ? "-lc" : "-c", (char *)script, NULL}, *env[6] = {0};
	struct spawn s = {.argv = argv, .env = env, .limit_msec = limit_msec};
	size_t count = 0;

	env[count++] = "PATH=" PROGRAM_PATH;
	if (conf)
		env[count++] = mu_arena_printf(d->arena, "SLURM_CONF=%s", conf);
	if (user) {
		env[count++] = mu_arena_printf(d->arena, "HOME=%s", user->pw_dir);
		env[count++] = mu_arena_printf(d->arena, "USER=%s", user->pw_name);
		env[count++] = mu_arena_printf(d->arena, "LOGNAME=%s", user->pw_name);
		s.as_user = user->pw_uid != getuid();
		s.uid = user->pw_uid;
		s.gid = user->pw_gid;
	}
	return run(d, &s);
}

/* The value of the line KEY = VALUE in TEXT, or "". */
static const char *find_value(struct doctor *d, const char *text, const char *key)
{
	const char *line = strstr(text, mu_arena_printf(d->arena, "\n%s ", key));
	const char *sign = line ? strchr(line, '=') : NULL;

	if (!sign)
		return "";
	const char *value = sign + 1 + strspn(sign + 1, " ");

	return mu_arena_printf(d->arena, "%.*s", (int)MU_MIN(strcspn(value, "\n"), TEXT_BYTES_MAX), value);
}

/* A pilot has the name of Slurm's cluster, and often its host. CONFIG is the output of scontrol show config. */
static const char *describe_cluster(struct doctor *d, const char *config)
{
	return mu_arena_printf(d->arena, "cluster %s at %s:%s", find_value(d, config, "ClusterName"),
			       find_value(d, config, "SlurmctldHost[0]"),
			       find_value(d, config, "SlurmctldPort"));
}

/* NULL if no controller answers. */
static const char *own_cluster(struct doctor *d)
{
	if (d->own_cluster || !d->active)
		return d->own_cluster;
	char *argv[] = {"scontrol", "show", "config", NULL};
	struct spawn s = {.argv = argv, .program = "/proc/self/exe", .limit_msec = ANSWER_MSEC};
	const char *config = run(d, &s);

	if (config)
		d->own_cluster = describe_cluster(d, config);
	return d->own_cluster;
}

const char *doctor_find_wrong_reach(struct doctor *d, const struct reach_probe *probe)
{
	static const char *const commands[] = {"scontrol", "squeue", "srun"};
	static const char survey[] =
	    "echo; for c in scontrol squeue srun; do echo \"$c = $(type -P $c)\"; done; "
	    "echo \"SLURM_CONF = $SLURM_CONF\"";
	const char *found = run_script(d, probe, survey, PROFILE_MSEC);

	if (!found)
		return NULL;
	/* Slurm's commands are wrong even while its controller is stopped. */
	for (size_t i = 0; i < sizeof commands / sizeof *commands; i++) {
		const char *path = find_value(d, found, commands[i]);

		if (*path && doctor_is_of_slurm(path))
			return mu_arena_printf(d->arena, "run Slurm's %s", path);
	}
	const char *program = find_value(d, found, "scontrol"), *conf = find_value(d, found, "SLURM_CONF");

	if (!*program || !own_cluster(d))
		return NULL;
	const char *config = run_script(d, probe, "echo; scontrol show config", ANSWER_MSEC);
	const char *reached = config ? describe_cluster(d, config) : "no controller";

	if (strcmp(reached, d->own_cluster) == 0)
		return NULL;
	return mu_arena_printf(d->arena, "reach %s, with %s and SLURM_CONF=%s", reached, program, conf);
}
