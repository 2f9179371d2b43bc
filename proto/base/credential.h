/* proto/base/credential.h: how the sender of a request or the author of an event was authenticated. Pure.
 *
 * Events and replies carry the kind by name, in their field `verifier`. Only credential.c knows the names. */
#ifndef PROTO_BASE_CREDENTIAL_H
#define PROTO_BASE_CREDENTIAL_H

enum mu_credential {
	MU_CREDENTIAL_NONE,   /* not authenticated */
	MU_CREDENTIAL_SOCKET, /* by the kernel, on the controller's own host */
	MU_CREDENTIAL_MUNGE,
	MU_CREDENTIAL_TOKEN, /* a JSON Web Token */
	MU_CREDENTIAL_JOIN_TOKEN,
	MU_CREDENTIAL_NODE_KEY,
	MU_CREDENTIAL_CONTROLLER, /* no request: the leader wrote the event itself */
};

/* How far a token's date may be ahead of a controller's time. Applying a revocation depends on it. */
enum { MU_TOKEN_AHEAD_SEC = 60 };

/* The name is constant. It has the type of a message's field so that it can be assigned to one. */
char *mu_credential_name(enum mu_credential credential);
/* MU_CREDENTIAL_NONE for NULL and for a name that this version does not know. */
enum mu_credential mu_credential_named(const char *name);

#endif
