/* cli/format/job_field.c: see job_field.h. */
#include "cli/format/job_field.h"

#include <assert.h>
#include <inttypes.h>

#include "cli/client/people.h"
#include "cli/format/array.h"
#include "cli/format/job_request.h"
#include "cli/format/job_value.h"
#include "cli/format/sluid.h"
#include "proto/value/service.h"
#include "proto/value/states.h"
#include "proto/value/submit_time.h"

enum type {
	TYPE_TEXT,
	TYPE_PRINT,
	TYPE_ABSENT,
	TYPE_NUMBER,
	TYPE_SPAN,
	TYPE_MEMORY,
	TYPE_DATE,
	TYPE_EXIT,
};

static int64_t append(struct mu_buf *out, const char *text)
{
	if (text)
		mu_buf_str(out, text);
	return JOB_UNSET;
}

#define VALUE_TEXT(value) append(out, value)
#define VALUE_PRINT(value) (value, JOB_UNSET)
#define VALUE_ABSENT(value) JOB_UNSET
#define VALUE_NUMBER(value) (int64_t)(value)
#define VALUE_SPAN VALUE_NUMBER
#define VALUE_MEMORY VALUE_NUMBER
#define VALUE_EXIT VALUE_NUMBER
#define VALUE_DATE NONZERO

#define MU_JOB_FIELD(id, type, value, ...)                                                                   \
	static int64_t value_##id(const struct cli_cell *cell, struct mu_buf *out)                           \
	{                                                                                                    \
		__attribute__((unused)) const Mu__JobRow *job = cell->job;                                   \
		__attribute__((unused)) const Mu__JobSpec *spec = job->spec ? job->spec : cli_job_spec(job); \
		return VALUE_##type(value);                                                                  \
	}
#include "proto/value/job_fields.def"

static const struct {
	enum type type;
	int64_t (*value)(const struct cli_cell *cell, struct mu_buf *out);
} fields[] = {
#define MU_JOB_FIELD(id, type, ...) {TYPE_##type, value_##id},
#include "proto/value/job_fields.def"
};

static void put_number(enum type type, int64_t number, const struct cli_cell *cell, bool column,
		       struct mu_buf *out)
{
	char text[CLI_DATE_MAX];

	if (type == TYPE_NUMBER && number >= 0) {
		cli_put_number(out, (uint64_t)number);
	} else if (type == TYPE_NUMBER) {
		mu_buf_printf(out, "%" PRId64, number);
	} else if (type == TYPE_EXIT) {
		mu_buf_printf(out, "%d:%d", EXIT_CODE_OF(number), EXIT_SIGNAL_OF(number));
	} else if (type == TYPE_SPAN && column && !number) {
		mu_buf_str(out, "0:00"); /* the run time of every pending job */
	} else if (type == TYPE_MEMORY && !number) {
		mu_buf_str(out, "0");
	} else {
		if (type == TYPE_SPAN)
			mu_span_print(number, column, text);
		else if (type == TYPE_MEMORY)
			mu_mem_display((uint64_t)number, (int)(cell->flags & CELL_NOCONVERT), text);
		else
			cli_date_print(number, text);
		mu_buf_str(out, text);
	}
}

/* Inlined into each column, where FIELD is a constant: a listing pays nothing for the table. */
static inline __attribute__((always_inline)) bool print(enum cli_job_field field, const struct cli_cell *cell,
							bool column, struct mu_buf *out)
{
	size_t before = out->len;
	int64_t number = fields[field].value(cell, out);

	if (number != JOB_UNSET)
		put_number(fields[field].type, number, cell, column, out);
	/* As in Slurm, an empty comment differs from none. */
	return out->len > before || (field == JOB_FIELD_comment && cli_job_spec(cell->job)->comment);
}

int64_t cli_job_field_get(enum cli_job_field field, const struct cli_cell *cell, struct mu_buf *out)
{
	assert(field < JOB_FIELD_COUNT);
	return fields[field].value(cell, out);
}

bool cli_job_field_print(enum cli_job_field field, const struct cli_cell *cell, struct mu_buf *out)
{
	assert(field < JOB_FIELD_COUNT);
	return print(field, cell, false, out);
}

/* ---- squeue's columns ---- */

/* Calls WITH_COLUMN(id, reads, flags, letter, name, heading, unset, description) for the rows that have a column. */
#define COLUMN(...) WITH_COLUMN, 0, __VA_ARGS__
#define OLD_COLUMN(...) WITH_COLUMN, COL_OLD, __VA_ARGS__
#define FORECAST_COLUMN(...) WITH_COLUMN, COL_FORECAST, __VA_ARGS__
#define NONE WITHOUT_COLUMN, 0
#define WITHOUT_COLUMN(...)
#define CALL(id, reads, macro, ...) macro(id, reads, __VA_ARGS__)
#define EXPAND(...) CALL(__VA_ARGS__)

#define WITH_COLUMN(id, reads, flags, letter, name, heading, unset, description) \
	static void column_##id(const struct cli_cell *cell, struct mu_buf *out) \
	{                                                                        \
		if (!print(JOB_FIELD_##id, cell, true, out))                     \
			mu_buf_str(out, unset);                                  \
	}
#define MU_JOB_FIELD(id, type, value, reads, show, update, column, json, ...) EXPAND(id, reads, column)
#include "proto/value/job_fields.def"
#undef WITH_COLUMN

static const struct cli_column columns[] = {
#define WITH_COLUMN(id, reads, flags, letter, name, heading, ...) \
	{letter, name, heading, 20, flags, column_##id},
#define MU_JOB_FIELD(id, type, value, reads, show, update, column, json, ...) EXPAND(id, reads, column)
#include "proto/value/job_fields.def"
#undef WITH_COLUMN
};
const struct cli_columns cli_job_columns = {columns, sizeof columns / sizeof *columns};

const char *cli_job_column_reads(const struct cli_column *column)
{
	static const char *const reads[] = {
#define WITH_COLUMN(id, reads, ...) reads,
#define MU_JOB_FIELD(id, type, value, reads, show, update, column, json, ...) EXPAND(id, reads, column)
#include "proto/value/job_fields.def"
	};

	assert(column >= columns && column < columns + cli_job_columns.count);
	return reads[column - columns];
}
