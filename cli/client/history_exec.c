/* cli/client/history_exec.c: executes muster-history. */

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "cli/client/history_exec.h"
#include "cli/client/message.h"

int muster_history(struct cli *c, const char *verb, size_t count, char **words)
{
	char **argv = mu_arena_alloc(&c->arena, (count + 3) * sizeof *argv), self[4096];
	ssize_t n = readlink("/proc/self/exe", self, sizeof self - 64);
	size_t k = 0;
	char *slash;

	argv[k++] = (char *)"muster-history";
	argv[k++] = (char *)verb;
	for (size_t i = 0; i < count; i++)
		argv[k++] = words[i];
	fflush(stdout);
	/* The one beside this program or where it is installed, else the one on the path. */
	if (n > 0) {
		self[n] = 0;
		slash = strrchr(self, '/');
		if (slash) {
			snprintf(slash + 1, 20, "muster-history");
			execv(self, argv);
			snprintf(slash + 1, 48, "../libexec/muster/muster-history");
			execv(self, argv);
			snprintf(slash + 1, 48, "../log/ctld/muster-history"); /* in a build directory */
			execv(self, argv);
		}
	}
	execvp("muster-history", argv);
	cli_error(c, "%s requires the program muster-history, which cannot be run: %s", verb,
		  strerror(errno));
	return 1;
}
