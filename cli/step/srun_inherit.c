/* cli/step/srun_inherit.c: see srun_inherit.h. */
#include "cli/step/srun_inherit.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "cli/client/message.h"
#include "cli/submit/spec.h"
#include "proto/value/export_list.h"

/* Appends what the list EXPORT gives, but keeps the current value of a variable that is set. */
static int add_missing(struct cli *c, const char *export, struct mu_buf *out, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf listed = {0};
	int code = cli_environment_make(export, environ, &listed, err);

	for (size_t at = 0; !code && at < listed.len; at += strlen((char *)listed.data + at) + 1) {
		const char *entry = (char *)listed.data + at;
		const char *name = mu_arena_printf(&c->arena, "%.*s", (int)strcspn(entry, "="), entry);
		const char *value = getenv(name);
		const char *current = value ? mu_arena_printf(&c->arena, "%s=%s", name, value) : entry;

		mu_buf_add(out, current, strlen(current) + 1);
	}
	return code;
}

int srun_inherit_environment(struct cli *c, const struct cli_args *args, struct mu_buf *out,
			     struct mu_err *err)
{
	const char *export = cli_args_value(args, OPT_export);

	/* Unlike sbatch, Slurm's srun ignores what follows a leading NONE. */
	if (export && strncasecmp(export, "NONE,", strlen("NONE,")) == 0)
		export = "NONE";
	/* Unlike sbatch, it also lets a variable that is set prevail over a value after ALL. So the list that a step
	 * inherits does not undo what the script has set since. */
	if (export && strchr(export, '=') && mu_export_has(export, "ALL"))
		return add_missing(c, export, out, err);
	return cli_environment_make(export, environ, out, err);
}

void srun_inherit_terminal(struct cli *c, struct cli_args *args)
{
	struct winsize size;
	size_t kept = 0;

	if (!cli_args_has(args, OPT_pty) || ioctl(STDIN_FILENO, TIOCGWINSZ, &size) == 0)
		return;
	cli_error(c, "ioctl(TIOCGWINSZ): %s", strerror(errno));
	cli_error(c, "Not using a pseudo-terminal, disregarding --pty option");
	for (size_t i = 0; i < args->count; i++)
		if (args->given[i].option->id != OPT_pty)
			args->given[kept++] = args->given[i];
	args->count = kept;
}
