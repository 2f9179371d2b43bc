/* cli/web/openapi.h: the OpenAPI 3.0 document, made from the route tables and schemas.json.
 *
 * schemas.json maps names to shapes, a short form of JSON Schema:
 *   "string", "integer", "number", "boolean", "object"   that type
 *   any other text                                       the shape of that name
 *   [SHAPE]                                              an array
 *   {"NAME": SHAPE, ...}                                 an object; a member is required if NAME ends with "!",
 *                                                        and may be null if it ends with "?"
 * A shape whose name ends with "_reply" also has meta, errors and warnings.
 * "NAME@FORM" has members that replace those of NAME in the versions with that MODEL_FORM.
 * "job" and "job_record" also get the members of proto/value/job_fields.def. */
#ifndef CLI_WEB_OPENAPI_H
#define CLI_WEB_OPENAPI_H

#include "cli/web/body.h"

/* TABLES are lists of routes; the last is NULL. */
void web_openapi_write(const struct web_route *const *tables, struct mu_buf *out);

/* Checks the objects and arrays of BODY against the route's schema, and removes unknown members
 * with a warning. 0, or MU_EINVAL in r->err. */
int web_openapi_check_body(struct web_request *r, json_t *body);

#endif
