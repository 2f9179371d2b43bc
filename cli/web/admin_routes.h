/* cli/web/admin_routes.h: the routes from v0.0.43 on that create, change and delete reservations, partitions and nodes. */
#ifndef CLI_WEB_ADMIN_ROUTES_H
#define CLI_WEB_ADMIN_ROUTES_H

#include "cli/web/core/route.h"

extern const struct web_route web_admin_routes[];

#endif
