/* exec/stepd/shepherd_pam.c: see shepherd_pam.h. */
#include "exec/stepd/shepherd_pam.h"

#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "exec/common/pam_report.h"
#include "exec/stepd/shepherd_blame.h"
#include "exec/stepd/shepherd_user.h"
#include "log/os/fds.h"

enum { OPEN_SEC = 60 };

static _Noreturn void exec_helper(const Mu__StepOrder *o, int fd)
{
	char *argv[] = {"muster-pam", o->user, NULL}, *env[] = {NULL};
	struct exe_pam_report report = {0};

	shep_plain_signals();
	if (dup2(fd, STDIN_FILENO) < 0)
		_exit(1);
	fds_close_range(STDERR_FILENO + 1, ~0U, 0);
	execve(o->pam_helper, argv, env);
	(void)snprintf(report.error, sizeof report.error, "%s: %s", o->pam_helper, strerror(errno));
	(void)send(STDIN_FILENO, &report, sizeof report, MSG_NOSIGNAL);
	_exit(1);
}

/* Returns why there is no session, or NULL. */
static const char *read_report(struct shep_step *s, int fd, pid_t helper, struct exe_pam_report *ret)
{
	struct pollfd readable = {fd, POLLIN, 0};

	if (poll(&readable, 1, OPEN_SEC * 1000) <= 0) {
		kill(helper, SIGKILL);
		shep_blame(s, MU_FAILURE_SITE_TIMEOUT, MU_ETIMEOUT);
		return "no answer within a minute";
	}
	if (recv(fd, ret, sizeof *ret, MSG_DONTWAIT) != (ssize_t)sizeof *ret)
		return "muster-pam exited";
	ret->error[sizeof ret->error - 1] = 0;
	if (ret->error[0])
		shep_blame(s, MU_FAILURE_PAM, MU_EPERM);
	return ret->error[0] ? ret->error : NULL;
}

int shep_pam_open(struct shep_step *s, struct mu_err *err)
{
	const Mu__StepOrder *o = s->order;
	int pair[2];

	if (!o->pam_helper)
		return 0;
	if (!o->user)
		return shep_blame(s, MU_FAILURE_REQUEST,
				  mu_fail(err, MU_EIO, "UsePAM: uid %u has no user name", o->uid));
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair))
		return mu_fail(err, MU_EIO, "UsePAM: cannot create a socket: %s", strerror(errno));
	struct exe_pam_report *report = mu_arena_alloc(&s->arena, sizeof *report);
	pid_t pid = fork();

	if (pid == 0)
		exec_helper(o, pair[1]);
	const char *reason = pid < 0 ? strerror(errno) : NULL;

	close(pair[1]);
	if (!reason)
		reason = read_report(s, pair[0], pid, report);
	if (reason) {
		close(pair[0]);
		return mu_fail(err, MU_EIO,
			       "UsePAM: cannot open a session for %s: %s; check /etc/pam.d/" EXE_PAM_SERVICE
			       " on %s",
			       o->user, reason, o->node);
	}
	/* pair[0] stays open. A step daemon that has a child takes no further step, so it exits with this one. */
	s->pam_limits = report->limit;
	return 0;
}

void shep_pam_set_limits(const struct shep_step *s)
{
	for (int i = 0; s->pam_limits && i < RLIM_NLIMITS; i++)
		(void)setrlimit((__rlimit_resource_t)i, &s->pam_limits[i]);
}
