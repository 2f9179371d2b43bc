/* cli/drmaa/script.c: see script.h. */
#include "cli/drmaa/script.h"

#include <string.h>

#include "cli/drmaa/drmaa.h"
#include "cli/drmaa/paths.h"

static bool has_only_shell_names(const struct mu_buf *env)
{
	static const char letters[] = "_abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";

	for (size_t at = 0; at < env->len; at += strlen((const char *)env->data + at) + 1) {
		const char *entry = (const char *)env->data + at;

		if (entry[strspn(entry, letters)] != '=' || (*entry >= '0' && *entry <= '9'))
			return false;
	}
	return true;
}

static const char *quote(const char *text, struct mu_arena *arena)
{
	return mu_arena_printf(arena, "'%s'", dr_replace(text, "'", "'\\''", arena));
}

/* A shell condition: COMMAND names a file. "command -v" would also find built-ins, which exec cannot run. */
static const char *file_test(const char *command, struct mu_arena *arena)
{
	if (strchr(command, '/'))
		return mu_arena_printf(arena, "[ -e %s ]", quote(command, arena));
	return mu_arena_printf(
	    arena, "(set -f; IFS=:; p=$PATH:; for d in $p; do [ -f \"${d:-.}\"/%s ] && exit; done)",
	    quote(command, arena));
}

/* COMMAND as a line of shell. The arguments follow it, and stay plain text. */
static const char *shell_line(const char *command, const Mu__JobSpec *spec, struct mu_arena *arena)
{
	size_t len = strlen(command);

	if (!spec->n_argv)
		return command;
	while (len && command[len - 1] == '\n')
		len--;
	return mu_arena_printf(arena, "%.*s \"$@\"", (int)len, command);
}

/* The command replaces the shell, so its exit code and signal are the job's. Only the node can tell whether it names a file. */
const char *dr_script_make(const char *command, const char *dir, const Mu__JobSpec *spec,
			   const struct mu_buf *env, enum dr_compatibility compatibility,
			   struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf script = {0};
	/* dash drops variables such as exported functions. With -p, bash passes them on and reads no start-up file. An image
	 * may have no bash. */
	bool needs_bash = !has_only_shell_names(env) && !spec->container;

	mu_buf_printf(&script, "#!%s\n", needs_bash ? "/bin/bash -p" : "/bin/sh");
	/* A node runs a job in /tmp if the working directory is missing, but the standard wants it to fail. */
	if (dir)
		mu_buf_printf(&script, "cd -P %s || exit 1\n",
			      dr_replace(quote(dir, arena), DRMAA_PLACEHOLDER_INCR,
					 "'\"$SLURM_ARRAY_TASK_ID\"'", arena));
	if (compatibility == DR_AS_MUSTER)
		return mu_arena_printf(arena, "%sexec %s \"$@\"\n", (const char *)script.data,
				       quote(command, arena));
	mu_buf_printf(&script, "%s && exec %s \"$@\"\n", file_test(command, arena), quote(command, arena));
	mu_buf_printf(&script, "exec %s -c -- %s drmaa \"$@\"\n",
		      spec->container ? "/bin/sh" : "/bin/bash --norc",
		      quote(shell_line(command, spec, arena), arena));
	return mu_arena_strdup(arena, (const char *)script.data);
}
