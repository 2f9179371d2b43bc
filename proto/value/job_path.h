/* proto/value/job_path.h: the paths of a batch job's files. Pure. */
#ifndef PROTO_VALUE_JOB_PATH_H
#define PROTO_VALUE_JOB_PATH_H

#include <stdbool.h>

#include "proto/base/buf.h"
#include "proto/schema/rows.pb-c.h"

/* Appends the path that PATTERN, or FALLBACK if that is empty, has in JOB's last run. With SEVERAL_TASKS, the letters
 * that differ between the tasks of an array stay. */
void mu_job_path(const Mu__JobRow *job, ProtobufCBinaryData pattern, const char *fallback, bool several_tasks,
		 struct mu_buf *out);

/* The same for a pattern of STEP's request, and its first task. %N stays, because no host name is recorded. */
void mu_step_path(const Mu__JobRow *job, const Mu__StepRow *step, ProtobufCBinaryData pattern,
		  struct mu_buf *out);

#endif
