/* cli/web/schemas.h: the table schemas.json, from which replies, the checks of bodies and the OpenAPI document are made.
 *
 * It maps names to shapes, a short form of JSON Schema:
 *   "string", "integer", "number", "boolean", "object"   that type
 *   "WORD|WORD|..."                                      one of these strings
 *   any other text                                       the shape of that name
 *   [SHAPE]                                              an array
 *   {"NAME": SHAPE, ...}                                 an object; a member is required if NAME ends with "!",
 *                                                        and may be null if it ends with "?"
 * After a blank, NAME may say which versions of the data model have the member: "43-", "-44" or "41-42". "own" marks
 * Muster's additions. cli/format/model_schema.h says what follows from that.
 * A shape whose name ends with "_reply" also has meta, errors and warnings. One that ends with "_output" is that of
 * a command without a route, and lists only the members that depend on the version.
 * "NAME@FORM" has members that replace those of NAME in the versions with that MODEL_FORM.
 * "job" and "job_record" also get the members of proto/value/job_fields.def. The shape null gives one its versions. */
#ifndef CLI_WEB_SCHEMAS_H
#define CLI_WEB_SCHEMAS_H

#include "cli/web/body.h"

/* The shapes of one variant of the data model, by name. The caller releases them. */
json_t *web_schemas_load(unsigned version, bool is_exact);
/* The same for the variant that R has asked for. */
json_t *web_schemas_of_reply(const struct web_request *r);

/* Checks the objects and arrays of BODY against the route's schema, and removes unknown members
 * with a warning. 0, or MU_EINVAL in r->err. */
int web_schemas_check_body(struct web_request *r, json_t *body);

#endif
