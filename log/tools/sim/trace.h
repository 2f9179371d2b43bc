/* log/tools/sim/trace.h: reads a CSV file with one GPU job in each row. muster-sim(7) describes its columns. */
#ifndef LOG_TOOLS_SIM_TRACE_H
#define LOG_TOOLS_SIM_TRACE_H

#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/base/err.h"
#include "proto/base/map.h"

/* The values of the command's options. All but PATH may be NULL. */
struct trace_options {
	const char *path, *columns, *from, *to;
};

struct trace_job {
	size_t line;
	int64_t submit_sec;	    /* as the trace counts time */
	int64_t run_sec, limit_sec; /* a limit of 0 is none */
	int64_t idle_after_sec, idle_sec;
	uint32_t gpus;
	char *team, *user;
};

/* Zero-initialize. */
struct trace {
	struct mu_arena arena;
	struct mu_buf jobs;			 /* struct trace_job, by submit time and then by line */
	struct mu_buf columns;			 /* those that were used, as --columns would name them */
	struct mu_map teams;			 /* their names by name, also of the rows that are left out */
	uint32_t without_gpus, without_run_time; /* rows of the period that are left out */
};

/* Reads the jobs that were submitted from OPTIONS->from on, and before OPTIONS->to. There is at least one. */
int trace_read(const struct trace_options *options, struct trace *trace, struct mu_err *err);
/* Puts the name of a team or user in lower case, as sacctmgr does. */
void trace_fold_name(char *name);
void trace_done(struct trace *trace);

#endif
