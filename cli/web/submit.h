/* cli/web/submit.h: POST job/submit. */
#ifndef CLI_WEB_SUBMIT_H
#define CLI_WEB_SUBMIT_H

#include "cli/web/core/request.h"

/* The route's handler. Nothing of the server's own process, such as its environment or limits, enters the job. */
int web_submit(struct web_request *r);
/* As salloc --no-shell, but it does not wait for the job to start. */
int web_allocate(struct web_request *r);

#endif
