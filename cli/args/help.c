/* cli/args/help.c: help, usage, version and manual pages, all from the registries. */
#include <ctype.h>
#include <string.h>

#include "cli/args/help.h"
#include "cli/args/man_tables.h"
#include "cli/args/roff.h"
#include "cli/client/cli.h"
#include "proto/schema/version.h"

/* The commands whose help starts without "Usage:" and says "Valid <OPTION> values are:", as in Slurm. */
enum { KEYWORD_LAYOUT = MU_SCONTROL | MU_SACCT | MU_SACCTMGR | MU_SSTAT | MU_SREPORT };

static const struct {
	unsigned command;
	const char *words, *what;
} about[] = {
    {MU_SBATCH, "[OPTIONS(0)...] [ : [OPTIONS(N)...]] script(0) [args(0)...]", "submit a batch script"},
    {MU_SRUN, "[OPTIONS(0)... [executable(0) [args(0)...]]] [ : [OPTIONS(N)...]] executable(N) [args(N)...]",
     "launch parallel tasks as a job step"},
    {MU_SALLOC, "[OPTIONS(0)...] [ : [OPTIONS(N)]] [command(0) [args(0)...]]", "allocate resources and run a command"},
    {MU_SQUEUE, "[OPTIONS]", "list jobs in the queue"},
    {MU_SINFO, "[OPTIONS]", "list partitions and nodes"},
    {MU_SCANCEL, "[OPTIONS] [job_id[_array_id][.step_id]]", "cancel or signal jobs and steps"},
    {MU_SCONTROL, "[<OPTION>] [<COMMAND>]", "show and change jobs, nodes, partitions and configuration"},
    {MU_SACCT, "[<OPTION>]", "show accounting data for jobs and steps"},
    {MU_SDIAG, "[OPTIONS]", "show scheduler and controller statistics"},
    {MU_SACCTMGR, "[<OPTION>] [<COMMAND>]", "show and change accounts, users, associations and QOS"},
    {MU_SSHARE, "[OPTION]", "show shares and usage of accounts and users"},
    {MU_SBCAST, "[OPTIONS] SOURCE DEST", "copy a file to every node of a job"},
    {MU_SATTACH, "[options] <jobid.stepid>", "attach to the input and output of a running step"},
    {MU_SSTAT, "[<OPTION>] -j <job(.stepid)>", "show the resource usage of running steps"},
    {MU_SPRIO, "[OPTIONS]", "show the priority factors of pending jobs"},
    {MU_SREPORT, "[<OPTION>] [<COMMAND>]", "report usage by cluster, account, user or reservation"},
    {MU_SEFF, "[OPTIONS] JOB", "show the CPU and memory efficiency of a job"},
    {MU_SCRONTAB, "[-u USER] [-e | -l | -r | FILE | -]", "manage a table of recurring batch jobs"},
    {MU_STRIGGER, "[--set | --get | --clear] [OPTIONS]", "run a program when a node, job or controller changes"},
    {MU_MUSTER, "[OPTIONS...] COMMAND [ARGS...]", "inspect history, simulate changes and administer a cluster"},
};

/* The sections of the help of sbatch, salloc and srun. An option that none names is in the first. */
static const struct {
	const char *heading, *options;
} job_sections[] = {
    {"Parallel run options:", ""},
    {"Constraint options:", " batch constraint contiguous exclude mem mincpus no-allocate nodefile nodelist prefer "
			    "reservation tmp "},
    {"Consumable resources related options:", " exact exclusive mem-per-cpu tres-per-task whole "},
    {"Affinity/Multi-core options:", " cores-per-socket cpu-bind cpu_bind extra-node-info hint mem-bind "
				     "ntasks-per-core ntasks-per-socket sockets-per-node threads-per-core "},
    {"GPU scheduling options:", " accel-bind cpus-per-gpu gpu-bind gpu-freq gpus gpus-per-node gpus-per-socket "
				"gpus-per-task mem-per-gpu ntasks-per-gpu tres-bind "},
    {"Help options:", " help usage "},
    {"Other options:", " version "},
};

static size_t about_index(unsigned command)
{
	size_t i = 0;

	while (i + 1 < sizeof about / sizeof *about && about[i].command != command)
		i++;
	return i;
}

static size_t section_of(unsigned command, const struct mu_option *o)
{
	char word[64];

	if (command & (KEYWORD_LAYOUT | MU_SSHARE))
		return 0;
	if (!(command & MU_SUBMITTERS))
		return strcmp(o->name, "help") == 0 || strcmp(o->name, "usage") == 0;
	snprintf(word, sizeof word, " %s ", o->name);
	for (size_t i = 1; i < sizeof job_sections / sizeof *job_sections; i++) {
		if (strstr(job_sections[i].options, word))
			return i;
	}
	return 0;
}

