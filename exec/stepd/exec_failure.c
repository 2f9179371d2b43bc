/* exec/stepd/exec_failure.c: see exec_failure.h. */
#include "exec/stepd/exec_failure.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

void exec_failure_report(const char *program, int error)
{
	char line[256] = "";
	/* ENOENT for a script that exists is about its interpreter. */
	int fd = error == ENOENT ? open(program, O_RDONLY | O_CLOEXEC) : -1;

	if (fd >= 0 && read(fd, line, sizeof line - 1) > 2 && strncmp(line, "#!", 2) == 0)
		dprintf(STDERR_FILENO, "slurmstepd: error: execve(): bad interpreter(%.*s): %s\n",
			(int)strcspn(line + 2, "\n"), line + 2, strerror(error));
	else
		dprintf(STDERR_FILENO, "slurmstepd: error: execve(): %s: %s\n", program, strerror(error));
	if (fd >= 0)
		close(fd);
}
