/* cli/web/views/job_json.h: a job as the page shows it. Pure. */
#ifndef CLI_WEB_VIEWS_JOB_JSON_H
#define CLI_WEB_VIEWS_JOB_JSON_H

#include "cli/client/cli.h"
#include "cli/history/job_group.h"
#include "proto/schema/rows.pb-c.h"
#include "proto/value/json.h"

/* The fields that these functions read, for cli_job_fields_add. */
extern const char view_job_label_fields[];   /* view_job_label and view_job_gpus */
extern const char view_job_summary_fields[]; /* in addition, view_job_summary */

/* How many GPUs the job holds, or else requests. */
uint64_t view_job_gpus(const Mu__JobRow *job);
/* These write members into the open object. The summary includes the label. */
void view_job_label(struct mu_json *j, const Mu__JobRow *job);
void view_job_summary(struct mu_json *j, const Mu__JobRow *job, int64_t now_usec);
/* Writes the earliest time at which something will end the running JOB, if there is one. */
void view_job_deadline(struct mu_json *j, const Mu__JobRow *job, int64_t now_usec);
/* Writes the member "group" for the array or service of JOB, whose running jobs hold GPUS. */
void view_job_group(struct mu_json *j, const struct job_group *group, uint64_t gpus, const Mu__JobRow *job);

/* The number of tasks with which the array of JOB was submitted. */
uint64_t view_array_size(const Mu__JobRow *job);
/* 1, or the number of array tasks that share this record. */
uint64_t view_job_tasks(const Mu__JobRow *job);

#endif
