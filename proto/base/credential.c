/* proto/base/credential.c: the stored names of the kinds of credential. */
#include "proto/base/credential.h"

#include <string.h>

static const char names[][12] = {
    [MU_CREDENTIAL_NONE] = "none",
    [MU_CREDENTIAL_SOCKET] = "socket",
    [MU_CREDENTIAL_MUNGE] = "munge",
    [MU_CREDENTIAL_TOKEN] = "token",
    [MU_CREDENTIAL_JOIN_TOKEN] = "join-token",
    [MU_CREDENTIAL_NODE_KEY] = "node-key",
    [MU_CREDENTIAL_CONTROLLER] = "controller",
};

char *mu_credential_name(enum mu_credential credential)
{
	return (char *)names[credential];
}

enum mu_credential mu_credential_named(const char *name)
{
	for (size_t i = 0; name && i < sizeof names / sizeof names[0]; i++)
		if (strcmp(name, names[i]) == 0)
			return (enum mu_credential)i;
	return MU_CREDENTIAL_NONE;
}
