/* cli/step/libraries.c: see libraries.h. */
#include "cli/step/libraries.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "cli/client/people.h"
#include "log/os/spawn.h"

/* What ldd prints for PROGRAM, in ARENA; NULL if it cannot be started. */
static char *run_ldd(const char *program, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf output = {0};
	char *words[] = {"ldd", "--", (char *)program, NULL};
	struct spawn s = {.argv = words, .fd = {[1] = SPAWN_OUTPUT, SPAWN_OUTPUT}};
	int status, rc = spawn_run(&s, &output, &status);

	return rc && rc != -ECHILD ? NULL : mu_arena_strdup(arena, (char *)output.data);
}

static bool is_excluded(const char *path, char *const *directories, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		size_t len = strlen(directories[i]);

		while (len && directories[i][len - 1] == '/')
			len--;
		if (strncmp(path, directories[i], len) == 0 && path[len] == '/')
			return true;
	}
	return false;
}

int cli_find_libraries(const char *program, const char *excluded, struct mu_arena *arena, char ***ret_paths,
		       size_t *ret_count, struct mu_err *err)
{
	char *output = run_ldd(program, arena), **paths;
	size_t n_directories = 0, count = 0;
	char **directories = cli_split(arena, excluded, &n_directories);

	if (!output)
		return mu_fail(err, MU_ENOENT, "--send-libs cannot run ldd: install it, or add it to PATH");
	paths = (char **)mu_arena_alloc(arena, (strlen(output) + 1) * sizeof *paths);
	/* Lines are "\tNAME => PATH (0xADDRESS)", or "\tPATH (0xADDRESS)" for the loader. */
	for (char *line; (line = strsep(&output, "\n"));) {
		char *path = strchr(line, '/'), *address = path ? strstr(path, " (0x") : NULL;

		if (strstr(line, "=> not found"))
			return mu_fail(err, MU_ENOENT, "--send-libs: %s needs %s; set LD_LIBRARY_PATH",
				       program, line + strspn(line, "\t "));
		if (!address)
			continue;
		*address = 0;
		if (!is_excluded(path, directories, n_directories))
			paths[count++] = path;
	}
	*ret_paths = paths;
	*ret_count = count;
	return 0;
}
