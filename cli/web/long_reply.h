/* cli/web/long_reply.h: sends a long reply while its command is still writing it.
 *
 * libmicrohttpd pulls a reply, and a command pushes its output. So the command runs on a thread of its own, and
 * writes the next part while the connection's thread sends the last one. The request has no lock. After the first part,
 * the connection's thread may therefore use it only once the reply has ended or has been stopped. */
#ifndef CLI_WEB_LONG_REPLY_H
#define CLI_WEB_LONG_REPLY_H

#include "cli/web/core/request.h"

/* Runs PRODUCE, which leaves the end of the reply in r->out. If the reply is short, this returns false once PRODUCE has
 * returned. Otherwise it returns true as soon as the first part is ready, and the status is 200. */
bool web_long_reply_start(struct web_request *r, void (*produce)(struct web_request *r));

/* Blocks for the next part, which is valid until the next call. It is empty at the end; r->err then tells whether the
 * reply was cut off. */
struct mu_view web_long_reply_next(struct web_request *r);

/* Ends PRODUCE if it still runs. It does nothing for a request that was not started here. */
void web_long_reply_stop(struct web_request *r);

#endif
