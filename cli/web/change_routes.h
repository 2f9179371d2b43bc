/* cli/web/change_routes.h: slurmrestd's routes that submit, update and cancel jobs, and update nodes. */
#ifndef CLI_WEB_CHANGE_ROUTES_H
#define CLI_WEB_CHANGE_ROUTES_H

#include "cli/web/body.h"

extern const struct web_route web_change_routes[];
extern const struct web_member web_cancel_members[], web_node_members[];

struct cli_job_id;
/* Reads one job's ID, where commands would also take names and lists. 0, or MU_EINVAL in r->err. */
int web_parse_job_id(struct web_request *r, const char *text, struct cli_job_id *ret);

#endif
