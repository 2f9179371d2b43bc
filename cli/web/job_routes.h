/* cli/web/job_routes.h: the routes from v0.0.44 on that requeue jobs, change their records and show their resources. */
#ifndef CLI_WEB_JOB_ROUTES_H
#define CLI_WEB_JOB_ROUTES_H

#include "cli/web/core/route.h"

extern const struct web_route web_job_routes[];

#endif
