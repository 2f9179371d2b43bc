/* cli/client/history_exec.c: executes muster-history. */

#include <errno.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/client/history_exec.h"
#include "cli/client/message.h"
#include "log/os/spawn.h"

int cli_exec_history(struct cli *c, const char *verb, size_t count, char **words)
{
	char **argv = mu_arena_alloc(&c->arena, (count + 3) * sizeof *argv);
	const char *program = spawn_find("muster-history", SPAWN_LIBEXEC, &c->arena);
	size_t k = 0;

	argv[k++] = (char *)"muster-history";
	argv[k++] = (char *)verb;
	for (size_t i = 0; i < count; i++)
		argv[k++] = words[i];
	fflush(stdout);
	execvp(program ? program : argv[0], argv);
	cli_error(c, "%s requires the program muster-history, which cannot be run: %s", verb,
		  strerror(errno));
	return 1;
}

/* Returns the exit code. */
static int run_to_end(struct cli *c, const char *program, char *const *argv)
{
	int status = 0;

	fflush(stdout);
	int rc = spawn_run(&(struct spawn){.program = program, .argv = argv}, NULL, &status);

	if (rc) {
		cli_error(c, "cannot run %s: %s", argv[0], strerror(-rc));
		return 1;
	}
	return WIFEXITED(status) ? WEXITSTATUS(status) : 1;
}

int cli_print_history_help(struct cli *c, const char *verb)
{
	return run_to_end(c, spawn_find("muster-history", SPAWN_LIBEXEC, &c->arena),
			  (char *[]){"muster-history", (char *)verb, "--help", NULL});
}

int cli_run_muster(struct cli *c, char *const *argv)
{
	return run_to_end(c, "/proc/self/exe", argv);
}
