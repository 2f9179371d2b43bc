/* cli/web/convert.h: makes members of a reply in the types that schemas.json gives them. */
#ifndef CLI_WEB_CONVERT_H
#define CLI_WEB_CONVERT_H

#include "cli/web/core/request.h"

struct json_t;

/* The members of the shape SCHEMA that SOURCE has, in any letter case. A text such as "30 sec", "yes" or "a,b" becomes a
 * number, a boolean or an array. What cannot be converted is left out. The caller releases the result. */
struct json_t *web_convert(struct web_request *r, const char *schema, struct json_t *source);

/* Replaces the members of a failed request by those that its reply must have, with empty values. */
void web_convert_required(struct web_request *r);

#endif