/* NULL after the last section. */
static const char *heading_of(unsigned command, size_t section)
{
	if (command & MU_SUBMITTERS)
		return section < sizeof job_sections / sizeof *job_sections ? job_sections[section].heading : NULL;
	if (command & KEYWORD_LAYOUT)
		return section ? NULL : command == MU_SACCT ? "     Valid <OPTION> values are:" : "    Valid <OPTION> values are:";
	if (command == MU_SSHARE)
		return section ? NULL : "  Valid OPTIONs are:";
	return section > 1 ? NULL : section ? "Help options:" : "";
}

/* "-p, --partition=NAMES" */
static void spelling(const struct mu_option *o, char *out, size_t cap)
{
	char letter[8] = "    ";

	if (o->letter)
		snprintf(letter, sizeof letter, "-%c, ", o->letter);
	snprintf(out, cap, "%s--%s%s%s%s", letter, o->name,
		 o->arg == MU_ARG_NONE	   ? ""
		 : o->arg == MU_ARG_NEEDED ? "="
					   : "[=",
		 o->metavar, o->arg == MU_ARG_MAYBE || o->arg == MU_ARG_IDS ? "]" : "");
}

enum { HELP_TEXT_COLUMN = 32, HELP_ARGS_COLUMN = 6, HELP_WIDTH = 80 };

/* Prints each word of TEXT after a space, starting at COLUMN. Continuation lines start at INDENT. Returns
 * the final column. */
static int put_wrapped(FILE *out, const char *text, int column, int indent)
{
	while (*text) {
		int len = (int)strcspn(text, " ");

		if (column + 1 + len > HELP_WIDTH)
			column = fprintf(out, "\n%*s", indent - 1, "") - 1;
		column += fprintf(out, " %.*s", len, text);
		text += len + (text[len] == ' ');
	}
	return column;
}

void cli_help_entry(FILE *out, const char *name, const char *args, const char *text)
{
	int column = put_wrapped(out, args, fprintf(out, "  %s", name), HELP_ARGS_COLUMN);

	if (column >= HELP_TEXT_COLUMN - 1) {
		fputc('\n', out);
		column = 0;
	}
	fprintf(out, "%*s", HELP_TEXT_COLUMN - 1 - column, "");
	put_wrapped(out, text, HELP_TEXT_COLUMN - 1, HELP_TEXT_COLUMN);
	fputc('\n', out);
}

void cli_help_option(const struct mu_option *o, FILE *out)
{
	char text[128];

	spelling(o, text, sizeof text);
	cli_help_entry(out, text, "", o->help);
}

static void put_synopsis(const struct cli *c, FILE *out)
{
	const char *label = c->command & KEYWORD_LAYOUT ? "" : c->command == MU_SSHARE ? "Usage:  " : "Usage: ";

	fprintf(out, "%s%s %s\n", label, c->name, about[about_index(c->command)].words);
}

bool cli_option_replaced(const struct mu_option *o, const struct mu_option *of_plugins)
{
	for (; of_plugins && of_plugins->name && o->id < OPT_COUNT; of_plugins++)
		if (strcmp(of_plugins->name, o->name) == 0)
			return true;
	return false;
}

void cli_help(const struct cli *c, FILE *out)
{
	const char *heading;

	put_synopsis(c, out);
	fprintf(out, "  %s\n", about[about_index(c->command)].what);
	for (size_t section = 0; (heading = heading_of(c->command, section)); section++) {
		fprintf(out, "\n%s%s", heading, *heading ? "\n" : "");
		for (int i = 0; i < OPT_COUNT; i++) {
			const struct mu_option *o = &mu_options[i];

			if ((o->commands & c->command) && o->kind != MU_KIND_REFUSED &&
			    section_of(c->command, o) == section && !cli_option_replaced(o, c->plugin_options))
				cli_help_option(o, out);
		}
	}
	if (!c->plugin_options || !(c->command & MU_SUBMITTERS))
		return;
	fputs("\nOptions provided by plugins:\n", out);
	for (const struct mu_option *o = c->plugin_options; o->name; o++)
		cli_help_option(o, out);
}

