/* cli/web/views/faults.h: the reports of `muster interruptions` and `muster suspects`. */
#ifndef CLI_WEB_VIEWS_FAULTS_H
#define CLI_WEB_VIEWS_FAULTS_H

#include "cli/web/core/request.h"

int view_interruptions(struct web_request *r);
int view_suspects(struct web_request *r);

#endif
