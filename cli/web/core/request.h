/* cli/web/core/request.h: one HTTP request, as a route's handler sees it. One thread at a time uses a request.
 *
 * proto/value/json.h and jansson.h declare the same names, so a file can include only one of them. */
#ifndef CLI_WEB_REQUEST_H
#define CLI_WEB_REQUEST_H

#include <stdbool.h>
#include <stdint.h>

#include "cli/client/caller.h"
#include "cli/client/cli.h"
#include "cli/web/core/route.h"

enum { WEB_PARAMS_MAX = 64, WEB_NOTES_MAX = 64, WEB_THREAD_STACK = 8 << 20 };

struct req_client;

struct web_verdict {
	uint32_t job;
	int code;
	char text[];
};

/* Whether CODE is a controller's verdict on a job, and not a failure of the whole request. */
static inline bool web_is_about_job(int code)
{
	return code == MU_EPERM || code <= MU_EJOBID;
}

/* See cli/web/memory.h. */
struct web_memory {
	size_t held_bytes;	   /* of its user's share */
	size_t json_bytes;	   /* that the parsed body takes */
	const struct cli *command; /* the one that is running, or NULL */
	struct mu_err refusal;
	unsigned status; /* of the refusal */
};

struct web_request {
	struct mu_arena arena;
	const struct web_route *route;
	const char *path_param; /* NULL if the route has none */
	struct {
		const char *name, *value;
	} query[WEB_PARAMS_MAX];
	unsigned query_count;
	const char *last_event_id; /* that header, or NULL */
	struct mu_buf body;
	struct web_memory memory;

	/* Who asks. USER is NULL until a controller has accepted the token. */
	struct cli_caller caller;
	const char *user;
	bool is_superuser;			  /* root or SlurmUser */
	int64_t token_issued_sec, void_until_sec; /* as in TokenDates */

	/* For a handler's own queries: it has the caller's rights, and is set to ?at=. */
	struct cli cli;
	struct req_client *upstream;
	struct mu_err upstream_err;  /* the last failure of a request to a controller */
	struct mu_buf verdicts;	     /* pointers to struct web_verdict: the jobs that a controller refused */
	const char *filter_messages; /* the submit filter's lines for the user, in ARENA; NULL: none */

	struct cli_result result; /* of CLI and of the commands that the request runs */
	struct mu_buf out;	  /* the reply */
	struct mu_buf members;	  /* JSON members to add to the reply */
	const char *warning[WEB_NOTES_MAX];
	unsigned warning_count;
	struct mu_err err;
	unsigned status;		   /* HTTP status; 0: derived from err */
	struct web_long_reply *long_reply; /* of a WEB_LONG route: see cli/web/long_reply.h */

	/* Set by the handler of a WEB_STREAM route. It appends at least one byte to OUT within a few seconds, or
	 * returns false to end the stream. */
	bool (*stream_next)(struct web_request *r, struct mu_buf *out);
	void *stream_state; /* in ARENA */
};

struct web_request *web_request_new(void);
void web_request_free(struct web_request *r);

/* TEXT, a route's path or operation, for VERSION of the data model; TEXT itself if it has no version. */
const char *web_versioned(struct mu_arena *arena, const char *text, unsigned version);

bool web_route_has_versions(const struct web_route *route);

/* Checks the query against the route's parameters, joins repeated ones,
 * and sets r->cli to ?at=. 0, or MU_EINVAL in r->err. */
int web_request_check(struct web_request *r);

/* The value of query parameter NAME, or NULL if it is absent or empty. */
const char *web_query(const struct web_request *r, const char *name);
/* Whether flag NAME is given and true. */
bool web_query_flag(const struct web_request *r, const char *name);
/* As web_query, with Unix seconds rewritten so that mu_date_parse takes them. */
const char *web_query_time(struct web_request *r, const char *name);

/* LIST, which may be NULL, with the names of the data model's enumerations as the commands spell them. */
const char *web_enum_words(struct web_request *r, const char *list);

/* Adds to the reply's warnings. */
void web_warn(struct web_request *r, const char *format, ...) __attribute__((format(printf, 2, 3)));

#endif
