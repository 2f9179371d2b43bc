/* See licenses.h. */
#include "cli/move/licenses.h"

#include <string.h>
#include <strings.h>

#include "cli/move/slurm_version.h"

/* Slurm does not quote, so the free text comes last. */
enum column {
	CLUSTER,
	NAME,
	SERVER,
	SERVER_TYPE,
	COUNT,
	LAST_CONSUMED,
	FLAGS,
	ALLOWED,
	DESCRIPTION,
	COLUMNS
};
static const char *const column_name[COLUMNS] = {"Cluster",	 "Name",  "Server",  "ServerType", "Count",
						 "LastConsumed", "Flags", "Allowed", "Description"};

static bool has_column(const struct move *m, enum column column)
{
	return column != LAST_CONSUMED || m->slurm_version >= SLURM_SHOWS_LAST_CONSUMED;
}

static bool split_row(const struct move *m, char *line, char *ret[COLUMNS])
{
	for (enum column i = 0; i < DESCRIPTION; i++)
		ret[i] = has_column(m, i) ? strsep(&line, "|") : (char *)"";
	ret[DESCRIPTION] = line;
	return line != NULL;
}

static void create(struct move *m, char *const cell[COLUMNS])
{
	struct mu_arena *arena = &m->cli->arena;
	const char *word[COLUMNS + 5] = {"add", "resource", "--immediate", "Type=License"};
	size_t count = 4;
	struct mu_err why = {0};

	for (enum column i = 0; i < COLUMNS; i++)
		if (*cell[i])
			word[count++] = mu_arena_printf(arena, "%s=%s", column_name[i],
							i == CLUSTER ? m->cli->conf.cluster : cell[i]);
	if (own_sacctmgr(m, word, NULL, &why)) {
		move_report("License %s@%s: not created: %s; create it with sacctmgr add resource",
			    cell[NAME], cell[SERVER], why.text);
		return;
	}
	move_report("License %s@%s: created", cell[NAME], cell[SERVER]);
}

void move_licenses(struct move *m)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf format = {0};
	struct mu_arena *arena = &m->cli->arena;
	char *rest, *cell[COLUMNS];
	struct mu_err why = {0};

	if (!m->slurm_has_database)
		return;
	for (enum column i = 0; i < COLUMNS; i++)
		if (has_column(m, i))
			mu_buf_printf(&format, "%s%s", i ? "," : "format=", column_name[i]);
	if (slurm_run(m, WORDS("sacctmgr", "show", "resource", "withclusters", "-nP", (char *)format.data),
		      arena, &rest, &why)) {
		move_report("Licenses: not copied: %s", why.text);
		return;
	}
	for (char *line; (line = strsep(&rest, "\n"));)
		if (split_row(m, line, cell) && strcasecmp(cell[CLUSTER], m->slurm_cluster) == 0)
			create(m, cell);
}
