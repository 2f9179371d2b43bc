/* cli/web/job_layout.h: what a job holds on each of its nodes. */
#ifndef CLI_WEB_JOB_LAYOUT_H
#define CLI_WEB_JOB_LAYOUT_H

#include "cli/web/core/request.h"

/* Replies for the job that the path names. 0, or a code in r->err. */
int web_job_layout(struct web_request *r);

#endif
