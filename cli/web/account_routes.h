/* cli/web/account_routes.h: the routes below /slurmdb/. */
#ifndef CLI_WEB_ACCOUNT_ROUTES_H
#define CLI_WEB_ACCOUNT_ROUTES_H

#include "cli/web/core/route.h"

extern const struct web_route web_account_routes[];

#endif
