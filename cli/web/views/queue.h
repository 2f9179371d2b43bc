/* cli/web/views/queue.h: one page of the queue, with counts over all of it. */
#ifndef CLI_WEB_VIEWS_QUEUE_H
#define CLI_WEB_VIEWS_QUEUE_H

#include "cli/web/core/request.h"

int view_queue(struct web_request *r);
int view_holders(struct web_request *r);
/* The same for the caller's jobs that have ended, the latest first. */
int view_ended_jobs(struct web_request *r);

#endif
