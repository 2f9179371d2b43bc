/* log/tools/sim/csv.h: splits text into rows and fields as in RFC 4180, with any delimiter and any line ends.
 * libcsv does not fit: after a field such as "big" run it takes the following rows for quoted text, and its strict mode refuses 5" disk. */
#ifndef LOG_TOOLS_SIM_CSV_H
#define LOG_TOOLS_SIM_CSV_H

#include <stdbool.h>

#include "proto/base/arena.h"

/* The position in a text that ends with a NUL. A copy can be used to return there. */
struct csv_reader {
	const char *at;
	char delimiter;
	size_t lines; /* before AT */
};

struct csv_row {
	char **field; /* without their quotes, and without blanks at either end */
	size_t count;
	size_t line; /* on which it begins, from 1 */
	bool has_open_quote;
};

/* Reads the next row into ARENA. Rows without any text, and lines that begin with '#', are skipped. False at the end. */
bool csv_next(struct csv_reader *reader, struct mu_arena *arena, struct csv_row *ret);

#endif
