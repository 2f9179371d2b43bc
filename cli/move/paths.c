/* See paths.h. */
#include "cli/move/paths.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

static const char SEPARATORS[] = " \t\r\"'`;&|<>()=:,[]";

static bool is_command(const char *name)
{
	static const char *const commands[] = {
	    "sacct", "sacctmgr", "salloc", "sattach", "sbatch",	 "sbcast", "scancel", "scontrol", "scrontab",
	    "sdiag", "sinfo",	 "sprio",  "squeue",  "sreport", "srun",   "sshare",  "sstat",	  "strigger"};

	for (size_t i = 0; i < sizeof commands / sizeof *commands; i++)
		if (strcmp(name, commands[i]) == 0)
			return true;
	return false;
}

static bool is_slurm_path(const struct move *m, const char *word)
{
	const char *slash = strrchr(word, '/');
	char target[PATH_MAX];

	if (!slash || !is_command(slash + 1))
		return false;
	size_t dir_len = (size_t)(slash - word);
	bool is_in_bin =
	    dir_len >= strlen("/bin") && strncmp(slash - strlen("/bin"), "/bin", strlen("/bin")) == 0;
	bool is_in_slurm_bin = strncmp(word, m->slurm_bin, dir_len) == 0 && dir_len &&
			       !m->slurm_bin[dir_len + strspn(m->slurm_bin + dir_len, "/")];
	/* As in $DIR/srun, "$DIR"/srun and $(dirname "$path")/srun. */
	bool is_computed = dir_len == 0 || memchr(word, '$', dir_len);

	if (!is_in_bin && !is_in_slurm_bin && !is_computed)
		return false;
	return !realpath(word, target) || strcmp(strrchr(target, '/'), "/muster") != 0;
}

/* For a default such as ${RUN:-/usr/bin/srun}, and for a word that a line continuation follows. Changes WORD. */
static const char *without_shell_syntax(char *word)
{
	for (size_t len = strlen(word); len && strchr("}\\", word[len - 1]); len--)
		word[len - 1] = '\0';
	return word + strspn(word, "-+");
}

const char *move_find_slurm_path(const struct move *m, const char *text, struct mu_arena *arena)
{
	for (char *lines = mu_arena_strdup(arena, text), *line; (line = strsep(&lines, "\n"));) {
		if (line[strspn(line, " \t")] == '#')
			continue;
		for (char *word; (word = strsep(&line, SEPARATORS));) {
			const char *path = without_shell_syntax(word);

			if (is_slurm_path(m, path))
				return path;
		}
	}
	return NULL;
}
