/* cli/web/memory.h: shares the server's memory among the requests in progress. Thread-safe.
 *
 * A request is measured wherever it can grow without bound: while its body is read and parsed, while it collects
 * changes, and before each page that it fetches. Its first MiB is free, so that a small request, such as a cancellation,
 * always gets through. Root and SlurmUser have their share even when the total is used up. */
#ifndef CLI_WEB_MEMORY_H
#define CLI_WEB_MEMORY_H

#include <jansson.h>

#include "cli/web/core/request.h"

/* Before any thread starts. A user gets a quarter of TOTAL_MIB, and the work on one body a thirty-second. Without this
 * call, nothing is refused. */
void web_memory_init(unsigned total_mib);

/* Whether R may keep what it has now, and take EXTRA_BYTES more. 0; or MU_ELIMIT or MU_EBUSY, with the reason in
 * r->memory. A request that has been refused once stays so. */
int web_memory_check(struct web_request *r, size_t extra_bytes);

/* If R has been refused, makes that its error and returns the code. Otherwise returns 0. */
int web_memory_refusal(struct web_request *r);

/* As json_loadb. The result counts against R until R ends; NULL also if R is refused. */
json_t *web_memory_parse(struct web_request *r, const char *text, size_t len, size_t flags,
			 json_error_t *error);

/* R's reply is complete. From now on R holds only what it takes while that is sent. */
void web_memory_settle(struct web_request *r);
/* Gives back all that R holds. */
void web_memory_release(struct web_request *r);

#endif
