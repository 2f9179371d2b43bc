/* cli/tunnel/session.c: see session.h. */
#include "cli/tunnel/session.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/client/message.h"
#include "cli/submit/environment.h"
#include "log/os/files.h"

enum { VARIABLES_BYTES_MAX = 64 << 20 };

/* A session has these from sshd and its client, unless the job has them too. */
static const char *const sshd_variables[] = {"HOME=*", "USER=*", "LOGNAME=*",	"SHELL=*",
					     "MAIL=*", "PATH=*", "TERM=*",	"SSH_*",
					     "LANG=*", "LC_*",	 "COLORTERM=*", NULL};
/* These describe the tunnel's one task in a step, and would make srun and mpirun start only one. */
static const char *const step_variables[] = {
    "SLURM_NTASKS=*",	       "SLURM_NPROCS=*",	"SLURM_NNODES=*",	 "SLURM_JOB_NUM_NODES=*",
    "SLURM_*TASKS_PER_NODE=*", "SLURM_CPUS_PER_TASK=*", "SLURM_TRES_PER_TASK=*", "SLURM_JOB_NAME=*",
    "SLURM_PROCID=*",	       "SLURM_LOCALID=*",	"SLURM_GTIDS=*",	 "SLURM_TASK_PID=*",
    "SLURM_CPU_BIND*",	       "SLURM_MPI_TYPE=*",	"SLURM_DISTRIBUTION=*",	 "SLURM_EXPORT_ENV=*",
    "SLURM_STEP_N*",	       "SLURM_UNBUFFEREDIO=*",	"SLURM_WORKING_DIR=*",	 NULL};
/* These belong to the login that submitted the job. */
static const char *const login_variables[] = {
    "HOME=*",	     "USER=*",	       "LOGNAME=*",   "SHELL=*",    "MAIL=*",	"PWD=*",
    "OLDPWD=*",	     "SHLVL=*",	       "_=*",	      "HOSTNAME=*", "TERM=*",	"TERM_PROGRAM*",
    "SSH_*",	     "TMUX=*",	       "TMUX_PANE=*", "STY=*",	    "VSCODE_*", "XDG_RUNTIME_DIR=*",
    "XDG_SESSION_*", "DBUS_SESSION_*", NULL};

static bool is_among(const char *const *patterns, const char *variable)
{
	for (; *patterns; patterns++)
		if (fnmatch(*patterns, variable, 0) == 0)
			return true;
	return false;
}

void session_add_job_variables(struct mu_buf *setup)
{
	mu_buf_add(setup, "", 1);
	for (char **variable = environ; *variable; variable++)
		if (is_among(step_variables, *variable))
			mu_buf_add(setup, *variable, strlen(*variable) + 1);
}

void session_list_variables(struct mu_view job_variables, struct mu_buf *out)
{
	for (char **variable = environ; *variable; variable++)
		if (!is_among(step_variables, *variable) && !is_among(login_variables, *variable))
			mu_buf_add(out, *variable, strlen(*variable) + 1);
	mu_buf_add(out, job_variables.data, job_variables.len);
}

static void set_variables(const struct mu_buf *list, struct mu_arena *arena)
{
	for (size_t at = 0; at < list->len; at += strlen((char *)list->data + at) + 1) {
		char *value = mu_arena_strdup(arena, (char *)list->data + at), *name = strsep(&value, "=");

		if (value)
			setenv(name, value, 1);
	}
}

void session_read_step_variables(int fd, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};

	if (files_read_fd(fd, VARIABLES_BYTES_MAX, &list) == 0)
		set_variables(&list, arena);
	close(fd);
}

/* Returns 0 or a negated errno value. */
static int take_variables(const char *path, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0}, stored = {0};
	int code = files_read(AT_FDCWD, path, 0, VARIABLES_BYTES_MAX, &stored);

	if (code)
		return code;
	for (char **variable = environ; *variable; variable++)
		if (is_among(sshd_variables, *variable))
			mu_buf_add(&list, *variable, strlen(*variable) + 1);
	mu_buf_add(&list, stored.data, stored.len);
	clearenv();
	set_variables(&list, arena);
	unsetenv("SSH_ORIGINAL_COMMAND");
	return 0;
}

/* sshd does not use its built-in server for a key with a command. */
static int run_sftp_server(struct cli *c)
{
	static const char *const places[] = {"lib/openssh", "libexec/openssh", "libexec/ssh", "lib/ssh",
					     "libexec"};
	char *sshd = cli_find_program(&c->arena, "sshd"), *slash = sshd ? strrchr(sshd, '/') : NULL;
	const char *prefixes[] = {"/usr", NULL, NULL};

	if (slash)
		prefixes[1] = mu_arena_printf(&c->arena, "%.*s/..", (int)(slash - sshd), sshd);
	for (const char **prefix = prefixes; *prefix; prefix++)
		for (size_t i = 0; i < sizeof places / sizeof *places; i++) {
			char *path = mu_arena_printf(&c->arena, "%s/%s/sftp-server", *prefix, places[i]);

			execve(path, (char *[]){path, NULL}, (char *[]){NULL});
		}
	cli_error(c, "this node lacks OpenSSH's sftp-server; have it installed, or use rsync or scp -O");
	return 1;
}

int session_run(struct cli *c, const char *path)
{
	char *command = mu_arena_strdup(&c->arena, getenv("SSH_ORIGINAL_COMMAND"));
	int code = take_variables(path, &c->arena);

	if (code) {
		cli_error(c, "cannot read the job's variables from %s: %s", path, strerror(-code));
		return 1;
	}
	if (command && strncmp(command, SESSION_SFTP, strlen(SESSION_SFTP)) == 0)
		return run_sftp_server(c);
	const char *shell = getenv("SHELL");

	if (!shell)
		shell = "/bin/sh";
	if (command)
		execl(shell, basename(shell), "-c", command, (char *)NULL);
	else /* The hyphen makes it a login shell. */
		execl(shell, mu_arena_printf(&c->arena, "-%s", basename(shell)), (char *)NULL);
	cli_error(c, "cannot run the shell %s: %s", shell, strerror(errno));
	return 1;
}
