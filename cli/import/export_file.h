/* Reads the parsable output of Slurm's sacct, one record at a time.
 *
 * The header line gives the delimiter and the order of the columns; unknown columns are ignored. sacct does not quote,
 * so a record is complete when it has as many delimiters as the header, and may span lines. The header may repeat, as
 * in exports that were concatenated. Memory is bounded by the longest record. */
#ifndef CLI_IMPORT_EXPORT_FILE_H
#define CLI_IMPORT_EXPORT_FILE_H

#include <stdbool.h>

#include "proto/base/buf.h"
#include "proto/base/err.h"

enum export_column {
#define EXPORT_COLUMN(name, required) COLUMN_##name,
#include "cli/import/columns.def"
#undef EXPORT_COLUMN
	EXPORT_COLUMNS
};

struct export_record {
	uint64_t line; /* on which it begins */
	const char
	    *field[EXPORT_COLUMNS]; /* "" for a column that the file lacks; valid until the next record */
};

struct export_file;

/* Appends the shell command that makes an export. */
void export_command(struct mu_buf *out);
const char *export_column_name(enum export_column column);

/* PATH is borrowed; "-" is standard input. Reads the header, unless NAMES has the columns, separated by commas.
 * 0, MU_EIO or MU_ESYNTAX, with PATH in the message. */
int export_open(const char *path, const char *names, struct export_file **ret, struct mu_err *err);
void export_close(struct export_file **file);
/* 1 with the next record, 0 at the end, MU_EIO, or MU_ESYNTAX, after which RET->line is set and reading can go on. */
int export_next(struct export_file *file, struct export_record *ret, struct mu_err *err);

#endif