void cli_usage(const struct cli *c, FILE *out)
{
	size_t column;

	if (c->command & (MU_SCONTROL | MU_SACCTMGR | MU_SREPORT)) {
		put_synopsis(c, out);
		column = (size_t)fprintf(out, "       ");
	} else {
		column = (size_t)fprintf(out, "Usage: %s", c->name);
	}
	for (int i = 0; i < OPT_COUNT; i++) {
		const struct mu_option *o = &mu_options[i];
		char text[128];
		size_t len;

		if (!(o->commands & c->command) || o->kind == MU_KIND_REFUSED)
			continue;
		if (o->letter)
			len = (size_t)snprintf(text, sizeof text, " [-%c%s%s]", o->letter,
					       o->arg == MU_ARG_NEEDED ? " " : "",
					       o->arg == MU_ARG_NONE ? "" : o->metavar);
		else
			len = (size_t)snprintf(text, sizeof text, " [--%s%s%s]", o->name,
					       o->arg == MU_ARG_NONE ? "" : "=", o->metavar);
		if (column + len > 100)
			column = (size_t)fprintf(out, "\n       ") - 1;
		fputs(text, out);
		column += len;
	}
	fprintf(out, "\n");
}

void cli_version(FILE *out)
{
	fputs("slurm " MU_SLURM_VERSION "\n", out);
}

void cli_muster_version(FILE *out)
{
	fprintf(out, "slurm " MU_SLURM_VERSION " (muster " MU_VERSION ")\n");
}

static void roff(FILE *out, const char *text)
{
	cli_man_text(out, text, strlen(text));
}

static void man_variables(unsigned command, FILE *out)
{
	bool begun = false;

	for (int i = 0; i < OPT_COUNT; i++) {
		const struct mu_option *o = &mu_options[i];
		char name[MU_VARIABLE_SIZE];

		for (const char *at = o->env; mu_option_variable(o, command, &at, name);) {
			if (!begun)
				fputs(".SH ENVIRONMENT\nCommand-line options override these variables.\n",
				      out);
			begun = true;
			fprintf(out, ".TP\n.B %s\nSame as \\fB\\-\\-", name);
			roff(out, o->name);
			fputs("\\fR.\n", out);
		}
	}
}

/* Capitalizes the help text, unless it starts with a literal value such as "task=SECONDS:". */
static void man_option_help(const struct mu_option *o, FILE *out)
{
	const char *text = o->help;
	bool literal = strcspn(text, ":=") < strcspn(text, " ") && strncmp(text, "ignored", 7) != 0;

	if (o->kind != MU_KIND_REFUSED && !literal)
		fputc(toupper((unsigned char)*text++), out);
	roff(out, text);
}

static void man_options(unsigned command, FILE *out)
{
	fputs(".SH OPTIONS\n", out);
	for (int i = 0; i < OPT_COUNT; i++) {
		const struct mu_option *o = &mu_options[i];
		char text[128];

		if (!(o->commands & command))
			continue;
		spelling(o, text, sizeof text);
		fputs(".TP\n.B ", out);
		roff(out, text + strspn(text, " "));
		fputs("\n", out);
		if (o->kind == MU_KIND_REFUSED)
			fputs("Not supported: ", out);
		man_option_help(o, out);
		fputs(".\n", out);
		for (const struct mu_option_alias *a = mu_option_aliases; a->name; a++) {
			if (a->id == o->id && (a->commands & command))
				fprintf(out, "Also \\fB\\-\\-%s\\fR.\n", a->name);
		}
	}
	man_variables(command, out);
}

static void man_exit_status(unsigned command, FILE *out)
{
	fputs(".SH EXIT STATUS\nUnless stated otherwise above, 0 on success and 1 on error.\n", out);
	if (command & MU_SUBMITTERS)
		fputs("An unknown option gives 255.\n", out);
}

void cli_man(unsigned command, const char *prose, FILE *out)
{
	const char *name = mu_command_name(command);
	const char *examples = strstr(prose, "\n.SH EXAMPLES\n");
	size_t k = about_index(command), head = examples ? (size_t)(examples + 1 - prose) : strlen(prose);

	fprintf(out, ".TH %s 1 \"\" \"muster " MU_VERSION "\" \"Muster\"\n", name);
	fprintf(out, CLI_ROFF_LAYOUT ".SH NAME\n%s \\- ", name);
	roff(out, about[k].what);
	fprintf(out, "\n.SH SYNOPSIS\n.B %s\n", name);
	roff(out, about[k].words);
	fputs("\n.SH DESCRIPTION\n", out);
	fwrite(prose, 1, head, out);
	man_options(command, out);
	cli_man_tables(command, out);
	man_exit_status(command, out);
	fputs(prose + head, out);
}
