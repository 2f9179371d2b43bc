/* cli/tunnel/sshd.c: see sshd.h. The options are those of sshd_config(5) in OpenSSH 8.7 and later. */
#include "cli/tunnel/sshd.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/client/people.h"
#include "cli/submit/environment.h"
#include "cli/tunnel/session.h"
#include "log/os/files.h"
#include "log/os/nss.h"
#include "log/os/spawn.h"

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
				     "SetEnv SHLVL=1\n" /* so only the session's own bash reads ~/.bashrc */
				     "Subsystem sftp " SESSION_SFTP "\n";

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

/* This process's directory in /proc, which may belong to another PID namespace. */
static const char *own_directory(struct mu_arena *arena)
{
	char pid[32] = "";

	if (readlink("/proc/self", pid, sizeof pid - 1) < 0)
		return mu_arena_printf(arena, "/proc/%d", getpid());
	return mu_arena_printf(arena, "/proc/%s", pid);
}

/* A path at which this user's processes can read DATA while this process lives. NULL with errno set on failure. */
static char *publish(const void *data, size_t len, struct mu_arena *arena)
{
	int fd = memfd_create("sshd", MFD_CLOEXEC);

	if (fd < 0 || fchmod(fd, 0600) || files_write_fd(fd, data, len))
		return NULL;
	/* sshd closes the descriptors that it inherits. */
	return mu_arena_printf(arena, "%s/fd/%d", own_directory(arena), fd);
}

/* sshd(8), AUTHORIZED_KEYS FILE FORMAT: a line without options begins with the key's type. */
static bool has_options(const char *line)
{
	return strncmp(line, "ssh-", 4) != 0 && strncmp(line, "ecdsa-", 6) != 0 &&
	       strncmp(line, "sk-", 3) != 0;
}

/* Makes each of KEYS start its sessions through session_run. ForceCommand would also free a key that is restricted to one
 * command. */
static char *publish_client_keys(const char *keys, struct mu_view job_variables, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf variables = {0}, lines = {0};

	session_list_variables(job_variables, &variables);
	const char *path = publish(variables.data, variables.len, arena), *self = own_directory(arena);

	if (!path)
		return NULL;
	for (char *rest = mu_arena_strdup(arena, keys); rest;) {
		const char *line = strsep(&rest, "\n");

		line += strspn(line, " \t");
		if (line[0] && line[0] != '#' && !strcasestr(line, "command=\""))
			mu_buf_printf(&lines, "command=\"exec %s/exe tunnel-end session %s\"%c", self, path,
				      has_options(line) ? ',' : ' ');
		mu_buf_printf(&lines, "%s\n", line);
	}
	return publish(lines.data, lines.len, arena);
}

static char *publish_config(struct mu_view setup, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf config = {0}, padded = {0};

	/* The padding keeps the three parts of a short request within the buffer. */
	mu_buf_add(&padded, setup.data, setup.len);
	mu_buf_add(&padded, "\0", 2);
	const char *private = (char *)padded.data, *public = private + strlen(private) + 1;
	size_t keys_len = strlen(private) + strlen(public) + 2;
	struct mu_view job_variables = {padded.data + keys_len, padded.len - keys_len};
	const char *host_key = publish(private, strlen(private), arena);
	const char *client_keys = host_key ? publish_client_keys(public, job_variables, arena) : NULL;

	if (!client_keys)
		return NULL;
	mu_buf_printf(&config, "HostKey %s\nAuthorizedKeysFile %s\n%s", host_key, client_keys,
		      fixed_settings);
	if (!sshd_can_open_terminals()) /* It would drop the connection. */
		mu_buf_str(&config, "PermitTTY no\n");
	/* Only root's sshd could become another user. */
	if (getuid() == 0)
		mu_buf_printf(&config, "AllowUsers %s\n", cli_user_name(arena, 0));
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
	/* On Debian, root's sshd needs this directory, which otherwise only the SSH service creates. */
	if (geteuid() == 0)
		(void)files_make_dirs("/run/sshd", 0755);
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
