/* cli/sacctmgr/sacctmgr_archive.c: sacctmgr archive dump and load, by the words of Slurm: what `muster archive export`
 * and `import` do. */
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "cli/client/ask.h"
#include "cli/client/failure.h"
#include "cli/client/host.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/sacctmgr/sacctmgr.h"

/* Kinds of records that may be chosen: the file always has all of them. */
static const char *const kinds[] = {"events",  "jobs",	       "reservations", "resvs", "steps",
				    "suspend", "transactions", "txn",	       "usage"};

static bool is_kind(const char *word)
{
	for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
		if (strncasecmp(kinds[i], word, strlen(word)) == 0)
			return true;
	return false;
}

/* The value of WORD where it reads NAME=VALUE, NAME shortened at will; else NULL. */
static const char *value_of(const char *word, const char *name)
{
	const char *equal = strchr(word, '=');

	return equal && equal > word && strncasecmp(name, word, (size_t)(equal - word)) == 0 ? equal + 1
											     : NULL;
}

static int dump(struct cli *c, char **words, size_t n)
{
	const char *dir = "/tmp", *value; /* as ArchiveDir has it where nobody sets it */
	struct mu_err err = {0};
	char when[32];

	for (size_t i = 0; i < n; i++) {
		if ((value = value_of(words[i], "directory"))) {
			dir = value;
		} else if (strncasecmp(words[i], "purge", 5) == 0) {
			cli_error(c, "archive dump does not purge records: set retention with MusterKeepJobs "
				     "and the related keys in muster.conf");
			return 1;
		} else if (!is_kind(words[i])) {
			cli_error(c, "unknown option for archive dump: %s", words[i]);
			return 1;
		}
	}
	if (cli_open(c, &err))
		return cli_failed(c, &err);
	mu_date_print(cli_now_usec(), &cli_zone, when);
	char *own[] = {(char *)"export",
		       mu_arena_printf(&c->arena, "%s/%s_archive_%s", dir, c->conf.cluster, when)};
	return muster_history(c, "archive", 2, own);
}

static int load(struct cli *c, char **words, size_t n)
{
	const char *file = n == 1 ? value_of(words[0], "file") : NULL;

	if (n == 1 && !strchr(words[0], '='))
		file = words[0];
	if (!file || !*file) {
		cli_error(c, "archive load requires File=, a file created by archive dump");
		return 1;
	}
	char *own[] = {(char *)"import", (char *)file};
	return muster_history(c, "archive", 2, own);
}

int mgr_archive(struct mgr *m, char **words, size_t n)
{
	size_t len = n ? strlen(words[0]) : 0;

	if (len && strncasecmp("dump", words[0], len) == 0)
		return dump(m->cli, words + 1, n - 1);
	if (len && strncasecmp("load", words[0], len) == 0)
		return load(m->cli, words + 1, n - 1);
	cli_error(m->cli, "archive needs dump or load");
	return 1;
}
