/* Reads a text file of any size one line at a time, with memory for the longest line. See also proto/base/text_file.h. */
#ifndef LOG_OS_LINE_READER_H
#define LOG_OS_LINE_READER_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "proto/base/err.h"

/* The caller sets the first three members, and zeroes the others. */
struct line_reader {
	FILE *file;	  /* borrowed */
	const char *name; /* borrowed, for messages */
	bool allows_nul;  /* the caller reports damaged lines itself */
	/* The current line, which the caller may change. It ends with a NUL in place of its LF, and keeps a CR before that. A
	 * byte order mark is removed from any line, since files may have been concatenated. */
	char *line;
	size_t len;
	uint64_t number; /* of the current line, from 1 */
	uint64_t bytes_read;
	char *buffer;
	size_t buffer_size;
};

/* Blocks. Returns 1 with the next line, 0 at the end, MU_EIO, or MU_ESYNTAX if the first line shows that this is no text with LF. */
int line_reader_next(struct line_reader *reader, struct mu_err *err);

/* Does not close the file. */
void line_reader_done(struct line_reader *reader);

#endif
