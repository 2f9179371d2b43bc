/* See reach.h. */
#include "cli/doctor/reach.h"

#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/client/shown_config.h"
#include "log/os/clock.h"
#include "log/os/files.h"
#include "log/os/spawn.h"

#define PROGRAM_PATH "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

/* A login shell runs twice, and an agent gives all checks 45 seconds. */
enum { FILE_BYTES_MAX = 16 << 20, PROFILE_MSEC = 15000, ANSWER_MSEC = 10000 };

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

/* A pilot has the name of Slurm's cluster, and often its host. CONFIG is the output of scontrol show config. */
static const char *describe_cluster(struct doctor *d, const char *config)
{
	return mu_arena_printf(d->arena, "cluster %.200s at %.200s:%.200s",
			       shown_config_value(config, "ClusterName", d->arena),
			       shown_config_value(config, "SlurmctldHost[0]", d->arena),
			       shown_config_value(config, "SlurmctldPort", d->arena));
}

/* NULL if that fails. */
static const char *own_cluster(struct doctor *d)
{
	if (d->own_cluster)
		return d->own_cluster;
	char *argv[] = {"scontrol", "show", "config", NULL};
	struct spawn s = {.argv = argv, .program = "/proc/self/exe", .limit_msec = ANSWER_MSEC};
	const char *config = run(d, &s);

	if (config)
		d->own_cluster = describe_cluster(d, config);
	return d->own_cluster;
}

/* A warning, because an agent passes on nothing less. */
static void report_unchecked(struct doctor *d, const struct reach_probe *probe, const char *cause)
{
	if (probe->login) {
		report_warning(&d->report, CHECK_LOGINS,
			       "not checked: which cluster login shells reach (tried as %s): %s",
			       probe->login->pw_name, cause);
		report_fix(&d->report, "run scontrol show config in a user's login shell on this node");
	} else {
		report_warning(&d->report, CHECK_PROGRAMS,
			       "not checked: which cluster site programs and PAM reach: %s", cause);
		report_fix(&d->report, "run muster doctor on this node again");
	}
}

const char *doctor_find_wrong_reach(struct doctor *d, const struct reach_probe *probe)
{
	static const char *const commands[] = {"scontrol", "squeue", "srun"};
	static const char survey[] =
	    "echo; for c in scontrol squeue srun; do echo \"$c = $(type -P $c)\"; done; "
	    "echo \"SLURM_CONF = $SLURM_CONF\"; echo 'survey = complete'";
	int64_t start_usec = clock_mono_usec();
	const char *found = run_script(d, probe, survey, PROFILE_MSEC);
	unsigned profile_msec = (unsigned)((clock_mono_usec() - start_usec) / 1000);

	/* A profile can end the shell with any status, or replace it. */
	if (!found || !*shown_config_value(found, "survey", d->arena)) {
		const char *cause = "the shell failed, or ended before it ran a command";

		if (profile_msec >= PROFILE_MSEC)
			cause = mu_arena_printf(d->arena, "the shell took more than %d seconds",
						PROFILE_MSEC / 1000);
		report_unchecked(d, probe, cause);
		return NULL;
	}
	/* Slurm's commands are wrong even while its controller is stopped. */
	for (size_t i = 0; i < sizeof commands / sizeof *commands; i++) {
		const char *path = shown_config_value(found, commands[i], d->arena);

		if (*path && doctor_is_of_slurm(path))
			return mu_arena_printf(d->arena, "run Slurm's %.200s", path);
	}
	const char *program = shown_config_value(found, "scontrol", d->arena);

	/* Another check reports that no controller answers. */
	if (!*program || !d->active)
		return NULL;
	if (!own_cluster(d)) {
		report_unchecked(d, probe, "this cluster did not answer scontrol show config");
		return NULL;
	}
	const char *config = run_script(d, probe, "echo; scontrol show config", profile_msec + ANSWER_MSEC);
	const char *reached = config ? describe_cluster(d, config) : "no controller";

	if (strcmp(reached, d->own_cluster) == 0)
		return NULL;
	return mu_arena_printf(d->arena, "reach %s, with %.200s and SLURM_CONF=%.200s", reached, program,
			       shown_config_value(found, "SLURM_CONF", d->arena));
}
