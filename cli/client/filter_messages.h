/* cli/client/filter_messages.h: shows what the site's submit filter has to say about a request. */
#ifndef CLI_CLIENT_FILTER_MESSAGES_H
#define CLI_CLIENT_FILTER_MESSAGES_H

#include "cli/client/cli.h"

/* Prints the lines in REPLY, as errors if it is a refusal, and takes them out of the refusal's text. */
void cli_print_filter_messages(const struct cli *c, Mu__Reply *reply);

#endif
