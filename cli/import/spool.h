/* The checked records of all exports, kept in an unnamed temporary file until they are sent.
 *
 * So a bad line stops an import before it changes anything, and an export may come from a pipe. A job with many steps
 * is split into several chunks, each of which repeats the job and fits into one event. */
#ifndef CLI_IMPORT_SPOOL_H
#define CLI_IMPORT_SPOOL_H

#include <stdbool.h>
#include <stdio.h>

#include "cli/client/cli.h"

/* Zero-initialize. */
struct spool {
	bool skip_bad_lines;		 /* set by the caller: warn about them instead of failing */
	const char *columns, *time_zone; /* set by the caller, for exports without a header or with dates */
	FILE *file;
	char *cluster;
	uint64_t bytes, runs, steps, unfinished, bad_lines;
	int64_t first_usec, last_usec; /* the first submission and the last end of a finished run */
	uint32_t max_id;	       /* of unfinished jobs too */
	int64_t max_id_usec;	       /* when that job was submitted */
};

struct spool_chunk {
	uint32_t job, nodes;
	uint32_t steps; /* of the run, in this chunk and those before it */
	uint32_t bytes; /* of the encoded ImportedRun that follows; 0 for an unfinished job */
	int64_t submit_usec, start_usec;
};

void spool_done(struct spool *s);
/* Adds the export PATH. 0, MU_EIO, or MU_ESYNTAX with the file and line. */
int spool_add(struct spool *s, struct cli *c, const char *path, struct mu_err *err);
int spool_rewind(struct spool *s, struct mu_err *err);
/* 1 with the next chunk, whose ImportedRun replaces the content of RUN; 0 at the end; or MU_EIO. */
int spool_next(struct spool *s, struct spool_chunk *ret, struct mu_buf *run, struct mu_err *err);
/* Where Slurm's job counter stands, given the cluster's MaxJobId. 0 if no ID is left. Moves the read position. */
int spool_next_job_id(struct spool *s, uint32_t max_job_id, uint32_t *ret, struct mu_err *err);

#endif
