/* cli/web/body.h: JSON bodies of requests, whose members become the words of commands. */
#ifndef CLI_WEB_BODY_H
#define CLI_WEB_BODY_H

#include <jansson.h>

#include "cli/web/command.h"
#include "proto/value/json_omission.h"

enum web_type {
	WEB_STRING,
	WEB_INTEGER,
	WEB_NUMBER,    /* an integer, or {"set":, "infinite":, "number":} */
	WEB_TIMESTAMP, /* a number of Unix seconds; 0 is none */
	WEB_BOOLEAN,
	WEB_LIST, /* strings; the value has them between commas */
	WEB_OBJECT,
	WEB_ARRAY /* of anything */
};

/* A member of a body. A list of them ends with a zeroed row. */
struct web_member {
	const char *name;
	enum web_type type;
	/* The word of a command, followed by the value. For a boolean it is "TRUE-WORD|FALSE-WORD", and either may be
	 * empty. "": the handler reads the member. NULL: it is refused. */
	const char *word;
	const char *update_word; /* the same for the route that changes a job */
};

/* Parses r->body, which must be an object. The caller releases *RET. 0 or MU_ESYNTAX. */
int web_body_parse(struct web_request *r, json_t **ret);
void web_json_release(json_t **json);

/* On a route that has no body of its own, the members of one are query parameters. 0, or a code in r->err. */
int web_body_to_query(struct web_request *r);

/* Fails with MU_EINVAL: member NAME is VALUE and not EXPECTED, such as "an array". */
int web_body_invalid(struct web_request *r, const char *name, const json_t *value, const char *expected);

/* The value of OBJECT's member NAME as text. *RET is NULL if it is absent, null or not set. 0 or MU_EINVAL. */
int web_body_text(struct web_request *r, const json_t *object, const char *name, enum web_type type,
		  const char **ret);

/* Adds the words of OBJECT's members. One that MEMBERS does not list gives a warning, as in slurmrestd. */
int web_body_words(struct web_request *r, json_t *object, const struct web_member *members, bool update,
		   struct web_words *words);

/* A copy of OBJECT in which the members of inner objects have names such as "defaults.time", as far as MEMBERS has
 * such names. The caller releases it. */
json_t *web_body_flatten(struct web_request *r, json_t *object, const struct web_member *members);

/* Removes the members that VARIANT lacks from VALUE, which may also be a shape of schemas.json. */
void web_json_omit(json_t *value, const struct mu_json_omission *omissions, uint32_t variant);

/* The JSON of the last command, which is then no part of the reply. The caller releases it. */
json_t *web_take_result(struct web_request *r);

/* Adds the members of OBJECT that the requested data model has to the reply, and releases it. */
void web_reply_members(struct web_request *r, json_t *object);

#endif
