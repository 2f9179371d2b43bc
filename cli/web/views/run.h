/* cli/web/views/run.h: what a job ran: its script, and the steps, files and GPU use of one run. */
#ifndef CLI_WEB_VIEWS_RUN_H
#define CLI_WEB_VIEWS_RUN_H

#include "cli/web/core/request.h"

int view_run(struct web_request *r);
int view_script(struct web_request *r);

#endif
