/* cli/web_link.h: muster web, which prints a link that logs the caller in to the web page. */
#ifndef CLI_WEB_LINK_H
#define CLI_WEB_LINK_H

#include "cli/client/cli.h"

/* Returns the exit code. */
int muster_web(struct cli *c, size_t count, char **words);

#endif
