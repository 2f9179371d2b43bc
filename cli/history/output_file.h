/* cli/history/output_file.h: prints what is new in one output file of a job, with the caller's rights. */
#ifndef CLI_HISTORY_OUTPUT_FILE_H
#define CLI_HISTORY_OUTPUT_FILE_H

#include <sys/types.h>

#include "cli/client/cli.h"

enum { OUTPUT_TAIL_BYTES = 256, OUTPUT_ALL_LINES = -1 };

struct output_file;

/* Where several files are printed. */
struct output_sink {
	FILE *stream;
	struct output_sink *other;	     /* may be on the same terminal, or in the same file */
	const struct output_file *open_line; /* whose labelled line is not finished; or NULL */
	bool after_return;		     /* the last byte of that line is a carriage return */
};

/* The caller sets the first group of members, which are borrowed, and zeroes the others. */
struct output_file {
	const char *path, *node;
	const char *label; /* for the start of each line; NULL: the bytes are printed as they are */
	struct output_sink *sink;
	uint32_t owner;	    /* of the job */
	int64_t last_lines; /* where to begin, or OUTPUT_ALL_LINES */

	off_t printed;
	uint8_t
	    tail[OUTPUT_TAIL_BYTES]; /* the bytes before that, which show whether the file was begun anew */
	size_t tail_len;
	const char *trouble; /* why the last try to read it failed; NULL if it did not */
	bool is_hopeless;    /* waiting will not end the trouble */
	bool is_foreign;     /* the trouble is that somebody else owns it */
	bool is_callers;     /* the caller owns both the job and the file */
};

/* Opens the file anew, because only that shows what another host has written over NFS. */
void output_file_print(const struct cli *c, struct output_file *f);

/* Ends a labelled line that is not finished. */
void output_sink_end_line(struct output_sink *sink);

#endif
