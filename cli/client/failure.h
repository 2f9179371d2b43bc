/* cli/client/failure.h: ends a command with an error. */
#ifndef CLI_CLIENT_FAILURE_H
#define CLI_CLIENT_FAILURE_H

#include "cli/client/message.h"

/* Prints ERR as cli_error does, and returns the exit status 1. */
static inline int cli_failed(const struct cli *c, const struct mu_err *err)
{
	cli_error(c, "%s", err->text);
	return 1;
}

#endif
