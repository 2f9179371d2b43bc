/* See slurm_remains.h. */
#include "cli/doctor/slurm_remains.h"

#include <glob.h>
#include <string.h>

#include "cli/client/conf.h"
#include "cli/doctor/child.h"
#include "log/os/files.h"

#define REMEDY "give the node only Muster's packages, as in migrating-from-slurm.md"

enum { FILE_BYTES_MAX = 16 << 20, SHELL_LIMIT_MSEC = 5000 };

/* Slurm's commands and PAM modules are linked with its library. This program has that name too, as the text below. */
static bool is_of_slurm(const char *path)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf file = {0};

	(void)files_read(AT_FDCWD, path, O_NONBLOCK, FILE_BYTES_MAX, &file);
	return memmem(file.data, file.len, "\0libslurm", sizeof "libslurm") &&
	       !memmem(file.data, file.len, "muster", strlen("muster"));
}

/* The first of Slurm's files that matches PATTERN, or NULL. */
static const char *find_file(struct doctor *d, const char *pattern)
{
	const char *path = NULL;
	glob_t found = {0};

	(void)glob(pattern, GLOB_BRACE, NULL, &found);
	for (size_t i = 0; i < found.gl_pathc && !path; i++)
		if (is_of_slurm(found.gl_pathv[i]))
			path = mu_arena_strdup(d->arena, found.gl_pathv[i]);
	globfree(&found);
	return path;
}

void doctor_check_slurm_commands(struct doctor *d)
{
	char *shell[] = {"env", "-i", "bash", "-lc", "printf '\\n%s' \"$(type -P srun)\"", NULL},
	     *output = NULL;
	const char *path = find_file(d, "/usr{/local,}/bin/{squeue,scontrol}");

	if (path) {
		report_fault(&d->report, CHECK_PROGRAMS,
			     "site programs would run Slurm's %s, which sees none of this node's jobs", path);
		report_fix(&d->report, REMEDY);
	}
	path = child_run_program(shell, SHELL_LIMIT_MSEC, d->arena, &output) ? NULL : strrchr(output, '\n');
	if (path && is_of_slurm(path + 1)) {
		report_fault(&d->report, CHECK_LOGINS, "login shells would run Slurm's %s", path + 1);
		report_fix(&d->report, "take it out of the PATH that /etc/profile sets, or " REMEDY);
	}
}

void doctor_check_slurm_calls(struct doctor *d, const char *key, const char *path)
{
	char *text = NULL;
	size_t len;

	(void)cli_read_file(path, FILE_BYTES_MAX, d->arena, &text, &len, NULL);
	for (char *line; (line = strsep(&text, "\n"));)
		for (const char *word; (word = strsep(&line, " \t\"'`;&|<>(){}=:*?[")) && *word != '#';) {
			/* A script names the command itself, or its directory in a variable. */
			const char *pattern = mu_arena_printf(d->arena, "%s{%s/squeue,/bin/squeue}", word,
							      strstr(word, "bin/s") ? "," : "");
			const char *found = word[0] == '/' && word[1] ? find_file(d, pattern) : NULL;

			if (!found)
				continue;
			report_fault(&d->report, CHECK_PROGRAMS, "%s: %s would run Slurm's %s", key, path,
				     found);
			report_fix(&d->report, "let it use Muster's commands on this node");
			return;
		}
}

void doctor_check_slurm_module(struct doctor *d, const char *file, const char *module)
{
	const char *dir = *module == '/' ? "" : "{/usr,}/lib{64,,/*-linux-gnu}/security/";
	const char *path =
	    strstr(module, "slurm") ? find_file(d, mu_arena_printf(d->arena, "%s%s", dir, module)) : NULL;

	if (!path)
		return;
	report_fault(&d->report, CHECK_LOGINS,
		     "%s uses Slurm's %s, which refuses the owners of this node's jobs", file, path);
	report_fix(&d->report, REMEDY);
}
