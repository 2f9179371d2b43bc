/* cli/format/job_field.h: the values of the rows of proto/value/job_fields.def. Pure.
 *
 * Each output includes the table and takes its own part of the rows: cli/scontrol/show_job.c, cli/scontrol/update_job.c,
 * cli/format/model_job.c, and job_field.c for squeue's columns (cli_job_columns). proto/value/job_outputs.def gives
 * the rest to sacct, cli/web/job_description.c and log/filter/desc.c. */
#ifndef CLI_FORMAT_JOB_FIELD_H
#define CLI_FORMAT_JOB_FIELD_H

#include "cli/format/column.h"

struct cli;
struct mu_json;

enum cli_job_field {
#define MU_JOB_FIELD(id, ...) JOB_FIELD_##id,
#include "proto/value/job_fields.def"
	JOB_FIELD_COUNT
};

/* The value of FIELD for CELL->job. A text is appended to OUT; for other types the number is returned, or JOB_UNSET. */
int64_t cli_job_field_get(enum cli_job_field field, const struct cli_cell *cell, struct mu_buf *out);

/* Appends the value as scontrol shows it. Returns false if it is unset. */
bool cli_job_field_print(enum cli_job_field field, const struct cli_cell *cell, struct mu_buf *out);

/* The RECORD members of JOB for sacct's JSON, without an enclosing object. */
void cli_model_record_fields(struct mu_json *j, const struct cli *c, const Mu__JobRow *job);

/* sacct's columns, which include those of the table, in the order of -o ALL. The copy is in ARENA. */
struct cli_columns cli_acct_columns_sorted(struct mu_arena *arena);

/* The fields of JobRow from which COLUMN, one of cli_job_columns, is printed and sorted: "qos spec.name". NULL if it
 * needs the whole row. */
const char *cli_job_column_reads(const struct cli_column *column);

#endif
