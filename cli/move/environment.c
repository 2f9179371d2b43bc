/* See environment.h. sacct prints a title, a rule, and the variables one after the other without quoting. */
#include "cli/move/environment.h"

#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "cli/move/slurm_version.h"
#include "log/os/spawn.h"
#include "proto/base/compare.h"
#include "proto/layout/job_env.h"

static bool is_assignment(const char *line)
{
	size_t len = strcspn(line, "= \t\"'");

	return len && line[len] == '=';
}

/* Where this program's links are, if that is a directory of their own, as in an installation beside Slurm. */
static const char *command_directory(struct mu_arena *arena)
{
	char *srun = spawn_find("srun", ":", arena), *rest = mu_arena_strdup(arena, getenv("PATH"));
	char self[PATH_MAX], target[PATH_MAX];
	const char *found = srun ? dirname(srun) : NULL;

	if (!realpath("/proc/self/exe", self))
		return NULL;
	for (const char *dir; !found && (dir = strsep(&rest, ":"));)
		if (*dir == '/' && realpath(mu_arena_printf(arena, "%s/srun", dir), target) &&
		    strcmp(target, self) == 0)
			found = dir;
	return found && strcmp(found, "/usr/bin") != 0 && strcmp(found, "/usr/local/bin") != 0 ? found : NULL;
}

static void add_variable(const char *line, struct mu_buf *out)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char *commands = mu_starts_with(line, "PATH=") ? command_directory(&arena) : NULL;

	if (commands)
		line = mu_arena_printf(&arena, "PATH=%s:%s", commands, line + strlen("PATH="));
	mu_buf_add(out, line, strlen(line) + 1);
}

/* For a job that has no PATH, or whose login shell makes a new one. */
static void add_command_directory(struct mu_buf *out)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char *commands = command_directory(&arena);

	if (commands)
		add_variable(mu_arena_printf(&arena, MU_COMMAND_DIR "=%s", commands), out);
}

int move_environment_parse(const struct move *m, char *text, struct mu_buf *out, struct mu_err *err)
{
	static const char title[] = "Environment used for ";
	const char *variable = "";
	bool in_function = false; /* one that bash has exported, which ends with the line "}" */

	if (mu_starts_with(strsep(&text, "\n"), title))
		(void)strsep(&text, "\n");
	if (!text || !is_assignment(text))
		return mu_fail(err, MU_EINVAL,
			       "its environment is unavailable; Slurm stores it only for jobs that are "
			       "submitted with AccountingStoreFlags=job_env");
	for (const char *line; text && *text && !mu_starts_with(line = strsep(&text, "\n"), title);) {
		bool is_last = !text || !*text || mu_starts_with(text, title);

		if (is_last && !*line && m->slurm_version < SLURM_ENDS_VARIABLES_PLAINLY)
			break;
		if (!in_function && is_assignment(line)) {
			variable = line;
			in_function = mu_starts_with(line, "BASH_FUNC_") && strstr(line, "=() {");
			add_variable(line, out);
			continue;
		}
		if (!out->len || (!in_function && !m->accept_ambiguous))
			return mu_fail(err, MU_EINVAL,
				       "its variable %.*s has several lines, and sacct does not show where "
				       "it ends; see --accept-ambiguous",
				       (int)strcspn(variable, "="), variable);
		out->data[out->len - 1] = '\n';
		mu_buf_add(out, line, strlen(line) + 1);
		in_function = in_function && strcmp(line, "}") != 0;
	}
	if (in_function)
		return mu_fail(err, MU_EINVAL, "sacct does not show where its variable %.*s ends",
			       (int)strcspn(variable, "="), variable);
	add_command_directory(out);
	return 0;
}

void move_environment_for_slurm(const struct mu_buf *list, struct mu_buf *out)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char *commands = command_directory(&arena);

	for (size_t at = 0; at < list->len; at += strlen((char *)list->data + at) + 1) {
		char *entry = mu_arena_strdup(&arena, (char *)list->data + at);

		for (char *found = entry;
		     commands && mu_starts_with(entry, "PATH=") && (found = strstr(found + 1, commands));) {
			const char *end = found + strlen(commands);

			if (strchr("=:", found[-1]) && *end == ':')
				memmove(found--, end + 1, strlen(end + 1) + 1);
		}
		if (!mu_starts_with(entry, "SLURM_CONF=") && !mu_starts_with(entry, "MUSTER_SHELL=") &&
		    !mu_starts_with(entry, MU_COMMAND_DIR "="))
			mu_buf_add(out, entry, strlen(entry) + 1);
	}
}

const char *move_environment_get(const struct mu_buf *list, const char *name)
{
	for (size_t at = 0; at < list->len;) {
		const char *entry = (char *)list->data + at;

		if (mu_starts_with(entry, name) && entry[strlen(name)] == '=')
			return entry + strlen(name) + 1;
		at += strlen(entry) + 1;
	}
	return NULL;
}
