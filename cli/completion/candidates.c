/* cli/completion/candidates.c: see candidates.h. */
#include "cli/completion/candidates.h"

#include <ctype.h>
#include <string.h>

#include "cli/format/names.h"
#include "proto/config/keys.h"
#include "proto/value/states.h"

/* The first row that has an option's name applies, or else the first that has its metavar. */
static const struct source {
	const char *names, *metavars;
	enum cli_name_kind kind;
	enum cli_name_kind in_submission; /* where that differs */
} sources[] = {
    {"partition,partitions,partitionname", "PARTITION", .kind = CLI_NAMES_PARTITIONS},
    {"account,accounts,defaultaccount,parent", "", CLI_NAMES_ACCOUNTS, CLI_NAMES_OWN_ACCOUNTS},
    {"qos,defaultqos", "", CLI_NAMES_QOS, CLI_NAMES_OWN_QOS},
    {"reservation,reservations,reservationname", "", .kind = CLI_NAMES_RESERVATIONS},
    {"node,nodename,reqnodelist,excnodelist", "NODE,NODES", .kind = CLI_NAMES_NODES},
    {"constraint,constraints,prefer,features", "", .kind = CLI_NAMES_FEATURES},
    {"gres", "", .kind = CLI_NAMES_GRES},
    {"", "[TYPE:]N", .kind = CLI_NAMES_GPU_TYPES},
    {"licenses", "", .kind = CLI_NAMES_LICENSES},
    {"name,jobname", "", .kind = CLI_NAMES_JOB_NAMES},
    {"jobid,steps,stepid", "JOBS", .kind = CLI_NAMES_ACTIVE_JOBS},
    {"job,jobs", "JOB,OTHER", .kind = CLI_NAMES_JOBS},
};

void candidates_add(struct candidates *to, const char *text)
{
	if (strncmp(text, to->stem, strlen(to->stem)) != 0)
		return;
	mu_buf_add(&to->found, to->word, (size_t)(to->stem - to->word));
	mu_buf_add(&to->found, text, strlen(text) + 1);
}

static const struct source *find_source(const char *name, const char *metavar)
{
	size_t count = sizeof sources / sizeof *sources;

	for (size_t i = 0; *name && i < count; i++)
		if (mu_list_has(sources[i].names, name))
			return &sources[i];
	for (size_t i = 0; isupper((unsigned char)metavar[*metavar == '[']) && i < count; i++)
		if (mu_list_has(sources[i].metavars, metavar))
			return &sources[i];
	return NULL;
}

static void add_names(struct candidates *to, const struct source *source)
{
	enum cli_name_kind kind =
	    to->is_submission && source->in_submission ? source->in_submission : source->kind;
	struct cli_names names = cli_names_get(to->cli, kind);
	const char *whole = to->stem, *separators = kind == CLI_NAMES_FEATURES ? ",&|[(" : ",";

	for (const char *at = whole; *at; at++)
		if (strchr(separators, *at))
			to->stem = at + 1;
	for (size_t i = 0; i < names.count; i++) {
		bool needs_count = kind == CLI_NAMES_GPU_TYPES;

		candidates_add(
		    to, mu_arena_printf(&to->cli->arena, "%s%s", names.name[i], needs_count ? ":" : ""));
	}
	to->stem = whole;
}

static void add_job_states(struct candidates *to)
{
#define MU_JOB_STATE(name, number, compact, word, ...) candidates_add(to, word);
#include "proto/value/states.def"
}

void candidates_add_values(struct candidates *to, const char *name, const char *metavar)
{
	const struct source *source = find_source(name, metavar);

	if (source) {
		add_names(to, source);
		return;
	}
	if (strcmp(metavar, "JOB_STATE") == 0)
		add_job_states(to);
	for (char *rest = mu_arena_strdup(&to->cli->arena, metavar); rest;) {
		const char *choice = strsep(&rest, "|");

		if (!choice[strspn(choice, "abcdefghijklmnopqrstuvwxyz0123456789_-")] && *choice)
			candidates_add(to, choice);
		else if (mu_list_has("FILE,DIR,PATH,PATHS,PROGRAM,BUNDLE,IMAGE,BACKUP,ARCHIVE,COMMAND",
				     choice))
			to->wants_files = true;
	}
}
