/* proto/value/options.c: the table made from options.def. */
#include "proto/value/options.h"

#include <stdio.h>
#include <string.h>

const struct mu_option mu_options[OPT_COUNT] = {
#define MU_OPTION(id, commands, letter, name, arg, kind, field, env, metavar, ...) \
	{OPT_##id, (commands), (letter), name, arg, kind, field, env, metavar, .help = __VA_ARGS__},
#include "proto/value/options.def"
#undef MU_OPTION
};

const struct mu_option_alias mu_option_aliases[] = {
#define MU_OPTION_ALIAS(id, commands, name) {OPT_##id, (commands), name},
#include "proto/value/option_aliases.def"
#undef MU_OPTION_ALIAS
    {0},
};

static const struct command {
	unsigned bit;
	const char *name, *env_prefix;
} commands[] = {
    {MU_SBATCH, "sbatch", "SBATCH_"},
    {MU_SRUN, "srun", "SLURM_"},
    {MU_SALLOC, "salloc", "SALLOC_"},
    {MU_SQUEUE, "squeue", "SQUEUE_"},
    {MU_SINFO, "sinfo", "SINFO_"},
    {MU_SCANCEL, "scancel", "SCANCEL_"},
    {MU_SCONTROL, "scontrol", "SCONTROL_"},
    {MU_SACCT, "sacct", "SACCT_"},
    {MU_MUSTER, "muster", ""},
    {MU_SDIAG, "sdiag", ""},
    {MU_SACCTMGR, "sacctmgr", ""},
    {MU_SSHARE, "sshare", ""},
    {MU_SPRIO, "sprio", "SPRIO_"},
    {MU_SREPORT, "sreport", "SREPORT_"},
    {MU_SEFF, "seff", ""},
    {MU_SSTAT, "sstat", "SSTAT_"},
    {MU_SBCAST, "sbcast", "SBCAST_"},
    {MU_SATTACH, "sattach", ""},
    {MU_SCRONTAB, "scrontab", ""},
    {MU_STRIGGER, "strigger", ""},
};

unsigned mu_command_parse(const char *word)
{
	for (size_t i = 0; i < sizeof commands / sizeof *commands; i++) {
		if (strcmp(commands[i].name, word) == 0)
			return commands[i].bit;
	}
	return 0;
}

static const struct command *command_of(unsigned command)
{
	for (size_t i = 0; i < sizeof commands / sizeof *commands; i++) {
		if (commands[i].bit == command)
			return &commands[i];
	}
	return NULL;
}

const char *mu_command_name(unsigned command)
{
	const struct command *c = command_of(command);

	return c ? c->name : NULL;
}

bool mu_option_variable(const struct mu_option *o, unsigned command, const char **at,
			char ret_name[MU_VARIABLE_SIZE])
{
	const struct command *c = command_of(command);
	size_t prefix_len = c ? strlen(c->env_prefix) : 0;

	if (!c || !(o->commands & command))
		return false;
	while (**at) {
		const char *word = *at;
		int len = (int)strcspn(word, " ");
		bool any = *word == '+', own;

		*at += len + (word[len] == ' ');
		if (*word == '*') {
			snprintf(ret_name, MU_VARIABLE_SIZE, "%s%.*s", c->env_prefix, len - 1, word + 1);
			own = prefix_len > 0;
		} else {
			snprintf(ret_name, MU_VARIABLE_SIZE, "%.*s", len - any, word + any);
			own = prefix_len && strncmp(ret_name, c->env_prefix, prefix_len) == 0;
			own = own || (command == MU_SRUN && strncmp(ret_name, "SRUN_", strlen("SRUN_")) == 0);
			own = any ? !own : own; /* with the command's own prefix a "*" has said it */
		}
		if (own)
			return true;
	}
	return false;
}
