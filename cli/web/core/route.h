/* cli/web/core/route.h: the rows from which requests are dispatched and checked, and the OpenAPI document is made. */
#ifndef CLI_WEB_ROUTE_H
#define CLI_WEB_ROUTE_H

struct web_request;

enum web_param_kind {
	WEB_TEXT,     /* an empty value counts as absent */
	WEB_FLAG,     /* true, false, or no value for true */
	WEB_TIME,     /* Unix seconds, or a time as the commands take it */
	WEB_HINT,     /* accepted, without effect */
	WEB_ENUM,     /* names of MODEL_WORD rows */
	WEB_NO_MATCH, /* a filter for something that no record has */
	WEB_REFUSED   /* HELP says why */
};

/* A query parameter. A list of them ends with a zeroed row. */
struct web_param {
	const char *name;
	enum web_param_kind kind;
	const char
	    *word; /* added to the route's command, followed by the value; NULL: the handler reads it */
	const char *help;
};

enum web_route_flags {
	WEB_AT = 1,	 /* takes ?at= */
	WEB_PUBLIC = 2,	 /* needs no token, and cannot reach the controllers */
	WEB_STREAM = 4,	 /* replies with server-sent events, and counts against the limit of streams */
	WEB_REPORT = 8,	 /* the command's output is the reply even if its exit code is not 0 */
	WEB_CHANGE = 16, /* a GET that changes something, so an unknown parameter is an error */
	WEB_LONG = 32	 /* the command's output is not changed afterwards, and is sent while it is written */
};

/* A list of routes ends with a zeroed row. A route of v0.0.41 is served in every version of the data model
 * from FIRST_VERSION on. */
struct web_route {
	const char *method;
	const char *path;      /* may have one {name} */
	const char *operation; /* OpenAPI's operationId */
	const char *summary;
	const char *reply_schema,
	    *body_schema; /* names in schemas.json; body_schema NULL: a body has query parameters */
	const char *list; /* the reply's array, which error replies have too; or NULL */
	const struct web_param *params; /* may be NULL */
	unsigned flags;
	unsigned first_version;
	int missing; /* the error code for an unknown {name}, as when LIST comes out empty; 0: that is no error */

	/* A command line whose output is the reply, with {} for the path's parameter. */
	const char *command;
	/* If set, it is called instead. It returns 0, or a code with r->err set. */
	int (*handle)(struct web_request *r);
};

#endif
