/* See queue_table.h. */
#include "cli/move/queue_table.h"

#include <stdlib.h>
#include <string.h>

/* ---- the cells of older releases ---- */

static void split_sharing(char **field, struct mu_arena *arena)
{
	const char *sharing = field[FIELD_SHARING];

	if (strcmp(sharing, "NO") == 0)
		field[FIELD_EXCLUSIVE] = mu_arena_strdup(arena, "NODE");
	else if (strcmp(sharing, "OK") == 0 || strcmp(sharing, "YES") == 0)
		field[FIELD_EXCLUSIVE] = mu_arena_strdup(arena, "NO");
	else
		field[FIELD_EXCLUSIVE] = field[FIELD_SHARING];
}

/* The default that these releases show has the record's own ID, so all tasks of an array would write to one file. */
static void restore_file_names(char **field, struct mu_arena *arena)
{
	const char *standard =
	    mu_arena_printf(arena, "%s/slurm-%s.out", field[FIELD_WORK_DIR], field[FIELD_ID]);

	if (strcmp(field[FIELD_STDERR], field[FIELD_STDOUT]) == 0)
		*field[FIELD_STDERR] = '\0';
	if (strcmp(field[FIELD_STDOUT], standard) == 0)
		*field[FIELD_STDOUT] = '\0';
}

static void rename_gres(char **field, struct mu_arena *arena)
{
	(void)arena;
	for (char *at = field[FIELD_TRES_PER_TASK]; (at = strstr(at, "gres:")); at++)
		at[strlen("gres")] = '/';
}

/* ---- reading ---- */

static const char *const column_name[QUEUE_FIELDS] = {
#define QUEUE_FIELD(name, word, kind) word,
#include "cli/move/fields.def"
};
static const struct {
	unsigned release;
	const char *letter;
} added[QUEUE_FIELDS] = {
#define QUEUE_ADDED(name, release, letter) [FIELD_##name] = {release, letter},
#include "cli/move/fields.def"
};
static const struct {
	unsigned release;
	void (*convert)(char **field, struct mu_arena *arena);
} changed[] = {
#define QUEUE_CHANGED(release, convert) {release, convert},
#include "cli/move/fields.def"
};

#define SQUEUE "squeue", "--all", "--local", "--noheader", "--noconvert"

static bool has_field(const struct move *m, enum queue_field field)
{
	return m->slurm_version >= added[field].release;
}

/* Fills FIELD from the option --format, with a call of its own. A job that it does not list has ended meanwhile. */
static int read_by_letter(const struct move *m, const char *selection, enum queue_field field,
			  struct mu_arena *arena, struct slurm_table *table, struct mu_err *err)
{
	MU_CLEANUP(mu_map_clear) struct mu_map by_id = {0};
	const char *format = mu_arena_printf(arena, "--format=%%A %s", added[field].letter);
	char *rest;

	if (slurm_run(m, WORDS(SQUEUE, format, selection), arena, &rest, err))
		return err->code;
	for (char *line; (line = strsep(&rest, "\n"));) {
		const char *id = strsep(&line, " ");

		if (line)
			mu_map_put_str(&by_id, id, line);
	}
	for (size_t i = 0; i < table->rows; i++) {
		char **row = table->cell + i * QUEUE_FIELDS, *value = mu_map_get_str(&by_id, row[FIELD_ID]);

		if (value)
			row[field] = value;
	}
	return 0;
}

/* Gives the rows of SHOWN an empty cell for each field that this release lacks. */
static struct slurm_table widen(const struct move *m, struct slurm_table shown, struct mu_arena *arena)
{
	size_t cells = shown.rows * QUEUE_FIELDS;
	char **cell = (char **)mu_arena_alloc(arena, (cells + 1) * sizeof *cell), **next = shown.cell;
	char *empty = mu_arena_strdup(arena, "");

	for (size_t i = 0; i < cells; i++)
		cell[i] = has_field(m, i % QUEUE_FIELDS) ? *next++ : empty;
	return (struct slurm_table){cell, shown.rows};
}

static int compare_ids(const void *a, const void *b)
{
	unsigned long x = strtoul(((char *const *)a)[FIELD_ID], NULL, 10);
	unsigned long y = strtoul(((char *const *)b)[FIELD_ID], NULL, 10);

	return (x > y) - (x < y);
}

int queue_table_read(const struct move *m, const char *selection, struct mu_arena *arena,
		     struct slurm_table *ret, struct mu_err *err)
{
	const char *columns[QUEUE_FIELDS + 1] = {0};
	struct slurm_table table = {0};
	size_t count = 0;

	for (enum queue_field field = 0; field < QUEUE_FIELDS; field++)
		if (has_field(m, field))
			columns[count++] = column_name[field];
	if (slurm_table(m, WORDS(SQUEUE, selection), columns, arena, &table, err))
		return err->code;
	table = widen(m, table, arena);
	for (enum queue_field field = 0; table.rows && field < QUEUE_FIELDS; field++) {
		bool needs_call = !has_field(m, field) && added[field].letter;

		if (needs_call && read_by_letter(m, selection, field, arena, &table, err))
			return err->code;
	}
	for (size_t i = 0; i < sizeof changed / sizeof *changed; i++)
		for (size_t row = 0; m->slurm_version < changed[i].release && row < table.rows; row++)
			changed[i].convert(table.cell + row * QUEUE_FIELDS, arena);
	qsort((void *)table.cell, table.rows, QUEUE_FIELDS * sizeof *table.cell, compare_ids);
	*ret = table;
	return 0;
}
