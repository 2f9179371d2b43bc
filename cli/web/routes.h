/* cli/web/routes.h: all routes of the server. */
#ifndef CLI_WEB_ROUTES_H
#define CLI_WEB_ROUTES_H

#include "cli/web/core/request.h"

/* Lists of routes; the last is NULL. */
extern const struct web_route *const web_route_tables[];

/* Sets r->cli.model to the version that PATH has, or 0.
 * Sets r->route and r->path_param, or leaves them NULL if nothing matches. If PATH has routes, but none for
 * METHOD, returns their methods ("GET, POST"); otherwise NULL. */
const char *web_routes_find(struct web_request *r, const char *method, const char *path);

#endif
