/* cli/tunnel/sshd.c: see sshd.h. The options are those of sshd_config(5) in OpenSSH 8.7 and later. */
#include "cli/tunnel/sshd.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/client/people.h"
#include "cli/submit/environment.h"
#include "log/os/files.h"
#include "log/os/nss.h"
#include "log/os/spawn.h"

enum { VARIABLES_MAX = 800 }; /* besides the essential ones; sshd ends a session that has 1,000 */

/* The keys are in no directory whose modes could be checked. A client that has vanished is dropped after five minutes,
 * and one whose user is asked about the host key gets ten. */
static const char fixed_settings[] = "AuthenticationMethods publickey\n"
				     "PasswordAuthentication no\n"
				     "KbdInteractiveAuthentication no\n"
				     "StrictModes no\n"
				     "LoginGraceTime 600\n"
				     "ClientAliveInterval 60\n"
				     "ClientAliveCountMax 5\n"
				     "MaxAuthTries 30\n"
				     "MaxSessions 100\n"
				     "LogLevel FATAL\n"
				     "LogVerbose *:allowed_user():*\n" /* such as a locked account */
				     "PrintMotd no\n"
				     "AcceptEnv LANG LC_* COLORTERM\n"
				     "Subsystem sftp internal-sftp\n";

char *sshd_find(struct mu_arena *arena)
{
	char *usual = "/usr/sbin/sshd",
	     *found = access(usual, X_OK) == 0 ? usual : cli_find_program(arena, "sshd");

	return found && found[0] == '/' ? found : NULL;
}

bool sshd_can_open_terminals(void)
{
	int master = posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC);
	char path[PATH_MAX];
	struct stat slave;
	uint32_t tty_group;

	if (master < 0)
		return false;
	bool works = ptsname_r(master, path, sizeof path) == 0 && stat(path, &slave) == 0;

	if (works && nss_group_id("tty", &tty_group) && slave.st_gid != tty_group)
		works = chown(path, (uid_t)-1, tty_group) == 0;
	close(master);
	return works;
}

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

void sshd_add_job_variables(struct mu_buf *setup)
{
	mu_buf_add(setup, "", 1);
	for (char **variable = environ; *variable; variable++)
		if (is_among(step_variables, *variable))
			mu_buf_add(setup, *variable, strlen(*variable) + 1);
}

/* False for what a line of the configuration cannot hold. */
static bool append_variable(struct mu_buf *out, const char *variable)
{
	if (variable[0] == '=' || !strchr(variable, '=') || strpbrk(variable, "\n\r"))
		return false;
	mu_buf_str(out, " \"");
	for (; *variable; variable++) {
		if (*variable == '"' || *variable == '\\')
			mu_buf_str(out, "\\");
		mu_buf_add(out, variable, 1);
	}
	mu_buf_str(out, "\"");
	return true;
}

/* Only the first SetEnv line counts. If there are too many variables, those of the job and its GPUs are kept. */
static void append_environment(const char *job_variables, const char *end, struct mu_buf *out)
{
	static const char *const essential[] = {"SLURM*", "*_VISIBLE_DEVICES=*", "*PATH=*", NULL};
	size_t count = 0;

	mu_buf_str(out, "SetEnv");
	for (const char *variable = job_variables; variable < end; variable += strlen(variable) + 1)
		append_variable(out, variable);
	for (char **variable = environ; *variable; variable++) {
		if (is_among(step_variables, *variable) || is_among(login_variables, *variable))
			continue;
		if (is_among(essential, *variable))
			append_variable(out, *variable);
		else if (count < VARIABLES_MAX && append_variable(out, *variable))
			count++;
	}
	mu_buf_str(out, "\n");
}

/* A path at which this user's processes can read DATA while this process lives. NULL with errno set on failure. */
static char *publish(const void *data, size_t len, struct mu_arena *arena)
{
	int fd = memfd_create("sshd", MFD_CLOEXEC);

	if (fd < 0 || fchmod(fd, 0600) || files_write_fd(fd, data, len))
		return NULL;
	/* sshd closes the descriptors that it inherits. */
	char pid[32] = "";

	if (readlink("/proc/self", pid, sizeof pid - 1) < 0)
		return NULL;
	return mu_arena_printf(arena, "/proc/%s/fd/%d", pid, fd);
}

static char *publish_config(struct mu_view setup, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf config = {0}, padded = {0};

	/* The padding keeps the three parts of a short request within the buffer. */
	mu_buf_add(&padded, setup.data, setup.len);
	mu_buf_add(&padded, "\0", 2);
	const char *private = (char *)padded.data, *public = private + strlen(private) + 1;
	const char *host_key = publish(private, strlen(private), arena);
	const char *client_keys = host_key ? publish(public, strlen(public), arena) : NULL;

	if (!client_keys)
		return NULL;
	mu_buf_printf(&config, "HostKey %s\nAuthorizedKeysFile %s\n%s", host_key, client_keys,
		      fixed_settings);
	if (!sshd_can_open_terminals()) /* It would drop the connection. */
		mu_buf_str(&config, "PermitTTY no\n");
	/* Only root's sshd could become another user. */
	if (getuid() == 0)
		mu_buf_printf(&config, "AllowUsers %s\n", cli_user_name(arena, 0));
	append_environment(public + strlen(public) + 1, private + setup.len, &config);
	return publish(config.data, config.len, arena);
}

int sshd_start(char *path, struct mu_view setup, struct mu_arena *arena, struct mu_err *err)
{
	char *config = publish_config(setup, arena);
	int ends[2];
	pid_t pid;

	if (!config || socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends)) {
		mu_fail(err, MU_EIO, "cannot prepare sshd: %s", strerror(errno));
		return -1;
	}
	/* The job's LD_LIBRARY_PATH could give sshd another OpenSSL than its own. */
	struct spawn sshd = {.argv = (char *[]){path, "-i", "-e", "-f", config, NULL},
			     .env = (char *[]){NULL},
			     .fd = {SPAWN_FD(ends[1]), SPAWN_FD(ends[1])},
			     .isolation = SPAWN_SESSION};
	int code = spawn_start(&sshd, &pid);

	close(ends[1]);
	if (!code)
		return ends[0];
	close(ends[0]);
	mu_fail(err, MU_EIO, "cannot run %s: %s", path, strerror(-code));
	return -1;
}
