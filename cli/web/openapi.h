/* cli/web/openapi.h: the OpenAPI 3.0 document, made from the route tables and schemas.json. */
#ifndef CLI_WEB_OPENAPI_H
#define CLI_WEB_OPENAPI_H

#include "cli/web/core/request.h"

/* TABLES are lists of routes; the last is NULL. CONF says whether the older data models are exact, and may be NULL. */
void web_openapi_write(const struct web_route *const *tables, const struct cli_conf *conf,
		       struct mu_buf *out);

#endif
