/* cli/web/views/quotas.h: the accounts' quotas, with what they use, borrow and lend. */
#ifndef CLI_WEB_VIEWS_QUOTAS_H
#define CLI_WEB_VIEWS_QUOTAS_H

#include "cli/web/core/request.h"

int view_quotas(struct web_request *r);

#endif
