/* The web page of a sandbox that was made from a configuration alone. */
#ifndef LOG_TOOLS_ARCHIVE_FORK_WEB_H
#define LOG_TOOLS_ARCHIVE_FORK_WEB_H

#include "log/tools/archive/fork.h"

enum { FORK_WEB_WORDS = 8 };

/* Writes DIR/web-address and DIR/web.conf. */
int fork_web_prepare(const struct fork_plan *f, uint32_t port, struct mu_err *err);
/* The words that run PROGRAM, which is muster-web, ending with NULL. False if the sandbox DIR has no web page. */
bool fork_web_command(const char *dir, const char *program, struct mu_arena *arena,
		      char *ret[FORK_WEB_WORDS]);

#endif
