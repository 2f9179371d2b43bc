/* cli/submit/user_defaults.c: see user_defaults.h. A line is [[COMMAND:]CLUSTER:]OPTION=VALUE, where * is any name. */
#include "cli/submit/user_defaults.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "cli/client/conf.h"
#include "cli/client/message.h"
#include "cli/submit/filter_options.h"
#include "log/os/nss.h"
#include "proto/base/text_file.h"

enum { FILE_BYTES_MAX = 1 << 20 };

static char *trim(char *text)
{
	size_t len = strlen(text);

	while (len && isspace((unsigned char)text[len - 1]))
		text[--len] = 0;
	return text + strspn(text, " \t");
}

/* Removes the part after the last colon from *KEY and returns it; "*" once all are gone. */
static const char *take_last(char **key)
{
	if (!*key)
		return "*";
	char *part = *key, *colon = strrchr(part, ':');

	if (!colon) {
		*key = NULL;
		return trim(part);
	}
	*colon = 0;
	return trim(colon + 1);
}

static bool matches(const char *pattern, const char *name)
{
	return strcmp(pattern, "*") == 0 || strcasecmp(pattern, name) == 0;
}

/* False if LINE sets no job option. */
static bool take_line(struct cli *c, char *line, const char *command, const char *cluster,
		      struct cli_args *defaults)
{
	char *key = strsep(&line, "=");
	const char *name = take_last(&key);

	if (!line || !cli_filter_option_named(c->command, name))
		return false;
	if (matches(take_last(&key), cluster) && matches(take_last(&key), command))
		cli_filter_option_set(c, defaults, name, trim(line));
	return true;
}

int cli_user_defaults_read(struct cli *c, const char *command, const char *cluster, struct cli_args *defaults,
			   struct mu_err *err)
{
	const struct passwd *user = nss_user_by_id(getuid(), &c->arena);
	char *data, *rest;
	size_t len;

	if (!user)
		return 0;
	const char *path = mu_arena_printf(&c->arena, "%s/.slurm/defaults", user->pw_dir);

	if (access(path, F_OK) != 0)
		return 0;
	if (cli_read_file(path, FILE_BYTES_MAX, &c->arena, &data, &len, err) ||
	    mu_text_clean_bytes(path, data, len, &c->arena, &rest, err))
		return err->code;
	for (unsigned number = 1; rest; number++) {
		char *line = trim(strsep(&rest, "\n"));

		if (*line && *line != '#' && !take_line(c, line, command, cluster, defaults))
			cli_warning(
			    c, "%s line %u is ignored; write the long name of a job option, = and its value",
			    path, number);
	}
	return 0;
}
