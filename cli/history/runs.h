/* cli/history/runs.h: the runs of a job, each with the cause of its end. */
#ifndef CLI_HISTORY_RUNS_H
#define CLI_HISTORY_RUNS_H

#include "cli/client/cli.h"
#include "proto/schema/why.pb-c.h"
#include "proto/value/json.h"
#include "proto/value/run_cause.h"

struct job_run {
	const Mu__HistRow *record;
	uint32_t number; /* from 1 */
	uint32_t state;	 /* as sacct shows it */
	enum mu_run_cause cause;
	enum mu_run_cause
	    root_cause;	  /* also a fault or preemption after which the run ended in another way */
	const char *node; /* that is to blame, or NULL */
	const Mu__StepRow *failed_step; /* has the first task that failed; or NULL */
	const char *gpu_lag;		/* see cli_gpu_lag; or NULL */
	int64_t elapsed_sec;	 /* without suspensions; only runs_fetch sets this and the next three */
	int64_t lost_sec;	 /* of those, what its end has lost: all since its last checkpoint */
	double cpu_sec, gpu_sec; /* as in whole_run */
	const char *text;	 /* all this in one line */
	size_t cause_len;	 /* of the first words of TEXT, which name the cause */
};

/* Asks for the records of all runs from FROM_USEC on, but not for the jobs that are pending, running or suspended. */
Mu__Query runs_query_ended(int64_t from_usec, struct mu_arena *arena);

/* A run that shrank has a record for each of its sizes. */
struct whole_run {
	Mu__JobRow job;			     /* the last record, with the start and the nodes of the first */
	double cpu_sec, gpu_sec;	     /* allocated, without the time in suspension */
	double unsaved_sec, unsaved_gpu_sec; /* likewise, since its last checkpoint or else its start */
};

uint64_t run_gpu_count(const Mu__JobRow *job);

/* LAST is the last record of a run. Sends a query only if it has resize_usec. */
int run_fetch_whole(struct cli *c, const Mu__JobRow *last, struct whole_run *ret, struct mu_err *err);

/* RECORD must have a job. */
struct job_run run_describe(const Mu__HistRow *record, struct mu_arena *arena);

/* The whole runs of the latest job with this ID, the oldest first, in the arena of C. Blocks. */
int runs_fetch(struct cli *c, uint32_t job_id, struct job_run **ret, size_t *ret_count, struct mu_err *err);

/* END is one of WhyRow.run_end. Puts the person who made that request into the text of its run. */
void runs_name_author(struct job_run *runs, size_t count, const Mu__Moment *end, struct mu_arena *arena);

void run_print(const struct job_run *run, FILE *out);

/* Writes the members of an object that is open. */
void run_json(struct mu_json *json, const struct job_run *run);

#endif
