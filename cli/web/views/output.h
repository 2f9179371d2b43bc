/* cli/web/views/output.h: a piece of a job's output, which a node reads for its owner (log/client/output_ticket.h). */
#ifndef CLI_WEB_VIEWS_OUTPUT_H
#define CLI_WEB_VIEWS_OUTPUT_H

#include "cli/web/core/request.h"

int view_output(struct web_request *r);

#endif
