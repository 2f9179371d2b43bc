/* cli/web/reply.h: slurmrestd's form of a reply: an object with meta, the route's members, errors and warnings. */
#ifndef CLI_WEB_REPLY_H
#define CLI_WEB_REPLY_H

#include "cli/web/core/request.h"

/* Unless the handler has written r->out itself, builds it from r->result, r->members, r->err and the warnings.
 * After an error the output is dropped. Returns the HTTP status. */
unsigned web_reply_finish(struct web_request *r);

#endif
