/* Job IDs as PBS and LSF write them, and the jobs that the wrappers list or cancel. Memory is the command's. */
#ifndef CLI_WRAPPERS_JOBS_H
#define CLI_WRAPPERS_JOBS_H

#include "cli/client/people.h"
#include "cli/wrappers/options.h"
#include "proto/schema/rows.pb-c.h"

enum { LSF_EXIT_FAILURE = 255 };

/* Zero selects all unfinished jobs. */
struct wrapper_filter {
	const struct cli_job_id *id;
	size_t ids;
	bool has_uid;
	uint32_t uid;
	const char *users; /* separated by commas */
	const char *queue;
	const char *name; /* * matches any text */
	bool finished;	  /* also the finished jobs that the controller still has */
	bool hosts;	  /* the rows need their allocations */
};

/* In the order of their IDs and array indexes. A row can stand for several pending tasks. */
struct wrapper_jobs {
	Mu__JobRow **row;
	size_t count;
};

/* 12, 12[3], 12[1-4], 12[] or 12_3, optionally followed by .SERVER. Returns 0 or MU_EINVAL. */
int wrapper_id_parse(struct mu_arena *arena, const char *text, struct cli_job_id *ret, struct mu_err *err);
/* The same for all operands of a command. */
int wrapper_ids_parse(struct mu_arena *arena, const struct wrapper_args *args, struct wrapper_filter *filter,
		      struct mu_err *err);
/* Adds LSF's -u, -q and -J to FILTER. Without IDs and -u, it selects the caller's jobs. */
void wrapper_lsf_filter(const struct wrapper_args *args, struct wrapper_filter *filter);

/* Asks the controller. Unknown IDs are no error. */
int wrapper_jobs_load(struct cli *c, const struct wrapper_filter *filter, struct wrapper_jobs *ret,
		      struct mu_err *err);

/* The most active of the jobs that ID names. */
enum wrapper_presence { WRAPPER_UNKNOWN, WRAPPER_FINISHED, WRAPPER_PENDING, WRAPPER_STARTED };
enum wrapper_presence wrapper_presence(const struct wrapper_jobs *jobs, const struct cli_job_id *id);

/* The ID of only the job or the tasks of ROW, for scancel: 12, 12_3 or 12_[4-9]. */
const char *wrapper_row_id(struct mu_arena *arena, const Mu__JobRow *row);

/* Cancels the jobs IDS, which are separated by commas, or sends them SIGNAL if that is not NULL. Prints errors, and
 * returns scancel's exit code. */
int wrapper_cancel(struct cli *c, const char *ids, const char *signal);

#endif
