/* cli/web/views/rerun.h: POST /muster/v1/rerun/{job_id}, which does what muster rerun does. */
#ifndef CLI_WEB_VIEWS_RERUN_H
#define CLI_WEB_VIEWS_RERUN_H

#include "cli/web/core/request.h"

int view_rerun(struct web_request *r);

#endif
