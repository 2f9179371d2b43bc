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

int muster_in_child(struct cli *c, int (*run)(struct cli *c, size_t count, char **words), size_t count, char **words)
{
	int status;

	fflush(stdout);
	pid_t child = fork();

	if (child == 0) {
		status = run(c, count, words);
		fflush(stdout);
		_exit(status);
	}
	if (child < 0 || TEMP_FAILURE_RETRY(waitpid(child, &status, 0)) < 0) {
		cli_error(c, "cannot run a child process: %s", strerror(errno));
		return 1;
	}
	return WIFEXITED(status) ? WEXITSTATUS(status) : 1;
}
