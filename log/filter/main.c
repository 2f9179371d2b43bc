/* muster-filter runs the JobSubmitPlugins for musterd, so that a site's script never runs inside the controller.
 *
 *   muster-filter SCRIPT                        serves musterd on descriptor 3; see filter.proto
 *   muster-filter --check SCRIPT CLUSTER UID    loads the script, as UID if started by root; prints why it cannot
 *   muster-filter --check-cli SCRIPT CLUSTER UID  the same for cli_filter.lua */
#include <fcntl.h>
#include <grp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "log/filter/channel.h"
#include "log/filter/cli_script.h"
#include "log/filter/plugins.h"
#include "log/filter/script.h"
#include "log/os/nss.h"
#include "proto/base/printable.h"

enum { CHANNEL_FD = 3, CHECK_SEC = 5, EXIT_USAGE = 2 };

static void end_group(int number)
{
	(void)kill(-getpid(), SIGKILL);
	_exit(1);
}

/* After os.exit, other exit handlers must not delay the refusal. */
static void exit_now(int status, void *arg)
{
	(void)fflush(NULL);
	_exit(status);
}

__attribute__((noreturn)) static void serve(const char *path)
{
	int fd = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);
	struct mu_arena arena = {0};

	/* When the host runs out of memory, the kernel ends this process rather than the controller. */
	if (fd >= 0) {
		(void)dprintf(fd, "1000");
		close(fd);
	}
	/* A script that hangs would not notice that musterd has gone. */
	(void)sigaction(SIGHUP, &(struct sigaction){.sa_handler = end_group}, NULL);
	(void)prctl(PR_SET_PDEATHSIG, SIGHUP);
	(void)on_exit(exit_now, NULL);
	channel_open(CHANNEL_FD);
	for (;;) {
		Mu__FilterOutput output = MU__FILTER_OUTPUT__INIT;
		Mu__FilterResult result = MU__FILTER_RESULT__INIT;

		plugins_run(channel_receive_call(&arena), path, &arena, &result);
		(void)fflush(
		    NULL); /* The process is always killed, so files that the script keeps open are written now. */
		output.result = &result;
		channel_send(&output);
		mu_arena_reset(&arena);
	}
}

static int verdict_fd = STDOUT_FILENO;

static void report_timeout(int number)
{
	static const char text[] = "loading the script takes more than 5 seconds\n";

	(void)!write(verdict_fd, text, sizeof text - 1);
	end_group(number);
}

static void report_exit(void)
{
	(void)dprintf(verdict_fd, "the script ends the process while it is loaded\n");
	_exit(1);
}

static int become_user(uid_t uid, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};

	if (geteuid() || !uid)
		return 0;
	const struct passwd *user = nss_user_by_id(uid, &arena);

	if (!user || initgroups(user->pw_name, user->pw_gid) || setgid(user->pw_gid) || setuid(uid))
		return mu_fail(err, MU_EPERM, "cannot switch to SlurmUser (uid %u)", uid);
	return 0;
}

static void discard_log(enum diag_level level, const char *text)
{
}

static const char *empty_object(void)
{
	return "{}";
}

/* The top level of the script gets no options. */
static int load_cli_script(const char *path, const char *cluster, struct mu_err *err)
{
	static const struct cli_script_host host = {
	    .options_json = empty_object, .environment_json = empty_object, .log = discard_log};

	return muster_cli_script.load(&host, path, cluster, (struct mu_view){0}, err);
}

/* Prints one line to standard output if the script is unusable. What the script itself prints is discarded. */
__attribute__((noreturn)) static void check(int (*load)(const char *, const char *, struct mu_err *),
					    const char *path, const char *cluster, uid_t uid)
{
	int nowhere = open("/dev/null", O_RDWR | O_CLOEXEC);
	struct mu_err err = {0};

	verdict_fd = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
	for (int fd = STDIN_FILENO; nowhere >= 0 && fd <= STDERR_FILENO; fd++)
		(void)dup2(nowhere, fd);
	(void)setpgid(0, 0);
	(void)sigaction(SIGALRM, &(struct sigaction){.sa_handler = report_timeout}, NULL);
	(void)alarm(CHECK_SEC);
	(void)atexit(report_exit);
	if (become_user(uid, &err) || load(path, cluster, &err))
		(void)dprintf(verdict_fd, "%s\n", mu_mask_string(err.text));
	_exit(err.code != 0);
}

int main(int argc, char **argv)
{
	if (argc == 5 && strcmp(argv[1], "--check") == 0)
		check(script_load, argv[2], argv[3], (uid_t)strtoul(argv[4], NULL, 10));
	if (argc == 5 && strcmp(argv[1], "--check-cli") == 0)
		check(load_cli_script, argv[2], argv[3], (uid_t)strtoul(argv[4], NULL, 10));
	if (argc == 2 && argv[1][0] != '-')
		serve(argv[1]);
	(void)fprintf(stderr, "muster-filter is started by musterd; musterd -t checks job_submit.lua\n");
	return EXIT_USAGE;
}
