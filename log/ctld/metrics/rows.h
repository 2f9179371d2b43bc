/* log/ctld/metrics/rows.h: reads rows of the query database for the metrics. Any thread; the core thread takes no part. */
#ifndef LOG_CTLD_METRICS_ROWS_H
#define LOG_CTLD_METRICS_ROWS_H

#include "query/read/rows.h"

/* Calls ADD for each row that root would get. A row is valid only during its call. 0, or the query's error. */
int ctl_each_row(void *arg, struct view *view, Mu__Query query, const ProtobufCMessageDescriptor *type,
		 void (*add)(void *arg, const ProtobufCMessage *row), struct mu_err *err);

/* How many jobs the row stands for: one, or the tasks of an array. */
int64_t ctl_job_row_tasks(const Mu__JobRow *job);
/* The GPUs of its allocation. */
int64_t ctl_job_row_gpus(const Mu__JobRow *job);
bool ctl_gres_is_gpu(const char *name);

#endif
