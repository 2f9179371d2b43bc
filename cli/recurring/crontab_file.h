/* cli/recurring/crontab_file.h: splits the text of a scrontab table into entries. Pure. */
#ifndef CLI_RECURRING_CRONTAB_FILE_H
#define CLI_RECURRING_CRONTAB_FILE_H

#include "cli/args/option.h"
#include "proto/value/cron.h"

enum { CRONTAB_WARNINGS_MAX = 10 };

struct crontab_entry {
	uint32_t first_line, last_line; /* its first #SCRON line and its own, from 1 */
	struct cli_args options;	/* of sbatch */
	char *schedule;			/* the time fields or the shortcut */
	char *command;			/* with the table's variables expanded */
};

struct crontab {
	const struct mu_option *plugin_options; /* set by the caller; see struct cli_plugin_args */
	char *text;				/* as UTF-8, with a line feed after each line */
	struct crontab_entry entry[MU_CRON_ENTRIES_MAX];
	size_t count;
	char *warning[CRONTAB_WARNINGS_MAX]; /* about the first lines that do not do what they seem to */
	size_t warning_count;
};

/* Parses the LEN bytes at DATA, which came from the file NAME. Strings belong to ARENA. Returns 0 or an error,
 * which begins with "line N: " if one line is at fault. */
int crontab_parse(const char *name, const char *data, size_t len, struct mu_arena *arena, struct crontab *ret,
		  struct mu_err *err);

#endif
