/* cli/recurring/crontab_edit.c: see crontab_edit.h. */
#include "cli/recurring/crontab_edit.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/client/conf.h"
#include "cli/client/failure.h"
#include "cli/client/message.h"
#include "cli/recurring/crontab_install.h"
#include "cli/submit/spec.h"
#include "log/os/spawn.h"

static const char example[] =
    "# Each entry is a batch job that recurs. See scrontab(1).\n"
    "#\n"
    "# An entry has five time fields, in the controller's time zone, and a command:\n"
    "#   minute (0-59), hour (0-23), day of month (1-31), month (1-12), day of week (0-7, 0 and 7 are "
    "Sunday)\n"
    "# @hourly, @daily, @weekly, @monthly or @yearly can replace the fields.\n"
    "# Lines that start with #SCRON give options of sbatch to the next entry only.\n"
    "#\n"
    "# DIR=/home/me/reports\n"
    "# #SCRON --time=10 --output=report.log --open-mode=append\n"
    "# 30 6 * * mon-fri $DIR/report.sh\n";

static int write_file(char *path, const char *text, struct mu_err *err)
{
	int fd = mkostemp(path, O_CLOEXEC);

	if (fd < 0)
		return mu_fail(err, MU_EIO, "cannot create %s: %m; set TMPDIR to a writable directory", path);
	int rc = dprintf(fd, "%s", text) < 0 ? mu_fail(err, MU_EIO, "cannot write %s: %m", path) : 0;

	close(fd);
	if (rc)
		unlink(path);
	return rc;
}

static const char *editor(void)
{
	const char *visual = getenv("VISUAL"), *plain = getenv("EDITOR");

	if (visual && *visual)
		return visual;
	return plain && *plain ? plain : access("/usr/bin/editor", X_OK) == 0 ? "/usr/bin/editor" : "vi";
}

/* The variable may hold arguments, so a shell runs it. Ctrl-C in the editor is the editor's. */
static int run_editor(struct cli *c, const char *path, struct mu_err *err)
{
	char *command = mu_arena_printf(&c->arena, "%s \"$1\"", editor());
	char *argv[] = {"sh", "-c", command, "scrontab", (char *)path, NULL};
	pid_t pid = 0;
	int status = -1, rc = spawn_start(&(struct spawn){.program = "/bin/sh", .argv = argv}, &pid);

	if (rc)
		return mu_fail(err, MU_EIO, "cannot start the editor: %s", strerror(-rc));
	struct sigaction ignore = {.sa_handler = SIG_IGN}, before;

	(void)sigaction(SIGINT, &ignore, &before);
	while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
		;
	(void)sigaction(SIGINT, &before, NULL);
	return status ? mu_fail(err, MU_EIO, "the editor \"%s\" failed; set VISUAL or EDITOR", editor()) : 0;
}

static bool wants_retry(void)
{
	char answer[64] = "";

	do {
		printf("Do you want to retry the edit? (y/n) ");
		(void)fflush(stdout);
		if (!fgets(answer, sizeof answer, stdin)) {
			printf("\n");
			return false;
		}
	} while (!strchr("yYnN", answer[0]));
	return answer[0] == 'y' || answer[0] == 'Y';
}

int crontab_edit(struct cli *c, uint32_t uid, const char *text)
{
	const char *dir = getenv("TMPDIR"), *original = text ? text : example;
	char *path = mu_arena_printf(&c->arena, "%s/scrontab-XXXXXX", dir && *dir ? dir : "/tmp");
	struct mu_err err = {0};
	bool changed = true;
	int rc = write_file(path, original, &err);

	if (rc)
		return cli_failed(c, &err);
	for (bool again = true; again;) {
		char *edited = NULL;
		size_t len = 0;
		int editor_rc = run_editor(c, path, &err);

		rc = cli_read_file(path, CLI_SCRIPT_MAX, &c->arena, &edited, &len, editor_rc ? NULL : &err);
		changed = rc || len != strlen(original) || memcmp(edited, original, len) != 0;
		rc = editor_rc ? editor_rc : rc;
		if (!rc && (changed || text))
			rc = crontab_install(c, uid, path, (struct mu_view){(uint8_t *)edited, len}, &err);
		if (rc)
			cli_error(c, "%s", err.text);
		again = rc && !editor_rc && wants_retry();
	}
	if (rc && changed)
		cli_say(c, "your edit is kept in %s", path);
	else
		unlink(path);
	return rc != 0;
}
