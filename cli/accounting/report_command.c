/* cli/accounting/report_command.c: sreport's entry point, its prompt, and the commands that are not reports. */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "cli/accounting/sreport.h"
#include "cli/args/help.h"
#include "cli/args/prompt.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/format/clusters.h"

/* Copies the list, which other cli_args may share. */
static void add_option(struct cli *c, struct cli_args *args, int id, const char *value)
{
	struct cli_given *more = mu_arena_alloc(&c->arena, (args->count + 1) * sizeof *more);

	if (args->count)
		memcpy(more, args->given, args->count * sizeof *more);
	more[args->count++] = (struct cli_given){&mu_options[id], value, CLI_LINE};
	args->given = more;
}

/* clusters=LIST and all_clusters say what --clusters says. */
static void take_clusters(struct cli *c, struct cli_args *args)
{
	for (size_t i = 2; i < args->word_count; i++) {
		const char *word = args->words[i], *equal = strchr(word, '=');
		size_t len = equal ? (size_t)(equal - word) : 0;
		const char *list = strcasecmp(word, "all_clusters") == 0			 ? "all"
				   : equal && len > 1 && strncasecmp(word, "clusters", len) == 0 ? equal + 1
												 : NULL;
		if (list)
			add_option(c, args, OPT_clusters, list);
	}
}

struct session {
	struct cli *cli;
	struct cli_args args; /* the options, as the commands so far have changed them */
};

static void remove_option(struct cli_args *args, int id)
{
	size_t kept = 0;

	for (size_t i = 0; i < args->count; i++)
		if (args->given[i].option != &mu_options[id])
			args->given[kept++] = args->given[i];
	args->count = kept;
}

/* Applies a command that stands for an option. Returns false if WORDS are something else. */
static bool set_mode(struct session *s, char **words, size_t count)
{
	bool plain = strcasecmp(words[0], "parsable") == 0, bare = strcasecmp(words[0], "parsable2") == 0;

	if (count == 2 && strcasecmp(words[0], "time") == 0) {
		add_option(s->cli, &s->args, OPT_report_time, mu_arena_strdup(&s->cli->arena, words[1]));
		return true;
	}
	if (count > 1)
		return false;
	if (!plain && !bare && strcasecmp(words[0], "nonparsable") != 0)
		return strcasecmp(words[0], "quiet") == 0 || strcasecmp(words[0], "verbose") == 0;
	remove_option(&s->args, OPT_mgr_parsable);
	remove_option(&s->args, OPT_mgr_parsable2);
	if (plain || bare)
		add_option(s->cli, &s->args, bare ? OPT_mgr_parsable2 : OPT_mgr_parsable, NULL);
	return true;
}

static int run_command(void *arg, char **words, size_t count)
{
	struct session *s = arg;
	struct cli_args args = s->args;

	if (count == 1 && (strcasecmp(words[0], "exit") == 0 || strcasecmp(words[0], "quit") == 0))
		return CLI_PROMPT_END;
	if (count == 1 && strcasecmp(words[0], "help") == 0) {
		cli_help(s->cli, stdout);
		report_print_help(stdout);
		return 0;
	}
	if (count == 1 && strcasecmp(words[0], "version") == 0) {
		cli_version(stdout);
		return 0;
	}
	if (set_mode(s, words, count))
		return 0;
	args.words = words;
	args.word_count = count;
	take_clusters(s->cli, &args);
	/* A report on other clusters redirects the connection, so it must be the only one of its process. */
	if (!s->args.word_count &&
	    (cli_args_has(&args, OPT_clusters) || cli_args_has(&args, OPT_report_all_clusters))) {
		cli_error(s->cli,
			  "Clusters cannot be selected at the prompt: give the report on the command line");
		return 1;
	}
	return cli_each_cluster(s->cli, &args, report_run);
}

int cli_sreport(struct cli *c, int argc, char **argv)
{
	struct session s = {.cli = c};
	const char *cluster = getenv("SREPORT_CLUSTER");
	int rc;

	if (cli_begin(c, argc, argv, false, &s.args, &rc)) {
		if (!rc && cli_args_has(&s.args, OPT_help_h))
			report_print_help(stdout);
		return rc;
	}
	if (cluster && *cluster && !cli_args_has(&s.args, OPT_clusters))
		add_option(c, &s.args, OPT_clusters, cluster);
	rc = s.args.word_count ? run_command(&s, s.args.words, s.args.word_count)
			       : cli_prompt(c, run_command, &s);
	return rc == CLI_PROMPT_END ? 0 : rc;
}
